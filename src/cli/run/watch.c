/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/watch.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/glob.h"
#include "base/json_text.h"
#include "cli/client/api.h"
#include "cli/run/reference.h"
#include "http/websocket.h"

#define READ_INTERVAL_MS 1000 /* a burst of writes restarts the program once */
#define QUIET_FAILURES   8    /* a failover is not worth a message in the program's output */
/* Within the server's limits. */
#define FILTER_BYTES_MAX 2000
#define FILTER_PATHS_MAX 60

/* The path of each of these events is the one that the secret is read from. */
static const struct engine_events {
    const char *engine;
    bool is_versioned;
    const char *dir;     /* below the mount */
    const char *pattern; /* as in the policies that are usual for Vault's operator */
    const char *filter;  /* NULL: by data_path */
    const char *types[3];
} engines[] = {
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

static const struct engine_events *events_of(const struct secret *secret)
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
    return events_of(secret) != NULL;
}

/* ---- Events ---- */

/* The secret's name: what follows the mount and the route, such as "destroy/". kv version 1 has no routes. */
static const char *name_of(const json_t *data)
{
    const char *path = json_str(json_map_at(json_map_at(data, "event"), "metadata"), "path", "");
    path += strnlen(path, strlen(json_str(json_map_at(data, "plugin_info"), "mount_path", "")));
    return glob_fits("kv-v1/*", json_str(data, "event_type", "")) ? path : path + strcspn(path, "/");
}

/* To take another secret of the same name for it costs only a read. */
static bool is_about(const json_t *data, const char *path)
{
    const char *changed = name_of(data);
    size_t len = strlen(path), changed_len = strlen(changed);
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

/* The server does not say how much of a mount's path is a namespace, so each segment may be the first of data_path. */
static size_t add_data_paths(json_t *data_paths, const struct secret *secret)
{
    size_t n = 0;
    for (size_t start = 0; start < secret->mount_len; start += strcspn(secret->path + start, "/") + 1, n++)
        json_array_append_new(data_paths, json_string(secret->path + start));
    return n;
}

/* NULL if no filter can say it: then the server sends more events than necessary. */
static const char *filter_of(struct cli *cli, const json_t *data_paths)
{
    const char *filter = "data_path is empty"; /* as in all deletions */
    for (size_t i = 0; i < json_array_size(data_paths); i++) {
        const char *path = cli_text(json_array_get(data_paths, i));
        filter = cli_printf(cli, "%s or data_path == `%s`", filter, path);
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
        if (events_of(secret) != engine)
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

/* ---- The policy ---- */

static const char *route_of(struct cli *cli, const struct secret *secret)
{
    return cli_printf(cli, "sys/events/subscribe/%s", events_of(secret)->pattern);
}

/* `rules` is a set: a JSON object. */
static void add_route_rule(struct cli *cli, json_t *rules, const struct secret *secret)
{
    const char *rule = cli_printf(cli, "path \"%s\" {\n  capabilities = [\"read\"]\n}\n", route_of(cli, secret));
    json_object_set_new(rules, rule, json_true());
}

static void add_secret_rule(struct cli *cli, json_t *rules, const struct secret *secret)
{
    struct buf rule = BUF_INIT;
    buf_puts(&rule, "path ");
    json_put(&rule, cli_keep(cli, json_string(secret->path)));
    buf_printf(&rule,
               " {\n  capabilities          = [\"read\", \"subscribe\"]\n  subscribe_event_types = [\"%s\"]\n}\n",
               events_of(secret)->pattern);
    json_object_set_new(rules, buf_str(&rule), json_true());
    buf_close(&rule);
}

static void print_rules(FILE *stream, json_t *rules)
{
    for (void *rule = json_object_iter(rules); rule != NULL; rule = json_object_iter_next(rules, rule))
        fputs(json_object_iter_key(rule), stream);
}

void watch_print_policy(struct cli *cli, const struct secrets *secrets)
{
    json_t *rules = cli_keep(cli, json_object());
    for (const struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
        if (watch_covers(secret)) {
            add_route_rule(cli, rules, secret);
            add_secret_rule(cli, rules, secret);
        }
    }
    print_rules(stdout, rules);
}

static bool allows_all(const json_t *patterns, const char *const *types)
{
    while (*types != NULL && glob_list_fits(patterns, *types))
        types++;
    return *types == NULL;
}

/* Any other error is left to the subscription itself to report. */
static void add_missing_rules(struct cli *cli, json_t *rules, const struct secret *secret)
{
    json_t *reply = NULL;
    int rc = api_call(cli, "GET", route_of(cli, secret), json_pack("{s:s}", "path", secret->path), NULL, &reply);
    const json_t *patterns = json_list_at(json_map_at(reply, "data"), "subscribe_event_types");
    if (cli->status == 403)
        add_route_rule(cli, rules, secret);
    if (cli->status == 403 || (rc == OK && !allows_all(patterns, events_of(secret)->types)))
        add_secret_rule(cli, rules, secret);
}

/* The server accepts a subscription that may see nothing, so it is asked beforehand. */
static int check_policies(struct cli *cli, const struct secrets *secrets)
{
    json_t *rules = cli_keep(cli, json_object());
    for (const struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
        if (watch_covers(secret))
            add_missing_rules(cli, rules, secret);
    }
    if (json_object_size(rules) == 0)
        return EXIT_OK;
    int code = cli_refuse("coffer run: -on-change needs this in a policy:\n");
    print_rules(stderr, rules);
    return code;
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

int watch_start(struct cli *cli, struct watch *watch, const struct secrets *secrets)
{
    watch->paths = cli_keep(cli, json_array());
    for (size_t i = 0; i < WATCH_ENGINES; i++)
        add_stream(cli, watch, &engines[i], secrets);
    if (watch->n_streams == 0)
        return cli_mistake("coffer run: -on-change needs a secret that can change: one of kv, or of a static role");
    int code = check_policies(cli, secrets);
    if (code == EXIT_OK && connect_all(cli, watch) != OK)
        code = cli_fail(cli, "coffer run: -on-change cannot subscribe to events");
    return code;
}

static void connect_later(struct watch *watch)
{
    watch->pause_ms = event_stream_next_pause_ms(watch->pause_ms);
    watch->connect_ms = lease_now_ms() + watch->pause_ms;
}

static bool reconnect(struct cli *cli, struct failover *failover, struct watch *watch)
{
    if (connect_all(cli, watch) == OK) {
        if (watch->failures > QUIET_FAILURES)
            cli_mistake("coffer run: watching for changes again");
        watch->failures = watch->pause_ms = 0;
        return true;
    }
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
    return lease_now_ms() < watch->connect_ms || reconnect(cli, failover, watch);
}

/* A program that starts now needs a moment before it can take a signal. */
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
