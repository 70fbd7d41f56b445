/* SPDX-License-Identifier: Apache-2.0 */
/* file_name.c — from an API path to a file name that git can check out on Linux, macOS and Windows. */
#include <ctype.h>
#include <openssl/sha.h>
#include <string.h>

#include "base/encoding.h"
#include "base/glob.h"
#include "base/str.h"
#include "cli/export/export.h"

#define SEGMENT_MAX     120
#define NAME_MAX_LENGTH 400
#define HASH_BYTES      16

/* Windows takes these for devices, also with an extension. */
static bool is_device(struct cli *cli, const char *segment)
{
    static const char *const devices[] = {"con", "prn", "aux", "nul", NULL};
    const char *stem = arena_strndup(&cli->arena, segment, strcspn(segment, "."));
    bool is_port = str_starts_with(stem, "com") || str_starts_with(stem, "lpt");
    return str_is_one_of(stem, devices) || (is_port && strlen(stem) == 4 && isdigit((unsigned char)stem[3]));
}

/* A capital becomes '+' and the small letter, and an empty segment '%'. Other unsafe bytes are percent-encoded. */
static void put_segment(struct cli *cli, const char *segment, struct buf *out)
{
    bool looks_like_file = glob_fits("*.json", segment) || glob_fits("*.hcl", segment);
    if (segment[0] == '\0')
        buf_puts(out, "%");
    for (const char *c = segment; *c != '\0'; c++) {
        bool is_plain = *c == '.' ? c != segment && c[1] != '\0' && !looks_like_file
                                  : strchr("abcdefghijklmnopqrstuvwxyz0123456789-_@", *c) != NULL;
        if (*c >= 'A' && *c <= 'Z')
            buf_printf(out, "+%c", *c - 'A' + 'a');
        else if (is_plain && (c != segment || !is_device(cli, segment)))
            buf_put_u8(out, (uint8_t)*c);
        else
            buf_printf(out, "%%%02X", (unsigned char)*c);
    }
}

/* Cuts the last segment, which begins at `start`. The hash of the whole path keeps the name unique. */
static void shorten(const char *path, size_t start, struct buf *name)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    char hex[2 * HASH_BYTES + 1];
    SHA256((const unsigned char *)path, strlen(path), hash);
    hex_encode(hash, HASH_BYTES, hex);
    if (name->len > start + SEGMENT_MAX / 2)
        name->len = start + SEGMENT_MAX / 2;
    buf_printf(name, "~%s", hex);
}

const char *export_file_name(struct cli *cli, const char *path, const char *extension)
{
    struct buf name = BUF_INIT;
    for (const char *at = path;; at++) {
        size_t len = strcspn(at, "/"), start = name.len;
        put_segment(cli, arena_strndup(&cli->arena, at, len), &name);
        bool is_too_long = name.len - start > SEGMENT_MAX || name.len > NAME_MAX_LENGTH;
        if (is_too_long)
            shorten(path, start, &name);
        at += len;
        if (is_too_long || *at == '\0')
            break;
        buf_puts(&name, "/");
    }
    const char *whole = arena_join(&cli->arena, buf_str(&name), extension, NULL);
    buf_close(&name);
    return whole;
}
