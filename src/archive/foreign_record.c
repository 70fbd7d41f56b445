/* SPDX-License-Identifier: Apache-2.0 */
#include "archive/foreign_record.h"

#include <stdint.h>

#include "base/protobuf.h"

#define VARINT_MAX 10

int foreign_record_read(const void *data, size_t len, struct foreign_record *ret)
{
    const unsigned char *start = data, *at = start;
    struct protobuf_field field;
    uint64_t size;
    ret->size = 0;
    if (!protobuf_varint(&at, start + len, &size))
        return len < VARINT_MAX ? OK : ERR_CORRUPT;
    if (size > FOREIGN_RECORD_MAX)
        return ERR_CORRUPT;
    if (size > (uint64_t)(start + len - at))
        return OK;
    struct protobuf message = protobuf_of(at, (size_t)size);
    *ret = (struct foreign_record){.path = "", .value = at, .size = (size_t)(at - start) + (size_t)size};
    while (protobuf_next(&message, &field)) {
        if (field.number == 1 && field.is_block) {
            ret->path = (const char *)field.data;
            ret->path_len = field.len;
        } else if (field.number == 2 && field.is_block) {
            ret->value = field.data;
            ret->len = field.len;
        }
    }
    return message.failed || ret->path_len == 0 ? ERR_CORRUPT : OK;
}

/* ---- Writing ---- */

static size_t varint_size(uint64_t value)
{
    size_t size = 1;
    while ((value >>= 7) != 0)
        size++;
    return size;
}

static void put_varint(struct buf *ret, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        buf_put_u8(ret, (uint8_t)(value | 0x80));
    buf_put_u8(ret, (uint8_t)value);
}

static void put_block(struct buf *ret, uint8_t tag, const void *data, size_t len)
{
    buf_put_u8(ret, tag);
    put_varint(ret, len);
    buf_put(ret, data, len);
}

void foreign_record_write(const void *path, size_t path_len, const void *value, size_t len, struct buf *ret)
{
    put_varint(ret, 2 + varint_size(path_len) + path_len + varint_size(len) + len);
    put_block(ret, 1 << 3 | 2, path, path_len);
    put_block(ret, 2 << 3 | 2, value, len);
}
