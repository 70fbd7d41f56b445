/* SPDX-License-Identifier: Apache-2.0 */
/* A rule's own text serves as its sample path, since a wildcard also matches the literal '*' or '+'. */
#include "core/records/policy_advice/policy_diff.h"

#include <string.h>

#include "base/json.h"
#include "config/control_group.h"
#include "core/records/policy_advice/policy_carried.h"
#include "core/records/policy_advice/policy_explain.h"
#include "core/records/policy/policy_sample.h"

#define PAIRS_MAX 10000 /* pairs of rules that are tested for overlap */

struct versions {
    struct acl *before, *after;
};

struct comparison {
    struct request *req;
    struct versions actual;
    struct versions generic; /* with templates left unfilled; the sample paths come from these */
    json_t *changes;
    struct arena arena;
    size_t n_pairs;
};

static bool restrictions_differ(const struct versions *acls, const char *path)
{
    const struct rule_limits *a = &matcher_find(&acls->before->matcher, path, true)->limits;
    const struct rule_limits *b = &matcher_find(&acls->after->matcher, path, true)->limits;
    return !json_same(a->allowed, b->allowed) || !json_same(a->denied, b->denied) ||
           !json_same(a->required, b->required) || !json_same(a->names_filter, b->names_filter) ||
           !json_same(a->event_types, b->event_types) || a->min_wrap_s != b->min_wrap_s ||
           a->max_wrap_s != b->max_wrap_s || a->page_limit != b->page_limit;
}

static json_t *names_of(unsigned capabilities)
{
    return capabilities != 0 ? capability_list(capabilities) : json_array();
}

/* For each of these capabilities whose approvers change: {"before", "after"}, each null for nobody. NULL if none does.
 */
static json_t *approval_changes(struct request *req, const struct versions *acls, const char *path,
                                unsigned capabilities)
{
    json_t *changes = NULL;
    for (unsigned rest = capabilities & ~(unsigned)CAP_ROOT; rest != 0; rest &= rest - 1) {
        const char *name = capability_name(rest);
        json_t *a = control_group_select(acl_rule_on(req, acls->before, path, rest & -rest, true).factors, name);
        json_t *b = control_group_select(acl_rule_on(req, acls->after, path, rest & -rest, true).factors, name);
        if (!json_equal(a, b)) {
            changes = changes != NULL ? changes : json_object();
            json_object_set_new(changes, name,
                                json_pack("{s:o?, s:o?}", "before", acl_describe_approval(a, name), "after",
                                          acl_describe_approval(b, name)));
        }
        json_decref(a);
        json_decref(b);
    }
    return changes;
}

static void compare_at(struct comparison *comparison, const char *path)
{
    const struct versions *acls = strstr(path, "{{") != NULL ? &comparison->generic : &comparison->actual;
    unsigned before = acl_capabilities_if_approved(comparison->req, acls->before, path, true) & ~(unsigned)CAP_DENY;
    unsigned after = acl_capabilities_if_approved(comparison->req, acls->after, path, true) & ~(unsigned)CAP_DENY;
    bool differ = (before & after) != 0 && restrictions_differ(acls, path);
    json_t *approvals = approval_changes(comparison->req, acls, path, after);
    if (before != after || differ || approvals != NULL)
        json_object_set_new(comparison->changes, path,
                            json_pack("{s:o, s:o, s:b, s:o*}", "gained", names_of(after & ~before), "lost",
                                      names_of(before & ~after), "restrictions_changed", differ, "approvals",
                                      approvals));
}

static bool ends_at_segment(const struct acl *acl, const char *path)
{
    const struct acl_rule *rule = matcher_find(&acl->matcher, path, false);
    return rule != NULL && !rule->pattern.is_prefix;
}

/*
 * Compares the ACLs at a sample path. The sample of a prefix rule may be matched by a more specific rule that ends in
 * '+'. The prefix rule then still decides one level deeper, so that path is compared too.
 */
static void compare_sample(struct comparison *comparison, const char *path, bool is_prefix)
{
    compare_at(comparison, path);
    if (is_prefix &&
        (ends_at_segment(comparison->generic.before, path) || ends_at_segment(comparison->generic.after, path)))
        compare_at(comparison, arena_join(&comparison->arena, path, "/*", NULL));
}

/* With '+', two rules can overlap although neither contains the other. */
static void compare_overlaps(struct comparison *comparison, const struct acl *acl, const struct rule_pattern *a)
{
    const char *sample = sample_of_rule(&comparison->arena, a);
    for (size_t i = 0; i < acl->n_rules && comparison->n_pairs < PAIRS_MAX; i++) {
        const struct rule_pattern *b = &acl->rules[i].pattern;
        if (a->kind != RULE_SEGMENTS && b->kind != RULE_SEGMENTS)
            continue;
        comparison->n_pairs++;
        const char *path = sample_overlap(&comparison->arena, sample, sample_of_rule(&comparison->arena, b));
        if (path != NULL)
            compare_sample(comparison, path, a->is_prefix && b->is_prefix);
    }
}

static void compare_carried(const struct acl_rule *rule, const char *path, void *comparison)
{
    (void)rule;
    compare_at(comparison, path);
}

/* The paths beyond their own that the policy's exceptions reach. */
static void compare_exceptions(struct comparison *comparison, const struct acl *acl, const char *name)
{
    size_t n;
    struct acl *literal = acl_filled_literally(&comparison->arena, acl);
    const struct acl_place *mounts = acl_mounts(comparison->req, &comparison->arena, literal, &n);
    acl_visit_carried(literal, name, mounts, n, compare_carried, comparison);
    acl_unref(literal);
}

static int compare_rules(struct request *req, struct comparison *comparison, const struct acl *acl, const char *name)
{
    int rc = OK;
    comparison->n_pairs = 0;
    bool has_closures = comparison->actual.before->n_closures + comparison->actual.after->n_closures > 0;
    for (size_t i = 0; has_closures && i < acl->n_templates && (rc = request_in_time(req)) == OK; i++)
        compare_at(comparison, closure_glob(&comparison->arena, acl->templates[i].text));
    for (size_t i = 0; i < acl->n_rules && (rc = request_in_time(req)) == OK; i++) {
        const struct rule_pattern *pattern = &acl->rules[i].pattern;
        compare_sample(comparison, sample_of_rule(&comparison->arena, pattern), pattern->is_prefix);
        if (pattern->kind != RULE_EXACT && rule_is_from(&acl->rules[i], name))
            compare_overlaps(comparison, acl, pattern);
    }
    if (rc == OK)
        compare_exceptions(comparison, acl, name);
    return rc;
}

static int simulate_versions(struct request *req, struct principal *principal, struct policy *draft,
                             struct versions *acls)
{
    int rc = policy_simulate(req, principal, (struct policy_drafts){0}, NULL, &acls->before);
    return rc == OK ? policy_simulate(req, principal, (struct policy_drafts){&draft, 1}, NULL, &acls->after) : rc;
}

static int load_acls(struct request *req, struct principal *principal, struct policy *draft,
                     struct comparison *comparison)
{
    const struct token *token = &principal->token;
    int rc = simulate_versions(req, principal, draft, &comparison->actual);
    if (rc != OK)
        return rc;
    if (token->entity_id[0] == '\0') {
        comparison->generic = (struct versions){acl_ref(comparison->actual.before), acl_ref(comparison->actual.after)};
        return OK;
    }
    struct principal generic = {.kind = PRINCIPAL_ROLE, .token = {.namespace = token->namespace, .entity_id = ""}};
    generic.token.policies = (json_t *)token_all_policies(req, token->policies, token->identity_policies);
    return simulate_versions(req, &generic, draft, &comparison->generic);
}

static void comparison_close(struct comparison *comparison)
{
    acl_unref(comparison->actual.before);
    acl_unref(comparison->actual.after);
    acl_unref(comparison->generic.before);
    acl_unref(comparison->generic.after);
    json_decref(comparison->changes);
    arena_close(&comparison->arena);
}

int policy_changes(struct request *req, struct principal *principal, struct policy *draft, json_t **ret_changes)
{
    struct comparison comparison = {.req = req, .changes = json_object()};
    arena_init(&comparison.arena);
    int rc = load_acls(req, principal, draft, &comparison);
    if (rc == OK)
        rc = compare_rules(req, &comparison, comparison.generic.before, draft->name);
    if (rc == OK)
        rc = compare_rules(req, &comparison, comparison.generic.after, draft->name);
    if (rc == OK)
        *ret_changes = json_incref(comparison.changes);
    comparison_close(&comparison);
    return rc;
}
