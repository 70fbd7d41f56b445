/* SPDX-License-Identifier: Apache-2.0 */
/* The committer over a real store; the cluster, and the quotas of leases, are those below. */
#include "core/commit/commit.h"

#include <stdatomic.h>
#include <unistd.h>

#include "base/format.h"
#include "core/commit/commit_private.h"
#include "core/context/metrics.h"
#include "raft/cluster.h"
#include "storage/txn/batch_private.h"

#include "../../storage/fixture.h" /* after engine.h: cmocka makes a macro of fail */

#define EPOCH    1
#define LARGE_US 100000

static struct fixture *fixture;
static struct metrics metrics;

/* ---- A cluster of one, which commits at once, and may then say that it does not know ---- */

static int answer;
static atomic_int n_large;      /* entries, each of which takes LARGE_US */
static atomic_bool holds_large; /* and does not end while this is set */
static atomic_llong stopped_us; /* the committer's clock stands at this time; 0: it runs */

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names for --wrap */
int64_t __real_clock_steady_us(void);
int64_t __wrap_clock_steady_us(void);

int64_t __wrap_clock_steady_us(void)
{
    return stopped_us != 0 ? stopped_us : __real_clock_steady_us();
}
/* NOLINTEND(bugprone-reserved-identifier) */

uint8_t cluster_format(struct cluster *cluster)
{
    (void)cluster;
    return FORMAT_OLDEST_PEER;
}

int64_t cluster_time_ns(struct cluster *cluster)
{
    (void)cluster;
    return 1700000000000000000;
}

void cluster_status(struct cluster *cluster, struct cluster_status *ret)
{
    (void)cluster;
    *ret = (struct cluster_status){.epoch = EPOCH};
}

static uint64_t apply(const void *entry, size_t len)
{
    struct store_position position;
    store_position(fixture->store, &position, NULL);
    struct store_entry applied = {position.index + 1, EPOCH, STORE_ENTRY_BATCH, entry, len};
    assert_int_equal(store_apply(fixture->store, &applied, 1, NULL), OK);
    return applied.index;
}

/* While the others are far away, entries stay in flight until the test says what became of them. */
static bool is_far;
static struct {
    struct buf entry;
    cluster_submit_cb *cb;
    void *arg;
} sent[16];
static atomic_int n_sent;

void cluster_submit(struct cluster *cluster, uint64_t epoch, const void *entry, size_t len, cluster_submit_cb *cb,
                    void *arg)
{
    (void)cluster;
    (void)epoch;
    if (is_far) {
        buf_put(&sent[n_sent].entry, entry, len);
        sent[n_sent].cb = cb;
        sent[n_sent].arg = arg;
        n_sent++;
        return;
    }
    if (len > 100000) {
        n_large++;
        while (holds_large)
            usleep(100);
        if (stopped_us != 0)
            stopped_us += LARGE_US;
    }
    cb(arg, answer, apply(entry, len));
}

static void end_entry(int number, int rc)
{
    uint64_t index = rc == OK ? apply(sent[number].entry.data, sent[number].entry.len) : 0;
    buf_close(&sent[number].entry);
    sent[number].cb(sent[number].arg, rc, index);
}

/* ---- Quotas that let everything in ---- */

static int n_counted, n_recounts;

static bool admit(void *ctx, const struct batch *batch)
{
    (void)ctx;
    (void)batch;
    n_counted++;
    return true;
}

static void take_back(void *ctx, const struct batch *batch)
{
    (void)ctx;
    (void)batch;
    n_counted--;
}

static void recount(void *ctx)
{
    (void)ctx;
    n_recounts++;
}

/* ---- The tests ---- */

static int setup(void **state)
{
    int rc = fixture_setup(state);
    fixture = *state;
    is_far = false;
    n_sent = 0;
    stopped_us = 0;
    alarm(60); /* what is never answered ends the test */
    return rc;
}

static struct commit *start(void)
{
    const struct commit_admission admission = {.admit = admit, .take_back = take_back, .recount = recount};
    return commit_start(NULL, fixture->store, &metrics, admission);
}

/* What puts a text at a path, having read what was there. */
static struct batch *change(const char *path, const char *text)
{
    struct txn *txn = begin(fixture);
    struct batch *batch;
    (void)text_at(txn, path);
    put(txn, path, text);
    assert_int_equal(txn_seal(txn, &batch, NULL), OK);
    txn_free(txn);
    return batch;
}

static void test_commits(void **state)
{
    (void)state;
    struct commit *commit = start();
    struct batch *late = change("a/b", "late");
    assert_int_equal(commit_wait(commit, EPOCH, change("a/b", "1")), OK);
    assert_int_equal(commit_wait(commit, EPOCH, late), ERR_CONFLICT);
    assert_int_equal(commit_wait(commit, EPOCH - 1, change("a/b", "2")), ERR_NOTLEADER);
    commit_stop(commit);
    struct txn *txn = begin(fixture);
    assert_string_equal(text_at(txn, "a/b"), "1");
    txn_free(txn);
}

static void test_halted(void **state)
{
    (void)state;
    struct commit *commit = start();
    commit_halt(commit);
    usleep(100000); /* there is nothing left to do for it */
    assert_int_equal(commit_wait(commit, EPOCH, change("a/b", "1")), ERR_NOTLEADER);
    commit_stop(commit);
}

static void test_uncertain(void **state)
{
    (void)state;
    struct commit *commit = start();
    n_counted = n_recounts = 0;
    answer = ERR_UNAVAILABLE;
    assert_int_equal(commit_wait(commit, EPOCH, change("a/b", "1")), ERR_UNAVAILABLE);
    answer = OK;
    assert_int_equal(n_counted, 0);
    assert_int_equal(commit_wait(commit, EPOCH, change("a/b", "2")), ERR_CONFLICT);
    assert_int_equal(n_recounts, 1);
    assert_int_equal(commit_wait(commit, EPOCH, change("a/b", "2")), OK);
    assert_int_equal(n_recounts, 1);
    commit_stop(commit);
}

struct result {
    int rc;
    atomic_bool is_there;
};

static void take_result(void *arg, int rc)
{
    struct result *result = arg;
    result->rc = rc;
    result->is_there = true;
}

/* Both are in one group, and their snapshots are of an entry of which the store does not say yet that it is applied. */
static void test_newer_than_the_store_says(void **state)
{
    (void)state;
    struct commit *commit = start();
    struct batch *batches[] = {change("a/b", "1"), change("a/b", "2")};
    struct result results[2] = {0};
    commit_pause(commit);
    for (int i = 0; i < 2; i++) {
        batches[i]->index++;
        commit_submit(commit, EPOCH, NULL, batches[i], take_result, &results[i]);
    }
    commit_go_on(commit);
    while (!results[0].is_there || !results[1].is_there)
        usleep(1000);
    assert_int_equal(results[0].rc, OK);
    assert_int_equal(results[1].rc, ERR_CONFLICT);
    commit_stop(commit);
}

static atomic_int n_results;

static void take_place(void *arg, int rc)
{
    assert_int_equal(rc, OK);
    *(atomic_int *)arg = ++n_results;
}

static void test_turns(void **state)
{
    (void)state;
    static char large[600001], path[16];
    struct commit *commit = start();
    atomic_int hers[4] = {0}, his = 0;
    memset(large, 'x', sizeof large - 1);
    commit_pause(commit);
    for (int i = 0; i < 4; i++) {
        snprintf(path, sizeof path, "large%d/a", i);
        commit_submit(commit, EPOCH, "she", change(path, large), take_place, &hers[i]);
    }
    commit_submit(commit, EPOCH, "he", change("small/a", "1"), take_place, &his);
    commit_go_on(commit);
    while (n_results < 5)
        usleep(1000);
    assert_int_equal(his, 2);
    commit_stop(commit);
}

static void test_large(void **state)
{
    (void)state;
    static char large[600001]; /* there is no room for two in an entry */
    struct commit *commit = start();
    atomic_int hers[2] = {0}, his = 0;
    memset(large, 'x', sizeof large - 1);
    n_results = n_large = 0;
    stopped_us = __real_clock_steady_us();
    holds_large = true;
    for (int i = 0; i < 2; i++)
        commit_submit(commit, EPOCH, "she", change(i == 0 ? "large0/a" : "large1/a", large), take_place, &hers[i]);
    while (n_large == 0)
        usleep(100);
    for (int i = 0; i < 3; i++) {
        his = 0;
        commit_submit(commit, EPOCH, "he", change("small/a", "1"), take_place, &his);
        holds_large = false;
        while (his == 0)
            usleep(100);
    }
    assert_int_equal(his, 4);
    stopped_us += LARGE_US;
    while (n_results < 5)
        usleep(1000);
    commit_stop(commit);
}

/* ---- Deferred batches, while the clock stands ---- */

#define DEFERRED_MAX      8
#define DEFERRED_WAITS_US 10000

struct deferred {
    struct commit *commit;
    struct batch *batch;
    pthread_t thread;
    int rc;
};

static void *wait_deferred(void *arg)
{
    struct deferred *deferred = arg;
    deferred->rc = commit_wait_deferred(deferred->commit, EPOCH, deferred->batch);
    return NULL;
}

static struct commit *start_with_stopped_clock(void)
{
    stopped_us = __real_clock_steady_us();
    metrics = (struct metrics){0};
    return start();
}

static void defer(struct commit *commit, int number, struct deferred *ret)
{
    char path[32];
    snprintf(path, sizeof path, "deferred%d/a", number);
    *ret = (struct deferred){.commit = commit, .batch = change(path, "1")};
    assert_int_equal(pthread_create(&ret->thread, NULL, wait_deferred, ret), 0);
}

static void assert_held(int n)
{
    while (metrics.commit_waiting < n && metrics.commit_entries == 0)
        usleep(100);
    usleep(2 * DEFERRED_WAITS_US);
    assert_int_equal(metrics.commit_entries, 0);
}

static int outcome_of(struct deferred *deferred)
{
    assert_int_equal(pthread_join(deferred->thread, NULL), 0);
    return deferred->rc;
}

static void test_deferred_alone(void **state)
{
    (void)state;
    struct commit *commit = start_with_stopped_clock();
    struct deferred first, second;
    defer(commit, 0, &first);
    assert_held(1);
    stopped_us += DEFERRED_WAITS_US - 1;
    defer(commit, 1, &second);
    assert_held(2);
    stopped_us += 1;
    assert_int_equal(outcome_of(&first), OK);
    assert_int_equal(outcome_of(&second), OK);
    commit_stop(commit);
}

static void test_deferred_with_other(void **state)
{
    (void)state;
    struct commit *commit = start_with_stopped_clock();
    struct deferred deferred;
    defer(commit, 0, &deferred);
    assert_held(1);
    assert_int_equal(commit_wait(commit, EPOCH, change("a/b", "1")), OK);
    assert_int_equal(outcome_of(&deferred), OK);
    assert_int_equal(metrics.commit_entries, 1);
    commit_stop(commit);
}

static void test_deferred_many(void **state)
{
    (void)state;
    struct commit *commit = start_with_stopped_clock();
    struct deferred all[DEFERRED_MAX];
    for (int i = 0; i < DEFERRED_MAX; i++) {
        assert_held(i);
        defer(commit, i, &all[i]);
    }
    for (int i = 0; i < DEFERRED_MAX; i++)
        assert_int_equal(outcome_of(&all[i]), OK);
    assert_int_equal(metrics.commit_entries, 1);
    commit_stop(commit);
}

static void test_deferred_halted(void **state)
{
    (void)state;
    struct commit *commit = start_with_stopped_clock();
    struct deferred deferred;
    defer(commit, 0, &deferred);
    assert_held(1);
    commit_halt(commit);
    assert_int_equal(outcome_of(&deferred), ERR_NOTLEADER);
    commit_stop(commit);
}

/* ---- With the others far away ---- */

#define WAY_US 20000

static void wait_sent(int n)
{
    while (n_sent < n)
        usleep(100);
}

static int result_of(struct result *result)
{
    while (!result->is_there)
        usleep(100);
    return result->rc;
}

/* Entry 0 has taken its time, and entry 1, which changes a/b, is in flight. */
static struct commit *start_far(struct result *first)
{
    struct commit *commit = start();
    struct result before = {0};
    is_far = true;
    commit_submit(commit, EPOCH, NULL, change("a/b", "0"), take_result, &before);
    wait_sent(1);
    usleep(WAY_US);
    end_entry(0, OK);
    assert_int_equal(result_of(&before), OK);
    commit_submit(commit, EPOCH, NULL, change("a/b", "1"), take_result, first);
    wait_sent(2);
    return commit;
}

static void test_second_in_flight(void **state)
{
    (void)state;
    struct result first = {0}, second = {0};
    struct commit *commit = start_far(&first);
    commit_submit(commit, EPOCH, NULL, change("c/d", "2"), take_result, &second);
    wait_sent(3);
    assert_false(first.is_there);
    end_entry(1, OK);
    assert_int_equal(result_of(&first), OK);
    assert_false(second.is_there);
    end_entry(2, OK);
    assert_int_equal(result_of(&second), OK);
    commit_stop(commit);
}

/* Its snapshot may be newer than the flight's, by entries of other kinds. */
static void test_outrun(void **state)
{
    (void)state;
    struct result first = {0}, rival = {0}, other = {0};
    struct commit *commit = start_far(&first);
    struct batch *late = change("a/b", "late");
    late->index += 5;
    commit_submit(commit, EPOCH, NULL, late, take_result, &rival);
    commit_submit(commit, EPOCH, NULL, change("c/d", "2"), take_result, &other);
    wait_sent(3);
    assert_false(rival.is_there);
    end_entry(1, OK);
    assert_int_equal(result_of(&rival), ERR_CONFLICT);
    end_entry(2, OK);
    assert_int_equal(result_of(&other), OK);
    commit_stop(commit);
    struct txn *txn = begin(fixture);
    assert_string_equal(text_at(txn, "a/b"), "1");
    txn_free(txn);
}

static void test_uncertain_in_flight(void **state)
{
    (void)state;
    struct result first = {0}, second = {0}, third = {0};
    struct commit *commit = start_far(&first);
    commit_submit(commit, EPOCH, NULL, change("c/d", "2"), take_result, &second);
    wait_sent(3);
    end_entry(1, ERR_UNAVAILABLE);
    assert_int_equal(result_of(&first), ERR_UNAVAILABLE);
    commit_submit(commit, EPOCH, NULL, change("a/b", "3"), take_result, &third);
    usleep(2 * WAY_US);
    assert_int_equal(n_sent, 3);
    end_entry(2, OK);
    assert_int_equal(result_of(&second), OK);
    wait_sent(4);
    end_entry(3, OK);
    assert_int_equal(result_of(&third), ERR_CONFLICT);
    commit_stop(commit);
}

static void test_halted_in_flight(void **state)
{
    (void)state;
    struct result first = {0}, rival = {0}, second = {0};
    struct commit *commit = start_far(&first);
    commit_submit(commit, EPOCH, NULL, change("a/b", "late"), take_result, &rival);
    commit_submit(commit, EPOCH, NULL, change("c/d", "2"), take_result, &second);
    wait_sent(3);
    commit_halt(commit);
    assert_int_equal(result_of(&first), ERR_UNAVAILABLE);
    assert_int_equal(result_of(&rival), ERR_CONFLICT);
    assert_int_equal(result_of(&second), ERR_UNAVAILABLE);
    end_entry(1, ERR_UNAVAILABLE);
    end_entry(2, ERR_UNAVAILABLE);
    commit_stop(commit);
}

static void test_pace(void **state)
{
    (void)state;
    struct commit_pace near = {0}, far = {0};
    assert_true(commit_pace_next(&near, 1, 0) == COMMIT_NEVER);
    commit_pace_note(&near, 0, 600);
    commit_pace_note(&near, 1000, 51000); /* under load */
    assert_true(commit_pace_next(&near, 1, 0) == COMMIT_NEVER);
    commit_pace_note(&far, 0, 16000);
    assert_int_equal(commit_pace_next(&far, 7, 100000), 102000);
    assert_true(commit_pace_next(&far, 8, 100000) == COMMIT_NEVER);
    for (int64_t at_us = 0; at_us < 30000000; at_us += 1000000) /* the near node is gone */
        commit_pace_note(&near, at_us, at_us + 16000);
    assert_int_equal(commit_pace_next(&near, 1, 100000), 102000);
}

#define TEST(name, function)                                                                                           \
    {                                                                                                                  \
        name, function, setup, fixture_teardown, NULL                                                                  \
    }

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST("a batch is committed if what it read still holds, in the epoch it belongs to", test_commits),
        TEST("of two that change what both have read, one has to begin anew, however new their snapshots are",
             test_newer_than_the_store_says),
        TEST("who has little to write does not wait for all that another one writes", test_turns),
        TEST("after a large write others have the log to themselves for a while", test_large),
        TEST("who comes when nothing is committed any more has an answer", test_halted),
        TEST("after an entry of which nobody knows what became, leases are counted anew", test_uncertain),
        TEST("deferred batches are committed when the first has waited its time, and not before", test_deferred_alone),
        TEST("another write does not wait for a deferred batch, and shares its entry", test_deferred_with_other),
        TEST("eight deferred batches make one entry without further waiting", test_deferred_many),
        TEST("when the node stops, a deferred batch has an answer", test_deferred_halted),
        TEST("where the others are far away, an entry is sent while the one before is in flight",
             test_second_in_flight),
        TEST("who has read what an entry in flight changes begins anew, as soon as that one is applied", test_outrun),
        TEST("after an entry of which nobody knows what became, none is sent until all have landed",
             test_uncertain_in_flight),
        TEST("when the node stops, all who wait for entries in flight have an answer", test_halted_in_flight),
        TEST("distance lets more entries be in flight, and load does not", test_pace),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
