/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seal_renew.c — another unseal key, or another recovery key, in the place of the present one: each in one entry of the
 * log, so that there is always one whole set of keys that opens the cluster.
 *
 * The root key stays what it is (rotate_root.c makes another): whoever is unsealed, or was away, goes on.
 */
#include <string.h>

#include "base/encoding.h"
#include "base/json.h"
#include "base/log.h"
#include "base/pool.h"
#include "base/secret.h"
#include "core/node/seal/authority.h"
#include "core/engine/request.h"
#include "core/node/seal/seal.h"
#include "core/node/seal/seal_copies.h"
#include "core/node/seal/seal_peers.h"
#include "core/node/seal/sealing.h"
#include "core/records/request/request_run.h"
#include "storage/barrier/realm.h"

int seal_put_text(struct request *req, enum txn_clear record, const json_t *value)
{
    char *text = json_format(value);
    int rc = txn_put_clear(req->txn, record, text, strlen(text));
    json_text_free(text);
    return rc;
}

int seal_put_join(struct request *req, json_t *record, const unsigned char unseal_key[BARRIER_KEY_SIZE])
{
    unsigned char secret[32];
    char text[65];
    join_secret(unseal_key, secret);
    hex_encode(secret, sizeof secret, text);
    json_object_set_new(record, "secret", json_string(text));
    seal_root_wrapper(unseal_key, secret);
    hex_encode(secret, sizeof secret, text);
    json_object_set_new(record, "root_wrapper", json_string(text));
    int rc = txn_put(req->txn, "core/join", record);
    secret_wipe(secret, sizeof secret);
    secret_wipe(text, sizeof text);
    return rc;
}

int seal_vouch(struct request *req, const json_t *config)
{
    json_t *join;
    int rc = txn_get(req->txn, "core/join", &join);
    if (rc != OK)
        return rc;
    json_object_set_new(join, "recovery", json_string(json_str(config, "recovery", "")));
    return txn_put_new(req->txn, "core/join", join);
}

/* As the transaction sees it, so that a change that comes between is noticed; a new reference. */
static int get_config(struct request *req, json_t **ret_config)
{
    struct buf text = BUF_INIT;
    int rc = txn_get_clear(req->txn, TXN_CLEAR_SEAL, &text);
    if (rc == OK && json_parse((char *)text.data, text.len, ret_config, NULL) != OK)
        rc = ERR_CORRUPT;
    buf_close(&text);
    return rc == OK ? OK : fail(req, rc, "the seal's configuration cannot be read: %s", err_default_text(rc));
}

int seal_accept_recovery(struct request *req)
{
    json_t *config;
    int rc = get_config(req, &config);
    if (rc != OK)
        return rc;
    rc = seal_vouch(req, config);
    json_decref(config);
    return rc;
}

/* The transaction has read the stored root key, so it conflicts with any rotation that this does not see. */
static int get_root_key_in_use(struct request *req, unsigned char ret_key[BARRIER_KEY_SIZE])
{
    int rc = txn_follow_keyring(req->core->store, req->core->barrier, NULL);
    return rc == OK ? barrier_root_key(req->core->barrier, ret_key) : rc;
}

static int rewrap_root_key(struct request *req, const unsigned char *old_key, const unsigned char *new_key)
{
    struct buf wrapped = BUF_INIT;
    unsigned char *root_key = secret_alloc(BARRIER_KEY_SIZE);
    int rc = txn_get_clear(req->txn, TXN_CLEAR_ROOT_KEY, &wrapped);
    if (rc == OK && old_key == NULL)
        rc = get_root_key_in_use(req, root_key);
    else if (rc == OK && seal_unwrap_root_key(old_key, &wrapped, root_key) != OK)
        rc = fail(req, ERR_INVALID, "the unseal key has been changed in the meantime: start again");
    if (rc == OK) {
        buf_clear(&wrapped);
        seal_wrap(new_key, SEAL_ROOT_KEY, root_key, &wrapped);
        rc = txn_put_clear(req->txn, TXN_CLEAR_ROOT_KEY, wrapped.data, wrapped.len);
    }
    secret_free(root_key);
    buf_close(&wrapped);
    return rc;
}

static int renew_join(struct request *req, const unsigned char *new_key)
{
    json_t *record;
    int rc = txn_get(req->txn, "core/join", &record);
    if (rc != OK)
        return rc;
    rc = authority_replace(req, record);
    if (rc == OK)
        rc = seal_put_join(req, record, new_key);
    json_decref(record);
    return rc;
}

static void set_shares(json_t *config, const struct seal_renewal *renewal)
{
    if (renewal->shares == 0)
        return;
    json_object_set_new(config, "shares", json_integer(renewal->shares));
    json_object_set_new(config, "threshold", json_integer(renewal->threshold));
}

/*
 * People's shares open the cluster from now on. They were the recovery key's, and that may have been replaced since
 * they were given: then nobody has what would be in force.
 */
static int set_shared_seal(struct request *req, const struct seal_renewal *renewal, json_t *config)
{
    if (seal_opens_itself(config) && seal_check_key(req->core, config, renewal->new_key, NULL) != OK)
        return fail(req, ERR_INVALID,
                    "the recovery key was replaced after its shares had unsealed this node; seal it, and unseal it "
                    "with the present ones and -migrate");
    json_object_del(config, "stored");
    json_object_del(config, "copies");
    json_object_del(config, "recovery");
    return OK;
}

/* What is stored of the seal that this node is configured for. */
static int set_seal(struct request *req, const struct seal_renewal *renewal, json_t *config)
{
    char mark[65];
    json_object_set_new(config, "type", json_string(seal_name(req->core)));
    if (renewal->copies == NULL)
        return set_shared_seal(req, renewal, config);
    if (renewal->recovery_key != NULL) {
        recovery_mark(renewal->recovery_key, mark);
        json_object_set_new(config, "recovery", json_string(mark));
    }
    seal_copies_put(config, renewal->copies);
    return OK;
}

int seal_write_unseal_key(struct request *req, void *arg)
{
    const struct seal_renewal *renewal = arg;
    json_t *config;
    int rc = rewrap_root_key(req, renewal->old_key, renewal->new_key);
    if (rc == OK)
        rc = renew_join(req, renewal->new_key);
    if (rc == OK)
        rc = get_config(req, &config);
    if (rc != OK)
        return rc;
    set_shares(config, renewal);
    rc = set_seal(req, renewal, config);
    /* Else it is what it was, or should be. */
    if (rc == OK && (renewal->copies == NULL || renewal->recovery_key != NULL))
        rc = seal_vouch(req, config);
    if (rc == OK)
        rc = seal_recovery_update(req, config, renewal->new_key, renewal->recovery_key);
    if (rc == OK)
        rc = seal_put_text(req, TXN_CLEAR_SEAL, config);
    json_decref(config);
    return rc;
}

int seal_replace_unseal_key(struct core *core, uint64_t epoch, struct seal_renewal *renewal, struct err *err)
{
    int rc = seal_is_auto(core) ? seal_auto_encrypt(core, renewal->new_key, &renewal->copies, err) : OK;
    if (rc == OK)
        rc = request_run_internal(core, epoch, seal_write_unseal_key, renewal, err);
    json_decref(renewal->copies);
    renewal->copies = NULL;
    return rc;
}

int seal_write_recovery_key(struct request *req, void *arg)
{
    const struct seal_renewal *renewal = arg;
    json_t *config;
    char mark[65];
    int rc = get_config(req, &config);
    if (rc != OK)
        return rc;
    if (renewal->is_first && json_int(config, "threshold", 0) > 0) {
        json_decref(config);
        return fail(req, ERR_INVALID, "the cluster has been given recovery keys in the meantime");
    }
    recovery_mark(renewal->new_key, mark);
    json_object_set_new(config, "recovery", json_string(mark));
    set_shares(config, renewal);
    rc = seal_vouch(req, config);
    if (rc == OK)
        rc = seal_recovery_update(req, config, NULL, renewal->new_key);
    if (rc == OK)
        rc = seal_put_text(req, TXN_CLEAR_SEAL, config);
    json_decref(config);
    return rc;
}

/* ---- Of an automatic seal ---- */

int seal_present_unseal_key(struct core *core, uint64_t epoch, const json_t *config,
                            unsigned char ret_key[BARRIER_KEY_SIZE], bool *ret_is_old, struct err *err)
{
    int rc = seal_auto_decrypt(core, config, ret_key, ret_is_old, err);
    if (rc == OK || seal_recovery_unseal_key(core, epoch, ret_key) != OK)
        return rc;
    if (ret_is_old != NULL)
        *ret_is_old = true;
    return OK;
}

/* Whether one of several seals has made its copy with a key that is being replaced. One that is away cannot tell. */
static bool has_old_copy(const struct seals *seals, const json_t *config)
{
    unsigned char *key = secret_alloc(BARRIER_KEY_SIZE);
    bool found = false;
    for (size_t i = 0; !found && seals->n > 1 && i < seals->n; i++) {
        struct err why = {0};
        bool is_old = false;
        found = seal_copy_decrypt(&seals->all[i], config, key, &is_old, &why) == OK && is_old;
    }
    secret_free(key);
    return found;
}

/* Whether the configuration asks for other copies of the unseal key than there are. */
static bool copies_are_behind(struct core *core, uint64_t epoch, const json_t *config)
{
    const struct seals seals = seals_configured(core);
    return !seal_copies_match(config, &seals) || seal_recovery_is_behind(core, epoch, config) ||
           has_old_copy(&seals, config);
}

/*
 * The unseal key itself is made anew: whoever had the old key of the seal, and has seen what it encrypted, has nothing.
 */
static int renew(struct core *core, uint64_t epoch, const unsigned char *old_key, struct err *err)
{
    unsigned char *new_key = secret_alloc(BARRIER_KEY_SIZE);
    struct seal_renewal renewal = {.old_key = old_key, .new_key = new_key};
    random_bytes(new_key, BARRIER_KEY_SIZE);
    int rc = seal_replace_unseal_key(core, epoch, &renewal, err);
    secret_free(new_key);
    return rc;
}

/* What a new unseal key from this node would take away. Seals that decrypt nothing stand in for none of the copies. */
static unsigned dropped_copies(const struct core *core, const json_t *config, bool can_decrypt)
{
    unsigned renewed = seal_copies_configured(core, config, can_decrypt);
    return seal_copies_stored(config) & ~(can_decrypt ? renewed : renewed & 1u << SEAL_COPY_RECOVERY);
}

static void note_behind(struct core *core, const json_t *config, bool is_behind)
{
    pthread_mutex_lock(&core->node->sealing->seal_mutex);
    seal_note_old(core, config, is_behind);
    pthread_mutex_unlock(&core->node->sealing->seal_mutex);
}

/* With the recovery keys, which approves a new seal as a rekey does. */
static bool was_unsealed_by_people(struct core *core, const json_t *config)
{
    pthread_mutex_lock(&core->node->sealing->seal_mutex);
    bool was = json_equal(core->node->sealing->recovered_stored, json_object_get(config, "stored"));
    pthread_mutex_unlock(&core->node->sealing->seal_mutex);
    return was;
}

static int renew_if_behind(struct core *core, uint64_t epoch, bool *ret_is_behind, struct err *err)
{
    bool is_old = false;
    unsigned char *key = secret_alloc(BARRIER_KEY_SIZE);
    json_t *config = seal_config(core);
    int rc = seal_auto_decrypt(core, config, key, &is_old, err);
    bool can_decrypt = rc == OK, is_approved = !can_decrypt && was_unsealed_by_people(core, config);
    if (!can_decrypt && seal_recovery_unseal_key(core, epoch, key) == OK)
        rc = OK;
    *ret_is_behind = !can_decrypt || is_old || copies_are_behind(core, epoch, config);
    note_behind(core, config, *ret_is_behind);
    if (rc == OK && *ret_is_behind && !is_approved)
        rc = seal_peers_check_drop(core, config, dropped_copies(core, config, can_decrypt), true, err);
    if (rc == OK && *ret_is_behind)
        rc = renew(core, epoch, key, err);
    json_decref(config);
    secret_free(key);
    return rc;
}

int seal_auto_rekey(struct core *core, uint64_t epoch, struct err *err)
{
    struct err why = {0};
    unsigned char *key = secret_alloc(BARRIER_KEY_SIZE);
    json_t *config = seal_config(core);
    bool can_decrypt = seal_auto_decrypt(core, config, key, NULL, &why) == OK;
    /* A rescue waits neither for absent members, nor for the others to notice that their only seal is lost. */
    int rc = seal_peers_check_drop(core, config, dropped_copies(core, config, true), can_decrypt, err);
    if (rc == OK)
        rc = renew(core, epoch, can_decrypt ? key : NULL, err);
    if (rc == OK && !can_decrypt)
        log_warn("seal", "the configured seals have a new unseal key. Older snapshots need the former seal: %s",
                 err_text(&why));
    json_decref(config);
    secret_free(key);
    return rc;
}

/* A cluster that was initialized before there was seal_vouch() has it from its next leader on. */
static int vouch_first(struct request *req, void *arg)
{
    json_t *join;
    bool *ret_is_first = arg;
    int rc = txn_get(req->txn, "core/join", &join);
    if (rc != OK)
        return rc;
    *ret_is_first = json_object_get(join, "recovery") == NULL;
    json_decref(join);
    return *ret_is_first ? seal_accept_recovery(req) : OK;
}

static void catch_up(struct core *core, uint64_t epoch)
{
    struct err err = {0};
    bool is_done, is_first = false;
    if (request_run_internal(core, epoch, vouch_first, &is_first, &err) != OK)
        log_warn("core", "cannot record which recovery key belongs to the cluster: %s", err_text(&err));
    else if (is_first)
        log_info("core", "recorded behind the barrier which recovery key belongs to the cluster");
    if (seal_migrate(core, epoch) || !seal_is_auto(core))
        return;
    if (renew_if_behind(core, epoch, &is_done, &err) != OK)
        log_warn("core",
                 "the unseal key may still be encrypted with a former key of the seal: %s. Retrying in a minute",
                 err_text(&err));
    else if (is_done)
        log_info("core", "the unseal key was replaced and encrypted with the seal's new key");
}

void seal_catch_up(struct core *core, uint64_t epoch)
{
    if (atomic_fetch_add(&core->node->sealing->catch_up_calls, 1) > 0)
        return; /* the call that is running does it once more */
    for (unsigned calls = 1; calls > 0; epoch = core_epoch(core)) {
        if (epoch != 0)
            catch_up(core, epoch);
        calls = atomic_fetch_sub(&core->node->sealing->catch_up_calls, calls) - calls;
    }
}

static void catch_up_if_behind(void *arg)
{
    struct core *core = arg;
    uint64_t epoch = core_epoch(core);
    pthread_mutex_lock(&core->node->sealing->seal_mutex);
    json_t *config = seal_config(core);
    bool is_behind = seal_is_behind(core, config);
    pthread_mutex_unlock(&core->node->sealing->seal_mutex);
    json_decref(config);
    if (epoch != 0 && is_behind)
        seal_catch_up(core, epoch);
}

void seal_catch_up_again(struct core *core)
{
    pool_run(core->pool, catch_up_if_behind, core);
}

static bool has_lost_seal(struct core *core)
{
    struct err why = {0};
    unsigned char *key = secret_alloc(BARRIER_KEY_SIZE);
    json_t *config = seal_config(core);
    bool is_lost = seal_opens_itself(config) && seal_auto_decrypt(core, config, key, NULL, &why) != OK;
    json_decref(config);
    secret_free(key);
    return is_lost;
}

/* The cluster's own snapshot from before a change of seals leaves the nodes unsealed, but none could unseal again. */
int seal_auto_adopt_restored(struct core *core, struct err *err)
{
    if (barrier_is_sealed(core->barrier) || !seal_is_auto(core) || !has_lost_seal(core))
        return OK;
    uint64_t epoch = core_epoch(core);
    int rc = epoch != 0 ? seal_auto_rekey(core, epoch, err) : err_set(err, ERR_UNAVAILABLE, "this node is not active");
    if (rc == OK || !has_lost_seal(core))
        return OK;
    return err_wrap(err, "the snapshot was restored, but no configured seal opens it. Restart no node before \"coffer "
                         "operator rekey\" has succeeded");
}
