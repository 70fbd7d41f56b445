/* SPDX-License-Identifier: Apache-2.0 */
#include "base/encoding.h"

#include <limits.h>
#include <openssl/evp.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/secret.h"

void hex_encode(const void *data, size_t size, char *ret)
{
    static const char digits[] = "0123456789abcdef";
    const unsigned char *bytes = data;
    for (size_t i = 0; i < size; i++) {
        ret[2 * i] = digits[bytes[i] >> 4];
        ret[2 * i + 1] = digits[bytes[i] & 15];
    }
    ret[2 * size] = '\0';
}

static int hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c = (char)(c | 0x20);
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

int hex_decode(const char *text, unsigned char *ret, size_t *ret_size)
{
    size_t len = strlen(text);
    if (len % 2 != 0)
        return ERR_INVALID;
    for (size_t i = 0; i < len / 2; i++) {
        int high = hex_digit(text[2 * i]), low = hex_digit(text[2 * i + 1]);
        if (high < 0 || low < 0)
            return ERR_INVALID;
        ret[i] = (unsigned char)(high << 4 | low);
    }
    *ret_size = len / 2;
    return OK;
}

void base64_encode(const void *data, size_t size, char *ret)
{
    EVP_EncodeBlock((unsigned char *)ret, data, (int)size);
}

/* The length of the text without its padding. */
static size_t unpadded_length(const char *text)
{
    size_t len = strlen(text), bare = len;
    while (bare > 0 && len - bare < 2 && text[bare - 1] == '=')
        bare--;
    return bare;
}

static size_t decoded_size(const char *text)
{
    size_t len = unpadded_length(text);
    return len / 4 * 3 + len % 4 * 3 / 4;
}

/* EVP_DecodeBlock writes whole groups of three bytes, which may not fit into the output. */
static bool decode_last_group(const char *text, size_t len, unsigned char *ret)
{
    unsigned char group[4] = {'A', 'A', 'A', 'A'}, bytes[3];
    memcpy(group, text, len);
    bool is_valid = EVP_DecodeBlock(bytes, group, sizeof group) == sizeof bytes;
    if (is_valid)
        memcpy(ret, bytes, len - 1);
    secret_wipe(group, sizeof group);
    secret_wipe(bytes, sizeof bytes);
    return is_valid;
}

int base64_decode(const char *text, unsigned char *ret, size_t capacity, size_t *ret_size)
{
    size_t len = unpadded_length(text), size = decoded_size(text), groups = len / 4;
    if (size > capacity || len > INT_MAX || len % 4 == 1 || strcspn(text, "= \t\r\n") < len)
        return ERR_INVALID;
    if (groups > 0 && EVP_DecodeBlock(ret, (const unsigned char *)text, (int)groups * 4) != (int)groups * 3)
        return ERR_INVALID;
    if (len % 4 != 0 && !decode_last_group(text + groups * 4, len % 4, ret + groups * 3))
        return ERR_INVALID;
    *ret_size = size;
    return OK;
}

static void replace(char *text, char from, char to)
{
    for (; *text != '\0'; text++)
        if (*text == from)
            *text = to;
}

void base64url_encode(const void *data, size_t size, char *ret)
{
    base64_encode(data, size, ret);
    ret[strcspn(ret, "=")] = '\0';
    replace(ret, '+', '-');
    replace(ret, '/', '_');
}

int base64url_decode(const char *text, unsigned char *ret, size_t capacity, size_t *ret_size)
{
    if (strpbrk(text, "+/=") != NULL)
        return ERR_INVALID;
    char *copy = must_have(strdup(text));
    replace(copy, '-', '+');
    replace(copy, '_', '/');
    int rc = base64_decode(copy, ret, capacity, ret_size);
    secret_wipe(copy, strlen(copy));
    free(copy);
    return rc;
}

/* ---- Decoding into memory of the right size ---- */

typedef int decoder(const char *text, unsigned char *ret, size_t capacity, size_t *ret_size);

static unsigned char *decode_in_arena(decoder *decode, struct arena *arena, const char *text, size_t *ret_size)
{
    size_t size = decoded_size(text);
    unsigned char *bytes = arena_alloc(arena, size + 1);
    return decode(text, bytes, size, ret_size) == OK ? bytes : NULL;
}

unsigned char *base64_bytes(struct arena *arena, const char *text, size_t *ret_size)
{
    return decode_in_arena(base64_decode, arena, text, ret_size);
}

unsigned char *base64url_bytes(struct arena *arena, const char *text, size_t *ret_size)
{
    return decode_in_arena(base64url_decode, arena, text, ret_size);
}

char *base64_string(struct arena *arena, const char *text)
{
    size_t size;
    char *string = (char *)base64_bytes(arena, text, &size);
    return string != NULL && strlen(string) == size ? string : NULL;
}

static int decode_into_buf(decoder *decode, const char *text, struct buf *ret)
{
    size_t size = decoded_size(text);
    buf_reserve(ret, size + 1); /* never 0, so that the data is not NULL */
    int rc = decode(text, ret->data + ret->len, size, &size);
    if (rc == OK)
        ret->len += size;
    else
        secret_wipe(ret->data + ret->len, size);
    return rc;
}

int base64_append(const char *text, struct buf *ret)
{
    return decode_into_buf(base64_decode, text, ret);
}

int base64url_append(const char *text, struct buf *ret)
{
    return decode_into_buf(base64url_decode, text, ret);
}
