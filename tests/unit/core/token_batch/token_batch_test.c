/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the encoding of batch tokens, which are not stored and carry their own record. */
#include "base/json.h"
#include "core/records/token/token_batch.h"
#include "../../storage/fixture.h"

/* Seals a token with these policies, and returns the result of opening it. */
static int open_with(const char *policies, json_t **ret_record)
{
    struct barrier *barrier = open_barrier();
    struct buf text = BUF_INIT;
    json_t *record = json_pack("{s:o}", "policies", json_loads(policies, 0, NULL));
    assert_int_equal(token_batch_seal(barrier, "", record, &text), OK);
    int rc = token_batch_open(barrier, 0, "", buf_str(&text), ret_record);
    buf_close(&text);
    json_decref(record);
    barrier_free(barrier);
    return rc;
}

static void a_text_says_what_it_was_made_of(void **state)
{
    json_t *record;
    (void)state;
    assert_int_equal(open_with("[\"default\", \"rooted\"]", &record), OK);
    assert_true(json_list_has(json_object_get(record, "policies"), "rooted"));
    json_decref(record);
}

static void none_has_the_policy_root(void **state)
{
    json_t *record;
    (void)state;
    assert_int_equal(open_with("[\"default\", \"root\"]", &record), ERR_NOTFOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_text_says_what_it_was_made_of),
        cmocka_unit_test(none_has_the_policy_root),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
