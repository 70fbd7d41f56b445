/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lease_warnings.c — carries the warnings of engines to the clients that revoke.
 *
 * A lease is revoked by the client's request or by the expiry worker, whichever comes first, and its record is then
 * gone. So warnings go to a ring buffer in memory, where a request finds those that were added while it ran.
 */
#include "core/records/lease/lease_warnings.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "core/records/lease/lease_private.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/namespace_former.h"
#include "storage/txn/txn.h"

#define RING_SIZE 16384
#define SHOWN_MAX 20
#define MORE      "the server's log has more warnings"

struct warning {
    char *id, *text;
    int64_t until_s, added_ms;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct warning ring[RING_SIZE];
static size_t n_added;

static void add_to_ring(const char *id, const char *text, int64_t until_s)
{
    pthread_mutex_lock(&mutex);
    struct warning *slot = &ring[n_added++ % RING_SIZE];
    free(slot->id);
    free(slot->text);
    *slot = (struct warning){must_have(strdup(id)), must_have(strdup(text)), until_s, clock_steady_ms()};
    pthread_mutex_unlock(&mutex);
}

static const char *with_time(struct request *req, const char *text, int64_t until_s)
{
    char time[40];
    if (until_s == 0)
        return text;
    clock_format_rfc3339(clock_ns_of_s(until_s), time, sizeof time);
    return arena_join(&req->arena, text, " until ", time, NULL);
}

/*
 * Replaces all but printable ASCII with '?'. A warning may quote an external service, and is written to the log and to
 * terminals.
 */
static const char *printable_copy(struct request *req, const char *text)
{
    char *copy = arena_strdup(&req->arena, text);
    for (char *at = copy; *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
    return copy;
}

void lease_warn(struct request *req, int64_t until_s, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    const char *text = printable_copy(req, arena_vprintf(&req->arena, fmt, args));
    va_end(args);
    const struct warning_sink *sink = req->warning_sink;
    if (sink == NULL) {
        reply_warn(req, "%s", with_time(req, text, until_s));
        return;
    }
    if (sink->collected != NULL)
        json_object_set_new(sink->collected, text, json_integer(until_s));
    if (!sink->is_preview)
        add_to_ring(sink->id, text, until_s);
    const char *slash = sink->is_forecast ? NULL : strrchr(sink->id, '/');
    if (slash != NULL)
        log_warn("lease", "revoking a lease of %s: %s",
                 request_whole_path(req, arena_strndup(&req->arena, sink->id, (size_t)(slash - sink->id))),
                 with_time(req, text, until_s));
}

/* If preview is not NULL, the warnings go there instead of into the ring buffer. */
static void ask_engine(struct request *req, const struct lease *lease, json_t *preview)
{
    if (!namespace_has_name(req->namespace, lease->id)) /* its mount is not in this namespace's table */
        return;
    const struct mount *own = req->mount, *mount = lease_mount(req, lease->mount_uuid);
    if (mount == NULL || mount->engine == NULL || mount->engine->revoke_warnings == NULL)
        return;
    const struct ended_lease ended = {.data = lease->data, .expires_s = lease->expires_s, .due_s = lease->due_s};
    struct warning_sink *outer = req->warning_sink;
    struct warning_sink sink = {
        .id = lease->id, .is_forecast = true, .is_preview = preview != NULL, .collected = preview};
    req->mount = mount;
    req->warning_sink = &sink;
    mount->engine->revoke_warnings(req, &ended);
    req->warning_sink = outer;
    req->mount = own;
}

void lease_forecast_warnings(struct request *req, const struct lease *lease)
{
    ask_engine(req, lease, NULL);
}

json_t *lease_preview_warnings(struct request *req, const struct lease *lease)
{
    json_t *warnings = json_object();
    request_own(req, warnings);
    ask_engine(req, lease, warnings);
    return warnings;
}

bool lease_warnings_merge(json_t *all, const json_t *more)
{
    const char *text;
    json_t *until;
    bool has_changed = false;
    json_object_foreach((json_t *)more, text, until) {
        bool fits = json_object_size(all) < SHOWN_MAX || json_object_get(all, text) != NULL;
        int64_t until_s = fits ? json_integer_value(until) : 0;
        if (until_s <= json_int(all, fits ? text : MORE, -1))
            continue;
        json_object_set_new(all, fits ? text : MORE, json_integer(until_s));
        has_changed = true;
    }
    return has_changed;
}

static bool is_at_or_below(const char *id, const char *prefix)
{
    size_t len = strlen(prefix);
    return len == 0 || (strncmp(id, prefix, len) == 0 && (id[len] == '\0' || id[len] == '/' || id[len - 1] == '/'));
}

/*
 * Fills `latest`, which maps each message to its latest `until_s`. Collects up to SHOWN_MAX + 1 messages, so that the
 * caller can detect truncation.
 */
static void collect_from_ring(const struct request *req, const struct lease_warning_filter *filter, json_t *latest)
{
    pthread_mutex_lock(&mutex);
    for (size_t age = 1; age <= n_added && age <= RING_SIZE; age++) {
        const struct warning *warning = &ring[(n_added - age) % RING_SIZE];
        if (warning->added_ms < filter->since_ms)
            break;
        if (!is_at_or_below(warning->id, filter->prefix) || !namespace_has_name(req->namespace, warning->id))
            continue;
        int64_t known_s = json_int(latest, warning->text, -1);
        bool is_news = known_s < 0 ? json_object_size(latest) <= SHOWN_MAX : warning->until_s > known_s;
        if (is_news && (filter->may_see == NULL || filter->may_see(filter->arg, warning->id)))
            json_object_set_new(latest, warning->text, json_integer(warning->until_s));
    }
    pthread_mutex_unlock(&mutex);
}

json_t *lease_warnings(struct request *req, const struct lease_warning_filter *filter)
{
    json_t *latest = json_object(), *warnings = json_array(), *until;
    const char *text;
    collect_from_ring(req, filter, latest);
    json_object_foreach(latest, text, until) {
        bool is_shown = json_array_size(warnings) < SHOWN_MAX;
        json_array_append_new(warnings, json_string(is_shown ? with_time(req, text, json_integer_value(until)) : MORE));
    }
    json_decref(latest);
    request_own(req, warnings);
    return warnings;
}

/* ---- The warnings stored for a revoked entity: {"warnings", "updated"} ---- */

#define UNDATED_S 86400 /* how long a warning without a time is shown */

static const char *warnings_path(struct request *req, const char *entity_id)
{
    const char *root = namespace_root_of(req, namespace_current_name(req, entity_id));
    return arena_join(&req->arena, root, "identity/revocation-warnings/", entity_id, NULL);
}

int lease_warnings_of_entity(struct request *req, const char *entity_id, json_t **ret_warnings)
{
    json_t *record = NULL, *until;
    const char *text;
    *ret_warnings = json_object();
    request_own(req, *ret_warnings);
    int rc = txn_get(req->txn, warnings_path(req, entity_id), &record);
    json_object_foreach(json_map_at(record, "warnings"), text, until) {
        int64_t until_s = json_integer_value(until);
        if ((until_s != 0 ? until_s : json_int(record, "updated", 0) + UNDATED_S) > request_time_s(req))
            json_object_set(*ret_warnings, text, until);
    }
    json_decref(record);
    return rc == ERR_NOTFOUND ? OK : rc;
}

int lease_warnings_add_to_entity(struct request *req, const struct lease *lease, const json_t *warnings)
{
    const char *entity_id = json_str(lease->record, SWEPT_FOR, NULL);
    json_t *all;
    if (entity_id == NULL || json_object_size(warnings) == 0)
        return OK;
    int rc = lease_warnings_of_entity(req, entity_id, &all);
    if (rc != OK || !lease_warnings_merge(all, warnings))
        return rc;
    json_t *record = json_pack("{s:O, s:I}", "warnings", all, "updated", (json_int_t)request_time_s(req));
    request_own(req, record);
    return txn_put(req->txn, warnings_path(req, entity_id), record);
}
