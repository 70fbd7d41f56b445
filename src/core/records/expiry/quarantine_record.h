/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine_record.h — decides which work a quarantine suspends ("holds").
 *
 * A cluster whose data may be out of date does not know what was renewed, or whether another cluster is still serving.
 * So it holds back automatic changes to other systems: all entries of the expiry index that were due when the
 * quarantine began, and the work listed for its cause in quarantine_record.c. Timers still run, and are held only if
 * they find a rotation due. Revocations that clients request are never held, and expired tokens stay unusable.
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

enum quarantine_cause {
    CAUSE_OUTAGE,
    CAUSE_FORCED_RESTORE, /* of a snapshot that may be another cluster's */
    CAUSE_IMPORT,
    CAUSE_OLD_FORCED_RESTORE, /* by a release up to 2.6.0. Its quarantine may be forgotten, so it holds no more now */
    CAUSE_PROMOTION,
    CAUSE_OLD_IMPORT, /* likewise */
    CAUSE_RESTORE,    /* or a recovery with peers.json */
};

enum quarantine_work {
    WORK_OVERDUE_ROTATION = 1 << 0, /* due before the quarantine began */
    WORK_ROTATION = 1 << 1,         /* due later; also plugins' periodic work */
    WORK_REPAIR = 1 << 2,           /* finishing an interrupted rotation */
    WORK_REVOCATION = 1 << 3,       /* of the leases from before the quarantine that end later */
    WORK_SNAPSHOT = 1 << 4,         /* saving and deleting scheduled snapshots */
};

/* Reads the quarantine's record as a new reference. Sets *ret_record to NULL if there is no quarantine. */
int quarantine_read(struct txn *txn, json_t **ret_record) MUST_CHECK;
/* Adds the cause to a record. Earlier ones still apply. */
void quarantine_add_cause(json_t *record, enum quarantine_cause cause);
/* Whether a quarantine holds this kind of work. True also if the quarantine's record cannot be read. */
bool quarantine_holds(struct request *req, enum quarantine_work work);
/*
 * Returns the time under which to put suspended work into the expiry index, so that it runs as soon as the quarantine
 * ends.
 */
int quarantine_place_of(struct request *req, enum quarantine_work work, int64_t *ret_when_s) MUST_CHECK;
/* Returns a sentence for operators about what is suspended, and why. Call it only during a quarantine. */
const char *quarantine_summary(struct request *req);
bool quarantine_is_of_promotion(struct request *req);

/* The quarantine's start, in seconds of cluster time: entries due by then are held. 0 if there is no quarantine. */
int quarantine_until(struct request *req, int64_t *ret_until_s) MUST_CHECK;
/* Like quarantine_until(), for health and status on any initialized node. Also 0 if the record cannot be read. */
int64_t quarantine_of_state(struct core *core);

/* Marks a new lease's record as this cluster's own, so that the present quarantine does not hold it. */
int quarantine_note_issued(struct request *req, json_t *lease) MUST_CHECK;
/*
 * Whether the lease with this record must not be revoked when it ends, because another cluster may still renew it. The
 * worker then moves it to the quarantine's start in the expiry index, where it is held like those that had expired.
 */
bool quarantine_holds_lease(struct request *req, const json_t *lease);

/*
 * Whether this primary site has had an outage, and does not know yet whether a secondary was promoted meanwhile
 * (core/node/site/outage.c). During that wait, the quarantine holds everything that falls due, except what clients
 * request. Call it only on the active node, and only after finding that something is due: the outage may be a pause of
 * this very process, which can happen between the two checks.
 */
bool quarantine_awaits_sites(struct core *core);
/* Whether the wait for the secondaries holds an entry of the expiry index. */
bool quarantine_holds_entry(char kind, const json_t *entry);
/* Whether this request revokes on behalf of a client. No quarantine holds such revocations. */
bool quarantine_exempts(const struct request *req);
/*
 * If quarantine_exempts(req), or during the wait for the secondaries, marks an index entry or lease so that no
 * quarantine holds it.
 */
void quarantine_exempt(struct request *req, json_t *record);
bool quarantine_is_exempt(const json_t *record);

#endif
