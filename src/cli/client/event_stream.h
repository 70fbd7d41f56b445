/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event_stream.h — a subscription to the server's events (docs/using/events.md).
 *
 * On an error, cli->failure and cli->status say why, as after a call of api.h.
 */
#ifndef COFFER_CLI_CLIENT_EVENT_STREAM_H
#define COFFER_CLI_CLIENT_EVENT_STREAM_H

#include "cli/cli_private.h"

#define EVENT_STREAM_GONE 410 /* the status when events were missed for good */

struct event_stream {
    const char *pattern;
    json_t *query; /* `filter` and `namespaces`; borrowed */
    /* text is the message as it came, and event the same parsed; both are borrowed. */
    void (*on_event)(void *arg, const char *text, size_t len, const json_t *event);
    void *arg;

    char position[64];        /* where it resumes; "": at the present */
    struct websocket *socket; /* NULL while it is closed */
};

int event_stream_open(struct cli *cli, struct event_stream *stream) MUST_CHECK;
/* Passes on the events that have arrived, without waiting; see websocket_fd(). After an error it is closed. */
int event_stream_read(struct cli *cli, struct event_stream *stream) MUST_CHECK;
/*
 * After a read has failed: if the server closed the socket only because a mount or namespace has changed, moves the
 * position past that change and returns true.
 */
bool event_stream_skip_change(struct cli *cli, struct event_stream *stream);
/* It keeps its position. */
void event_stream_close(struct event_stream *stream);

/* The pause before another attempt, given the last pause or 0. Random, so that clients do not all come back at once. */
int event_stream_next_pause_ms(int pause_ms);

#endif
