/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine_record.h — up to when nothing ends by itself after a restore (core/node/snapshot/quarantine.h).
 */
#ifndef COFFER_CORE_RECORDS_EXPIRY_QUARANTINE_RECORD_H
#define COFFER_CORE_RECORDS_EXPIRY_QUARANTINE_RECORD_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct core;
struct request;
struct txn;

/* A new reference; NULL if there is no quarantine. */
int quarantine_read(struct txn *txn, json_t **ret_record) MUST_CHECK;
/* Whether a site was promoted by force, so that the former primary may still be at work. Also if that is unknown. */
bool quarantine_is_of_promotion(struct request *req);

/* The time up to which nothing ends by itself, in seconds of the cluster's time; 0 when there is no quarantine. */
int quarantine_until(struct request *req, int64_t *ret_until_s) MUST_CHECK;
/* The same, of any node that is initialized, for health and status; also 0 when it cannot be read. */
int64_t quarantine_of_state(struct core *core);

/*
 * Whether this primary site has had an outage, and does not know yet that no secondary was promoted meanwhile
 * (core/node/site/outage.c). Until then the quarantine holds all that falls due, except what clients ask for.
 * Only for the active node. Ask after finding that something is due: the process may be frozen at any point.
 */
bool quarantine_awaits_sites(struct core *core);
/* Whether that wait holds an entry of the order of expiry. */
bool quarantine_holds_entry(char kind, const json_t *entry);
/* Whether a client has asked for what this request revokes. No quarantine holds that. */
bool quarantine_exempts(const struct request *req);
/* Marks a revocation's entry or lease, if so. */
void quarantine_exempt(struct request *req, json_t *record);
bool quarantine_is_exempt(const json_t *record);

#endif
