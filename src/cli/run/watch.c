/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/watch.h"

#include <poll.h>
#include <string.h>
#include <sys/param.h>

#include "base/glob.h"
#include "cli/client/api.h"
#include "cli/run/reference.h"
#include "http/websocket.h"

#define READ_INTERVAL_MS 1000 /* minimum time between rereads, so that a burst of writes causes one restart */
#define QUIET_FAILURES   8    /* connection failures before a warning, so that a failover prints none */
/* Limits for an event filter, chosen to stay within the server's limits. */
#define FILTER_BYTES_MAX 2000
#define FILTER_PATHS_MAX 60

/* For all of these events, the event's path is the path that the secret is read from. */
static const struct engine_events engines[] = {
    {"kv", true, "", "kv*", NULL, {"kv-v2/data-write", "kv-v2/data-patch"}},
    {"kv", false, "", "kv*", NULL, {"kv-v1/write"}},
    {"database",
     false,
     "static-creds/",
     "database*",
     "operation == `static-creds-create` or operation == `static-role-delete`",
     {"database/static-creds-create"}},
    {"aws", false, "static-creds/", "aws*", "operation == rotate or operation == `static-role-delete`", {"aws/rotate"}},
};
_Static_assert(sizeof engines / sizeof *engines == WATCH_ENGINES, "one subscription for each");

static bool is_pinned(const struct secret *secret)
{
    const char *query = reference_query(secret->source), *version = strstr(query, "version=");
    return version != NULL && atoi(version + strlen("version=")) > 0;
}

const struct engine_events *watch_events_of(const struct secret *secret)
{
    for (size_t i = 0; i < WATCH_ENGINES && !is_pinned(secret); i++) {
        if (strcmp(secret->engine, engines[i].engine) == 0 && secret->is_versioned == engines[i].is_versioned &&
            strncmp(secret->path + secret->mount_len, engines[i].dir, strlen(engines[i].dir)) == 0)
            return &engines[i];
    }
    return NULL;
}

bool watch_covers(const struct secret *secret)
{
    return watch_events_of(secret) != NULL;
}

bool watch_needs_polling(const struct secret *secret)
{
    return !watch_covers(secret) && secret_is_static_credential(secret);
}

/* ---- Events ---- */

/* Returns the secret's name: the part after the mount and the route (such as "destroy/"). kv v1 has no routes. */
static const char *name_of(const json_t *data)
{
    const char *path = json_str(json_map_at(json_map_at(data, "event"), "metadata"), "path", "");
    path += strnlen(path, strlen(json_str(json_map_at(data, "plugin_info"), "mount_path", "")));
    return glob_fits("kv-v1/*", json_str(data, "event_type", "")) ? path : path + strcspn(path, "/");
}

/* Whether the event concerns the secret at `path`. Compares only the names; a false match merely costs a read. */
static bool is_about(const json_t *data, const char *path)
{
    const char *changed = name_of(data);
    size_t len = strlen(path), changed_len = strlen(changed);
    if (path[len - 1] == '*') /* a folder: the filter has selected the event */
        return true;
    return changed_len <= len && strcmp(path + len - changed_len, changed) == 0;
}

static void take_event(void *arg, const char *text, size_t len, const json_t *event)
{
    struct watch *watch = arg;
    (void)text, (void)len;
    for (size_t i = 0; i < json_array_size(watch->paths); i++)
        watch->is_stale |= is_about(json_map_at(event, "data"), cli_text(json_array_get(watch->paths, i)));
}

/* ---- What to subscribe to ---- */

/*
 * Appends each data_path that the secret's events may have, and returns their number. data_path omits the namespace,
 * but the server does not say how much of the mount's path is a namespace. So every segment is tried as the start.
 */
static size_t add_data_paths(json_t *data_paths, const struct secret *secret)
{
    size_t n = 0;
    for (size_t start = 0; start < secret->mount_len; start += strcspn(secret->path + start, "/") + 1, n++)
        json_array_append_new(data_paths, json_string(secret->path + start));
    return n;
}

/* Returns NULL if no filter can express the paths. The server then sends more events than necessary. */
static const char *filter_of(struct cli *cli, const json_t *data_paths)
{
    const char *filter = "data_path is empty"; /* matches all deletion events */
    for (size_t i = 0; i < json_array_size(data_paths); i++) {
        const char *path = cli_text(json_array_get(data_paths, i));
        int len = (int)strlen(path);
        bool is_folder = path[len - 1] == '*';
        filter =
            cli_printf(cli, "%s or data_path %s `%.*s`", filter, is_folder ? "contains" : "==", len - is_folder, path);
        if (strchr(path, '`') != NULL || i == FILTER_PATHS_MAX || strlen(filter) > FILTER_BYTES_MAX)
            return NULL;
    }
    return filter;
}

static void add_stream(struct cli *cli, struct watch *watch, const struct engine_events *engine,
                       const struct secrets *secrets)
{
    json_t *data_paths = cli_keep(cli, json_array());
    bool may_be_below = false;
    for (const struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
        if (watch_events_of(secret) != engine)
            continue;
        json_array_append_new(watch->paths, json_string(secret->path));
        may_be_below |= add_data_paths(data_paths, secret) > 1;
    }
    if (json_array_size(data_paths) == 0)
        return;
    const char *filter = engine->filter != NULL ? engine->filter : filter_of(cli, data_paths);
    json_t *query = json_pack("{s:s*, s:s*}", "filter", filter, "namespaces", may_be_below ? "*" : NULL);
    watch->streams[watch->n_streams++] = (struct event_stream){
        .pattern = engine->pattern, .query = cli_keep(cli, query), .on_event = take_event, .arg = watch};
}

/* ---- Connections ---- */

static int connect_all(struct cli *cli, struct watch *watch)
{
    int rc = OK;
    for (size_t i = 0; i < watch->n_streams && rc == OK; i++) {
        struct event_stream *stream = &watch->streams[i];
        if (stream->socket != NULL)
            continue;
        stream->position[0] = '\0';
        rc = event_stream_open(cli, stream);
        watch->is_stale |= rc == OK;
    }
    return rc;
}

/* Returns whether any secret is watched or polled. */
static bool warn_of_unwatched(const struct secrets *secrets, bool polls)
{
    bool follows_any = false;
    for (const struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
        if (watch_covers(secret) || (polls && watch_needs_polling(secret)))
            follows_any = true;
        else if (secret->lease.ttl_s == 0 && !is_pinned(secret))
            cli_mistake("coffer run: -on-change does not watch %s: its engine reports no changes", secret->source);
    }
    return follows_any;
}

int watch_start(struct cli *cli, struct watch *watch, const struct secrets *secrets, bool polls)
{
    watch->paths = cli_keep(cli, json_array());
    for (size_t i = 0; i < WATCH_ENGINES; i++)
        add_stream(cli, watch, &engines[i], secrets);
    if (!warn_of_unwatched(secrets, polls))
        return cli_mistake("coffer run: -on-change needs a secret that can change: one of kv, or of a static role");
    return connect_all(cli, watch) == OK ? EXIT_OK : cli_fail(cli, "coffer run: -on-change cannot subscribe to events");
}

static void connect_later(struct watch *watch)
{
    watch->pause_ms = event_stream_next_pause_ms(watch->pause_ms);
    watch->connect_ms = lease_now_ms() + watch->pause_ms;
}

static bool reconnect_streams(struct cli *cli, struct failover *failover, struct watch *watch)
{
    if (connect_all(cli, watch) == OK) {
        if (watch->failures > QUIET_FAILURES)
            cli_mistake("coffer run: watching for changes again");
        watch->failures = watch->pause_ms = 0;
        return true;
    }
    if (strstr(buf_str(&cli->failure), EVENT_STREAM_NO_RULE) != NULL) /* no failover will mend that */
        watch->failures = MAX(watch->failures, QUIET_FAILURES);
    if (++watch->failures == QUIET_FAILURES + 1)
        cli_fail(cli, "coffer run: cannot watch for changes, and keeps trying");
    connect_later(watch);
    if (failover_may_help(cli))
        failover_next(failover, cli);
    return cli->status != 403;
}

bool watch_maintain(struct cli *cli, struct failover *failover, struct watch *watch)
{
    for (size_t i = 0; i < watch->n_streams; i++) {
        if (watch->streams[i].socket != NULL && event_stream_read(cli, &watch->streams[i]) != OK)
            connect_later(watch);
    }
    return lease_now_ms() < watch->connect_ms || reconnect_streams(cli, failover, watch);
}

/* Also delays the next read: a program that starts now needs a moment before it can handle a signal. */
void watch_disconnect(struct watch *watch)
{
    for (size_t i = 0; i < watch->n_streams; i++)
        event_stream_close(&watch->streams[i]);
    watch->read_ms = lease_now_ms() + READ_INTERVAL_MS;
}

/* ---- Waiting ---- */

bool watch_take_turn(struct watch *watch)
{
    if (!watch->is_stale || lease_now_ms() < watch->read_ms)
        return false;
    watch->is_stale = false;
    watch->read_ms = lease_now_ms() + READ_INTERVAL_MS;
    return true;
}

void watch_wait(const struct watch *watch, int fd, int timeout_ms)
{
    struct pollfd fds[1 + WATCH_ENGINES] = {{.fd = fd, .events = POLLIN}};
    int64_t now = lease_now_ms(), wait_ms = watch->is_stale ? MIN(timeout_ms, watch->read_ms - now) : timeout_ms;
    for (size_t i = 0; i < watch->n_streams; i++) {
        const struct websocket *socket = watch->streams[i].socket;
        fds[1 + i] = (struct pollfd){.fd = socket != NULL ? websocket_fd(socket) : -1, .events = POLLIN};
        int64_t due_ms = socket != NULL ? websocket_wait_ms(socket) : watch->connect_ms - now;
        wait_ms = MIN(wait_ms, due_ms);
    }
    poll(fds, 1 + watch->n_streams, (int)MAX(0, wait_ms));
}
