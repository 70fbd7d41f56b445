/* SPDX-License-Identifier: Apache-2.0 */
/*
 * aws_mount.h — the credentials with which a mount calls AWS. The aws engine and the aws auth method keep them in their
 * configuration records under the same names: "access_key" and "secret_key".
 */
#ifndef COFFER_AWS_MOUNT_AWS_MOUNT_H
#define COFFER_AWS_MOUNT_AWS_MOUNT_H

#include "aws/client.h"
#include "core/request/request.h"

/* ---- credentials.c ---- */

/*
 * Completes and checks the credentials in a configuration that the request's fields were merged into. An empty
 * access_key removes the secret key too. ERR_INVALID, with a message.
 */
int aws_mount_take_credentials(struct request *req, json_t *config) MUST_CHECK;

/* ---- refusal.c ---- */

/*
 * Logs the error code of a call that AWS refused, at most once a minute for each mount and code. doing: "creating IAM
 * user". Other errors are ignored. Any thread.
 */
void aws_mount_log_refusal(struct request *req, const char *doing, const struct err *err);

#endif
