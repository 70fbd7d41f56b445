/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/websocket_frame.h"

#include <assert.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>

#include "base/encoding.h"

#define FIN         0x80 /* in the first byte */
#define RESERVED    0x70
#define OPCODE      0x0f
#define MASKED      0x80 /* in the second byte */
#define LENGTH      0x7f
#define LENGTH_U16  126
#define HEADER_SIZE 2
#define MASK_SIZE   4

#define KEY_LENGTH 24
#define KEY_SUFFIX "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"

static bool refuse_frame(struct websocket_frame *frame, enum websocket_code code, const char *reason)
{
    frame->refusal = code;
    frame->reason = reason;
    return false;
}

static bool read_header(const unsigned char header[HEADER_SIZE], struct websocket_frame *frame)
{
    unsigned opcode = header[0] & OPCODE, len = header[1] & LENGTH;
    bool is_control = opcode >= WEBSOCKET_CLOSE && opcode <= WEBSOCKET_PONG;
    if (!(header[1] & MASKED))
        return refuse_frame(frame, WEBSOCKET_PROTOCOL_ERROR, "a client's frames must be masked");
    if (opcode == WEBSOCKET_TEXT || opcode == WEBSOCKET_BINARY)
        return refuse_frame(frame, WEBSOCKET_UNSUPPORTED_DATA,
                            "this socket takes no messages, only ping, pong and close");
    if (!is_control || (header[0] & (FIN | RESERVED)) != FIN || (opcode == WEBSOCKET_CLOSE && len == 1))
        return refuse_frame(frame, WEBSOCKET_PROTOCOL_ERROR, "malformed frame");
    if (len > WEBSOCKET_CONTROL_MAX)
        return refuse_frame(frame, WEBSOCKET_TOO_BIG, "a frame may have at most 125 bytes");
    frame->opcode = opcode;
    frame->len = len;
    return true;
}

size_t websocket_read_frame(const void *bytes, size_t len, struct websocket_frame *ret_frame)
{
    const unsigned char *at = bytes;
    *ret_frame = (struct websocket_frame){0};
    if (len < HEADER_SIZE)
        return 0;
    if (!read_header(at, ret_frame))
        return len;
    if (len < HEADER_SIZE + MASK_SIZE + ret_frame->len)
        return 0;
    for (size_t i = 0; i < ret_frame->len; i++)
        ret_frame->payload[i] = at[HEADER_SIZE + MASK_SIZE + i] ^ at[HEADER_SIZE + i % MASK_SIZE];
    return HEADER_SIZE + MASK_SIZE + ret_frame->len;
}

static void put_header(struct buf *out, enum websocket_opcode opcode, size_t len)
{
    assert(len <= (opcode >= WEBSOCKET_CLOSE ? WEBSOCKET_CONTROL_MAX : UINT16_MAX));
    buf_put_u8(out, (uint8_t)(FIN | opcode));
    buf_put_u8(out, (uint8_t)(len < LENGTH_U16 ? len : LENGTH_U16));
    if (len >= LENGTH_U16)
        buf_put_u16(out, (uint16_t)len);
}

void websocket_put_frame(struct buf *out, enum websocket_opcode opcode, const void *payload, size_t len)
{
    put_header(out, opcode, len);
    buf_put(out, payload, len);
}

void websocket_put_close(struct buf *out, unsigned code, const char *reason, size_t reason_len)
{
    put_header(out, WEBSOCKET_CLOSE, sizeof(uint16_t) + reason_len);
    buf_put_u16(out, (uint16_t)code);
    buf_put(out, reason, reason_len);
}

bool websocket_accept_key(const char *key, char ret_accept[WEBSOCKET_ACCEPT_SIZE])
{
    unsigned char nonce[16], digest[SHA_DIGEST_LENGTH];
    char text[KEY_LENGTH + sizeof KEY_SUFFIX];
    size_t size;
    if (strlen(key) != KEY_LENGTH || base64_decode(key, nonce, sizeof nonce, &size) != OK || size != sizeof nonce)
        return false;
    snprintf(text, sizeof text, "%.24s" KEY_SUFFIX, key);
    SHA1((const unsigned char *)text, strlen(text), digest);
    base64_encode(digest, sizeof digest, ret_accept);
    return true;
}
