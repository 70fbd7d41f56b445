/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forward_stream.c — answers that are too large for memory: snapshots. The node that was asked keeps one in a file
 * without a name until all of it is there. So its client gets the whole length or an error, as from the active node.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "api/forward/forward_private.h"
#include "core/node/snapshot/snapshot.h"

#define PIECE_SIZE (1u << 20)

static size_t piece_of(uint64_t left)
{
    return left < PIECE_SIZE ? (size_t)left : PIECE_SIZE;
}

int forward_send_file(struct channel *channel, const struct file_range *file, struct arena *arena, struct err *err)
{
    char *piece = arena_alloc(arena, PIECE_SIZE);
    int rc = OK;
    for (uint64_t at = 0; rc == OK && at < file->size; at += piece_of(file->size - at)) {
        size_t len = piece_of(file->size - at);
        if (pread(file->fd, piece, len, file->offset + (off_t)at) != (ssize_t)len)
            return err_set(err, ERR_IO, "the file cannot be read: %s", strerror(errno));
        rc = channel_send(channel, FORWARD_BODY, piece, len, FORWARD_SEND_MS, err);
    }
    return rc;
}

static int write_piece(int fd, const char *piece, size_t len, struct err *err)
{
    while (len > 0) {
        ssize_t n = write(fd, piece, len);
        if (n < 0 && errno != EINTR)
            return err_set(err, errno == ENOSPC ? ERR_NOSPACE : ERR_IO, "%s", strerror(errno));
        piece += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
    return OK;
}

int forward_receive_file(struct channel *channel, const char *dir, uint64_t size, struct file_range *ret,
                         struct err *err)
{
    const void *piece;
    int fd;
    int rc = snapshot_check_room(dir, size, err);
    if (rc == OK)
        rc = file_make_nameless(dir, &fd, err);
    if (rc != OK)
        return rc;
    for (uint64_t at = 0; rc == OK && at < size; at += piece_of(size - at)) {
        rc = forward_receive_body(channel, piece_of(size - at), &piece, err);
        if (rc == OK)
            rc = write_piece(fd, piece, piece_of(size - at), err);
    }
    if (rc == OK)
        *ret = (struct file_range){.fd = fd, .size = size};
    else
        close(fd);
    return rc;
}
