/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seal_copies.h — the configured seals, and the encrypted copies of the unseal key: one for each seal.
 *
 * The seal's record (seal_config()) has the first copy in "type" and "stored", where every version looks. With several
 * seals, or a copy for the recovery key, it also has
 *
 *     "copies": {"of": <stored>, "seals": [{"name", "type", "stored"}, …], "recovery": <seal_recovery.c>}
 *
 * An older version that replaces the unseal key leaves "copies" as it is. "of" then differs from "stored", and the
 * copies are ignored. See docs/decisions/0039-several-seals.md.
 */
#ifndef COFFER_CORE_SEAL_COPIES_H
#define COFFER_CORE_SEAL_COPIES_H

#include <jansson.h>
#include <stdbool.h>

#include "seal/seal_type.h"

struct core;

/* A seal stanza; valid until the core is closed. */
struct seal {
    const char *name;
    const struct seal_type *type;
    const json_t *settings;
};

struct seals {
    struct seal all[SEALS_MAX];
    size_t n;
};

/* By priority, without the disabled one. None if people keep the key. */
struct seals seals_configured(const struct core *core);

/* The same of these stanzas, as in core_options.seals. */
struct seals seals_of(const json_t *stanzas);

/* "copies" of a record, borrowed; NULL if there are none, or they are of a former unseal key. */
json_t *seal_copies_of(const json_t *config);
/* The same, added to the record if need be. The record must have "stored". */
json_t *seal_copies_make(json_t *config);
/* Replaces all copies in a record. copies: as seal_auto_encrypt() gives them. */
void seal_copies_put(json_t *config, json_t *copies);
/* Whether the record has a copy made by a seal of this type. */
bool seal_copies_have_type(const json_t *config, const struct seal_type *type);
/* Whether it has a copy for each of these seals, and no other. */
bool seal_copies_match(const json_t *config, const struct seals *seals);

/* A set of a record's copies has bit i for the i-th seal's copy, and this one for the recovery key's. */
#define SEAL_COPY_RECOVERY SEALS_MAX
#define SEAL_RECOVERY_NAME "recovery keys" /* no seal's name has a space */
unsigned seal_copies_stored(const json_t *config);
/*
 * The copies that this node's configuration asks for. can_decrypt: one of its seals decrypts the unseal key. Only that
 * identifies a single copy, which has no name.
 */
unsigned seal_copies_configured(const struct core *core, const json_t *config, bool can_decrypt);
/* Of the copy with this bit; borrowed. */
const char *seal_copy_name(const json_t *config, unsigned bit);
const char *seal_copy_type(const json_t *config, unsigned bit);
/* Appends the names of a set, for messages. */
void seal_copies_describe(const json_t *config, unsigned set, struct buf *ret);

/* Encrypts the key and checks that the seal decrypts it again. ret_copy: a new reference. Waits for the seal. */
int seal_copy_encrypt(const struct seal *seal, const unsigned char key[BARRIER_KEY_SIZE], json_t **ret_copy,
                      struct err *err) MUST_CHECK;
/*
 * Decrypts the copy of this seal's name; if there is none, as after a change of name, any of its type. ret_is_old (or
 * NULL): with a key that is being replaced. Waits for the seal.
 */
int seal_copy_decrypt(const struct seal *seal, const json_t *config, unsigned char ret_key[BARRIER_KEY_SIZE],
                      bool *ret_is_old, struct err *err) MUST_CHECK;

#endif
