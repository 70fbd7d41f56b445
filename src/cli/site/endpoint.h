/* SPDX-License-Identifier: Apache-2.0 */
/*
 * endpoint.h — a connection to one site. It tries the site's nodes in turn, to survive elections and load balancers
 * that drop the site. Functions that return an int print their error, and return an exit code.
 */
#ifndef COFFER_CLI_SITE_ENDPOINT_H
#define COFFER_CLI_SITE_ENDPOINT_H

#include "cli/client/failover.h"

#define DR_PATH "sys/replication/dr/"

struct endpoint {
    struct cli cli; /* with this site's address, CA and token */
    struct failover failover;
    const char *site_id; /* addresses of other sites are skipped; NULL until known */
    json_t *status;      /* the latest status, or NULL; freed by the next read */
};

/* Runs a command on the site at -address. `other` has no address until endpoint_set_address(). */
int endpoint_run(struct cli *cli, int (*command)(struct endpoint *own, struct endpoint *other));
void endpoint_set_address(struct endpoint *site, const char *address);
const char *endpoint_address(struct endpoint *site);
/* Adds the site's nodes as failover addresses. `peer` is the site's entry in the other site's status, or NULL. */
void endpoint_add_nodes(struct endpoint *site, const json_t *peer);

/* Returns the steady-clock deadline for a step that begins now. */
int64_t endpoint_deadline_ms(struct endpoint *site);
/* Sleeps between two attempts. False if the deadline has passed. */
bool endpoint_pause(int64_t deadline_ms);

/* Tries once to read the status. Prints nothing. */
bool endpoint_poll(struct endpoint *site);
int endpoint_refresh(struct endpoint *site) MUST_CHECK;
/*
 * Writes to a path below DR_PATH, and retries after a failover. Takes ownership of the body, and prints only warnings.
 * new_mode, if not NULL, is the mode that the write puts the site in. Once the site reports that mode, the write counts
 * as successful even if its response was lost; *ret_reply is then NULL.
 */
bool endpoint_write(struct endpoint *site, const char *path, json_t *body, const char *new_mode, json_t **ret_reply);

/* Whether the string `member` of the site's last status equals `value`. False if value is NULL. */
bool endpoint_has(const struct endpoint *site, const char *member, const char *value);
/*
 * These return entries of the status, or NULL: the primary that the site follows, and the first secondary whose
 * `member` equals `value`.
 */
const json_t *endpoint_primary(const struct endpoint *site);
const json_t *endpoint_find_secondary(const struct endpoint *site, const char *member, const char *value);
bool endpoint_follows(const struct endpoint *site, const struct endpoint *primary);
bool endpoint_is_streaming(const struct endpoint *site);
bool endpoint_has_problem(const struct endpoint *site, const char *kind);
/* Whether a new connection to this address of the site works, with or without this command's client certificate. */
bool endpoint_probe(struct endpoint *site, const char *address, bool has_certificate);
/* Returns the version of the node at this address of the site, or "" if it does not answer promptly or hides it. */
const char *endpoint_version(struct endpoint *site, const char *address);

#endif
