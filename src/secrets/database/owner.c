/* SPDX-License-Identifier: Apache-2.0 */
/*
 * owner.c — a password is changed by one alone: by a connection, for the user that it logs in as, or by a static role.
 * Of two, each would make the other's void.
 */
#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "secrets/database/database_private.h"

bool database_is_login(const json_t *config, const char *username, const char *login)
{
    struct buf own = BUF_INIT;
    bool is = database_name_login(config, username, &own) == OK && strcmp(buf_str(&own), login) == 0;
    buf_close(&own);
    return is;
}

static int check_static_roles(struct request *req, const char *login)
{
    json_t *names, *name, *role, *config;
    size_t i;
    int rc = mount_list(req, "static-roles/", &names);
    if (rc != OK)
        return rc;
    request_own(req, names);
    json_array_foreach(names, i, name)
    {
        rc = database_static_get(req, json_string_value(name), &role);
        if (rc == OK)
            rc = mount_get(req, arena_printf(&req->arena, "config/%s", json_str(role, "db_name", "")), &config);
        if (rc == ERR_NOTFOUND)
            continue;
        if (rc != OK)
            return rc;
        request_own(req, config);
        if (database_is_login(config, json_str(role, "username", ""), login))
            return fail(req, ERR_INVALID, "the static role %s takes care of the password of %s already",
                        json_string_value(name), json_str(role, "username", ""));
    }
    return OK;
}

static int check_connection(struct request *req, const char *name, json_t *config, void *login)
{
    return database_is_login(config, NULL, login)
               ? fail(req, ERR_INVALID, "the connection %s logs in as this user: rotate-root changes that password",
                      name)
               : OK;
}

int database_check_owners(struct request *req, const json_t *config, const char *username)
{
    struct buf login = BUF_INIT;
    int rc = database_name_login(config, username, &login) == OK ? check_static_roles(req, buf_str(&login)) : OK;
    if (rc == OK && username != NULL)
        rc = database_config_each(req, check_connection, buf_str(&login));
    buf_close(&login);
    return rc;
}
