/* SPDX-License-Identifier: Apache-2.0 */
/*
 * aws_mount.h — the credentials with which a mount calls AWS. The aws engine and the aws auth method keep them in their
 * configuration records under the same names: "access_key" and "secret_key", or WEB_IDENTITY_FIELDS.
 */
#ifndef COFFER_AWS_MOUNT_AWS_MOUNT_H
#define COFFER_AWS_MOUNT_AWS_MOUNT_H

#include "aws/client.h"
#include "core/engine/request.h"

/* The list in the answer to ListAccessKeys. */
#define AWS_KEYS_PATH "ListAccessKeysResult/AccessKeyMetadata"

#define AWS_ROOT "access_key" /* its name for core/engine/root_rotation.h */

#define WEB_IDENTITY_FIELDS                                                                                            \
    {"role_arn", FIELD_LINE,                                                                                           \
     "ARN of an AWS role to assume instead of using an access key: with an identity token of this mount, or "          \
     "without identity_token_audience with the server's own credentials."},                                            \
        {"role_external_id", FIELD_LINE, "External ID that role_arn requires of the server's own credentials."},       \
        {"identity_token_audience", FIELD_LINE,                                                                        \
         "Audience (aud) of that token, as registered with the identity provider in IAM."},                            \
    {                                                                                                                  \
        "identity_token_ttl", FIELD_DURATION, "Lifetime of that token; default 1h."                                    \
    }

/* Where an engine keeps its credentials, and how it calls AWS with them. */
struct aws_root {
    const char *path; /* of the record: "config/root" */
    int (*load)(struct request *req, json_t **ret_config);
    int (*open)(struct request *req, const json_t *config, struct aws_client **ret_client);
};

/* ---- credentials.c ---- */

/*
 * Completes and checks the credentials in a configuration that the request's fields were merged into. An empty
 * access_key removes the secret key too. Also takes WEB_IDENTITY_FIELDS and ROOT_ROTATION_FIELDS. ERR_INVALID, with a
 * message.
 */
int aws_mount_take_credentials(struct request *req, json_t *config) MUST_CHECK;

/* ---- assume_role.c ---- */

/*
 * If the configuration has a role_arn, gives the account the keys of a session of that role, owned by the request's
 * arena; its client replaces them if AWS refuses them. May call STS. Errors have a message.
 */
int aws_mount_assume_role(struct request *req, const json_t *config, struct aws_account *account) MUST_CHECK;

/* ---- follow.c ---- */

/*
 * Lets a client go on with the mount's new key if a rotation deletes the one in config, and wait until all of AWS knows
 * that key. The argument of its may_go must be the request.
 */
void aws_root_follow(struct aws_client *client, const json_t *config, const struct aws_root *root);
/* In the transaction that stores a key which was just created. */
int aws_root_note_new_key(struct request *req, const char *id) MUST_CHECK;

/* ---- rotate.c ---- */

/* Gives the client a new key, and waits until IAM accepts it. needs_rights: AccessDenied is an error too. */
int aws_try_new_key(struct request *req, struct aws_client *client, const char *id, const char *secret,
                    bool needs_rights) MUST_CHECK;
/* The handler of config/rotate-root. */
int aws_root_rotate(struct request *req, const struct aws_root *root) MUST_CHECK;
/* For revoke(): whether the lease is that of a rotation, or the timer of automatic ones. */
bool aws_root_has_lease(const json_t *data);
/* The engine's revoke() for these. */
int aws_root_revoke(struct request *req, const struct aws_root *root, const json_t *data) MUST_CHECK;

/* ---- refusal.c ---- */

/* Fails the request with "Error <doing>: <what AWS said>", and logs as below. */
int aws_fail(struct request *req, const char *doing, const struct err *err);
/*
 * Logs the error code of a call that AWS refused, at most once a minute for each mount and code. doing: "creating IAM
 * user". Other errors are ignored. Any thread.
 */
void aws_mount_log_refusal(struct request *req, const char *doing, const struct err *err);

#endif
