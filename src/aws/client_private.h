/* SPDX-License-Identifier: Apache-2.0 */
/* client_private.h — between the files of the client. */
#ifndef COFFER_AWS_CLIENT_PRIVATE_H
#define COFFER_AWS_CLIENT_PRIVATE_H

#include "aws/client.h"

/* ---- answer.c ---- */

/* The body of an answer with that HTTP status. Returns as aws_call() does. */
int aws_answer_read(const struct buf *text, long status, struct aws_answer *ret, struct err *err) MUST_CHECK;
/* Whether other keys of the same user or role might be accepted. */
bool aws_answer_refuses_key(const struct aws_answer *answer, bool is_session);

/* ---- fallback.c: any thread ---- */

#define AWS_FALLBACK_KEY_SIZE 700

/* The index of the STS endpoint to try first: the one that answered last, or now and then 0 to see if that is back. */
size_t aws_fallback_first(const char *account);
void aws_fallback_remember(const char *account, size_t index);

/* ---- permit.c ---- */

/* Whether account->host allows its endpoints and, if it has no keys, the server's own identity. ERR_INVALID. */
int aws_account_permit(const struct aws_account *account, struct err *err) MUST_CHECK;

/* ---- schedule.c ---- */

struct target_slot;
/* target_enter() for calls to this endpoint that are signed with this key. */
int aws_enter(struct target_caller *caller, const char *key_id, const struct aws_target *endpoint,
              struct target_slot **ret_slot, struct err *err) MUST_CHECK;

/* ---- endpoint.c ---- */

#define AWS_STS_MAX 10

/* Where STS is asked, in turn: where the account says, then its fallbacks. ERR_INVALID as aws_target_of(). */
int aws_sts_targets(const struct aws_account *account, struct aws_target ret[AWS_STS_MAX], size_t *ret_n,
                    struct err *err) MUST_CHECK;

#endif
