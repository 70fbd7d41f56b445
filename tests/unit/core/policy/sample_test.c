/* SPDX-License-Identifier: Apache-2.0 */
/* The overlap and the containment of two rules, against all short paths. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include "core/records/policy/policy_sample.h"

#include <cmocka.h> /* after engine.h: it makes a macro of fail */

#define TEXTS_MAX 700

struct texts {
    const char *items[TEXTS_MAX];
    size_t n;
};

static struct arena arena;
static struct texts patterns, paths;

/* Adds each text of up to `depth` segments, the last of which is one of `last`. */
static void spell(struct texts *texts, const char *start, const char *const *inner, const char *const *last, int depth)
{
    for (size_t i = 0; last[i] != NULL; i++)
        texts->items[texts->n++] = arena_join(&arena, start, last[i], NULL);
    for (size_t i = 0; depth > 1 && inner[i] != NULL; i++)
        spell(texts, arena_join(&arena, start, inner[i], "/", NULL), inner, last, depth - 1);
}

static struct rule_pattern pattern_of(const char *text)
{
    struct rule_pattern pattern;
    assert_int_equal(policy_read_pattern(&arena, text, &pattern, NULL), OK);
    return pattern;
}

static void check_pair(const char *a_text, const char *b_text)
{
    const struct rule_pattern a = pattern_of(a_text), b = pattern_of(b_text);
    const char *overlap = sample_overlap(&arena, a_text, b_text);
    bool is_shared = false, is_inside = true;
    for (size_t i = 0; i < paths.n; i++) {
        bool fits_a = pattern_matches(&a, paths.items[i], false), fits_b = pattern_matches(&b, paths.items[i], false);
        is_shared |= fits_a && fits_b;
        is_inside &= fits_a || !fits_b;
    }
    if (is_shared != (overlap != NULL) || is_inside != pattern_contains(&a, &b))
        fail_msg("%s and %s: the overlap is %s", a_text, b_text, overlap != NULL ? overlap : "none");
    if (overlap != NULL && !(pattern_matches(&a, overlap, false) && pattern_matches(&b, overlap, false)))
        fail_msg("%s and %s do not both match %s", a_text, b_text, overlap);
    if (is_inside && a.is_prefix == b.is_prefix && overlap != NULL && strlen(overlap) < b.len)
        fail_msg("%s within %s is cut to %s", b_text, a_text, overlap);
}

static void test_pairs(void **state)
{
    static const char *const inner[] = {"a", "ab", "+", NULL}, *const last[] = {"a", "ab", "+",   "",
                                                                                "*", "a*", "ab*", NULL};
    static const char *const folders[] = {"a", "ab", "abx", "x", NULL}, *const names[] = {"a", "ab", "abx", "ax",
                                                                                          "x", "",   NULL};
    (void)state;
    arena_init(&arena);
    spell(&patterns, "m/", inner, last, 3);
    spell(&paths, "m/", folders, names, 4);
    for (size_t i = 0; i < patterns.n; i++)
        for (size_t k = 0; k < patterns.n; k++)
            check_pair(patterns.items[i], patterns.items[k]);
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        {"two rules overlap, or one contains the other, exactly if their paths say so", test_pairs, NULL, NULL, NULL},
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
