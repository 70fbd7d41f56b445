/* SPDX-License-Identifier: Apache-2.0 */
/* source_private.h — between source.c, which finds records, and source_unlock.c, which finds the keys for them. */
#ifndef COFFER_IMPORT_SOURCE_PRIVATE_H
#define COFFER_IMPORT_SOURCE_PRIVATE_H

#include "archive/foreign_record.h"
#include "import/source.h"

struct import_source {
    const struct core *core;
    int fd;
    const unsigned char *data; /* the file, mapped */
    uint64_t size;
    uint64_t stride, n_marks, *marks; /* where a record begins, in every stride */
    unsigned char *taken;             /* a bit for each grain, of its record */
    uint64_t looked_at;
    struct buf sums, sealed;   /* what the server has vouched for; empty where it could not */
    json_t *seal;              /* core/seal-config */
    json_t *people;            /* the same of the key that people hold shares of; or NULL */
    unsigned char *people_key; /* secret memory */
    struct foreign_keys *keys;
    json_t *rotation; /* the keyring's "RotationConfig"; or NULL */
    bool is_raw;      /* see source_set_raw() */
};

/* source_unpack.c: writes all records of a file to source->fd, and sets what is known of them. Errors as source_open().
 */
int source_unpack(struct import_source *source, const struct file_range *file, struct err *err) MUST_CHECK;

/* A record as it lies there, encrypted or not; it is taken then. False when there is none. */
bool source_find(struct import_source *source, const char *path, struct foreign_record *ret);

#endif
