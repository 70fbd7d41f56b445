/* SPDX-License-Identifier: Apache-2.0 */
/* policy_bypass.c — the checks of capabilities and of precedence. The matcher says which rule wins. */
#include <stdarg.h>
#include <string.h>

#include "base/json.h"
#include "base/str.h"
#include "core/records/policy/policy_beat.h"
#include "core/records/policy_advice/policy_bypass_private.h"

#define WORK_MAX     20000000
#define WARNINGS_MAX 100

/* ---- For all checks ---- */

bool linter_may_spend(struct linter *linter, size_t work)
{
    linter->work += work + 16;
    return linter->work <= WORK_MAX && json_array_size(linter->warnings) < WARNINGS_MAX;
}

const struct acl_rule *linter_winner(struct linter *linter, const char *sample, bool as_list)
{
    const struct matcher *matcher = &linter->acl->matcher;
    bool has_time = linter_may_spend(linter, strlen(sample) * (1 + matcher->n_segments / 4));
    return has_time ? matcher_find(matcher, sample, as_list) : NULL;
}

bool linter_is_default(const struct linter *linter, const struct acl_rule *rule)
{
    return !rule_is_from(rule, linter->search->policy->name);
}

void linter_warn(struct linter *linter, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    const char *text = arena_vprintf(&linter->arena, fmt, args);
    va_end(args);
    if (linter_may_spend(linter, strlen(text)) && !json_list_has(linter->warnings, text))
        json_array_append_new(linter->warnings, json_string(text));
}

/* ---- One capability that does the job of another ---- */

/* Warns if the rule controls the capability `controlled`, but grants `other` freely. */
static void check_equivalent(struct linter *linter, const struct acl_rule *rule, unsigned controlled, unsigned other)
{
    if (!(controlled_by(rule) & controlled) || !(granted_freely_by(rule) & other))
        return;
    const char *free_name = capability_name(granted_freely_by(rule) & other);
    linter_warn(linter,
                "The rule for \"%s\" requires approval for %s, but allows %s without. Add \"%s\" to "
                "controlled_capabilities.",
                sample_of_rule(&linter->arena, &rule->pattern), capability_name(controlled_by(rule) & controlled),
                free_name, free_name);
}

static void check_capabilities(struct linter *linter, const struct acl_rule *rule)
{
    const char *path = rule->pattern.text;
    check_equivalent(linter, rule, CAP_UPDATE, CAP_PATCH);
    check_equivalent(linter, rule, CAP_LIST, CAP_SCAN);
    if (str_starts_with(path, "sys/") || str_starts_with(path, "identity/")) /* most of these create with update */
        check_equivalent(linter, rule, CAP_CREATE, CAP_UPDATE);
}

/* ---- Another rule that wins where both match ---- */

/* The grant wins on the sample as written, but an exception may hold there all the same. */
static bool stays_granted(struct linter *linter, const char *sample, const struct acl_rule *grant,
                          unsigned capabilities)
{
    const struct bypass_search *search = linter->search;
    const struct acl_place place = sample_place(search->mounts, search->n_mounts, sample);
    for (unsigned rest = capabilities; rest != 0 && linter_may_spend(linter, 1000); rest &= rest - 1) {
        const struct route *route = sample_route(&linter->arena, place, rest & -rest);
        struct acl_verdict verdict = {ACL_ALLOWED, grant};
        apply_exceptions((struct inquiry){search->req, linter->acl, place, route, rest & -rest}, &verdict);
        if (verdict.carry.grant == NULL)
            return true;
    }
    return false;
}

static void check_precedence(struct linter *linter, const struct acl_rule *rule, const struct acl_rule *other)
{
    bool is_denial = rule->capabilities == CAP_DENY;
    unsigned escaped = (is_denial ? ~0u : controlled_by(rule)) & granted_freely_by(other) & ~(unsigned)CAP_SUDO;
    if (escaped == 0 || linter_is_default(linter, other) || pattern_contains(&other->pattern, &rule->pattern))
        return;
    const char *path = sample_of_rule(&linter->arena, &rule->pattern);
    const char *other_path = sample_of_rule(&linter->arena, &other->pattern);
    const char *overlap = sample_overlap(&linter->arena, path, other_path);
    if (overlap == NULL || linter_winner(linter, overlap, false) != other ||
        !stays_granted(linter, overlap, other, escaped))
        return;
    bool is_within = pattern_contains(&rule->pattern, &other->pattern);
    if (!is_denial)
        linter_warn(
            linter, "The rule for \"%s\" allows %s without approval: it %s \"%s\", whose control group does not apply.",
            other_path, capability_name(escaped), is_within ? "is more specific than" : "takes precedence over", path);
    else if (!is_within) /* a grant within a denial is an exception, and is meant */
        linter_warn(linter, "The rule for \"%s\" allows %s on \"%s\": it takes precedence over the denial of \"%s\".",
                    other_path, capability_name(escaped), overlap, path);
}

static void check_rivals(struct linter *linter, const struct acl_rule *rule)
{
    for (size_t i = 0; rule->pattern.kind != RULE_EXACT && i < linter->acl->n_rules; i++) {
        const struct acl_rule *other = &linter->acl->rules[i];
        if (!linter_may_spend(linter, rule->pattern.len + other->pattern.len))
            return;
        check_precedence(linter, rule, other);
    }
}

/* Whether the rule may be an exception to a guard, which it can be without winning as written. */
static bool is_inside_a_guard(struct linter *linter, const struct acl_rule *rule)
{
    const struct guards *guards = &linter->acl->guards;
    for (size_t i = 0; i < guards->n; i++)
        if (!linter_may_spend(linter, rule->pattern.len) ||
            (pattern_contains(&guards->readings[i].pattern, &rule->pattern) &&
             matcher_better(&guards->readings[i], rule) == rule))
            return true;
    return false;
}

/*
 * Only a rule with '+' can lose against a rule that contains it. There is no warning if it only narrows the winner,
 * because it then holds anyway.
 */
static void check_outranked(struct linter *linter, const struct acl_rule *rule)
{
    if (rule->pattern.kind != RULE_SEGMENTS || rule_is_guard(rule))
        return;
    const char *path = sample_of_rule(&linter->arena, &rule->pattern);
    const struct acl_rule *winner = linter_winner(linter, path, false);
    if (winner != NULL && winner->capabilities != rule->capabilities && inner_rule_takes(rule, winner) == 0 &&
        pattern_contains(&winner->pattern, &rule->pattern) && !is_inside_a_guard(linter, rule))
        linter_warn(linter, "The rule for \"%s\" has no effect: \"%s\" takes precedence. Spell out its first +.", path,
                    sample_of_rule(&linter->arena, &winner->pattern));
}

/* ---- All rules ---- */

static void check_controlled(struct linter *linter, const struct acl_rule *rule)
{
    if (controlled_by(rule) == 0)
        return;
    check_capabilities(linter, rule);
    check_rivals(linter, rule);
    linter_check_second_paths(linter, rule);
}

/* A denial that closes the second path of a controlled rule is meant for that path alone. */
static void check_denial(struct linter *linter, const struct acl_rule *rule)
{
    if (rule->capabilities != CAP_DENY)
        return;
    check_rivals(linter, rule);
    if (!linter->closes_second_path[rule - linter->acl->rules])
        linter_check_second_paths(linter, rule);
}

static void check_each(struct linter *linter, void (*check)(struct linter *, const struct acl_rule *), json_t *warnings)
{
    linter->warnings = warnings;
    for (size_t i = 0; i < linter->acl->n_rules; i++) {
        arena_init(&linter->arena);
        if (!linter_is_default(linter, &linter->acl->rules[i]))
            check(linter, &linter->acl->rules[i]);
        arena_close(&linter->arena);
    }
}

/* Templates stay as literal text. */
static struct acl *acl_of(const struct bypass_search *search, struct arena *arena)
{
    struct policy *const policies[] = {search->policy, search->default_policy};
    struct acl *unfilled = acl_new_at(policies, search->default_policy != NULL ? 2 : 1, search->now_ns);
    struct acl *acl = acl_filled_literally(arena, unfilled);
    acl_unref(unfilled);
    return acl;
}

void policy_find_bypasses(const struct bypass_search *search, json_t *of_control_groups, json_t *of_denials)
{
    struct arena arena;
    arena_init(&arena);
    struct acl *acl = acl_of(search, &arena);
    struct linter linter = {.search = search, .acl = acl};
    linter.closes_second_path = arena_alloc(&arena, (acl->n_rules + 1) * sizeof(bool));
    check_each(&linter, check_controlled, of_control_groups);
    check_each(&linter, check_denial, of_denials);
    check_each(&linter, check_outranked, of_denials);
    if (linter.work > WORK_MAX)
        json_array_append_new(of_denials, json_string("The policy is too large to check all of its rules."));
    acl_unref(acl);
    arena_close(&arena);
}
