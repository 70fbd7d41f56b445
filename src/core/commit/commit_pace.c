/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit_pace.c — how many entries are in flight at once.
 *
 * Where an entry's time is work for processors and disks, a second one only makes both smaller, and each write dearer.
 * Where it is the way to the other nodes and back, whoever waits for the entry before waits twice. The shortest time
 * that an entry took of late tells the two apart: load adds to most times, distance to all.
 */
#include "base/failpoint.h"
#include "core/commit/commit_private.h"

#define FLIGHTS_MAX  8
#define APART_MIN_US 500 /* about what an entry takes without any distance */
#define PERIOD_US    5000000

void commit_pace_note(struct commit_pace *pace, int64_t sent_us, int64_t done_us)
{
    int64_t took_us = done_us > sent_us ? done_us - sent_us : 1;
    if (done_us >= pace->period_end_us) {
        pace->shortest_us[1] = pace->shortest_us[0];
        pace->shortest_us[0] = took_us;
        pace->period_end_us = done_us + PERIOD_US;
    } else if (took_us < pace->shortest_us[0]) {
        pace->shortest_us[0] = took_us;
    }
}

static int64_t shortest(const struct commit_pace *pace)
{
    int64_t now_us = pace->shortest_us[0], before_us = pace->shortest_us[1];
    if (failpoint("commit.always_far"))
        return (int64_t)FLIGHTS_MAX * APART_MIN_US;
    return before_us != 0 && before_us < now_us ? before_us : now_us;
}

/* Evenly spread: entries that leave together would come back together, and leave the time between unused. */
int64_t commit_pace_next(const struct commit_pace *pace, int n, int64_t last_sent_us)
{
    int64_t way_us = shortest(pace), n_max = way_us / APART_MIN_US;
    if (n_max > FLIGHTS_MAX)
        n_max = FLIGHTS_MAX;
    return n < n_max ? last_sent_us + way_us / n_max : COMMIT_NEVER;
}
