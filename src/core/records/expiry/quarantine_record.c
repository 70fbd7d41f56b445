/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/expiry/quarantine_record.h"
#include "base/json.h"
#include "core/context/core_private.h"
#include "core/engine/request.h"
#include "core/records/expiry/expiry_order.h"

#define ROTATIONS "scheduled rotations and plugins' periodic work"

#define WORK_ON_PASSWORDS (WORK_OVERDUE_ROTATION | WORK_ROTATION | WORK_REPAIR)
#define ISSUED_IN         "issued_in" /* of a lease: the start of the quarantine during which it was issued */

/*
 * For each cause of a quarantine: the work that it suspends (`holds`), and the text for operators. If a quarantine has
 * several causes, the first in this table applies.
 */
static const struct cause {
    const char *flag; /* the member of the quarantine's record that marks this cause; or NULL */
    unsigned holds;
    const char *summary;
} causes[] = {
    /*
     * A secondary may have been promoted during the outage. Leases that expire later are suspended too. Their number is
     * unbounded, so lease quotas make no allowance for them.
     */
    [CAUSE_OUTAGE] =
        {NULL, WORK_ON_PASSWORDS,
         "Since an outage, and until the secondaries answer, a quarantine holds expired leases, " ROTATIONS},
    /* This may be a rehearsal, while the original cluster still serves, and saves its snapshots in the same place. */
    [CAUSE_FORCED_RESTORE] = {"foreign_snapshot", WORK_ON_PASSWORDS | WORK_REVOCATION | WORK_SNAPSHOT,
                              "Since a forced restore, a quarantine holds the snapshot's leases as they expire, "
                              "scheduled snapshots, " ROTATIONS},
    /* This may be a rehearsal too. But the snapshot schedules are not imported: they are this cluster's own. */
    [CAUSE_IMPORT] = {"foreign_server", WORK_ON_PASSWORDS | WORK_REVOCATION,
                      "Since an import, a quarantine holds the imported leases as they expire, " ROTATIONS},
    [CAUSE_OLD_FORCED_RESTORE] = {"forced", WORK_ON_PASSWORDS,
                                  "Since a forced restore, a quarantine holds the leases that had expired, " ROTATIONS},
    /*
     * The former primary may still be rotating passwords. Interrupted rotations are finished nevertheless, because this
     * site's clients need a password that works.
     */
    [CAUSE_PROMOTION] = {"promotion", WORK_OVERDUE_ROTATION | WORK_ROTATION,
                         "Since a forced promotion, a quarantine holds the leases that had expired, " ROTATIONS},
    [CAUSE_OLD_IMPORT] = {"import", 0, "Since an import, a quarantine holds the leases that had expired"},
    /* This also covers all restores by versions up to 2.3, whose quarantine may never have been ended. */
    [CAUSE_RESTORE] = {NULL, WORK_OVERDUE_ROTATION,
                       "Since a restore or a recovery, a quarantine holds the leases and rotations that were overdue"},
};

int quarantine_read(struct txn *txn, json_t **ret_record)
{
    struct buf text = BUF_INIT;
    *ret_record = NULL;
    int rc = txn_get_clear(txn, TXN_CLEAR_QUARANTINE, &text);
    if (rc == OK)
        rc = json_parse((char *)text.data, text.len, ret_record, NULL);
    buf_close(&text);
    return rc == ERR_NOTFOUND ? OK : rc;
}

void quarantine_add_cause(json_t *record, enum quarantine_cause cause)
{
    json_object_del(record, causes[CAUSE_OLD_IMPORT].flag); /* it suspends less work, and would hide CAUSE_RESTORE */
    if (causes[cause].flag != NULL)
        json_object_set_new(record, causes[cause].flag, json_true());
    if ((causes[cause].holds & WORK_REVOCATION) != 0) /* the strictest cause that a leader of 2.6.0 knows */
        json_object_set_new(record, causes[CAUSE_OLD_FORCED_RESTORE].flag, json_true());
}

/* NULL if there is no quarantine. An unreadable record counts as the strictest cause. */
static const struct cause *stored_cause(struct request *req)
{
    json_t *record;
    const struct cause *cause = &causes[CAUSE_FORCED_RESTORE];
    if (quarantine_read(req->txn, &record) != OK)
        return cause;
    if (record == NULL)
        return NULL;
    while (cause->flag != NULL && !json_flag(record, cause->flag, false))
        cause++;
    json_decref(record);
    return cause;
}

static const struct cause *current_cause(struct request *req)
{
    return quarantine_awaits_sites(req->core) ? &causes[CAUSE_OUTAGE] : stored_cause(req);
}

static bool cause_holds(const struct cause *cause, enum quarantine_work work)
{
    return cause != NULL && (cause->holds & work) != 0;
}

bool quarantine_holds(struct request *req, enum quarantine_work work)
{
    return cause_holds(stored_cause(req), work) ||
           (cause_holds(&causes[CAUSE_OUTAGE], work) && quarantine_awaits_sites(req->core));
}

int quarantine_place_of(struct request *req, enum quarantine_work work, int64_t *ret_when_s)
{
    if (cause_holds(stored_cause(req), work))
        return quarantine_until(req, ret_when_s);
    return expiry_outside_quarantine(req, lease_now_s(req), ret_when_s);
}

const char *quarantine_summary(struct request *req)
{
    const struct cause *cause = current_cause(req);
    /* No cause: an outage was recorded, but its wait has not begun yet. */
    return (cause != NULL ? cause : &causes[CAUSE_OUTAGE])->summary;
}

bool quarantine_is_of_promotion(struct request *req)
{
    json_t *record;
    bool is_of_promotion = quarantine_read(req->txn, &record) == OK && json_flag(record, "promotion", false);
    json_decref(record);
    return is_of_promotion;
}

static int read_until(struct txn *txn, int64_t *ret_until_s)
{
    json_t *record;
    int rc = quarantine_read(txn, &record);
    *ret_until_s = json_int(record, "until", 0);
    json_decref(record);
    return rc;
}

int quarantine_until(struct request *req, int64_t *ret_until_s)
{
    int rc = read_until(req->txn, ret_until_s);
    return rc == OK ? OK : fail(req, rc, "the record of the quarantine cannot be read: %s", err_default_text(rc));
}

int64_t quarantine_of_state(struct core *core)
{
    struct txn *txn;
    int64_t until_s = 0;
    if (txn_begin(core->store, core->barrier, &txn, NULL) != OK)
        return 0;
    (void)!read_until(txn, &until_s);
    txn_free(txn);
    return until_s;
}

/* ---- Leases that another cluster may still serve ---- */

/* A mark is used instead of the time of issue, because the clocks of the two clusters need not agree. */
int quarantine_note_issued(struct request *req, json_t *lease)
{
    int64_t until_s;
    int rc = quarantine_until(req, &until_s);
    if (rc == OK && until_s != 0)
        json_object_set_new(lease, ISSUED_IN, json_integer(until_s));
    return rc;
}

bool quarantine_holds_lease(struct request *req, const json_t *lease)
{
    int64_t until_s;
    if (quarantine_is_exempt(lease) || !quarantine_holds(req, WORK_REVOCATION))
        return false;
    return read_until(req->txn, &until_s) != OK || json_int(lease, ISSUED_IN, 0) != until_s;
}

/* ---- A primary's wait for its secondaries ---- */

bool quarantine_awaits_sites(struct core *core)
{
    int64_t from_ms = atomic_load(&core->waits_from_ms);
    return from_ms != 0 && core_time_ms(core) >= from_ms;
}

/*
 * A timer is held only once its engine has found a rotation due. Other timers, such as those for CRLs, must keep
 * running.
 */
bool quarantine_holds_entry(char kind, const json_t *entry)
{
    if (json_flag(entry, "rotation", false))
        return json_flag(entry, "held", false);
    return (kind == 'l' || kind == 't' || kind == 'd') && !quarantine_is_exempt(entry);
}

bool quarantine_is_exempt(const json_t *record)
{
    return json_flag(record, "requested", false);
}

bool quarantine_exempts(const struct request *req)
{
    return !req->is_internal || req->is_requested;
}

/*
 * While a primary waits for its secondaries, the worker processes no expiries. So any revocation at that time stems
 * from a client's request, and is exempt too.
 */
void quarantine_exempt(struct request *req, json_t *record)
{
    if (quarantine_exempts(req) || quarantine_awaits_sites(req->core))
        json_object_set_new(record, "requested", json_true());
}
