/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record.h — an engine's roles, users and configurations. A kind and the rows of its fields (engine.h) declare them,
 * and the record_route_… handlers serve them all.
 *
 * Errors are those of mount_get() and mount_put().
 */
#ifndef COFFER_CORE_ENGINE_RECORD_H
#define COFFER_CORE_ENGINE_RECORD_H

#include "core/engine/request.h"

struct record_kind {
    const char *dir;            /* "role/", for records that clients name; or else: */
    const char *path;           /* "config", for the only record of its kind. Its name is then NULL */
    const char *capture;        /* the route capture with a record's name; NULL: "name" */
    bool ignores_case;          /* names are stored in lower case; the routes need ROUTE_FOLDS */
    bool allows_slashes;        /* a name may be any path that the storage accepts */
    const char *built_in;       /* the name of a record that always exists; or NULL */
    const char *built_in_value; /* that record as JSON, until it is written */

    const struct field *fields; /* needed to write or show a record */
    unsigned field_flags;       /* of enum field_flag: those that all its fields have */
    bool replaces;              /* a write resets what it leaves out; otherwise that stays */
    bool always_exists;         /* with `path`: a read shows the defaults until it is written */
    bool is_echoed;             /* a write responds as a read does, instead of with 204 */
    const char *missing;        /* the message of a 400 for patching a missing record; NULL: 404 */

    /* These are optional. `stored` is the record before the write, or NULL. */

    /* Refuses a record, or normalizes it and adds members that are no fields. */
    int (*check)(struct request *req, json_t *record, const json_t *stored);
    /* What follows from a write, in its transaction: events, timers, indexes and warnings. */
    int (*saved)(struct request *req, json_t *record, const json_t *stored);
    /* Changes what a read shows of the fields, or adds to it. It may replace members of `data`, but not change them. */
    int (*show)(struct request *req, const json_t *record, json_t *data);
    /* Runs before a record is deleted, whether it exists or not, and may refuse. */
    int (*deleting)(struct request *req);
    name_info *info; /* for the `key_info` of a list */
};

/* The record's path for the mount_… functions. Owned by the arena. */
const char *record_path(struct request *req, const struct record_kind *kind, const char *name);
/*
 * Returns a mutable copy, owned by the request. ERR_NOTFOUND sets no message. It is also returned for a name that is
 * empty or contains a slash, unless the kind has allows_slashes.
 */
int record_load(struct request *req, const struct record_kind *kind, const char *name, json_t **ret_record) MUST_CHECK;
int record_save(struct request *req, const struct record_kind *kind, const char *name, const json_t *record) MUST_CHECK;

/* The only record of its kind, with the defaults that it would be stored with. It is never ERR_NOTFOUND. */
int record_settings(struct request *req, const struct record_kind *kind, json_t **ret_settings) MUST_CHECK;
/* Adds those defaults to a record that was not written by a request, such as an imported one. */
void record_add_defaults(const struct record_kind *kind, json_t *record);

/* ---- The steps of the handlers below, for a route that must do more. The request's path names the record. ---- */

const char *record_name(const struct request *req, const struct record_kind *kind);
/* Whether the field is the capture with the record's name. */
bool record_is_named_by(const struct record_kind *kind, const char *field);
/* Merges the defaults, then the stored record (or NULL), then the request's fields. Owned by the request. */
json_t *record_merge(struct request *req, const struct record_kind *kind, const json_t *stored, bool replaces);
/* Merges, checks, saves and responds. */
int record_write(struct request *req, const struct record_kind *kind, const json_t *stored, bool replaces) MUST_CHECK;
/* Responds as a read does. Members that are no fields are left out, and so are secrets. */
int record_reply(struct request *req, const struct record_kind *kind, const json_t *record) MUST_CHECK;
int record_exists(struct request *req, const struct record_kind *kind, bool *ret_exists) MUST_CHECK;
int record_delete(struct request *req, const struct record_kind *kind) MUST_CHECK;
/* Answers with all names. info: see reply_names(); or NULL. */
int record_list(struct request *req, const struct record_kind *kind, name_info *info) MUST_CHECK;

/* ---- For route tables: the kind is the route's `records` ---- */

int record_route_exists(struct request *req, bool *ret_exists);
int record_route_write(struct request *req);
/* Changes a record that exists, and keeps what the request leaves out. */
int record_route_patch(struct request *req);
int record_route_read(struct request *req);
int record_route_delete(struct request *req);
int record_route_list(struct request *req);

#endif
