/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds a member whose address has changed. Normally the member connects to this node and announces its new address. It
 * cannot if this node has moved too. This node then dials a hint: an address reported by a peer that is connected to
 * the member, or by a retry_join server.
 *
 * A hint need not be trusted: the node at that address must have the member's key, and only the address in the member's
 * own status is stored.
 *
 * FRAME_ADDRESS_WANTED: node id block. FRAME_ADDRESS: node id block ‖ cluster address block.
 */
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "raft/cluster/cluster_private.h"

#define HINT_MS 10000

const char *cluster_address_of(const struct cluster_peer *peer)
{
    if (peer->adding != NULL)
        return peer->adding->addr;
    return peer->hint[0] != '\0' ? peer->hint : peer->addr;
}

static bool is_linked(const struct cluster *cluster, const struct cluster_peer *peer)
{
    return cluster->net != NULL && net_link_up(cluster->net, peer->node_id);
}

/* A member that has connected to this node is not missing, because it announces its own address. */
static bool is_missing(const struct cluster *cluster, const struct cluster_peer *peer)
{
    return peer->is_member && cluster->net != NULL && !is_linked(cluster, peer) &&
           net_key_from(cluster->net, peer->node_id) == NULL;
}

static void take_hint(struct cluster *cluster, const struct member *hint)
{
    struct cluster_peer *peer = cluster_peer_by_node(cluster, hint->node_id);
    if (peer == NULL || !is_missing(cluster, peer) || strcmp(cluster_address_of(peer), hint->cluster_addr) == 0)
        return;
    log_info("raft", "looking for node %s at %s", hint->node_id, hint->cluster_addr);
    memcpy(peer->hint, hint->cluster_addr, sizeof peer->hint);
    peer->hint_until = cluster_now() + HINT_MS;
    cluster_peers_dial(cluster);
}

/* ---- From peers ---- */

static void ask_peers(struct cluster *cluster, const char *node_id)
{
    struct buf frame = BUF_INIT;
    buf_put_block(&frame, node_id, strlen(node_id));
    for (unsigned i = 0; i < cluster->n_peers; i++)
        if (cluster->peers[i].is_member && cluster->peers[i].id != 0)
            cluster_frame_send(cluster, cluster->peers[i].id, FRAME_ADDRESS_WANTED, frame.data, frame.len);
    buf_close(&frame);
}

void cluster_address_tick(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->n_peers; i++) {
        struct cluster_peer *peer = &cluster->peers[i];
        if (!is_missing(cluster, peer))
            continue;
        if (cluster_now() >= peer->hint_until)
            peer->hint[0] = '\0';
        ask_peers(cluster, peer->node_id);
    }
    cluster_peers_dial(cluster); /* a hint or a join may have ended */
}

void cluster_address_asked(struct cluster *cluster, uint64_t from, struct reader *reader)
{
    char node_id[CLUSTER_NODE_ID_MAX];
    if (!cluster_frame_text(reader, node_id, sizeof node_id))
        return;
    const struct cluster_peer *peer = cluster_peer_by_node(cluster, node_id);
    if (peer == NULL || !is_linked(cluster, peer))
        return;
    struct buf frame = BUF_INIT;
    buf_put_block(&frame, node_id, strlen(node_id));
    buf_put_block(&frame, peer->addr, strlen(peer->addr));
    cluster_frame_send(cluster, from, FRAME_ADDRESS, frame.data, frame.len);
    buf_close(&frame);
}

void cluster_address_answered(struct cluster *cluster, uint64_t from, struct reader *reader)
{
    char node_id[CLUSTER_NODE_ID_MAX], addr[CLUSTER_ADDR_MAX];
    struct member hint;
    (void)from;
    if (cluster_frame_text(reader, node_id, sizeof node_id) && cluster_frame_text(reader, addr, sizeof addr) &&
        member_make(node_id, addr, false, &hint, NULL) == OK)
        take_hint(cluster, &hint);
}

/* ---- From other threads ---- */

struct hint_task {
    struct task task;
    struct member hint;
};

static void run_hint(struct cluster *cluster, struct task *task)
{
    if (cluster->driver != NULL)
        take_hint(cluster, &((struct hint_task *)task)->hint);
    free(task);
}

void cluster_hint_address(struct cluster *cluster, const char *node_id, const char *cluster_addr)
{
    struct member hint;
    if (member_make(node_id, cluster_addr, false, &hint, NULL) != OK)
        return;
    struct hint_task *task = must_have(malloc(sizeof *task));
    *task = (struct hint_task){.task.run = run_hint, .hint = hint};
    cluster_post(cluster, &task->task);
}
