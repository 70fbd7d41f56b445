/* SPDX-License-Identifier: Apache-2.0 */
#include "base/url.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/secret.h"
#include "base/utf8.h"

/* ---- Percent-encoding ---- */

void url_put_escaped(struct buf *buf, const char *text, const char *plain)
{
    for (; *text != '\0'; text++) {
        unsigned char c = (unsigned char)*text;
        if ((c < 0x80 && isalnum(c)) || strchr("-._~", c) != NULL || strchr(plain, c) != NULL)
            buf_put_u8(buf, c);
        else
            buf_printf(buf, "%%%02X", c);
    }
}

void url_put_pair(struct buf *buf, const char *name, const char *value)
{
    buf_printf(buf, "%s%s=", buf->len > 0 ? "&" : "", name);
    url_put_escaped(buf, value, "");
}

static int hex_value(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    if (c >= 'A' && c <= 'F')
        return c - 'A' + 10;
    return -1;
}

int url_unescape(const char *raw, size_t len, bool plus_is_space, char *ret, size_t size, size_t *ret_len)
{
    const char *end = raw + len;
    size_t n = 0;
    for (const char *p = raw; p < end; p++) {
        char c = plus_is_space && *p == '+' ? ' ' : *p;
        if (*p == '%') {
            if (end - p < 3 || hex_value(p[1]) < 0 || hex_value(p[2]) < 0)
                return ERR_INVALID;
            c = (char)(hex_value(p[1]) << 4 | hex_value(p[2]));
            p += 2;
        }
        if (n + 1 >= size)
            return ERR_TOO_LARGE;
        ret[n++] = c;
    }
    ret[n] = '\0';
    for (const char *p = ret; p < ret + n;) {
        if (utf8_next(&p, ret + n) <= 0)
            return ERR_INVALID;
    }
    *ret_len = n;
    return OK;
}

/* ---- name=value&name=value ---- */

bool url_next_pair(const char **at, const char *end, struct url_pair *ret_pair)
{
    while (*at < end && **at == '&')
        (*at)++;
    if (*at >= end)
        return false;
    const char *stop = memchr(*at, '&', (size_t)(end - *at));
    if (stop == NULL)
        stop = end;
    const char *equals = memchr(*at, '=', (size_t)(stop - *at));
    ret_pair->name = *at;
    ret_pair->name_len = (size_t)((equals != NULL ? equals : stop) - *at);
    ret_pair->value = equals != NULL ? equals + 1 : stop;
    ret_pair->value_len = (size_t)(stop - ret_pair->value);
    *at = stop;
    return true;
}

/* A second value makes an array of the first. */
static void add_value(json_t *data, const char *name, json_t *value)
{
    json_t *before = json_object_get(data, name);
    if (before == NULL)
        json_object_set_new(data, name, value);
    else if (json_is_array(before))
        json_array_append_new(before, value);
    else
        json_object_set_new(data, name, json_pack("[O,o]", before, value));
}

static int decode_pair(const struct url_pair *pair, json_t *data)
{
    size_t size = pair->name_len + pair->value_len + 2;
    size_t name_len, value_len;
    char *name = must_have(malloc(size));
    char *value = name + pair->name_len + 1;
    int rc = url_unescape(pair->name, pair->name_len, true, name, pair->name_len + 1, &name_len);
    if (rc == OK)
        rc = url_unescape(pair->value, pair->value_len, true, value, pair->value_len + 1, &value_len);
    if (rc == OK)
        add_value(data, name, json_stringn(value, value_len));
    secret_wipe(name, size);
    free(name);
    return rc;
}

int url_read_pairs(const char *text, size_t len, json_t **ret_data)
{
    const char *at = text, *end = text + len;
    json_t *data = json_object();
    struct url_pair pair;
    int rc = OK;
    for (int n = 0; rc == OK && url_next_pair(&at, end, &pair); n++)
        rc = n < URL_PAIRS_MAX ? decode_pair(&pair, data) : ERR_INVALID;
    if (rc == OK)
        *ret_data = data;
    else
        json_decref(data);
    return rc;
}

bool url_is_among(const char *path, const char *const *paths)
{
    for (; *paths != NULL; paths++) {
        size_t len = strlen(*paths);
        if (strncmp(path, *paths, len) == 0 && (path[len] == '\0' || path[len] == '/'))
            return true;
    }
    return false;
}
