/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy/policy_spelling.h"

#include <string.h>
#include <strings.h>

#include "core/records/policy/policy_private.h"

enum strictness { GRANTS, CONTROLS, DENIES };

static enum strictness strictness_of(const struct acl_rule *rule)
{
    return rule->capabilities == CAP_DENY ? DENIES : rule->limits.controlled != 0 ? CONTROLS : GRANTS;
}

static bool are_equally_specific(const struct rule_pattern *a, const struct rule_pattern *b)
{
    return a->kind == b->kind &&
           (a->kind == RULE_EXACT || (a->is_prefix == b->is_prefix && strcasecmp(a->text, b->text) == 0));
}

/* Whether `path` must decide instead of `best`. Of two equally specific rules, the stricter one decides. */
static bool takes_precedence(const struct acl *acl, const char *path, const char *best)
{
    if (closure_find(acl, best, false) != NULL)
        return false;
    if (closure_find(acl, path, false) != NULL)
        return true;
    const struct acl_rule *rule = matcher_find(&acl->matcher, path, false);
    const struct acl_rule *rival = matcher_find(&acl->matcher, best, false);
    if (rule == NULL || rival == NULL)
        return rule != NULL;
    if (are_equally_specific(&rule->pattern, &rival->pattern))
        return strictness_of(rule) > strictness_of(rival);
    return matcher_better(rival, rule) == rule;
}

const char *acl_slash_spelling(const struct acl *acl, const char *bare, const char *sent)
{
    const struct acl_rule *of_name = matcher_find(&acl->matcher, bare, false);
    const struct acl_rule *of_sent = matcher_find(&acl->matcher, sent, false);
    bool is_evaded = of_name != NULL && of_sent != NULL && !pattern_matches(&of_name->pattern, sent, false) &&
                     strictness_of(of_name) > strictness_of(of_sent);
    return is_evaded || takes_precedence(acl, bare, sent) ? bare : sent;
}

/* Returns `sent` with its name in the case that a rule's path has it, or NULL if that ends in another name. */
static const char *respell(struct arena *arena, const char *rule_path, const char *sent, size_t name_at)
{
    const char *slash = strrchr(rule_path, '/'), *name = slash != NULL ? slash + 1 : rule_path;
    size_t len = strcspn(name, "*");
    if (len == 0 || strncasecmp(name, sent + name_at, len) != 0)
        return NULL;
    char *path = arena_strdup(arena, sent);
    memcpy(path + name_at, name, len);
    return path;
}

const char *acl_case_spelling(struct arena *arena, const struct acl *acl, const char *sent, size_t name_at)
{
    const char *best = sent;
    for (size_t i = 0; i < acl->n_rules + acl->n_closures; i++) {
        const char *text = i < acl->n_rules ? acl->rules[i].pattern.text : acl->closures[i - acl->n_rules].glob;
        const char *path = respell(arena, text, sent, name_at);
        if (path != NULL && takes_precedence(acl, path, best))
            best = path;
    }
    return best;
}
