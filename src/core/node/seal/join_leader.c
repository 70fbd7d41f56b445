/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join_leader.c — the leader's side of a join. A challenge is made so that it need not be remembered: it bears its time
 * and a MAC by a key behind the barrier. So whoever asks for a million of them has cost nothing but the answers.
 */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/encoding.h"
#include "base/failpoint.h"
#include "base/format.h"
#include "base/json.h"
#include "base/log.h"
#include "base/pool.h"
#include "base/secret.h"
#include "base/text.h"
#include "core/engine/request.h"
#include "core/node/seal/seal.h"
#include "core/node/seal/sealing.h"

#define CHALLENGE_S    60
#define CHALLENGE_SIZE (8 + 16 + 32) /* time, random, MAC */

static bool is_node_id(const char *id)
{
    size_t len = strlen(id);
    return len > 0 && len < CLUSTER_NODE_ID_MAX &&
           strspn(id, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-") == len;
}

static int challenge_mac(struct request *req, const unsigned char *head, const char *node_id, unsigned char ret[32])
{
    struct buf text = BUF_INIT;
    buf_put(&text, head, 24);
    buf_puts(&text, node_id);
    int rc = barrier_mac(req->core->barrier, "join-challenge", text.data, text.len, ret);
    buf_close(&text);
    return rc;
}

int join_challenge(struct request *req, const char *node_id, json_t **ret_data)
{
    if (!is_node_id(node_id))
        return fail(req, ERR_INVALID, "server_id must be 1 to %d letters, digits, '.', '_' or '-'",
                    CLUSTER_NODE_ID_MAX - 1);
    struct buf head = BUF_INIT;
    unsigned char random[16], mac[32];
    random_bytes(random, sizeof random);
    buf_put_u64(&head, (uint64_t)core_time_ms(req->core) / 1000);
    buf_put(&head, random, sizeof random);
    int rc = challenge_mac(req, head.data, node_id, mac);
    if (rc == OK) {
        buf_put(&head, mac, sizeof mac);
        *ret_data = json_pack("{s:o, s:o}", "challenge", text_base64(head.data, head.len), "seal_config",
                              seal_config(req->core));
    }
    buf_close(&head);
    return rc;
}

static int check_challenge(struct request *req, const char *text, const char *node_id)
{
    unsigned char bytes[CHALLENGE_SIZE], mac[32];
    size_t size = 0;
    if (base64_decode(text, bytes, sizeof bytes, &size) != OK || size != CHALLENGE_SIZE)
        return fail(req, ERR_INVALID, "this challenge does not come from this cluster");
    int rc = challenge_mac(req, bytes, node_id, mac);
    if (rc != OK)
        return rc;
    struct reader reader = reader_of(bytes, size);
    uint64_t made_s = reader_u64(&reader), now_s = (uint64_t)core_time_ms(req->core) / 1000;
    if (!secret_equal(mac, bytes + 24, sizeof mac) || made_s > now_s + 1 || made_s + CHALLENGE_S < now_s)
        return fail(req, ERR_INVALID, "the challenge is not this cluster's, or older than %d s", CHALLENGE_S);
    return OK;
}

static int check_proof(struct request *req, const json_t *params, const json_t *join)
{
    unsigned char secret[40];
    char proof[65];
    size_t size = 0;
    const char *hex = json_str(join, "secret", "");
    if (strlen(hex) != 64 || hex_decode(hex, secret, &size) != OK)
        return fail(req, ERR_CORRUPT, "the record of how to join is damaged");
    join_proof(secret, json_str(params, "challenge", ""), json_str(params, "server_id", ""),
               json_str(params, "cluster_addr", ""), json_str(params, "csr", ""), proof);
    bool fits = secret_equal_str(proof, json_str(params, "answer", ""));
    secret_wipe(secret, sizeof secret);
    return fits ? OK
                : fail(req, ERR_DENIED,
                       "the unseal keys that were entered on the joining node do not belong to this cluster");
}

/* ---- Adding: the node listens only once it has its certificate, so it is added after it was answered ---- */

struct newcomer {
    struct core *core;
    char *csr;
    char node_id[CLUSTER_NODE_ID_MAX];
    char cluster_addr[CLUSTER_ADDR_MAX];
    bool non_voter;
};

static void add_newcomer(void *arg)
{
    struct newcomer *newcomer = arg;
    struct err err = {0};
    (void)failpoint("join.before_add");
    int rc = cluster_add_member(newcomer->core->cluster, newcomer->csr, newcomer->node_id, newcomer->cluster_addr,
                                newcomer->non_voter, &err);
    if (rc == OK)
        log_info("core", "%s at %s has joined the cluster", newcomer->node_id, newcomer->cluster_addr);
    else if (rc != ERR_BUSY) /* it is being added since it asked before; if that fails, it asks again */
        log_warn("core", "%s could not join the cluster: %s", newcomer->node_id, err_text(&err));
    free(newcomer->csr);
    free(newcomer);
}

static void add_later(struct core *core, const json_t *params)
{
    struct newcomer *newcomer = must_have(calloc(1, sizeof *newcomer));
    newcomer->core = core;
    newcomer->csr = must_have(strdup(json_str(params, "csr", "")));
    snprintf(newcomer->node_id, sizeof newcomer->node_id, "%s", json_str(params, "server_id", ""));
    snprintf(newcomer->cluster_addr, sizeof newcomer->cluster_addr, "%s", json_str(params, "cluster_addr", ""));
    newcomer->non_voter = json_flag(params, "non_voter", false);
    pool_run(core->pool, add_newcomer, newcomer);
}

static json_t *list_members(struct core *core)
{
    struct buf list = BUF_INIT;
    cluster_list(core->cluster, &list);
    json_t *members = text_base64(list.data, list.len);
    buf_close(&list);
    return members;
}

/* What the newcomer needs to be believed, and to believe others; and where the leader was when it let it in. */
static int make_place(struct core *core, const json_t *params, const char *authority, json_t **ret_data,
                      struct err *err)
{
    struct buf certificate = BUF_INIT, ca_certificate = BUF_INIT, trusted = BUF_INIT;
    struct store_position position;
    store_position(core->store, &position, NULL);
    int rc = cluster_sign(authority, json_str(params, "csr", ""), json_str(params, "server_id", ""), &certificate,
                          &ca_certificate, err);
    if (rc == OK)
        rc = cluster_trusted(core->cluster, &trusted, err);
    if (rc == OK)
        *ret_data = json_pack("{s:s, s:s, s:s, s:o, s:I}", "certificate", buf_str(&certificate), "authority",
                              buf_str(&ca_certificate), "trusted", buf_str(&trusted), "members", list_members(core),
                              "index", (json_int_t)position.index);
    buf_close(&certificate);
    buf_close(&ca_certificate);
    buf_close(&trusted);
    return rc;
}

static int admit(struct request *req, const json_t *params, const json_t *join, json_t **ret_data)
{
    struct err err = {0};
    const char *authority = json_str(join, "authority", "");
    if (failpoint("join.admit"))
        return fail(req, ERR_NOTLEADER, "%s", err_default_text(ERR_NOTLEADER));
    pthread_mutex_lock(&req->core->node->sealing->seal_mutex);
    int rc = join_trust(req->core, join, &err); /* again, if it could not be done at unsealing */
    pthread_mutex_unlock(&req->core->node->sealing->seal_mutex);
    if (rc == OK)
        rc = make_place(req->core, params, authority, ret_data, &err);
    if (rc != OK)
        return fail(req, rc, "%s", err_text(&err));
    add_later(req->core, params);
    return OK;
}

/* 503, which a joiner retries for some seconds: the member's machine may have vanished a moment ago. */
static int check_name(struct request *req, const json_t *params)
{
    struct err err = {0};
    int rc = cluster_check_name(req->core->cluster, json_str(params, "csr", ""), json_str(params, "server_id", ""),
                                json_str(params, "cluster_addr", ""), &err);
    return rc == OK ? OK : fail(req, rc == ERR_EXISTS ? ERR_UNAVAILABLE : rc, "%s", err_text(&err));
}

static uint8_t format_of(const json_t *params)
{
    json_int_t format = json_integer_value(json_object_get(params, "format"));
    return format < FORMAT_FIRST ? FORMAT_FIRST : format > UINT8_MAX ? UINT8_MAX : (uint8_t)format;
}

static int check_format(struct request *req, const char *node_id, uint8_t format)
{
    struct err err = {0};
    if (format_check_peer(format, "the joining node", &err) == OK &&
        cluster_check_reader(req->core->cluster, format, &err) == OK)
        return OK;
    log_warn("core", "refused to let node %s join: %s", node_id, err_text(&err));
    return fail(req, ERR_INVALID, "%s", err_text(&err));
}

int join_answer(struct request *req, const json_t *params, json_t **ret_data)
{
    json_t *join;
    const char *node_id = json_str(params, "server_id", "");
    if (!is_node_id(node_id))
        return fail(req, ERR_INVALID, "server_id must be 1 to %d letters, digits, '.', '_' or '-'",
                    CLUSTER_NODE_ID_MAX - 1);
    if (strlen(json_str(params, "cluster_addr", "")) >= CLUSTER_ADDR_MAX)
        return fail(req, ERR_INVALID, "cluster_addr is too long");
    int rc = check_challenge(req, json_str(params, "challenge", ""), node_id);
    if (rc != OK || (rc = txn_get(req->txn, "core/join", &join)) != OK)
        return rc;
    rc = check_proof(req, params, join);
    if (rc == OK)
        rc = check_format(req, node_id, format_of(params));
    if (rc == OK)
        rc = check_name(req, params);
    if (rc == OK)
        rc = admit(req, params, join, ret_data);
    json_decref(join);
    return rc;
}
