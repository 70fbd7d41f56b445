/* SPDX-License-Identifier: Apache-2.0 */
/* credentials.c — which credentials a mount's configuration may have. */
#include "aws_mount/aws_mount.h"
#include "base/json.h"
#include "core/rotation/root_rotation.h"

static bool has(const json_t *config, const char *name)
{
    return json_str(config, name, "")[0] != '\0';
}

/* With half a key, the mount would silently act as the server's machine instead. */
static int take_key(struct request *req, json_t *config)
{
    if (!field_given(req, "access_key") && !field_given(req, "secret_key"))
        return OK;
    if (!has(config, "access_key") && !field_given(req, "secret_key"))
        json_object_set_new(config, "secret_key", json_string(""));
    if (has(config, "access_key") != has(config, "secret_key"))
        return fail(req, ERR_INVALID, "access_key and secret_key must be given together");
    return OK;
}

int aws_mount_take_credentials(struct request *req, json_t *config)
{
    int rc = take_key(req, config);
    const char *obstacle = has(config, "access_key") ? NULL : "the configuration has no access_key";
    return rc == OK ? root_rotation_configure(req, AWS_ROOT, obstacle) : rc;
}
