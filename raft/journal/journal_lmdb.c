/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/journal/journal_lmdb.h"

#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "storage/barrier/crypto.h"

#define GROUP_ENTRIES 1024
#define GROUP_BYTES   (8u << 20)

static void path_in(const struct journal *journal, const char *name, char ret[PATH_MAX])
{
    snprintf(ret, PATH_MAX, "%s/%s", journal->segments.dir, name);
}

bool journal_has_lmdb(const struct journal *journal)
{
    char path[PATH_MAX];
    path_in(journal, "data.mdb", path);
    return !file_is_absent(path);
}

uint64_t journal_lmdb_sum(EVP_MAC_CTX *sums, uint64_t previous, uint64_t index, uint64_t term, uint8_t type,
                          const void *data, size_t len)
{
    uint64_t numbers[] = {htobe64(previous), htobe64(index), htobe64(term), htobe64(type)};
    const struct aead_part parts[] = {{numbers, sizeof numbers}, {data, len}};
    return checksum_compute(sums, parts, 2);
}

static int skip_entry(void *arg, uint64_t first, struct entry *entry, struct err *err)
{
    (void)arg, (void)first, (void)err;
    entry_unref(entry);
    return OK;
}

int journal_inspect_lmdb(struct journal *journal, struct err *err)
{
    char path[PATH_MAX];
    struct journal_lmdb_head head;
    path_in(journal, "data.mdb", path);
    int rc = journal_lmdb_check(path, skip_entry, NULL, &head, err);
    if (rc == OK && head.first > 0) {
        journal->first = head.first;
        journal->next = head.next;
    }
    return rc;
}

int journal_remove_lmdb(const struct journal *journal, struct err *err)
{
    char path[PATH_MAX];
    path_in(journal, "data.mdb", path);
    return unlink(path) == 0 || errno == ENOENT ? OK : err_set(err, ERR_IO, "%s cannot be deleted: %m", path);
}

/* ---- Converting from LMDB to segments ---- */

struct taking {
    struct journal *journal;
    struct entry *entries[GROUP_ENTRIES];
    size_t n, bytes;
};

static int write_taken(struct taking *taking, struct err *err)
{
    const struct journal_op append = {.kind = JOURNAL_APPEND, .entries = taking->entries, .n = taking->n};
    int rc = taking->n == 0 ? OK : journal_write(taking->journal, &append, 1, err);
    while (taking->n > 0)
        entry_unref(taking->entries[--taking->n]);
    taking->bytes = 0;
    return rc;
}

static int begin_at(struct journal *journal, uint64_t first, struct err *err)
{
    const struct journal_op reset = {.kind = JOURNAL_RESET, .first = first};
    return journal_write(journal, &reset, 1, err);
}

static int take_entry(void *arg, uint64_t first, struct entry *entry, struct err *err)
{
    struct taking *taking = arg;
    int rc = entry->index == first ? begin_at(taking->journal, first, err) : OK;
    taking->entries[taking->n++] = entry;
    taking->bytes += entry->len;
    if (rc == OK && (taking->n == GROUP_ENTRIES || taking->bytes >= GROUP_BYTES))
        rc = write_taken(taking, err);
    return rc;
}

int journal_take_lmdb(struct journal *journal, struct err *err)
{
    char path[PATH_MAX];
    struct journal_lmdb_head head;
    struct taking taking = {.journal = journal};
    path_in(journal, "data.mdb", path);
    int rc = journal_lmdb_check(path, take_entry, &taking, &head, err);
    if (rc == OK && head.next == head.first && head.first > 0)
        rc = begin_at(journal, head.first, err);
    if (rc == OK)
        rc = write_taken(&taking, err);
    while (taking.n > 0)
        entry_unref(taking.entries[--taking.n]);
    if (rc == OK)
        rc = journal_remove_lmdb(journal, err);
    if (rc != OK)
        return rc;
    log_info("raft", "%s was converted: the log now has its own file format", path);
    return file_sync_dir(journal->segments.dir, err);
}
