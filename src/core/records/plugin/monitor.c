/* SPDX-License-Identifier: Apache-2.0 */
/*
 * monitor.c — nodes exchange notes (cluster messages). A note is a kind (u8) followed by a JSON object:
 *
 *   query    {"round", "needed": needs, "proposed": needs}
 *   report   {"round", "needed": causes by label, "proposed": causes by label}
 *
 * "needs" describes plugins (needs.h), and "causes by label" says why the node cannot start some of them. "needed" is
 * about plugins that mounts use. "proposed" is about plugins that a running request is checking; a node that lacks only
 * these is not degraded.
 */
#include "core/records/plugin/monitor.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cond.h"
#include "base/failpoint.h"
#include "base/job.h"
#include "base/json.h"
#include "base/json_text.h"
#include "base/log.h"
#include "core/context/core_private.h"
#include "core/context/note.h"
#include "core/engine/plugin_lookup.h"
#include "core/engine/warning_header.h"
#include "core/records/namespace/namespace.h"
#include "core/records/plugin/needs.h"
#include "plugin/host.h"
#include "raft/cluster.h"
#include "storage/txn/txn.h"

#define ROUND_MS        1000
#define ANSWER_MS       5000 /* how long a request waits for reports */
#define ONLINE_MS       3000
#define QUERY_VALID_MS  30000
#define SEARCH_QUICK_MS 20 /* a search of all mounts that takes longer is followed by a pause */
#define SEARCH_PAUSE    50 /* the pause is this many times the search time beyond SEARCH_QUICK_MS */

struct plugin_monitor {
    struct core *core;
    struct background_job job;

    /* Used only by the job's thread. */
    json_t *needed, *missing, *cache;
    uint64_t searched_index;
    int64_t next_search_ms, queried_ms;
    bool was_too_large;

    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t reported;
    json_t *query;    /* not answered yet, with its sender as "from"; or NULL */
    json_t *proposed; /* needs by request ID */
    json_t *reports;  /* the latest by node ID */
    int64_t round;
};

/* ---- Notes ---- */

static size_t note_max(void)
{
    return failpoint("plugin.small_notes") ? 1024 : CLUSTER_NOTE_MAX;
}

/* Returns a new object with the leading members that fit into 3/4 of a note. The rest is for proposed needs. */
static json_t *first_that_fit(json_t *by_label)
{
    json_t *first = json_object(), *value;
    struct buf text = BUF_INIT;
    const char *label;
    json_object_foreach(by_label, label, value) {
        json_put_string(&text, label, strlen(label));
        json_put(&text, value);
        buf_puts(&text, ":,");
        if (text.len > note_max() / 4 * 3)
            break;
        json_object_set_new(first, label, json_deep_copy(value));
    }
    buf_close(&text);
    return first;
}

/*
 * A note that is too large, because of too many proposed plugins, is not sent. The requests that proposed them then
 * warn that nodes have not confirmed.
 */
static void send_note(struct plugin_monitor *monitor, const char *node_id, uint8_t kind, const json_t *body)
{
    struct buf note = BUF_INIT;
    buf_put_u8(&note, kind);
    json_put(&note, body);
    if (note.len <= note_max())
        cluster_send_note(monitor->core->cluster, node_id, note.data, note.len);
    buf_close(&note);
}

/* Takes over the report. */
static void keep_report(struct plugin_monitor *monitor, const char *node_id, json_t *report)
{
    pthread_mutex_lock(&monitor->mutex);
    json_object_set_new(monitor->reports, node_id, report);
    pthread_cond_broadcast(&monitor->reported);
    pthread_mutex_unlock(&monitor->mutex);
}

/* Takes over the query, and returns the former one. */
static json_t *swap_query(struct plugin_monitor *monitor, json_t *query)
{
    pthread_mutex_lock(&monitor->mutex);
    json_t *former = monitor->query;
    monitor->query = query;
    pthread_mutex_unlock(&monitor->mutex);
    return former;
}

void plugin_monitor_take_note(struct core *core, const char *node_id, const char *note, size_t len)
{
    struct plugin_monitor *monitor = core->plugin_monitor;
    json_t *body;
    if ((note[0] != NOTE_QUERY && note[0] != NOTE_REPORT) || json_parse(note + 1, len - 1, &body, NULL) != OK)
        return;
    if (note[0] == NOTE_REPORT) {
        keep_report(monitor, node_id, body);
        return;
    }
    json_object_set_new(body, "from", json_string(node_id));
    json_decref(swap_query(monitor, body));
    job_wake(&monitor->job);
}

/* ---- On every node ---- */

/* Takes over the value, which may be NULL. */
static void replace_json(json_t **member, json_t *value)
{
    json_decref(*member);
    *member = value;
}

/*
 * Marks the node as degraded if it lacks a plugin. The leader waits one more round, so that the other nodes can report
 * first. Otherwise it might hand over to a node that lacks the same plugin.
 */
static void check_needed(struct plugin_monitor *monitor, bool is_active)
{
    json_t *missing = plugin_needs_check(monitor->needed, monitor->cache), *cause;
    bool is_degraded = json_object_size(missing) > 0 && (!is_active || json_object_size(monitor->missing) > 0);
    const char *label;
    json_object_foreach(missing, label, cause) {
        if (json_object_get(monitor->missing, label) == NULL)
            log_warn("plugin", "this node cannot start %s, which a mount needs: %s", label, json_string_value(cause));
    }
    replace_json(&monitor->missing, missing);
    core_set_degraded(monitor->core, CORE_LACKS_PLUGIN, is_degraded);
}

/* A new reference. */
static json_t *report_on(struct plugin_monitor *monitor, const json_t *query, bool is_active)
{
    monitor->queried_ms = clock_steady_ms();
    check_needed(monitor, is_active);
    return json_pack("{s:I, s:o, s:o}", "round", (json_int_t)json_int(query, "round", 0), "needed",
                     first_that_fit(monitor->missing), "proposed",
                     plugin_needs_check(json_map_at(query, "proposed"), monitor->cache));
}

static void monitor_as_follower(struct plugin_monitor *monitor, const json_t *query)
{
    if (json_is_object(query)) {
        replace_json(&monitor->needed, json_incref(json_map_at(query, "needed")));
        json_t *report = report_on(monitor, query, false);
        send_note(monitor, json_str(query, "from", ""), NOTE_REPORT, report);
        json_decref(report);
    } else if (clock_steady_ms() - monitor->queried_ms > QUERY_VALID_MS) {
        replace_json(&monitor->needed, NULL);
        check_needed(monitor, false);
    }
}

/* ---- On the active node ---- */

/*
 * The leader checks only the plugins that fit into a note, as the followers do. If it checked more, any leader could
 * look less healthy than its followers, and leadership would keep moving.
 */
static void set_needed(struct plugin_monitor *monitor, json_t *needed)
{
    replace_json(&monitor->needed, first_that_fit(needed));
    size_t n_checked = json_object_size(monitor->needed), n = json_object_size(needed);
    if (n_checked < n && !monitor->was_too_large)
        log_warn("plugin", "too many versions of plugins are in use: nodes check only %zu of %zu", n_checked, n);
    monitor->was_too_large = n_checked < n;
}

static void search_if_due(struct plugin_monitor *monitor, uint64_t epoch)
{
    struct store_position position;
    int64_t started_ms = clock_steady_ms();
    store_position(monitor->core->store, &position, NULL);
    if (position.index == monitor->searched_index || started_ms < monitor->next_search_ms)
        return;
    json_t *needed = json_object();
    if (plugin_needs_find(monitor->core, epoch, needed) == OK && core_leader_epoch(monitor->core) == epoch) {
        set_needed(monitor, needed);
        monitor->searched_index = position.index;
    }
    json_decref(needed);
    monitor->next_search_ms = started_ms + (clock_steady_ms() - started_ms - SEARCH_QUICK_MS) * SEARCH_PAUSE;
}

/* A new query, without "needed". */
static json_t *begin_round(struct plugin_monitor *monitor)
{
    json_t *proposed = json_object(), *needs;
    const char *id;
    pthread_mutex_lock(&monitor->mutex);
    json_object_foreach(monitor->proposed, id, needs)
        json_object_update_new(proposed, json_deep_copy(needs));
    json_int_t round = ++monitor->round;
    pthread_mutex_unlock(&monitor->mutex);
    return json_pack("{s:I, s:o}", "round", round, "proposed", proposed);
}

static void monitor_as_leader(struct plugin_monitor *monitor, uint64_t epoch)
{
    /*
     * Begin the round before the search, so that the search sees the commits of the requests that wait for this round.
     */
    json_t *query = begin_round(monitor);
    search_if_due(monitor, epoch);
    json_object_set(query, "needed", monitor->needed);
    send_note(monitor, NULL, NOTE_QUERY, query);
    keep_report(monitor, monitor->core->options.node_id, report_on(monitor, query, true));
    json_decref(query);
}

static int64_t run_monitor(void *arg)
{
    struct plugin_monitor *monitor = arg;
    uint64_t epoch = core_leader_epoch(monitor->core);
    json_t *query = swap_query(monitor, NULL);
    if (epoch != 0)
        monitor_as_leader(monitor, epoch);
    else
        monitor_as_follower(monitor, query);
    json_decref(query);
    bool is_secondary = core_standing(monitor->core) == CORE_SECONDARY; /* its primary may have plugins */
    return is_secondary || plugin_host_is_configured() || json_object_size(monitor->needed) > 0 ? ROUND_MS : JOB_IDLE;
}

/* ---- For requests ---- */

static bool can_report(const struct cluster_member *member)
{
    return member->last_contact_ms >= 0 && member->last_contact_ms < ONLINE_MS;
}

/* The caller holds the mutex. Returns NULL if the report does not arrive in time. */
static const json_t *await_report(struct plugin_monitor *monitor, const struct cluster_member *member, int64_t round,
                                  const struct timespec *deadline)
{
    while (json_int(json_object_get(monitor->reports, member->node_id), "round", 0) < round)
        if (!can_report(member) || pthread_cond_timedwait(&monitor->reported, &monitor->mutex, deadline) != 0)
            return NULL;
    return json_object_get(monitor->reports, member->node_id);
}

/* The cause contains paths on the host, so only the root namespace sees it. */
static void warn_of_node(struct request *req, const char *node_id, const json_t *report, const char *label)
{
    const char *cause = json_str(json_map_at(report, "proposed"), label, NULL);
    if (report == NULL)
        reply_warn_in_header(req, "node %s has not confirmed that it can start %s", node_id, label);
    else if (cause != NULL)
        reply_warn_in_header(req, "node %s cannot start %s: %s", node_id, label,
                             namespace_is_top(req->namespace) ? cause : "tell the operator");
}

static void ask_members(struct request *req, json_t *needs)
{
    struct plugin_monitor *monitor = req->core->plugin_monitor;
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    const struct timespec deadline = cond_deadline(ANSWER_MS);
    const char *label = json_object_iter_key(json_object_iter(needs));
    uint64_t index;
    int n = cluster_members(req->core->cluster, members, &index);
    pthread_mutex_lock(&monitor->mutex);
    json_object_set(monitor->proposed, req->id, needs);
    int64_t round = monitor->round + 1;
    job_wake(&monitor->job);
    for (int i = 0; i < n; i++)
        if (!members[i].self && !members[i].non_leader)
            warn_of_node(req, members[i].node_id, await_report(monitor, &members[i], round, &deadline), label);
    json_object_del(monitor->proposed, req->id);
    pthread_mutex_unlock(&monitor->mutex);
}

void plugin_warn_of_nodes(struct request *req, enum plugin_type type, const char *name, const char *version)
{
    json_t *needs = json_object();
    if (plugin_needs_add(req, needs, type, name, version) == OK) {
        txn_release(req->txn);
        ask_members(req, needs);
    }
    json_decref(needs);
}

bool plugin_monitor_is_degraded(struct core *core)
{
    return (atomic_load(&core->lacks) & CORE_LACKS_PLUGIN) != 0;
}

json_t *plugin_monitor_missing(struct core *core, const char *node_id)
{
    struct plugin_monitor *monitor = core->plugin_monitor;
    pthread_mutex_lock(&monitor->mutex);
    json_t *missing = json_deep_copy(json_map_at(json_object_get(monitor->reports, node_id), "needed"));
    pthread_mutex_unlock(&monitor->mutex);
    return missing;
}

/* ---- Lifecycle ---- */

struct plugin_monitor *plugin_monitor_new(struct core *core)
{
    struct plugin_monitor *monitor = must_have(malloc(sizeof *monitor));
    *monitor = (struct plugin_monitor){
        .core = core, .cache = json_object(), .proposed = json_object(), .reports = json_object()};
    pthread_mutex_init(&monitor->mutex, NULL);
    cond_init(&monitor->reported);
    return monitor;
}

void plugin_monitor_start(struct core *core)
{
    job_start(&core->plugin_monitor->job, "plugin_monitor", 0, run_monitor, core->plugin_monitor);
}

void plugin_monitor_wake(struct plugin_monitor *monitor)
{
    job_wake(&monitor->job);
}

void plugin_monitor_stop(struct core *core)
{
    job_stop(&core->plugin_monitor->job);
}

void plugin_monitor_free(struct plugin_monitor *monitor)
{
    json_decref(monitor->needed);
    json_decref(monitor->missing);
    json_decref(monitor->cache);
    json_decref(monitor->query);
    json_decref(monitor->proposed);
    json_decref(monitor->reports);
    pthread_cond_destroy(&monitor->reported);
    pthread_mutex_destroy(&monitor->mutex);
    free(monitor);
}
