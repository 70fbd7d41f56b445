/* SPDX-License-Identifier: Apache-2.0 */
/*
 * options.h — the options of an http audit device. The URI, each header's value and each PEM may be a reference:
 * file://PATH or env://NAME. string://TEXT stands for the text itself.
 */
#ifndef COFFER_AUDIT_HTTP_OPTIONS_H
#define COFFER_AUDIT_HTTP_OPTIONS_H

#include <jansson.h>
#include <stdbool.h>

#include "base/arena.h"
#include "base/err.h"

#define AUDIT_HTTP_HEADERS_MAX 32

/* A device's options, with their references resolved. A text that is not given is empty. */
struct audit_http_options {
    struct arena arena; /* owns the texts */
    const char *uri;
    const char *ca_pem, *cert_pem, *key_pem, *server_name;
    const char *headers[AUDIT_HTTP_HEADERS_MAX + 2]; /* "Name: value", ended by NULL; one more for the content type */
    int timeout_ms;
};

/* `ret` starts zeroed, and its arena must be closed after an error too. ERR_INVALID; the message has no secret. */
int audit_http_read_options(const json_t *options, struct audit_http_options *ret, struct err *err) MUST_CHECK;
/* Returns {name: [value, …]} as a new reference, or NULL if the option is invalid. */
json_t *audit_http_parse_headers(const char *text);
/* Whether the text names a file or a variable. */
bool audit_http_is_reference(const char *text);

/* These implement the members of struct audit_device that have the same names. */
int audit_http_bound_ms(const json_t *options);
bool audit_http_takes_batches(const json_t *options);
int audit_http_check_api_options(const json_t *options, struct err *err) MUST_CHECK;
json_t *audit_http_redact(const json_t *options);

#endif
