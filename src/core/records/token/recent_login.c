/* SPDX-License-Identifier: Apache-2.0 */
/* recent_login.c — only a recent login may replace its own password. */
#include <string.h>

#include "base/json.h"
#include "core/engine/mount.h"
#include "core/engine/request.h"
#include "core/records/identity/registry.h"
#include "core/records/token/token.h"

#define RECENT_LOGIN_S 300

/* Any token can create a new one, so only the token of the login itself counts. */
static bool is_recent_login(const struct request *req)
{
    return strncmp(req->token->path, "auth/token/", strlen("auth/token/")) != 0 &&
           request_time_s(req) - req->token->created_s <= RECENT_LOGIN_S;
}

int login_check_recent(struct request *req, const char *alias)
{
    const json_t *record;
    const char *id;
    if (*request_entity_id(req) == '\0' || is_recent_login(req))
        return OK;
    int rc = registry_find(req, ENTITY_ALIAS, req->mount->accessor, alias, &id);
    if (rc == OK)
        rc = registry_get_shared(req, ENTITY_ALIAS, id, &record);
    if (rc == OK && json_str_is(record, "of", request_entity_id(req)))
        return fail(req, ERR_INVALID, "to change your own password, log in again, and change it within %d minutes",
                    RECENT_LOGIN_S / 60);
    return rc == ERR_NOTFOUND ? OK : rc;
}
