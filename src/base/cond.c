/* SPDX-License-Identifier: Apache-2.0 */
#include "base/cond.h"

#include <time.h>

void cond_init(pthread_cond_t *cond)
{
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(cond, &attributes);
    pthread_condattr_destroy(&attributes);
}

static struct timespec from_now(int64_t seconds, int64_t more_ns)
{
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    int64_t ns = time.tv_nsec + more_ns;
    time.tv_sec += seconds + ns / 1000000000;
    time.tv_nsec = ns % 1000000000;
    return time;
}

struct timespec cond_deadline(int64_t ms)
{
    return ms > 0 ? from_now(ms / 1000, ms % 1000 * 1000000) : from_now(0, 0);
}

struct timespec cond_deadline_us(int64_t us)
{
    return us > 0 ? from_now(us / 1000000, us % 1000000 * 1000) : from_now(0, 0);
}
