/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spawn.h — a plugin's process as the operating system sees it: its directory, its pipes, and its end.
 */
#ifndef COFFER_PLUGIN_PROCESS_SPAWN_H
#define COFFER_PLUGIN_PROCESS_SPAWN_H

#include <jansson.h>
#include <limits.h>
#include <sys/types.h>

#include "base/err.h"

struct child {
    pid_t pid;
    int out, err; /* the reading ends of its standard output and error; non-blocking */
    int dir_fd;
    char dir[PATH_MAX];
};

#define CHILD_INIT ((struct child){.out = -1, .err = -1, .dir_fd = -1})

/*
 * Makes a directory below tmpdir and starts the launcher with a plan (sandbox/sandbox.h), which it completes. The
 * process is killed when the calling thread ends. child_close() must follow, also after an error.
 */
int child_spawn(struct child *child, const char *tmpdir, json_t *plan, struct err *err) MUST_CHECK;
/* Kills it and waits. Returns a status as of waitpid(). */
int child_kill(struct child *child);
/* Closes what is open, and removes its directory. */
void child_close(struct child *child);

/* These return a non-blocking socket, or -1. A connection with any other process is refused. name: in its directory. */
int child_connect(const struct child *child, const char *name);
int child_listen(const struct child *child, const char *name);
int child_accept(const struct child *child, int listener);

/* Removes the directories that servers have left behind when they were killed. */
void child_sweep(const char *tmpdir);

#endif
