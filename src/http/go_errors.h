/* SPDX-License-Identifier: Apache-2.0 */
/*
 * go_errors.h — what Go's HTTP client says when it cannot reach a server. Scripts written for Vault match on those
 * words.
 */
#ifndef COFFER_HTTP_GO_ERRORS_H
#define COFFER_HTTP_GO_ERRORS_H

#include <curl/curl.h>
#include <stddef.h>
#include <sys/socket.h>

#include "base/buf.h"

#define DIALED_MAX 8

/* The addresses that a request has tried to connect to. Set n to 0 before each request. */
struct dialed {
    struct sockaddr_storage addresses[DIALED_MAX];
    size_t n;
};

/* Has the handle record its addresses in `dialed`, which must outlive it. */
void go_errors_watch(CURL *curl, struct dialed *dialed);
/* Appends ": " and Go's words for the handle's last failure, if there are any. `reason` is libcurl's text. */
void go_errors_put(struct buf *out, CURL *curl, CURLcode code, const char *reason, const struct dialed *dialed);

#endif
