/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node.h — a whole server in this process, but for its sockets: one node, unsealed, with every engine mounted.
 *
 * It lives in memory (/dev/shm) and in a network of its own, where nobody answers but what this process listens with.
 * Threads: one asks. Whatever cannot be had ends the process.
 */
#ifndef COFFER_TESTS_FUZZ_NODE_H
#define COFFER_TESTS_FUZZ_NODE_H

#include <jansson.h>

#include "api/http/http.h"
#include "core/engine/engine.h"

#define NODE_ROOT    "root"    /* a token that may do everything, */
#define NODE_LIMITED "limited" /* and one whose policy of that name allows little */

/* Before libFuzzer has threads. */
void node_start(void);
/* A node's caches are no leak, and to look for leaks after each input would take half of the time. */
void node_leave_leaks_to_the_end(int *argc, char ***argv);
/* False if this user may not create a network namespace. The node then shares the machine's network. */
bool node_is_isolated(void);
/* A directory where it may write files. */
const char *node_dir(void);
struct core *node_core(void);

struct node_route {
    const char *mount; /* "aws/" */
    const struct route *route;
};
/* All that there are, in an order that does not change from one run to the next. */
size_t node_routes(const struct node_route **ret_routes);

struct node_answer {
    int status;
    int rc;     /* ERR_… */
    char *body; /* JSON or another text, or NULL: json_text_free() */
};
/* Sends it through the pipeline as api/gateway/gateway.c does, and waits. */
void node_ask(const struct http_call *call, struct node_answer *ret_answer);
/* The same, but returns the finished request, which the caller frees. NULL if it was refused before the pipeline. */
struct request *node_run(const struct http_call *call, int *ret_refusal_status);
/* False for an internal error without a message of its own: nobody has thought of that case. */
bool node_is_explained(int rc, const char *body);

/* Puts back what requests may have taken away: the tokens above, the mounts of the routes, and a role "a" in each. */
void node_mend(void);

#endif
