/* SPDX-License-Identifier: Apache-2.0 */
/* request_log.h — a line in the server's log for each completed request (`log_requests_level`). Threads: any. */
#ifndef COFFER_API_HTTP_REQUEST_LOG_H
#define COFFER_API_HTTP_REQUEST_LOG_H

#include "api/http/http.h"

/* A log level, or NULL, "" or "off" for no lines. Any other text turns them off too, and returns ERR_INVALID. */
int request_log_set_level(const char *text) MUST_CHECK;
bool request_log_is_on(void);
/* Logs a completed request, unless the request log is off. Only the reply's status and IDs are used. */
void request_log(const struct http_call *call, const struct http_reply *reply);

#endif
