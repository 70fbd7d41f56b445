/* SPDX-License-Identifier: Apache-2.0 */
/* Notes are messages between nodes that bypass the Raft log. */
#include <stdlib.h>
#include <string.h>

#include "raft/cluster/cluster_private.h"

struct note_task {
    struct task task;
    char node_id[CLUSTER_NODE_ID_MAX]; /* the recipient, or "" for all members */
    size_t len;
    unsigned char note[];
};

static void run_note(struct cluster *cluster, struct task *task)
{
    struct note_task *note = (struct note_task *)task;
    for (unsigned i = 0; i < cluster->n_peers; i++) {
        const struct cluster_peer *peer = &cluster->peers[i];
        if (peer->is_member && (note->node_id[0] == '\0' || strcmp(note->node_id, peer->node_id) == 0))
            cluster_peer_send(cluster, peer->node_id, FRAME_NOTE, note->note, note->len);
    }
    free(note);
}

void cluster_send_note(struct cluster *cluster, const char *node_id, const void *note, size_t len)
{
    struct note_task *task = must_have(calloc(1, sizeof *task + len));
    task->task.run = run_note;
    task->len = len;
    memcpy(task->note, note, len);
    if (node_id != NULL)
        memcpy(task->node_id, node_id, strnlen(node_id, sizeof task->node_id - 1));
    cluster_post(cluster, &task->task);
}

void cluster_take_note(struct cluster *cluster, const char *node_id, const void *note, size_t len)
{
    const struct cluster_peer *peer = cluster_peer_by_node(cluster, node_id);
    if (cluster->options.on_note != NULL && peer != NULL && peer->is_member && len <= CLUSTER_NOTE_MAX)
        cluster->options.on_note(cluster->options.ctx, node_id, note, len);
}
