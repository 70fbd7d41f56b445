/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http.h — calls to a secrets server through libcurl, for the command line and for a node that joins. Knows nothing of
 * tokens.
 */
#ifndef COFFER_BASE_HTTP_H
#define COFFER_BASE_HTTP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

struct http;

/* Empty or NULL texts mean libcurl's default. They are copied. */
struct http_settings {
    const char *ca_cert;     /* file; */
    const char *ca_pem;      /* if there is none, the text itself; */
    const char *ca_path;     /* if neither, a directory */
    const char *ca_more;     /* if none of them, a file that is believed besides the machine's; it may not be there */
    const char *client_cert; /* file */
    const char *client_key;  /* file */
    const char *client_cert_pem; /* the texts themselves, if there is no client_cert */
    const char *client_key_pem;
    const char *server_name; /* for SNI and verification, instead of the host of the URL */
    const char *unix_socket; /* connect there, whatever the URL says */
    const char *proxy;       /* for all hosts, whatever the environment says */
    bool skip_verify;
    bool adds_go_errors; /* errors end with the words of Go's client, for scripts */
    int64_t connect_ms, timeout_ms;
    int redirects_max; /* that are followed; 0: a redirect is an answer like others */
    size_t body_max;   /* of an answer; 0: as much as a secrets server may have to say */
    /* Called at least once a second during an exchange, with the bytes received; false ends it. May be NULL. */
    bool (*should_go_on)(void *arg, int64_t received);
    void *arg;
};

struct http_reply {
    long status;
    struct buf body;
    struct buf url; /* who was asked last, whatever became of it */
};

/* Threads: it belongs to one at a time. */
struct http *http_new(const struct http_settings *settings);
void http_free(struct http *http);
/* From now on. */
void http_set_timeout(struct http *http, int64_t timeout_ms);
/* A header of the last response, valid until the next call; NULL if it is absent. */
const char *http_last_header(struct http *http, const char *name);

/* Bodies that lie in files. */
struct http_files {
    int upload;   /* sent instead of a body, from its beginning, upload_size bytes; -1: none */
    int download; /* gets the answer's body when the status is 200; -1: none */
    bool is_anew; /* the download is emptied first: what an earlier try has left is no part of it */
    int64_t upload_size;
    /* Called now and then; total is 0 when it is not known. May be NULL. */
    void (*progress)(void *arg, int64_t done, int64_t total);
    void *arg;
};

/*
 * headers: "Name: value" lines, ended by NULL; body NULL: none; files NULL: none. A transfer of files has no time-out
 * of its own. The reply's buffers are emptied first and belong to the caller. A redirect is never followed from https
 * to http. Errors: ERR_UPSTREAM with curl's reason (connection, TLS, time-out), or for where redirects led;
 * ERR_TOO_LARGE.
 */
int http_exchange(struct http *http, const char *method, const char *url, const char *const *headers,
                  const struct buf *body, const struct http_files *files, struct http_reply *ret_reply,
                  struct err *err) MUST_CHECK;
bool http_is_redirect(long status);

/* ---- For who speaks HTTP/1.1 itself. Errors: ERR_UPSTREAM. ---- */

/* Connects to the URL's host, with TLS and through a proxy as usual. The handle is good for nothing else afterwards. */
int http_connect(struct http *http, const char *url, struct err *err) MUST_CHECK;
int http_socket(const struct http *http);
/* Neither waits: ret_len is 0 if it would have to. The end of the connection is an error. */
int http_send(struct http *http, const void *data, size_t size, size_t *ret_len, struct err *err) MUST_CHECK;
int http_receive(struct http *http, void *data, size_t size, size_t *ret_len, struct err *err) MUST_CHECK;

#endif
