/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit.h — the committer: turns the batches of many requests into entries of the log.
 *
 * The batches that come while an entry is in flight become the next; where the other nodes are far away, that one is
 * sent without waiting for the first. Each batch is checked against everything committed since its snapshot, and
 * against those in flight and before it in the same entry; one that does not hold any more comes back with ERR_CONFLICT
 * and its request runs again. When more waits than an entry should have, clients are served in turn.
 */
#ifndef COFFER_CORE_COMMIT_H
#define COFFER_CORE_COMMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct commit;
struct cluster;
struct batch;
struct store;

struct metrics;

/* Decides whether there is room for a batch. Called by whichever thread commits, one at a time. */
struct commit_admission {
    bool (*admit)(void *ctx, const struct batch *batch);     /* counts it; false: it comes back with ERR_CONFLICT */
    void (*take_back)(void *ctx, const struct batch *batch); /* an admitted batch was not committed */
    void (*recount)(void *ctx);                              /* the outcome of admitted batches is unknown */
    void *ctx;
};

/* metrics: where batches and entries are counted; borrowed. */
struct commit *commit_start(struct cluster *cluster, struct store *store, struct metrics *metrics,
                            struct commit_admission admission);
/* Ends what waits and what still comes with ERR_NOTLEADER. The cluster may be closed then, which ends the entries in
 * flight. */
void commit_halt(struct commit *commit);
/*
 * While the state is replaced as a whole: waits until no entry is in flight, and makes none. What comes meanwhile waits
 * and, having read the state before, conflicts when it goes on.
 */
void commit_pause(struct commit *commit);
void commit_resume(struct commit *commit);
/* After a pause in which the state was only looked at: everything goes on as if there had been none. */
void commit_go_on(struct commit *commit);
/* All batches of this epoch fail with ERR_UNSUPPORTED: a secondary site changes none of the copied records. */
void commit_forbid(struct commit *commit, uint64_t epoch);
/* After the cluster was closed, when nothing can come any more: joins the thread and frees. NULL is fine for both. */
void commit_stop(struct commit *commit);

typedef void commit_cb(void *arg, int rc);
/*
 * Takes over the batch. client: whose it is (turns_client()), or NULL for the node's own. cb is called once, from any
 * thread, perhaps before this returns, and must only queue: OK when it is durable and applied; ERR_CONFLICT;
 * ERR_NOTLEADER, ERR_NOSPACE (did not happen); ERR_UNAVAILABLE (may have).
 */
void commit_submit(struct commit *commit, uint64_t epoch, const char *client, struct batch *batch, commit_cb *cb,
                   void *arg);
/* The same of the node's own, waiting. */
int commit_wait(struct commit *commit, uint64_t epoch, struct batch *batch) MUST_CHECK;
/*
 * Likewise, for a write that no client waits for. Each entry costs every node a flush, so the batch is held for a few
 * milliseconds to share one: with the next batch that is not deferred, or with several that are.
 */
int commit_wait_deferred(struct commit *commit, uint64_t epoch, struct batch *batch) MUST_CHECK;

#endif
