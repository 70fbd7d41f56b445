/* SPDX-License-Identifier: Apache-2.0 */
/*
 * postgresql_options.h — the parameters that reach libpq. It can be told to read files, load libraries and use the
 * credentials of the server's account, so only listed ones are passed on, and only as far as the namespace is allowed.
 */
#ifndef COFFER_SECRETS_DATABASE_POSTGRESQL_OPTIONS_H
#define COFFER_SECRETS_DATABASE_POSTGRESQL_OPTIONS_H

#include <jansson.h>

#include "base/buf.h"
#include "base/host_access.h"

/* The parameters of a connection string as libpq reads them, by name; a new reference. ERR_INVALID. */
int postgresql_options_read(const char *info, json_t **ret_options, struct err *err) MUST_CHECK;
/* Whether those that a mount has given are allowed. ERR_INVALID. */
int postgresql_options_check(struct host_access host, json_t *options, struct err *err) MUST_CHECK;
/*
 * Completes them so that libpq uses nothing that `host` does not lend, and connects to allowed addresses only. Waits
 * for the DNS. ERR_INVALID, ERR_UPSTREAM.
 */
int postgresql_options_confine(struct host_access host, json_t *options, struct err *err) MUST_CHECK;
/* Appends them as a connection string. */
void postgresql_options_put(json_t *options, struct buf *ret);

#endif
