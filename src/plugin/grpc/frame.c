/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin/grpc/frame.h"

#include <assert.h>
#include <string.h>

#include "base/encoding.h"
#include "base/secret.h"
#include "base/utf8.h"
#include "plugin/plugin.h"

void grpc_frame_put(struct buf *out, const struct buf *message)
{
    buf_put_u8(out, 0); /* not compressed */
    buf_put_block(out, message != NULL ? message->data : NULL, message != NULL ? message->len : 0);
}

enum grpc_frame grpc_frame_check(const struct buf *in, size_t *ret_len)
{
    if (in->len < GRPC_PREFIX_SIZE)
        return GRPC_FRAME_PARTIAL;
    struct reader reader = reader_of(in->data, in->len);
    if (reader_u8(&reader) != 0) /* compression was not offered */
        return GRPC_FRAME_MALFORMED;
    size_t len = reader_u32(&reader);
    if (len > PLUGIN_MESSAGE_MAX)
        return GRPC_FRAME_TOO_LARGE;
    if (len > in->len - GRPC_PREFIX_SIZE)
        return GRPC_FRAME_PARTIAL;
    *ret_len = len;
    return GRPC_FRAME_COMPLETE;
}

void grpc_frame_skip(struct buf *in, size_t len)
{
    assert(len > 0 && len <= in->len);
    in->len -= len;
    memmove(in->data, in->data + len, in->len);
    secret_wipe(in->data + in->len, len);
}

static bool decode_escape(const char *at, size_t left, unsigned char *ret_byte)
{
    size_t n;
    return left >= 3 && at[0] == '%' && hex_decode((char[]){at[1], at[2], '\0'}, ret_byte, &n) == OK && n == 1;
}

void grpc_text_decode(const char *encoded, size_t len, char *ret, size_t size)
{
    size_t n = 0;
    for (size_t i = 0; i < len && n + 1 < size; i++) {
        unsigned char byte;
        if (decode_escape(encoded + i, len - i, &byte))
            i += 2;
        else
            byte = (unsigned char)encoded[i];
        ret[n++] = (char)(byte != 0 ? byte : '?');
    }
    ret[n] = '\0';
    utf8_mend(ret);
}
