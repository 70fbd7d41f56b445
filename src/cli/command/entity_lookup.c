/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/command/entity_lookup.h"

#include <stdio.h>
#include <string.h>

#include "base/str.h"
#include "cli/client/api.h"
#include "cli/command/credentials.h"

#define UUID_LENGTH 36

bool entity_is_id(const char *text)
{
    return strspn(text, "0123456789abcdef-") == UUID_LENGTH &&
           (text[UUID_LENGTH] == '\0' || text[UUID_LENGTH] == '.') && strchr(text, '/') == NULL;
}

int entity_lookup(struct cli *cli, const char *name, const char *mount, json_t **ret_data)
{
    const char *path = mount != NULL ? cli_mount_path(cli, mount) : NULL;
    json_t *query = json_pack("{s:s, s:s*}", "name", name, "mount", path), *reply = NULL;
    *ret_data = cli_keep(cli, json_pack("{s:{}}", "entities"));
    if (query == NULL || (path != NULL && *json_str(query, "mount", "") == '\0')) { /* not UTF-8, or empty */
        json_decref(query);
        return OK;
    }
    api_stop_wrapping(cli);
    int rc = api_call(cli, "POST", "identity/lookup/entities", NULL, query, &reply);
    json_object_update(*ret_data, json_map_at(reply, "data"));
    return rc;
}

json_t *entity_only_match(const json_t *data)
{
    json_t *matches = json_map_at(data, "entities");
    return json_object_size(matches) == 1 ? json_object_iter_value(json_object_iter(matches)) : NULL;
}

static void list_entities(struct cli *cli, json_t *entities)
{
    const char *id;
    json_t *entity;
    json_object_foreach(entities, id, entity)
        fprintf(stderr, "    %s  %s\n", id, entity_title(cli, entity));
}

int entity_choose(struct cli *cli, const char *name, const json_t *data, json_t **ret_entity)
{
    json_t *matches = json_map_at(data, "entities"), *related = json_map_at(data, "related"), *entity;
    const char *id;
    json_object_foreach(matches, id, entity) {
        if (json_object_size(matches) == 1 || strcasecmp(json_str(entity, "entity_name", ""), name) == 0) {
            *ret_entity = entity;
            return EXIT_OK;
        }
    }
    if (json_object_size(matches) > 0)
        fprintf(stderr, "%s matches several entities. Give the ID that you mean:\n\n", name);
    else
        cli_refuse("No entity named: %s%s", name,
                   json_object_size(related) > 0 ? "\nGive the ID if you mean one of these:\n" : "");
    list_entities(cli, json_object_size(matches) > 0 ? matches : related);
    return EXIT_REMOTE;
}

const char *entity_login_title(struct cli *cli, const json_t *entity, const json_t *login)
{
    return credential_printable(cli,
                                cli_printf(cli, "%s at %s%s", json_str(login, "label", json_str(login, "name", "")),
                                           json_str(entity, "entity_namespace", ""), json_str(login, "mount", "")));
}

/* Omits the name that a login generates for a new entity ("entity_..."), because it means nothing to a reader. */
const char *entity_title(struct cli *cli, const json_t *entity)
{
    const char *name = credential_printable(cli, json_str(entity, "entity_name", "")), *logins = "";
    const json_t *login;
    size_t i;
    json_array_foreach(json_list_at(entity, "logins"), i, login) {
        logins = cli_printf(cli, "%s%s%s", logins, i > 0 ? ", " : "", entity_login_title(cli, entity, login));
    }
    if (i > 0 && str_starts_with(name, "entity_"))
        return logins;
    name = *name != '\0' ? name : "a deleted entity";
    return i > 0 ? cli_printf(cli, "%s (%s)", name, logins) : name;
}
