/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_second_paths.c — finds second paths that stay open: a guard that spells out no name does not travel to a
 * separate grant. The guard is narrowed to a sample on each route, whose names are put into the route's second paths.
 */
#include <string.h>

#include "base/json.h"
#include "core/engine/second_paths.h"
#include "core/records/policy_advice/policy_bypass_private.h"

/* A sample path on a route. */
struct place {
    const struct acl_place *mount;
    const struct route *route;
    const char *path; /* with the mount's */
};

/* ---- Carrying names from one route to another ---- */

static struct route_names names_at(const struct place *place)
{
    return route_names_of(place->route, place->path + place->mount->mount_len);
}

/* A name that `from` lacks becomes a wildcard. */
static struct place carry_names(struct arena *arena, const struct route *to, const struct place *from)
{
    const struct route_names names = names_at(from);
    return (struct place){from->mount, to, acl_place_at(arena, from->mount, route_path_with(arena, to, &names)).path};
}

/* In a policy, '*' is a wildcard only at the end. */
static const char *as_rule_path(struct arena *arena, const char *sample)
{
    char *path = arena_strdup(arena, sample);
    for (char *at = path; (at = strstr(at, "/*/")) != NULL;)
        *++at = '+';
    return path;
}

/* ---- Deciding ---- */

static unsigned capabilities_for(const struct route *route)
{
    return capability_for(route->operation) | (route->exists != NULL ? CAP_CREATE : 0);
}

static const struct acl_rule *winner_at(struct linter *linter, const struct place *place)
{
    return linter_winner(linter, place->path, operation_lists(place->route->operation));
}

static bool guards(const struct acl_rule *rule, const struct route *route)
{
    return rule->capabilities == CAP_DENY || (controlled_by(rule) & capabilities_for(route)) != 0;
}

static bool grants_freely(const struct acl_rule *rule, const struct route *route)
{
    bool has_sudo = !(route->flags & ROUTE_SUDO) || (rule->capabilities & CAP_SUDO);
    return has_sudo && (granted_freely_by(rule) & capabilities_for(route)) != 0;
}

static bool stays_free(struct linter *linter, const struct place *second, const struct acl_rule *grant)
{
    unsigned capabilities = granted_freely_by(grant) & capabilities_for(second->route);
    struct inquiry inquiry = {linter->search->req,
                              linter->acl,
                              *second->mount,
                              second->route,
                              capabilities & -capabilities,
                              operation_lists(second->route->operation)};
    struct acl_verdict verdict = {ACL_ALLOWED, grant};
    inquiry.place.path = second->path;
    if (!linter_may_spend(linter, 1000 + 16 * linter->acl->n_rules))
        return false;
    apply_exceptions(inquiry, &verdict);
    return verdict.carry.grant == NULL;
}

/* The second paths that one rule opens around another. */
struct finding {
    const char *guarded; /* the first guarded path */
    json_t *paths;       /* array */
};

/* Notes the second path if the grant wins there, for a name that the rule guards. */
static void try_grant(struct linter *linter, const struct acl_rule *rule, const struct place *guarded,
                      struct place second, const struct acl_rule *grant, struct finding *finding)
{
    struct arena *arena = &linter->arena;
    second.path = sample_overlap(arena, second.path, sample_of_rule(arena, &grant->pattern));
    if (second.path == NULL ||
        !sample_has_route(arena, second.path + second.mount->mount_len, second.mount->routes, second.route) ||
        pattern_matches(&rule->pattern, second.path, true)) /* then the grant is an exception to the rule */
        return;
    struct place first = carry_names(arena, guarded->route, &second);
    first.path = sample_overlap(arena, guarded->path, first.path);
    if (first.path == NULL || winner_at(linter, &second) != grant || winner_at(linter, &first) != rule ||
        !stays_free(linter, &second, grant))
        return;
    if (finding->paths == NULL)
        *finding = (struct finding){as_rule_path(arena, first.path), json_array()};
    if (!json_list_has(finding->paths, as_rule_path(arena, second.path)))
        json_array_append_new(finding->paths, json_string(as_rule_path(arena, second.path)));
}

/* `findings` is indexed like the rules of the ACL. */
static void try_second_path(struct linter *linter, const struct acl_rule *rule, const struct place *guarded,
                            const struct route *route, struct finding *findings)
{
    const struct acl *acl = linter->acl;
    const struct place second = carry_names(&linter->arena, route, guarded);
    const struct acl_rule *winner = winner_at(linter, &second);
    if (rule->capabilities != CAP_DENY && winner != NULL && winner->capabilities == CAP_DENY)
        linter->closes_second_path[winner - acl->rules] = true;
    const char *literal = arena_strndup(&linter->arena, second.path, strcspn(second.path, "+*"));
    for (size_t i = 0, n = linter_may_spend(linter, 2 * acl->n_rules) ? acl->n_rules : 0; i < n; i++) {
        const struct acl_rule *grant = &acl->rules[i];
        if (grants_freely(grant, route) && pattern_touches(&grant->pattern, literal) &&
            linter_may_spend(linter, 4 * (strlen(second.path) + grant->pattern.len)))
            try_grant(linter, rule, guarded, second, grant, &findings[i]);
    }
}

static void try_route(struct linter *linter, const struct acl_rule *rule, struct place guarded,
                      struct finding *findings)
{
    struct arena *arena = &linter->arena;
    const struct route *routes = guarded.mount->routes;
    guarded.path = sample_on_route(arena, sample_of_rule(arena, &rule->pattern), guarded.mount, guarded.route);
    if (guarded.path == NULL || !linter_may_spend(linter, 1000))
        return;
    for (const struct route *second = routes; second->path != NULL; second++)
        if (route_is_second_path(routes, second, guarded.route))
            try_second_path(linter, rule, &guarded, second, findings);
}

static void try_mount(struct linter *linter, const struct acl_rule *rule, const struct acl_place *mount,
                      struct finding *findings)
{
    if (!linter_may_spend(linter, 0) || !pattern_touches(&rule->pattern, mount->path))
        return;
    for (const struct route *route = mount->routes; route->path != NULL; route++)
        if (guards(rule, route) && linter_may_spend(linter, rule->pattern.len))
            try_route(linter, rule, (struct place){mount, route, NULL}, findings);
}

/* ---- Reporting ---- */

static void report(struct linter *linter, const struct acl_rule *rule, const struct acl_rule *grant,
                   const struct finding *finding)
{
    struct arena *arena = &linter->arena;
    const char *others = "";
    for (size_t i = 1; i < json_array_size(finding->paths); i++)
        others = arena_printf(arena, "%s%s\"%s\"", others, i == 1 ? " The same holds for " : ", ",
                              json_string_value(json_array_get(finding->paths, i)));
    linter_warn(
        linter, "The rule for \"%s\"%s allows \"%s\"%s, which is a second path to %s\"%s\".%s%s",
        sample_of_rule(arena, &grant->pattern), linter_is_default(linter, grant) ? " in the default policy" : "",
        json_string_value(json_array_get(finding->paths, 0)), rule->capabilities == CAP_DENY ? "" : " without approval",
        rule->capabilities == CAP_DENY ? "the denied " : "", finding->guarded, others, others[0] != '\0' ? "." : "");
}

void linter_check_second_paths(struct linter *linter, const struct acl_rule *rule)
{
    const struct acl *acl = linter->acl;
    if (!linter_may_spend(linter, acl->n_rules))
        return;
    struct finding *findings = arena_alloc(&linter->arena, acl->n_rules * sizeof *findings);
    for (size_t i = 0; i < linter->search->n_mounts; i++)
        try_mount(linter, rule, &linter->search->mounts[i], findings);
    for (size_t i = 0; i < acl->n_rules; i++) {
        if (findings[i].paths != NULL)
            report(linter, rule, &acl->rules[i], &findings[i]);
        json_decref(findings[i].paths);
    }
}
