/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record.h — records that people name, and that refer to each other by these names: what roles of identity tokens,
 * clients, scopes and the like have in common.
 */
#ifndef COFFER_SECRETS_IDENTITY_RECORD_H
#define COFFER_SECRETS_IDENTITY_RECORD_H

#include <jansson.h>
#include <stdbool.h>

#include "core/engine/request.h"

struct record_kind {
    const char *dir;     /* "oidc/scope/" */
    const char *usual;   /* a new one, as JSON */
    const char *given;   /* the name of one that is always there, or NULL */
    const char *is_then; /* and what it is, unless it was written */
};

/* A copy that may be changed, the request's. ERR_NOTFOUND without a sentence. */
int record_load(struct request *req, const struct record_kind *kind, const char *name, json_t **ret_record) MUST_CHECK;
int record_save(struct request *req, const struct record_kind *kind, const char *name, const json_t *record) MUST_CHECK;
/* The record of the path's name with the fields of the request in it. ret_is_new may be NULL. */
int record_take(struct request *req, const struct record_kind *kind, json_t **ret_record, bool *ret_is_new) MUST_CHECK;
int record_exists(struct request *req, const struct record_kind *kind, bool *ret_exists) MUST_CHECK;
/* Answers with it, or with their names; info: see reply_names(), or NULL. */
int record_read(struct request *req, const struct record_kind *kind) MUST_CHECK;
int record_list(struct request *req, const struct record_kind *kind, name_info *info) MUST_CHECK;
int record_delete(struct request *req, const struct record_kind *kind) MUST_CHECK;
/* The names of those whose member (a text, or a list of them) has `text`: an array, the request's. */
int record_users(struct request *req, const struct record_kind *kind, const char *member, const char *text,
                 json_t **ret_names) MUST_CHECK;
/* ERR_INVALID, said, when there are any: "unable to delete scope "x" because …". */
int record_check_unused(struct request *req, const char *what, const struct record_kind *by, const char *member,
                        const char *bys) MUST_CHECK;

#endif
