/* SPDX-License-Identifier: Apache-2.0 */
/*
 * child.h — the program as `coffer run` sees it: starting and stopping it, and passing on signals and its exit status.
 *
 * There is one at a time. A zeroed `struct child` is not running.
 */
#ifndef COFFER_CLI_RUN_CHILD_H
#define COFFER_CLI_RUN_CHILD_H

#include <stdbool.h>
#include <sys/types.h>
#include <termios.h>

#include "base/err.h"
#include "cli/run/guardian.h"

struct child {
    pid_t guardian; /* 0 while no program runs */
    int socket;
    int status; /* the wait status, once it has ended */
    int64_t kill_timeout_ms;
    bool has_terminal, was_foreground;
    struct termios terminal; /* the settings before its start */
};

/*
 * From now on, signals go to the program. While none runs, a signal that would end this process is only recorded, so
 * that leases can be revoked first; a second one ends it at once.
 */
void child_catch_signals(void);
/* That signal, or 0. */
int child_pending_signal(void);
/* Whether the program has got a SIGTERM, or within its kill timeout a SIGINT: programs such as psql survive that one.
 */
bool child_is_terminating(const struct child *child);

/* ERR_UNAVAILABLE. A command that cannot be executed ends with the status 126 or 127 instead. */
int child_start(struct child *child, const struct launch *launch, struct err *err) MUST_CHECK;
bool child_is_running(const struct child *child);
/* Returns when the program ends, a signal arrives, or the time is over. With no program, it sleeps. */
void child_wait(struct child *child, int timeout_ms);
void child_signal(const struct child *child, int signal_number);
/* Ends the program and all its descendants, and waits for that. */
void child_stop(struct child *child);

/* Returns the exit code of a wait status. If that is a signal, this process dies of it, as shells expect. */
int child_exit_like(int status);

#endif
