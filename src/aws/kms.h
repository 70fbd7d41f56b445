/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kms.h — AWS's Key Management Service, which encrypts and signs with keys that never leave it.
 * https://docs.aws.amazon.com/kms/latest/APIReference/
 */
#ifndef COFFER_AWS_KMS_H
#define COFFER_AWS_KMS_H

#include <jansson.h>

#include "aws/identity.h"

/* An account with its endpoint and credentials resolved. It needs no closing. */
struct aws_kms {
    struct arena *arena;
    const struct aws_account *account;
    struct aws_target target;
    struct aws_keys keys;
    bool is_throttled; /* the last call was refused because of the rate */
};

/*
 * The arena and the account must outlive ret. ERR_INVALID if account->host forbids the endpoint or the use of the
 * server's identity; other errors as for aws_target_of() and aws_account_keys().
 */
int aws_kms_open(struct arena *arena, const struct aws_account *account, struct aws_kms *ret,
                 struct err *err) MUST_CHECK;

/*
 * action: "Encrypt", "Sign" or another. Waits, for some seconds at most. It is repeated only if KMS refuses a cached
 * session. ret_answer is a new reference. ERR_INVALID when KMS refuses, with its words; ERR_UPSTREAM when it gives no
 * answer. Any thread.
 */
int aws_kms_call(struct aws_kms *kms, const char *action, const json_t *body, json_t **ret_answer,
                 struct err *err) MUST_CHECK;

#endif
