/* SPDX-License-Identifier: Apache-2.0 */
/* seal_peers.c — a note is: NOTE_SEALS u8 ‖ SHA-256 of the record that it refers to ‖ set of copies u8. */
#include "core/node/seal/seal_peers.h"

#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json_text.h"
#include "core/node/node_private.h"
#include "core/node/seal/seal_copies.h"

#define NOTE_SEALS 16 /* older versions ignore it, and never report */
#define NOTE_SIZE  (1 + SHA256_DIGEST_LENGTH + 1)
#define VALID_MS   10000

struct report {
    char node_id[CLUSTER_NODE_ID_MAX];
    unsigned char record[SHA256_DIGEST_LENGTH];
    unsigned configured;
    int64_t expires_ms;
};

struct seal_peers {
    atomic_uint refused;   /* the copies that the active node is waiting to drop */
    pthread_mutex_t mutex; /* guards what follows */
    struct report reports[CLUSTER_MEMBERS_MAX];
};

struct seal_peers *seal_peers_new(void)
{
    struct seal_peers *peers = must_have(calloc(1, sizeof *peers));
    pthread_mutex_init(&peers->mutex, NULL);
    return peers;
}

void seal_peers_free(struct seal_peers *peers)
{
    pthread_mutex_destroy(&peers->mutex);
    free(peers);
}

static void hash_record(const json_t *config, unsigned char ret[SHA256_DIGEST_LENGTH])
{
    struct buf text = BUF_INIT;
    json_put(&text, config);
    SHA256(text.data, text.len, ret);
    buf_close(&text);
}

void seal_peers_report(struct core *core, const json_t *config, unsigned configured)
{
    unsigned char note[NOTE_SIZE] = {NOTE_SEALS, [NOTE_SIZE - 1] = (unsigned char)configured};
    hash_record(config, note + 1);
    cluster_send_note(core->cluster, NULL, note, sizeof note);
}

/* The report of this node, or else the oldest one. */
static struct report *find_slot(struct seal_peers *peers, const char *node_id)
{
    struct report *oldest = peers->reports;
    for (struct report *report = peers->reports; report < peers->reports + CLUSTER_MEMBERS_MAX; report++) {
        if (strcmp(report->node_id, node_id) == 0)
            return report;
        if (report->expires_ms < oldest->expires_ms)
            oldest = report;
    }
    return oldest;
}

bool seal_peers_take_note(struct seal_peers *peers, const char *node_id, const void *note, size_t len)
{
    const unsigned char *bytes = note;
    if (len < NOTE_SIZE || bytes[0] != NOTE_SEALS)
        return false;
    struct report report = {.configured = bytes[NOTE_SIZE - 1], .expires_ms = clock_steady_ms() + VALID_MS};
    snprintf(report.node_id, sizeof report.node_id, "%s", node_id);
    memcpy(report.record, bytes + 1, sizeof report.record);
    pthread_mutex_lock(&peers->mutex);
    *find_slot(peers, node_id) = report;
    pthread_mutex_unlock(&peers->mutex);
    return true;
}

/* Why a member stands in the way; NULL if it does not. */
static const char *find_objection(struct seal_peers *peers, const char *node_id, const json_t *config, unsigned dropped,
                                  bool needs_all)
{
    unsigned char record[SHA256_DIGEST_LENGTH];
    hash_record(config, record);
    pthread_mutex_lock(&peers->mutex);
    const struct report report = *find_slot(peers, node_id);
    pthread_mutex_unlock(&peers->mutex);
    if (strcmp(report.node_id, node_id) != 0 || report.expires_ms < clock_steady_ms() ||
        memcmp(report.record, record, sizeof record) != 0)
        return needs_all ? "has not reported its seals: it is down, or runs an older version" : NULL;
    return report.configured & dropped ? "is configured otherwise. Give all nodes the same seals" : NULL;
}

static int refuse(const json_t *config, unsigned dropped, const char *node_id, const char *objection, struct err *err)
{
    struct buf names = BUF_INIT;
    seal_copies_describe(config, dropped, &names);
    err_set(err, ERR_INVALID, "the active node's configuration would remove %s, but node %s %s", buf_str(&names),
            node_id, objection);
    buf_close(&names);
    return ERR_INVALID;
}

int seal_peers_check_drop(struct core *core, const json_t *config, unsigned dropped, bool needs_all, struct err *err)
{
    struct seal_peers *peers = core->node->seal_peers;
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    uint64_t index;
    int rc = OK, n = dropped != 0 ? cluster_members(core->cluster, members, &index) : 0;
    for (int i = 0; i < n && rc == OK; i++) {
        const char *objection = find_objection(peers, members[i].node_id, config, dropped, needs_all);
        if (!members[i].self && objection != NULL)
            rc = refuse(config, dropped, members[i].node_id, objection, err);
    }
    if (needs_all)
        atomic_store(&peers->refused, rc == OK ? 0 : dropped);
    return rc;
}

bool seal_peers_agree_now(struct core *core, const json_t *config)
{
    unsigned refused = atomic_load(&core->node->seal_peers->refused);
    return refused != 0 && seal_peers_check_drop(core, config, refused, true, NULL) == OK;
}
