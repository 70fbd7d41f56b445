/* SPDX-License-Identifier: Apache-2.0 */
/* site.h — shared by the `coffer operator site` commands. Functions that return an int return an exit code. */
#ifndef COFFER_CLI_SITE_SITE_H
#define COFFER_CLI_SITE_SITE_H

#include "cli/site/endpoint.h"

int operator_site_join(struct cli *cli);
int operator_site_status(struct cli *cli);
int operator_site_switch(struct cli *cli);
int operator_site_promote(struct cli *cli);

/* ---- status.c ---- */

/* Formats a duration, such as "250ms" or "1h30m". */
const char *site_format_ms(struct cli *cli, int64_t ms);
/* Prints a secondary's problems to standard error. */
void site_print_problems(struct endpoint *site);

/* ---- format.c ---- */

/* Returns the newest format (base/format.h) that all nodes of the site can read, or 0 if it is unknown. */
int site_read_format(struct endpoint *site);

/* ---- promote.c ---- */

/* Returns once the site serves requests. *ret_result is the response's data, owned by the endpoint. */
int site_request_promotion(struct endpoint *site, bool force, json_t **ret_result) MUST_CHECK;

/* ---- follow.c: makes a site follow a primary ---- */

struct follow_plan {
    struct endpoint *secondary, *primary;
    const char *name; /* the secondary's name */
    json_t *body;     /* request body for secondary/enable; the secondary's endpoint owns body and result */
    json_t *result;
};

/* Reads the options and the CA's file, and changes nothing. A NULL name selects the default. */
int follow_plan_init(struct follow_plan *plan, struct endpoint *secondary, struct endpoint *primary,
                     const char *name) MUST_CHECK;
/* Asks the primary for an activation token, unless the body has one, and gives it to the secondary. */
int follow_plan_start(struct follow_plan *plan) MUST_CHECK;
/* Shows the progress until the secondary has the data. Sets the result's "sealed". */
int follow_plan_wait(struct follow_plan *plan) MUST_CHECK;

#endif
