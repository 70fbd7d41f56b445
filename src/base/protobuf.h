/* SPDX-License-Identifier: Apache-2.0 */
/*
 * protobuf.h — Protocol Buffers (https://protobuf.dev/programming-guides/encoding). Messages are read field by field,
 * or whole into JSON by a table of their fields, and written field by field into a buffer.
 *
 * Nothing is copied but into JSON. The bytes may be hostile. Threads: any.
 */
#ifndef COFFER_BASE_PROTOBUF_H
#define COFFER_BASE_PROTOBUF_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

/* ---- Field by field ---- */

struct protobuf {
    const unsigned char *at, *end;
    bool failed; /* what is there is no message */
};

struct protobuf_field {
    uint32_t number;
    bool is_block; /* text, bytes or a message: data and len; else a number: value */
    uint64_t value;
    const unsigned char *data;
    size_t len;
};

struct protobuf protobuf_of(const void *data, size_t len);
/* False at the end, and when it failed. */
bool protobuf_next(struct protobuf *message, struct protobuf_field *ret);
/* The first field of this number; false, and nothing set, when there is none. */
bool protobuf_find(const void *data, size_t len, uint32_t number, struct protobuf_field *ret);
/* A number as it stands before a message in a row of them; false when it does not end within the bytes. */
bool protobuf_varint(const unsigned char **at, const unsigned char *end, uint64_t *ret);

/* ---- Into JSON ---- */

enum protobuf_kind {
    PROTOBUF_INT, /* an integer, signed */
    PROTOBUF_BOOL,
    PROTOBUF_TEXT,
    PROTOBUF_TIME,     /* a Timestamp or a Duration: nanoseconds, as an integer */
    PROTOBUF_MESSAGE,  /* an object, by its own table */
    PROTOBUF_TEXTS,    /* repeated: an array of strings */
    PROTOBUF_MESSAGES, /* repeated: an array of objects */
    PROTOBUF_TEXT_MAP, /* an object of strings */
    PROTOBUF_MAP,      /* an object of objects; keys may be numbers */
};

struct protobuf_row {
    uint32_t number;
    enum protobuf_kind kind;
    const char *name; /* NULL ends a table */
    const struct protobuf_row *of;
};

/* What the table does not name is left out, and so is what the message does not have. NULL when it is no such message.
 */
json_t *protobuf_json(const void *data, size_t len, const struct protobuf_row *table);

/*
 * ---- Writing ----
 *
 * Each function appends one field. Zero, false and "" are written too, as a oneof or a repeated field needs it.
 */

/* Any integer type but sint and fixed, an enum or a bool. Cast a negative number from int64_t. */
void protobuf_put_varint(struct buf *out, uint32_t number, uint64_t value);
void protobuf_put_double(struct buf *out, uint32_t number, double value);
/* Bytes, or a message that is encoded already. */
void protobuf_put_bytes(struct buf *out, uint32_t number, const void *data, size_t len);
/* NULL writes nothing. Go's readers reject a whole message if a string in it is not UTF-8. */
void protobuf_put_string(struct buf *out, uint32_t number, const char *text);
/* A Timestamp or a Duration. */
void protobuf_put_time(struct buf *out, uint32_t number, int64_t ns);
/* One entry of a map<string, string>. */
void protobuf_put_entry(struct buf *out, uint32_t number, const char *key, const char *value);
/* A map<string, string> from the members of an object that are strings. NULL writes nothing. */
void protobuf_put_map(struct buf *out, uint32_t number, json_t *object);

/* A nested message: its fields are those written between the two calls. Pass what protobuf_begin() returned. */
size_t protobuf_begin(struct buf *out, uint32_t number);
void protobuf_end(struct buf *out, size_t start);

#endif
