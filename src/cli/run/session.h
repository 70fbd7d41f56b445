/* SPDX-License-Identifier: Apache-2.0 */
/*
 * session.h — the token that `coffer run` works with: the user's, or one from a login of its own (-method).
 *
 * Functions that return an exit code have printed the error.
 */
#ifndef COFFER_CLI_RUN_SESSION_H
#define COFFER_CLI_RUN_SESSION_H

#include "cli/run/lease.h"

struct session {
    const char *method;    /* NULL: the user's token, which is renewed but never revoked */
    json_t *parameters;    /* the parameters of the last login */
    json_t *refused;       /* the parameters that the server last rejected as wrong, or NULL */
    bool is_revocable;     /* the login gave a service token that has not been revoked */
    bool has_limited_uses; /* also true if the lookup failed */
    struct lease lease;    /* the token's lifetime */
    struct failover failover;
};

/*
 * Logs in if -method is given. The session must be zeroed before the first call; the call may be repeated. Call
 * session_close() even after an error.
 */
int session_open(struct cli *cli, struct session *session) MUST_CHECK;
/* Prepares for a long run: learns when the token expires, and the addresses of the other nodes. */
void session_keep_alive(struct cli *cli, struct session *session);
/* Logs in again, or adopts the token of a newer "coffer login". Call it when the token is about to expire. */
int session_replace_token(struct cli *cli, struct session *session) MUST_CHECK;
/* Lets the next login retry a credential that the server has rejected. */
void session_forget_refusal(struct session *session);
/* Revokes the token if it came from the session's own login. Returns whether it did. */
bool session_log_out(struct cli *cli, struct session *session);
void session_close(struct session *session);

#endif
