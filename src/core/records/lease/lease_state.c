/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lease_state.c — the transitions at the end of a lease. docs/architecture.md draws the table: change both together.
 *
 * Each transition is committed with the lease's entry in the expiry index, which says when the worker calls the engine
 * next. The state, the number of failures and that time are all stored, so a new leader simply continues. It may repeat
 * a call whose result was not committed. A failed revocation may also be retried before that time, as soon as its
 * target works again (core/node/expiry/expiry_retry.c).
 */
#include "core/records/lease/lease_state.h"

#include <sys/param.h>

#include "base/job.h"
#include "base/secret.h"
#include "core/records/lease/lease_private.h"

#define RETRY_FIRST_MS 1000
#define RETRY_MS_MAX   300000
#define RECHECK_S_MIN  10
#define CONSISTENT_S   300 /* after this time, an eventually consistent target shows all that was created */

/* ---- Guards ---- */

/*
 * Returns the time until which the credential may still appear in the external service, although it was revoked. If the
 * lease never became active, the call that creates the credential may be in flight until the lease's deadline. And an
 * eventually consistent service may report a new credential as not found.
 */
static int64_t uncertain_until_s(const struct lease *lease, const struct lease_change *change)
{
    return MAX(lease->deadline_s, change->trigger == ON_NOT_FOUND ? lease->issued_s + CONSISTENT_S : 0);
}

static bool may_appear_late(const struct request *req, const struct lease *lease, const struct lease_change *change)
{
    return uncertain_until_s(lease, change) > lease_now_s(req);
}

/* ---- Actions: each stores or removes the lease, which is already in its new state ---- */

static int schedule_call(struct request *req, struct lease *lease, int64_t when_s)
{
    lease_forecast_warnings(req, lease);
    return lease_refile(req, lease, when_s);
}

static int schedule_first_call(struct request *req, struct lease *lease, int64_t when_s)
{
    lease->due_s = MIN(when_s, lease_now_s(req));
    return schedule_call(req, lease, when_s);
}

static int end_pending(struct request *req, struct lease *lease, const struct lease_change *change)
{
    int rc = lease_forget_pending(req, lease);
    return rc == OK ? schedule_first_call(req, lease, change->at_s) : rc;
}

static int end_active(struct request *req, struct lease *lease, const struct lease_change *change)
{
    lease_tell_ended(req, lease);
    return schedule_first_call(req, lease, change->at_s);
}

/* The jitter keeps leases that have failed together from being retried together. */
static int64_t backoff_s(int64_t n_failures)
{
    int64_t ms = backoff_ms(RETRY_FIRST_MS, RETRY_MS_MAX, n_failures);
    return (backoff_jitter_ms(ms / 2, ms) + 999) / 1000;
}

/* A change of leader does not count as a failure of the lease. */
static int retry_with_backoff(struct request *req, struct lease *lease, const struct lease_change *change)
{
    if (change->error->code == ERR_NOTLEADER)
        return schedule_call(req, lease, lease_now_s(req));
    int64_t pause_s = backoff_s(lease->attempts++);
    lease->error = err_text(change->error);
    lease_tell_failing(req, lease);
    int rc = lease_note_failing(req, lease);
    return rc == OK ? schedule_call(req, lease, lease_now_s(req) + pause_s) : rc;
}

/* Keeps the lease's time in the expiry index. The worker queues the clean-up itself, so it need not be woken. */
static int await_cleanup(struct request *req, struct lease *lease, const struct lease_change *change)
{
    (void)change;
    lease->error = "";
    int rc = lease_refile(req, lease, lease->filed_s);
    req->expiry_changed = false;
    return rc;
}

static int call_when_asked(struct request *req, struct lease *lease, const struct lease_change *change)
{
    int rc = lease_forget_failing(req, lease);
    lease->attempts = 0;
    lease->error = "";
    if (change->data != NULL) {
        json_object_set(lease->record, "data", change->data);
        lease->data = change->data;
    }
    return rc == OK ? schedule_call(req, lease, change->at_s) : rc;
}

/*
 * Schedules another revocation, in case the credential appears late. The pause equals the lease's age (at least
 * RECHECK_S_MIN), so the checks become rarer over time.
 */
static int recheck_later(struct request *req, struct lease *lease, const struct lease_change *change)
{
    int64_t now_s = lease_now_s(req), pause_s = MAX(now_s - lease->issued_s, RECHECK_S_MIN);
    lease->error = "";
    return schedule_call(req, lease, MIN(now_s + pause_s, uncertain_until_s(lease, change)));
}

static int remove_record(struct request *req, struct lease *lease, const struct lease_change *change)
{
    (void)change;
    return lease_remove(req, lease);
}

/* ---- The table ---- */

enum {
    FROM_PENDING = 1 << LEASE_PENDING,
    FROM_ACTIVE = 1 << LEASE_ACTIVE,
    FROM_REVOKE = 1 << LEASE_REVOKING | 1 << LEASE_VERIFYING, /* the states in which revoke() is called */
    FROM_ENDED = FROM_REVOKE | 1 << LEASE_CLEANING_UP,
};

/*
 * The first row that matches applies. If a client waits, clean_up() follows revoke() without a commit in between, so
 * its results can arrive in any ended state.
 */
static const struct transition {
    unsigned from;
    enum lease_trigger trigger;
    bool (*guard)(const struct request *req, const struct lease *lease, const struct lease_change *change);
    enum lease_state to;
    int (*action)(struct request *req, struct lease *lease, const struct lease_change *change);
} transitions[] = {
    /* clang-format off */
    {FROM_PENDING, ON_ENDED,          NULL,            LEASE_REVOKING,    end_pending},
    {FROM_ACTIVE,  ON_ENDED,          NULL,            LEASE_REVOKING,    end_active},
    {FROM_REVOKE,  ON_FAILED,         NULL,            LEASE_REVOKING,    retry_with_backoff},
    {FROM_ENDED,   ON_AGAIN,          NULL,            LEASE_VERIFYING,   call_when_asked},
    {FROM_ENDED,   ON_NEEDS_CLEANUP,  NULL,            LEASE_CLEANING_UP, await_cleanup},
    {FROM_ENDED,   ON_CLEANUP_FAILED, NULL,            LEASE_CLEANING_UP, retry_with_backoff},
    {FROM_ENDED,   ON_NOT_FOUND,      may_appear_late, LEASE_VERIFYING,   recheck_later},
    {FROM_ENDED,   ON_NOT_FOUND,      NULL,            LEASE_REMOVED,     remove_record},
    {FROM_ENDED,   ON_GONE,           may_appear_late, LEASE_VERIFYING,   recheck_later},
    {FROM_ENDED,   ON_GONE,           NULL,            LEASE_REMOVED,     remove_record},
    {FROM_ENDED,   ON_DROPPED,        NULL,            LEASE_REMOVED,     remove_record},
    /* A forced revocation does not wait for a timer's run, which makes the timer active again. */
    {FROM_ACTIVE,  ON_DROPPED,        NULL,            LEASE_REMOVED,     remove_record},
    /* clang-format on */
};

static void enter_state(struct lease *lease, enum lease_state state, enum revoke_access access)
{
    lease->state = state;
    if (state != LEASE_CLEANING_UP)
        lease->is_locked_out = state == LEASE_VERIFYING;
    else if (access != ACCESS_UNCHANGED)
        lease->is_locked_out = access == ACCESS_ENDED;
}

int lease_transition(struct request *req, struct lease *lease, const struct lease_change *change)
{
    for (size_t i = 0; i < sizeof transitions / sizeof transitions[0]; i++) {
        const struct transition *row = &transitions[i];
        if ((row->from & 1u << lease->state) != 0 && row->trigger == change->trigger &&
            (row->guard == NULL || row->guard(req, lease, change))) {
            enter_state(lease, row->to, change->access);
            return row->action(req, lease, change);
        }
    }
    return fail(req, ERR_UNAVAILABLE, "the lease changed while it was being revoked");
}

int lease_mark_revoking(struct request *req, struct lease *lease, int64_t when_s)
{
    if (lease_has_ended(lease))
        return schedule_call(req, lease, when_s);
    return lease_transition(req, lease, &(struct lease_change){ON_ENDED, .at_s = when_s});
}
