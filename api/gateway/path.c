/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/path.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/url.h"
#include "base/utf8.h"

/* Characters that print nothing, change the direction of text, or stand for nothing yet known. */
static bool is_printable(int32_t code)
{
    static const struct {
        int32_t first, last;
    } hidden[] = {
        {0x00, 0x1f},     {0x7f, 0xa0},     {0xad, 0xad},       {0x034f, 0x034f},    {0x061c, 0x061c}, {0x115f, 0x1160},
        {0x1680, 0x1680}, {0x17b4, 0x17b5}, {0x180b, 0x180f},   {0x2000, 0x200f},    {0x2028, 0x202f}, {0x205f, 0x206f},
        {0x3000, 0x3000}, {0x3164, 0x3164}, {0xe000, 0xf8ff},   {0xfdd0, 0xfdef},    {0xfe00, 0xfe0f}, {0xfeff, 0xfeff},
        {0xffa0, 0xffa0}, {0xfff0, 0xfffb}, {0x1d173, 0x1d17a}, {0xe0000, 0x10ffff},
    };
    if (code >= ' ' && code <= '~')
        return true;
    for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++) {
        if (code >= hidden[i].first && code <= hidden[i].last)
            return false;
    }
    return (code & 0xfffe) != 0xfffe;
}

static int check_characters(const char *path, size_t len, struct err *err)
{
    for (const char *p = path; p < path + len;) {
        if (!is_printable(utf8_next(&p, path + len)))
            return err_set(err, ERR_INVALID, "the path contains a character that cannot be printed");
    }
    return OK;
}

static int check_segments(const char *path, struct err *err)
{
    for (const char *p = path;;) {
        size_t n = strcspn(p, "/");
        bool is_last = p[n] == '\0';
        if (n == 0 && !is_last)
            return err_set(err, ERR_INVALID, "the path has an empty segment");
        if ((n == 1 && p[0] == '.') || (n == 2 && p[0] == '.' && p[1] == '.'))
            return err_set(err, ERR_INVALID, "relative paths not supported");
        if (is_last)
            return OK;
        p += n + 1;
    }
}

/*
 * A question by OCSP (RFC 6960, appendix A.1) is base64, in which two slashes may follow each other. Then it is written
 * in the alphabet for names (RFC 4648, section 5), so that it is one segment.
 */
static void spare_ocsp(char *path)
{
    char *question = strstr(path, "/ocsp/");
    if (question == NULL || strstr(question + strlen("/ocsp/"), "//") == NULL)
        return;
    for (question += strlen("/ocsp/"); *question != '\0'; question++)
        if (*question == '/')
            *question = '_';
}

static int decode(const char *raw, char *ret, size_t size, struct err *err)
{
    size_t len = strlen(raw);
    if (len < size && utf8_plain_length(raw, len) == len && strchr(raw, '%') == NULL) { /* nearly all */
        memcpy(ret, raw, len + 1);
        return OK;
    }
    int rc = url_unescape(raw, len, false, ret, size, &len);
    if (rc == ERR_TOO_LARGE)
        return err_set(err, rc, "the path is too long");
    if (rc != OK)
        return err_set(err, rc, "the path is not UTF-8, or not well encoded");
    return check_characters(ret, len, err);
}

int path_canonical(const char *raw, char *ret, size_t size, struct err *err)
{
    int rc = decode(raw, ret, size, err);
    if (rc != OK)
        return rc;
    spare_ocsp(ret);
    return check_segments(ret, err);
}

bool path_has_double_slash(const char *raw)
{
    return strstr(raw, "//") != NULL;
}

void path_squeeze_slashes(const char *raw, char *ret)
{
    for (; *raw != '\0'; raw++) {
        if (raw[0] != '/' || raw[1] != '/')
            *ret++ = *raw;
    }
    *ret = '\0';
}
