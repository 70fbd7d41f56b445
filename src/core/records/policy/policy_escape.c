/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the ACLs at sample paths: the most general paths that a controlled rule shares with each rule of the new
 * token. As in policy_diff.c, a '*' or '+' in a sample stands for a name that no more specific rule matches.
 */
#include "core/records/policy/policy_escape.h"

#include <string.h>

#include "base/buf.h"
#include "base/json.h"
#include "config/control_group.h"
#include "core/engine/request.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy_private.h"
#include "core/records/token/token.h"

#define SAMPLES_MAX 100000
#define LISTING     ((unsigned)(CAP_LIST | CAP_SCAN))

struct search {
    struct request *req;
    const struct token_acls *acls;
    const char *controlled; /* the path of the creator's rule that is being compared */
    struct buf path, scratch;
    size_t depth_max, n_samples;
    json_t *waived; /* capability → the factors that the approvers of the creation were found to satisfy */
};

bool acl_has_control_group(const struct acl *acl)
{
    for (size_t i = 0; i < acl->n_policies; i++)
        if (policy_has_control_group(acl->policies[i]))
            return true;
    return false;
}

/* Includes what a denial in another policy cancels, because a child token can drop that policy. */
static unsigned granted_by_any_policy(const struct acl_rule *rule)
{
    unsigned capabilities = 0;
    for (size_t i = 0; i < rule->n_grants; i++)
        capabilities |= rule->grants[i].capabilities;
    return capabilities;
}

bool acl_some_rule_grants(const struct acl *acl, const char *path, unsigned capability)
{
    for (size_t i = 0; i < acl->n_rules; i++)
        if ((granted_by_any_policy(&acl->rules[i]) & capability) != 0 &&
            pattern_matches(&acl->rules[i].pattern, path, (capability & LISTING) != 0))
            return true;
    return acl->is_root;
}

bool acl_some_rule_touches(const struct acl *acl, const char *prefix, unsigned capabilities)
{
    for (size_t i = 0; i < acl->n_rules; i++)
        if ((granted_by_any_policy(&acl->rules[i]) & capabilities) != 0 &&
            pattern_touches(&acl->rules[i].pattern, prefix))
            return true;
    return acl->is_root;
}

bool acl_grants_sudo(const struct acl *acl)
{
    return acl_some_rule_touches(acl, "", CAP_SUDO);
}

static int refuse(const struct search *search, const char *problem)
{
    search->req->denial_reason = "escapes_approval";
    return fail(search->req, ERR_DENIED, "permission denied: you need approval for \"%.200s\", and the new token %s",
                search->controlled, problem);
}

/* ---- Factors ---- */

static bool has_item(const json_t *list, const json_t *item)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), item))
            return true;
    return false;
}

/* What the creator needs for one capability, and has not been given with the approval of the creation. */
struct need {
    unsigned capability;
    json_t *factors;
};

static int check_waived(struct search *search, json_t *factor, const char *capability, bool *ret_is_waived)
{
    if (json_list_at(search->waived, capability) == NULL)
        json_object_set_new(search->waived, capability, json_array());
    json_t *waived = json_list_at(search->waived, capability);
    *ret_is_waived = has_item(waived, factor);
    if (*ret_is_waived)
        return OK;
    json_t *one = json_pack("[O]", factor);
    int rc = search->acls->approvers_satisfy(search->req, one, capability, ret_is_waived);
    if (rc == OK && *ret_is_waived)
        json_array_append(waived, factor);
    json_decref(one);
    return rc;
}

/* The caller releases need->factors, also after an error. */
static int find_need(struct search *search, const json_t *factors, struct need *need)
{
    json_t *names = capability_list(need->capability);
    const char *capability = json_string_value(json_array_get(names, 0));
    int rc = OK;
    need->factors = control_group_select(factors, capability);
    for (size_t i = json_array_size(need->factors); rc == OK && i > 0; i--) {
        bool is_waived = false;
        rc = check_waived(search, json_array_get(need->factors, i - 1), capability, &is_waived);
        if (is_waived)
            json_array_remove(need->factors, i - 1);
    }
    json_decref(names);
    return rc;
}

/* In another namespace, the same factor names other groups. */
static bool keeps_factors(const struct search *search, const struct need *need, const json_t *kept)
{
    bool keeps = namespace_is_same(search->req->namespace, search->req->token->namespace);
    for (size_t i = 0; keeps && i < json_array_size(need->factors); i++)
        keeps = has_item(kept, json_array_get(need->factors, i));
    return keeps;
}

/* ---- One path ---- */

/* With sudo, a token can give any policy to another: in its own namespace, or in one below that contains the path. */
static bool may_give_any_policy(struct search *search, const char *path)
{
    for (size_t len = 0;; len += strcspn(path + len, "/") + 1) {
        buf_clear(&search->scratch);
        buf_printf(&search->scratch, "%.*sauth/token/create", (int)len, path);
        if (acl_some_rule_touches(search->acls->descendants, buf_str(&search->scratch), CAP_SUDO))
            return true;
        if (strchr(path + len, '/') == NULL)
            return false;
    }
}

/* A policy that a descendant could have, and that grants the path without the approval; or NULL. */
static const char *find_free_grant(const struct search *search, const char *path, const struct need *need)
{
    const struct acl *acl = search->acls->descendants;
    for (const struct acl_rule *rule = acl->rules; rule < acl->rules + acl->n_rules; rule++) {
        if (!pattern_matches(&rule->pattern, path, (need->capability & LISTING) != 0))
            continue;
        for (const struct grant *grant = rule->grants; grant < rule->grants + rule->n_grants; grant++)
            if ((grant->capabilities & need->capability) != 0 && !keeps_factors(search, need, grant->factors))
                return grant->policy;
    }
    return NULL;
}

static int check_descendants(struct search *search, const char *path, const struct need *need)
{
    static const char problem[] = "could create a token that does not. Give it fewer policies";
    const char *policy = may_give_any_policy(search, path) ? ANY_POLICY : find_free_grant(search, path, need);
    if (policy == NULL)
        return OK;
    if (strcmp(policy, ANY_POLICY) == 0)
        return refuse(search, problem);
    return refuse(search, arena_printf(&search->req->arena, "%s: it could pass on \"%.100s\"", problem, policy));
}

/* A token that keeps the control group is checked when it creates another. One that has lost it will not be. */
static int check_need(struct search *search, const char *path, const struct need *need)
{
    const struct acl *created = search->acls->created;
    bool as_list = (need->capability & LISTING) != 0;
    if ((acl_capabilities_if_approved(created, path, as_list) & (need->capability | CAP_ROOT)) == 0)
        return search->acls->descendants != NULL ? check_descendants(search, path, need) : OK;
    const struct acl_rule *kept = matcher_find(&created->matcher, path, as_list);
    bool keeps = kept != NULL && keeps_factors(search, need, kept->limits.factors);
    if (!keeps && created->ceiling != NULL && (kept = matcher_find(&created->ceiling->matcher, path, as_list)) != NULL)
        keeps = keeps_factors(search, need, kept->limits.factors);
    return keeps ? OK : refuse(search, "would not need the same approval");
}

static int check_capability(struct search *search, const char *path, unsigned capability)
{
    int rc = OK;
    for (const struct acl *acl = search->acls->creator; rc == OK && acl != NULL; acl = acl->ceiling) {
        const struct acl_rule *rule = matcher_find(&acl->matcher, path, (capability & LISTING) != 0);
        struct need need = {.capability = capability};
        rc = find_need(search, rule != NULL ? rule->limits.factors : NULL, &need);
        if (rc == OK && json_array_size(need.factors) > 0)
            rc = check_need(search, path, &need);
        json_decref(need.factors);
    }
    return rc;
}

static unsigned held_capabilities(const struct acl *acl, const char *path, bool as_list)
{
    unsigned held = acl_capabilities_if_approved(acl, path, as_list) & ~acl_capabilities(acl, path, as_list);
    return held & ~(unsigned)CAP_DENY & (as_list ? LISTING : ~LISTING);
}

static int check_sample(struct search *search)
{
    const char *path = buf_str(&search->path);
    unsigned held = held_capabilities(search->acls->creator, path, false);
    if (search->path.len > 0 && path[search->path.len - 1] == '/')
        held |= held_capabilities(search->acls->creator, path, true);
    int rc = ++search->n_samples <= SAMPLES_MAX ? OK : refuse(search, "has too many rules to compare with yours");
    for (unsigned capability = 1; rc == OK && capability <= held; capability <<= 1)
        if (held & capability)
            rc = check_capability(search, path, capability);
    return rc;
}

/* ---- Sample paths ---- */

/* Higher for a segment that matches fewer names: a name, then the longer prefix, then '+'. */
static size_t segment_rank(const char *segment, size_t len)
{
    if (len == 1 && *segment == '+')
        return 0;
    return len > 0 && segment[len - 1] == '*' && segment[len] == '\0' ? len : SIZE_MAX;
}

/* "a/+/c" and "a/b*" give "a/b*", then "/c". If the patterns share no path, the result is a harmless extra sample. */
static void put_intersection(struct buf *path, const char *a, const char *b)
{
    for (;;) {
        size_t a_len = strcspn(a, "/"), b_len = strcspn(b, "/");
        bool takes_b = segment_rank(b, b_len) > segment_rank(a, a_len);
        buf_put(path, takes_b ? b : a, takes_b ? b_len : a_len);
        if (a[a_len] == '\0' || b[b_len] == '\0') {
            buf_puts(path, a[a_len] == '\0' ? b + b_len : a + a_len);
            return;
        }
        buf_puts(path, "/");
        a += a_len + 1;
        b += b_len + 1;
    }
}

/* Also as a folder. Below a prefix, at every depth: rules with '+' may win at some depths and not at others. */
static int check_intersection(struct search *search, const char *a, const char *b, bool is_prefix)
{
    buf_clear(&search->path);
    put_intersection(&search->path, a, b);
    for (size_t depth = policy_count_segments(buf_str(&search->path));; depth++) {
        int rc = check_sample(search);
        buf_puts(&search->path, "/");
        if (rc == OK)
            rc = check_sample(search);
        if (rc != OK || !is_prefix || depth > search->depth_max)
            return rc;
        buf_puts(&search->path, "*");
    }
}

static const char *written_path(struct request *req, const struct rule_pattern *pattern)
{
    return pattern->is_prefix ? arena_join(&req->arena, pattern->text, "*", NULL) : pattern->text;
}

static bool may_overlap(const struct rule_pattern *a, const struct rule_pattern *b)
{
    size_t a_len = strcspn(a->text, "+"), b_len = strcspn(b->text, "+");
    return strncmp(a->text, b->text, a_len < b_len ? a_len : b_len) == 0;
}

static int check_overlaps(struct search *search, const struct rule_pattern *controlled, const struct acl *acl)
{
    const char *folder = arena_join(&search->req->arena, controlled->text, "/", NULL);
    int rc = request_in_time(search->req);
    for (size_t i = 0; rc == OK && acl != NULL && i < acl->n_rules; i++) {
        const struct rule_pattern *other = &acl->rules[i].pattern;
        if (!may_overlap(controlled, other))
            continue;
        const char *path = written_path(search->req, other);
        rc = check_intersection(search, search->controlled, path, controlled->is_prefix && other->is_prefix);
        if (rc == OK && !controlled->is_prefix)
            rc = check_intersection(search, folder, path, false);
    }
    return rc;
}

static int check_rule(struct search *search, const struct rule_pattern *controlled)
{
    search->controlled = written_path(search->req, controlled);
    int rc = check_intersection(search, search->controlled, "*", controlled->is_prefix);
    if (rc == OK)
        rc = check_overlaps(search, controlled, search->acls->created);
    return rc == OK ? check_overlaps(search, controlled, search->acls->descendants) : rc;
}

/* ---- A controlled rule whose template has no value: nobody knows which paths it is for ---- */

static bool has_closure(const struct acl *acl, const char *glob)
{
    for (size_t i = 0; i < acl->n_closures; i++)
        if (strcmp(acl->closures[i].glob, glob) == 0)
            return true;
    return false;
}

static bool keeps_closed(const struct search *search, const struct acl_source *template, const char *glob)
{
    const struct acl *acl = search->acls->created;
    for (size_t i = 0; i < acl->n_templates; i++)
        if (strcmp(acl->awaiting[i].policy, template->policy) == 0)
            return has_closure(acl, glob);
    return false;
}

/* The capabilities that the rule controls, without those whose factors the approvers of the creation satisfy. */
static int find_unwaived(struct search *search, const struct rule_limits *limits, unsigned *ret_capabilities)
{
    int rc = OK;
    *ret_capabilities = 0;
    for (unsigned capability = 1; rc == OK && capability <= limits->controlled; capability <<= 1) {
        struct need need = {.capability = capability};
        rc = limits->controlled & capability ? find_need(search, limits->factors, &need) : OK;
        *ret_capabilities |= json_array_size(need.factors) > 0 ? capability : 0;
        json_decref(need.factors);
    }
    return rc;
}

static int check_template(struct search *search, size_t i)
{
    const struct token_acls *acls = search->acls;
    const struct acl_source *template = &acls->creator->awaiting[i];
    search->controlled = acls->creator->templates[i].text;
    const char *glob = closure_glob(&search->req->arena, search->controlled);
    if (!has_closure(acls->creator, glob) || keeps_closed(search, template, glob))
        return OK;
    unsigned controlled;
    int rc = find_unwaived(search, &template->rule->limits, &controlled);
    if (rc != OK || controlled == 0)
        return rc;
    const char *prefix = arena_strndup(&search->req->arena, glob, strcspn(glob, "*"));
    const struct acl *widest = acls->descendants != NULL ? acls->descendants : acls->created;
    bool may_reach = acl_some_rule_touches(widest, prefix, controlled) ||
                     (acls->descendants != NULL && may_give_any_policy(search, prefix));
    return may_reach ? refuse(search, "might not: the rule's template has no value") : OK;
}

/* ---- All rules ---- */

static size_t deepest_rule(const struct acl *acl, size_t depth)
{
    for (size_t i = 0; i < acl->n_rules; i++)
        if (acl->rules[i].pattern.kind == RULE_SEGMENTS && policy_count_segments(acl->rules[i].pattern.text) > depth)
            depth = policy_count_segments(acl->rules[i].pattern.text);
    return depth;
}

int policy_check_escape(struct request *req, const struct token_acls *acls)
{
    const struct acl *creator = acls->creator;
    struct search search = {.req = req, .acls = acls, .waived = json_object()};
    search.depth_max = deepest_rule(creator, deepest_rule(acls->created, 0));
    int rc = OK;
    for (size_t i = 0; rc == OK && i < creator->n_rules; i++)
        if (creator->rules[i].limits.factors != NULL)
            rc = check_rule(&search, &creator->rules[i].pattern);
    for (size_t i = 0; rc == OK && i < creator->n_templates; i++)
        if (creator->awaiting[i].rule->limits.factors != NULL)
            rc = check_template(&search, i);
    json_decref(search.waived);
    buf_close(&search.path);
    buf_close(&search.scratch);
    return rc;
}
