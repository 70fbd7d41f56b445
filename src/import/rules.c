/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rules.c — reports policy rules that decide differently in Coffer than on the old server.
 *
 * The outcome depends on a token's other rules, so policies are tested in the combinations that tokens, roles, entities
 * and groups actually have.
 */
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/json_text.h"
#include "base/str.h"
#include "core/engine/request.h"
#include "core/records/policy_advice/policy_foreign.h"
#include "core/records/policy_advice/policy_simulate.h"
#include "core/records/policy/principal.h"
#include "import/import_private.h"
#include "import/version.h"

#define EXAMPLES_MAX 10    /* paths for one policy */
#define TRIED_MAX    10000 /* the set of tested combinations is cleared at this size */

#define LIST_ADVICE                                                                                                    \
    "The policy itself is imported. A rule for exactly that directory, with its final slash, decides on both "         \
    "servers. See \"Rules that decide differently\" in the migration guide."
#define CAPITALS_ADVICE "The policy itself is imported. Add the same rule with the name in lower case."
#define SLASH_ADVICE    "The policy itself is imported. Add the same rule without the final slash."

static const struct kind {
    enum foreign_cause cause;
    bool allows_more;
    const char *suffix, *reason, *advice;
} kinds[] = {
    {FOREIGN_LIST, true, "#list",
     "On Vault, a wildcard rule of this policy refuses lists that another rule would allow here: ", LIST_ADVICE},
    {FOREIGN_LIST, false, "#list",
     "On Vault, a wildcard rule of this policy allows lists that another rule refuses here: ", LIST_ADVICE},
    {FOREIGN_CAPITALS, true, "#capitals",
     "A rule with capitals in a name does not match here, so another rule would allow more at: ", CAPITALS_ADVICE},
    {FOREIGN_CAPITALS, false, "#capitals",
     "A rule with capitals in a name does not match here, so it grants nothing at: ", CAPITALS_ADVICE},
    {FOREIGN_SLASH, true, "#slash",
     "A rule with a final slash does not match here, so another rule would allow more at: ", SLASH_ADVICE},
    {FOREIGN_SLASH, false, "#slash",
     "A rule with a final slash does not match here, so it grants nothing at: ", SLASH_ADVICE},
    {FOREIGN_EXCEPTION, false, "#exceptions", "An exception in this policy also takes access away at: ",
     "The policy itself is imported. See \"Exceptions\" on the page about policies."},
    {FOREIGN_TEMPLATE, false, "#deny",
     "Some clients have no value for the template of a deny. The old server skips that rule, but here it denies: ",
     "The policy itself is imported. Give those clients an entity with a value, or take the policy away from them."},
};

#define N_KINDS (sizeof kinds / sizeof kinds[0])

struct review {
    struct import *import;
    json_t *tried;          /* set of the policy combinations already tested; most tokens share theirs */
    json_t *found[N_KINDS]; /* policy → paths */
};

static void add_example(json_t *found, const char *policy, const char *path)
{
    if (json_object_get(found, policy) == NULL)
        json_object_set_new_nocheck(found, policy, json_array());
    json_t *paths = json_object_get(found, policy);
    if (json_array_size(paths) <= EXAMPLES_MAX && !json_list_has(paths, path))
        json_array_append_new(paths, json_string(path));
}

/*
 * True if the old server, like Coffer, lowercased names in request paths before it checked policies. OpenBao does so
 * for these engines; Vault does not.
 */
static bool ignored_case(const struct import *import, const char *engine)
{
    static const char *const engines[] = {"approle", "cert", "kubernetes", "system", "userpass", NULL};
    return str_is_one_of(engine, engines) && !import_is_vault_since(import, 1, 0);
}

static void note_difference(const struct foreign_difference *difference, void *arg)
{
    struct review *review = arg;
    if (difference->cause == FOREIGN_CAPITALS && ignored_case(review->import, difference->engine))
        return;
    for (size_t i = 0; i < N_KINDS; i++)
        if (kinds[i].cause == difference->cause && kinds[i].allows_more == difference->allows_more)
            add_example(review->found[i], difference->policy, difference->path);
}

static bool is_new(struct review *review, const char *holder, const json_t *policies)
{
    struct buf key = BUF_INIT;
    buf_puts(&key, holder);
    json_put(&key, policies);
    bool was_tried = json_object_get(review->tried, buf_str(&key)) != NULL;
    if (json_object_size(review->tried) == TRIED_MAX)
        json_object_clear(review->tried);
    json_object_set_new(review->tried, buf_str(&key), json_true());
    buf_close(&key);
    return !was_tried;
}

static int try_policies(struct request *page, struct review *review, struct principal *principal)
{
    struct acl *acl;
    if (!is_new(review, principal_is_generic(principal) ? "*" : principal->token.entity_id, principal->token.policies))
        return OK;
    int rc = policy_simulate(page, principal, (struct policy_drafts){0}, NULL, &acl);
    if (rc != OK)
        return rc;
    policy_foreign_differences(page, acl, FOREIGN_SLASH, note_difference, review);
    policy_foreign_differences(page, acl, FOREIGN_TEMPLATE, note_difference, review);
    policy_foreign_differences(page, acl, FOREIGN_CAPITALS, note_difference, review);
    /* This search costs more, so it runs once for all entities with the same policies. */
    if (is_new(review, "all", token_all_policies(page, principal->token.policies, principal->token.identity_policies)))
        policy_foreign_differences(page, acl, FOREIGN_EXCEPTION, note_difference, review);
    if (import_is_vault_since(review->import, 1, 13))
        policy_foreign_differences(page, acl, FOREIGN_LIST, note_difference, review);
    acl_unref(acl);
    return OK;
}

static int try_principal(struct request *page, struct principal *principal, void *arg)
{
    struct review *review = arg;
    json_t *logins = NULL;
    page->started_ms = import_request(review->import)->started_ms = clock_steady_ms(); /* an import has no deadline */
    int rc = try_policies(page, review, principal);
    if (rc == OK && principal->kind == PRINCIPAL_ENTITY)
        rc = principal_login_policies(page, principal, &logins);
    for (size_t i = 0; rc == OK && i < json_array_size(logins); i++) {
        principal->token.policies = json_array_get(logins, i);
        rc = try_policies(page, review, principal);
    }
    return rc;
}

/* principals_visit() runs its own requests, which need an epoch. They only read. */
static int try_principals(struct review *review)
{
    struct request *req = import_request(review->import);
    json_t *plugins = json_array();
    req->epoch = review->import->epoch;
    int rc = principals_visit(req, req->namespace, try_principal, review, plugins);
    req->epoch = 0;
    json_decref(plugins);
    return rc == OK ? OK : err_set(review->import->err, rc, "the policies cannot be checked: %s", err_text(&req->err));
}

static void report_difference(struct import *import, const struct kind *kind, const char *policy, const json_t *paths)
{
    struct arena *arena = &import_request(import)->arena;
    const char *name = arena_join(arena, "sys/policies/acl/", policy, kind->suffix, NULL), *reason = kind->reason;
    for (size_t i = 0; i < json_array_size(paths); i++)
        reason = arena_join(arena, reason, i > 0 ? ", " : "",
                            i < EXAMPLES_MAX ? json_string_value(json_array_get(paths, i)) : "and more", NULL);
    if (kind->allows_more)
        import_lose_restriction(import, name, reason, kind->advice);
    else
        import_report_leave_out(import->report, arena_join(arena, import->namespace_path, name, NULL), "", reason,
                                kind->advice);
}

int import_rules(struct import *import)
{
    struct review review = {.import = import, .tried = json_object()};
    const char *policy;
    json_t *paths;
    for (size_t i = 0; i < N_KINDS; i++)
        review.found[i] = json_object();
    int rc = try_principals(&review);
    for (size_t i = 0; i < N_KINDS; i++) {
        json_object_foreach(review.found[i], policy, paths)
            report_difference(import, &kinds[i], policy, paths);
        json_decref(review.found[i]);
    }
    json_decref(review.tried);
    return rc;
}
