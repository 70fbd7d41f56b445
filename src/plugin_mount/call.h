/* SPDX-License-Identifier: Apache-2.0 */
/*
 * call.h — a request to a mount's plugin, and what follows from its reply. All block, and use req->mount.
 */
#ifndef COFFER_PLUGIN_MOUNT_CALL_H
#define COFFER_PLUGIN_MOUNT_CALL_H

#include "plugin_mount/backend.h"
#include "plugin_mount/message.h"

/* ---- call.c ---- */

struct backend_call {
    const char *operation;
    const char *path;   /* below the mount */
    const json_t *data; /* or, as text: */
    const char *data_text;
    bool is_clients;             /* the plugin is told who asks */
    const json_t *secret, *auth; /* to renew or revoke */
    struct message_renewal renewal;
    int64_t timeout_ms; /* 0: the rest of the request's time */

    bool was_sent; /* result: the plugin may have acted on it */
};

/* The client's own request, under this operation. */
struct backend_call backend_client_call(const struct request *req, const char *operation);
/* ret_reply: see message_read_reply(); owned by the request. An error in the reply is no error here. */
int backend_send(struct request *req, struct plugin_instance *instance, struct backend_call *call,
                 json_t **ret_reply) MUST_CHECK;
int backend_check_existence(struct request *req, struct plugin_instance *instance, bool *ret_exists) MUST_CHECK;
/* Runs fn with the mount's instance, once it is the request's turn at the mount. See request_caller(). */
int backend_in_turn(struct request *req, int (*fn)(struct request *req, struct plugin_instance *instance, void *arg),
                    void *arg) MUST_CHECK;
/*
 * Sends a renewal in turn, and fails if the plugin refuses it. When the request is run again, it gets the same reply
 * without another call.
 */
int backend_renew(struct request *req, struct backend_call *call, const json_t **ret_response) MUST_CHECK;
/* A stored path without the mount's. */
const char *backend_path_of(const struct request *req, const json_t *stored);

/* ---- answer.c ---- */

/* The text of the reply's error, in either of its forms; NULL if there is none. */
const char *answer_error_text(const json_t *reply);
/* OK if the reply has no error. Otherwise fails the request as Vault does. */
int answer_check(struct request *req, const json_t *reply) MUST_CHECK;
/* Sets the client's reply, but for a lease or a token. response may be NULL. */
int answer_set(struct request *req, const json_t *response) MUST_CHECK;
/* Those that the mount allows. They accompany errors too, such as the challenge of a 401. */
void answer_add_headers(struct request *req, const json_t *response);
void answer_add_warnings(struct request *req, const json_t *response);

/* ---- secret.c ---- */

/*
 * Leases the secret of a response, if it has one. rc: how the request has gone so far. If that or the lease has failed,
 * the secret is revoked at once and the error returned.
 */
int secret_settle(struct request *req, struct plugin_instance *instance, const json_t *response, int rc) MUST_CHECK;
/* A client's request was sent and not answered. */
void secret_note_unanswered(struct request *req);
/* What a lease stores; a new reference. path: in its namespace. data: of the response, or NULL. */
json_t *secret_lease_data(const char *path, const json_t *secret, const json_t *data, int64_t issued_s);
int secret_renew(struct request *req, const json_t *stored, struct renew_terms *renewal);
int secret_revoke(struct request *req, const json_t *stored);

/* ---- login.c ---- */

/* Before a request without a token is sent: refuses a user who is locked out. */
int login_begin(struct request *req, struct plugin_instance *instance) MUST_CHECK;
/* After it. rc: from answer_check(). Counts a wrong password, or sets req->auth. */
int login_finish(struct request *req, const json_t *reply, int rc) MUST_CHECK;
/* What a token stores; a new reference. */
json_t *login_token_data(const char *path, const json_t *auth);
int login_find_role(struct request *req, const char **ret_name);
int login_renew(struct request *req, const json_t *stored, struct renew_terms *renewal);

#endif
