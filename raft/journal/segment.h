/* SPDX-License-Identifier: Apache-2.0 */
/*
 * segment.h — one of the log's files: a page with a header, then bytes.
 *
 *     magic ‖ id u64 ‖ start u64 ‖ size u64 ‖ is_left u64 ‖ sum u64
 *
 * Errors name the file.
 */
#ifndef COFFER_RAFT_SEGMENT_H
#define COFFER_RAFT_SEGMENT_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

#define SEGMENT_HEADER_SIZE 4096

struct segment {
    int fd;
    const char *dir;
    unsigned number; /* its name in there */
    uint64_t id;     /* of the log that it belongs to */
    uint64_t start;  /* the position of its first byte; 0 while it never had one */
    uint64_t size;   /* without the header */
    bool is_left;    /* another one follows: if that is not there it was lost */
};

/* dir/00000001.log, or with another ending. */
void segment_path(const char *dir, unsigned number, const char *ending, char ret[PATH_MAX]);
/*
 * Makes one of this size; it has its name when it is whole. is_zeroed: all of it is written once, which takes as long
 * as the disk does. ERR_NOSPACE: there is nothing.
 */
int segment_make(struct segment *segment, bool is_zeroed, struct err *err) MUST_CHECK;
/* Learns from the header what is not known yet. ERR_CORRUPT; ERR_IO. */
int segment_open(struct segment *segment, bool is_read_only, struct err *err) MUST_CHECK;
void segment_close(struct segment *segment);
/* Writes the header, and flushes. */
int segment_mark(const struct segment *segment, struct err *err) MUST_CHECK;
/* ERR_NOSPACE: some of it may be written. */
int segment_write(const struct segment *segment, uint64_t at, const void *data, size_t len, struct err *err) MUST_CHECK;
int segment_flush(const struct segment *segment, struct err *err) MUST_CHECK;

static inline uint64_t segment_end(const struct segment *segment)
{
    return segment->start + segment->size;
}

#endif
