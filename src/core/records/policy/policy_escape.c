/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the ACLs at sample paths: the most general paths that a controlled rule, or one of its second paths, shares
 * with each rule of the new token. A '*' or '+' in a sample stands for a name that no more specific rule matches.
 */
#include "core/records/policy/policy_escape.h"

#include <string.h>

#include "base/buf.h"
#include "base/json.h"
#include "config/control_group.h"
#include "core/engine/request.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy_sample.h"
#include "core/records/token/token.h"

#define WORK_MAX    100000000 /* in comparisons of two rules; a few seconds */
#define SAMPLE_WORK 400
#define RULE_WORK   16 /* for each rule with '+' that a sample may have to be tried against */
#define LISTING     ((unsigned)(CAP_LIST | CAP_SCAN))

struct search {
    struct request *req;
    const struct token_acls *acls;
    const char *controlled; /* the path of the creator's rule that is being compared */
    struct buf path, scratch;
    struct arena arena; /* for one controlled path */
    size_t depth_max, work, sample_work;
    bool descendants_have_sudo;
    json_t *waived; /* capability → the factors that the approvers of the creation were found to satisfy */
};

bool acl_has_control_group(const struct acl *acl)
{
    for (size_t i = 0; i < acl->n_policies; i++)
        if (policy_has_control_group(acl->policies[i]))
            return true;
    return false;
}

struct acl *acl_with_entity(struct acl *acl)
{
    struct acl *ceiling = acl;
    while (ceiling->original != NULL)
        ceiling = ceiling->ceiling;
    acl_ref(ceiling);
    acl_unref(acl);
    return ceiling;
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

static int spend(struct search *search, size_t work)
{
    search->work += work;
    return search->work <= WORK_MAX ? OK : refuse(search, "has too many rules to compare with yours");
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
    for (size_t len = 0; search->descendants_have_sudo; len += strcspn(path + len, "/") + 1) {
        search->work += search->acls->descendants->n_rules;
        buf_clear(&search->scratch);
        buf_printf(&search->scratch, "%.*sauth/token/create", (int)len, path);
        if (acl_some_rule_touches(search->acls->descendants, buf_str(&search->scratch), CAP_SUDO))
            return true;
        if (strchr(path + len, '/') == NULL)
            break;
    }
    return false;
}

struct free_grant {
    const struct search *search;
    const struct need *need;
    const char *policy;
};

static bool grants_freely(const struct acl_rule *rule, void *arg)
{
    struct free_grant *found = arg;
    for (const struct grant *grant = rule->grants; found->policy == NULL && grant < rule->grants + rule->n_grants;
         grant++)
        if ((grant->capabilities & found->need->capability) &&
            !keeps_factors(found->search, found->need, grant->factors))
            found->policy = grant->policy;
    return found->policy != NULL;
}

/* A policy that a descendant could have, and that grants the path without the approval; or NULL. */
static const char *find_free_grant(const struct search *search, const char *path, const struct need *need)
{
    struct free_grant found = {search, need, NULL};
    matcher_any(&search->acls->descendants->matcher, path, (need->capability & LISTING) != 0, grants_freely, &found);
    return found.policy;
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

/* Whether an ACL and all its ceilings allow the capability, if need be after approval. */
static bool allows(const struct search *search, const struct acl *acl, const char *path, unsigned capability)
{
    for (; acl != NULL && !acl->is_root; acl = acl->ceiling)
        if (acl_rule_on(search->req, acl, path, capability, (capability & LISTING) != 0).reason != ACL_ALLOWED)
            return false;
    return true;
}

static const json_t *factors_on(const struct search *search, const struct acl *acl, const char *path,
                                unsigned capability)
{
    return acl_rule_on(search->req, acl, path, capability, (capability & LISTING) != 0).factors;
}

/* A token that keeps the control group is checked when it creates another. One that has lost it will not be. */
static int check_need(struct search *search, const char *path, const struct need *need)
{
    if (!allows(search, search->acls->created, path, need->capability))
        return search->acls->descendants != NULL ? check_descendants(search, path, need) : OK;
    for (const struct acl *acl = search->acls->created; acl != NULL; acl = acl->ceiling)
        if (keeps_factors(search, need, factors_on(search, acl, path, need->capability)))
            return OK;
    return refuse(search, "would not need the same approval");
}

static int check_capability(struct search *search, const char *path, unsigned capability)
{
    int rc = OK;
    if (!allows(search, search->acls->creator, path, capability))
        return OK;
    for (const struct acl *acl = search->acls->creator; rc == OK && acl != NULL; acl = acl->ceiling) {
        const json_t *factors = factors_on(search, acl, path, capability);
        struct need need = {.capability = capability};
        rc = factors != NULL ? find_need(search, factors, &need) : OK;
        if (rc == OK && json_array_size(need.factors) > 0)
            rc = check_need(search, path, &need);
        json_decref(need.factors);
    }
    return rc;
}

static unsigned written_capabilities(const struct acl *acl, const char *path, bool as_list)
{
    const struct acl_rule *rule = matcher_find(&acl->matcher, path, as_list);
    return rule != NULL ? rule->capabilities & ~(unsigned)(CAP_DENY | CAP_SUDO) & (as_list ? LISTING : ~LISTING) : 0;
}

static int check_sample(struct search *search)
{
    const char *path = buf_str(&search->path);
    unsigned capabilities = written_capabilities(search->acls->creator, path, false);
    if (search->path.len > 0 && path[search->path.len - 1] == '/')
        capabilities |= written_capabilities(search->acls->creator, path, true);
    int rc = spend(search, search->sample_work);
    for (; rc == OK && capabilities != 0; capabilities &= capabilities - 1)
        rc = check_capability(search, path, capabilities & -capabilities);
    return rc;
}

/* ---- Sample paths ---- */

static bool is_open(const char *sample)
{
    return sample[0] != '\0' && sample[strlen(sample) - 1] == '*';
}

/*
 * Checks the path that two rules share, also as a folder. Below a prefix it checks every depth, because rules with '+'
 * may win at some depths and not at others.
 */
static int check_overlap(struct search *search, const char *a, const char *b)
{
    const char *overlap = sample_overlap(&search->arena, a, b);
    if (overlap == NULL)
        return OK;
    buf_clear(&search->path);
    buf_puts(&search->path, overlap);
    for (size_t depth = policy_count_segments(overlap);; depth++) {
        int rc = check_sample(search);
        buf_puts(&search->path, "/");
        if (rc == OK)
            rc = check_sample(search);
        if (rc != OK || !is_open(a) || !is_open(b) || depth > search->depth_max)
            return rc;
        buf_puts(&search->path, "*");
    }
}

/* A rule for a folder's name, without the slash, decides its listing too. */
static int check_overlaps(struct search *search, const char *sample, const struct acl *acl)
{
    const char *folder = arena_join(&search->arena, sample, "/", NULL);
    size_t literal_len = strcspn(sample, "+*");
    int rc = acl != NULL ? spend(search, acl->n_rules) : OK;
    for (size_t i = 0; rc == OK && acl != NULL && i < acl->n_rules; i++) {
        const struct rule_pattern *other = &acl->rules[i].pattern;
        if (strncmp(sample, other->text, other->first_wild < literal_len ? other->first_wild : literal_len) != 0)
            continue;
        const char *path = sample_of_rule(&search->arena, other);
        rc = check_overlap(search, sample, path);
        if (rc == OK && !is_open(sample))
            rc = check_overlap(search, folder, path);
        if (rc == OK && !other->is_prefix)
            rc = check_overlap(search, sample, arena_join(&search->arena, path, "/", NULL));
    }
    return rc;
}

static int check_controlled_path(struct search *search, const char *sample)
{
    int rc = request_in_time(search->req);
    if (rc == OK)
        rc = check_overlap(search, sample, "*");
    if (rc == OK)
        rc = check_overlaps(search, sample, search->acls->created);
    if (rc == OK)
        rc = check_overlaps(search, sample, search->acls->descendants);
    arena_close(&search->arena);
    arena_init(&search->arena);
    return rc;
}

/* ---- The paths that a control group may hold: sample → the path of its rule ---- */

/* A rule names its mount, which may be in a namespace below. Or it has a wildcard there, and may fit any mount here. */
static int add_paths(struct search *search, const struct acl_rule *reading, json_t *paths)
{
    struct request *req = search->req;
    const char *sample = sample_of_rule(&search->arena, &reading->pattern);
    struct acl_place named;
    search->controlled = sample_of_rule(&req->arena, &reading->written->pattern);
    json_t *rule = json_string_nocheck(search->controlled);
    json_object_set_nocheck(paths, sample, rule);
    int rc = acl_place_find(req, sample, &named);
    if (rc == OK)
        search->work += sample_add_reached(&search->arena, &named, &reading->pattern, paths, rule);
    for (size_t i = 0; rc == OK && named.routes == NULL && i < mount_table_count(req->mounts); i++) {
        const struct mount *mount = mount_table_at(req->mounts, i);
        const struct acl_place place =
            acl_place_in(req, mount, arena_join(&search->arena, req->namespace->path, mount->path, NULL));
        rc = spend(search, sample_add_reached(&search->arena, &place, &reading->pattern, paths, rule));
    }
    json_decref(rule);
    arena_close(&search->arena);
    arena_init(&search->arena);
    return rc;
}

static int check_controlled_rules(struct search *search)
{
    const struct guards *guards = &search->acls->creator->guards;
    json_t *paths = json_object(), *rule;
    const char *sample;
    int rc = OK;
    request_own(search->req, paths);
    for (size_t i = 0; rc == OK && i < guards->n; i++)
        if (guards->readings[i].limits.factors != NULL)
            rc = add_paths(search, &guards->readings[i], paths);
    json_object_foreach(paths, sample, rule) {
        if (rc != OK)
            break;
        search->controlled = json_string_value(rule);
        rc = check_controlled_path(search, sample);
    }
    return rc;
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

static size_t lookup_work(const struct acl *acl)
{
    return acl != NULL ? RULE_WORK * acl->matcher.longest_chain : 0;
}

int policy_check_escape(struct request *req, const struct token_acls *acls)
{
    const struct acl *creator = acls->creator;
    struct search search = {.req = req, .acls = acls, .waived = json_object()};
    search.depth_max = deepest_rule(creator, deepest_rule(acls->created, 0));
    search.sample_work =
        SAMPLE_WORK + lookup_work(creator) + lookup_work(acls->created) + lookup_work(acls->descendants);
    search.descendants_have_sudo = acls->descendants != NULL && acl_grants_sudo(acls->descendants);
    arena_init(&search.arena);
    int rc = check_controlled_rules(&search);
    for (size_t i = 0; rc == OK && i < creator->n_templates; i++)
        if (creator->awaiting[i].rule->limits.factors != NULL)
            rc = check_template(&search, i);
    json_decref(search.waived);
    arena_close(&search.arena);
    buf_close(&search.path);
    buf_close(&search.scratch);
    return rc;
}
