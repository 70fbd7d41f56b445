/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "core/engine/template.h"
#include "core/records/policy/policy.h"
#include "core/records/policy/policy_events.h"

#include <cmocka.h> /* after engine.h: it makes a macro of fail */

#define WILD "*" /* apart, for "/" and a star would begin a comment in no good place */

static struct request unrouted; /* it has no mounts */

/* Values by name: an object of texts. */
static int find(void *arg, const char *name, const char **ret_value)
{
    const char *value = json_str(arg, name, NULL);
    *ret_value = value != NULL && policy_takes_value(value, "/*+") ? value : NULL;
    return strcmp(name, "broken") == 0 ? ERR_IO : OK;
}

/* What becomes of a text when `who` stands for a value; NULL: the rule is left out. */
static const char *filled(struct arena *arena, const char *text, const char *value)
{
    const char *result = "unset";
    json_t *values = json_pack("{s:s, s:s}", "who", value, "other", "o");
    assert_int_equal(template_fill(arena, text, find, values, &result), OK);
    json_decref(values);
    return result;
}

static void test_fill(void **state)
{
    struct arena arena;
    (void)state;
    arena_init(&arena);
    assert_string_equal(filled(&arena, "a/{{who}}/b", "bob"), "a/bob/b");
    assert_string_equal(filled(&arena, "{{ who }}-{{other}}", "bob"), "bob-o");
    assert_string_equal(filled(&arena, "a/b", "bob"), "a/b");
    assert_string_equal(filled(&arena, "a/{{who}}", "{{other}}"), "a/{{other}}");
    assert_null(filled(&arena, "a/{{nobody}}/{{who}}", "bob"));
    assert_null(filled(&arena, "a/{{}}", "bob"));
    arena_close(&arena);
}

static void test_hostile(void **state)
{
    static const char *const values[] = {"", "*", "+", "/", "a/b", "a*", "+x", "../x"};
    struct arena arena;
    (void)state;
    arena_init(&arena);
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++)
        assert_null(filled(&arena, "a/{{who}}", values[i]));
    arena_close(&arena);
}

static void test_failure(void **state)
{
    struct arena arena;
    const char *result;
    (void)state;
    arena_init(&arena);
    assert_int_equal(template_fill(&arena, "a/{{broken}}", find, NULL, &result), ERR_IO);
    arena_close(&arena);
}

static struct acl *acl_of(const char *text)
{
    struct policy *policy;
    assert_int_equal(policy_parse("p", text, strlen(text), &policy, NULL), OK);
    struct acl *acl = acl_new(&policy, 1, false);
    policy_unref(policy);
    return acl;
}

static const char rules[] = "path \"kv/{{who}}/" WILD "\" { capabilities = [\"read\"] }"
                            "path \"kv/bob/" WILD "\" { capabilities = [\"list\"] }"
                            "path \"kv/+/{{who}}\" { capabilities = [\"deny\"] }";

static void test_filled_acl(void **state)
{
    static const char *const values[] = {"kv/bob/" WILD, "kv/+/bob"}, *const none[] = {NULL, NULL};
    struct acl *acl = acl_of(rules), *full = acl_filled(acl, values, NULL), *bare = acl_filled(acl, none, NULL);
    size_t n;
    (void)state;
    const struct acl_template *templates = acl_templates(acl, &n);
    assert_int_equal(n, 2);
    assert_string_equal(templates[0].text, "kv/{{who}}/" WILD);
    assert_int_equal(acl_capabilities(&unrouted, acl, "kv/bob/x", false), CAP_DENY); /* "x" might be who */
    acl_unref(acl);
    assert_int_equal(acl_capabilities(&unrouted, full, "kv/bob/x", false), CAP_READ | CAP_LIST);
    assert_int_equal(acl_capabilities(&unrouted, full, "kv/eve/bob", false), CAP_DENY);
    assert_int_equal(acl_capabilities(&unrouted, full, "kv/eve/x", false), CAP_DENY);
    assert_int_equal(acl_capabilities(&unrouted, bare, "kv/bob/x", false), CAP_DENY);
    acl_unref(full);
    acl_unref(bare);
}

static void test_wanted(void **state)
{
    struct acl *acl = acl_of(rules), *plain = acl_of("path \"kv/" WILD "\" { policy = \"read\" }"),
               *late = acl_of("path \"kv/me/{{who}}\" { policy = \"read\" }");
    (void)state;
    assert_true(acl_wants_values(acl, "kv/x"));
    assert_true(acl_wants_values(acl, "kw/x")); /* it has a denial, which may be meant for other paths */
    assert_true(acl_wants_values(acl, NULL));
    assert_false(acl_wants_values(plain, "kv/x"));
    assert_false(acl_wants_values(plain, NULL));
    assert_true(acl_wants_values(late, "kv/me/"));
    assert_false(acl_wants_values(late, "kv/you"));
    acl_unref(acl);
    acl_unref(plain);
    acl_unref(late);
}

static void test_refused_value_and_events(void **state)
{
    struct acl *acl = acl_of("path \"kv/" WILD "\" { capabilities = [\"subscribe\"]\n subscribe_event_types = [\"*\"] }"
                             "path \"kv/{{who}}\" { capabilities = [\"read\"] }");
    struct acl *full = acl_filled(acl, (const char *[]){"kv/a/b"}, (bool[]){true});
    struct event_acl_pool pool = {0};
    struct event_acl *events = event_acl_new(&pool, full);
    (void)state;
    assert_true(event_acl_allows(events, (struct event_mount){0}, "kv/c", "kv-v1/write"));
    assert_false(event_acl_allows(events, (struct event_mount){0}, "kv/a/b", "kv-v1/write"));
    event_acl_free(events);
    acl_unref(full);
    acl_unref(acl);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        {"values take the place of templates, once", test_fill, NULL, NULL, NULL},
        {"a value that is more than a part of a path leaves the rule out", test_hostile, NULL, NULL, NULL},
        {"a value that cannot be read is an error, not a missing one", test_failure, NULL, NULL, NULL},
        {"a filled rule is as one that was written so, and adds to it", test_filled_acl, NULL, NULL, NULL},
        {"values are wanted for paths that begin as a granting template does, and no others", test_wanted, NULL, NULL,
         NULL},
        {"a rule with a refused value still hides its events", test_refused_value_and_events, NULL, NULL, NULL},
    };
    json_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
