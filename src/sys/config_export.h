/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config_export.h — the parts of sys/config/export.
 *
 * An entry is what a route with ROUTE_CONFIG returns for one path, reduced to the fields of that path's write. So a new
 * member of a response is never exported by accident. Paths are relative to the mount, JSON results are owned by
 * `reader`, and errors have their message there.
 */
#ifndef COFFER_SYS_CONFIG_EXPORT_H
#define COFFER_SYS_CONFIG_EXPORT_H

#include "core/engine/request.h"

#define EXPORT_REDACTED     "(redacted)"
#define EXPORT_PAGE_ENTRIES 1000

struct export_scope {
    struct request *reader; /* an internal request with the page's snapshot, at the current namespace and mount */
    json_t *names;          /* "kind:name" by ID, for the current mount */
    json_t *roles;          /* a cache: by an auth method's UUID, the names of its roles by role ID */
};

struct export_entry {
    const char *path;
    json_t *read;    /* the whole response */
    json_t *data;    /* what is exported; NULL if the entry is no configuration */
    const char *hcl; /* a policy's text; or NULL */
};

/* How a route differs from the usual. All members but the first two are optional. */
struct export_shape {
    const char *engine, *route;

    const char *list;     /* the list of its names, if that is not the route's directory */
    const char *named_by; /* the list has IDs, and this member of its key_info has their names */
    const char *kind;     /* with named_by: what references call it */
    /* Instead of a list: appends all paths. */
    int (*find)(struct export_scope *scope, const struct export_shape *shape, json_t *paths);
    const char *dir; /* for find(): a directory of the mount's storage */

    /* Instead of the route's handler: sets entry->read. */
    int (*read)(struct export_scope *scope, struct export_entry *entry);
    const char *nested; /* an object in the response whose members are fields */

    const char *write;          /* another route whose fields count too */
    const char *const *members; /* members that count although they are no fields */
    int (*adapt)(struct export_scope *scope, struct export_entry *entry);
};

/* ---- config_export_read.c ---- */

/* Runs the handler of a read or list, without policies or audit. Consumes `query`. ERR_NOTFOUND if there is no data. */
int export_call(struct export_scope *scope, enum operation operation, const char *path, json_t *query,
                json_t **ret_data) MUST_CHECK;
/* The same for a list, whose "keys" are NULL if it is empty. */
int export_list(struct export_scope *scope, const char *path, json_t **ret_data) MUST_CHECK;
/* The stored record at a path of the mount. */
int export_stored(struct export_scope *scope, const char *path, json_t **ret_record) MUST_CHECK;
/* A route's paths that follow `after` ("": the first), in a stable order: all, or at least EXPORT_PAGE_ENTRIES. */
int export_paths(struct export_scope *scope, const struct route *route, const char *after,
                 json_t **ret_paths) MUST_CHECK;
/* Fills in the entry at entry->path. ERR_NOTFOUND if nothing is there. */
int export_read(struct export_scope *scope, const struct route *route, struct export_entry *entry) MUST_CHECK;

/* ---- config_export_shapes.c ---- */

/* Returns how the route differs from the usual, or an empty shape. Never NULL. */
const struct export_shape *export_shape_of(const struct mount *mount, const struct route *route);

/* ---- config_export_names.c ---- */

/* Sets scope->names for the current mount. */
int export_load_names(struct export_scope *scope) MUST_CHECK;
/* Appends the text with "@(kind:name)" in place of each accessor and ID that refers to something. */
int export_put_names(struct export_scope *scope, const char *text, struct buf *out) MUST_CHECK;
/* The adapt() of entities, groups and identity tokens' roles. */
int export_adapt_entity(struct export_scope *scope, struct export_entry *entry) MUST_CHECK;
int export_adapt_group(struct export_scope *scope, struct export_entry *entry) MUST_CHECK;
int export_adapt_oidc_role(struct export_scope *scope, struct export_entry *entry) MUST_CHECK;

/* ---- config_export_redact.c ---- */

enum export_text {
    EXPORT_TEXT,    /* may mention URLs among other words */
    EXPORT_URLS,    /* nothing but URLs, so a blank or a quote may be part of a password */
    EXPORT_PATTERN, /* only compared, like a bound claim. All of it restricts, so only user info is removed */
};

/* Appends any text without private keys, and without the user info and parameter values of its URLs. */
void export_put_redacted(const char *text, enum export_text kind, struct buf *out);
/* The same for a database's connection string: a URL, "user:password@tcp(host)/db" or "host=a password=b". */
void export_put_redacted_dsn(const char *dsn, struct buf *out);

#endif
