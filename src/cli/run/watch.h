/* SPDX-License-Identifier: Apache-2.0 */
/*
 * watch.h — learning from the server's events that a secret may have changed.
 *
 * Events are only a reason to read again, and so is each new connection. That way no change is missed, neither before
 * the first subscription nor during an outage of any length.
 */
#ifndef COFFER_CLI_RUN_WATCH_H
#define COFFER_CLI_RUN_WATCH_H

#include "cli/client/event_stream.h"
#include "cli/run/secrets.h"

#define WATCH_ENGINES 4

struct engine_events {
    const char *engine;
    bool is_versioned;
    const char *dir;     /* below the mount */
    const char *pattern; /* as in the policies that are usual for Vault's operator */
    const char *filter;  /* NULL: by data_path */
    const char *types[3];
};

/* A zeroed one watches nothing. */
struct watch {
    struct event_stream streams[WATCH_ENGINES]; /* one for each type of engine in use */
    size_t n_streams;
    json_t *paths;   /* of the secrets, as the API knows them; owned by the command */
    bool is_stale;   /* the secrets should be read again, */
    int64_t read_ms; /* but not before this time */
    int64_t connect_ms;
    int pause_ms; /* before connect_ms */
    int failures; /* to connect, in a row */
};

/* Whether the secret can change while it is in use, and its engine has an event for that. */
bool watch_covers(const struct secret *secret);
/* Those events, or NULL. */
const struct engine_events *watch_events_of(const struct secret *secret);
/* Whether it has no event, but can be read again and again. */
bool watch_needs_polling(const struct secret *secret);

/* Subscribes, and names the secrets that it cannot follow. Prints the error and returns its exit code. */
int watch_start(struct cli *cli, struct watch *watch, const struct secrets *secrets, bool polls) MUST_CHECK;
/* Returns when `fd` is readable, a signal arrives, the time is over, or one of the functions below has work. */
void watch_wait(const struct watch *watch, int fd, int timeout_ms);
/* Takes in events, and connects again if necessary. Returns false if the server refused the token. */
bool watch_maintain(struct cli *cli, struct failover *failover, struct watch *watch);
/* Whether the secrets are to be read now. If that fails, set is_stale again. */
bool watch_take_turn(struct watch *watch);
/* Until the next watch_maintain(). */
void watch_disconnect(struct watch *watch);

#endif
