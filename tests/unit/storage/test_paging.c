/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that pages of a large directory come from an index and match the reader's snapshot exactly. */
#include "fixture.h"

#include <pthread.h>
#include <stdio.h>

#include "base/budget.h"
#include "storage/state/dir_watch.h"
#include "storage/txn/name_cache.h"
#include "storage/txn/name_index.h"

#define NAMES 2400
#define PAGE  20

static void change_name(struct txn *txn, int number, bool is_put)
{
    char path[32];
    snprintf(path, sizeof path, number % 7 == 3 ? "d/%05d/below" : "d/%05d", number);
    if (is_put)
        put(txn, path, "x");
    else
        assert_int_equal(txn_delete(txn, path), OK);
}

static void change_range(struct fixture *f, int from, int to, bool is_put)
{
    struct txn *txn = begin(f);
    for (int i = from; i < to; i++)
        change_name(txn, i, is_put);
    assert_int_equal(commit(f, txn), OK);
}

/* Compares a page with an unlimited list, which does not use the index. */
static bool page_is_right(struct txn *txn, const char *after)
{
    json_t *page = NULL, *all = NULL;
    bool is_right = txn_list(txn, "d/", after, PAGE, &page) == OK && txn_list(txn, "d/", after, 0, &all) == OK;
    for (size_t i = 0; is_right && i < PAGE; i++)
        is_right = i < json_array_size(all) ? json_equal(json_array_get(page, i), json_array_get(all, i))
                                            : i >= json_array_size(page);
    json_decref(page);
    json_decref(all);
    return is_right;
}

static void check_page(struct fixture *f, const char *after)
{
    struct txn *txn = begin(f);
    assert_true(page_is_right(txn, after));
    txn_free(txn);
}

static bool page_is_cheap(struct fixture *f, const char *after)
{
    json_t *page = NULL;
    struct txn *txn = begin(f);
    txn_set_bound(txn, (size_t)2 * PAGE);
    int rc = txn_list(txn, "d/", after, PAGE, &page);
    assert_int_equal(rc, txn_hit_bound(txn) ? ERR_BUSY : OK);
    json_decref(page);
    txn_free(txn);
    return rc == OK;
}

static struct fixture *indexed_fixture(void **state)
{
    change_range(*state, 0, NAMES, true);
    check_page(*state, NULL);
    return *state;
}

static void test_cost(void **state)
{
    struct fixture *f = indexed_fixture(state);
    for (int i = 0; i < 50; i++) {
        change_range(f, NAMES + 10 * i, NAMES + 10 * i + 10, true);
        change_range(f, 10 * i, 10 * i + 10, false);
        assert_true(page_is_cheap(f, NULL));
        assert_true(page_is_cheap(f, "02400"));
    }
    check_page(f, "02890");
    name_cache_drop_all(f->store);
    assert_false(page_is_cheap(f, NULL));
}

static void test_first_page(void **state)
{
    struct fixture *f = *state;
    change_range(f, 0, NAMES, true);
    assert_false(page_is_cheap(f, NULL));
    check_page(f, NULL);
    assert_true(page_is_cheap(f, "00020"));
    assert_true(page_is_cheap(f, NULL));
}

static void test_shutdown(void **state)
{
    struct fixture *f = *state;
    json_t *page = NULL;
    change_range(f, 0, NAMES, true);
    store_set_closing(f->store);
    struct txn *txn = begin(f);
    assert_int_equal(txn_list(txn, "d/", NULL, 0, &page), ERR_NOTLEADER);
    assert_int_equal(txn_list(txn, "d/", "00020", PAGE, &page), ERR_NOTLEADER);
    assert_null(page);
    txn_free(txn);
}

static void change_at_random(struct txn *txn, unsigned *seed)
{
    for (int i = 0; i < 4; i++) {
        int number = rand_r(seed) % 40;
        change_name(txn, number, rand_r(seed) % 2 == 0);
    }
}

static void commit_at_random(struct fixture *f, unsigned *seed)
{
    struct txn *txn = begin(f);
    change_at_random(txn, seed);
    put(txn, "elsewhere", "x");
    assert_int_equal(commit(f, txn), OK);
}

static void test_snapshots(void **state)
{
    struct fixture *f = indexed_fixture(state);
    struct txn *readers[3] = {begin(f), begin(f), begin(f)};
    unsigned seed = 1;
    for (int round = 0; round < 150; round++) {
        commit_at_random(f, &seed);
        txn_free(readers[round % 3]);
        readers[round % 3] = begin(f);
        if (round % 5 == 0)
            change_at_random(readers[round % 3], &seed);
        if (round % 20 == 0)
            name_cache_drop_all(f->store);
        assert_true(page_is_right(readers[rand_r(&seed) % 3], round % 4 == 0 ? "00010" : NULL));
    }
    for (int i = 0; i < 3; i++)
        txn_free(readers[i]);
}

struct readers {
    struct fixture *f;
    atomic_int running, wrong;
};

static void *read_pages(void *arg)
{
    struct readers *readers = arg;
    for (int i = 1; i <= 15; i++) {
        struct txn *txn = NULL;
        readers->wrong +=
            txn_begin(readers->f->store, readers->f->barrier, &txn, NULL) != OK || !page_is_right(txn, NULL);
        txn_free(txn);
        if (i % 6 == 0)
            name_cache_drop_all(readers->f->store);
    }
    readers->running--;
    return NULL;
}

static void test_threads(void **state)
{
    struct readers readers = {.f = indexed_fixture(state), .running = 3};
    pthread_t threads[3];
    unsigned seed = 2;
    for (int i = 0; i < 3; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, read_pages, &readers), 0);
    while (readers.running > 0)
        commit_at_random(readers.f, &seed);
    for (int i = 0; i < 3; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(readers.wrong, 0);
}

static void test_overflow(void **state)
{
    struct fixture *f = indexed_fixture(state);
    for (int i = 0; i <= 2 * DIR_WATCH_PUTS_MAX / NAMES; i++)
        change_range(f, 0, NAMES, true);
    put_now(f, "d/0", "x");
    assert_false(page_is_cheap(f, NULL));
    check_page(f, NULL);
    assert_true(page_is_cheap(f, NULL));
}

static void test_range(void **state)
{
    struct fixture *f = indexed_fixture(state);
    struct txn *txn = begin(f);
    struct txn_dir dir = {.txn = txn, .view = txn->view, .barrier = f->barrier, .path = "d/"};
    struct names *page = names_new("00099", 1000);
    struct name_index *index = NULL;
    assert_int_equal(barrier_dir_key(f->barrier, "d/", dir.key), OK);
    assert_int_equal(name_index_build(&dir, "00099", 10000, &index), OK);
    assert_in_range(name_index_bytes(index), 5000, 10000);
    assert_int_equal(name_index_read(index, &dir, page), ERR_CONFLICT);
    assert_in_range(names_count(page), 100, 200);
    for (size_t i = 0; i < names_count(page); i++)
        assert_int_equal(strtol(names_at(page, i), NULL, 10), 100 + i);
    assert_true(name_index_ends_before(index, "00400"));
    name_index_free(index);
    names_free(page);
    txn_free(txn);
}

/* Names arrive in descending order, so each one evicts another from the page. */
static void test_page_memory(void **state)
{
    (void)state;
    char name[16];
    struct budget budget;
    struct names *page = names_new(NULL, PAGE);
    budget_begin(&budget, 0);
    for (int i = 99999; i >= 0; i--) {
        snprintf(name, sizeof name, "%05d", i);
        names_add(page, name);
    }
    names_sort(page);
    assert_int_equal(names_count(page), PAGE);
    for (size_t i = 0; i < PAGE; i++)
        assert_int_equal(strtol(names_at(page, i), NULL, 10), i);
    assert_in_range(budget.used, 1, 16384);
    names_free(page);
    assert_int_equal(budget_end(&budget, NULL), OK);
}

#define TEST(name, function) {name, function, fixture_setup, fixture_teardown, NULL}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST("a page reads about as many records as it has names, also between writes", test_cost),
        TEST("the first page builds an index, which serves the second page and the first again", test_first_page),
        TEST("a shutdown ends a scan and the build of an index, and gives no partial list", test_shutdown),
        TEST("a page is that of the reader's snapshot and own writes, however old", test_snapshots),
        TEST("pages are right while other threads write, page and drop the index", test_threads),
        TEST("an index that has missed writes is rebuilt", test_overflow),
        TEST("an index that is too small has the first names, and reports its end", test_range),
        TEST("a page's memory does not grow with the names that were scanned", test_page_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
