/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_names.c — finds the names that a request has beside those in its path, so that an exception for one thing does
 * not close a second path for all things. Where there is any doubt, a name stays unknown, and so could be any name.
 */
#include <string.h>
#include <strings.h>

#include "base/json.h"
#include "base/words.h"
#include "core/engine/request.h"
#include "core/engine/second_paths.h"
#include "core/records/identity/registry.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy_private.h"

static const struct route_name *find_name(const struct route_names *names, const char *capture)
{
    return route_names_find(names, &(struct route_name){.capture = capture, .capture_len = strlen(capture)});
}

static void add_name(struct route_names *names, const char *capture, const char *value)
{
    if (value[0] != '\0' && find_name(names, capture) == NULL)
        names->items[names->n++] = (struct route_name){capture, value, strlen(capture), strlen(value)};
}

/* ---- Entities and groups, which have a name and an ID ---- */

/* From the path or the body; "" if neither has it. NULL if they differ, or it is no string, or a sample's wildcard. */
static const char *given(const struct inquiry *inquiry, const struct route_names *names, const char *capture)
{
    const struct route_name *name = find_name(names, capture);
    const json_t *field = json_object_get(inquiry->body, capture);
    const char *in_body = field != NULL ? json_string_value(field) : "";
    const char *value = name != NULL ? arena_strndup(inquiry->arena, name->value, name->len) : in_body;
    bool is_clear = in_body != NULL && (in_body[0] == '\0' || strcasecmp(in_body, value) == 0);
    return is_clear && strpbrk(value, "+*{") == NULL ? value : NULL;
}

/* The ID of the record whose alias a lookup gives. ERR_INVALID if it gives none as text. */
static int find_by_alias(const struct inquiry *inquiry, enum registry_kind kind, const char **ret_id)
{
    const char *id = json_str(inquiry->body, "alias_id", ""), *name = json_str(inquiry->body, "alias_name", "");
    const char *accessor = json_str(inquiry->body, "alias_mount_accessor", "");
    const json_t *alias;
    if (id[0] == '\0' && (name[0] == '\0' || accessor[0] == '\0'))
        return ERR_INVALID;
    int rc = id[0] == '\0' ? registry_find(inquiry->req, kind, accessor, name, &id) : OK;
    if (rc == OK)
        rc = registry_get_shared(inquiry->req, kind, id, &alias);
    if (rc == OK)
        *ret_id = json_str(alias, "of", "");
    return rc;
}

/* A request with neither ID nor name looks up an alias, or creates a record. Without a body, that is not known. */
static int find_unnamed(const struct inquiry *inquiry, enum registry_kind kind, const char **ret_id)
{
    if (has_word("lookup/entity lookup/group", inquiry->route->path))
        return find_by_alias(inquiry, kind == ENTITY ? ENTITY_ALIAS : GROUP_ALIAS, ret_id);
    return inquiry->body != NULL && has_word("entity group", inquiry->route->path) ? ERR_NOTFOUND : ERR_INVALID;
}

/* A request that renames a record is about two names, so it gets none. */
static void add_of_record(const struct inquiry *inquiry, enum registry_kind kind, struct route_names *names)
{
    const char *id = given(inquiry, names, "id"), *name = given(inquiry, names, "name");
    const json_t *record;
    if (id == NULL || name == NULL)
        return;
    int rc = id[0] != '\0'     ? OK
             : name[0] != '\0' ? registry_find(inquiry->req, kind, "", name, &id)
                               : find_unnamed(inquiry, kind, &id);
    if (rc == ERR_NOTFOUND) {
        add_name(names, "id", "new"); /* only a wildcard matches the ID that it will get */
        add_name(names, "name", name[0] != '\0' ? name : kind == ENTITY ? "entity_new" : "group_new");
    } else if (rc == OK && registry_get_shared(inquiry->req, kind, id, &record) == OK &&
               (name[0] == '\0' || strcasecmp(name, json_str(record, "name", "")) == 0)) {
        add_name(names, "id", json_str(record, "id", ""));
        add_name(names, "name", json_str(record, "name", ""));
    }
}

static void add_of_identity(const struct inquiry *inquiry, enum registry_kind kind, struct route_names *names)
{
    struct request *req = inquiry->req;
    const struct namespace *namespace;
    size_t len;
    if (req->txn == NULL || namespace_resolve(req, inquiry->place.path, &namespace, &len) != OK || namespace->is_sealed)
        return;
    const struct namespace *was = namespace_visit(req, namespace);
    add_of_record(inquiry, kind, names);
    namespace_visit(req, was);
}

/* ---- Any request ---- */

void inquiry_add_names(const struct inquiry *inquiry, struct route_names *names)
{
    const char *route = inquiry->route->path;
    if (has_word("entity entity/id/:id entity/id/:id/revoke entity/name/*name lookup/entity", route))
        add_of_identity(inquiry, ENTITY, names);
    else if (has_word("group group/id/:id group/name/*name lookup/group", route))
        add_of_identity(inquiry, GROUP, names);
    else if (has_word("leases/renew leases/revoke renew revoke", route))
        add_name(names, "lease_id", json_str(inquiry->body, "lease_id", ""));
}
