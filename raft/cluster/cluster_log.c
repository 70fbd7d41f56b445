/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/log.h"

#include "raft/cluster/cluster_private.h"

struct entry *cluster_log_read(struct cluster *cluster, uint64_t index)
{
    return journal_read(cluster->journal, index);
}

uint64_t cluster_log_term(struct cluster *cluster, uint64_t index)
{
    struct entry_head head;
    return journal_read_head(cluster->journal, index, &head) ? head.term : 0;
}

struct hold_task {
    struct task task;
    uint64_t index, max_bytes;
};

static void run_hold(struct cluster *cluster, struct task *task)
{
    struct hold_task *hold = (struct hold_task *)task;
    if (cluster->driver != NULL)
        driver_hold_log(cluster->driver, hold->index, hold->max_bytes);
    free(hold);
}

void cluster_log_hold(struct cluster *cluster, uint64_t index, uint64_t max_bytes)
{
    struct hold_task *hold = must_have(malloc(sizeof *hold));
    *hold = (struct hold_task){.task.run = run_hold, .index = index, .max_bytes = max_bytes};
    cluster_post(cluster, &hold->task);
}

void cluster_watch_applied(struct cluster *cluster, void (*fn)(void *ctx))
{
    atomic_store(&cluster->on_applied, fn);
}

void cluster_tell_applied(struct cluster *cluster)
{
    void (*fn)(void *ctx) = atomic_load(&cluster->on_applied);
    if (fn != NULL)
        fn(cluster->options.ctx);
}
