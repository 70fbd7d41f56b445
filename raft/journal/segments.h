/* SPDX-License-Identifier: Apache-2.0 */
/*
 * segments.h — one endless row of bytes, kept in files that are used in turn.
 *
 * A position is counted from the beginning of the row and never comes again. Which file holds it the headers say, not
 * the names. A file whose bytes are needed no more becomes the next one: where a file system discards what is freed,
 * deleting much at once would stall the disk.
 *
 * Threads: one writes and releases; one reads; one tends. `lock` guards what they share.
 */
#ifndef COFFER_RAFT_SEGMENTS_H
#define COFFER_RAFT_SEGMENTS_H

#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "raft/journal/segment.h"

struct segments {
    char dir[PATH_MAX - 32];
    uint64_t id; /* of the log */
    pthread_mutex_t lock;
    struct segment *all; /* the spare ones, the next to be used first; then those in use, in order */
    size_t n, n_spare;
    uint64_t end; /* the position behind the last; the writer's */
    unsigned last_number;
    bool is_read_only;
    struct err damage; /* what was passed over while opening; the last, if there was more */
};

void segments_init(struct segments *segments, const char *dir);
/*
 * id: 0 when it is not known. A file without a valid header counts as missing, and is noted in `damage`: it may be a
 * spare one. ERR_NOTFOUND: none is in use; ERR_CORRUPT, naming the file; ERR_IO.
 */
int segments_open(struct segments *segments, uint64_t id, struct err *err) MUST_CHECK;
/* Deletes the files that were passed over, once it is known that nothing needs them. */
int segments_remove_damaged(struct segments *segments, struct err *err) MUST_CHECK;
void segments_close(struct segments *segments);
/* Deletes them all, and what is left of such as were being made. */
int segments_remove(struct segments *segments, struct err *err) MUST_CHECK;

/* ---- The writer's ---- */

uint64_t segments_start(const struct segments *segments);
uint64_t segments_end(const struct segments *segments);
/* Sees to it that all before `end` can be written. ERR_NOSPACE: nothing has changed. */
int segments_reserve(struct segments *segments, uint64_t end, struct err *err) MUST_CHECK;
/* ERR_NOSPACE: some of it may be written. */
int segments_write(struct segments *segments, uint64_t at, const void *data, size_t len, struct err *err) MUST_CHECK;
/* Flushes what was written there. */
int segments_sync(struct segments *segments, uint64_t from, uint64_t to, struct err *err) MUST_CHECK;
/* What comes before is needed no more. */
void segments_release(struct segments *segments, uint64_t before);

/* ---- Others' ---- */

/* With the lock held. */
bool segments_read(const struct segments *segments, uint64_t at, void *data, size_t len);
/* The file with this position, the offset there, and the bytes from there to its end. False: none has it. */
bool segments_locate(struct segments *segments, uint64_t at, char ret_path[PATH_MAX], uint64_t *ret_offset,
                     uint64_t *ret_room);
/* Makes the next file before it is needed, if there is room; deletes one that is too many. */
void segments_tend(struct segments *segments, bool has_room);
/* The name of the file with this position, for messages. */
void segments_path(const struct segments *segments, uint64_t at, char ret[PATH_MAX]);

#endif
