/* SPDX-License-Identifier: Apache-2.0 */
/* der_cursor.h — walks through DER without allocating. The input is untrusted; a cursor never leaves its range. */
#ifndef COFFER_SECRETS_PKI_DER_CURSOR_H
#define COFFER_SECRETS_PKI_DER_CURSOR_H

#include <openssl/asn1.h>
#include <stdbool.h>
#include <string.h>

#define TAG_SEQUENCE   (V_ASN1_CONSTRUCTED | V_ASN1_SEQUENCE)
#define TAG_SET        (V_ASN1_CONSTRUCTED | V_ASN1_SET)
#define TAG_VERSION    (V_ASN1_CONTEXT_SPECIFIC | V_ASN1_CONSTRUCTED | 0)
#define TAG_EXTENSIONS (V_ASN1_CONTEXT_SPECIFIC | V_ASN1_CONSTRUCTED | 3)

struct cursor {
    const unsigned char *at, *end;
};

static inline long cursor_len(const struct cursor *cursor)
{
    return cursor->end - cursor->at;
}

static inline bool cursor_is_at(const struct cursor *cursor, unsigned char tag)
{
    return cursor->at < cursor->end && *cursor->at == tag;
}

static inline bool cursor_equals(const struct cursor *cursor, const void *bytes, size_t len)
{
    return (size_t)cursor_len(cursor) == len && memcmp(cursor->at, bytes, len) == 0;
}

/* Advances into the next ASN.1 element if `enters` is set, and past it otherwise. */
static inline bool cursor_step(struct cursor *cursor, bool enters)
{
    long len;
    int tag, class;
    if (ASN1_get_object(&cursor->at, &len, &tag, &class, cursor_len(cursor)) & 0x80)
        return false;
    if (enters)
        cursor->end = cursor->at + len;
    else
        cursor->at += len;
    return true;
}

/* Advances past the next element, which must have this tag and a definite length. */
static inline bool cursor_take(struct cursor *cursor, unsigned char tag, struct cursor *ret_content)
{
    struct cursor content = *cursor;
    if (cursor_len(cursor) < 2 || cursor->at[0] != tag || cursor->at[1] == 0x80 || !cursor_step(&content, true))
        return false;
    cursor->at = content.end;
    *ret_content = content;
    return true;
}

/* Like cursor_take(), but fails if anything follows the element. */
static inline bool cursor_take_last(struct cursor *cursor, unsigned char tag, struct cursor *ret_content)
{
    return cursor_take(cursor, tag, ret_content) && cursor->at == cursor->end;
}

/* Advances past an integer that is not negative and has no needless leading zero. */
static inline bool cursor_take_positive(struct cursor *cursor, struct cursor *ret_digits)
{
    if (!cursor_take(cursor, V_ASN1_INTEGER, ret_digits) || cursor_len(ret_digits) == 0 || ret_digits->at[0] >= 0x80)
        return false;
    return ret_digits->at[0] != 0 || (cursor_len(ret_digits) > 1 && ret_digits->at[1] >= 0x80);
}

/* Advances past a bit string of whole bytes, if nothing follows it. */
static inline bool cursor_take_last_bits(struct cursor *cursor, struct cursor *ret_bytes)
{
    if (!cursor_take_last(cursor, V_ASN1_BIT_STRING, ret_bytes) || !cursor_is_at(ret_bytes, 0))
        return false;
    ret_bytes->at++;
    return true;
}

#endif
