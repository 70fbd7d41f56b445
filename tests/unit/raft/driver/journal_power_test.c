/* SPDX-License-Identifier: Apache-2.0 */
/* The power fails while the log, the term and the vote are written, and right after. */
#include <endian.h>
#include <limits.h>
#include <lmdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/file.h"
#include "base/log.h"
#include "tests/unit/power/power.h"
#include "raft/journal/journal.h"
#include "raft/journal/journal_lmdb.h"
#include "storage/barrier/crypto.h"

#define ENTRIES_MAX 10000

/* What the journal should hold: the current term, the vote, and the terms of its entries. */
struct log {
    uint64_t first, next, term, vote;
    uint64_t terms[ENTRIES_MAX];
};

static char dir[64], cut_dir[80];
static struct journal *journal;
static struct log before, after; /* the write that is under way */
static unsigned cuts, taken;
static bool has_restarted;

static size_t size_of(uint64_t index, uint64_t term)
{
    return (size_t)(index * 31 + term * 977) % 1500;
}

static struct entry *make_entry(uint64_t index, uint64_t term)
{
    unsigned char data[1500];
    memset(data, (int)(index ^ term), sizeof data);
    return entry_new(index, term, ENTRY_COMMAND, data, size_of(index, term));
}

static bool is_as(struct journal *opened, const struct log *log)
{
    uint64_t first, next;
    struct journal_vote vote;
    journal_bounds(opened, &first, &next);
    journal_get_vote(opened, &vote);
    bool same = first == log->first && next == log->next && vote.term == log->term && vote.vote == log->vote;
    for (uint64_t index = first; index < next && same; index++) {
        struct entry *entry = journal_read(opened, index), *expected = make_entry(index, log->terms[index]);
        same = entry != NULL && entry->term == expected->term && entry->len == expected->len &&
               memcmp(entry->data, expected->data, entry->len) == 0;
        entry_unref(entry);
        entry_unref(expected);
    }
    return same;
}

static int write_to(struct journal *opened, enum journal_kind kind, uint64_t first, uint64_t n, uint64_t term)
{
    struct entry *entries[64];
    for (uint64_t i = 0; i < n; i++)
        entries[i] = make_entry(first + i, term);
    const struct journal_op op = {.kind = kind, .entries = entries, .n = n, .first = first};
    int rc = journal_write(opened, &op, 1, NULL);
    for (uint64_t i = 0; i < n; i++)
        entry_unref(entries[i]);
    return rc;
}

/* Opened after the failure it holds what was there before the write, or what should be after it; and it can be used. */
static void cut(void)
{
    struct journal *found = NULL;
    struct err err = {0};
    power_cut(cut_dir);
    if (journal_open(cut_dir, &found, &err) != OK)
        fail_msg("cut %u: %s", cuts, err_text(&err));
    char left[sizeof cut_dir + 16];
    snprintf(left, sizeof left, "%s/log/former", cut_dir);
    assert_false(file_exists(left));
    bool is_taken = is_as(found, &after);
    if (!is_taken && !is_as(found, &before))
        fail_msg("cut %u: the log holds neither what it did nor what it should", cuts);
    uint64_t next = is_taken ? after.next : before.next;
    assert_int_equal(write_to(found, JOURNAL_APPEND, next, 3, 99), OK);
    journal_close(found);
    assert_int_equal(journal_open(cut_dir, &found, &err), OK);
    uint64_t first, last;
    journal_bounds(found, &first, &last);
    assert_int_equal(last, next + 3);
    journal_close(found);
    cuts++;
    taken += is_taken;
}

/* The call has returned, so the node may have told others: from now on nothing of it may be lost. */
static void acknowledge(void)
{
    before = after;
    power_interrupt();
}

static int write_entries(uint64_t term)
{
    enum journal_kind kind = power_random(8) != 0   ? JOURNAL_APPEND
                             : power_random(4) != 0 ? JOURNAL_TRIM
                                                    : JOURNAL_RESET;
    uint64_t count = after.next - after.first, n = 0, first = after.next;
    if (kind == JOURNAL_APPEND) {
        n = 1 + power_random(40);
        if (count > 0 && power_random(5) == 0)
            first -= power_random((uint32_t)count);
        for (uint64_t i = 0; i < n; i++)
            after.terms[first + i] = term;
        after.next = first + n;
    } else if (kind == JOURNAL_TRIM) {
        after.first = first = after.first + power_random((uint32_t)count + 1);
    } else {
        after.first = after.next = first = after.next + power_random(10);
    }
    return write_to(journal, kind, first, n, term);
}

static int write_some(uint64_t term)
{
    if (power_random(10) == 0)
        journal_tend(journal, true); /* makes the next file ahead of time */
    if (power_random(6) != 0)
        return write_entries(term);
    after.term = term;
    after.vote = power_random(4);
    return journal_set_vote(journal, after.term, after.vote);
}

static void write_and_acknowledge(uint64_t term)
{
    assert_int_equal(write_some(term), OK);
    acknowledge();
}

static void begin_empty(uint32_t seed, void (*on_flush)(void))
{
    assert_int_equal(file_remove_tree(dir, NULL), OK);
    assert_int_equal(file_make_dir(dir, 0700, NULL), OK);
    before = after = (struct log){.first = 1, .next = 1};
    power_seed(seed);
    power_watch(dir, on_flush);
}

static void a_power_failure_takes_a_whole_write_or_nothing_and_never_what_was_flushed(void **state)
{
    (void)state;
    for (uint32_t seed = 1; seed <= 3; seed++) {
        begin_empty(seed, cut);
        assert_int_equal(journal_open(dir, &journal, NULL), OK);
        for (uint64_t term = 1; term <= 80; term++)
            write_and_acknowledge(term);
        journal_close(journal);
    }
    print_message("%u times the power failed; %u times all of the write was there\n", cuts, taken);
    assert_true(cuts > 500 && taken < cuts - cuts / 20);
}

/* What it reads from the page cache may not be on the disk, and yet it will tell others that it has it. */
static void restart(void)
{
    if (journal != NULL)
        journal_close(journal);
    has_restarted = true;
    assert_int_equal(journal_open(dir, &journal, NULL), OK);
    if (!is_as(journal, &after))
        after = before;
    assert_true(is_as(journal, &after));
    acknowledge();
}

/* More often while the log is being created: then several names are unflushed at once, and a copy costs little. */
static void cut_once_restarted(void)
{
    for (int n = after.next == 1 ? 5 : 1; has_restarted && n > 0; n--)
        cut();
}

static void what_a_start_finds_after_any_failed_flush_survives_a_power_failure(void **state)
{
    (void)state;
    for (unsigned nth = 1; nth <= 40; nth++) {
        uint64_t term = 1;
        begin_empty(1, cut_once_restarted);
        has_restarted = false;
        journal = NULL;
        (void)power_fail_flush(nth);
        if (journal_open(dir, &journal, NULL) == OK)
            while (term < 60 && write_some(term++) == OK)
                before = after;
        assert_false(power_fail_flush(0));
        restart();
        for (int i = 0; i < 3; i++)
            write_and_acknowledge(term++);
        journal_close(journal);
    }
}

static void put_record(MDB_txn *txn, uint64_t index, struct buf *value)
{
    MDB_dbi dbi;
    uint64_t key = htobe64(index);
    assert_int_equal(mdb_dbi_open(txn, NULL, 0, &dbi), 0);
    assert_int_equal(mdb_put(txn, dbi, &(MDB_val){sizeof key, &key}, &(MDB_val){value->len, value->data}, 0), 0);
    buf_close(value);
}

/* Returns the entry's checksum. */
static uint64_t put_entry(MDB_txn *txn, uint64_t index, uint64_t previous)
{
    struct buf value = BUF_INIT;
    struct entry *entry = make_entry(index, after.terms[index]);
    EVP_MAC_CTX *sums = checksum_new();
    uint64_t sum = journal_lmdb_sum(sums, previous, index, entry->term, entry->type, entry->data, entry->len);
    buf_put_u64(&value, previous);
    buf_put_u64(&value, sum);
    buf_put_u64(&value, entry->term);
    buf_put_u8(&value, entry->type);
    buf_put(&value, entry->data, entry->len);
    put_record(txn, index, &value);
    EVP_MAC_CTX_free(sums);
    entry_unref(entry);
    return sum;
}

static void put_log(MDB_txn *txn)
{
    struct buf head = BUF_INIT;
    uint64_t sum = 0;
    for (uint64_t index = after.first; index < after.next; index++)
        sum = put_entry(txn, index, sum);
    buf_put_u64(&head, mdb_txn_id(txn));
    buf_put_u64(&head, after.first);
    buf_put_u64(&head, after.next);
    buf_put_u64(&head, sum);
    put_record(txn, 0, &head);
}

/* Replaces the log by the same one as version 2.0.0 kept it (journal_lmdb.h). */
static void rewrite_as_lmdb(void)
{
    char log_dir[80];
    MDB_env *env;
    MDB_txn *txn;
    snprintf(log_dir, sizeof log_dir, "%s/log", dir);
    assert_int_equal(file_remove_tree(log_dir, NULL), OK);
    assert_int_equal(file_make_dir(log_dir, 0700, NULL), OK);
    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_open(env, log_dir, MDB_NOLOCK, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, 0, &txn), 0);
    put_log(txn);
    assert_int_equal(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
}

static void a_power_failure_while_the_log_of_the_first_release_is_converted_leaves_it_whole(void **state)
{
    (void)state;
    unsigned cuts_before = cuts;
    begin_empty(1, NULL);
    assert_int_equal(journal_open(dir, &journal, NULL), OK);
    for (uint64_t term = 1; term <= 20; term++)
        write_and_acknowledge(term);
    for (uint64_t term = 21; term <= 24; term++) {
        journal_close(journal);
        power_watch(NULL, NULL);
        rewrite_as_lmdb();
        power_watch(dir, cut);
        assert_int_equal(journal_open(dir, &journal, NULL), OK);
        write_and_acknowledge(term);
    }
    journal_close(journal);
    assert_true(cuts > cuts_before + 20);
}

static int set_up(void **state)
{
    (void)state;
    log_set_level(LOG_ERROR);
    setenv("COFFER_FAILPOINTS", "raft.small_files=error", 0); /* so that they are used again and again */
    strcpy(dir, "/tmp/coffer-power-XXXXXX");
    assert_non_null(mkdtemp(dir));
    snprintf(cut_dir, sizeof cut_dir, "%s.cut", dir);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    power_watch(NULL, NULL);
    file_remove_tree(dir, NULL);
    return file_remove_tree(cut_dir, NULL);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        {"a power failure takes a whole write or nothing, and never what was flushed",
         a_power_failure_takes_a_whole_write_or_nothing_and_never_what_was_flushed, set_up, tear_down, NULL},
        {"what a start finds after any failed flush survives a power failure",
         what_a_start_finds_after_any_failed_flush_survives_a_power_failure, set_up, tear_down, NULL},
        {"a power failure while the log of the first release is converted leaves it whole",
         a_power_failure_while_the_log_of_the_first_release_is_converted_leaves_it_whole, set_up, tear_down, NULL},
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
