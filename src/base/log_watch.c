/* SPDX-License-Identifier: Apache-2.0 */
#include "base/log_watch.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/log_private.h"

#define NOBODY (LOG_ERROR + 1)

struct watcher {
    int fd;
    enum log_level level;
    bool as_json;
    json_t *client;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct watcher watchers[LOG_WATCHERS_MAX];
static size_t n_watchers;
static atomic_int watched_from = NOBODY; /* the least of their levels */

/* Under the lock, as all that follows. */
static void find_least(void)
{
    int least = NOBODY;
    for (size_t i = 0; i < n_watchers; i++)
        least = (int)watchers[i].level < least ? (int)watchers[i].level : least;
    atomic_store(&watched_from, least);
}

static void drop(size_t i)
{
    close(watchers[i].fd);
    json_decref(watchers[i].client);
    watchers[i] = watchers[--n_watchers];
    find_least();
}

/* Who has left is noticed with the next line; there may be none for long. */
static void drop_gone(void)
{
    for (size_t i = n_watchers; i-- > 0;) {
        struct pollfd end = {.fd = watchers[i].fd};
        if (poll(&end, 1, 0) > 0 && (end.revents & POLLERR) != 0)
            drop(i);
    }
}

static void tell(const struct watcher *watcher, enum log_level level, const char *text)
{
    char line[LOG_LINE_MAX];
    struct log_entry entry = {.level = level, .module = "server", .text = text};
    log_stamp(&entry);
    (void)!write(watcher->fd, line, log_format(&entry, watcher->as_json, line));
}

/* So that who reads knows at once that all is well. */
static void greet(const struct watcher *watcher)
{
    char text[64];
    snprintf(text, sizeof text, "the log follows, from \"%s\" on", log_level_text(watcher->level));
    tell(watcher, LOG_INFO, text);
}

static void drop_client(const json_t *client, const char *reason)
{
    char text[128];
    snprintf(text, sizeof text, "the stream ends: %s", reason);
    for (size_t i = n_watchers; i-- > 0;) {
        if (watchers[i].client != client)
            continue;
        tell(&watchers[i], LOG_WARN, text);
        drop(i);
    }
}

int log_watch(enum log_level level, bool as_json, json_t *client, int *ret_fd, struct err *err)
{
    int ends[2], rc = OK;
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        rc = err_set(err, ERR_UNAVAILABLE, "no pipe for the log: %s", strerror(errno));
        json_decref(client);
        return rc;
    }
    pthread_mutex_lock(&lock);
    drop_gone();
    if (n_watchers < LOG_WATCHERS_MAX) {
        watchers[n_watchers++] = (struct watcher){.fd = ends[1], .level = level, .as_json = as_json, .client = client};
        greet(&watchers[n_watchers - 1]);
        find_least();
    } else {
        rc = err_set(err, ERR_BUSY, "%d others watch this node's log already", LOG_WATCHERS_MAX);
    }
    pthread_mutex_unlock(&lock);
    if (rc == OK) {
        *ret_fd = ends[0];
    } else {
        close(ends[0]);
        close(ends[1]);
        json_decref(client);
    }
    return rc;
}

bool log_watch_review(const char *(*reason_to_end)(void *arg, const json_t *client), void *arg)
{
    json_t *clients[LOG_WATCHERS_MAX];
    pthread_mutex_lock(&lock);
    drop_gone();
    size_t n = n_watchers;
    for (size_t i = 0; i < n; i++)
        clients[i] = json_incref(watchers[i].client);
    pthread_mutex_unlock(&lock);
    for (size_t i = 0; i < n; i++) {
        const char *reason = reason_to_end(arg, clients[i]); /* it may log */
        pthread_mutex_lock(&lock);
        if (reason != NULL)
            drop_client(clients[i], reason);
        json_decref(clients[i]);
        pthread_mutex_unlock(&lock);
    }
    return n > 0;
}

void log_watch_end(void)
{
    pthread_mutex_lock(&lock);
    while (n_watchers > 0)
        drop(n_watchers - 1);
    pthread_mutex_unlock(&lock);
}

bool log_is_watched(enum log_level level)
{
    return (int)level >= atomic_load_explicit(&watched_from, memory_order_relaxed);
}

void log_show_watchers(const struct log_entry *entry)
{
    char line[LOG_LINE_MAX];
    pthread_mutex_lock(&lock);
    for (size_t i = n_watchers; i-- > 0;) {
        if (entry->level < watchers[i].level)
            continue;
        size_t len = log_format(entry, watchers[i].as_json, line);
        if (write(watchers[i].fd, line, len) < 0 && errno == EPIPE)
            drop(i);
    }
    pthread_mutex_unlock(&lock);
}
