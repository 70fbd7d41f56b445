/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lease_attempt.c — one attempt at a lease or timer that is due, by the expiry worker or for a client.
 *
 *     claim    marks the lease as ended, so that nobody can renew or activate it, and chooses a plan     one commit
 *     call     the engine revokes the credential (lease_revoke.c), or runs the timer (timer_run.c)       may block
 *     finish   applies the result (lease_state.c)                                                        one commit
 *
 * Every step can be repeated. If the leader dies between two of them, the lease is still due in the expiry index, and
 * the next leader makes a new attempt.
 */
#include "core/records/lease/lease_attempt.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/json.h"
#include "base/log.h"
#include "core/records/lease/held.h"
#include "core/records/lease/lease_grace.h"
#include "core/records/lease/lease_lock.h"
#include "core/records/lease/lease_remains.h"
#include "core/records/lease/lease_state.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/request/request_run.h"
#include "storage/txn/txn.h"
#include "target/target.h"

#define FORCED_MS_MAX 5000 /* a short timeout: the target of a forced revocation probably does not answer */
#define LOG_EVERY     20   /* log only every 20th failure of a lease */
#define CONFLICTS_MAX 64   /* attempts at one engine call that end in a transaction conflict */

/* ---- Claim ---- */

/*
 * Returns the entry of the expiry index that started this attempt. NULL for a client's request, and for a retry before
 * the backoff has ended.
 */
static const char *index_entry(const struct attempt *attempt)
{
    return attempt->due != NULL ? attempt->due->entry : NULL;
}

static bool has_stale_entry(struct request *req, const struct attempt *attempt, const struct lease *lease)
{
    const char *entry = index_entry(attempt);
    return entry != NULL && strcmp(entry, expiry_entry_path(req, lease->filed_s, 'l', lease->uid)) != 0;
}

/* A timer keeps its entry when it gets a new ID (timer.c), so an entry that names another ID by now is not stale. */
static int drop_stale_entry(struct request *req, const struct attempt *attempt)
{
    const char *path = index_entry(attempt);
    json_t *entry;
    req->err = (struct err){0};
    int rc = path != NULL ? txn_get(req->txn, path, &entry) : ERR_NOTFOUND;
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    request_own(req, entry);
    return strcmp(json_str(entry, "to", attempt->id), attempt->id) == 0 ? txn_delete(req->txn, path) : OK;
}

static bool has_lapsed(struct request *req, const struct lease *lease)
{
    return (lease->state == LEASE_LINGERING || lease->state == LEASE_SURVIVING) &&
           lease_until_s(lease) <= lease_now_s(req);
}

static enum attempt_plan choose_plan(struct request *req, const struct attempt *attempt, const struct lease *lease)
{
    if (attempt->due != NULL && lease_awaits_sites(req, lease))
        return PLAN_NOTHING;
    if (lease_mount(req, lease->mount_uuid) == NULL)
        return PLAN_DROP;
    if (index_entry(attempt) != NULL && lease_is_in_grace(req, lease))
        return PLAN_EXTEND;
    if (has_lapsed(req, lease))
        return PLAN_LAPSE;
    if (attempt->is_forced && lease->attempts > 0)
        return PLAN_FORCE;
    return lease->is_timer ? PLAN_TIMER : PLAN_REVOKE;
}

static int mark_ended(struct request *req, const struct attempt *attempt, struct lease *lease)
{
    const struct revoke_command *command = attempt->command;
    bool is_raised = command != NULL && lease_raise_cause(req, lease, command->cause, command->id);
    req->is_requested = command != NULL;
    if (!is_raised && lease_is_being_revoked(req, lease))
        return OK;
    if (req->is_requested)
        json_object_set_new(lease->record, "requested", json_true());
    return lease_mark_revoking(req, lease, MIN(lease->filed_s, lease_now_s(req)));
}

/* The client's cause may be missing from the lease: see lease_raise_cause(). */
static void copy_cause(struct attempt *attempt, const struct lease *lease)
{
    const struct revoke_command *command = attempt->command;
    bool is_clients = command != NULL && command->cause > lease_cause(lease);
    attempt->cause = is_clients ? command->cause : lease_cause(lease);
    snprintf(attempt->command_id, sizeof attempt->command_id, "%s", is_clients ? command->id : lease_command(lease));
}

/* Copies the members that later steps need, because the lease is freed with its transaction. */
static void copy_lease(struct request *req, struct attempt *attempt, const struct lease *lease)
{
    snprintf(attempt->path, sizeof attempt->path, "%s", request_whole_path(req, lease_creation_path(req, lease)));
    attempt->is_timer = lease->is_timer;
    attempt->has_loopback = !lease->is_timer && !json_flag(lease->record, "no_loopback", false);
    snprintf(attempt->mount_uuid, sizeof attempt->mount_uuid, "%s", lease->mount_uuid);
    json_decref(attempt->data);
    attempt->data = json_incref(lease->data);
    attempt->state = lease->state;
    attempt->issued_s = lease->issued_s;
    attempt->expires_s = lease->expires_s;
    attempt->due_s = lease->due_s;
    attempt->calls = lease->calls;
    copy_cause(attempt, lease);
}

static int claim_lease(struct request *req, void *arg)
{
    struct attempt *attempt = arg;
    struct lease *lease;
    attempt->plan = PLAN_NOTHING;
    int rc = lease_get(req, attempt->id, &lease);
    if (rc == OK && req->mounts == NULL) /* an unreadable table must not look like a mount that is gone */
        rc = mount_table_get(req, &req->mounts);
    if (rc == ERR_INVALID || (rc == OK && has_stale_entry(req, attempt, lease)))
        return drop_stale_entry(req, attempt);
    if (rc == OK && attempt->due != NULL && lease_is_inherited(req, lease))
        return held_add_lease(req, lease);
    if (rc != OK || (attempt->plan = choose_plan(req, attempt, lease)) == PLAN_NOTHING)
        return rc;
    if (attempt->plan != PLAN_EXTEND)
        rc = mark_ended(req, attempt, lease);
    copy_lease(req, attempt, lease);
    if (attempt->command != NULL)
        attempt->command->outlasts |= lease_outlasts(req, lease);
    return rc;
}

/*
 * A namespace is deleted once its leases are revoked. A lease that begins at that very moment is wiped with the
 * namespace, and only its index entries are left.
 */
static int forget_without_namespace(struct request *req, void *arg)
{
    const struct attempt *attempt = arg;
    const struct namespace *namespace;
    const char *slash = strrchr(attempt->id, '/');
    const struct lease lease = {
        .id = attempt->id, .uid = slash != NULL ? slash + 1 : attempt->id, .attempts = LEASE_FAILING_ATTEMPTS};
    int rc = namespace_find(req, namespace_id_in(attempt->id), &namespace);
    if (rc != ERR_NOTFOUND)
        return rc;
    rc = drop_stale_entry(req, attempt);
    if (rc == OK)
        rc = lease_forget_failing(req, &lease);
    return rc == OK ? lease_forget_pending(req, &lease) : rc;
}

/* ---- Call ---- */

struct engine_step {
    struct attempt *attempt;
    attempt_call *call;
    void *result;
};

static int run_engine_step(struct request *req, void *arg)
{
    const struct engine_step *step = arg;
    struct attempt *attempt = step->attempt;
    attempt->mount_is_going = req->mount->is_tainted || req->namespace->is_tainted;
    req->has_loopback = attempt->has_loopback;
    if (attempt->is_forced)
        req->time_limit_ms = FORCED_MS_MAX;
    int rc = request_still_leading(req);
    if (rc == OK)
        rc = step->call(req, attempt, step->result);
    attempt->has_queued = request_caller(req)->has_queued;
    return rc;
}

/* Revocations that delete records of the same directory may conflict, which does not count as a failure. */
int attempt_call_engine(struct attempt *attempt, attempt_call *call, void *result)
{
    struct engine_step step = {attempt, call, result};
    int rc = ERR_CONFLICT;
    for (int i = 0; rc == ERR_CONFLICT && i < CONFLICTS_MAX; i++) {
        attempt->error = (struct err){0};
        rc = request_run_engine(attempt->core, attempt->epoch, namespace_id_in(attempt->id), attempt->mount_uuid,
                                OP_REVOKE, run_engine_step, &step, &attempt->error);
    }
    return rc;
}

/* ---- Finish ---- */

struct settlement {
    struct attempt *attempt;
    attempt_settler *settle;
    void *result;
};

static int drop_lease(struct request *req, const struct attempt *attempt, struct lease *lease, void *result)
{
    (void)attempt, (void)result;
    return lease_transition(req, lease, &(struct lease_change){.trigger = ON_DROPPED});
}

static int lapse_lease(struct request *req, const struct attempt *attempt, struct lease *lease, void *result)
{
    (void)attempt, (void)result;
    return lease_transition(req, lease, &(struct lease_change){.trigger = ON_GONE});
}

static enum lease_outcome outcome_of(const struct request *req, const struct lease *lease)
{
    if (lease->state == LEASE_REMOVED || lease->state == LEASE_ACTIVE)
        return LEASE_GONE;
    if (lease->state == LEASE_CLEANING_UP)
        return LEASE_UNCLEAN;
    if (lease->state != LEASE_VERIFYING)
        return LEASE_DORMANT;
    return lease->deadline_s > lease_now_s(req) ? LEASE_AT_WORK : LEASE_MISSED;
}

static int settle_lease(struct request *req, void *arg)
{
    const struct settlement *settlement = arg;
    struct attempt *attempt = settlement->attempt;
    struct lease *lease;
    attempt->state = LEASE_REMOVED;
    attempt->outcome = LEASE_GONE;
    /*
     * If this thread had to queue at the target, its next job would queue too. So it loses no time by delaying its
     * commit to share a log entry with others.
     */
    req->defers_commit = attempt->due != NULL && attempt->has_queued;
    int rc = lease_get(req, attempt->id, &lease);
    if (rc == ERR_INVALID)
        return OK;
    if (rc != OK)
        return rc;
    int64_t n_failures = lease->attempts;
    rc = settlement->settle(req, attempt, lease, settlement->result);
    attempt->state = lease->state;
    attempt->outcome = outcome_of(req, lease);
    attempt->is_locked_out = lease->is_locked_out;
    attempt->n_failures = attempt->error.code != OK && lease->attempts > n_failures ? lease->attempts : 0;
    return rc;
}

static void log_revocation(const struct attempt *attempt)
{
    const char *error = err_text(&attempt->error);
    if (attempt->plan == PLAN_DROP)
        log_warn("lease", "dropped a lease that can no longer be revoked, because its mount is gone: %s",
                 attempt->path);
    else if (attempt->is_forced && attempt->error.code != OK)
        log_warn("lease", "dropped a lease by force, although it could not be revoked: %s: %s", attempt->path, error);
    else if (attempt->n_failures % LOG_EVERY == 1)
        log_warn("lease", "cannot revoke a lease (attempt %lld, will be retried): %s: %s",
                 (long long)attempt->n_failures, attempt->path, error);
}

static void log_timer(const struct attempt *attempt)
{
    if (attempt->is_forced && attempt->plan != PLAN_DROP)
        log_warn("lease", "stopped the scheduled rotation or tidy of %s by force", attempt->path);
    else if (attempt->n_failures % LOG_EVERY == 1)
        log_warn("lease", "the scheduled rotation or tidy of %s failed (attempt %lld, will be retried): %s",
                 attempt->path, (long long)attempt->n_failures, err_text(&attempt->error));
}

int attempt_finish(struct attempt *attempt, attempt_settler *settle, void *result, struct err *err)
{
    struct settlement settlement = {attempt, settle, result};
    int rc =
        request_run_within(attempt->core, attempt->epoch, namespace_id_in(attempt->id), settle_lease, &settlement, err);
    if (rc != OK)
        return rc;
    if (attempt->is_timer)
        log_timer(attempt);
    else
        log_revocation(attempt);
    if (attempt->error.code == OK || attempt->is_forced)
        return OK;
    return err_set(err, attempt->error.code, "%s", err_text(&attempt->error));
}

/* ---- The whole attempt ---- */

static int follow_plan(struct attempt *attempt, struct err *err)
{
    switch (attempt->plan) {
    case PLAN_NOTHING:
        break;
    case PLAN_REVOKE:
        return attempt_revocation(attempt, err);
    case PLAN_TIMER:
        return attempt_timer(attempt, err);
    case PLAN_EXTEND:
        return lease_settle_grace(attempt->core, attempt->epoch, attempt->id, attempt->mount_uuid);
    case PLAN_DROP:
        return attempt_finish(attempt, drop_lease, NULL, err);
    case PLAN_LAPSE:
        return attempt_finish(attempt, lapse_lease, NULL, err);
    case PLAN_FORCE:
        err_set(&attempt->error, ERR_UPSTREAM, "it was not tried again");
        return attempt_finish(attempt, drop_lease, NULL, err);
    }
    return OK;
}

static int claim_and_follow(struct attempt *attempt, bool is_alone, struct err *err)
{
    int rc = request_run_within(attempt->core, attempt->epoch, namespace_id_in(attempt->id), claim_lease, attempt, err);
    if (rc == ERR_NOTFOUND)
        return request_run_internal(attempt->core, attempt->epoch, forget_without_namespace, attempt, err);
    if (!is_alone && (attempt->plan == PLAN_REVOKE || attempt->plan == PLAN_TIMER))
        attempt->plan = PLAN_FORCE;
    return rc == OK ? follow_plan(attempt, err) : rc;
}

/*
 * Takes the lease's lock and runs the attempt. A forced attempt does not wait for the lock, because the attempt that
 * has it may hang.
 */
static int run_attempt(struct attempt *attempt, struct err *err)
{
    struct lease_lock lock = {.core = attempt->core, .epoch = attempt->epoch, .id = attempt->id};
    int rc = attempt->is_forced ? OK : lease_lock(&lock, err);
    if (rc != OK)
        return rc;
    rc = claim_and_follow(attempt, !attempt->is_forced || lease_try_lock(&lock), err);
    lease_unlock(&lock);
    json_decref(attempt->data);
    return rc;
}

int lease_attempt(struct core *core, uint64_t epoch, const struct due *due, struct lease_progress *ret)
{
    struct attempt attempt = {
        .core = core, .epoch = epoch, .id = due->target, .due = due, .may_clean_up = due->stage == STAGE_CLEANUP};
    int rc = run_attempt(&attempt, NULL);
    *ret = (struct lease_progress){.next = due->stage, .due_s = attempt.n_failures > 0 ? attempt.due_s : 0};
    if (rc == OK && attempt.state == LEASE_CLEANING_UP)
        ret->next = STAGE_CLEANUP;
    else if (rc == OK && attempt.plan == PLAN_TIMER)
        ret->next = STAGE_ROTATE;
    return rc;
}

static int attempt_for_client(struct attempt *attempt, enum lease_outcome *ret_outcome, struct err *err)
{
    attempt->is_forced = attempt->command->is_forced;
    int rc = run_attempt(attempt, err);
    if (rc == OK && attempt->plan == PLAN_TIMER && attempt->state == LEASE_ACTIVE)
        return err_set(
            err, ERR_INVALID,
            "nothing was revoked: this lease only schedules rotations, and the credential changes only when one is "
            "due. To replace it now, write to the mount's rotate-role or rotate-root path; this lease ends when its "
            "role is deleted");
    if (rc == OK)
        *ret_outcome = attempt->outcome;
    /* Some clients take a 400 for "revoked". */
    bool has_engine_failed = rc != OK && attempt->error.code != OK && attempt->command->cause >= END_HANDED_BACK;
    return has_engine_failed && err_http_status(rc) < 500 ? ERR_UPSTREAM : rc;
}

int lease_revoke_one(struct core *core, uint64_t epoch, const char *id, struct revoke_command *command,
                     enum lease_outcome *ret_outcome, struct err *err)
{
    struct attempt attempt = {.core = core, .epoch = epoch, .id = id, .command = command, .may_clean_up = true};
    return attempt_for_client(&attempt, ret_outcome, err);
}

int lease_lock_out(struct core *core, uint64_t epoch, const char *id, struct revoke_command *command,
                   enum lease_outcome *ret_outcome, struct err *err)
{
    struct attempt attempt = {.core = core, .epoch = epoch, .id = id, .command = command};
    return attempt_for_client(&attempt, ret_outcome, err);
}

int lease_say_at_work(struct err *err)
{
    return err_set(err, ERR_UNAVAILABLE,
                   "the request that created this lease may still be in progress; the lease is revoked once more when "
                   "it must have ended");
}

int lease_revoke_now(struct core *core, uint64_t epoch, const char *id, struct revoke_command *command, struct err *err)
{
    enum lease_outcome outcome;
    int rc = lease_revoke_one(core, epoch, id, command, &outcome, err);
    return rc == OK && outcome == LEASE_AT_WORK ? lease_say_at_work(err) : rc;
}
