/* SPDX-License-Identifier: Apache-2.0 */
#include "base/utf8.h"

#include <string.h>

#include "base/buf.h"

void utf8_put(struct buf *out, uint32_t code)
{
    static const uint8_t first_bits[] = {0x00, 0xc0, 0xe0, 0xf0};
    int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    buf_put_u8(out, (uint8_t)(first_bits[more] | code >> (6 * more)));
    while (more-- > 0)
        buf_put_u8(out, (uint8_t)(0x80 | (code >> (6 * more) & 0x3f)));
}

int32_t utf8_next(const char **at, const char *end)
{
    static const int32_t least[] = {0, 0x80, 0x800, 0x10000};
    unsigned char first = (unsigned char)*(*at)++;
    int more = first < 0x80 ? 0 : first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1;
    int32_t code = more == 0 ? first : first & (0x3f >> more);
    if ((first >= 0x80 && first < 0xc2) || first > 0xf4 || end - *at < more)
        return -1;
    for (int i = 0; i < more; i++) {
        unsigned char c = (unsigned char)*(*at)++;
        if ((c & 0xc0) != 0x80)
            return -1;
        code = code << 6 | (c & 0x3f);
    }
    if (code < least[more] || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
        return -1;
    return code;
}

size_t utf8_valid_length(const char *text, size_t len)
{
    size_t n = 0;
    for (const char *at = text; n < len && utf8_next(&at, text + len) > 0;)
        n = (size_t)(at - text);
    return n;
}

size_t utf8_plain_length(const char *text, size_t len)
{
    size_t n = 0;
    while (n < len && text[n] >= ' ' && text[n] <= '~')
        n++;
    return n;
}

void utf8_mend(char *text)
{
    char *end = text + strlen(text);
    while (text < end) {
        const char *next = text;
        if (utf8_next(&next, end) >= 0) {
            text += next - text;
        } else {
            *text++ = '?';
        }
    }
}

size_t utf8_mark_size(const char *text, size_t len)
{
    return len >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}
