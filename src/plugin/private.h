/* SPDX-License-Identifier: Apache-2.0 */
/*
 * private.h — the registry of processes and instances. For src/plugin alone.
 *
 * Each process has a *supervisor*: a thread that starts it, moves its messages and buries it. So a plugin that floods
 * keeps only its own thread busy. There are two kinds of locks, and nobody holds both: the registry's mutex, and one
 * for each process, which guards its connections.
 */
#ifndef COFFER_PLUGIN_PRIVATE_H
#define COFFER_PLUGIN_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "base/metric.h"
#include "plugin/grpc/grpc.h"
#include "plugin/plugin.h"
#include "plugin/process/handshake.h"
#include "plugin/process/output.h"
#include "plugin/process/spawn.h"

/* Of all processes of one type and name. It stays until the host is closed. */
struct counters {
    LIST_ENTRY(counters) link;
    metric_counter starts, failures, calls, timeouts;
    char label[]; /* "secret/ldap" */
};

enum process_state { PROCESS_STARTING, PROCESS_READY, PROCESS_ENDED };

struct process {
    /* Constant. */
    struct plugin_spec spec;
    char *namespace_id;
    bool is_tenants; /* that is not the root namespace */
    char whose[32];  /* in the pool of methods */
    struct counters *counters;
    int wake_fd;

    atomic_int refs;
    atomic_int_least64_t stop_at_ms; /* by the steady clock; 0: it is to keep running */
    atomic_bool is_fenced, needs_sweep;

    /* Under the registry's mutex. A process that has failed stays listed, for its successor's pause. */
    LIST_ENTRY(process) link;
    enum process_state state;
    bool is_retired; /* it takes no new instances, and is stopped after its last */
    bool multiplexes, is_taken;
    int n_instances, n_failures;
    int64_t ready_ms, retry_at_ms;
    struct err failure; /* constant once the state is PROCESS_ENDED or has_ended is set */

    /* Under its own mutex. */
    pthread_mutex_t mutex;
    bool has_ended;
    json_t *plan;
    struct child child;
    struct watcher on_wake, on_stdout, on_stderr;
    struct line_buffer stdout_lines, stderr_lines, printed_lines;
    struct output output;
    bool has_greeted;
    struct handshake handshake;
    struct grpc_peer peer;
    char rejection[120]; /* the fault, if a user found it */
    struct grpc_client *client;
    struct grpc_call broker, stdio, probe;
    int64_t probe_deadline_ms; /* for the start, and later for a health check; 0: none is awaited */
    const char *stuck_method;  /* whose calls have timed out n_timeouts times in a row, the last at timeout_ms */
    int n_timeouts;
    int64_t timeout_ms;
    LIST_HEAD(, service) services;
    uint32_t last_service_id;
};

enum instance_state { INSTANCE_NEW, INSTANCE_SETTING_UP, INSTANCE_READY, INSTANCE_FAILED };

struct plugin_instance {
    /* Constant. */
    struct process *process;
    const struct plugin_ops *ops;
    char *key, *revision;
    uint64_t generation;
    char multiplex_id[24];
    void *data;

    atomic_int refs;       /* of its memory: the registry, its service, and methods that are running */
    atomic_bool is_closed; /* its socket is no longer served */

    /* Under the registry's mutex. */
    LIST_ENTRY(plugin_instance) link; /* until it is retired */
    enum instance_state state;
    bool is_retired;
    bool is_replaced; /* retired for another revision or spec */
    int n_holders;
    struct err failure; /* of set_up() */
};

extern struct registry {
    json_t *settings; /* constant while other threads run */
    pthread_mutex_t mutex;
    pthread_cond_t changed; /* the state of a process or an instance */
    uint64_t epoch, last_generation;
    struct pool *supervisors, *methods; /* NULL until the first start */
    LIST_HEAD(, process) processes;
    LIST_HEAD(, plugin_instance) instances;
    LIST_HEAD(, counters) counters;
} registry;

/* ---- registry.c ---- */

/* Under the registry's mutex: a process for a new instance, which may be starting. */
int registry_find_process(const struct plugin_user *user, struct process **ret_process, struct err *err) MUST_CHECK;
/* Under the registry's mutex: stops the process when its instances are done, or forgets it if it has ended. */
void registry_retire_process(struct process *process);
/* Waits briefly for a process that is being killed, so that the next request does not go to it. */
void registry_await_end(struct process *process);
/* The supervisor reports. */
void registry_note_ready(struct process *process, bool multiplexes);
void registry_note_ended(struct process *process, bool has_failed);

/* ---- instance.c ---- */

/* Under the registry's mutex. */
void instances_retire(struct process *process);
void instance_unref(struct plugin_instance *instance);

/* ---- process/ ---- */

/* With one reference. Takes over the plan. */
int process_new(struct plugin_spec spec, json_t *plan, struct process **ret_process, struct err *err) MUST_CHECK;
void process_unref(struct process *process);
/* The supervisor's work, for a pool. Takes over a reference. */
void process_supervise(void *arg);
/* Any thread, with any lock. An earlier stop stays. */
void process_stop(struct process *process, int64_t delay_ms);
void process_wake(struct process *process);
/* Releases the mutex, and wakes the supervisor if a fault was found meanwhile. */
void process_unlock(struct process *process);
/* Under the mutex: ends the process unless it answers a health check soon. */
void process_check_health(struct process *process);

/* For the supervisor, between events: accepts connections, and frees the services that are closed, or all. */
void broker_sweep(struct process *process, bool is_ending);

#endif
