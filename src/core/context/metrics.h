/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics.h — what a node counts of itself. Whoever does the work counts it here; sys/metrics tells it.
 */
#ifndef COFFER_CORE_METRICS_H
#define COFFER_CORE_METRICS_H

#include <stdbool.h>

#include "base/metric.h"

struct core;

#define METRICS_STATUS_MAX 600
#define METRICS_ROUTES     1024

/* Requests of one kind to one mount. Made with the first, and kept. */
struct metrics_route {
    struct metrics_route *next;
    struct metric_times times;
    char name[]; /* "create.secret-" */
};

struct metrics {
    metric_counter responses[METRICS_STATUS_MAX]; /* of HTTP, by status */
    struct metric_times request;                  /* from its arrival to its answer */
    struct metric_times commit;                   /* of a batch: from handing it in until it is durable and applied */
    metric_counter commit_entries, commit_batches, commit_conflicts;
    atomic_int commit_waiting;              /* batches that are not yet part of an entry */
    struct metric_times handled, logged_in; /* requests that came as far as their handler; the latter: logins */
    struct metrics_route *_Atomic routes[METRICS_ROUTES]; /* in lists, by their names */
    atomic_int n_routes;
    struct metric_times audit_request, audit_response;              /* entries, on all devices */
    metric_counter audit_request_failures, audit_response_failures; /* that no device took */
    metric_counter audit_device_failures;                           /* that one device did not take */
    metric_counter plugin_unanswered; /* requests to secrets plugins, which may have created a credential */
    metric_counter plugin_unleased;   /* credentials of plugins that could be neither leased nor revoked */
};

struct metrics *core_metrics(struct core *core);
/* One answer has gone out. started_us: clock_steady_us() when the request came. */
void metrics_count_response(struct metrics *metrics, int status, int64_t started_us);

#endif
