/* SPDX-License-Identifier: Apache-2.0 */
/* descendants.h — the processes below this one, whatever process group or session they are in. */
#ifndef COFFER_CLI_RUN_DESCENDANTS_H
#define COFFER_CLI_RUN_DESCENDANTS_H

#include <sys/types.h>

/* Signals each once. Without /proc, that is only `child`: a child that has not been reaped, or 0. */
void descendants_signal(pid_t child, int signal_number);

#endif
