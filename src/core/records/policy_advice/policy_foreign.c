/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A rule's text serves as a sample path, in which a wildcard is matched only by other wildcards. The sample is narrowed
 * to fit a second rule and a route, and then evaluated with both Coffer's and Vault's semantics.
 */
#include "core/records/policy_advice/policy_foreign.h"

#include <string.h>

#include "config/hcl_compat.h"
#include "core/engine/internal.h"
#include "core/engine/request.h"
#include "core/engine/router.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy_sample.h"
#include "core/records/policy_advice/policy_carried.h"

struct search {
    struct request *req; /* req->mount is the mount whose routes are tried */
    const struct acl *acl;
    enum foreign_cause cause;
    foreign_visitor *visit;
    void *arg;
    struct arena arena; /* for one sample */
};

static bool ends_with(const char *text, const char *end)
{
    size_t len = strlen(text), end_len = strlen(end);
    return len >= end_len && strcmp(text + len - end_len, end) == 0;
}

/* ---- Deciding ---- */

static const struct acl_rule *vault_list_rule(struct search *search, const char *directory)
{
    const struct matcher *matcher = &search->acl->matcher;
    const struct acl_rule *rule = matcher_find(matcher, directory, false);
    const struct acl_rule *bare =
        matcher_find(matcher, arena_strndup(&search->arena, directory, strlen(directory) - 1), false);
    return bare == NULL || (rule != NULL && rule->pattern.kind == RULE_EXACT) ? rule : bare;
}

static bool lacks_limit(const json_t *limit, const json_t *wanted)
{
    return wanted != NULL && !json_equal(limit, wanted);
}

static bool is_looser(const struct rule_limits *a, const struct rule_limits *b, bool is_list)
{
    if (a->min_wrap_s < b->min_wrap_s || (b->max_wrap_s > 0 && (a->max_wrap_s == 0 || a->max_wrap_s > b->max_wrap_s)))
        return true;
    return !is_list && (lacks_limit(a->allowed, b->allowed) || lacks_limit(a->denied, b->denied) ||
                        lacks_limit(a->required, b->required));
}

static unsigned granted_capabilities(const struct acl_rule *rule, const struct route *route)
{
    if (rule == NULL || ((route->flags & ROUTE_SUDO) && !(rule->capabilities & CAP_SUDO)))
        return 0;
    return rule->capabilities & (capability_for(route->operation) | (route->exists != NULL ? CAP_CREATE : 0));
}

/* Whether rule a allows a request to the route that b refuses. Either may be NULL. */
static bool allows_more(const struct acl_rule *a, const struct acl_rule *b, const struct route *route)
{
    if (a == NULL || granted_capabilities(a, route) == 0)
        return false;
    return b == NULL || (granted_capabilities(a, route) & ~granted_capabilities(b, route)) != 0 ||
           is_looser(&a->limits, &b->limits, route->operation == OP_LIST);
}

/* If the merged rule is a deny, visits only the policies that contribute the deny. */
static void visit_policies(const struct search *search, const struct acl_rule *rule, const char *path, bool is_more)
{
    const char *engine = search->cause != FOREIGN_EXCEPTION ? search->req->mount->engine->type : NULL;
    for (size_t i = 0; i < rule->n_grants; i++)
        if (rule->capabilities != CAP_DENY || rule->grants[i].capabilities == CAP_DENY)
            search->visit(&(struct foreign_difference){search->cause, is_more, rule->grants[i].policy, path, engine},
                          search->arg);
}

/* Normalizes the path in the same way as request_guarded_path(). */
static const char *normalize_path(struct search *search, const char *path, const char *mount, const struct route *route)
{
    bool (*keeps_case)(struct request *) = search->req->mount->engine->keeps_case;
    if (route->flags & ROUTE_TRIMS)
        return arena_strndup(&search->arena, path, strlen(path) - ends_with(path, "/"));
    if (keeps_case != NULL && keeps_case(search->req))
        return path;
    return router_fold_path(&search->arena, path, policy_count_segments(mount));
}

/* Whether the rule that wins as written is not beaten by an exception. */
static bool is_still_granted(struct search *search, const char *path, const struct acl_rule *rule,
                             const struct route *route)
{
    unsigned granted = granted_capabilities(rule, route);
    return acl_rule_on(search->req, search->acl, path, granted & -granted, route->operation == OP_LIST).carry.grant ==
           NULL;
}

static void compare_decisions(struct search *search, const char *path, const char *mount, const struct route *route)
{
    const struct matcher *matcher = &search->acl->matcher;
    bool is_list = route->operation == OP_LIST, is_spelling = search->cause != FOREIGN_LIST;
    const char *own_path = is_spelling ? normalize_path(search, path, mount, route) : path;
    const struct acl_rule *there = is_spelling ? matcher_find(matcher, path, is_list) : vault_list_rule(search, path);
    const struct acl_rule *here = matcher_find(matcher, own_path, is_list);
    if (there == NULL || closure_find(search->acl, own_path, is_list) != NULL)
        return;
    if (allows_more(here, there, route) && is_still_granted(search, own_path, here, route))
        visit_policies(search, there, path, true);
    if (allows_more(there, here, route))
        visit_policies(search, there, path, false);
}

/* ---- Routes ---- */

/* Routes without help text are skipped: they exist only to return a helpful error. */
static bool is_affected(const struct route *route, enum foreign_cause cause)
{
    if (route->help == NULL || (route->flags & ROUTE_UNAUTH))
        return false;
    if (cause == FOREIGN_LIST)
        return route->operation == OP_LIST;
    if (route->flags & ROUTE_RULE_SPELLINGS)
        return false;
    return (route->flags & (cause == FOREIGN_SLASH ? ROUTE_TRIMS : ROUTE_FOLDS)) != 0;
}

/* A plugin may have a list at any path. */
static const struct route *routes_of(const struct request *req)
{
    static const struct route any[] = {
        {.path = "", .operation = OP_LIST, .help = ""},
        {.path = "*path", .operation = OP_LIST, .help = ""},
        {0},
    };
    return req->mount->engine->external != NULL ? any : request_routes(req);
}

static void try_routes(struct search *search, const char *sample, const char *mount)
{
    struct arena *arena = &search->arena;
    const struct acl_place place = {mount, strlen(mount), routes_of(search->req)};
    for (const struct route *route = place.routes; route != NULL && route->path != NULL; route++) {
        const char *path = is_affected(route, search->cause) ? sample_on_route(arena, sample, &place, route) : NULL;
        if (path != NULL)
            compare_decisions(search, path, mount, route);
    }
}

/* Cubbyholes are skipped, because a token sees only its own data there. */
static bool is_shared(const struct mount *mount)
{
    return mount->engine != NULL && strcmp(mount->engine->type, "cubbyhole") != 0;
}

static void try_mounts(struct search *search, const char *sample)
{
    struct request *req = search->req;
    const struct mount *was = req->mount;
    const char *relative = sample + strnlen(sample, strlen(req->namespace->path));
    size_t literal_len = strcspn(relative, "+*/");
    for (size_t i = 0; i < mount_table_count(req->mounts); i++) {
        req->mount = mount_table_at(req->mounts, i);
        if (is_shared(req->mount) && strncmp(req->mount->path, relative, literal_len) == 0)
            try_routes(search, sample, arena_join(&search->arena, req->namespace->path, req->mount->path, NULL));
    }
    req->mount = was;
}

/* ---- Rules ---- */

static void end_sample(struct search *search)
{
    arena_close(&search->arena);
    arena_init(&search->arena);
}

static void try_directory(struct search *search, const char *sample)
{
    if (vault_list_rule(search, sample) != matcher_find(&search->acl->matcher, sample, true))
        try_mounts(search, sample);
    end_sample(search);
}

static void try_overlaps(struct search *search, const char *sample)
{
    try_directory(search, sample);
    for (size_t i = 0; strchr(sample, '+') != NULL && i < search->acl->n_rules; i++) {
        const struct rule_pattern *other = &search->acl->rules[i].pattern;
        const char *overlap = sample_overlap(&search->arena, sample, sample_of_rule(&search->arena, other));
        if (overlap == NULL && !other->is_prefix)
            overlap = sample_overlap(&search->arena, sample, arena_join(&search->arena, other->text, "/", NULL));
        if (overlap != NULL && strcmp(overlap, sample) != 0)
            try_directory(search, overlap);
    }
}

/*
 * Tests the directories at which Vault and Coffer may choose different rules for a list. That requires a wildcard rule
 * that matches the directory only with its final slash, or only without it.
 */
static void try_lists(struct search *search, const struct rule_pattern *pattern)
{
    struct arena *arena = &search->req->arena;
    if (pattern->kind == RULE_EXACT)
        return;
    if (ends_with(pattern->text, "/"))
        try_overlaps(search, pattern->text);
    else if (!pattern->is_prefix)
        try_overlaps(search, arena_join(arena, pattern->text, "/", NULL));
    if (ends_with(pattern->text, "/+")) /* it matches the empty name, too */
        try_overlaps(search, arena_strndup(arena, pattern->text, pattern->len - 1));
}

/* Rules with filled templates do not count as having capitals: they are lowercased along with the request's path. */
static void try_spelling(struct search *search, const struct rule_pattern *pattern)
{
    const char *text = sample_of_rule(&search->arena, pattern);
    bool has_capitals = !pattern->is_filled && strcmp(text, arena_lower(&search->arena, text)) != 0;
    if (search->cause == FOREIGN_SLASH ? ends_with(text, "/") : has_capitals)
        try_mounts(search, text);
    end_sample(search);
}

static void visit_exception(const struct acl_rule *rule, const char *path, void *search)
{
    visit_policies(search, rule, path, false);
}

static void try_exceptions(struct search *search)
{
    size_t n;
    const struct acl_place *mounts = acl_mounts(search->req, &search->arena, search->acl, &n);
    acl_visit_carried(search->acl, NULL, mounts, n, visit_exception, search);
}

void policy_foreign_differences(struct request *req, const struct acl *acl, enum foreign_cause cause,
                                foreign_visitor *visit, void *arg)
{
    if (acl->original != NULL) /* under the guards of an entity from a namespace above */
        acl = acl->original;
    if (acl->ceiling != NULL) /* the ceiling fills in forbidden template values, as Vault does */
        acl = acl->ceiling;
    if (cause == FOREIGN_TEMPLATE) {
        for (size_t i = 0; i < acl->n_closures; i++)
            visit(&(struct foreign_difference){cause, false, acl->closures[i].policy, acl->closures[i].glob, NULL},
                  arg);
        return;
    }
    struct search search = {.req = req, .acl = acl, .cause = cause, .visit = visit, .arg = arg};
    arena_init(&search.arena);
    if (cause == FOREIGN_EXCEPTION)
        try_exceptions(&search);
    for (size_t i = 0; cause != FOREIGN_EXCEPTION && i < acl->n_rules; i++)
        (cause == FOREIGN_LIST ? try_lists : try_spelling)(&search, &acl->rules[i].pattern);
    arena_close(&search.arena);
}

bool policy_has_repeated_key(const char *text, struct err *err)
{
    bool is_json = text[strspn(text, " \t\r\n")] == '{';
    return is_json && hcl_check_unique_keys(text, strlen(text), err) != OK;
}
