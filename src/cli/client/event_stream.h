/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event_stream.h — a subscription to the server's events (docs/using/events.md).
 *
 * On an error, cli->failure and cli->status describe it, as they do for the functions in api.h.
 */
#ifndef COFFER_CLI_CLIENT_EVENT_STREAM_H
#define COFFER_CLI_CLIENT_EVENT_STREAM_H

#include "cli/cli_private.h"

#define EVENT_STREAM_NO_RULE "no event could reach" /* in a 403: a policy lacks "subscribe" */
#define EVENT_STREAM_GONE    410                    /* cli->status when missed events can no longer be fetched */

struct event_stream {
    const char *pattern;
    json_t *query; /* `filter` and `namespaces`; borrowed */
    /* text is the raw message, and event is its parsed form. Both are borrowed. */
    void (*on_event)(void *arg, const char *text, size_t len, const json_t *event);
    void *arg;

    char position[64];        /* ID of the event to resume after; "" to start from now */
    struct websocket *socket; /* NULL while the stream is closed */
};

int event_stream_open(struct cli *cli, struct event_stream *stream) MUST_CHECK;
/* Calls on_event for the events received so far, without blocking (see websocket_fd()). An error closes the stream. */
int event_stream_read(struct cli *cli, struct event_stream *stream) MUST_CHECK;
/*
 * Call after a failed read. If the server closed the socket only because a mount or namespace has changed, moves the
 * position past that change and returns true.
 */
bool event_stream_skip_change(struct cli *cli, struct event_stream *stream);
/* Keeps the position, so that the stream can be reopened where it stopped. */
void event_stream_close(struct event_stream *stream);

/*
 * Returns the delay before the next attempt, given the previous delay or 0. It has random jitter, so that clients do
 * not all reconnect at once.
 */
int event_stream_next_pause_ms(int pause_ms);

#endif
