/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/oidc/issuer.h"

#include "base/json.h"
#include "core/context/core.h"
#include "core/records/namespace/namespace.h"

int oidc_load_issuer(struct request *req, const char **ret_issuer)
{
    json_t *config;
    int rc = mount_get(req, "oidc/config", &config);
    *ret_issuer = "";
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    request_own(req, config);
    *ret_issuer = json_str(config, "issuer", "");
    return OK;
}

int oidc_issuer_url(struct request *req, const char **ret_url)
{
    const char *issuer, *own = core_options(req->core)->api_addr;
    int rc = oidc_load_issuer(req, &issuer);
    if (rc == OK)
        *ret_url = arena_printf(&req->arena, "%s/v1/%sidentity/oidc",
                                issuer[0] != '\0' ? issuer
                                : own != NULL     ? own
                                                  : "",
                                req->namespace->path);
    return rc;
}
