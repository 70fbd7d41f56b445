/* SPDX-License-Identifier: Apache-2.0 */
/*
 * templates.c — reports policies whose templates locked somebody out on the old server.
 *
 * If the value of a template contains a forbidden character, OpenBao refuses every request of the token. Coffer refuses
 * only the paths of that rule, so the token's other rules would apply again. A login can attach any policy to any
 * entity, so each policy is tried with all entities of its namespace.
 */
#include <string.h>

#include "base/json.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/registry.h"
#include "core/engine/template.h"
#include "core/records/policy/policy.h"
#include "core/engine/request.h"
#include "import/import_private.h"
#include "storage/txn/names.h"

#define ENTITY_BYTES 4096 /* estimated arena memory used to check one entity */

struct trial {
    struct request *req;
    const char *entity_id;
    const char *forbidden; /* characters that a value must not contain */
    bool has_forbidden;
};

static int find_value(void *arg, const char *name, const char **ret_value)
{
    struct trial *trial = arg;
    const json_t *value;
    int rc = holder_value(trial->req, (struct template_subject){trial->entity_id}, name, &value);
    if (rc != OK || json_string_length(value) == 0)
        return rc;
    *ret_value = json_string_value(value);
    trial->has_forbidden |= !policy_takes_value(*ret_value, trial->forbidden);
    return OK;
}

/* templates: a template's text → the characters that its values must not have. */
static int try_policy(struct request *req, json_t *templates, const char *entity_id, bool *ret_locked_out)
{
    struct trial trial = {.req = req, .entity_id = entity_id};
    const char *text, *filled;
    const json_t *forbidden;
    json_object_foreach(templates, text, forbidden) {
        trial.forbidden = json_string_value(forbidden);
        int rc = template_fill(&req->arena, text, find_value, &trial, &filled);
        if (rc != OK)
            return rc;
    }
    *ret_locked_out = trial.has_forbidden;
    return OK;
}

static void report_lockout(struct import *import, const char *policy, const char *entity_id)
{
    struct arena *arena = &import_request(import)->arena;
    import_lose_restriction(
        import, arena_join(arena, "sys/policies/acl/", policy, "#templates", NULL),
        arena_join(arena, "For the entity ", entity_id, ", a template of this policy has a value with /, * or +. ",
                   "OpenBao since 2.7.2 refuses all requests of such a token; here its other rules apply. ",
                   "Vault 1.21 uses such a value; here that rule denies its paths.", NULL),
        "The policy itself is imported. Change such values on the old server, or disable the entities that are to "
        "stay locked out. To use such values, write the policy here with allow_slashes_in_identity_templates or "
        "allow_wildcards_in_identity_templates.");
}

/* Removes each reported policy from `policies`. */
static int try_entity(struct import *import, json_t *policies, const char *entity_id)
{
    const char *name;
    json_t *templates;
    void *next;
    json_object_foreach_safe(policies, next, name, templates) {
        bool is_locked_out;
        int rc = try_policy(import_request(import), templates, entity_id, &is_locked_out);
        if (rc != OK)
            return rc;
        if (is_locked_out) {
            report_lockout(import, name, entity_id);
            json_object_del(policies, name);
        }
    }
    import->n_read += ENTITY_BYTES;
    return import_put_aside(import);
}

static int try_entities(struct import *import, json_t *policies)
{
    struct names *ids = names_new(NULL, 0);
    int rc = registry_ids(import_request(import), ENTITY, ids);
    names_sort(ids);
    for (size_t i = 0; rc == OK && json_object_size(policies) > 0 && i < names_count(ids); i++)
        rc = try_entity(import, policies, names_at(ids, i));
    names_free(ids);
    return rc;
}

/* Adds the policy's templates to policies, if it has any. */
static int add_policy(struct request *req, const char *name, json_t *policies)
{
    struct acl *acl;
    size_t n;
    int rc = policy_acl_of(req, name, &acl);
    if (rc != OK)
        return rc;
    const struct acl_template *templates = acl_templates(acl, &n);
    if (n > 0)
        json_object_set_new(policies, name, json_object());
    for (size_t i = 0; i < n; i++)
        json_object_set_new(json_object_get(policies, name), templates[i].text, json_string(templates[i].refused));
    acl_unref(acl);
    return OK;
}

int import_templates(struct import *import)
{
    json_t *names = NULL, *policies = json_object();
    int rc = policy_list(import_request(import), &names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++)
        rc = add_policy(import_request(import), json_string_value(json_array_get(names, i)), policies);
    if (rc == OK)
        rc = try_entities(import, policies);
    json_decref(policies);
    json_decref(names);
    return rc;
}
