/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc.h — as much of gRPC as plugins need, as client and as server, on non-blocking sockets.
 *
 * Nothing here waits or locks. Whoever owns a peer serializes all calls that concern it, and runs its epoll set.
 */
#ifndef COFFER_PLUGIN_GRPC_GRPC_H
#define COFFER_PLUGIN_GRPC_GRPC_H

#include <openssl/ssl.h>
#include <sys/queue.h>

#include "plugin/plugin.h"

/* Loads nghttp2; before anything else here. */
int grpc_load(struct err *err) MUST_CHECK;

/* What the connections with one process have in common. */
struct grpc_peer {
    int epoll; /* each event's pointer is a struct watcher */
    SSL_CTX *tls;
    size_t buffered;   /* bytes of messages that are in memory on its behalf */
    size_t n_requests; /* its calls that are not finished */
    const char *fault; /* the first reason to end it, which completes "the plugin …"; or NULL */
};

/* fault: a constant. */
void grpc_peer_fail(struct grpc_peer *peer, const char *fault);
/* The fault of a peer that has just gone away. */
extern const char grpc_disconnected[];

struct watcher {
    void (*on_ready)(void *arg);
    void *arg;
};

/* Calls the watcher whenever the descriptor is readable. */
void grpc_peer_watch(struct grpc_peer *peer, int fd, struct watcher *watcher);
/* Stops that, and closes the descriptor. */
void grpc_peer_close(struct grpc_peer *peer, int fd);

/* ---- Client ---- */

struct grpc_client;

/* The caller's memory. It sets the first members, and zeroes the rest. */
struct grpc_call {
    const char *method;
    const char *multiplex_id;                                       /* or NULL */
    int64_t timeout_ms;                                             /* that the peer is told; 0: none */
    bool sends_stream;                                              /* further messages follow by grpc_call_send() */
    void (*on_message)(void *arg, const void *message, size_t len); /* for a stream of replies; NULL for one */
    void (*on_done)(void *arg);                                     /* or NULL */
    void *arg;

    bool is_done, has_status, was_sent;
    enum grpc_status status;
    char text[sizeof((struct err *)NULL)->text];
    struct buf in; /* with GRPC_OK, the reply; the caller may take it once the call is done */

    LIST_ENTRY(grpc_call) link;
    struct grpc_client *client; /* NULL unless it is in progress */
    int32_t stream;
    struct buf out;
    size_t sent;
};

/* Takes over the socket. If the connection ends, the peer has a fault. */
struct grpc_client *grpc_client_new(struct grpc_peer *peer, int fd);
/* Calls in progress become done, without a status. NULL is fine. */
void grpc_client_free(struct grpc_client *client);

/* request: NULL for an empty message, or for none with sends_stream. */
void grpc_call_start(struct grpc_client *client, struct grpc_call *call, const struct buf *request);
void grpc_call_send(struct grpc_call *call, const struct buf *message);
/* Cancels it if it is in progress, and frees its buffers. */
void grpc_call_close(struct grpc_call *call);

/* ---- Server, for unary calls ---- */

struct grpc_server;

struct grpc_request {
    char method[96];
    const void *message; /* may be read on any thread until grpc_respond() */
    size_t len;
};

/* Must lead to one grpc_respond(), now or later. */
typedef void grpc_handler(void *arg, struct grpc_request *request);

/* Serves one connection; takes over the socket. */
struct grpc_server *grpc_server_new(struct grpc_peer *peer, int fd, grpc_handler *handler, void *arg);
bool grpc_server_is_closed(const struct grpc_server *server);
/* Not while events of the epoll set are being handled. */
void grpc_server_free(struct grpc_server *server);
/* Also after its server was freed. reply counts with GRPC_OK and may be NULL; text counts otherwise. */
void grpc_respond(struct grpc_request *request, enum grpc_status status, const struct buf *reply, const char *text);

#endif
