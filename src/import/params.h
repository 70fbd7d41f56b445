/* SPDX-License-Identifier: Apache-2.0 */
/*
 * params.h — imports records that the old server stores almost as clients wrote them. They are turned back into request
 * parameters and written through the engine's own route, which validates them and stores them in Coffer's format.
 */
#ifndef COFFER_IMPORT_PARAMS_H
#define COFFER_IMPORT_PARAMS_H

#include <jansson.h>
#include <stdbool.h>

#include "base/err.h"

struct import;

enum import_form {
    IMPORT_AS_IS,
    IMPORT_IF_SET,          /* omits null, false, 0 and empty values, which Go cannot tell from unset ones */
    IMPORT_SECONDS,         /* a Go duration, omitted if unset */
    IMPORT_SECONDS_OR_ZERO, /* a Go duration where 0 is not the default, so it is kept */
    IMPORT_DURATION_TEXT,   /* a Go duration for a text parameter: "1.5s" */
    IMPORT_NETWORKS,        /* a list of Go's net.IPNet */
    IMPORT_DROP_DEFAULT,    /* left out if it is `here`, the old server's default; any other value is passed on */
};

/*
 * Maps the old record's member `there` to the parameter `here`, or drops it if `here` is NULL. Members that no row
 * names stay unchanged.
 */
struct import_param {
    const char *there; /* NULL ends a table */
    const char *here;
    enum import_form form;
};

/* Rows for the legacy names of token parameters. */
#define IMPORT_OLD_TOKEN_PARAMS                                                                                        \
    {"policies", "policies", IMPORT_IF_SET}, {"num_uses", "num_uses", IMPORT_IF_SET}, {"ttl", "ttl", IMPORT_SECONDS},  \
        {"max_ttl", "max_ttl", IMPORT_SECONDS}, {"period", "period", IMPORT_SECONDS},                                  \
        {"bound_cidrs", "bound_cidrs", IMPORT_IF_SET}, {"BoundCIDRs", "bound_cidrs", IMPORT_IF_SET},                   \
    {                                                                                                                  \
        "Policies", "policies", IMPORT_IF_SET                                                                          \
    }

/*
 * Converts a record in place, using `params` and the token parameters common to all auth methods (token_ttl,
 * token_policies, …).
 */
void import_params(json_t *record, const struct import_param *params);

/* Returns a new reference to the policies in a token's record, without "default", which every token has. */
json_t *import_own_policies(const json_t *token);

/*
 * Writes to a path of the mount as a client would. Takes ownership of params. If the route refuses the write, its error
 * message is reported and the result is OK. Warnings are reported too, as are parameters that are set but unknown to
 * the route. If the route accepts the write, *ret_done is true and `what` is passed to import_count(); both may be
 * NULL.
 */
int import_write(struct import *import, const char *path, json_t *params, const char *what, bool *ret_done) MUST_CHECK;

/* Names one record or, if `there` ends in a slash, all records below that directory. */
struct import_records {
    const char *there;                 /* NULL ends a table */
    const char *here;                  /* the route that they are written to */
    const struct import_param *params; /* or NULL */
    const char *what;                  /* for the report: "roles"; NULL: not counted */
};
int import_records(struct import *import, const struct import_records *table) MUST_CHECK;

#endif
