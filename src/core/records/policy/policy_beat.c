/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy/policy_beat.h"

#include <string.h>

#include "base/json.h"
#include "config/control_group.h"
#include "core/engine/request.h"
#include "core/records/policy/policy_sample.h"

/* ---- Restricting a verdict ---- */

/* Adds the factors that control `controlled`, as factors for the inquiry's own capability. */
static void add_factors(const struct inquiry *inquiry, const json_t *factors, unsigned controlled,
                        struct acl_verdict *verdict)
{
    json_t *all = verdict->factors != NULL ? json_copy(verdict->factors) : json_array();
    json_t *selected = control_group_select(factors, capability_name(controlled)), *factor;
    const char *capability = capability_name(inquiry->capability);
    size_t i;
    json_array_foreach(selected, i, factor) {
        bool controls = json_list_has(json_list_at(factor, "capabilities"), capability);
        json_t *carried = controls ? json_incref(factor) : json_deep_copy(factor);
        if (!controls)
            json_object_set_new(carried, "capabilities", json_pack("[s]", capability));
        json_array_append_new(all, carried);
    }
    json_decref(selected);
    verdict->factors = control_group_select(all, capability);
    json_decref(all);
    request_own(inquiry->req, verdict->factors);
}

void verdict_restrict(const struct inquiry *inquiry, struct acl_verdict other, unsigned controlled,
                      struct acl_verdict *verdict)
{
    other.carry.grant = verdict_grant(verdict);
    if (other.reason != ACL_ALLOWED) {
        *verdict = other;
        return;
    }
    if (verdict->factors == NULL) {
        verdict->rule = other.rule;
        verdict->carry = other.carry;
    }
    add_factors(inquiry, other.factors, controlled, verdict);
}

bool verdict_is_free(const struct acl_verdict *verdict)
{
    return verdict->reason == ACL_ALLOWED && verdict->factors == NULL;
}

/* ---- Guards on the same path ---- */

struct guarding {
    const struct inquiry *inquiry;
    const struct acl_rule *winner; /* or NULL */
    unsigned job;                  /* any of these capabilities will do */
    struct acl_verdict *verdict;
};

struct acl_verdict verdict_of(const struct acl_rule *rule, unsigned job, unsigned capability)
{
    bool is_held = (rule->capabilities & rule->limits.controlled & capability) != 0;
    return (struct acl_verdict){rule_reason(rule, job), rule, .factors = is_held ? rule->limits.factors : NULL};
}

static bool apply_guard(const struct acl_rule *reading, void *arg)
{
    const struct guarding *guarding = arg;
    const struct inquiry *inquiry = guarding->inquiry;
    struct acl_verdict other = verdict_of(reading->written, guarding->job, inquiry->capability);
    if (verdict_is_free(&other) || (guarding->winner != NULL && !guard_beats(reading, guarding->winner)) ||
        guard_is_lifted(reading, &inquiry->acl->matcher, inquiry->place.path, inquiry->capability))
        return false;
    if (reading->pattern.text != reading->written->pattern.text)
        other.carry.read_as = sample_of_rule(inquiry->arena, &reading->pattern);
    verdict_restrict(inquiry, other, inquiry->capability, guarding->verdict);
    return other.reason != ACL_ALLOWED;
}

/* ---- Narrower rules on the same path ---- */

static bool has_name_behind_plus(const struct rule_pattern *pattern)
{
    const char *rest = pattern->text + pattern->first_wild;
    return pattern->kind == RULE_SEGMENTS && rest[strspn(rest, "+/")] != '\0';
}

/*
 * Capabilities that the rule has beyond the grant's have no effect. If they only allow reading, the rule is still meant
 * to stop writes.
 */
unsigned inner_rule_takes(const struct acl_rule *rule, const struct acl_rule *grant)
{
    const unsigned writes = CAP_CREATE | CAP_UPDATE | CAP_PATCH | CAP_DELETE;
    unsigned added = rule->capabilities & ~grant->capabilities;
    if (!has_name_behind_plus(&rule->pattern) || rule_is_guard(rule) || rule->is_usual || (added & writes) ||
        matcher_better(grant, rule) != grant || !pattern_contains(&grant->pattern, &rule->pattern))
        return 0;
    return grant->capabilities & ~rule->capabilities & (added != 0 ? writes : ~0u);
}

bool rule_narrows(const struct acl_rule *rule, const struct acl_rule *grant, unsigned job)
{
    return matcher_better(grant, rule) == rule || (inner_rule_takes(rule, grant) & job);
}

static bool is_from_each_granter(const struct acl_rule *rule, const struct acl_rule *grant, unsigned job)
{
    for (size_t i = 0; i < grant->n_grants; i++)
        if ((grant->grants[i].capabilities & job) && !rule_is_from(rule, grant->grants[i].policy))
            return false;
    return true;
}

static bool apply_inner_rule(const struct acl_rule *rule, void *arg)
{
    const struct guarding *guarding = arg;
    const struct inquiry *inquiry = guarding->inquiry;
    if ((rule->capabilities & guarding->job) || !(inner_rule_takes(rule, guarding->winner) & guarding->job) ||
        !is_from_each_granter(rule, guarding->winner, guarding->job) ||
        guard_is_lifted(rule, &inquiry->acl->matcher, inquiry->place.path, guarding->job))
        return false;
    verdict_restrict(inquiry, (struct acl_verdict){ACL_MISSING_CAPABILITY, rule}, inquiry->capability,
                     guarding->verdict);
    return true;
}

/* Subscriptions are filtered by guards alone. */
void apply_same_path(const struct inquiry *inquiry, unsigned job, struct acl_verdict *verdict)
{
    const struct acl *acl = inquiry->acl;
    struct guarding guarding = {inquiry, verdict->rule, job, verdict};
    guards_any(&acl->guards, inquiry->arena, &inquiry->place, inquiry->as_list, apply_guard, &guarding);
    if (verdict->reason == ACL_ALLOWED && guarding.winner != NULL && guarding.winner->pattern.kind != RULE_EXACT &&
        acl->matcher.n_segments > 0 && job != CAP_SUBSCRIBE)
        matcher_any(&acl->matcher, inquiry->place.path, inquiry->as_list, apply_inner_rule, &guarding);
}
