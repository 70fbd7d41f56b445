/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/data/unicode.h"

#include <iconv.h>
#include <string.h>

#include "base/utf8.h"

static const struct encoding {
    const char *name, *mark;
    size_t mark_size;
} encodings[] = {
    {"UTF-32LE", "\xff\xfe\0\0", 4}, /* first, because its mark begins like that of UTF-16LE */
    {"UTF-32BE", "\0\0\xfe\xff", 4},
    {"UTF-16LE", "\xff\xfe", 2},
    {"UTF-16BE", "\xfe\xff", 2},
};

static int convert(const char *encoding, const char *text, size_t len, struct buf *ret, struct err *err)
{
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t)converter == -1)
        return err_set(err, ERR_INVALID, "this system cannot read %s; save the file as UTF-8", encoding);
    size_t room = 2 * len; /* two bytes become at most three */
    buf_reserve(ret, room + 1);
    char *in = (char *)text, *out = (char *)ret->data + ret->len;
    bool is_valid = iconv(converter, &in, &len, &out, &room) != (size_t)-1;
    iconv_close(converter);
    ret->len = (size_t)(out - (char *)ret->data);
    return is_valid ? OK : err_set(err, ERR_INVALID, "the text begins as %s, but does not continue so", encoding);
}

int unicode_to_utf8(const void *text, size_t len, struct buf *ret, struct err *err)
{
    if (len == 0)
        return OK;
    for (const struct encoding *e = encodings; e < encodings + sizeof encodings / sizeof *encodings; e++)
        if (len >= e->mark_size && memcmp(text, e->mark, e->mark_size) == 0)
            return convert(e->name, (const char *)text + e->mark_size, len - e->mark_size, ret, err);
    if (memchr(text, '\0', len) != NULL)
        return err_set(err, ERR_INVALID,
                       "there is a NUL byte, as in UTF-16 or UTF-32 without a byte order mark; save the file as UTF-8");
    size_t mark = utf8_mark_size(text, len);
    buf_put(ret, (const char *)text + mark, len - mark);
    return OK;
}
