/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seal_private.h — between seal*.c and join*.c.
 */
#ifndef COFFER_CORE_SEAL_PRIVATE_H
#define COFFER_CORE_SEAL_PRIVATE_H

#include <stddef.h>

#include "base/buf.h"
#include "core/context/core.h"
#include "core/node/seal/seal_type.h"
#include "storage/barrier/barrier.h"
#include "storage/txn/txn.h"

#define SETTLE_MS         5000 /* how long an answer waits for the node to become active, or a standby */
#define SEAL_WRAPPED_SIZE 60
#define SEAL_ROOT_KEY     "coffer root key" /* what an unseal key wraps */
#define SEAL_ROTATED      "coffer rotated root key"

/* Appends a secret, encrypted by a key: nonce 12 ‖ AES-256-GCM ‖ tag 16. Bound to its purpose. */
void seal_wrap(const unsigned char key[BARRIER_KEY_SIZE], const char *purpose,
               const unsigned char secret[BARRIER_KEY_SIZE], struct buf *ret);
/* ERR_DENIED when the key does not fit, the data is damaged, or it is for another purpose. */
int seal_unwrap(const unsigned char key[BARRIER_KEY_SIZE], const char *purpose, const void *data, size_t len,
                unsigned char ret_secret[BARRIER_KEY_SIZE]) MUST_CHECK;
/*
 * The root key, out of what is stored of it: encrypted by the unseal key, or, since it was rotated and nobody had the
 * unseal key then, by another one that comes of it.
 */
int seal_unwrap_root_key(const unsigned char unseal_key[BARRIER_KEY_SIZE], const struct buf *wrapped,
                         unsigned char ret_root_key[BARRIER_KEY_SIZE]) MUST_CHECK;
/* That other one. It is kept behind the barrier. */
void seal_root_wrapper(const unsigned char unseal_key[BARRIER_KEY_SIZE], unsigned char ret_key[BARRIER_KEY_SIZE]);
/* The X25519 private key that belongs to a recovery key. */
void recovery_private_key(const unsigned char recovery_key[BARRIER_KEY_SIZE], unsigned char ret_key[32]);
/* What is stored of a recovery key, to know it again: it cannot be turned back. */
void recovery_mark(const unsigned char recovery_key[BARRIER_KEY_SIZE], char ret_hex[65]);

/* What the cluster stores of its seal: {"type","shares","threshold"}; of an automatic one the shares are of the
 * recovery key, and there are "recovery" (recovery_mark's) and "stored" (see seal_copies.h). A new reference; NULL when
 * the cluster is not initialized. Under seal_mutex, unless it is known to be. */
json_t *seal_config(struct core *core);
/* Finds the configured types and checks their settings; sets core->node->seal. */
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

/* Takes over value. */
int seal_put_text(struct request *req, enum txn_clear record, json_t *value) MUST_CHECK;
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

/* ---- seal_keep.c ---- */

/* NULL when there is no such seal, or nothing of it to keep up. The settings are borrowed. */
struct seal_keeper *seal_keeper_start(const struct seal_type *seal, const json_t *settings);
/* Waits for a call that is under way. NULL is fine. */
void seal_keeper_stop(struct seal_keeper *keeper);

#endif
