/* SPDX-License-Identifier: Apache-2.0 */
#include "auth/ldap/tls_version.h"

#include <string.h>

#include "base/json.h"

static int minor_of(const char *version)
{
    return version[0] != '\0' ? version[strlen(version) - 1] - '0' : -1;
}

int tls_version_max(const json_t *config)
{
    int max = minor_of(json_str(config, "tls_max_version", ""));
    return json_flag(config, TLS_MAX_IS_SET, false) && max >= 0 && max < TLS_NEWEST ? max : TLS_NEWEST;
}

bool tls_version_is_allowed(const json_t *config, const char *negotiated)
{
    int minor = negotiated != NULL ? minor_of(negotiated) : -1;
    return minor >= minor_of(json_str(config, "tls_min_version", "tls12")) && minor <= tls_version_max(config);
}
