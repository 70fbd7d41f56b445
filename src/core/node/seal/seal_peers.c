/* SPDX-License-Identifier: Apache-2.0 */
/* seal_peers.c — a note is: NOTE_SEALS u8 ‖ SHA-256 of the record that it refers to ‖ set of copies u8. */
#include "core/node/seal/seal_peers.h"

#include <openssl/sha.h>
#include <string.h>

#include "base/json_text.h"
#include "core/node/cluster/reports.h"
#include "core/node/seal/sealing.h"
#include "core/node/seal/seal_copies.h"

#define NOTE_SIZE (1 + SHA256_DIGEST_LENGTH + 1)
#define VALID_MS  10000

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

/* Returns why a member prevents dropping these copies, or NULL if it does not. */
static const char *find_objection(struct core *core, const char *node_id, const json_t *config, unsigned dropped,
                                  bool needs_all)
{
    unsigned char record[SHA256_DIGEST_LENGTH];
    hash_record(config, record);
    struct buf report = BUF_INIT;
    report_get(core, NOTE_SEALS, node_id, VALID_MS, &report);
    bool is_current = report.len > sizeof record && memcmp(report.data, record, sizeof record) == 0;
    unsigned configured = is_current ? report.data[sizeof record] : 0;
    buf_close(&report);
    if (!is_current)
        return needs_all ? "has not reported its seals: it may be down" : NULL;
    return configured & dropped ? "is configured otherwise. Give all nodes the same seals" : NULL;
}

static int refuse_drop(const json_t *config, unsigned dropped, const char *node_id, const char *objection,
                       struct err *err)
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
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    uint64_t index;
    int rc = OK, n = dropped != 0 ? cluster_members(core->cluster, members, &index) : 0;
    for (int i = 0; i < n && rc == OK; i++) {
        const char *objection = find_objection(core, members[i].node_id, config, dropped, needs_all);
        if (!members[i].self && objection != NULL)
            rc = refuse_drop(config, dropped, members[i].node_id, objection, err);
    }
    if (needs_all)
        atomic_store(&core->node->sealing->refused_copies, rc == OK ? 0 : dropped);
    return rc;
}

bool seal_peers_agree_now(struct core *core, const json_t *config)
{
    unsigned refused = atomic_load(&core->node->sealing->refused_copies);
    return refused != 0 && seal_peers_check_drop(core, config, refused, true, NULL) == OK;
}
