/* SPDX-License-Identifier: Apache-2.0 */
/* warning_header.h — warnings for responses without a body: reply_warn() would turn their 204 into 200. */
#ifndef COFFER_CORE_WARNING_HEADER_H
#define COFFER_CORE_WARNING_HEADER_H

#include "core/engine/engine.h"

/*
 * Appends to the header X-Coffer-Warning, which the command line prints. Any text is safe: bytes that are not printable
 * ASCII become '?', and the header is cut at 2,000 bytes.
 */
void reply_warn_in_header(struct request *req, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* The value of that header, or NULL. */
const char *reply_header_warning(struct request *req);
/* Whether the client has asked for warnings in the body, with `Prefer: return=representation` (RFC 7240). */
bool request_prefers_body(struct request *req);

#endif
