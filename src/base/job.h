/* SPDX-License-Identifier: Apache-2.0 */
/*
 * job.h — background jobs: a thread that calls a function again and again, and can be woken and stopped.
 *
 * All waits go by the monotonic clock. Threads: any.
 */
#ifndef COFFER_BASE_JOB_H
#define COFFER_BASE_JOB_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

#define JOB_IDLE INT64_MAX /* run again only when woken */
#define JOB_DONE INT64_MIN /* the thread ends */

/* One run. Returns the milliseconds until the next, JOB_IDLE or JOB_DONE. */
typedef int64_t job_fn(void *arg);

/* A zeroed one is valid, and needs no cleanup but job_stop(). It can be woken before its start and after its stop. */
struct background_job {
    atomic_bool is_stopping; /* for long runs to read; the other members are private */
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool is_woken, has_thread, is_detached;
    pthread_t thread;
    const char *name;
    int64_t delay_ms;
    job_fn *run;
    void *arg;
};

/* Once for a job. name: of the thread, a literal of at most 15 bytes. delay_ms: before the first run. */
void job_start(struct background_job *job, const char *name, int64_t delay_ms, job_fn *run, void *arg);
/* A job without an owner, which ends with JOB_DONE. False if no thread can be created. */
bool job_start_detached(const char *name, int64_t delay_ms, job_fn *run, void *arg) MUST_CHECK;
/* Ends the pause. During a run, it causes one more. */
void job_wake(struct background_job *job);
/* Waits for the current run to end. Also fine for a job that is stopped, or was never started. */
void job_stop(struct background_job *job);
/* A pause that only job_stop() ends early. False if the job is stopping. */
bool job_sleep(struct background_job *job, int64_t ms);

/* ---- Exponential backoff ---- */

/* first_ms, doubled n times, and at most max_ms. */
int64_t backoff_ms(int64_t first_ms, int64_t max_ms, int64_t n);
/* The pause that follows one of last_ms, which is 0 before the first. */
int64_t backoff_next_ms(int64_t first_ms, int64_t max_ms, int64_t last_ms);
/* A random time in the range, so that what failed together is not retried together. */
int64_t backoff_jitter_ms(int64_t min_ms, int64_t max_ms);

#endif
