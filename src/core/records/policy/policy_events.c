/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_events.c — stores an ACL as layers of rules. ACLs share layers that have the same content.
 *
 * Each policy is a layer. An extra first layer has the rules that appear in no policy as written: filled templates, and
 * the merged rule for each pattern that occurs more than once. The best match across all layers decides, and the first
 * layer wins a tie. One more layer has the guards that allow no events: they may beat that match (policy_guards.c).
 */
#include "core/records/policy/policy_events.h"

#include <openssl/sha.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/budget.h"
#include "base/glob.h"
#include "core/engine/request.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy_private.h"

#define MATCHER_OVERHEAD 48 /* for each rule, with the padding of its text */

struct layer {
    unsigned char digest[SHA256_DIGEST_LENGTH];
    size_t refs;
    int64_t bytes;
    struct arena arena;
    struct acl_rule *rules; /* each either subscribes to its limits.event_types, or has no capability or denies */
    size_t n_rules;
    struct matcher matcher;
    struct guards guards; /* only in the layer of guards */
};

struct event_acl {
    struct event_acl_pool *pool;
    int64_t bytes;
    json_t *closures;     /* an array of globs, or NULL */
    struct layer *guards; /* or NULL */
    struct event_acl *ceiling;
    size_t n_layers;
    struct layer *layers[];
};

static void charge_pool(struct event_acl_pool *pool, int64_t bytes)
{
    pool->bytes += bytes;
    budget_retain(pool->tenant, bytes);
}

/* ---- Layers ---- */

struct draft_rule {
    const struct rule_pattern *pattern;
    json_t *types;
    bool is_shadowed;
};

struct draft {
    struct buf rules;   /* of struct draft_rule */
    struct buf content; /* a serialization of the rules, whose hash identifies the layer */
    size_t text_bytes;
    bool is_of_guards;
};

/* Rules that allow no events are kept too, because they may take precedence over rules that do. */
static void draft_add(struct draft *draft, const struct rule_pattern *pattern, unsigned capabilities,
                      const struct rule_limits *limits, bool is_shadowed)
{
    bool allows = (capabilities & ~limits->controlled & CAP_SUBSCRIBE) != 0 && json_array_size(limits->event_types) > 0;
    struct draft_rule rule = {pattern, allows ? limits->event_types : NULL, is_shadowed};
    buf_put(&draft->rules, &rule, sizeof rule);
    draft->text_bytes += pattern->len;
    buf_put_block(&draft->content, pattern->text, pattern->len);
    buf_put_u8(&draft->content, pattern->kind);
    buf_put_u8(&draft->content,
               pattern->is_prefix | pattern->is_filled << 1 | is_shadowed << 2 | draft->is_of_guards << 3);
    buf_put_u32(&draft->content, (uint32_t)json_array_size(rule.types));
    for (size_t i = 0; i < json_array_size(rule.types); i++) {
        const json_t *type = json_array_get(rule.types, i);
        buf_put_block(&draft->content, json_string_value(type), json_string_length(type));
    }
}

static void fill_layer(struct layer *layer, const struct draft *draft)
{
    const struct draft_rule *rules = (const struct draft_rule *)draft->rules.data;
    size_t n = layer->n_rules = draft->rules.len / sizeof *rules;
    arena_reserve(&layer->arena, (n + 1) * (sizeof *layer->rules + MATCHER_OVERHEAD) + draft->text_bytes);
    layer->rules = arena_alloc(&layer->arena, n * sizeof *layer->rules);
    for (size_t i = 0; i < n; i++) {
        layer->rules[i].pattern = *rules[i].pattern;
        layer->rules[i].pattern.text = arena_strdup(&layer->arena, rules[i].pattern->text);
        layer->rules[i].limits.event_types = json_incref(rules[i].types);
        layer->rules[i].capabilities = draft->is_of_guards ? CAP_DENY : rules[i].types != NULL ? CAP_SUBSCRIBE : 0;
        layer->rules[i].is_shadowed = rules[i].is_shadowed;
        layer->bytes += (int64_t)policy_json_size(rules[i].types);
    }
    if (draft->is_of_guards)
        guards_build(&layer->guards, &layer->arena, layer->rules, n);
    else
        matcher_build(&layer->matcher, &layer->arena, layer->rules, n);
    layer->bytes += (int64_t)(sizeof *layer + arena_size(&layer->arena));
}

static int compare_layers(const void *a, const void *b)
{
    return memcmp(((const struct layer *)a)->digest, ((const struct layer *)b)->digest, SHA256_DIGEST_LENGTH);
}

static struct layer *intern_layer(struct event_acl_pool *pool, const struct draft *draft)
{
    struct layer *layer = must_have(calloc(1, sizeof *layer));
    SHA256(draft->content.data, draft->content.len, layer->digest);
    struct layer *shared = *(struct layer **)must_have(tsearch(layer, &pool->layers, compare_layers));
    shared->refs++;
    if (shared != layer) {
        free(layer);
        return shared;
    }
    fill_layer(layer, draft);
    charge_pool(pool, layer->bytes);
    return layer;
}

static void unref_layer(struct event_acl_pool *pool, struct layer *layer)
{
    if (--layer->refs > 0)
        return;
    tdelete(layer, &pool->layers, compare_layers);
    charge_pool(pool, -layer->bytes);
    for (size_t i = 0; i < layer->n_rules; i++)
        json_decref(layer->rules[i].limits.event_types);
    arena_close(&layer->arena);
    free(layer);
}

/* ---- Building ---- */

/* Closes the draft. */
static void add_layer(struct event_acl *acl, struct draft *draft)
{
    if (draft->rules.len > 0)
        acl->layers[acl->n_layers++] = intern_layer(acl->pool, draft);
    buf_close(&draft->rules);
    buf_close(&draft->content);
}

static void add_merged_rules(struct event_acl *acl, const struct acl *source)
{
    struct draft draft = {0};
    for (const struct acl_rule *rule = source->rules; rule < source->rules + source->n_rules; rule++)
        if (rule->n_grants > 1 || rule->pattern.is_filled)
            draft_add(&draft, &rule->pattern, rule->capabilities, &rule->limits, false);
    add_layer(acl, &draft);
}

static void add_policy(struct event_acl *acl, const struct policy *policy, int64_t now_ns)
{
    struct draft draft = {0};
    for (size_t i = 0; i < policy->n_rules; i++) {
        const struct rule *rule = &policy->rules[i];
        if ((rule->expires_ns == 0 || rule->expires_ns > now_ns) && strstr(rule->pattern.text, "{{") == NULL &&
            !rule->is_shadowed)
            draft_add(&draft, &rule->pattern, rule->capabilities, &rule->limits, false);
    }
    add_layer(acl, &draft);
}

static void add_guards(struct event_acl *acl, const struct acl *source)
{
    struct draft draft = {.is_of_guards = true};
    for (const struct acl_rule *rule = source->rules; rule < source->rules + source->n_rules + source->n_shadowed;
         rule++)
        if (rule_is_guard(rule) && !(rule->capabilities & ~rule->limits.controlled & CAP_SUBSCRIBE))
            draft_add(&draft, &rule->pattern, CAP_DENY, &rule->limits, rule->is_shadowed);
    acl->guards = draft.rules.len > 0 ? intern_layer(acl->pool, &draft) : NULL;
    buf_close(&draft.rules);
    buf_close(&draft.content);
}

static json_t *closures_of(const struct acl *source)
{
    json_t *globs = source->n_closures > 0 ? json_array() : NULL;
    for (size_t i = 0; i < source->n_closures; i++)
        json_array_append_new(globs, json_string_nocheck(source->closures[i].glob));
    return globs;
}

struct event_acl *event_acl_new(struct event_acl_pool *pool, const struct acl *source)
{
    size_t size = sizeof(struct event_acl) + (source->n_policies + 1) * sizeof(struct layer *);
    struct event_acl *acl = must_have(calloc(1, size));
    acl->pool = pool;
    add_merged_rules(acl, source);
    for (size_t i = 0; i < source->n_policies; i++)
        add_policy(acl, source->policies[i], source->made_ns);
    add_guards(acl, source);
    acl->closures = closures_of(source);
    acl->ceiling = source->ceiling != NULL ? event_acl_new(pool, source->ceiling) : NULL;
    acl->bytes = (int64_t)size + (int64_t)policy_json_size(acl->closures);
    charge_pool(pool, acl->bytes);
    return acl;
}

void event_acl_free(struct event_acl *acl)
{
    if (acl == NULL)
        return;
    for (size_t i = 0; i < acl->n_layers; i++)
        unref_layer(acl->pool, acl->layers[i]);
    if (acl->guards != NULL)
        unref_layer(acl->pool, acl->guards);
    charge_pool(acl->pool, -acl->bytes);
    json_decref(acl->closures);
    event_acl_free(acl->ceiling);
    free(acl);
}

/* ---- Deciding ---- */

static const struct acl_rule *find_rule(const struct event_acl *acl, const char *path)
{
    const struct acl_rule *rule = NULL;
    for (size_t i = 0; i < acl->n_layers; i++)
        rule = matcher_better(rule, matcher_find(&acl->layers[i]->matcher, path, false));
    return rule;
}

struct contest {
    const struct event_acl *acl;
    const struct acl_rule *grant;
    const char *path;
};

static bool guard_holds(const struct acl_rule *reading, void *arg)
{
    const struct contest *contest = arg;
    bool holds = guard_beats(reading, contest->grant);
    for (size_t i = 0; holds && i < contest->acl->n_layers; i++)
        holds = !guard_is_lifted(reading, &contest->acl->layers[i]->matcher, contest->path, CAP_SUBSCRIBE);
    return holds;
}

static bool is_guarded(struct contest contest, struct event_mount mount)
{
    const struct acl_place place = {contest.path, mount.path_len, mount.routes};
    struct arena arena;
    arena_init(&arena);
    bool is_beaten = guards_any(&contest.acl->guards->guards, &arena, &place, false, guard_holds, &contest);
    arena_close(&arena);
    return is_beaten;
}

bool event_acl_allows(const struct event_acl *acl, struct event_mount mount, const char *path, const char *type)
{
    const struct acl_rule *rule = find_rule(acl, path);
    return rule != NULL && glob_list_fits(rule->limits.event_types, type) && !glob_list_fits(acl->closures, path) &&
           (acl->guards == NULL || !is_guarded((struct contest){acl, rule, path}, mount)) &&
           (acl->ceiling == NULL || event_acl_allows(acl->ceiling, mount, path, type));
}

bool event_acl_touches(const struct event_acl *acl, const char *prefix)
{
    for (size_t i = 0; i < acl->n_layers; i++) {
        const struct layer *layer = acl->layers[i];
        for (const struct acl_rule *rule = layer->rules; rule < layer->rules + layer->n_rules; rule++)
            if (rule->limits.event_types != NULL && pattern_touches(&rule->pattern, prefix))
                return true;
    }
    return false;
}

void event_acl_each_prefix(const struct event_acl *acl, void (*visit)(void *arg, const char *prefix, size_t len),
                           void *arg)
{
    for (size_t i = 0; i < acl->n_layers; i++) {
        const struct layer *layer = acl->layers[i];
        for (const struct acl_rule *rule = layer->rules; rule < layer->rules + layer->n_rules; rule++)
            if (rule->limits.event_types != NULL)
                visit(arg, rule->pattern.text, rule->pattern.first_wild);
    }
}

/* ---- Whether a subscription could get any event ---- */

/* below: a namespace relative to the request's, with its last slash. */
static bool asks_for_subtree(struct request *req, struct event_scope scope, const char *below)
{
    return glob_list_overlaps(scope.namespaces, arena_strndup(&req->arena, below, strlen(below) - 1)) ||
           glob_list_overlaps(scope.namespaces, arena_join(&req->arena, below, "*", NULL));
}

/* A rule that spells out a namespace below the request's matches only events of that one, and of those below it. */
static int reaches_scope(struct request *req, const struct rule_pattern *pattern, struct event_scope scope,
                         bool *ret_reaches)
{
    size_t own_len = strlen(req->namespace->path), len = 0;
    const char *slash = memrchr(pattern->text, '/', MIN(pattern->first_wild, pattern->len));
    const char *dir =
        arena_strndup(&req->arena, pattern->text, slash != NULL ? (size_t)(slash - pattern->text) + 1 : 0);
    const struct namespace *named;
    *ret_reaches = pattern_touches(pattern, req->namespace->path);
    if (!*ret_reaches || strlen(dir) <= own_len)
        return OK;
    int rc = namespace_resolve(req, dir, &named, &len);
    if (rc == OK && strlen(named->path) > own_len)
        *ret_reaches = asks_for_subtree(req, scope, named->path + own_len);
    return rc;
}

static int has_rule_for_scope(struct request *req, const struct acl *acl, struct event_scope scope, bool *ret_has)
{
    int rc = OK;
    *ret_has = acl->is_root;
    for (size_t i = 0; rc == OK && !*ret_has && i < acl->n_rules; i++) {
        const struct acl_rule *rule = &acl->rules[i];
        if ((rule->capabilities & ~rule->limits.controlled & CAP_SUBSCRIBE) != 0 &&
            glob_list_overlaps(rule->limits.event_types, scope.types))
            rc = reaches_scope(req, &rule->pattern, scope, ret_has);
    }
    return rc;
}

int acl_may_allow_events(struct request *req, const struct acl *acl, struct event_scope scope, bool *ret_may)
{
    int rc = has_rule_for_scope(req, acl, scope, ret_may);
    return rc == OK && *ret_may && acl->ceiling != NULL ? acl_may_allow_events(req, acl->ceiling, scope, ret_may) : rc;
}
