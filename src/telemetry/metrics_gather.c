/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics_gather.c — collects this node's metrics. All values are already computed, so scraping a busy node adds no
 * load. docs/operating/metrics.md lists them.
 */
#include "telemetry/metrics_gather.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/json.h"
#include "core/node/expiring/expiring.h"
#include "core/node/expiring_nodes.h"
#include "core/records/external_key/store.h"
#include "core/node/cluster/autopilot.h"
#include "core/context/core.h"
#include "core/context/metrics.h"
#include "core/engine/request.h"
#include "core/node/events/events.h"
#include "core/node/expiry/expiry.h"
#include "core/node/findings.h"
#include "core/node/node.h"
#include "core/node/seal/seal.h"
#include "core/node/health/usage.h"
#include "core/node/rsa_keys.h"
#include "storage/barrier/barrier.h"
#include "telemetry/metrics_table.h"
#include "plugin/host.h"
#include "target/target.h"

static void add_metric(json_t *list, enum metric_id id, double value)
{
    metrics_add(list, &metrics_table[id], value);
}

static void add_labelled(json_t *list, enum metric_id id, const char *label_value, double value)
{
    metrics_add_labelled(list, &metrics_table[id], label_value, value);
}

static void add_times(json_t *list, enum metric_id id, struct metric_times *times)
{
    metrics_add_times(list, &metrics_table[id], times);
}

/* ---- The node's state ---- */

static void add_seals(json_t *list, struct core *core)
{
    json_t *seals = seal_health(core);
    for (size_t i = 0; i < json_array_size(seals); i++) {
        const json_t *seal = json_array_get(seals, i);
        add_labelled(list, M_SEAL_HEALTHY, json_str(seal, "name", ""), json_flag(seal, "healthy", false));
    }
    json_decref(seals);
}

/*
 * Findings of what expires are counted from the same summary as M_EXPIRY_SCANNED. The last check may be older, and a
 * scrape would then say that a finished scan has found nothing.
 */
static int count_findings(struct core *core, const struct finding_kind *kind, const struct expiring_summary *summary)
{
    int n = 0;
    bool is_of_summary = false;
    for (size_t i = 0; i < N_EXPIRING_KINDS; i++) {
        if (expiring_kinds[i].finding == NULL || strcmp(expiring_kinds[i].finding, kind->name) != 0)
            continue;
        is_of_summary = true;
        n += summary->due[i].n > 0;
    }
    return is_of_summary ? n : findings_count(core, kind);
}

static void add_findings(json_t *list, struct core *core, const struct expiring_summary *summary)
{
    for (const struct finding_kind *kind = finding_kinds; kind->name != NULL; kind++)
        add_labelled(list, kind->scope == FINDING_OF_CLUSTER ? M_CLUSTER_FINDINGS : M_FINDINGS, kind->name,
                     count_findings(core, kind, summary));
}

static void add_expiry(json_t *list, const char *kind, const char *namespace, const char *mount, int64_t time_s)
{
    add_labelled(list, M_EARLIEST_EXPIRY, kind, (double)time_s);
    metrics_label_last(list, "namespace", namespace);
    metrics_label_last(list, "mount", mount);
}

static void add_own_expiry(json_t *list, const json_t *items, enum expiring_kind kind)
{
    int64_t earliest_s = INT64_MAX;
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        if (json_int(item, "kind", -1) == kind && json_int(item, "expires", INT64_MAX) < earliest_s)
            earliest_s = json_int(item, "expires", INT64_MAX);
    }
    if (earliest_s != INT64_MAX)
        add_expiry(list, expiring_kinds[kind].name, "", "", earliest_s);
}

static void add_expiries(json_t *list, struct core *core, const struct expiring_summary *summary)
{
    json_t *own = expiring_reported(core, core_options(core)->node_id), *row;
    size_t i;
    add_own_expiry(list, own, EXPIRING_LISTENER_CERTIFICATE);
    add_own_expiry(list, own, EXPIRING_SEAL_TOKEN);
    json_array_foreach(summary->earliest, i, row)
        add_expiry(list, json_str(row, "kind", ""), json_str(row, "namespace", ""), json_str(row, "mount", ""),
                   json_int(row, "time", 0));
    if (summary->earliest != NULL)
        add_metric(list, M_EXPIRY_SCANNED, summary->incomplete_since_ms == 0);
    json_decref(own);
}

static void add_standing(json_t *list, struct core *core)
{
    const struct expiring_summary summary = expiring_summary(core);
    add_metric(list, M_UNSEALED, !barrier_is_sealed(core_barrier(core)));
    add_seals(list, core);
    add_metric(list, M_ACTIVE, core_standing(core) == CORE_ACTIVE);
    add_findings(list, core, &summary);
    add_expiries(list, core, &summary);
    json_decref(summary.earliest);
    add_metric(list, M_IN_FLIGHT, core_in_flight(core));
}

/* ---- Raft ---- */

static void add_raft(json_t *list, const struct cluster_status *status)
{
    static const char *const roles[] = {[CLUSTER_OUTSIDE] = "outside",
                                        [CLUSTER_FOLLOWER] = "follower",
                                        [CLUSTER_CANDIDATE] = "candidate",
                                        [CLUSTER_LEADER] = "leader"};
    for (size_t i = 0; i < sizeof roles / sizeof roles[0]; i++)
        add_labelled(list, M_RAFT_STATE, roles[i], (size_t)status->role == i);
    add_metric(list, M_TERM, (double)status->term);
    add_metric(list, M_COMMIT_INDEX, (double)status->commit_index);
    add_metric(list, M_APPLIED_INDEX, (double)status->applied_index);
    add_metric(list, M_PENDING, (double)(status->commit_index - status->applied_index));
    add_metric(list, M_FIRST_INDEX, (double)status->first_index);
    add_metric(list, M_LAST_INDEX, (double)status->last_index);
}

/* Member health, which only the leader knows. */
static void add_autopilot(json_t *list, const struct cluster_status *status, const struct cluster_member *members,
                          int n)
{
    struct autopilot_health health = autopilot_judge(members, n);
    if (status->role != CLUSTER_LEADER)
        return;
    add_metric(list, M_HEALTHY, health.is_healthy);
    add_metric(list, M_TOLERANCE, health.failure_tolerance);
    for (int i = 0; i < n; i++)
        add_labelled(list, M_NODE_HEALTHY, members[i].node_id, autopilot_is_healthy(&members[i], members, n));
}

/* Follower lag, which only the leader knows. */
static void add_followers(json_t *list, const struct cluster_status *status, const struct cluster_member *members,
                          int n)
{
    if (status->role != CLUSTER_LEADER)
        return;
    for (int i = 0; i < n; i++)
        if (!members[i].self && members[i].match_index <= status->last_index)
            add_labelled(list, M_FOLLOWER_DELTA, members[i].node_id,
                         (double)(status->last_index - members[i].match_index));
    for (int i = 0; i < n; i++)
        if (!members[i].self && members[i].last_contact_ms >= 0)
            add_labelled(list, M_FOLLOWER_HEARD, members[i].node_id, (double)members[i].last_contact_ms);
}

static void add_integrity(json_t *list, struct cluster *cluster, const struct cluster_member *members, int n)
{
    for (int i = 0; i < n; i++)
        add_labelled(list, M_STATE_DAMAGED, members[i].node_id, (members[i].handicaps & HANDICAP_DAMAGED) != 0);
    add_metric(list, M_STATE_REPAIRS, (double)cluster_repairs(cluster));
    add_metric(list, M_STATE_SCRUBS, (double)cluster_scrubs(cluster));
    add_metric(list, M_STATE_COMPARISONS, (double)cluster_comparisons(cluster));
}

static void add_cluster(json_t *list, struct core *core)
{
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    struct cluster_status status;
    uint64_t index;
    cluster_status(core_cluster(core), &status);
    int n = cluster_members(core_cluster(core), members, &index);
    add_raft(list, &status);
    add_metric(list, M_PEERS, n);
    for (int i = 0; i < n; i++)
        add_labelled(list, M_DISK_SLOW, members[i].node_id,
                     members[i].self ? cluster_is_slow(core_cluster(core))
                                     : (members[i].handicaps & HANDICAP_SLOW) != 0);
    add_integrity(list, core_cluster(core), members, n);
    add_autopilot(list, &status, members, n);
    add_followers(list, &status, members, n);
}

/* ---- Commits, leases and requests, under Vault's names where Vault has the metric ---- */

static void add_commits(json_t *list, struct metrics *metrics)
{
    add_metric(list, M_COMMIT_WAITING, atomic_load(&metrics->commit_waiting));
    add_metric(list, M_COMMIT_ENTRIES, (double)metric_read(&metrics->commit_entries));
    add_metric(list, M_COMMIT_WRITES, (double)metric_read(&metrics->commit_batches));
    add_metric(list, M_COMMIT_CONFLICTS, (double)metric_read(&metrics->commit_conflicts));
    add_times(list, M_COMMIT_SECONDS, &metrics->commit);
    add_metric(list, M_RAFT_APPLY, (double)metric_read(&metrics->commit_entries));
    add_times(list, M_COMMIT_TIME, &metrics->commit);
}

static void add_revocations(json_t *list, struct core *core)
{
    struct expiry_standing standing;
    core_expiry_standing(core, &standing);
    add_metric(list, M_OVERDUE, (double)standing.overdue_s);
    add_metric(list, M_REVOCATIONS_WAITING, standing.waiting);
    add_metric(list, M_CLEANUPS_WAITING, standing.waiting_for_cleanup);
    add_metric(list, M_REVOCATIONS_RUNNING, standing.running);
    add_metric(list, M_REVOCATIONS_FAILING, standing.failing_targets);
}

struct labelled_metric {
    json_t *list;
    enum metric_id id;
};

static void add_target(void *arg, const struct target_stats *stats)
{
    const struct labelled_metric *metric = arg;
    const double values[METRICS] = {[M_TARGET_WAITING] = (double)stats->waiting,
                                    [M_TARGET_RUNNING] = stats->running,
                                    [M_TARGET_PACE] = stats->pace,
                                    [M_TARGET_CALLS] = (double)stats->calls,
                                    [M_TARGET_THROTTLED] = (double)stats->throttled,
                                    [M_TARGET_REFUSED] = (double)stats->refused};
    add_labelled(metric->list, metric->id, stats->label, values[metric->id]);
}

static void add_targets(json_t *list)
{
    for (enum metric_id id = M_TARGET_WAITING; id <= M_TARGET_REFUSED; id++)
        target_each(add_target, &(struct labelled_metric){list, id});
}

static void add_plugin(void *arg, const struct plugin_stats *stats)
{
    const struct labelled_metric *metric = arg;
    const double values[METRICS] = {[M_PLUGIN_PROCESSES] = stats->processes,
                                    [M_PLUGIN_STARTS] = (double)stats->starts,
                                    [M_PLUGIN_FAILURES] = (double)stats->failures,
                                    [M_PLUGIN_CALLS] = (double)stats->calls,
                                    [M_PLUGIN_TIMEOUTS] = (double)stats->timeouts};
    add_labelled(metric->list, metric->id, stats->label, values[metric->id]);
}

static void add_plugin_processes(json_t *list)
{
    for (enum metric_id id = M_PLUGIN_PROCESSES; id <= M_PLUGIN_TIMEOUTS; id++)
        plugin_host_each(add_plugin, &(struct labelled_metric){list, id});
}

static void add_leases(json_t *list, struct core *core)
{
    int64_t n_leases, n_tokens;
    if (!core_count_leases(core, &n_leases, &n_tokens))
        return;
    add_metric(list, M_LEASES, (double)(n_leases + n_tokens));
    add_metric(list, M_TOKENS, (double)n_tokens);
}

static void add_by_name(json_t *list, enum metric_id id, const json_t *counts)
{
    const char *name;
    json_t *n;
    json_object_foreach((json_t *)counts, name, n)
        add_labelled(list, id, name, (double)json_integer_value(n));
}

static void add_usage(json_t *list, struct core *core)
{
    json_t *usage = core_usage(core);
    if (usage == NULL)
        return;
    add_by_name(list, M_TOKENS_BY_POLICY, json_map_at(usage, "tokens_by_policy"));
    add_by_name(list, M_TOKENS_BY_TTL, json_map_at(usage, "tokens_by_ttl"));
    add_by_name(list, M_TOKENS_BY_AUTH, json_map_at(usage, "tokens_by_auth"));
    add_by_name(list, M_KV_SECRETS, json_map_at(usage, "kv_secrets"));
    add_metric(list, M_ENTITIES, (double)json_int(usage, "entities", 0));
    add_metric(list, M_IRREVOCABLE, (double)json_int(usage, "irrevocable_leases", 0));
    json_decref(usage);
}

static void add_audit(json_t *list, struct metrics *metrics)
{
    add_times(list, M_AUDIT_REQUEST, &metrics->audit_request);
    add_metric(list, M_AUDIT_REQUEST_FAILURE, (double)metric_read(&metrics->audit_request_failures));
    add_times(list, M_AUDIT_RESPONSE, &metrics->audit_response);
    add_metric(list, M_AUDIT_RESPONSE_FAILURE, (double)metric_read(&metrics->audit_response_failures));
    add_metric(list, M_AUDIT_DEVICE_FAILURES, (double)metric_read(&metrics->audit_device_failures));
}

static void add_handled(json_t *list, struct metrics *metrics)
{
    add_metric(list, M_EXTERNAL_KEY_STALE, (double)external_key_stale_count());
    add_metric(list, M_PLUGIN_UNANSWERED, (double)metric_read(&metrics->plugin_unanswered));
    add_metric(list, M_PLUGIN_UNLEASED, (double)metric_read(&metrics->plugin_unleased));
    add_times(list, M_REQUEST, &metrics->handled);
    add_times(list, M_LOGIN, &metrics->logged_in);
    for (size_t i = 0; i < METRICS_ROUTES; i++) {
        for (struct metrics_route *route = metrics->routes[i]; route != NULL; route = route->next) {
            struct metric_def times = metrics_table[M_ROUTE];
            char name[sizeof "vault.route." + REQUEST_PATH_MAX + 20];
            snprintf(name, sizeof name, "%s%s", times.name, route->name);
            times.name = name;
            metrics_add_times(list, &times, &route->times);
        }
    }
}

static void add_responses(json_t *list, enum metric_id id, struct metrics *metrics)
{
    char code[12];
    for (int status = 0; status < METRICS_STATUS_MAX; status++) {
        uint64_t n = metric_read(&metrics->responses[status]);
        if (n == 0)
            continue;
        snprintf(code, sizeof code, "%d", status);
        add_labelled(list, id, code, (double)n);
        if (id == M_STATUS_CODES)
            metrics_label_last(list, "type", (const char[]){code[0], 'x', 'x', '\0'});
    }
}

static void add_requests(json_t *list, struct core *core)
{
    struct metrics *metrics = core_metrics(core);
    add_metric(list, M_CONNECTIONS, (double)core_connections(core));
    add_times(list, M_REQUEST_SECONDS, &metrics->request);
    add_responses(list, M_RESPONSES, metrics);
    add_responses(list, M_STATUS_CODES, metrics);
}

static void add_events(json_t *list, struct core *core)
{
    struct events_stats stats = events_stats(core);
    add_metric(list, M_SUBSCRIPTIONS, (double)stats.subscriptions);
    add_metric(list, M_EVENTS_QUEUED, (double)stats.queued_bytes);
    add_metric(list, M_EVENTS_SENT, (double)stats.sent);
    add_metric(list, M_SUBSCRIPTIONS_SLOW, (double)stats.too_slow);
    add_metric(list, M_SUBSCRIPTIONS_LOST, (double)stats.lost);
}

static void add_rsa_keys(json_t *list)
{
    add_metric(list, M_RSA_READY, (double)rsa_keys_ready());
    add_metric(list, M_RSA_TAKEN, (double)rsa_keys_taken());
}

/* ---- The process, by the names that Prometheus' own libraries use ---- */

static int count_files(void)
{
    DIR *dir = opendir("/proc/self/fd");
    int n = 0;
    if (dir == NULL)
        return 0;
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;)
        n += entry->d_name[0] != '.';
    closedir(dir);
    return n - 1; /* without the descriptor that opendir() uses */
}

static double read_resident_bytes(void)
{
    long pages = 0, resident = 0;
    FILE *file = fopen("/proc/self/statm", "r");
    if (file == NULL)
        return 0;
    if (fscanf(file, "%ld %ld", &pages, &resident) != 2)
        resident = 0;
    fclose(file);
    return (double)resident * (double)sysconf(_SC_PAGESIZE);
}

static double seconds_of(struct timeval time)
{
    return (double)time.tv_sec + (double)time.tv_usec / 1e6;
}

static void add_process(json_t *list)
{
    struct rusage usage;
    struct rlimit limit;
    add_metric(list, M_MEMORY, read_resident_bytes());
    add_metric(list, M_FILES, count_files());
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        add_metric(list, M_FILES_MAX, (double)limit.rlim_cur);
    if (getrusage(RUSAGE_SELF, &usage) == 0)
        add_metric(list, M_CPU, seconds_of(usage.ru_utime) + seconds_of(usage.ru_stime));
}

/* ---- All metrics ---- */

json_t *metrics_gather(struct core *core)
{
    json_t *list = json_array();
    add_standing(list, core);
    add_cluster(list, core);
    add_commits(list, core_metrics(core));
    add_leases(list, core);
    add_revocations(list, core);
    add_targets(list);
    add_plugin_processes(list);
    add_usage(list, core);
    add_rsa_keys(list);
    add_audit(list, core_metrics(core));
    add_handled(list, core_metrics(core));
    add_requests(list, core);
    add_events(list, core);
    metrics_gather_site(list, core);
    add_process(list);
    return list;
}
