/* SPDX-License-Identifier: Apache-2.0 */
/*
 * awskms_access.h — as whom, and where, the awskms seal calls KMS.
 *
 * Versions before 2.6 ignored most identity settings and endpoint variables, so a cluster may depend on access that its
 * stanza does not describe. A call that fails with the configured access is therefore repeated with that legacy access.
 *
 * Threads: any. `settings` is the stanza.
 */
#ifndef COFFER_SEAL_AWSKMS_ACCESS_H
#define COFFER_SEAL_AWSKMS_ACCESS_H

#include <jansson.h>
#include <stdbool.h>

#include "base/err.h"

enum awskms_action { AWSKMS_ENCRYPT, AWSKMS_DECRYPT };

/* ERR_INVALID if no region can be found. */
int awskms_check_access(const json_t *settings, struct err *err) MUST_CHECK;
/* As aws_kms_call(), with the fallback. */
int awskms_call(const json_t *settings, enum awskms_action action, const json_t *body, json_t **ret_answer,
                struct err *err) MUST_CHECK;

/* Whether the last successful call of either action needed the legacy access. */
bool awskms_is_falling_back(const json_t *settings);
bool awskms_only_encrypt_fell_back(const json_t *settings);

#endif
