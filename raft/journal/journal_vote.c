/* SPDX-License-Identifier: Apache-2.0 */
/* The vote: one sector that is written over in place, so that a full disk does not stop an election. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/secret.h"
#include "raft/journal/journal_private.h"
#include "storage/barrier/crypto.h"

#define SECTOR 512
#define MAGIC  "coffer vote 1\n"
#define SPARE  (64 << 10) /* a whole block, whatever the file system's block size */

static void encode(const struct journal_vote *vote, unsigned char ret[SECTOR])
{
    struct buf buf = BUF_INIT;
    buf_puts(&buf, MAGIC);
    buf_put_u64(&buf, vote->id);
    buf_put_u64(&buf, vote->term);
    buf_put_u64(&buf, vote->vote);
    EVP_MAC_CTX *sums = checksum_new();
    struct aead_part part = {buf.data, buf.len};
    buf_put_u64(&buf, checksum_compute(sums, &part, 1));
    EVP_MAC_CTX_free(sums);
    memset(ret, 0, SECTOR);
    memcpy(ret, buf.data, buf.len);
    buf_close(&buf);
}

/* A sector is written whole or not at all; so whatever is not just as it was encoded is damage. */
static int decode(const unsigned char *data, size_t len, const char *path, struct journal_vote *ret, struct err *err)
{
    unsigned char again[SECTOR];
    struct reader reader = reader_of(data, len);
    reader_bytes(&reader, strlen(MAGIC));
    struct journal_vote vote = {.id = reader_u64(&reader)};
    vote.term = reader_u64(&reader);
    vote.vote = reader_u64(&reader);
    if (len == SECTOR) {
        encode(&vote, again);
        if (vote.id != 0 && memcmp(again, data, SECTOR) == 0) {
            *ret = vote;
            return OK;
        }
    }
    return err_set(err, ERR_CORRUPT, "%s is damaged", path);
}

int journal_make_vote(const char *dir, const struct journal_vote *vote, struct err *err)
{
    char path[PATH_MAX + 8];
    unsigned char sector[SECTOR];
    snprintf(path, sizeof path, "%s/vote", dir);
    encode(vote, sector);
    return file_replace(path, sector, sizeof sector, 0600, err);
}

/* One that was made before the directory had its files written in place. Another time will do, too. */
static void make_anew(const char *path, const struct buf *sector)
{
    if (!file_is_in_place(path) && file_replace(path, sector->data, sector->len, 0600, NULL) != OK)
        log_warn("raft", "%s may not be writable when the disk is full", path);
}

int journal_read_vote(struct journal *journal, const char *dir, struct err *err)
{
    char path[PATH_MAX + 8];
    struct buf content = BUF_INIT;
    snprintf(path, sizeof path, "%s/vote", dir);
    int rc = file_read(path, SECTOR, &content, err);
    if (rc == OK) {
        rc = decode(content.data, content.len, path, &journal->vote, err);
        if (rc == OK && !journal->segments.is_read_only)
            make_anew(path, &content);
    } else if (rc == ERR_NOTFOUND) {
        rc = OK;
    } else if (rc == ERR_TOO_LARGE) {
        rc = err_set(err, ERR_CORRUPT, "%s is damaged", path);
    }
    buf_close(&content);
    return rc;
}

/*
 * btrfs stores so small a file inline, and then needs a free block during each write to it. The file therefore holds
 * a spare block beyond its end. That does not change its size, which earlier releases check.
 */
static void hold_spare(int fd)
{
    (void)fallocate(fd, FALLOC_FL_KEEP_SIZE, SPARE, SPARE); /* most file systems do without */
}

static int write_sector(int fd, const unsigned char sector[SECTOR])
{
    if (pwrite(fd, sector, SECTOR, 0) == SECTOR && fdatasync(fd) == 0)
        return OK;
    return errno == ENOSPC || errno == EDQUOT ? ERR_NOSPACE : ERR_IO;
}

int journal_open_vote(struct journal *journal, const char *dir, struct err *err)
{
    char path[PATH_MAX + 8];
    int rc = OK;
    snprintf(path, sizeof path, "%s/vote", dir);
    bool is_new = journal->vote.id == 0;
    journal->vote.id = journal->segments.id;
    if (is_new)
        rc = journal_make_vote(dir, &journal->vote, err);
    if (rc != OK)
        return rc;
    journal->vote_fd = open(path, O_WRONLY | O_CLOEXEC);
    if (journal->vote_fd < 0)
        return err_set(err, ERR_IO, "%s cannot be opened: %m", path);
    /*
     * After a failed flush it was read from the page cache, and the kernel will not try to write it again. A full disk
     * must not keep the node from starting, though.
     */
    if (!is_new && journal_set_vote(journal, journal->vote.term, journal->vote.vote) == ERR_IO)
        return err_set(err, ERR_IO, "%s cannot be written", path);
    hold_spare(journal->vote_fd);
    return OK;
}

void journal_get_vote(const struct journal *journal, struct journal_vote *ret)
{
    *ret = journal->vote;
}

int journal_set_vote(struct journal *journal, uint64_t term, uint64_t vote)
{
    unsigned char sector[SECTOR];
    struct journal_vote next = {.id = journal->vote.id, .term = term, .vote = vote};
    encode(&next, sector);
    int rc = write_sector(journal->vote_fd, sector);
    bool is_spare_freed = rc == ERR_NOSPACE && ftruncate(journal->vote_fd, SECTOR) == 0;
    if (is_spare_freed)
        rc = write_sector(journal->vote_fd, sector);
    if (rc == OK)
        journal->vote = next;
    else
        log_error("raft", "cannot write the vote: %m");
    if (is_spare_freed)
        hold_spare(journal->vote_fd);
    return rc;
}
