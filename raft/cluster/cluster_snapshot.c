/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Snapshots: out as a view of the store, in as an import beside it, one at a time. Header: from u64 ‖ to u64 ‖
 * message.h; or, for a repair (cluster_repair.c), from u64 ‖ to u64 ‖ SNAPSHOT_FOR_REPAIR u8 ‖ index u64 ‖ term u64.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/file.h"
#include "base/job.h"
#include "base/log.h"
#include "raft/cluster/cluster_private.h"
#include "raft/driver/message.h"

#define PAUSE_MS     5000 /* doubled with each failure after the first */
#define PAUSE_MAX_MS 300000
#define COMPLAIN_MS  60000
#define SILENT_MS    5000
#define NICENESS     10

/* ---- Whether to send ---- */

/* The copy has full pages, and is no larger than the pages in use here. 0 if that is not known. */
static uint64_t state_size(struct cluster *cluster)
{
    struct store_stats stats;
    struct store_memory memory;
    store_memory(cluster->options.store, &memory);
    return store_stats(cluster->options.store, &stats) == OK ? stats.bytes_used + memory.waiting + memory.moving : 0;
}

static bool has_room(struct cluster *cluster, struct cluster_peer *peer)
{
    uint64_t size = state_size(cluster);
    if (peer->room >= size)
        return true;
    if (cluster_now() >= peer->room_complain_at) {
        peer->room_complain_at = cluster_now() + COMPLAIN_MS;
        log_error("raft", "node %s needs the whole state, which takes %llu MiB, but has disk space for only %llu MiB",
                  peer->node_id, (unsigned long long)(size >> 20) + 1, (unsigned long long)peer->room >> 20);
    }
    return false;
}

/* Also for a moment afterwards: the refusal that asked for a snapshot may be from before the peer installed one. */
static bool is_receiving(const struct cluster_peer *peer)
{
    return peer->is_receiving || (peer->received_at != 0 && cluster_now() < peer->received_at + CLUSTER_STATUS_MS);
}

static bool is_ready_for(struct cluster *cluster, const char *node_id, const struct cluster_capture *capture)
{
    struct cluster_peer *peer = cluster_peer_by_node(cluster, node_id);
    if (peer != NULL && is_receiving(peer) && capture->term != CAPTURE_FOR_REPAIR)
        return false; /* from a former leader */
    return peer == NULL || (cluster_now() >= peer->send_at && has_room(cluster, peer));
}

static void note_outcome(struct cluster_peer *peer, int rc)
{
    peer->failed_sends = rc == OK ? 0 : peer->failed_sends + 1;
    if (peer->failed_sends < 2)
        return;
    uint64_t pause = (uint64_t)backoff_ms(PAUSE_MS, PAUSE_MAX_MS, peer->failed_sends - 1);
    peer->send_at = cluster_now() + pause;
    log_warn("raft", "sending the state to %s has failed %u times. The next attempt is in %llu s", peer->node_id,
             peer->failed_sends, (unsigned long long)pause / 1000);
}

/* ---- Sending ---- */

static void end_capture(struct cluster *cluster, struct cluster_capture *capture, bool is_delivered)
{
    if (cluster->driver != NULL && capture->term != CAPTURE_FOR_REPAIR)
        driver_snapshot_sent(cluster->driver, capture->to, is_delivered);
    if (capture->view != NULL)
        store_view_end(capture->view);
    buf_close(&capture->header);
    free(capture);
    atomic_fetch_sub(&cluster->captures, 1);
}

/* Leading in the term in which it was asked for may have ended while it was captured. */
static bool is_current(struct cluster *cluster, const struct cluster_capture *capture)
{
    struct driver_standing standing;
    driver_standing(cluster->driver, &standing);
    return !cluster_is_damaged(cluster) &&
           (capture->term == CAPTURE_FOR_REPAIR || (standing.leader == cluster->id && standing.term == capture->term));
}

/* Any other node that needs the state is a voter which the cluster lacks until the state has arrived. */
static bool never_votes(struct cluster *cluster, uint64_t id)
{
    const struct raft_server *server = driver_member(cluster->driver, id);
    struct member member;
    return server != NULL && member_parse(server->address, &member) == OK && member.non_voter;
}

void cluster_snapshot_captured(struct cluster *cluster, struct task *task)
{
    struct cluster_capture *capture = (struct cluster_capture *)task;
    const char *node_id = cluster->driver == NULL ? NULL : cluster_node_of(cluster, capture->to);
    capture->can_wait = node_id != NULL && never_votes(cluster, capture->to);
    if (capture->view != NULL && node_id != NULL && is_current(cluster, capture) && cluster->net != NULL &&
        !cluster->net_closing && is_ready_for(cluster, node_id, capture) &&
        net_send_snapshot(cluster->net, node_id, capture->header.data, capture->header.len, capture)) {
        log_info("raft", "sending the state to %s", node_id);
        return;
    }
    end_capture(cluster, capture, false);
}

int cluster_snapshot_write(void *ctx, void *snapshot, int (*emit)(void *arg, const void *chunk, size_t len), void *arg,
                           struct err *err)
{
    (void)ctx;
    const struct cluster_capture *capture = snapshot;
    if (capture->can_wait) {
        setpriority(PRIO_PROCESS, 0, NICENESS); /* of this thread alone, which ends with the transfer */
        file_yield_disk(true);
    }
    return store_export(capture->view, emit, arg, err);
}

void cluster_snapshot_sent(void *ctx, const char *node_id, void *snapshot, int rc)
{
    struct cluster *cluster = ctx;
    struct cluster_capture *capture = snapshot;
    struct cluster_peer *peer = cluster_peer_by_node(cluster, node_id);
    log_info("raft", "the state %s to %s", rc == OK ? "was sent" : "was not sent", node_id);
    if (peer != NULL)
        note_outcome(peer, rc);
    end_capture(cluster, capture, rc == OK);
}

/* ---- Receiving ---- */

struct sink {
    struct task task;
    struct store_import *import;
    uint64_t from;
    char *node_id; /* whose certificate it came by */
    struct buf message;
};

void cluster_import_over(struct cluster *cluster)
{
    pthread_mutex_lock(&cluster->import_lock);
    cluster->importing = false;
    pthread_mutex_unlock(&cluster->import_lock);
}

static bool claim_import(struct cluster *cluster, const char *node_id)
{
    pthread_mutex_lock(&cluster->import_lock);
    bool is_free = !cluster->importing;
    cluster->importing = true;
    if (is_free) {
        cluster->imported = 0;
        snprintf(cluster->importing_from, sizeof cluster->importing_from, "%s", node_id);
    }
    pthread_mutex_unlock(&cluster->import_lock);
    return is_free;
}

bool cluster_is_receiving(struct cluster *cluster, uint64_t *ret_bytes)
{
    pthread_mutex_lock(&cluster->import_lock);
    bool is_receiving = cluster->importing;
    *ret_bytes = cluster->imported;
    pthread_mutex_unlock(&cluster->import_lock);
    return is_receiving;
}

void cluster_snapshot_tick(struct cluster *cluster)
{
    pthread_mutex_lock(&cluster->import_lock);
    const struct cluster_peer *sender =
        cluster->importing ? cluster_peer_by_node(cluster, cluster->importing_from) : NULL;
    pthread_mutex_unlock(&cluster->import_lock);
    if (sender != NULL && cluster_now() >= sender->heard + SILENT_MS && cluster->net != NULL)
        net_keep_snapshots_of(cluster->net, cluster_is_damaged(cluster) ? "" : cluster->status.leader_id);
}

static bool read_repair(struct reader reader, uint64_t *ret_index, uint64_t *ret_term)
{
    bool is_repair = reader_u8(&reader) == SNAPSHOT_FOR_REPAIR;
    *ret_index = reader_u64(&reader);
    *ret_term = reader_u64(&reader);
    return is_repair && reader_done(&reader);
}

/* Whether it is for this node's disk, well formed, and, if it is for a repair, still needed. */
static bool check_header(struct cluster *cluster, const void *header, size_t len, uint64_t *ret_from)
{
    struct message message;
    struct reader reader = reader_of(header, len);
    *ret_from = reader_u64(&reader);
    uint64_t to = reader_u64(&reader), index, term;
    if (reader.failed || to != cluster->id || *ret_from == 0)
        return false;
    if (read_repair(reader, &index, &term))
        return cluster_is_damaged(cluster);
    if (message_decode(reader.at, (size_t)(reader.end - reader.at), &message) != OK)
        return false;
    bool is_good = message.raft.type == RAFT_INSTALL_SNAPSHOT;
    message_close(&message);
    return is_good;
}

/* Not only at the next tick: a leader that is elected before then would send its state too. */
static void announce_import(struct cluster *cluster, struct task *task)
{
    free(task);
    if (cluster->driver != NULL)
        cluster_peers_tell(cluster);
}

int cluster_snapshot_begin(void *ctx, const char *node_id, const void *header, size_t len, void **ret_sink)
{
    struct cluster *cluster = ctx;
    struct err err = {0};
    uint64_t from;
    if (!check_header(cluster, header, len, &from))
        return ERR_CORRUPT;
    if (!claim_import(cluster, node_id))
        return ERR_BUSY;
    struct sink *sink = must_have(calloc(1, sizeof *sink));
    int rc = store_import_begin(cluster->options.store, &sink->import, &err);
    if (rc != OK) {
        log_error("raft", "cannot receive the state from %s: %s", node_id, err_text(&err));
        cluster_import_over(cluster);
        free(sink);
        return rc;
    }
    struct task *announcement = must_have(calloc(1, sizeof *announcement));
    announcement->run = announce_import;
    cluster_post(cluster, announcement);
    log_info("raft", "receiving the state from %s", node_id);
    sink->from = from;
    sink->node_id = must_have(strdup(node_id));
    buf_put(&sink->message, (const char *)header + 16, len - 16);
    *ret_sink = sink;
    return OK;
}

int cluster_snapshot_chunk(void *ctx, void *sink, const void *chunk, size_t len)
{
    struct cluster *cluster = ctx;
    struct err err = {0};
    /* The sender knew how much room there was, but others may have taken it since. */
    int rc = cluster_disk_spare(cluster) < len
                 ? err_set(&err, ERR_NOSPACE, "there is not enough disk space for a second copy of the state")
                 : store_import_chunk(((struct sink *)sink)->import, chunk, len, &err);
    pthread_mutex_lock(&cluster->import_lock);
    cluster->imported += len;
    pthread_mutex_unlock(&cluster->import_lock);
    if (rc != OK)
        log_error("raft", "cannot receive the state from a peer: %s", err_text(&err));
    return rc;
}

static void free_sink(struct sink *sink)
{
    buf_close(&sink->message);
    free(sink->node_id);
    free(sink);
}

/* False: the import is still the sink's. */
static bool hand_on(struct cluster *cluster, struct sink *sink)
{
    uint64_t index, term;
    if (cluster->driver == NULL || !cluster_may_speak_as(cluster, sink->node_id, sink->from))
        return false;
    if (read_repair(reader_of(sink->message.data, sink->message.len), &index, &term))
        return driver_member(cluster->driver, sink->from) != NULL &&
               cluster_repair_take(cluster, sink->import, index, term);
    driver_snapshot_received(cluster->driver, sink->from, sink->message.data, sink->message.len, sink->import);
    return true;
}

static void run_received(struct cluster *cluster, struct task *task)
{
    struct sink *sink = (struct sink *)task;
    if (!hand_on(cluster, sink)) {
        store_import_abort(sink->import);
        cluster_import_over(cluster);
    }
    free_sink(sink);
}

void cluster_snapshot_end(void *ctx, void *arg, int rc)
{
    struct cluster *cluster = ctx;
    struct sink *sink = arg;
    if (rc == OK) {
        sink->task.run = run_received;
        cluster_post(cluster, &sink->task);
        return;
    }
    store_import_abort(sink->import);
    cluster_import_over(cluster);
    free_sink(sink);
}
