/* SPDX-License-Identifier: Apache-2.0 */
/* A policy's text, a NUL, a path: reads the one, asks it about the other. */
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "config/policy_lint.h"
#include "core/engine/request.h"
#include "core/records/policy/policy_private.h"
#include "core/records/policy_advice/policy_bypass.h"
#include "core/records/policy_advice/policy_explain.h"

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size);

static struct request unrouted; /* it has no mounts */

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc;
    (void)argv;
    json_setup();
    return 0;
}

static void ask(const struct acl *acl, const char *path)
{
    json_t *body = json_pack("{s:s, s:i}", "a", path, "b", 1);
    for (int operation = OP_READ; operation <= OP_RENEW; operation++) {
        struct acl_verdict verdict = acl_check(&unrouted, acl, (enum operation)operation, path, body);
        unsigned capabilities = acl_capabilities(&unrouted, acl, path, operation_lists((enum operation)operation));
        if (operation != OP_HELP && verdict.allowed && capabilities == CAP_DENY)
            abort();
        if (verdict.allowed && verdict.factors != NULL)
            abort();
    }
    json_decref(acl_approvals(&unrouted, acl, path));
    acl_touches(acl, path);
    json_decref(body);
}

static void lint(const char *data, size_t len)
{
    char *text = strndup(data, len);
    json_t *mounts = json_pack("{s:{s:s}}", "aws/", "type", "aws");
    json_decref(policy_lint(text, mounts));
    json_decref(mounts);
    free(text);
}

static void find_bypasses(struct policy *policy)
{
    static const struct route routes[] = {
        {"a/*path/b", OP_UPDATE, .help = ""},
        {"a/:name/@role", OP_READ, .help = ""},
        {"b/*path", OP_DELETE, .help = ""},
        {"c/", OP_LIST, .help = ""},
        {0},
    };
    const struct acl_place mount = {"a/", 2, routes};
    json_t *warnings = json_array();
    policy_find_bypasses(&(struct bypass_search){.req = &unrouted, .policy = policy, .mounts = &mount, .n_mounts = 1},
                         warnings, warnings);
    json_decref(warnings);
}

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size)
{
    const unsigned char *end = memchr(data, '\0', size);
    size_t len = end != NULL ? (size_t)(end - data) : size;
    char *path = end != NULL ? strndup((const char *)end + 1, size - len - 1) : strdup("a/b/");
    struct policy *policy;
    struct err err = {0};
    if (policy_parse("fuzz", (const char *)data, len, &policy, &err) == OK) {
        struct acl *acl = acl_new((struct policy *[]){policy, policy}, 2, false);
        ask(acl, path);
        acl_unref(acl);
        find_bypasses(policy);
        policy_unref(policy);
    }
    lint((const char *)data, len);
    free(path);
    while (unrouted.n_owned > 0)
        json_decref(unrouted.owned[--unrouted.n_owned]);
    arena_close(&unrouted.arena);
    arena_init(&unrouted.arena);
    return 0;
}
