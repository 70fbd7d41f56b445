/* SPDX-License-Identifier: Apache-2.0 */
#include <sys/param.h>
#include <sys/wait.h>

#include "base/job.h"
#include "base/secret.h"
#include "cli/options.h"
#include "cli/run/supervisor_private.h"

#define WAIT_MAX_MS 5000 /* poll() timeouts do not advance while the machine is suspended */

/* Returns the lease for which `time` is earliest, among the token and the current secrets. */
static struct lease *earliest_lease(struct run *run, int64_t (*time)(const struct lease *))
{
    struct lease *first = &run->session.lease;
    for (struct secret *secret = run->current.first; secret != NULL; secret = secret->next) {
        if (time(&secret->lease) < time(first))
            first = &secret->lease;
    }
    return first;
}

static void discard_secrets(struct run *run, struct secrets *secrets)
{
    secrets_revoke(run->cli, &run->session.failover, secrets);
    secrets_close(secrets);
}

/* ---- Replacing ---- */

static enum refresh read_replacements(struct run *run, struct secrets *fresh)
{
    run->cli->status = 200; /* clear the last status, so that a local error is not taken for an outage */
    if (lease_ends_ms(&run->session.lease) <= lease_now_ms() || lease_token_is_invalid(run->cli)) {
        if (session_replace_token(run->cli, &run->session) != EXIT_OK)
            return failover_may_help(run->cli) ? REFRESH_OUTAGE : REFRESH_REFUSED;
        run->expiry.has_new_token = true;
    }
    enum refresh result = run_refresh(run, NULL, fresh);
    return result == REFRESH_DONE && secrets_first_denied(&run->current) != NULL ? REFRESH_REFUSED : result;
}

static int restart_program(struct run *run, struct environment *environment)
{
    cli_mistake("coffer run: restarting the program with new secrets");
    child_stop(&run->child);
    int code = child_is_terminating(&run->child) ? EXIT_OK : run_launch(run, environment);
    run->hand_over_ms = run->change_ms = LEASE_NEVER;
    discard_secrets(run, &run->retired);
    return code;
}

static int apply_reaction(struct run *run, struct reaction reaction, struct environment *environment)
{
    if (reaction.action == ACTION_STOP)
        return cli_refuse("coffer run: a secret has changed; stopping the program");
    if (reaction.action == ACTION_RESTART)
        return restart_program(run, environment);
    int code = run_write_files(run, environment);
    if (code == EXIT_OK)
        child_signal(&run->child, reaction.signal_number);
    return code;
}

/* Returns a random future time within -splay, so that the replicas of a service do not all restart together. */
static int64_t splayed_time_ms(const struct run *run, int64_t longest_ms)
{
    uint64_t random;
    random_bytes(&random, sizeof random);
    int64_t delay_ms = (int64_t)(random % (uint64_t)(MAX(0, MIN(run->settings->splay_ms, longest_ms)) + 1));
    if (delay_ms >= 1000)
        cli_mistake("coffer run: there are new secrets; waiting %llds (-splay)", (long long)delay_ms / 1000);
    return lease_now_ms() + delay_ms;
}

static int64_t expires_ms(const struct lease *lease)
{
    return lease->ttl_s != 0 ? lease->expires_ms : LEASE_NEVER;
}

/*
 * Makes `fresh` the current secrets, and schedules when the program gets them. The replaced (retired) credentials are
 * no longer renewed, so the splay delay must end well before the first of them expires.
 */
static void retire_current(struct run *run, const struct secrets *fresh)
{
    int64_t end_ms = expires_ms(earliest_lease(run, expires_ms));
    bool is_behind = run->hand_over_ms != LEASE_NEVER; /* the program still uses the secrets discarded below */
    run->hand_over_ms = splayed_time_ms(run, is_behind ? 0 : (MIN(end_ms, run->expiry.at_ms) - lease_now_ms()) / 2);
    discard_secrets(run, &run->retired);
    run->retired = run->current;
    run->current = *fresh;
    run->expiry = (struct expiry){0};
}

static int hand_over(struct run *run)
{
    struct environment environment;
    const struct secret *denied = secrets_first_denied(&run->current);
    if (denied != NULL) /* denied after the replacement was read */
        return cli_refuse("coffer run: %s is denied; stopping the program", denied->source);
    /* Force a reread. A signal delivers only files, so variables that changed meanwhile are still outstanding. */
    run->watch.is_stale = run->watch.n_streams > 0;
    int code = run_build_environment(run, &run->current, &environment);
    return code != EXIT_OK ? code : apply_reaction(run, run->settings->on_expiry, &environment);
}

/*
 * Retries indefinitely during a server outage, which must not take the program down. Once the credential has expired, a
 * refusal stops the program, so that somebody notices. It takes two refusals in a row: the token may have expired
 * during an attempt, and the next attempt then logs in again.
 */
static int retry_or_give_up(struct run *run, bool is_refused)
{
    struct expiry *expiry = &run->expiry;
    int64_t now = lease_now_ms();
    if (is_refused && expiry->was_refused && expiry->is_overdue)
        return cli_refuse("coffer run: %s has expired and cannot be replaced; stopping the program", expiry->name);
    if (is_refused && !expiry->was_refused)
        expiry->pause_ms = 0;
    expiry->was_refused = is_refused;
    expiry->pause_ms = backoff_next_ms(RETRY_MIN_MS, RETRY_MAX_MS, expiry->pause_ms);
    expiry->retry_ms = now < expiry->at_ms ? MIN(now + expiry->pause_ms, expiry->at_ms) : now + expiry->pause_ms;
    if (!is_refused)
        failover_next(&run->session.failover, run->cli);
    return EXIT_OK;
}

static int replace_secrets(struct run *run)
{
    struct secrets fresh = {0};
    enum refresh result = read_replacements(run, &fresh);
    if (result == REFRESH_DONE) {
        run_wait_for_iam(run, &fresh);
        secrets_adopt_missing(&fresh, &run->current);
        retire_current(run, &fresh);
        failover_refresh(&run->session.failover, run->cli);
        return EXIT_OK;
    }
    discard_secrets(run, &fresh);
    return retry_or_give_up(run, result == REFRESH_REFUSED);
}

static int replace_own_token(struct run *run)
{
    run->cli->status = 200; /* clear the last status, so that a local error is not taken for an outage */
    if (session_replace_token(run->cli, &run->session) != EXIT_OK)
        return retry_or_give_up(run, !failover_may_help(run->cli));
    run->expiry = (struct expiry){0};
    watch_disconnect(&run->watch);
    return EXIT_OK;
}

/*
 * Whether the lease is that of a token which only `coffer run` needs, so that it can be replaced without disturbing the
 * program. The exception is the user's own token with -on-expiry=ignore: replacing it takes a new "coffer login", so it
 * is left to expire.
 */
static bool can_replace_quietly(const struct run *run, const struct lease *lease)
{
    return lease == &run->session.lease && !run_program_needs_token(run) &&
           (run->session.method != NULL || run->settings->on_expiry.action != ACTION_IGNORE);
}

static int begin_expiry(struct run *run, struct lease *lease)
{
    if (can_replace_quietly(run, lease)) {
        run->expiry = (struct expiry){.name = lease->name, .at_ms = lease->expires_ms, .is_own_token = true};
        return EXIT_OK;
    }
    if (run->settings->on_expiry.action == ACTION_STOP)
        return cli_refuse("coffer run: %s can be renewed no further; stopping the program\n\n"
                          "Hint: with -on-expiry=restart, it starts again with new secrets.",
                          lease->name);
    const struct secret *secret = secrets_find(&run->current, lease->name);
    bool is_routine = secret != NULL && secret->is_certificate && reaction_replaces(run->settings->on_expiry);
    cli_mistake("coffer run: %s %s", lease->name,
                is_routine ? "is due for a new certificate" : "can be renewed no further");
    if (run->settings->on_expiry.action == ACTION_IGNORE)
        *lease = (struct lease){0};
    else
        run->expiry = (struct expiry){.name = lease->name, .at_ms = lease->expires_ms};
    return EXIT_OK;
}

/* ---- Changes ---- */

/* Whether the program would get anything new. Rewriting the same values, or an unused field, does not count. */
static bool is_different(const struct run *run, const struct environment *environment)
{
    return !json_equal(environment->files, run->given.files) ||
           (run->settings->on_change.action != ACTION_SIGNAL &&
            !json_equal(environment->variables, run->given.variables));
}

/*
 * Postpones a change while a secret is denied, because the restart or signal would hand the program that secret's old
 * value again. No event announces that a policy allows the secret again, so it is reread periodically.
 */
static int put_off_change(struct run *run, const struct secret *denied)
{
    cli_mistake("coffer run: the program gets no changes while %s is denied", denied->source);
    run->watch.is_stale = run->watch.n_streams > 0;
    run->change_ms = lease_now_ms() + RETRY_MAX_MS;
    return EXIT_OK;
}

static int apply_change(struct run *run)
{
    struct environment environment;
    const struct secret *denied = secrets_first_denied(&run->current);
    int code = run_build_environment(run, &run->current, &environment);
    if (code != EXIT_OK || !is_different(run, &environment))
        return code;
    return denied != NULL && reaction_replaces(run->settings->on_change)
               ? put_off_change(run, denied)
               : apply_reaction(run, run->settings->on_change, &environment);
}

static void take_values(struct run *run, struct secrets *fresh)
{
    struct environment environment;
    secrets_swap_data(&run->current, fresh);
    if (run->change_ms == LEASE_NEVER && run->hand_over_ms == LEASE_NEVER &&
        run_build_environment(run, &run->current, &environment) == EXIT_OK && is_different(run, &environment))
        run->change_ms = splayed_time_ms(run, INT64_MAX);
}

/* Rereads the watched secrets, which excludes credentials with a lease. Returns false during an outage. */
static bool look_for_changes(struct run *run, secret_test *is_watched)
{
    struct secrets fresh = {0};
    bool was_denied = secrets_first_denied(&run->current) != NULL;
    bool is_read = run_refresh(run, is_watched, &fresh) != REFRESH_OUTAGE;
    if (was_denied && secrets_first_denied(&run->current) == NULL && run->change_ms != LEASE_NEVER)
        run->change_ms = splayed_time_ms(run, INT64_MAX); /* the change had been postponed */
    if (!is_read)
        failover_next(&run->session.failover, run->cli);
    if (fresh.first != NULL)
        take_values(run, &fresh);
    secrets_close(&fresh);
    return is_read;
}

/* ---- While the program runs ---- */

static void check_token(struct run *run)
{
    if (run->session.lease.name != NULL && lease_token_is_invalid(run->cli))
        lease_start(&run->session.lease, lease_now_ms() - 1000, 1, false); /* revoked: as if it had just expired */
}

/*
 * Polls for revoked leases. Lease events would need extra policy rules, whereas the `default` policy allows a lookup.
 */
static void poll_leases(struct run *run)
{
    for (struct secret *secret = run->current.first; secret != NULL; secret = secret->next)
        lease_poll(run->cli, &run->session.failover, &secret->lease);
    if (option_flag(run->cli, "pass-token"))
        check_token(run);
}

static void poll_server(struct run *run)
{
    if (!run_may_poll(run)) /* check again: the token may have been replaced by one with limited uses */
        return;
    if (reaction_replaces(run->settings->on_expiry) || option_is_set(run->cli, "poll"))
        poll_leases(run);
    run->cli->status = 200;
    if (run->settings->on_change.action != ACTION_IGNORE && look_for_changes(run, watch_needs_polling) &&
        run->cli->status == 403)
        check_token(run);
}

static int maintain_expiry(struct run *run)
{
    struct lease *lease = earliest_lease(run, lease_ends_ms);
    int code = EXIT_OK;
    if (run->expiry.name == NULL && lease_ends_ms(lease) <= lease_now_ms())
        code = begin_expiry(run, lease);
    if (run->expiry.name == NULL || run->expiry.retry_ms > lease_now_ms() || child_is_terminating(&run->child))
        return code;
    run->expiry.is_overdue = lease_now_ms() >= run->expiry.at_ms;
    if (run->expiry.is_overdue)
        session_forget_refusal(&run->session); /* one more login, before the program is stopped */
    return run->expiry.is_own_token ? replace_own_token(run) : replace_secrets(run);
}

/*
 * Returns whether the reaction scheduled for *due_ms should run now. While the program is shutting down, the reaction
 * is postponed, and still runs if the program survives.
 */
static bool take_turn(struct run *run, int64_t *due_ms)
{
    child_wait(&run->child, 0);
    if (*due_ms > lease_now_ms() || !child_is_running(&run->child))
        return false;
    *due_ms = child_is_terminating(&run->child) ? lease_now_ms() + RETRY_MIN_MS : LEASE_NEVER;
    return *due_ms == LEASE_NEVER;
}

static int maintain_run(void *arg)
{
    struct run *run = arg;
    run_renew_all(run);
    if (!watch_maintain(run->cli, &run->session.failover, &run->watch))
        check_token(run);
    if (run->poll_ms <= lease_now_ms()) {
        poll_server(run);
        run->poll_ms = lease_now_ms() + run->settings->poll_ms;
    }
    int code = maintain_expiry(run);
    if (code == EXIT_OK && take_turn(run, &run->hand_over_ms))
        code = hand_over(run);
    if (code == EXIT_OK && watch_take_turn(&run->watch) && !look_for_changes(run, watch_covers))
        run->watch.is_stale = true;
    return code == EXIT_OK && take_turn(run, &run->change_ms) ? apply_change(run) : code;
}

static int idle_ms(struct run *run)
{
    if (run->expiry.name != NULL)
        return RETRY_MIN_MS;
    int64_t lease_ms = lease_next_ms(earliest_lease(run, lease_next_ms));
    int64_t left_ms = MIN(MIN(lease_ms, run->poll_ms), MIN(run->hand_over_ms, run->change_ms)) - lease_now_ms();
    return (int)MAX(0, MIN(left_ms, WAIT_MAX_MS));
}

static int supervise_program(struct run *run)
{
    int code = EXIT_OK;
    while (code == EXIT_OK && child_is_running(&run->child)) {
        watch_wait(&run->watch, run->child.socket, idle_ms(run));
        child_wait(&run->child, 0);
        if (child_is_running(&run->child))
            code = cli_in_scratch_memory(run->cli, maintain_run, run);
    }
    return code;
}

static void finish_run(struct run *run)
{
    child_stop(&run->child);
    watch_disconnect(&run->watch);
    json_decref(run->given.variables);
    json_decref(run->given.files);
    files_remove(&run->files);
    discard_secrets(run, &run->retired);
    if (run->session.is_revocable)
        secrets_revoke_outliving(run->cli, &run->session.failover, &run->current);
    if (!session_log_out(run->cli, &run->session))
        secrets_revoke(run->cli, &run->session.failover, &run->current);
    secrets_close(&run->current);
    session_close(&run->session);
}

int supervisor_run(struct cli *cli, const struct run_settings *settings)
{
    struct run run = {.cli = cli,
                      .settings = settings,
                      .poll_ms = LEASE_NEVER,
                      .hand_over_ms = LEASE_NEVER,
                      .change_ms = LEASE_NEVER};
    int code = run_start(&run);
    if (code == EXIT_OK)
        code = supervise_program(&run);
    int interruption = child_pending_signal();
    finish_run(&run);
    if (interruption != 0)
        return W_EXITCODE(0, interruption);
    return code != EXIT_OK ? W_EXITCODE(code, 0) : run.child.status;
}
