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
