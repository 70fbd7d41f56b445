/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_match.c — finds the one rule that decides on a path.
 *
 * An exact pattern wins; else the best of the longest prefix and of the patterns with '+'. Which of two is better:
 * https://developer.hashicorp.com/vault/docs/concepts/policies#priority-matching
 */
#include <stdlib.h>
#include <string.h>

#include "base/glob.h"
#include "base/hash.h"
#include "core/records/policy/policy_private.h"

#define FEW_SEGMENTS 4 /* trying this many patterns with '+' is faster than hashing a path's segments */

/* Below, above or equal to zero, as a loses against, wins over or is b. */
static int compare_priority(const struct rule_pattern *a, const struct rule_pattern *b)
{
    if (a->first_wild != b->first_wild)
        return a->first_wild < b->first_wild ? -1 : 1;
    if (a->is_prefix != b->is_prefix)
        return a->is_prefix ? -1 : 1;
    if (a->n_plus != b->n_plus)
        return a->n_plus > b->n_plus ? -1 : 1;
    if (a->len != b->len)
        return a->len < b->len ? -1 : 1;
    return strcmp(a->text, b->text);
}

/* ---- Exact patterns ---- */

static uint64_t hash_of(const char *text, size_t len)
{
    uint64_t hash = hash_fnv(FNV_BASIS, text, len);
    return hash ^ hash >> 29;
}

static void add_exact(struct matcher *matcher, const struct acl_rule *rule)
{
    size_t mask = matcher->n_exact - 1, i = hash_of(rule->pattern.text, rule->pattern.len) & mask;
    while (matcher->exact[i] != NULL)
        i = (i + 1) & mask;
    matcher->exact[i] = rule;
}

static bool any_exact(const struct matcher *matcher, const char *path, size_t len, rule_test *test, void *arg)
{
    if (matcher->n_exact == 0)
        return false;
    size_t mask = matcher->n_exact - 1, i = hash_of(path, len) & mask;
    for (; matcher->exact[i] != NULL; i = (i + 1) & mask) {
        const struct rule_pattern *pattern = &matcher->exact[i]->pattern;
        if (pattern->len == len && memcmp(pattern->text, path, len) == 0 && test(matcher->exact[i], arg))
            return true;
    }
    return false;
}

static bool keep_first(const struct acl_rule *rule, void *arg)
{
    *(const struct acl_rule **)arg = rule;
    return true;
}

/* ---- Prefixes ---- */

static bool is_prefix_of(const struct rule_pattern *pattern, const char *path, size_t len)
{
    return pattern->len <= len && memcmp(pattern->text, path, pattern->len) == 0;
}

static int compare_text(const char *a, size_t a_len, const char *b, size_t b_len)
{
    int order = memcmp(a, b, a_len < b_len ? a_len : b_len);
    return order != 0 ? order : (a_len > b_len) - (a_len < b_len);
}

static int compare_prefixes(const void *a, const void *b)
{
    const struct rule_pattern *x = &(*(const struct acl_rule *const *)a)->pattern;
    const struct rule_pattern *y = &(*(const struct acl_rule *const *)b)->pattern;
    return compare_text(x->text, x->len, y->text, y->len);
}

/* In sorted order the prefixes of an element stand before it, and are linked to each other. */
static void link_parents(struct matcher *matcher)
{
    for (size_t i = 0; i < matcher->n_prefixes; i++) {
        const struct rule_pattern *pattern = &matcher->prefixes[i]->pattern;
        size_t parent = i > 0 ? i - 1 : SIZE_MAX;
        while (parent != SIZE_MAX && !is_prefix_of(&matcher->prefixes[parent]->pattern, pattern->text, pattern->len))
            parent = matcher->parents[parent];
        matcher->parents[i] = parent;
    }
}

/* The index of the longest prefix that matches, or SIZE_MAX. */
static size_t find_prefix(const struct matcher *matcher, const char *path, size_t len)
{
    size_t low = 0, high = matcher->n_prefixes;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct rule_pattern *pattern = &matcher->prefixes[middle]->pattern;
        if (compare_text(pattern->text, pattern->len, path, len) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    size_t at = low > 0 ? low - 1 : SIZE_MAX;
    while (at != SIZE_MAX && !is_prefix_of(&matcher->prefixes[at]->pattern, path, len))
        at = matcher->parents[at];
    return at;
}

/* ---- Patterns with '+' ---- */

struct segment_link {
    const struct acl_rule *rule;
    struct segment_link *next;
};

static size_t segment_length(const char *at, const char *end)
{
    const char *slash = memchr(at, '/', (size_t)(end - at));
    return (size_t)((slash != NULL ? slash : end) - at);
}

/* Whether one segment fits, in which each '*' matches any text. is_open: more may follow in the name. */
static bool segment_fits_glob(const char *want, size_t want_len, const char *name, size_t len, bool is_open)
{
    char *glob = must_have(calloc(want_len + len + 3, 1)), *text = glob + want_len + 2;
    memcpy(glob, want, want_len);
    glob[want_len] = is_open ? '*' : '\0';
    bool fits = glob_fits(glob, memcpy(text, name, len));
    free(glob);
    return fits;
}

static bool segment_fits(const struct rule_pattern *pattern, const char *want, size_t want_len, const char *name,
                         size_t len)
{
    bool is_open = pattern->is_prefix && want + want_len == pattern->text + pattern->len;
    if (pattern->has_globs && memchr(want, '*', want_len) != NULL)
        return segment_fits_glob(want, want_len, name, len, is_open);
    if (want_len == 1 && *want == '+' && !is_open)
        return true;
    return (is_open ? len >= want_len : len == want_len) && memcmp(want, name, want_len) == 0;
}

static bool segments_fit(const struct rule_pattern *pattern, const char *path, size_t len)
{
    if (len < pattern->first_wild || memcmp(pattern->text, path, pattern->first_wild) != 0)
        return false;
    const char *want = pattern->text, *want_end = want + pattern->len, *path_end = path + len;
    for (;;) {
        size_t want_len = segment_length(want, want_end), path_len = segment_length(path, path_end);
        bool is_last = want + want_len == want_end;
        if (!segment_fits(pattern, want, want_len, path, path_len))
            return false;
        if (is_last && pattern->is_prefix)
            return true;
        bool path_is_last = path + path_len == path_end;
        if (is_last || path_is_last)
            return is_last && path_is_last;
        want += want_len + 1;
        path += path_len + 1;
    }
}

static size_t chain_of(const struct matcher *matcher, size_t depth, const char *segment, size_t len)
{
    return (hash_of(segment, len) + depth) & (matcher->n_chains - 1);
}

/* Adds `weight` to the count of each chain that could hold the pattern, and returns the one with the least count. */
static size_t weigh_chains(const struct matcher *matcher, const struct rule_pattern *pattern, size_t *counts,
                           size_t weight)
{
    const char *end = pattern->text + pattern->len;
    size_t best = matcher->n_chains, depth = 0, len;
    for (const char *at = pattern->text; matcher->n_chains > 0 && at < end; at += len + 1, depth++) {
        len = segment_length(at, end);
        if (strcspn(at, "+*") < len || (pattern->is_prefix && at + len == end))
            continue;
        size_t chain = chain_of(matcher, depth, at, len);
        counts[chain] += weight;
        best = best == matcher->n_chains || counts[chain] < counts[best] ? chain : best;
    }
    return best;
}

/* Each rule goes into the chain of its rarest literal segment, so that a path meets few rules that it does not fit. */
static void index_segments(struct matcher *matcher, struct arena *arena, const struct acl_rule *rules, size_t n)
{
    size_t *counts = must_have(calloc(2 * (matcher->n_chains + 1), sizeof *counts));
    size_t *lengths = counts + matcher->n_chains + 1;
    for (size_t i = 0; i < n; i++)
        if (rules[i].pattern.kind == RULE_SEGMENTS)
            weigh_chains(matcher, &rules[i].pattern, counts, 1);
    for (size_t i = 0; i < n; i++) {
        if (rules[i].pattern.kind != RULE_SEGMENTS)
            continue;
        size_t chain = weigh_chains(matcher, &rules[i].pattern, counts, 0);
        const struct segment_link link = {&rules[i], matcher->segments[chain]};
        matcher->segments[chain] = arena_dup(arena, &link, sizeof link);
        if (++lengths[chain] > matcher->longest_chain)
            matcher->longest_chain = lengths[chain];
    }
    free(counts);
}

static bool any_in_chain(const struct segment_link *link, const char *path, size_t len, rule_test *test, void *arg)
{
    for (; link != NULL; link = link->next)
        if (segments_fit(&link->rule->pattern, path, len) && test(link->rule, arg))
            return true;
    return false;
}

/* A rule may be tested twice, if two segments of the path have the same hash. */
static bool any_segments(const struct matcher *matcher, const char *path, size_t len, rule_test *test, void *arg)
{
    size_t depth = 0, n;
    for (const char *at = path; matcher->n_chains > 0 && at <= path + len; at += n + 1, depth++) {
        n = segment_length(at, path + len);
        if (any_in_chain(matcher->segments[chain_of(matcher, depth, at, n)], path, len, test, arg))
            return true;
    }
    return matcher->n_segments > 0 && any_in_chain(matcher->segments[matcher->n_chains], path, len, test, arg);
}

/* ---- All together ---- */

static const struct acl_rule *better(const struct acl_rule *a, const struct acl_rule *b)
{
    if (a == NULL || b == NULL)
        return a != NULL ? a : b;
    return compare_priority(&a->pattern, &b->pattern) >= 0 ? a : b;
}

const struct acl_rule *matcher_better(const struct acl_rule *a, const struct acl_rule *b)
{
    if (a != NULL && a->pattern.kind == RULE_EXACT)
        return a;
    return b != NULL && b->pattern.kind == RULE_EXACT ? b : better(a, b);
}

static bool keep_better(const struct acl_rule *rule, void *arg)
{
    const struct acl_rule **best = arg;
    *best = better(*best, rule);
    return false;
}

static const struct acl_rule *find_wild(const struct matcher *matcher, const char *path, size_t len)
{
    size_t at = find_prefix(matcher, path, len);
    const struct acl_rule *best = at != SIZE_MAX ? matcher->prefixes[at] : NULL;
    any_segments(matcher, path, len, keep_better, &best);
    return best;
}

/*
 * For a list the path without its last '/' is tried second. A denial of it counts all the same where it is the
 * better match: else a wide grant ("kv/" and a star) would let through what "kv/+/private" denies. So does a
 * control group, unless the other rule denies.
 */
static const struct acl_rule *find_wild_list(const struct matcher *matcher, const char *path, size_t len)
{
    const struct acl_rule *rule = find_wild(matcher, path, len), *bare = find_wild(matcher, path, len - 1);
    bool is_denial = bare != NULL && bare->capabilities == CAP_DENY;
    bool is_controlled = bare != NULL && (bare->capabilities & bare->limits.controlled & (CAP_LIST | CAP_SCAN)) != 0 &&
                         rule != NULL && rule->capabilities != CAP_DENY;
    return rule == NULL || ((is_denial || is_controlled) && better(rule, bare) == bare) ? bare : rule;
}

const struct acl_rule *matcher_find(const struct matcher *matcher, const char *path, bool as_list)
{
    size_t len = strlen(path);
    bool has_slash = as_list && len > 0 && path[len - 1] == '/';
    const struct acl_rule *rule = NULL;
    if (any_exact(matcher, path, len, keep_first, &rule) ||
        (has_slash && any_exact(matcher, path, len - 1, keep_first, &rule)))
        return rule;
    return has_slash ? find_wild_list(matcher, path, len) : find_wild(matcher, path, len);
}

static bool any_match(const struct matcher *matcher, const char *path, size_t len, rule_test *test, void *arg)
{
    for (size_t at = find_prefix(matcher, path, len); at != SIZE_MAX; at = matcher->parents[at])
        if (test(matcher->prefixes[at], arg))
            return true;
    return any_exact(matcher, path, len, test, arg) || any_segments(matcher, path, len, test, arg);
}

bool matcher_any(const struct matcher *matcher, const char *path, bool as_list, rule_test *test, void *arg)
{
    size_t len = strlen(path);
    return any_match(matcher, path, len, test, arg) ||
           (as_list && len > 0 && path[len - 1] == '/' && any_match(matcher, path, len - 1, test, arg));
}

static bool fits(const struct rule_pattern *pattern, const char *path, size_t len)
{
    if (pattern->kind == RULE_SEGMENTS)
        return segments_fit(pattern, path, len);
    return is_prefix_of(pattern, path, len) && (pattern->is_prefix || pattern->len == len);
}

bool pattern_matches(const struct rule_pattern *pattern, const char *path, bool as_list)
{
    size_t len = strlen(path);
    return fits(pattern, path, len) || (as_list && len > 0 && path[len - 1] == '/' && fits(pattern, path, len - 1));
}

/* The inner text serves as a path, in which only a wildcard matches a wildcard. */
bool pattern_contains(const struct rule_pattern *outer, const struct rule_pattern *inner)
{
    return (outer->is_prefix || !inner->is_prefix) && fits(outer, inner->text, inner->len);
}

bool rule_is_from(const struct acl_rule *rule, const char *policy)
{
    for (size_t i = 0; i < rule->n_grants; i++)
        if (strcmp(rule->grants[i].policy, policy) == 0)
            return true;
    return false;
}

/* A power of two that leaves a hash table at least half empty; 0 for no entries. */
static size_t table_size(size_t n)
{
    size_t size = n > 0 ? 2 : 0;
    while (size < 2 * n)
        size *= 2;
    return size;
}

static void allocate_indexes(struct matcher *matcher, struct arena *arena, const struct acl_rule *rules, size_t n)
{
    size_t counts[RULE_SEGMENTS + 1] = {0};
    for (size_t i = 0; i < n; i++)
        counts[rules[i].pattern.kind]++;
    *matcher = (struct matcher){.n_exact = table_size(counts[RULE_EXACT]), .n_segments = counts[RULE_SEGMENTS]};
    matcher->n_chains = matcher->n_segments > FEW_SEGMENTS ? table_size(matcher->n_segments) : 0;
    matcher->exact = arena_alloc(arena, (matcher->n_exact + 1) * sizeof(const struct acl_rule *));
    matcher->prefixes = arena_alloc(arena, (counts[RULE_PREFIX] + 1) * sizeof(const struct acl_rule *));
    matcher->parents = arena_alloc(arena, (counts[RULE_PREFIX] + 1) * sizeof *matcher->parents);
    matcher->segments = arena_alloc(arena, (matcher->n_chains + 1) * sizeof(struct segment_link *));
}

void matcher_build(struct matcher *matcher, struct arena *arena, const struct acl_rule *rules, size_t n)
{
    allocate_indexes(matcher, arena, rules, n);
    for (size_t i = 0; i < n; i++) {
        if (rules[i].pattern.kind == RULE_EXACT)
            add_exact(matcher, &rules[i]);
        else if (rules[i].pattern.kind == RULE_PREFIX)
            matcher->prefixes[matcher->n_prefixes++] = &rules[i];
    }
    qsort(matcher->prefixes, matcher->n_prefixes, sizeof(const struct acl_rule *), compare_prefixes);
    link_parents(matcher);
    index_segments(matcher, arena, rules, n);
}
