/* SPDX-License-Identifier: Apache-2.0 */
/*
 * timing.h — where a request's time goes.
 *
 * Code that blocks adds the time to totals of its thread, and needs to know of no request. A request takes what those
 * totals grow by while it runs there, and counts the time between two threads itself. One that never waits reads no
 * clock.
 */
#ifndef COFFER_BASE_TIMING_H
#define COFFER_BASE_TIMING_H

#include <stdint.h>

enum timing_part {
    TIMING_OWN,     /* the time that no other part covers */
    TIMING_WAITING, /* waiting for a thread, a target's slot or a lock, or before a retry */
    TIMING_SERVICE, /* waiting for another service, a plugin or a device */
    TIMING_COMMIT,
    TIMING_AUDIT,
    TIMING_PARTS
};

/* Call these around code that blocks. If they are nested, the outermost part gets all the time. */
void timing_begin(enum timing_part part);
void timing_end(void);

/* The times of one request. It starts zeroed, and one thread at a time may use it. */
struct timing {
    int64_t us[TIMING_PARTS];        /* complete up to paused_us */
    int64_t thread_us[TIMING_PARTS]; /* the thread's totals at timing_resume() */
    int64_t paused_us;               /* steady clock; 0 while the request runs */
    enum timing_part paused_for;
};

/* The request starts or continues on this thread. */
void timing_resume(struct timing *timing);
/* Call it before the request is handed to another thread. The time until timing_resume() counts for `part`. */
void timing_pause(struct timing *timing, enum timing_part part);
/* Adds the parts of a paused request that has run on behalf of this one. */
void timing_add(struct timing *timing, const struct timing *inner);

#endif
