/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_second_paths.c — finds second paths that a policy grants freely. A guarding rule is narrowed to a sample on
 * each route. The sample's names are carried over to the route's second paths, and the matcher decides on both.
 */
#include <string.h>

#include "base/json.h"
#include "core/engine/router.h"
#include "core/engine/second_paths.h"
#include "core/records/policy_advice/policy_bypass_private.h"

/* A sample path on a route. */
struct place {
    const struct mount_routes *mount;
    const struct route *route;
    const char *path; /* with the mount's */
};

/* ---- Carrying names from one route to another ---- */

/* Returns what the place has for a capture of this name, or NULL. */
static const char *captured(struct arena *arena, const struct place *place, const char *name, size_t name_len)
{
    const char *pattern = place->route->path, *at = place->path + strlen(place->mount->path);
    while (*pattern != '\0') {
        size_t len = strcspn(pattern, "/");
        size_t value_len = *pattern == '*' ? strlen(at) - strlen(pattern + len) : strcspn(at, "/");
        if (strchr(":@*", *pattern) != NULL && len == name_len + 1 && strncmp(pattern + 1, name, name_len) == 0)
            return arena_strndup(arena, at, value_len);
        pattern += len + (pattern[len] == '/');
        at += value_len + (at[value_len] == '/');
    }
    return NULL;
}

/* A name that neither place has becomes a wildcard. `fallback` may be NULL. */
static struct place carry_names(struct arena *arena, const struct route *to, const struct place *from,
                                const struct place *fallback)
{
    const char *path = from->mount->path;
    for (const char *at = to->path; *at != '\0';) {
        size_t len = strcspn(at, "/");
        bool is_capture = strchr(":@*", *at) != NULL;
        const char *value = is_capture ? captured(arena, from, at + 1, len - 1) : arena_strndup(arena, at, len);
        if (value == NULL && fallback != NULL)
            value = captured(arena, fallback, at + 1, len - 1);
        path = arena_join(arena, path, value != NULL ? value : "+", at[len] == '/' ? "/" : "", NULL);
        at += len + (at[len] == '/');
    }
    return (struct place){from->mount, to, path};
}

static bool is_routed(struct arena *arena, const struct place *place)
{
    size_t len = strlen(place->mount->path);
    const struct route *route = NULL;
    json_t *captures = NULL;
    if (strncmp(place->path, place->mount->path, len) != 0)
        return false;
    const char *below = sample_for_router(arena, place->path + len);
    if (!router_fits(place->route->path, below, NULL))
        return false;
    int rc = router_match(place->mount->routes, below, place->route->operation, &route, &captures);
    json_decref(captures);
    return rc == OK && route == place->route;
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
    second.path = sample_narrow(arena, second.path, sample_of_rule(arena, &grant->pattern));
    if (!pattern_matches(&grant->pattern, second.path, true) || !is_routed(arena, &second) ||
        pattern_matches(&rule->pattern, second.path, true)) /* then the grant is an exception to the rule */
        return;
    const struct place first = carry_names(arena, guarded->route, &second, guarded);
    if (winner_at(linter, &second) != grant || winner_at(linter, &first) != rule)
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
    const struct place second = carry_names(&linter->arena, route, guarded, NULL);
    const struct acl_rule *winner = winner_at(linter, &second);
    if (rule->capabilities != CAP_DENY && winner != NULL && winner->capabilities == CAP_DENY)
        linter->closes_second_path[winner - acl->rules] = true;
    if (winner == rule && route->handler == guarded->route->handler)
        linter_check_equivalent(linter, rule, capabilities_for(guarded->route), capabilities_for(route));
    const char *literal = arena_strndup(&linter->arena, second.path, strcspn(second.path, "+*"));
    for (size_t i = 0, n = linter_may_spend(linter, 2 * acl->n_rules) ? acl->n_rules : 0; i < n; i++) {
        const struct acl_rule *grant = &acl->rules[i];
        if (grants_freely(grant, route) && pattern_touches(&grant->pattern, literal) &&
            linter_may_spend(linter, 4 * (strlen(second.path) + grant->pattern.len)))
            try_grant(linter, rule, guarded, second, grant, &findings[i]);
    }
}

/* The route's names are put into lower case before the rules are checked. So are the values of templates. */
static void check_capitals(struct linter *linter, const struct acl_rule *rule, const struct place *guarded)
{
    const char *below = guarded->path + strlen(guarded->mount->path), *lower = arena_lower(&linter->arena, below);
    bool folds = (guarded->route->flags & (ROUTE_FOLDS | ROUTE_RULE_SPELLINGS)) == ROUTE_FOLDS;
    if (folds && !guarded->mount->keeps_case && strstr(below, "{{") == NULL && strcmp(below, lower) != 0)
        linter_warn(linter, "The rule for \"%s\" never applies: this name is compared in lower case.",
                    sample_of_rule(&linter->arena, &rule->pattern));
}

static void try_route(struct linter *linter, const struct acl_rule *rule, struct place guarded,
                      struct finding *findings)
{
    struct arena *arena = &linter->arena;
    const struct route *routes = guarded.mount->routes;
    const char *pattern = arena_join(arena, guarded.mount->path, sample_of_route(arena, guarded.route->path), NULL);
    guarded.path = sample_narrow(arena, sample_of_rule(arena, &rule->pattern), pattern);
    if (!is_routed(arena, &guarded) || !linter_may_spend(linter, 1000))
        return;
    check_capitals(linter, rule, &guarded);
    for (const struct route *second = routes; second->path != NULL; second++)
        if (route_is_second_path(routes, second, guarded.route))
            try_second_path(linter, rule, &guarded, second, findings);
}

static void try_mount(struct linter *linter, const struct acl_rule *rule, const struct mount_routes *mount,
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
