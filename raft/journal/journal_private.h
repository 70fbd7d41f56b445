/* SPDX-License-Identifier: Apache-2.0 */
/*
 * journal_private.h — the parts of the journal to each other.
 */
#ifndef COFFER_RAFT_JOURNAL_PRIVATE_H
#define COFFER_RAFT_JOURNAL_PRIVATE_H

#include <openssl/evp.h>
#include <stdbool.h>

#include "base/buf.h"
#include "raft/journal/journal.h"
#include "raft/journal/segments.h"
#include "raft/journal/record.h"

struct journal {
    struct segments segments;
    EVP_MAC_CTX *write_sums, *read_sums;
    /* the writer's */
    uint64_t position;  /* of what is written next */
    struct record last; /* what was written last */
    struct buf out;
    /* Changed with segments.lock held. */
    uint64_t first, next;
    uint64_t *places; /* where each entry is: a ring, by index */
    size_t cap;       /* a power of two */
    int vote_fd;
    struct journal_vote vote; /* its id is 0 until there is one */
};

/* Takes records into account that are on disk, all of one write. */
void journal_note(struct journal *journal, const struct record *records, size_t n);
/* Takes the lock. 0 if the log has no such entry. */
uint64_t journal_position_of(struct journal *journal, uint64_t index);

/* ---- journal_scan.c ---- */
/*
 * Reads the files: what they hold, and whether that is all. Entries up to `in_state` may be missing. ERR_NOTFOUND:
 * nothing at all; ERR_CORRUPT; ERR_IO.
 */
int journal_scan(struct journal *journal, uint64_t in_state, struct err *err) MUST_CHECK;

/* ---- journal_lmdb.c ---- */
/* Whether the log is as programs of the first form have it. */
bool journal_has_lmdb(const struct journal *journal);
/* Checks it, and changes nothing. The journal gets its bounds, but no entries. */
int journal_inspect_lmdb(struct journal *journal, struct err *err) MUST_CHECK;
/* Deletes it, if it is there. */
int journal_remove_lmdb(const struct journal *journal, struct err *err) MUST_CHECK;
/* Takes it over into the journal, which is empty, and deletes it. */
int journal_take_lmdb(struct journal *journal, struct err *err) MUST_CHECK;

/* ---- journal_vote.c ---- */
/* vote.id stays 0 when there is none. */
int journal_read_vote(struct journal *journal, const char *dir, struct err *err) MUST_CHECK;
int journal_make_vote(const char *dir, const struct journal_vote *vote, struct err *err) MUST_CHECK;
/* Makes it if need be, with the log's id. */
int journal_open_vote(struct journal *journal, const char *dir, struct err *err) MUST_CHECK;

#endif
