/* SPDX-License-Identifier: Apache-2.0 */
/* policies.c — imports ACL policies and password policies. */
#include <string.h>

#include "base/json.h"
#include "core/engine/password_store.h"
#include "core/records/policy/policy.h"
#include "core/records/policy_advice/policy_foreign.h"
#include "core/engine/request.h"
#include "import/import_private.h"
#include "import/names.h"

#define POLICY_MEMBERS                                                                                                 \
    "Raw DataVersion Modified Expiration CASRequired AllowSlashesInIdentityTemplates "                                 \
    "AllowWildcardsInIdentityTemplates Version Templated"

/* Losing a policy can widen access: its denies and parameter limits also override the token's other policies. */
static void lose_policy(struct import *import, const char *name)
{
    struct request *req = import_request(import);
    import_lose_restriction(import, arena_join(&req->arena, "sys/policies/acl/", name, NULL),
                            arena_join(&req->arena, "The policy is refused here: ", err_text(&req->err), NULL),
                            "Without it, its tokens may do more than before where it denied something, and less "
                            "elsewhere. Change it on the old server, or write it here before you let clients in.");
    req->err = (struct err){0};
}

/* The old server merges the values of a repeated JSON key. Here a narrower rule or a limit could be lost. */
static void check_duplicate_keys(struct import *import, const char *name, const char *text)
{
    struct arena *arena = &import_request(import)->arena;
    struct err err = {0};
    if (!policy_has_repeated_key(text, &err))
        return;
    import_lose_restriction(
        import, arena_join(arena, "sys/policies/acl/", name, "#duplicate", NULL),
        arena_join(arena, "Apart from denials and control groups, only the last value of a repeated key counts here: ",
                   err_text(&err), NULL),
        "The policy itself is imported. Write each key once, with all of its values.");
}

static int import_policy(struct import *import, const char *name, json_t *value, void *arg)
{
    struct request *req = import_request(import);
    const struct policy_record record = {
        .name = name,
        .text = json_str(value, "Raw", ""),
        .version = json_int(value, "DataVersion", 1),
        .modified_ns = import_time_ns(value, "Modified"),
        .expires_ns = import_time_ns(value, "Expiration"),
        .cas_required = json_flag(value, "CASRequired", false),
        .allows_slashes = json_flag(value, "AllowSlashesInIdentityTemplates", false),
        .allows_wildcards = json_flag(value, "AllowWildcardsInIdentityTemplates", false),
    };
    (void)arg;
    if (strcmp(name, "response-wrapping") == 0) /* built into the server */
        return OK;
    import_check_members(import, "sys/policies/acl", value, POLICY_MEMBERS);
    import_check_case(import, arena_join(&req->arena, "sys/policies/acl/", name, NULL), name);
    if (policy_take_over(req, &record) != OK) {
        lose_policy(import, name);
        return OK;
    }
    check_duplicate_keys(import, name, record.text);
    import_count(import, "policies");
    return OK;
}

static int import_password_policy(struct import *import, const char *name, json_t *value, void *arg)
{
    const char *sys = json_str(json_object_get(import->mounts, "sys/"), "uuid", "");
    (void)arg;
    import_check_members(import, "sys/policies/password", value, "policy");
    import_count(import, "password policies");
    return import_put_core(
        import, arena_join(&import_request(import)->arena, "logical/", sys, "/" PASSWORD_POLICY_DIR, name, NULL),
        json_pack("{s:s}", "policy", json_str(value, "policy", "")));
}

int import_policies(struct import *import)
{
    int rc = import_each_json(import, "sys/policy/", import_policy, NULL);
    return rc == OK ? import_each_json(import, "sys/password_policy/", import_password_policy, NULL) : rc;
}
