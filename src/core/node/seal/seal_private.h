/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seal_private.h — what seal*.c and join*.c offer each other and the rest of src/core/node.
 */
#ifndef COFFER_CORE_SEAL_PRIVATE_H
#define COFFER_CORE_SEAL_PRIVATE_H

#include <stddef.h>

#include "base/buf.h"
#include "core/node/state/node_private.h"
#include "seal/seal_type.h"
#include "seal/seal_wrap.h"
#include "storage/barrier/barrier.h"
#include "storage/txn/txn.h"

struct joining;

/* What the cluster stores of its seal: {"type","shares","threshold"}; of an automatic one the shares are of the
 * recovery key, and there are "recovery" (recovery_mark's) and "stored" (see seal_copies.h). A new reference; NULL when
 * the cluster is not initialized. Under seal_mutex, unless it is known to be. */
json_t *seal_config(struct core *core);
/* The same for a caller that does not hold seal_mutex. */
json_t *seal_read_config(struct core *core);
/* Gives a second core the seals of the first, which must outlive it. */
void seal_inherit(struct core *core, const struct core *from);
/* Finds the configured types and checks their settings; sets sealing.seal. */
int seal_configure(struct core *core, struct err *err) MUST_CHECK;
/* Whether a key, put together from people's shares, is the one that they hold: Vault's sentences. */
int seal_check_key(struct core *core, const json_t *config, const unsigned char key[BARRIER_KEY_SIZE],
                   struct err *err) MUST_CHECK;
/* Whether it is the key that opens the stored root key. */
int seal_check_unseal_key(struct core *core, const unsigned char key[BARRIER_KEY_SIZE], struct err *err) MUST_CHECK;
/* With the unseal key: joins, if that was begun, and opens the barrier. Under seal_mutex. */
int seal_open(struct core *core, const unsigned char unseal_key[BARRIER_KEY_SIZE], struct err *err) MUST_CHECK;

/* ---- seal_migrate.c: from one kind of seal to another. `config` is seal_config()'s ---- */

/* Whether the disabled seal is of a kind that the cluster has. */
bool seal_has_former(const struct core *core, const json_t *config);
/* Whether the cluster has none of the kinds of seal that this node is configured for. */
bool seal_migrates(const struct core *core, const json_t *config);
/* Whether the data needs an automatic seal of a type that is not configured, not even as disabled. */
bool seal_is_missing(const struct core *core, const json_t *config);
/* Whether it has that, or a key of its seal that is being replaced, as far as is known. Under seal_mutex. */
bool seal_is_behind(const struct core *core, const json_t *config);
/* Whether a key that is being replaced has encrypted what is stored. Under seal_mutex. */
void seal_note_old(struct core *core, const json_t *config, bool is_old);
/* Whether the cluster's seal, configured or not, is an automatic one. */
bool seal_opens_itself(const json_t *config);
/* Whether it is the key of people's shares that the change needs. */
bool seal_needs_people(const struct core *core, const json_t *config);
/* At the start: what was initialized with one seal opens with another only when the configuration has both, or when
 * other nodes have changed it. */
int seal_check_stored(struct core *core, struct err *err) MUST_CHECK;
/* Whoever gives a share must know that there is a change, or that there is none: Vault's sentences. */
int seal_check_migrate(const struct core *core, const json_t *config, bool migrates, struct err *err) MUST_CHECK;
/* Keeps a copy of the key that people's shares gave, until the change is made; NULL wipes it. Under seal_mutex. */
void seal_migrate_hold(struct core *core, const unsigned char *key);
/* Wipes it as soon as it is of no use: the change is made, or the node sealed. Whether there is one still. Waits for
 * nothing. */
bool seal_migrate_holds(struct core *core);
/* On the active node: makes the change, if there is one that needs that key. False: there is none. Waits. */
bool seal_migrate(struct core *core, uint64_t epoch);

/* ---- seal_renew.c ---- */

/* Writes the value as JSON text. */
int seal_put_text(struct request *req, enum txn_clear record, const json_t *value) MUST_CHECK;
/* Writes the record of how to join, with the secrets that belong to the unseal key: for joining, and for wrapping the
 * root key. */
int seal_put_join(struct request *req, json_t *record, const unsigned char unseal_key[BARRIER_KEY_SIZE]) MUST_CHECK;

/*
 * The seal's configuration lies in clear, where whoever can write to the disk could put a recovery key of his own in
 * the place of the cluster's. So its mark stands in the record of how to join, too, which is behind the barrier; ""
 * where there is no recovery key.
 */
int seal_vouch(struct request *req, const json_t *config) MUST_CHECK;

struct seal_renewal {
    const unsigned char *old_key, *new_key; /* old_key: of the unseal key only; NULL if it is lost */
    const unsigned char *recovery_key;      /* with an unseal key; NULL: it stays as it is */
    int shares, threshold;                  /* of the new one; 0: as they are */
    bool is_first;                          /* of a recovery key: there must be none yet */
    json_t *copies;                         /* an unseal key as seal_auto_encrypt() gave it; NULL: people have it */
};
/* arg is a struct seal_renewal; for request_run_internal(). ERR_INVALID when old_key does not fit any more. */
/* The unseal key's makes the configured seal the cluster's, too. */
int seal_write_unseal_key(struct request *req, void *arg) MUST_CHECK;
int seal_write_recovery_key(struct request *req, void *arg) MUST_CHECK;
/* Has the configured seal encrypt the new unseal key, if it is an automatic one, and writes it. Waits for both. */
int seal_replace_unseal_key(struct core *core, uint64_t epoch, struct seal_renewal *renewal,
                            struct err *err) MUST_CHECK;
/* As seal_auto_decrypt(); if all seals are lost, from seal_recovery_unseal_key(), which counts as old. */
int seal_present_unseal_key(struct core *core, uint64_t epoch, const json_t *config,
                            unsigned char ret_key[BARRIER_KEY_SIZE], bool *ret_is_old, struct err *err) MUST_CHECK;
/* With an automatic seal: a new unseal key, even if no seal decrypts the present one. People must have approved. Waits.
 */
int seal_auto_rekey(struct core *core, uint64_t epoch, struct err *err) MUST_CHECK;
/* After a forced restore: rekeys if no configured seal opens the restored state. */
int seal_auto_adopt_restored(struct core *core, struct err *err) MUST_CHECK;

/* ---- seal_auto.c ---- */

/* By each configured seal; fails unless all can. ret_copies: a new reference, for seal_copies_put(). Waits. */
int seal_auto_encrypt(struct core *core, const unsigned char key[BARRIER_KEY_SIZE], json_t **ret_copies,
                      struct err *err) MUST_CHECK;
/* By any configured seal, or by the disabled one. ret_is_old (or NULL): by that one, or by a key that is
 * being replaced. Waits for the seal. */
int seal_auto_decrypt(struct core *core, const json_t *config, unsigned char ret_key[BARRIER_KEY_SIZE],
                      bool *ret_is_old, struct err *err) MUST_CHECK;

/* Gets the unseal key from the seal and opens the barrier with it, as seal_open() does. Under seal_mutex. */
int seal_auto_open(struct core *core, struct err *err) MUST_CHECK;

/* Starts renewing the tokens of the configured seals, and stops doing so for former ones. */
void seal_auto_restart_keepers(struct core *core);

/* ---- seal_recovery.c: unseal_with_recovery_keys. `config` is seal_config()'s ---- */

/* Whether that is configured, and the record has a copy of the unseal key for the present recovery key. */
bool seal_recovery_opens(const struct core *core, const json_t *config);
/* Decrypts that copy. */
int seal_recovery_decrypt(const json_t *config, const unsigned char recovery_key[BARRIER_KEY_SIZE],
                          unsigned char ret_unseal_key[BARRIER_KEY_SIZE], struct err *err) MUST_CHECK;
/*
 * Call it with each change of either key, after core/join is written and before `config` is: brings both up to date.
 * Either key is NULL if it stays.
 */
int seal_recovery_update(struct request *req, json_t *config, const unsigned char *unseal_key,
                         const unsigned char *recovery_key) MUST_CHECK;
/* The unseal key without any seal, on the active node. ERR_NOTFOUND unless the option has been in force. Waits. */
int seal_recovery_unseal_key(struct core *core, uint64_t epoch, unsigned char ret_key[BARRIER_KEY_SIZE]) MUST_CHECK;
/* Whether what is stored disagrees with the option, so that a new unseal key is due. On the active node; waits. */
bool seal_recovery_is_behind(struct core *core, uint64_t epoch, const json_t *config);

/* ---- seal_monitor.c: seal_health() ---- */

struct seal_monitor *seal_monitor_start(struct core *core);
/* Waits for a call that is under way. The results can be read until it is freed. NULL is fine for both. */
void seal_monitor_stop(struct seal_monitor *monitor);
void seal_monitor_free(struct seal_monitor *monitor);
/* Whether a reload has named a new key, which the stored unseal key is not encrypted with yet. NULL is fine. */
bool seal_monitor_needs_former_key(struct seal_monitor *monitor, const json_t *config);

/* ---- seal_keep.c ---- */

/* NULL when there is no such seal, or nothing of it to keep up. The name and the settings are borrowed. */
struct seal_keeper *seal_keeper_start(struct core *core, size_t slot, const char *name, const struct seal_type *seal,
                                      const json_t *settings);
/* Waits for a call that is under way. NULL is fine. */
void seal_keeper_stop(struct seal_keeper *keeper);

/* ---- join*.c ---- */

/* Under seal_mutex; takes over joining, frees the one before it. */
void core_set_joining(struct core *core, struct joining *joining);
void joining_free(struct joining *joining);
/* The body of a stored or fetched seal's configuration: {"type","shares","threshold"}; NULL when there is none. */
json_t *joining_seal_config(const struct joining *joining);
/* How far a join is that is under way, as "it …"; false when none is. Under seal_mutex, as the five that follow. */
bool joining_standing(struct core *core, char *ret, size_t size);
/* The same of one that is only wanted as well: whom this node waits for, and what is needed. */
bool joining_tell(struct core *core, struct buf *ret);
/* ERR_INVALID, saying so, while one is under way: then its parameters and the shares that were given must stay as they
 * are. */
int joining_check(struct core *core, struct err *err) MUST_CHECK;
/* Asks the leader anew for what it stores of its seal. Lets go of the mutex meanwhile. */
int joining_fetch_seal(struct core *core, struct joining *joining, struct err *err) MUST_CHECK;
/*
 * The unseal key is there: gets a certificate, becomes a member, and waits for the state, however long that takes, as
 * long as something comes. Lets go of the mutex meanwhile.
 */
int joining_finish(struct core *core, struct joining *joining, const unsigned char unseal_key[32],
                   struct err *err) MUST_CHECK;
/* What the cluster keeps behind the barrier of its authority and its seal; a new reference. ERR_SEALED. */
int join_read(struct core *core, json_t **ret_join, struct err *err) MUST_CHECK;
/*
 * This node is unsealed: trusts whom the state's authority signs, and has it renew this node's certificate long before
 * that ends. Under seal_mutex; what fails is logged. Waits.
 */
void join_trust_stored(struct core *core);
/* The same, if it is unsealed, in the background. */
void join_trust_again(struct core *core);
/* ERR_INVALID if a node in retry_join is initialized. Those that do not answer in time are ignored. Waits. */
int join_check_no_cluster(struct core *core, struct err *err) MUST_CHECK;
/* Starts asking the configured nodes, in the background. */
void join_retry_start(struct core *core);
/* Sees to it that this node trusts the state's authority, as it stands in "core/join". Under seal_mutex. */
int join_trust(struct core *core, const json_t *join, struct err *err) MUST_CHECK;
/* HMAC-SHA-256 by the join secret over each part with its length before it; as hex. */
void join_proof(const unsigned char secret[32], const char *challenge, const char *node_id, const char *cluster_addr,
                const char *csr, char ret_hex[65]);

#endif
