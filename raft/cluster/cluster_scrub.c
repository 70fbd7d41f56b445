/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_scrub.c — the scrubber's thread, which reads the state's file and the log from the disk again and again. */
#include <stdlib.h>

#include "base/failpoint.h"
#include "base/log.h"
#include "raft/cluster/cluster_private.h"

#define START_MS   5000
#define STEP_PAGES 128          /* of the state, */
#define STEP_BYTES (512u << 10) /* and of the log */
#define STEP_MS    1000
#define REST_TIMES 19 /* so much longer than a step took it rests, at least: it keeps the disk busy 5 % of the time */
#define REST_MAX   60000 /* ms */
#define PASS_MS    60000 /* a small file is not read more often */
#define HURRY_MS   20    /* in place of all three, for tests */

struct scrubber {
    struct cluster *cluster;
    struct store_scrub state;
    uint64_t log_index;
    uint64_t state_due, log_due; /* when the pass under way began, or the next one does */
};

uint64_t cluster_scrubs(struct cluster *cluster)
{
    return atomic_load(&cluster->scrubs);
}

static uint64_t pace(uint64_t ms)
{
    return failpoint("scrub.hurry") ? HURRY_MS : ms;
}

static uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* ---- A step of each. True: it has ended a pass. ---- */

/* The loop sees to damage. */
static bool step_state(struct scrubber *scrubber)
{
    struct cluster *cluster = scrubber->cluster;
    struct err err = {0};
    bool is_done = false;
    if (store_is_damaged(cluster->options.store) || failpoint("bug.no_scrub"))
        return false;
    if (store_scrub(cluster->options.store, &scrubber->state, STEP_PAGES, &is_done, &err) != OK)
        log_debug("raft", "the scrubber makes no progress: %s", err_text(&err));
    atomic_fetch_add(&cluster->scrubs, is_done);
    return is_done;
}

struct damage_task {
    struct task task;
    uint64_t index;
};

static void run_damage(struct cluster *cluster, struct task *task)
{
    if (cluster->driver != NULL)
        driver_entry_damaged(cluster->driver, ((struct damage_task *)task)->index);
    free(task);
}

static void report_entry(struct cluster *cluster, uint64_t index)
{
    struct damage_task *damage = must_have(calloc(1, sizeof *damage));
    *damage = (struct damage_task){.task.run = run_damage, .index = index};
    cluster_post(cluster, &damage->task);
}

static bool step_log(struct scrubber *scrubber)
{
    bool is_done;
    if (failpoint("bug.no_log_scrub"))
        return false;
    if (journal_scrub(scrubber->cluster->journal, &scrubber->log_index, STEP_BYTES, &is_done) == ERR_CORRUPT)
        report_entry(scrubber->cluster, scrubber->log_index++);
    if (is_done)
        scrubber->log_index = 0;
    return is_done;
}

/* ---- The thread ---- */

static void step_if_due(struct scrubber *scrubber, bool (*step)(struct scrubber *), uint64_t *due)
{
    if (cluster_now() >= *due && step(scrubber))
        *due = max_u64(cluster_now(), *due + pace(PASS_MS));
}

void cluster_scrub_watch(struct cluster *cluster, struct task *tasks)
{
    uint64_t rest = pace(START_MS);
    struct scrubber scrubber = {.cluster = cluster, .state_due = cluster_now() + rest, .log_due = cluster_now() + rest};
    (void)tasks;
    while (worker_rest(&cluster->scrubber, (int)(rest < REST_MAX ? rest : REST_MAX))) {
        uint64_t began = cluster_now();
        step_if_due(&scrubber, step_state, &scrubber.state_due);
        step_if_due(&scrubber, step_log, &scrubber.log_due);
        rest = max_u64(pace(STEP_MS), REST_TIMES * (cluster_now() - began));
    }
}
