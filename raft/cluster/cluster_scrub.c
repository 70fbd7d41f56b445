/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_scrub.c — the scrubber's thread, which reads the state's file from the disk again and again. */
#include "base/failpoint.h"
#include "base/log.h"
#include "raft/cluster/cluster_private.h"

#define START_MS   5000
#define STEP_PAGES 128
#define STEP_MS    1000
#define REST_TIMES 19 /* so much longer than a step took it rests, at least: it keeps the disk busy 5 % of the time */
#define REST_MAX   60000 /* ms */
#define PASS_MS    60000 /* a small file is not read more often */
#define HURRY_MS   20    /* in place of all three, for tests */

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

/* Whether that has ended a pass. The loop sees to damage. */
static bool step(struct cluster *cluster, struct store_scrub *scrub)
{
    struct err err = {0};
    bool is_done = false;
    if (store_is_damaged(cluster->options.store) || failpoint("bug.no_scrub"))
        return false;
    if (store_scrub(cluster->options.store, scrub, STEP_PAGES, &is_done, &err) != OK)
        log_debug("raft", "the scrubber makes no progress: %s", err_text(&err));
    return is_done;
}

void cluster_scrub_watch(struct cluster *cluster, struct task *tasks)
{
    struct store_scrub scrub = {0};
    uint64_t rest = pace(START_MS), pass_began = cluster_now() + rest;
    (void)tasks;
    while (worker_rest(&cluster->scrubber, (int)(rest < REST_MAX ? rest : REST_MAX))) {
        uint64_t began = cluster_now();
        bool is_done = step(cluster, &scrub);
        uint64_t now = cluster_now();
        rest = max_u64(pace(STEP_MS), REST_TIMES * (now - began));
        if (!is_done)
            continue;
        atomic_fetch_add(&cluster->scrubs, 1);
        pass_began = max_u64(now + rest, pass_began + pace(PASS_MS));
        rest = pass_began - now;
    }
}
