/* SPDX-License-Identifier: Apache-2.0 */
/*
 * source.h — the records in a snapshot of OpenBao or Vault, by their paths.
 *
 * They lie in a file without a name, still encrypted, in the order of their paths; one is decrypted when it is asked
 * for. What has been asked for is remembered, so that in the end somebody can say what nobody wanted.
 *
 *     shares ─▶ unseal key ─core/hsm/barrier-unseal-keys─▶ root key ─core/keyring─▶ a key for each term ─▶ the records
 *
 * Threads: one at a time.
 */
#ifndef COFFER_IMPORT_SOURCE_H
#define COFFER_IMPORT_SOURCE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"

struct core;
struct foreign_keys;
struct import_source;

/* Checks the file, and copies its records to the data directory. ERR_INVALID, saying what is wrong; ERR_NOSPACE;
 * ERR_IO.
 */
int source_open(const struct core *core, const struct file_range *file, struct import_source **ret_source,
                struct err *err) MUST_CHECK;
/* Wipes the keys; NULL is fine. */
void source_close(struct import_source *source);

/*
 * Opens it, and checks that the server itself has vouched for the file. shares: an array of texts; not needed of a
 * server that unsealed itself, whose seal is asked. ERR_INVALID: it does not open with these, or another file was put
 * together from its parts.
 */
int source_unlock(struct import_source *source, const json_t *shares, struct err *err) MUST_CHECK;
/* The key that people there hold shares of, 32 bytes; and {"secret_shares", "secret_threshold"} of it; NULL: nobody
 * holds any. Both borrowed. */
const unsigned char *source_people_key(const struct import_source *source);
const json_t *source_people(const struct import_source *source);

/* The seal of a namespace, while its records are read. */
struct source_seal {
    int shares, threshold;
    unsigned char *unseal_key;  /* 32 bytes of secret memory */
    struct foreign_keys *outer; /* the keys that were in use before */
};
/*
 * Until source_leave_seal(), records are decrypted with the keys of the namespace whose records lie below root.
 * ERR_INVALID: it does not open with these shares.
 */
int source_enter_seal(struct import_source *source, const char *root, const json_t *shares,
                      struct source_seal *ret_seal, struct err *err) MUST_CHECK;
/* Wipes its keys. */
void source_leave_seal(struct import_source *source, struct source_seal *seal);

/* When it rotated its encryption key: {"Disabled", "MaxOperations", "Interval"}; borrowed, or NULL. */
const json_t *source_rotation(const struct import_source *source);

/* While this is set, values are not uncompressed. */
void source_set_raw(struct import_source *source, bool is_raw);
/* Appends a value, uncompressed. ERR_NOTFOUND; ERR_CORRUPT when it does not open. */
int source_get(struct import_source *source, const char *path, struct buf *ret) MUST_CHECK;

/* Records from a place on: prefix is what their paths begin with. One that is `taken` was asked for before. */
struct source_cursor {
    const char *prefix;
    uint64_t at;
    char *path; /* of the record that source_next() has found; until the next call */
    bool is_taken;
};
struct source_cursor source_seek(struct import_source *source, const char *prefix);
/* False when there is no further one; then the cursor is closed. */
bool source_next(struct import_source *source, struct source_cursor *cursor);
void source_cursor_close(struct source_cursor *cursor);
/* Appends the value of the one that was found, which is taken then. Errors as source_get(). */
int source_read(struct import_source *source, struct source_cursor *cursor, struct buf *ret) MUST_CHECK;
/* Says that the one that was found, or all that begin so, need not be read: somebody knows about them. */
void source_skip(struct import_source *source, const struct source_cursor *cursor);
void source_skip_all(struct import_source *source, const char *prefix);

#endif
