/* SPDX-License-Identifier: Apache-2.0 */
/*
 * store.h — the records of external keys, in each namespace:
 *
 *   core/external-keys/configs/<config>           {"plugin", "values", "pin_verified_s"}
 *   core/external-keys/keys/<config>/<key>        {"values", "grants": {<mount UUID>: true}, "public", "pinned_id"}
 *   core/external-keys/claims/<config>:<key>      {<mount UUID>: the public key that the mount depends on}
 *
 * "public" and "pinned_id" are set at the first contact. Claims are a record of their own, because an import may
 * bring a mount without its key. Records that are returned are owned by the request.
 */
#ifndef COFFER_CORE_RECORDS_EXTERNAL_KEY_STORE_H
#define COFFER_CORE_RECORDS_EXTERNAL_KEY_STORE_H

#include "core/engine/request.h"
#include "external_key/provider.h"

#define EXTERNAL_CONFIGS_DIR "core/external-keys/configs/"
#define EXTERNAL_KEYS_DIR    "core/external-keys/keys/"

struct external_key {
    const char *config_name, *name; /* name is NULL for a config alone */
    json_t *config, *record;
};

/* Loads a config without a key. Returns ERR_NOTFOUND, without a message, if there is none. */
int external_config_load(struct request *req, const char *name, struct external_key *ret) MUST_CHECK;
/* Sets key->name and key->record in a loaded config. ERR_NOTFOUND, without a message. */
int external_key_load(struct request *req, const char *name, struct external_key *key) MUST_CHECK;
/* Loads a config and, unless name is NULL, a key. ERR_NOTFOUND, without a message, if either is missing. */
int external_key_look_up(struct request *req, const char *config_name, const char *name,
                         struct external_key *ret) MUST_CHECK;
/* The same, but with ERR_INVALID and a message. */
int external_key_find(struct request *req, const char *config_name, const char *name,
                      struct external_key *ret) MUST_CHECK;

int external_config_save(struct request *req, const struct external_key *key) MUST_CHECK;
int external_key_save(struct request *req, const struct external_key *key) MUST_CHECK;
int external_config_delete(struct request *req, const struct external_key *key) MUST_CHECK;
int external_key_delete(struct request *req, const struct external_key *key) MUST_CHECK;

/* The names of all configs or, with a config's name, of its keys. */
int external_key_names(struct request *req, const char *config_name, json_t **ret_names) MUST_CHECK;
typedef int external_key_visit(struct request *req, struct external_key *key, void *arg);
/* Visits the keys of a loaded config, until a visit fails. */
int external_key_each(struct request *req, const struct external_key *config, external_key_visit *visit,
                      void *arg) MUST_CHECK;

/* "config:key"; owned by the arena. */
const char *external_key_ref(struct request *req, const struct external_key *key);

struct external_claim {
    const char *mount_path, *public_key; /* both NULL if no mount uses the key */
};
int external_key_find_claim(struct request *req, const struct external_key *key, struct external_claim *ret) MUST_CHECK;

/*
 * Notes in a config that its PIN is being written, which lets each node try that PIN once more. Each write gets a later
 * time than the one before, also within a second.
 */
void external_config_note_pin(json_t *config);
/* The result borrows from the key and the request. */
struct device external_key_device(struct request *req, const struct external_key *key);
/*
 * Fetches the public key, has the device prove that it can sign with it, and updates key->record without saving it.
 * `expected` is the public key that it must be, or NULL. Blocks.
 */
int external_key_contact(struct request *req, struct external_key *key, const char *expected) MUST_CHECK;

/* How often external_key_count_stale() was called in this process. */
uint64_t external_key_stale_count(void);

#endif
