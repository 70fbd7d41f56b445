/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_acl.c — the union of policies, and what of it waits for values. What it decides: policy_decide.c.
 */
#include <stdlib.h>
#include <string.h>

#include "core/records/policy/policy_private.h"

/* An empty list stands for any value, and so does the union of it with another. */
static void merge_values(json_t **slot, json_t *more)
{
    const char *name;
    json_t *values;
    if (more == NULL)
        return;
    if (*slot == NULL)
        *slot = json_object();
    json_object_foreach(more, name, values) {
        json_t *there = json_object_get(*slot, name);
        if (there == NULL)
            json_object_set_new(*slot, name, json_copy(values));
        else if (json_array_size(there) == 0 || json_array_size(values) == 0)
            json_array_clear(there);
        else
            json_array_extend(there, values);
    }
}

static void merge_list(json_t **slot, json_t *more)
{
    if (more == NULL)
        return;
    if (*slot == NULL)
        *slot = json_array();
    json_array_extend(*slot, more);
}

/* The least of those that are set. */
static void merge_least(int64_t *slot, int64_t more)
{
    if (more > 0 && (*slot <= 0 || more < *slot))
        *slot = more;
}

static void merge_limits(struct rule_limits *limits, const struct rule_limits *more)
{
    merge_values(&limits->allowed, more->allowed);
    merge_values(&limits->denied, more->denied);
    merge_list(&limits->required, more->required);
    merge_list(&limits->event_types, more->event_types);
    merge_list(&limits->factors, more->factors);
    limits->controlled |= more->controlled;
    /* Of two rules for a path, the lower value applies, also for the minimum. */
    merge_least(&limits->min_wrap_s, more->min_wrap_s);
    merge_least(&limits->max_wrap_s, more->max_wrap_s);
    merge_least(&limits->page_limit, more->page_limit);
    if (limits->names_filter == NULL)
        limits->names_filter = json_incref(more->names_filter);
}

static int compare_patterns(const struct rule_pattern *a, const struct rule_pattern *b)
{
    int order = strcmp(a->text, b->text);
    return order != 0 ? order : (int)a->is_prefix - (int)b->is_prefix;
}

static int compare_sources(const void *a, const void *b)
{
    const struct acl_source *x = a, *y = b;
    int order = (int)x->rule->is_shadowed - (int)y->rule->is_shadowed;
    return order != 0 ? order : compare_patterns(&x->rule->pattern, &y->rule->pattern);
}

/* Those of one pattern in the order of their policies: of some things the first that is said counts. */
static int compare_in_order(const void *a, const void *b)
{
    const struct acl_source *x = a, *y = b;
    int order = compare_sources(a, b);
    if (order == 0)
        order = strcmp(x->policy, y->policy);
    return order != 0 ? order : (x->rule > y->rule) - (x->rule < y->rule);
}

static bool is_template(const struct rule *rule)
{
    return strstr(rule->pattern.text, "{{") != NULL;
}

static void add_template(struct acl *acl, const struct policy *policy, struct acl_source source)
{
    static const char *const refused[2][2] = {{"/*+", "/"}, {"*+", ""}};
    const struct rule_pattern *pattern = &source.rule->pattern;
    acl->awaiting[acl->n_templates] = source;
    acl->templates[acl->n_templates++] = (struct acl_template){
        .text = pattern->is_prefix ? arena_printf(&acl->arena, "%s*", pattern->text) : pattern->text,
        .refused = refused[policy->allows_slashes][policy->allows_wildcards],
    };
}

/* All rules in the order of their patterns, with those that were filled; room for as many again as there are templates.
 */
static struct acl_source *collect(struct acl *acl, const struct acl_source *filled, size_t n_filled, size_t *ret_n)
{
    size_t n = 0, room = n_filled + 1;
    for (size_t i = 0; i < acl->n_policies; i++)
        room += acl->policies[i]->n_rules;
    struct acl_source *sources = arena_alloc(&acl->arena, room * sizeof *sources);
    acl->templates = arena_alloc(&acl->arena, room * sizeof *acl->templates);
    acl->awaiting = arena_alloc(&acl->arena, room * sizeof *acl->awaiting);
    for (size_t i = 0; i < acl->n_policies; i++) {
        const struct policy *policy = acl->policies[i];
        for (size_t k = 0; k < policy->n_rules; k++) {
            struct acl_source source = {&policy->rules[k], policy->name};
            if (source.rule->expires_ns != 0 && source.rule->expires_ns <= acl->made_ns)
                continue;
            merge_least(&acl->expires_ns, source.rule->expires_ns);
            if (is_template(source.rule))
                add_template(acl, policy, source);
            else
                sources[n++] = source;
        }
    }
    for (size_t i = 0; i < n_filled; i++)
        sources[n++] = filled[i];
    qsort(sources, n, sizeof *sources, compare_in_order);
    *ret_n = n;
    return sources;
}

/* Makes one of the n rules of one pattern. */
static void merge_rule(struct acl *acl, const struct acl_source *sources, size_t n, struct acl_rule *rule)
{
    struct grant *grants = arena_alloc(&acl->arena, n * sizeof *grants);
    rule->pattern = sources[0].rule->pattern;
    rule->is_shadowed = sources[0].rule->is_shadowed;
    for (size_t i = 0; i < n; i++) {
        grants[i] = (struct grant){sources[i].policy, sources[i].rule->capabilities, sources[i].rule->limits.factors};
        rule->capabilities |= sources[i].rule->capabilities;
        rule->is_usual |= sources[i].rule->is_usual || strcmp(sources[i].policy, "default") == 0;
        merge_limits(&rule->limits, &sources[i].rule->limits);
    }
    rule->grants = grants;
    rule->n_grants = n;
    if (rule->capabilities & CAP_DENY) {
        rule->capabilities = CAP_DENY;
        rule_limits_close(&rule->limits);
    }
}

static void merge_all(struct acl *acl, const struct acl_source *filled, size_t n_filled)
{
    size_t n, len;
    struct acl_source *sources = collect(acl, filled, n_filled, &n);
    acl->rules = arena_alloc(&acl->arena, (n + 1) * sizeof *acl->rules);
    for (size_t i = 0; i < n; i += len) {
        for (len = 1; i + len < n && compare_sources(&sources[i], &sources[i + len]) == 0;)
            len++;
        merge_rule(acl, &sources[i], len, &acl->rules[acl->n_rules + acl->n_shadowed]);
        ++*(sources[i].rule->is_shadowed ? &acl->n_shadowed : &acl->n_rules);
    }
    matcher_build(&acl->matcher, &acl->arena, acl->rules, acl->n_rules);
    guards_build(&acl->guards, &acl->arena, acl->rules, acl->n_rules + acl->n_shadowed);
}

/* Without rules yet. */
static struct acl *new_acl(struct policy *const *policies, size_t n, int64_t now_ns)
{
    struct acl *acl = must_have(calloc(1, sizeof *acl));
    atomic_init(&acl->refs, 1);
    acl->made_ns = now_ns;
    arena_init(&acl->arena);
    acl->n_policies = n;
    acl->policies = arena_alloc(&acl->arena, (n + 1) * sizeof *acl->policies);
    for (size_t i = 0; i < n; i++) {
        acl->policies[i] = policy_ref(policies[i]);
        merge_least(&acl->expires_ns, policies[i]->expires_ns);
    }
    return acl;
}

/*
 * For a template that could not be filled. filled: what it has become all the same, or NULL. A denial or a control
 * group must not vanish for lack of a value, because a wider rule would then allow its paths.
 */
static void close_paths(struct acl *acl, const struct acl *of, size_t i, const char *filled)
{
    const struct rule *rule = of->awaiting[i].rule;
    const char *path = rule->capabilities == CAP_DENY || rule->limits.factors != NULL ? of->templates[i].text : filled;
    if (path == NULL)
        return;
    if (acl->closures == NULL)
        acl->closures = arena_alloc(&acl->arena, of->n_templates * sizeof *acl->closures);
    acl->closures[acl->n_closures++] = (struct acl_closure){closure_glob(&acl->arena, path), of->awaiting[i].policy};
}

struct acl *acl_new_at(struct policy *const *policies, size_t n, int64_t now_ns)
{
    struct acl *acl = new_acl(policies, n, now_ns);
    merge_all(acl, NULL, 0);
    for (size_t i = 0; i < acl->n_templates; i++)
        close_paths(acl, acl, i, NULL);
    return acl;
}

struct acl *acl_new(struct policy *const *policies, size_t n, bool is_root)
{
    struct acl *acl = acl_new_at(policies, n, 0);
    acl->is_root = is_root;
    return acl;
}

/* A template's rule as if its path had been written so; false when it could not have been. */
static bool fill_rule(struct acl *full, const struct acl_source *template, const char *path, struct acl_source *ret)
{
    struct rule *rule = arena_dup(&full->arena, template->rule, sizeof *rule);
    *ret = (struct acl_source){rule, template->policy};
    int rc = policy_read_pattern(&full->arena, path, &rule->pattern, NULL);
    rule->pattern.is_filled = true;
    return rc == OK;
}

struct acl *acl_filled(const struct acl *acl, const char *const *filled, const bool *is_refused)
{
    struct acl *full = new_acl(acl->policies, acl->n_policies, acl->made_ns);
    full->is_root = acl->is_root;
    struct acl_source *sources = arena_alloc(&full->arena, (acl->n_templates + 1) * sizeof *sources);
    size_t n = 0;
    bool has_refused = false;
    for (size_t i = 0; i < acl->n_templates; i++) {
        const char *usable = is_refused == NULL || !is_refused[i] ? filled[i] : NULL;
        has_refused |= usable != filled[i];
        if (usable != NULL && fill_rule(full, &acl->awaiting[i], usable, &sources[n]))
            n++;
        else
            close_paths(full, acl, i, usable);
    }
    merge_all(full, sources, n);
    full->ceiling = has_refused ? acl_filled(acl, filled, NULL) : NULL;
    return full;
}

struct acl *acl_under(struct acl *acl, struct acl *ceiling)
{
    struct acl *both = must_have(malloc(sizeof *both));
    const size_t shared = offsetof(struct acl, is_root); /* other threads change `refs` */
    memcpy((char *)both + shared, (const char *)acl + shared, sizeof *both - shared);
    atomic_init(&both->refs, 1);
    merge_least(&both->expires_ns, ceiling->expires_ns);
    both->original = acl;
    both->ceiling = acl->ceiling != NULL ? acl_under(acl_ref(acl->ceiling), ceiling) : ceiling;
    return both;
}

struct acl *acl_filled_literally(struct arena *arena, const struct acl *acl)
{
    const char **texts = arena_alloc(arena, (acl->n_templates + 1) * sizeof *texts);
    for (size_t i = 0; i < acl->n_templates; i++)
        texts[i] = acl->templates[i].text;
    return acl_filled(acl, texts, NULL);
}

bool policy_takes_value(const char *value, const char *refused)
{
    return value[0] != '\0' && strpbrk(value, refused) == NULL;
}

const struct acl_template *acl_templates(const struct acl *acl, size_t *ret_n)
{
    *ret_n = acl->n_templates;
    return acl->templates;
}

/* How much of a template's text stands in every path that it can fit. */
static size_t certain_length(const char *text)
{
    size_t plus = strcspn(text, "+*"), braces = (size_t)(strstr(text, "{{") - text);
    return plus < braces ? plus : braces;
}

/* A guard may be meant for other paths than its text begins. Until it is filled, it has a closure. */
bool acl_wants_values(const struct acl *acl, const char *path)
{
    if (acl->n_closures > 0)
        return true;
    for (size_t i = 0; i < acl->n_templates; i++) {
        const char *text = acl->templates[i].text;
        if (path == NULL || strncmp(path, text, certain_length(text)) == 0)
            return true;
    }
    return false;
}

struct acl *acl_ref(struct acl *acl)
{
    atomic_fetch_add_explicit(&acl->refs, 1, memory_order_relaxed);
    return acl;
}

static void close_rules(struct acl *acl)
{
    for (size_t i = 0; i < acl->n_rules + acl->n_shadowed; i++)
        rule_limits_close(&acl->rules[i].limits);
    for (size_t i = 0; i < acl->n_policies; i++)
        policy_unref(acl->policies[i]);
    arena_close(&acl->arena);
}

void acl_unref(struct acl *acl)
{
    if (acl == NULL || atomic_fetch_sub_explicit(&acl->refs, 1, memory_order_acq_rel) != 1)
        return;
    if (acl->original == NULL)
        close_rules(acl);
    acl_unref(acl->original);
    acl_unref(acl->ceiling);
    free(acl);
}

int64_t acl_expires_ns(const struct acl *acl)
{
    return acl->expires_ns;
}
