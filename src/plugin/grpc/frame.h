/* SPDX-License-Identifier: Apache-2.0 */
/*
 * frame.h — gRPC's framing of messages, and the texts of its statuses
 * (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md). The input is untrusted.
 */
#ifndef COFFER_PLUGIN_GRPC_FRAME_H
#define COFFER_PLUGIN_GRPC_FRAME_H

#include "base/buf.h"

#define GRPC_PREFIX_SIZE 5

enum grpc_frame { GRPC_FRAME_COMPLETE, GRPC_FRAME_PARTIAL, GRPC_FRAME_TOO_LARGE, GRPC_FRAME_MALFORMED };

/* message may be NULL for an empty one. */
void grpc_frame_put(struct buf *out, const struct buf *message);
/* Examines the first frame. If it is complete, its message follows the prefix and has ret_len bytes. */
enum grpc_frame grpc_frame_check(const struct buf *in, size_t *ret_len);
/* Removes bytes from the front. */
void grpc_frame_skip(struct buf *in, size_t len);

/* Decodes a grpc-message header into valid UTF-8, cut to fit. Malformed escapes stay as they are. */
void grpc_text_decode(const char *encoded, size_t len, char *ret, size_t size);

#endif
