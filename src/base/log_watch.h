/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_watch.h — the log, also for those who watch it from afar.
 *
 * A watcher reads from a pipe: whole lines, as on standard error. Those that come while it is full are left out, so
 * that nobody who logs ever waits. Any thread may call.
 */
#ifndef COFFER_BASE_LOG_WATCH_H
#define COFFER_BASE_LOG_WATCH_H

#include <jansson.h>
#include <stdbool.h>

#include "base/err.h"
#include "base/log.h"

#define LOG_WATCHERS_MAX 16

/*
 * What is logged from now on, from `level` on, whatever the log itself leaves out; first a line that says so. The
 * descriptor is the caller's, who ends it by closing it. ERR_BUSY: there are LOG_WATCHERS_MAX already.
 * Takes over `client`, which is for log_watch_review().
 */
int log_watch(enum log_level level, bool as_json, json_t *client, int *ret_fd, struct err *err) MUST_CHECK;
/* Ends each watcher for which there is a reason, and tells it that. Returns whether there were any watchers. */
bool log_watch_review(const char *(*reason_to_end)(void *arg, const json_t *client), void *arg);
/* All watchers read the end after what they have not read yet. */
void log_watch_end(void);

#endif
