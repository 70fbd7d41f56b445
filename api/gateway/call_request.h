/* SPDX-License-Identifier: Apache-2.0 */
/*
 * call_request.h — what an HTTP call asks for, as the pipeline wants to know it.
 */
#ifndef COFFER_API_CALL_REQUEST_H
#define COFFER_API_CALL_REQUEST_H

#include "api/http/http.h"
#include "core/engine/request.h"

#define CALL_TOKEN_MAX 8192

/* An answer that needs no pipeline. */
struct refusal {
    int status;
    const char *text;     /* or NULL: no sentence */
    const char *location; /* of a redirect, or NULL */
};

/*
 * Fills what request.h lists under "From the listener". Everything is copied into the request, but for the body: that
 * is the call's, and not looked at yet. ERR_INVALID: it cannot be asked so; ret_refusal (of the request's arena) is the
 * answer.
 */
int call_read_request(const struct http_call *call, struct request *req, struct refusal *ret_refusal) MUST_CHECK;

/* For request.h's header_values: all that the call has by that name, or NULL. A new reference. */
json_t *call_header_values(const struct http_call *call, const char *lower_name);

/* The namespace of such a header, which may be NULL, as request.h's asked_namespace. */
const char *call_namespace(const char *header, struct arena *arena);

/* What the call shows as its token, unchecked, or NULL. */
const char *call_token(const struct http_call *call);

/* Whether a path ("sys/…") is of a snapshot's file: what is written there is no JSON, and left as it came. */
bool call_has_raw_body(const char *path);

#endif
