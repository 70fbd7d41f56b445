/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/audit/audit_writer.h"

#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "base/clock.h"
#include "base/cond.h"
#include "base/defer.h"
#include "base/job.h"
#include "base/log.h"

#define BATCH_MAX (256 << 10) /* bytes */

struct entry {
    STAILQ_ENTRY(entry) link;
    struct buf line;
    int64_t deadline_ms;    /* by the writer's clock */
    audit_written_fn *done; /* NULL: it only tests a hanging device */
    void *arg;
};
STAILQ_HEAD(entries, entry);

struct audit_writer {
    const struct audit_device *device;
    char *name;
    json_t *options;
    void *state; /* the thread's; NULL: not open */
    int bound_ms, tick_ms;
    atomic_int n_refs; /* of its owner, its thread, and deferred wake-ups */
    pthread_t thread;
    struct background_job timer;
    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t changed;
    int64_t clock_ms; /* counts ticks, so that a paused or starved process does not blame the device */
    struct entries queued, writing;
    bool is_in_call, is_stuck;
    bool is_hanging;
    bool is_stopping;
    bool is_over; /* the thread has closed the device */
    bool wants_reopen;
};

static atomic_int n_stuck;

static void writer_unref(struct audit_writer *writer)
{
    if (--writer->n_refs > 0)
        return;
    pthread_mutex_destroy(&writer->mutex);
    pthread_cond_destroy(&writer->changed);
    json_decref(writer->options);
    free(writer->name);
    free(writer);
}

/* ---- Results; without the mutex ---- */

static void report(const struct audit_writer *writer, audit_written_fn *done, void *arg, const struct err *result)
{
    if (result->code != OK)
        log_error("audit", "the audit device %s could not log an entry: %s", writer->name, err_text(result));
    done(arg, result);
}

static void finish(const struct audit_writer *writer, struct entries *entries, const struct err *result)
{
    for (struct entry *entry = STAILQ_FIRST(entries), *next; entry != NULL; entry = next) {
        next = STAILQ_NEXT(entry, link);
        if (entry->done != NULL)
            report(writer, entry->done, entry->arg, result);
        buf_close(&entry->line);
        free(entry);
    }
}

static const struct err *say_hanging(const struct audit_writer *writer, struct err *err)
{
    err_set(err, ERR_TIMEOUT, "it hangs: it did not accept an entry within %d ms", writer->bound_ms);
    return err;
}

/* ---- Waking the thread; without the mutex ---- */

static void wake(struct audit_writer *writer)
{
    pthread_mutex_lock(&writer->mutex);
    bool is_needed = !writer->is_in_call && !STAILQ_EMPTY(&writer->queued);
    pthread_mutex_unlock(&writer->mutex);
    if (is_needed)
        pthread_cond_signal(&writer->changed);
}

static void wake_and_unref(void *writer)
{
    wake(writer);
    writer_unref(writer);
}

static void wake_soon(struct audit_writer *writer)
{
    writer->n_refs++;
    defer_call(wake_and_unref, writer);
}

/* ---- The timer ---- */

/* Fails all entries, if the oldest is overdue after so much more time. */
static void expire(struct audit_writer *writer, int64_t passed_ms)
{
    struct entries overdue = STAILQ_HEAD_INITIALIZER(overdue);
    pthread_mutex_lock(&writer->mutex);
    writer->clock_ms += passed_ms;
    const struct entry *oldest = STAILQ_FIRST(STAILQ_EMPTY(&writer->writing) ? &writer->queued : &writer->writing);
    if (oldest != NULL && writer->clock_ms > oldest->deadline_ms) {
        STAILQ_CONCAT(&overdue, &writer->writing);
        STAILQ_CONCAT(&overdue, &writer->queued);
        n_stuck += writer->is_in_call && !writer->is_stuck;
        writer->is_stuck = writer->is_in_call;
        writer->is_hanging = true;
        pthread_cond_broadcast(&writer->changed);
    }
    pthread_mutex_unlock(&writer->mutex);
    finish(writer, &overdue, say_hanging(writer, &(struct err){0}));
}

static int64_t tick(void *arg)
{
    struct audit_writer *writer = arg;
    wake(writer); /* the device is not to blame if a thread stalls before its deferred wake-up */
    expire(writer, writer->tick_ms);
    return writer->tick_ms;
}

/* ---- The thread; it holds the mutex, except during calls of the device ---- */

static void begin_call(struct audit_writer *writer)
{
    writer->is_in_call = true;
    pthread_mutex_unlock(&writer->mutex);
}

static void end_call(struct audit_writer *writer)
{
    pthread_mutex_lock(&writer->mutex);
    if (writer->is_stuck)
        n_stuck--;
    writer->is_in_call = writer->is_stuck = false;
}

static void reopen(struct audit_writer *writer)
{
    struct err err = {0};
    bool is_open = writer->state != NULL;
    writer->wants_reopen = false;
    begin_call(writer);
    int rc = is_open ? writer->device->reopen(writer->state, &err)
                     : writer->device->open(writer->options, &writer->state, &err);
    if (rc != OK)
        log_error("audit", "cannot %s the audit device %s: %s", is_open ? "reopen" : "open", writer->name,
                  err_text(&err));
    end_call(writer);
}

static struct entry *take_entry(struct audit_writer *writer)
{
    struct entry *entry = STAILQ_FIRST(&writer->queued);
    STAILQ_REMOVE_HEAD(&writer->queued, link);
    STAILQ_INSERT_TAIL(&writer->writing, entry, link);
    return entry;
}

/* The text belongs to the thread: the timer may free the entries during the write. */
static struct buf take_batch(struct audit_writer *writer)
{
    struct entry *entry = take_entry(writer);
    struct buf text = entry->line;
    size_t more = 0;
    entry->line = (struct buf)BUF_INIT;
    while (writer->device->takes_batches && !STAILQ_EMPTY(&writer->queued) &&
           text.len + more + STAILQ_FIRST(&writer->queued)->line.len <= BATCH_MAX)
        more += take_entry(writer)->line.len;
    buf_reserve(&text, more); /* once: each growth copies and wipes the text, while requests wait for the mutex */
    while ((entry = STAILQ_NEXT(entry, link)) != NULL)
        buf_put(&text, entry->line.data, entry->line.len);
    return text;
}

static int write_text(struct audit_writer *writer, const struct buf *text, struct err *err)
{
    int rc = writer->state != NULL ? OK : writer->device->open(writer->options, &writer->state, err);
    return rc == OK ? writer->device->write(writer->state, (const char *)text->data, text->len, err) : rc;
}

/* Failing slowly is hanging, too: the next one would wait as long. */
static void write_batch(struct audit_writer *writer)
{
    struct entries written = STAILQ_HEAD_INITIALIZER(written);
    struct err result = {0};
    struct buf text = take_batch(writer);
    int64_t since_ms = clock_steady_ms();
    begin_call(writer);
    result.code = write_text(writer, &text, &result);
    end_call(writer);
    writer->is_hanging =
        result.code != OK && (writer->is_hanging || clock_steady_ms() - since_ms >= writer->bound_ms / 2);
    STAILQ_CONCAT(&written, &writer->writing);
    pthread_mutex_unlock(&writer->mutex);
    finish(writer, &written, &result);
    buf_close(&text);
    pthread_mutex_lock(&writer->mutex);
}

static void serve(struct audit_writer *writer)
{
    pthread_mutex_lock(&writer->mutex);
    while (!writer->is_stopping || !STAILQ_EMPTY(&writer->queued)) {
        if (writer->wants_reopen)
            reopen(writer);
        else if (!STAILQ_EMPTY(&writer->queued))
            write_batch(writer);
        else
            pthread_cond_wait(&writer->changed, &writer->mutex);
    }
    pthread_mutex_unlock(&writer->mutex);
}

static void *run(void *arg)
{
    struct audit_writer *writer = arg;
    pthread_setname_np(pthread_self(), "audit");
    serve(writer);
    if (writer->state != NULL)
        writer->device->close(writer->state);
    pthread_mutex_lock(&writer->mutex);
    writer->is_over = true;
    pthread_cond_broadcast(&writer->changed);
    pthread_mutex_unlock(&writer->mutex);
    writer_unref(writer);
    return NULL;
}

/* ---- Its clients ---- */

struct audit_writer *audit_writer_start(const struct audit_device *device, const char *name, const json_t *options,
                                        void *state)
{
    struct audit_writer *writer = must_have(malloc(sizeof *writer));
    *writer = (struct audit_writer){.device = device,
                                    .name = must_have(strdup(name)),
                                    .options = json_deep_copy(options),
                                    .state = state,
                                    .n_refs = 2,
                                    .wants_reopen = state == NULL,
                                    .bound_ms = device->bound_ms(options)};
    writer->tick_ms = MAX(writer->bound_ms / 20, 10);
    STAILQ_INIT(&writer->queued);
    STAILQ_INIT(&writer->writing);
    pthread_mutex_init(&writer->mutex, NULL);
    cond_init(&writer->changed);
    if (pthread_create(&writer->thread, NULL, run, writer) != 0)
        abort();
    job_start(&writer->timer, "audit_timer", writer->tick_ms, tick, writer);
    return writer;
}

static void enqueue(struct audit_writer *writer, struct buf *line, audit_written_fn *done, void *arg)
{
    struct entry *entry = must_have(malloc(sizeof *entry));
    int64_t deadline_ms = writer->clock_ms + roundup(writer->bound_ms, writer->tick_ms);
    *entry = (struct entry){.line = *line, .deadline_ms = deadline_ms, .done = done, .arg = arg};
    *line = (struct buf)BUF_INIT;
    STAILQ_INSERT_TAIL(&writer->queued, entry, link);
}

void audit_writer_submit(struct audit_writer *writer, struct buf *line, audit_written_fn *done, void *arg)
{
    pthread_mutex_lock(&writer->mutex);
    bool is_hanging = writer->is_hanging, is_idle = !writer->is_in_call && STAILQ_EMPTY(&writer->queued);
    if (!is_hanging || is_idle)
        enqueue(writer, line, is_hanging ? NULL : done, arg);
    pthread_mutex_unlock(&writer->mutex);
    wake_soon(writer);
    buf_close(line);
    if (is_hanging)
        report(writer, done, arg, say_hanging(writer, &(struct err){0}));
}

struct waiter {
    sem_t done;
    struct err result;
};

static void wake_waiter(void *arg, const struct err *result)
{
    struct waiter *waiter = arg;
    waiter->result = *result;
    sem_post(&waiter->done);
}

int audit_writer_put(struct audit_writer *writer, const char *line, size_t len, struct err *err)
{
    struct waiter waiter = {0};
    struct buf copy = BUF_INIT;
    buf_put(&copy, line, len);
    sem_init(&waiter.done, 0, 0);
    audit_writer_submit(writer, &copy, wake_waiter, &waiter);
    defer_flush();
    while (sem_wait(&waiter.done) != 0)
        continue;
    sem_destroy(&waiter.done);
    return waiter.result.code == OK ? OK : err_set(err, waiter.result.code, "%s", err_text(&waiter.result));
}

void audit_writer_reopen(struct audit_writer *writer)
{
    pthread_mutex_lock(&writer->mutex);
    writer->wants_reopen = true;
    pthread_cond_broadcast(&writer->changed);
    pthread_mutex_unlock(&writer->mutex);
}

static void drain(struct audit_writer *writer)
{
    struct timespec deadline = cond_deadline(writer->bound_ms);
    int waited = 0;
    pthread_mutex_lock(&writer->mutex);
    writer->is_stopping = true;
    pthread_cond_broadcast(&writer->changed);
    while (!writer->is_over && !writer->is_hanging && waited == 0)
        waited = pthread_cond_timedwait(&writer->changed, &writer->mutex, &deadline);
    pthread_mutex_unlock(&writer->mutex);
    job_stop(&writer->timer);
    expire(writer, INT32_MAX);
}

void audit_writer_stop(struct audit_writer *writer)
{
    drain(writer);
    pthread_mutex_lock(&writer->mutex);
    bool is_over = writer->is_over;
    pthread_mutex_unlock(&writer->mutex);
    if (is_over)
        pthread_join(writer->thread, NULL);
    else
        pthread_detach(writer->thread);
    writer_unref(writer);
}

bool audit_writer_any_stuck(void)
{
    return n_stuck > 0;
}
