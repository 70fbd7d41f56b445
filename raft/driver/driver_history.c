/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects diverged histories: a majority was restored from older copies of its disks and continued, while this node has
 * the entries that originally followed those copies. Each side may have acknowledged writes that the other lacks, so no
 * program can choose between them. The node that detects the divergence stops.
 *
 * Usually the terms in any AppendEntries reveal it. But the second history reuses terms and indexes, so two different
 * entries may have the same term and index. Therefore a follower also asks each new leader to compare the entries that
 * it already had and that Raft assumes to match.
 *
 * A node that starts with entries of a later term than the leader's would depose the leader, win the election, and
 * overwrite the other history. So it sends FRAME_AHEAD instead of rejecting that leader. If there is only one history,
 * a majority has already moved to the later term, so the stale leader steps down by itself. If instead a majority still
 * confirms the leader, there are two histories: the leader answers FRAME_STILL_LEADING, and the node stops.
 *
 * FRAME_AHEAD, FRAME_STILL_LEADING: the leader's term u64.
 * FRAME_COMPARE: term u64 ‖ first index u64 ‖ last index u64 ‖ digest u64.
 * FRAME_COMPARED: term u64 ‖ last index u64 ‖ whether the leader's differ u64.
 */
#include <stdio.h>

#include "base/log.h"
#include "raft/driver/driver_private.h"

#define RANGE_MAX    64   /* entries in a digest */
#define DIGEST_BYTES 1024 /* bytes hashed of a command; its time and ciphertext make them unique */

static uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void stop_diverged(struct driver *driver, uint64_t leader, uint64_t index)
{
    char why[256];
    struct member member;
    snprintf(why, sizeof why, "this node and the leader, %s, have different histories at or before entry %llu",
             driver_name_of(driver, leader, &member), (unsigned long long)index);
    driver->broken = true;
    driver->ops->diverged(driver->ctx, why);
}

static void tell_stopping(struct driver *driver, uint64_t follower)
{
    struct member member;
    if (driver_may_complain(driver))
        log_warn("raft", "node %s has a different history, and stops", driver_name_of(driver, follower, &member));
}

static void send_numbers(struct driver *driver, uint64_t to, uint8_t type, const uint64_t *numbers, size_t n)
{
    struct buf frame = BUF_INIT;
    for (size_t i = 0; i < n; i++)
        buf_put_u64(&frame, numbers[i]);
    driver->ops->send(driver->ctx, to, type, frame.data, frame.len);
    buf_close(&frame);
}

/* ---- Comparing terms ---- */

/*
 * True if the leader's entry `theirs` cannot be in the same log as this node's committed entry `common`. Terms never
 * decrease within a log.
 */
static bool contradicts(const struct driver *driver, struct position common, struct position theirs)
{
    if (theirs.index > common.index)
        return theirs.term < common.term;
    uint64_t own = driver_term_at(driver, theirs.index);
    return own != 0 ? theirs.term != own : theirs.term > common.term;
}

/* A leader has every entry committed before its term. Stops this node if the message contradicts that. */
static bool has_committed(struct driver *driver, uint64_t from, const struct message *message)
{
    const struct raft_append_entries *args = &message->raft.append_entries;
    struct position common = {driver->raft.commit_index, driver_term_at(driver, driver->raft.commit_index)};
    if (common.term == 0)
        return true;
    bool differs = contradicts(driver, common, (struct position){args->prev_log_index, args->prev_log_term});
    for (unsigned i = 0; i < args->n_entries && !differs; i++)
        differs = contradicts(driver, common, (struct position){message->entries[i]->index, message->entries[i]->term});
    if (differs)
        stop_diverged(driver, from, common.index);
    return !differs;
}

/* Whether this node was started with entries of a term later than `term`. */
static bool is_ahead_of(const struct driver *driver, uint64_t term)
{
    return driver->history.term == 0 && driver->raft.state != RAFT_LEADER &&
           driver_term_at(driver, tail_last(&driver->tail)) > term;
}

bool driver_history_fits(struct driver *driver, uint64_t from, const struct message *message)
{
    uint64_t term = message->raft.append_entries.term;
    if (!is_ahead_of(driver, term))
        return term < driver->raft.current_term || has_committed(driver, from, message);
    send_numbers(driver, from, FRAME_AHEAD, &term, 1);
    return false;
}

static bool is_own_term(const struct driver *driver, const void *payload, size_t len)
{
    struct reader reader = reader_of(payload, len);
    return reader_u64(&reader) == driver->raft.current_term && reader_done(&reader);
}

void driver_history_challenged(struct driver *driver, uint64_t from, const void *payload, size_t len)
{
    struct peer *peer = driver_peer(driver, from);
    if (!driver_leads(driver) || !is_own_term(driver, payload, len))
        return;
    if (peer->ahead_since == 0)
        peer->ahead_since = driver_now(driver);
    if (!driver_promise_confirmed_after(driver, peer->ahead_since))
        return;
    tell_stopping(driver, from);
    send_numbers(driver, from, FRAME_STILL_LEADING, (uint64_t[]){driver->raft.current_term}, 1);
}

void driver_history_refuted(struct driver *driver, uint64_t from, const void *payload, size_t len)
{
    struct reader reader = reader_of(payload, len);
    uint64_t term = reader_u64(&reader);
    if (reader_done(&reader) && is_ahead_of(driver, term))
        stop_diverged(driver, from, tail_last(&driver->tail));
}

/* ---- Comparing content ---- */

static uint64_t mix_digest(uint64_t digest, uint64_t value)
{
    digest = (digest ^ value) * 0x100000001b3u;
    return digest ^ digest >> 29;
}

/*
 * Hashes the terms and types of a range of entries, and the content of the first if it is a command. The content of
 * configurations is left out, because a recovery replaces it. Returns false if the log lacks part of the range.
 */
static bool digest_of(struct driver *driver, uint64_t first, uint64_t last, uint64_t *ret_digest)
{
    const struct tail_slot *slot = tail_at(&driver->tail, first);
    uint64_t digest = 0;
    if (slot == NULL || last > tail_last(&driver->tail))
        return false;
    if (slot->type == ENTRY_COMMAND) {
        struct entry *entry = slot->entry != NULL ? entry_ref(slot->entry) : driver->ops->log_read(driver->ctx, first);
        if (entry == NULL)
            return false;
        for (size_t i = 0; i < entry->len && i < DIGEST_BYTES; i++)
            digest = mix_digest(digest, entry->data[i]);
        entry_unref(entry);
    }
    for (uint64_t index = first; index <= last; index++)
        digest = mix_digest(mix_digest(digest, tail_term(&driver->tail, index)), tail_at(&driver->tail, index)->type);
    *ret_digest = digest;
    return true;
}

/* Finds the last command up to `last`. Two histories with the same command at the same index agree up to there. */
static uint64_t last_command(const struct driver *driver, uint64_t last)
{
    uint64_t index = last;
    while (index > driver->tail.first && last - index + 1 < RANGE_MAX &&
           tail_at(&driver->tail, index)->type != ENTRY_COMMAND)
        index--;
    return index;
}

void driver_history_begin(struct driver *driver, uint64_t term)
{
    if (term >= driver->raft.current_term && term > driver->history.term)
        driver->history = (struct history){.term = term, .inherited = tail_last(&driver->tail)};
}

void driver_history_appended(struct driver *driver, uint64_t first)
{
    driver->history.inherited = min_u64(driver->history.inherited, first - 1);
}

void driver_history_ask(struct driver *driver, uint64_t leader)
{
    struct history *history = &driver->history;
    if (!driver_follows(driver, leader) || history->term != driver->raft.current_term ||
        history->compared >= history->inherited)
        return;
    uint64_t last = min_u64(driver->raft.follower_state.match, history->inherited), now = driver_now(driver), digest;
    if (last <= history->compared || tail_at(&driver->tail, last) == NULL || now < history->ask_from)
        return;
    uint64_t first = last_command(driver, last);
    history->ask_from = now + driver->options.election_ms;
    if (digest_of(driver, first, last, &digest))
        send_numbers(driver, leader, FRAME_COMPARE, (uint64_t[]){history->term, first, last, digest}, 4);
}

/* Trimmed entries cannot be compared. A follower that is so far behind gets a snapshot anyway. */
void driver_history_asked(struct driver *driver, uint64_t from, const void *payload, size_t len)
{
    struct reader reader = reader_of(payload, len);
    uint64_t term = reader_u64(&reader), first = reader_u64(&reader), last = reader_u64(&reader);
    uint64_t theirs = reader_u64(&reader), own;
    if (!reader_done(&reader) || driver->raft.state != RAFT_LEADER || term != driver->raft.current_term ||
        first > last || last - first >= RANGE_MAX)
        return;
    bool differs = last > tail_last(&driver->tail) || (digest_of(driver, first, last, &own) && own != theirs);
    if (differs)
        tell_stopping(driver, from);
    send_numbers(driver, from, FRAME_COMPARED, (uint64_t[]){term, last, differs}, 3);
}

void driver_history_answered(struct driver *driver, uint64_t from, const void *payload, size_t len)
{
    struct history *history = &driver->history;
    struct reader reader = reader_of(payload, len);
    uint64_t term = reader_u64(&reader), last = reader_u64(&reader), differs = reader_u64(&reader);
    if (!reader_done(&reader) || !driver_follows(driver, from) || term != driver->raft.current_term ||
        last <= history->compared || last > history->inherited)
        return;
    history->compared = last;
    history->ask_from = 0;
    if (differs != 0)
        stop_diverged(driver, from, last);
}
