/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join.c — the joiner's side: a new node asks a member for its place in the cluster.
 *
 *   joiner                                        leader
 *     bootstrap/challenge { server_id }      ──▶    a challenge that it need not remember, the seal's configuration
 *     … operators give the unseal keys, or the seal opens what is stored of it …
 *     bootstrap/challenge                    ──▶    a fresh one
 *     bootstrap/answer { MAC by the unseal   ──▶    checks it, signs, adds the member
 *       key over challenge, id, address, CSR }
 *     certificate, authority                 ◀──
 *
 * join_leader.c is the other side. The unseal key itself never leaves the joiner.
 */
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/format.h"
#include "base/json.h"
#include "base/log.h"
#include "base/secret.h"
#include "base/wait.h"
#include "core/node/cluster/discover.h"
#include "core/node/cluster/join_ask.h"
#include "core/node/seal/seal.h"
#include "core/node/seal/sealing.h"
#include "core/node/state/drain.h"
#include "raft/contact.h"

#define ASK_AGAIN_MS 5000 /* when nothing has come for so long, */
#define VAIN_MAX     12   /* so many times in a row at the most */

#define SURVEY_MS 15000 /* before an init: its client must still be waiting when the keys are ready */

#define UNAVAILABLE_TRIES    8
#define UNAVAILABLE_PAUSE_MS 500

struct joining {
    json_t *params;     /* whom to ask and how to trust it: Vault's names */
    json_t *seal;       /* the configuration that was fetched */
    uint64_t index;     /* that the leader was at when it let this node in */
    bool is_configured; /* by retry_join: any of its targets will do */
    bool is_under_way;  /* a thread talks to the cluster or waits for its data, and has let go of seal_mutex */
};

void joining_free(struct joining *joining)
{
    if (joining == NULL)
        return;
    json_decref(joining->params);
    json_decref(joining->seal);
    free(joining);
}

json_t *joining_seal_config(const struct joining *joining)
{
    return json_incref(joining->seal);
}

/* So that others are answered meanwhile; joining_check() keeps them from what would be in the way. */
static void let_go(struct core *core, struct joining *joining)
{
    joining->is_under_way = true;
    pthread_mutex_unlock(&core->node->sealing->seal_mutex);
}

static void take_up(struct core *core, struct joining *joining)
{
    pthread_mutex_lock(&core->node->sealing->seal_mutex);
    joining->is_under_way = false;
}

bool joining_standing(struct core *core, char *ret, size_t size)
{
    uint64_t bytes;
    if (core->node->sealing->joining == NULL || !core->node->sealing->joining->is_under_way)
        return false;
    if (cluster_is_receiving(core->cluster, &bytes))
        snprintf(ret, size, "receiving the cluster's data, %.1f MB so far", (double)bytes / 1e6);
    else
        snprintf(ret, size, "waiting for the cluster's data");
    return true;
}

int joining_check(struct core *core, struct err *err)
{
    char standing[64];
    if (!joining_standing(core, standing, sizeof standing))
        return OK;
    return err_set(err, ERR_INVALID, "this node is joining a cluster and needs no more keys: it is %s", standing);
}

/* Whom retry_join asks, as long as nobody has let this node in. */
static bool put_awaited(struct core *core, struct buf *ret)
{
    json_t *target;
    size_t i;
    if (json_array_size(core->options.retry_join) == 0 || core_standing(core) != CORE_UNINITIALIZED)
        return false;
    buf_puts(ret, "waiting for ");
    json_array_foreach(core->options.retry_join, i, target) {
        const char *place = json_str(target, "leader_api_addr", "a node that auto_join finds");
        buf_printf(ret, "%s%s", i > 0 ? " or " : "", place);
    }
    buf_puts(ret, " to be reachable and unsealed");
    if (core->node->sealing->join_tls_error.code != OK)
        buf_printf(ret, ", but TLS fails: %s", err_text(&core->node->sealing->join_tls_error));
    return true;
}

bool joining_tell(struct core *core, struct buf *ret)
{
    char standing[64];
    if (core->node->sealing->joining == NULL)
        return put_awaited(core, ret);
    if (joining_standing(core, standing, sizeof standing))
        buf_puts(ret, standing);
    else
        buf_printf(ret, "waiting for the unseal keys of the cluster of %s",
                   json_str(core->node->sealing->joining->params, "leader_api_addr", ""));
    return true;
}

void core_set_joining(struct core *core, struct joining *joining)
{
    joining_free(core->node->sealing->joining);
    core->node->sealing->joining = joining;
    atomic_store(&core->is_joining, joining != NULL);
}

static bool is_ending(const struct core *core)
{
    return core_draining(core) == CORE_STOPS || atomic_load(&core->node->sealing->auto_job.is_stopping);
}

/* ---- Whom to ask ---- */

/* node: a target's parameters, with a leader_api_addr. */
typedef int node_attempt(struct core *core, const json_t *node, void *arg, struct err *err);

static int may_search(void *arg)
{
    const struct core *core = arg;
    return is_ending(core) || atomic_load(&core->node->sealing->retry_job.is_stopping) ? ERR_UNAVAILABLE : OK;
}

/* Until one succeeds; this node may be among them. Otherwise ERR_INVALID, with the reason of each. */
static int try_found(struct core *core, const json_t *found, node_attempt *attempt, void *arg, struct err *err)
{
    struct buf reasons = BUF_INIT;
    json_t *member;
    size_t i;
    int rc = ERR_INVALID;
    json_array_foreach((json_t *)found, i, member) {
        struct err why = {0};
        bool is_self = json_str_is(member, "leader_api_addr", core->options.api_addr);
        if (rc == OK || is_self || may_search(core) != OK)
            continue;
        rc = attempt(core, member, arg, &why);
        buf_printf(&reasons, "%s%s", reasons.len > 0 ? "; " : "", err_text(&why));
    }
    if (rc != OK)
        err_set(err, rc, "%s", reasons.len > 0 ? buf_str(&reasons) : "auto_join found no other node");
    buf_close(&reasons);
    return rc;
}

/* Tries the node that a target names, or those that its auto_join finds now. */
static int try_target(struct core *core, const json_t *target, node_attempt *attempt, void *arg, struct err *err)
{
    if (json_str(target, "auto_join", "")[0] == '\0')
        return attempt(core, target, arg, err);
    json_t *found = json_array();
    int rc = discover_nodes(target, may_search, core, found, err);
    if (rc == OK)
        rc = try_found(core, found, attempt, arg, err);
    json_decref(found);
    return rc;
}

/* ---- Asking ---- */

static int get_challenge(struct core *core, const json_t *params, json_t **ret_data, struct err *err)
{
    json_t *body = json_pack("{s:s}", "server_id", core->options.node_id);
    int rc = join_ask(params, "storage/raft/bootstrap/challenge", body, ret_data, err);
    json_decref(body);
    return rc;
}

struct substitute {
    struct joining *joining;
    json_t **ret_data;
};

/* A node that answers takes the place of the one that did not. */
static int ask_substitute(struct core *core, const json_t *node, void *arg, struct err *err)
{
    const struct substitute *substitute = arg;
    struct joining *joining = substitute->joining;
    if (json_equal(node, joining->params))
        return ERR_INVALID;
    int rc = get_challenge(core, node, substitute->ret_data, err);
    if (rc != OK)
        return rc;
    log_info("core", "joining through %s instead of %s", json_str(node, "leader_api_addr", ""),
             json_str(joining->params, "leader_api_addr", ""));
    json_decref(joining->params);
    joining->params = json_deep_copy(node);
    return OK;
}

/*
 * The node that answered first may be gone by the time the keys are there: then the other targets of retry_join are
 * tried. While is_under_way, so nobody else reads the parameters. The error is that of the first node.
 */
static int get_fresh_challenge(struct core *core, struct joining *joining, json_t **ret_data, struct err *err)
{
    struct substitute substitute = {.joining = joining, .ret_data = ret_data};
    const json_t *targets = joining->is_configured ? core->options.retry_join : NULL;
    int rc = get_challenge(core, joining->params, ret_data, err);
    for (size_t i = 0; rc != OK && i < json_array_size(targets) && !is_ending(core); i++) {
        struct err why = {0};
        if (try_target(core, json_array_get(targets, i), ask_substitute, &substitute, &why) == OK)
            rc = OK;
    }
    return rc;
}

/* ---- The two calls of seal.h and core_private.h ---- */

static int check_seal(struct core *core, const json_t *seal, struct err *err)
{
    int64_t shares = json_int(seal, "shares", 0), threshold = json_int(seal, "threshold", 0);
    bool has_none = seal_is_auto(core) && shares == 0 && threshold == 0;
    const char *type = json_str(seal, "type", "");
    if (type[0] == '\0' || seal_migrates(core, seal))
        return err_set(err, ERR_INVALID, "the leader's seal is \"%.32s\", and this node is configured for \"%s\"", type,
                       seal_name(core));
    if (!has_none && (shares < 1 || shares > 255 || threshold < 1 || threshold > shares))
        return err_set(err, ERR_INVALID, "the leader reported an invalid seal");
    return OK;
}

int joining_fetch_seal(struct core *core, struct joining *joining, struct err *err)
{
    json_t *data;
    let_go(core, joining);
    int rc = get_fresh_challenge(core, joining, &data, err);
    take_up(core, joining);
    if (rc != OK)
        return rc;
    json_t *seal = json_map_at(data, "seal_config");
    rc = check_seal(core, seal, err);
    if (rc == OK) {
        json_decref(joining->seal);
        joining->seal = json_incref(seal);
    }
    json_decref(data);
    return rc;
}

/* Through the member at leader_api_addr. */
static int join_through(struct core *core, const json_t *params, void *arg, struct err *err)
{
    const bool *is_configured = arg;
    json_t *data;
    int rc = get_challenge(core, params, &data, err);
    if (rc != OK)
        return err->code = ERR_INVALID;
    json_t *seal = json_map_at(data, "seal_config");
    pthread_mutex_lock(&core->node->sealing->seal_mutex);
    rc = check_seal(core, seal, err);
    if (rc == OK && core_check_initialized(core))
        rc = err_set(err, ERR_INVALID, "raft storage is already initialized");
    if (rc == OK)
        rc = joining_check(core, err);
    if (rc == OK) {
        struct joining *joining = must_have(calloc(1, sizeof *joining));
        joining->params = json_deep_copy(params);
        joining->seal = json_incref(seal);
        joining->is_configured = *is_configured;
        core_set_joining(core, joining);
        log_info("core", "joining the cluster of %s%s", json_str(params, "leader_api_addr", ""),
                 seal_is_auto(core) ? "" : " once the unseal keys have been entered");
    }
    pthread_mutex_unlock(&core->node->sealing->seal_mutex);
    json_decref(data);
    return rc;
}

int join_start(struct core *core, const json_t *params, struct err *err)
{
    return try_target(core, params, join_through, &(bool){false}, err);
}

static json_t *make_answer(struct core *core, const json_t *params, const char *challenge, char *csr,
                           const unsigned char unseal_key[32])
{
    unsigned char secret[32];
    char proof[65];
    join_secret(unseal_key, secret);
    join_proof(secret, challenge, core->options.node_id, core->options.cluster_addr, csr, proof);
    secret_wipe(secret, sizeof secret);
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:i}", "server_id", core->options.node_id, "cluster_addr",
                     core->options.cluster_addr, "challenge", challenge, "answer", proof, "csr", csr, "non_voter",
                     json_flag(params, "non_voter", false), "format", format_newest());
}

/*
 * The members' list and all records come by themselves once the leader knows this node: up to the index that the leader
 * was at, since what comes before may be a state under other keys, which a restore has replaced.
 */
static bool has_state(struct core *core, uint64_t index, uint64_t *ret_applied)
{
    struct store_position position;
    store_position(core->store, &position, NULL);
    *ret_applied = position.index;
    return position.index >= index && core_check_initialized(core);
}

/* However long it takes: false once nothing has come for a while. ret_vain: and nothing before, either. */
static bool state_comes(struct core *core, uint64_t index, bool *ret_vain)
{
    uint64_t applied, before, bytes;
    *ret_vain = true;
    if (has_state(core, index, &before))
        return true;
    for (int64_t end = clock_steady_ms() + ASK_AGAIN_MS; clock_steady_ms() < end; wait_pause(10)) {
        if (is_ending(core))
            return false;
        if (has_state(core, index, &applied))
            return true;
        if (applied == before && !cluster_is_receiving(core->cluster, &bytes))
            continue;
        before = applied;
        end = clock_steady_ms() + ASK_AGAIN_MS;
        *ret_vain = false;
    }
    return false;
}

static void take_members(struct core *core, const char *text)
{
    struct buf list = BUF_INIT;
    if (base64_append(text, &list) == OK)
        cluster_take_list(core->cluster, list.data, list.len);
    buf_close(&list);
}

static int ask_to_join(struct core *core, struct joining *joining, const unsigned char unseal_key[32], struct err *err)
{
    struct buf csr = BUF_INIT;
    json_t *data = NULL, *answer = NULL, *place = NULL;
    int rc = get_fresh_challenge(core, joining, &data, err);
    if (rc == OK)
        rc = cluster_join_request(core->cluster, &csr, err);
    if (rc == OK)
        rc = core_forget_init(core, err);
    if (rc != OK)
        goto out;
    answer = make_answer(core, joining->params, json_str(data, "challenge", ""), buf_str(&csr), unseal_key);
    rc = join_ask(joining->params, "storage/raft/bootstrap/answer", answer, &place, err);
    if (rc == OK)
        take_members(core, json_str(place, "members", ""));
    if (rc == OK)
        rc = cluster_join_accept(core->cluster, json_str(place, "certificate", ""), json_str(place, "authority", ""),
                                 json_str(place, "trusted", NULL), err);
    if (rc == OK)
        joining->index = (uint64_t)json_int(place, "index", 0);
out:
    buf_close(&csr);
    json_decref(data);
    json_decref(answer);
    json_decref(place);
    return rc;
}

/* During a change of leader the cluster answers 503, and whoever has entered the keys should not have to again. */
static int ask_patiently(struct core *core, struct joining *joining, const unsigned char unseal_key[32],
                         struct err *err)
{
    for (int tries = 1;; tries++) {
        struct err why = {0};
        int rc = ask_to_join(core, joining, unseal_key, &why);
        if (rc == OK)
            return OK;
        if (rc != ERR_UNAVAILABLE || tries == UNAVAILABLE_TRIES || is_ending(core))
            return err_set(err, rc == ERR_UNAVAILABLE ? ERR_INVALID : rc, "%s", err_text(&why));
        wait_pause(UNAVAILABLE_PAUSE_MS);
    }
}

/*
 * A leader may hand over before it has added this node; the next one has never heard of it, and is asked again. But not
 * while something comes: with a new certificate all connections begin anew.
 */
static int join(struct core *core, struct joining *joining, const unsigned char unseal_key[32], struct err *err)
{
    bool is_vain;
    int rc = ask_patiently(core, joining, unseal_key, err);
    for (int vain = 0; rc == OK && !state_comes(core, joining->index, &is_vain);) {
        struct err again = {0};
        if (cluster_check_peers(core->cluster, &again) != OK)
            return err_set(err, ERR_INVALID, "cannot join: %s", err_text(&again));
        vain = is_vain ? vain + 1 : 0;
        if (vain > VAIN_MAX || is_ending(core))
            return err_set(err, ERR_TIMEOUT,
                           "joined, but no data has arrived from the cluster for %d s: can the leader reach %s?",
                           vain * ASK_AGAIN_MS / 1000, core->options.cluster_addr);
        if (ask_to_join(core, joining, unseal_key, &again) != OK)
            log_info("core", "waiting for the cluster's data: %s", err_text(&again));
    }
    return rc;
}

int joining_finish(struct core *core, struct joining *joining, const unsigned char unseal_key[32], struct err *err)
{
    let_go(core, joining);
    int rc = join(core, joining, unseal_key, err);
    take_up(core, joining);
    return rc;
}

void join_proof(const unsigned char secret[32], const char *challenge, const char *node_id, const char *cluster_addr,
                const char *csr, char ret_hex[65])
{
    struct buf text = BUF_INIT;
    unsigned char mac[32];
    unsigned n = sizeof mac;
    const char *const parts[] = {challenge, node_id, cluster_addr, csr};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        buf_put_block(&text, parts[i], strlen(parts[i]));
    if (HMAC(EVP_sha256(), secret, 32, text.data, text.len, mac, &n) == NULL)
        abort();
    hex_encode(mac, sizeof mac, ret_hex);
    buf_close(&text);
}

/* ---- retry_join ---- */

/* Returns whether the search is over. Waiting does not mend a wrong certificate, so the status names it. */
static bool try_all_targets(struct core *core, bool logs)
{
    struct err tls_error = {0};
    json_t *target;
    size_t i;
    json_array_foreach(core->options.retry_join, i, target) {
        struct err err = {0};
        if (core_standing(core) != CORE_UNINITIALIZED ||
            try_target(core, target, join_through, &(bool){true}, &err) == OK)
            return true;
        if (logs)
            log_info("core", "cannot join yet: %s. Retrying", err_text(&err));
        if (strstr(err_text(&err), "certificate") != NULL)
            tls_error = err;
    }
    pthread_mutex_lock(&core->node->sealing->seal_mutex);
    core->node->sealing->join_tls_error = tls_error;
    pthread_mutex_unlock(&core->node->sealing->seal_mutex);
    return false;
}

struct survey {
    int64_t deadline_ms;
    char member[256]; /* the address of a node that is initialized */
};

static int find_member(struct core *core, const json_t *node, void *arg, struct err *err)
{
    struct survey *survey = arg;
    bool is_member = false;
    (void)core;
    if (clock_steady_ms() >= survey->deadline_ms || join_ask_initialized(node, &is_member, err) != OK || !is_member)
        return ERR_NOTFOUND;
    snprintf(survey->member, sizeof survey->member, "%s", json_str(node, "leader_api_addr", ""));
    return OK;
}

int join_check_no_cluster(struct core *core, struct err *err)
{
    struct survey survey = {.deadline_ms = clock_steady_ms() + SURVEY_MS};
    json_t *target;
    size_t i;
    json_array_foreach(core->options.retry_join, i, target) {
        if (clock_steady_ms() < survey.deadline_ms &&
            try_target(core, target, find_member, &survey, &(struct err){0}) == OK)
            return err_set(err, ERR_INVALID,
                           "Vault is already initialized at %s. This node joins that cluster once it is unsealed and "
                           "has a leader. To create another cluster instead, change retry_join",
                           survey.member);
    }
    return OK;
}

static int64_t retry_join(void *arg)
{
    struct core *core = arg;
    for (int round = 0;
         !atomic_load(&core->node->sealing->retry_job.is_stopping) && !try_all_targets(core, round % 15 == 0); round++)
        job_sleep(&core->node->sealing->retry_job, 2000);
    return JOB_DONE;
}

void join_retry_start(struct core *core)
{
    struct buf standing = BUF_INIT;
    if (put_awaited(core, &standing)) {
        log_info("core", "joining a cluster: %s", buf_str(&standing));
        job_start(&core->node->sealing->retry_job, "retry_join", 0, retry_join, core);
    }
    buf_close(&standing);
}
