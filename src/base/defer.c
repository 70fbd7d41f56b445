/* SPDX-License-Identifier: Apache-2.0 */
#include "base/defer.h"

#include <stdbool.h>

#include "base/clock.h"

#define CALLS_MAX 32

struct deferred_call {
    void (*fn)(void *arg);
    void *arg;
};

static _Thread_local struct {
    bool is_enabled;
    int n;
    int64_t since_us;
    struct deferred_call calls[CALLS_MAX];
} pending;

void defer_enable(void)
{
    pending.is_enabled = true;
}

void defer_call(void (*fn)(void *arg), void *arg)
{
    if (pending.n == 0)
        pending.since_us = clock_steady_us();
    pending.calls[pending.n++] = (struct deferred_call){fn, arg};
    if (!pending.is_enabled || pending.n == CALLS_MAX)
        defer_flush();
}

void defer_flush(void)
{
    while (pending.n > 0) {
        struct deferred_call call = pending.calls[--pending.n];
        call.fn(call.arg);
    }
}

void defer_flush_after(int64_t age_us)
{
    if (pending.n > 0 && clock_steady_us() - pending.since_us >= age_us)
        defer_flush();
}
