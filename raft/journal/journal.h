/* SPDX-License-Identifier: Apache-2.0 */
/*
 * journal.h — the log on disk: files that are written from front to end, one flush for each write; and beside it the
 * vote.
 *
 *     <dir>/log/00000001.log …   segments.h, record.h
 *     <dir>/vote                 one sector: the node's number, its term, its vote, a checksum
 *
 * Each sum is over the one before and the entry; what a power failure cuts short is told from damage (journal_scan.c).
 * The vote needs no room on the disk when it changes, and neither does the log as long as its files have some.
 *
 * Threads: one writes at a time; journal_read() and journal_scrub() may be called by any, and journal_tend() by one
 * other.
 */
#ifndef COFFER_RAFT_JOURNAL_H
#define COFFER_RAFT_JOURNAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "raft/driver/entry.h"

struct journal;

/* What is done in one write, in order. */
enum journal_kind {
    JOURNAL_APPEND, /* what lies at or behind the first entry goes; then the entries */
    JOURNAL_TRIM,   /* what lies before `first` goes */
    JOURNAL_RESET,  /* all goes; the next entry will be `first` */
};
struct journal_op {
    enum journal_kind kind;
    struct entry *const *entries;
    size_t n;
    uint64_t first;
};

struct journal_vote {
    uint64_t id; /* drawn when the journal was made, never 0 */
    uint64_t term;
    uint64_t vote;
};

/* Opens or makes it, and reads all of it; one that a program of the first form left is taken over. Errors: ERR_CORRUPT,
 * naming the file; ERR_NOSPACE; ERR_IO. */
int journal_open(const char *dir, struct journal **ret_journal, struct err *err) MUST_CHECK;
/* The same for a state that durably holds the entries up to `in_state`: damage to those is passed over. */
int journal_open_behind(const char *dir, uint64_t in_state, struct journal **ret_journal, struct err *err) MUST_CHECK;
/*
 * Returns what journal_open_behind() would, but changes nothing. ret_journal is always set, for reading only: it has
 * the entries before the first damage that matters (none of a log of the first form), and the vote if that is whole.
 */
int journal_inspect(const char *dir, uint64_t in_state, struct journal **ret_journal, struct err *err) MUST_CHECK;
/* The damage that was passed over, as a sentence that names the file; NULL if there was none. */
const char *journal_damage(const struct journal *journal);
/* Replaces whatever is there by this vote and an empty log, whose next entry will be `first`. */
int journal_replace(const char *dir, const struct journal_vote *vote, uint64_t first, struct err *err) MUST_CHECK;
void journal_close(struct journal *journal);
/* Where it begins, and the index behind its last entry. The writer's thread only. */
void journal_bounds(const struct journal *journal, uint64_t *ret_first, uint64_t *ret_next);
/*
 * All is on disk when it returns OK. ERR_NOSPACE: nothing was done, and it may be tried again. ERR_IO: what is on disk
 * is unknown; the process must end.
 */
int journal_write(struct journal *journal, const struct journal_op *ops, size_t n, struct err *err) MUST_CHECK;
/* A new reference; NULL when it is not there, or damaged. */
struct entry *journal_read(struct journal *journal, uint64_t index);
/* Without its data, and so unchecked; false when it is not there. */
bool journal_read_head(struct journal *journal, uint64_t index, struct entry_head *ret);
/*
 * Verifies about so many bytes of entries from `index` on, read from the disk and not from the page cache where the
 * file system allows that, and advances `index`. ret_is_done: there are no more. ERR_CORRUPT: the entry at `index` is
 * damaged. ERR_IO: the disk cannot read it. ERR_UNAVAILABLE says nothing about the log.
 */
int journal_scrub(struct journal *journal, uint64_t *index, size_t bytes, bool *ret_is_done) MUST_CHECK;
/* Whether the open files are no longer the ones in the log's directory. Any thread. */
bool journal_was_replaced(struct journal *journal);
/*
 * Now and then: makes the next file before it is needed, if the disk has room, and deletes what is too much. Takes as
 * long as the disk does.
 */
void journal_tend(struct journal *journal, bool has_room);

/* Any one thread at a time, apart from the writer's. */
void journal_get_vote(const struct journal *journal, struct journal_vote *ret);
int journal_set_vote(struct journal *journal, uint64_t term, uint64_t vote) MUST_CHECK;

#endif
