/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record.h — records that clients name, such as roles and users: one directory of the mount's storage for each kind.
 *
 * Errors are those of mount_get() and mount_put().
 */
#ifndef COFFER_CORE_ENGINE_RECORD_H
#define COFFER_CORE_ENGINE_RECORD_H

#include "core/engine/request.h"

struct record_kind {
    const char *dir;            /* "role/" */
    const char *capture;        /* the capture of the routes that has a record's name; NULL: "name" */
    bool ignores_case;          /* names are stored in lower case; the routes need ROUTE_FOLDS */
    bool allows_slashes;        /* a name is any path that the storage accepts; it refuses the others */
    const char *defaults;       /* a new record for record_take(), as JSON; NULL: an empty object */
    const char *built_in;       /* the name of a record that always exists; or NULL */
    const char *built_in_value; /* that record as JSON, until it is written */
};

/* For the mount_… functions. Owned by the arena. */
const char *record_path(struct request *req, const struct record_kind *kind, const char *name);
/*
 * A copy that may be changed; owned by the request. ERR_NOTFOUND without a message, also for a name that is empty or
 * has a slash, unless the kind allows_slashes.
 */
int record_load(struct request *req, const struct record_kind *kind, const char *name, json_t **ret_record) MUST_CHECK;
int record_save(struct request *req, const struct record_kind *kind, const char *name, const json_t *record) MUST_CHECK;

/* ---- For handlers: the record is the one that the request's path names ---- */

/* The stored record, or a new one, with the request's fields merged in; not saved yet. ret_is_new may be NULL. */
int record_take(struct request *req, const struct record_kind *kind, json_t **ret_record, bool *ret_is_new) MUST_CHECK;
int record_exists(struct request *req, const struct record_kind *kind, bool *ret_exists) MUST_CHECK;
int record_delete(struct request *req, const struct record_kind *kind) MUST_CHECK;
/* Answers with all names. info: see reply_names(); or NULL. */
int record_list(struct request *req, const struct record_kind *kind, name_info *info) MUST_CHECK;

/* ---- For route tables: the kind is the route's `records` ---- */

int record_route_exists(struct request *req, bool *ret_exists);
/* Answers with the whole record, so only for those without secrets. */
int record_route_read(struct request *req);
int record_route_delete(struct request *req);
int record_route_list(struct request *req);

#endif
