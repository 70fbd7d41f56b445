/* SPDX-License-Identifier: Apache-2.0 */
#include "base/timing.h"

#include <assert.h>
#include <string.h>

#include "base/clock.h"

static _Thread_local struct {
    int64_t us[TIMING_PARTS];
    int64_t began_us;
    enum timing_part part;
    int depth;
} thread;

void timing_begin(enum timing_part part)
{
    if (thread.depth++ > 0)
        return;
    thread.part = part;
    thread.began_us = clock_steady_us();
}

void timing_end(void)
{
    assert(thread.depth > 0);
    if (--thread.depth == 0)
        thread.us[thread.part] += clock_steady_us() - thread.began_us;
}

void timing_resume(struct timing *timing)
{
    if (timing->paused_us != 0)
        timing->us[timing->paused_for] += clock_steady_us() - timing->paused_us;
    timing->paused_us = 0;
    memcpy(timing->thread_us, thread.us, sizeof thread.us);
}

void timing_pause(struct timing *timing, enum timing_part part)
{
    if (timing->paused_us != 0) /* the request passes from one queue to the next */
        timing_resume(timing);
    for (int i = 0; i < TIMING_PARTS; i++)
        timing->us[i] += thread.us[i] - timing->thread_us[i];
    timing->paused_us = clock_steady_us();
    timing->paused_for = part;
}

void timing_add(struct timing *timing, const struct timing *inner)
{
    for (int i = 0; i < TIMING_PARTS; i++)
        timing->us[i] += inner->us[i];
}
