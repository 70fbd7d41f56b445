/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oidc_record.h — records that people name, and that refer to each other by these names: what roles of identity tokens,
 * clients, scopes and the like have in common.
 */
#ifndef COFFER_SECRETS_IDENTITY_OIDC_RECORD_H
#define COFFER_SECRETS_IDENTITY_OIDC_RECORD_H

#include <jansson.h>
#include <stdbool.h>

#include "core/engine/record.h"

/* record_take(), with its lists sorted. */
int oidc_record_take(struct request *req, const struct record_kind *kind, json_t **ret_record,
                     bool *ret_is_new) MUST_CHECK;
/* The names of those whose member (a text, or a list of them) has `text`: an array, the request's. */
int record_users(struct request *req, const struct record_kind *kind, const char *member, const char *text,
                 json_t **ret_names) MUST_CHECK;
/* ERR_INVALID, said, when there are any: "unable to delete scope "x" because …". */
int record_check_unused(struct request *req, const char *what, const struct record_kind *by, const char *member,
                        const char *bys) MUST_CHECK;
/* ERR_INVALID, with a message, if one of these names has no record. */
int record_check_exist(struct request *req, const char *what, const struct record_kind *kind,
                       const json_t *names) MUST_CHECK;

#endif
