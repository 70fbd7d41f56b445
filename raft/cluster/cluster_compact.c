/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_compact.c — when the state's file is written anew (storage/state/compact.h). Each node does it for itself,
 * whoever leads: when the file takes much more than what is live in it, and the disk has room for both.
 */
#include "base/failpoint.h"
#include "base/log.h"
#include "raft/cluster/cluster_private.h"
#include "storage/state/compact.h"

#define START_MS   3000 /* until then a node that starts has better things to do: to be elected, and to serve */
#define CHECK_MS   10000
#define ROOM_MS    600000 /* after there was no room for it, or it could not be read */
#define REST_TIMES 20 /* so much longer than it took it rests: a twentieth of a core, when all is changed for ever */
#define SIZE_MIN   (UINT64_C(32) << 20)
#define FACTOR     1.9 /* random names alone make it 1.8; full pages, 1.2 */
#define AT_REST    1.4 /* where nothing is added; otherwise full pages would soon be split again */

static bool is_wasteful(struct cluster *cluster, const struct store_stats *stats)
{
    const struct cluster_compacting *compacting = &cluster->compacting;
    const struct store_stats *last = &compacting->last;
    bool is_at_rest =
        stats->bytes_file == last->bytes_file && stats->records <= last->records && !cluster_move_has_much(cluster);
    double factor = is_at_rest ? AT_REST : FACTOR;
    return stats->bytes_file >= SIZE_MIN &&
           (double)stats->bytes_file > factor * compacting->mean * (double)stats->records;
}

/* For tests of what may go wrong while it happens: at each look at the disk. */
static bool is_forced(void)
{
    return failpoint("store.compact_always");
}

static bool is_open(void *arg)
{
    struct cluster *cluster = arg;
    if (cluster_now() >= cluster->compacting.looked + CLUSTER_DISK_MS) {
        cluster->compacting.looked = cluster_now();
        cluster_disk_check(cluster);
    }
    return worker_is_open(&cluster->watcher);
}

/* Not where the disk is all but full: what it would need is kept for handing over and for what frees room. */
static bool goes_on(void *arg)
{
    return is_open(arg) && !cluster_is_damaged(arg) && cluster_room(arg) != CLUSTER_ROOM_SCARCE;
}

/* What of a large file was not checked at the start. The loop sees to damage. */
static bool check_rest(struct cluster *cluster)
{
    const struct store_patience patience = {is_open, cluster};
    struct store *store = cluster->options.store;
    return !store_is_damaged(store) && store_check_rest(store, &patience, NULL) == OK;
}

/* Why nothing came of it; ending is a reason of its own. */
static void tell_failure(struct cluster *cluster, const struct err *err)
{
    if (worker_is_open(&cluster->watcher))
        log_info("raft", "the state file was not rewritten: %s",
                 cluster_room(cluster) == CLUSTER_ROOM_SCARCE ? "the disk is almost full" : err_text(err));
}

static void compact(struct cluster *cluster, uint64_t before)
{
    struct store *store = cluster->options.store;
    const struct store_patience patience = {goes_on, cluster};
    struct store_stats stats;
    struct err err = {0};
    uint64_t began = cluster_now();
    int rc = store_compact(store, &patience, &err);
    uint64_t took = cluster_now() - began;
    cluster->compacting.next = is_forced() ? 0 : cluster_now() + REST_TIMES * took + CHECK_MS;
    if (rc != OK)
        tell_failure(cluster, &err);
    else if (store_stats(store, &stats) == OK)
        log_info("raft", "the state file was rewritten in %llu ms: it took %llu MiB and now takes %llu MiB",
                 (unsigned long long)took, (unsigned long long)before >> 20,
                 (unsigned long long)stats.bytes_file >> 20);
}

/* How long a record is does not change fast: so only who seems wasteful is measured, which reads all of the state. */
static bool measure(struct cluster *cluster, const struct store_stats *stats, uint64_t *ret_live)
{
    const struct store_patience patience = {goes_on, cluster};
    struct err err = {0};
    if (store_measure(cluster->options.store, &patience, ret_live, &err) != OK) {
        cluster->compacting.next = cluster_now() + ROOM_MS;
        tell_failure(cluster, &err);
        return false;
    }
    cluster->compacting.mean = stats->records > 0 ? (double)*ret_live / (double)stats->records : 0;
    return is_forced() || is_wasteful(cluster, stats);
}

/* Not while a peer is sent the state, which keeps the file as it is: both would be slow, and take room. */
void cluster_compact_watch(struct cluster *cluster)
{
    struct cluster_compacting *compacting = &cluster->compacting;
    struct store_stats stats;
    uint64_t live;
    store_close_former(cluster->options.store);
    if (compacting->next == 0)
        compacting->next = cluster_now() + (is_forced() ? 0 : START_MS);
    if (cluster_now() < compacting->next || !check_rest(cluster) || atomic_load(&cluster->captures) > 0 ||
        cluster_room(cluster) == CLUSTER_ROOM_SCARCE)
        return;
    compacting->next = cluster_now() + CHECK_MS;
    if (store_stats(cluster->options.store, &stats) != OK)
        return;
    bool is_due = (is_forced() || is_wasteful(cluster, &stats)) && measure(cluster, &stats, &live);
    compacting->last = stats;
    if (!is_due)
        return;
    if (cluster_disk_has(cluster, live + live / 4)) {
        compact(cluster, stats.bytes_file);
        return;
    }
    compacting->next = cluster_now() + ROOM_MS;
    log_warn("raft",
             "the state file takes %llu MiB for %llu MiB of records. There is not enough disk space to rewrite it",
             (unsigned long long)stats.bytes_file >> 20, (unsigned long long)live >> 20);
}
