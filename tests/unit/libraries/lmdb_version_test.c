/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/file.h"
#include "storage/state/integrity.h"
#include "storage/state/store.h"

static bool is_version_1;

/* Linked in place of mdb_version(). */
char *fake_version(int *major, int *minor, int *patch) __asm__("__wrap_mdb_version");
char *fake_version(int *major, int *minor, int *patch)
{
    *major = is_version_1 ? 1 : 0;
    *minor = is_version_1 ? 0 : 9;
    *patch = 2;
    return NULL;
}

static void test_lmdb_1_is_refused_and_not_reported_as_damage(void **state)
{
    (void)state;
    char dir[] = "/tmp/coffer-lmdb-version-XXXXXX";
    struct store *store = NULL;
    struct store_position position;
    struct err opening = {0}, peeking = {0};
    assert_non_null(mkdtemp(dir));
    assert_int_equal(store_open(dir, &store, NULL), OK);
    store_close(store);

    is_version_1 = true;
    assert_int_equal(store_open_even_damaged(dir, &store, &opening), ERR_IO);
    assert_non_null(strstr(err_text(&opening), "LMDB is 1.0.2"));
    assert_int_equal(store_peek(dir, &position, NULL, &peeking), ERR_IO);
    assert_non_null(strstr(err_text(&peeking), "LMDB is 1.0.2"));
    assert_int_equal(file_remove_tree(dir, NULL), OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_lmdb_1_is_refused_and_not_reported_as_damage)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
