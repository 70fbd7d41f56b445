/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/supervisor.h"

#include <sys/param.h>
#include <sys/wait.h>

#include "base/job.h"
#include "cli/client/api.h"
#include "cli/options.h"
#include "cli/run/child.h"
#include "cli/run/files.h"
#include "cli/run/session.h"
#include "cli/run/watch.h"

#define WAIT_MAX_MS  5000 /* a timeout does not count the time in which the machine was suspended */
#define RETRY_MIN_MS 500
#define RETRY_MAX_MS 30000

/* From the moment that a credential must be replaced until it has been. */
struct expiry {
    const char *name; /* NULL: there is none */
    int64_t at_ms;
    int64_t retry_ms, pause_ms;
    bool is_own_token; /* only the watch needs it, so the program is left alone */
};

struct run {
    struct cli *cli;
    const struct run_settings *settings;
    struct session session;
    struct secrets current;
    struct secrets retired; /* after a signal, the program may use them for a moment longer */
    struct files files;
    struct child child;
    struct expiry expiry;
    struct watch watch;
    struct environment given; /* what the program has; these references are the run's */
};

/* ---- Renewing ---- */

static void renew_secrets(struct run *run, struct secrets *secrets)
{
    for (struct secret *secret = secrets->first; secret != NULL; secret = secret->next)
        lease_maintain(run->cli, &run->session.failover, &secret->lease);
}

static void renew_all(struct run *run)
{
    lease_maintain(run->cli, &run->session.failover, &run->session.lease);
    renew_secrets(run, &run->current);
}

/* Of the token and the current secrets, the lease for which `time` is earliest. */
static struct lease *earliest(struct run *run, int64_t (*time)(const struct lease *))
{
    struct lease *first = &run->session.lease;
    for (struct secret *secret = run->current.first; secret != NULL; secret = secret->next) {
        if (time(&secret->lease) < time(first))
            first = &secret->lease;
    }
    return first;
}

static void discard(struct run *run, struct secrets *secrets)
{
    secrets_revoke(run->cli, &run->session.failover, secrets);
    secrets_close(secrets);
}

/* ---- Reading ---- */

static int read_all(struct run *run, struct secrets *secrets)
{
    const json_t *sources = run->settings->manifest.sources;
    int code = EXIT_OK;
    for (size_t i = 0; i < json_array_size(sources) && code == EXIT_OK && !child_pending_signal(); i++)
        code = secrets_read(run->cli, secrets, cli_text(json_array_get(sources, i)));
    return code;
}

static void wait_for_iam(struct run *run, struct secrets *fresh)
{
    int64_t wait_ms = 0;
    for (const struct secret *secret = fresh->first; secret != NULL; secret = secret->next) {
        if (secret_is_new_iam_user(secret))
            wait_ms = MAX(wait_ms, secret_iam_wait_ms(run->cli, secret->lease.ttl_s));
    }
    if (wait_ms >= 1000)
        cli_mistake("coffer run: waiting %llds until AWS accepts the new key (-iam-wait)", (long long)wait_ms / 1000);
    for (int64_t end = lease_now_ms() + wait_ms; lease_now_ms() < end && !child_pending_signal();) {
        child_wait(&run->child, (int)MIN(wait_ms, RETRY_MIN_MS));
        renew_all(run);
        renew_secrets(run, fresh);
    }
}

/* ---- Starting ---- */

static const char *find_leased_variable(const struct run *run)
{
    const struct manifest *manifest = &run->settings->manifest;
    for (const struct secret *secret = run->current.first; secret != NULL; secret = secret->next) {
        if (secret->lease.id != NULL && manifest_puts_in_variable(manifest, secret->source))
            return secret->source;
    }
    return option_flag(run->cli, "pass-token") && run->session.lease.ttl_s != 0 ? "the token" : NULL;
}

static int check_signal_suffices(const struct run *run)
{
    const char *name = run->settings->on_expiry.action == ACTION_SIGNAL ? find_leased_variable(run) : NULL;
    if (name == NULL)
        return EXIT_OK;
    return cli_mistake("coffer run: %s expires, and a signal cannot change a variable. Pass it with -file, or use "
                       "-on-expiry=restart.",
                       name);
}

static int check_signal_suffices_for_changes(const struct run *run)
{
    for (const struct secret *secret = run->current.first; secret != NULL; secret = secret->next) {
        if (watch_covers(secret) && manifest_puts_in_variable(&run->settings->manifest, secret->source))
            return cli_mistake("coffer run: %s is passed in a variable, which a signal cannot change. Pass it with "
                               "-file, or use -on-change=restart.",
                               secret->source);
    }
    return EXIT_OK;
}

static int start_watching(struct run *run)
{
    enum action action = run->settings->on_change.action;
    int code = action == ACTION_SIGNAL ? check_signal_suffices_for_changes(run) : EXIT_OK;
    return code != EXIT_OK || action == ACTION_IGNORE ? code : watch_start(run->cli, &run->watch, &run->current);
}

static void remember(json_t **given, json_t *values)
{
    json_decref(*given);
    *given = json_copy(values);
}

static int write_files(struct run *run, struct environment *environment)
{
    remember(&run->given.files, environment->files);
    return files_write(run->cli, &run->files, environment);
}

static int launch(struct run *run, struct environment *environment)
{
    struct err err = {0};
    remember(&run->given.variables, environment->variables);
    int code = write_files(run, environment);
    if (code != EXIT_OK || child_pending_signal())
        return code;
    struct launch launch = {
        .argv = run->cli->argv,
        .envp = environment_as_array(run->cli, environment),
        .files_dir = run->files.dir,
        .kill_timeout_ms = run->settings->kill_timeout_ms,
        .reload_signals = {run->settings->on_expiry.signal_number, run->settings->on_change.signal_number},
    };
    api_close(run->cli); /* or the program would inherit the connections */
    watch_disconnect(&run->watch);
    return child_start(&run->child, &launch, &err) == OK ? EXIT_OK : cli_mistake("coffer run: %s", err_text(&err));
}

static bool program_needs_token(const struct run *run)
{
    return secrets_have_lease(&run->current) || option_flag(run->cli, "pass-token");
}

/* Otherwise the token has done its job, and the server is not called again. */
static void keep_token_if_needed(struct run *run)
{
    if (program_needs_token(run) || run->settings->on_change.action != ACTION_IGNORE)
        session_keep_alive(run->cli, &run->session);
    else
        session_log_out(run->cli, &run->session);
}

static int start(struct run *run)
{
    struct environment environment;
    int code = read_all(run, &run->current);
    if (code == EXIT_OK && option_flag(run->cli, "output-policy") && run->settings->on_change.action != ACTION_IGNORE)
        watch_print_policy(run->cli, &run->current);
    if (code != EXIT_OK || run->cli->is_dry_run || child_pending_signal())
        return code;
    keep_token_if_needed(run);
    code = check_signal_suffices(run);
    if (code == EXIT_OK)
        code = environment_build(run->cli, &run->settings->manifest, &run->current, &environment);
    if (code == EXIT_OK)
        code = start_watching(run);
    if (code != EXIT_OK)
        return code;
    wait_for_iam(run, &run->current);
    return launch(run, &environment);
}

/* ---- Replacing ---- */

static int read_replacements(struct run *run, struct secrets *fresh, struct environment *ret_environment)
{
    int code = EXIT_OK;
    run->cli->status = 200; /* an error before the first call is no outage */
    if (lease_ends_ms(&run->session.lease) <= lease_now_ms() || lease_token_is_invalid(run->cli))
        code = session_replace_token(run->cli, &run->session);
    if (code == EXIT_OK)
        code = read_all(run, fresh);
    if (code == EXIT_OK && child_pending_signal())
        code = EXIT_LOCAL;
    return code != EXIT_OK ? code : environment_build(run->cli, &run->settings->manifest, fresh, ret_environment);
}

static int restart(struct run *run, struct environment *environment)
{
    cli_mistake("coffer run: restarting the program with new secrets");
    child_stop(&run->child);
    int code = child_is_terminating() ? EXIT_OK : launch(run, environment);
    discard(run, &run->retired);
    return code;
}

static int react(struct run *run, struct reaction reaction, struct environment *environment)
{
    child_wait(&run->child, 0);
    if (!child_is_running(&run->child) || child_is_terminating())
        return EXIT_OK;
    if (reaction.action == ACTION_RESTART)
        return restart(run, environment);
    int code = write_files(run, environment);
    if (code == EXIT_OK)
        child_signal(&run->child, reaction.signal_number);
    return code;
}

static int hand_over(struct run *run, struct secrets *fresh, struct environment *environment)
{
    discard(run, &run->retired);
    run->retired = run->current;
    run->current = *fresh;
    run->expiry = (struct expiry){0};
    return react(run, run->settings->on_expiry, environment);
}

/* An outage of the server must not become one of the program. A refusal ends it, so that somebody notices. */
static int retry_or_give_up(struct run *run, bool is_refused)
{
    struct expiry *expiry = &run->expiry;
    int64_t now = lease_now_ms();
    if (is_refused && now >= expiry->at_ms)
        return cli_refuse("coffer run: %s has expired and cannot be replaced; stopping the program", expiry->name);
    expiry->pause_ms = backoff_next_ms(RETRY_MIN_MS, RETRY_MAX_MS, expiry->pause_ms);
    expiry->retry_ms = now < expiry->at_ms ? MIN(now + expiry->pause_ms, expiry->at_ms) : now + expiry->pause_ms;
    if (!is_refused)
        failover_next(&run->session.failover, run->cli);
    return EXIT_OK;
}

static int replace(struct run *run)
{
    struct secrets fresh = {0};
    struct environment environment;
    if (read_replacements(run, &fresh, &environment) == EXIT_OK) {
        wait_for_iam(run, &fresh);
        return hand_over(run, &fresh, &environment);
    }
    bool is_refused = !failover_may_help(run->cli);
    discard(run, &fresh);
    return retry_or_give_up(run, is_refused);
}

static int replace_own_token(struct run *run)
{
    run->cli->status = 200; /* an error before the first call is no outage */
    if (session_replace_token(run->cli, &run->session) != EXIT_OK)
        return retry_or_give_up(run, !failover_may_help(run->cli));
    run->expiry = (struct expiry){0};
    watch_disconnect(&run->watch);
    return EXIT_OK;
}

/* The user's own token cannot be replaced without the user, so -on-expiry=ignore lets it end. */
static bool can_replace_quietly(const struct run *run)
{
    return run->settings->on_change.action != ACTION_IGNORE && !program_needs_token(run) &&
           (run->session.method != NULL || run->settings->on_expiry.action != ACTION_IGNORE);
}

static int begin_expiry(struct run *run, struct lease *lease)
{
    if (can_replace_quietly(run)) {
        run->expiry = (struct expiry){.name = lease->name, .at_ms = lease->expires_ms, .is_own_token = true};
        return EXIT_OK;
    }
    if (run->settings->on_expiry.action == ACTION_STOP)
        return cli_refuse("coffer run: %s can be renewed no further; stopping the program\n\n"
                          "Hint: with -on-expiry=restart, it starts again with new secrets.",
                          lease->name);
    cli_mistake("coffer run: %s can be renewed no further", lease->name);
    if (run->settings->on_expiry.action == ACTION_IGNORE)
        *lease = (struct lease){0};
    else
        run->expiry = (struct expiry){.name = lease->name, .at_ms = lease->expires_ms};
    return EXIT_OK;
}

/* ---- Changes ---- */

/* A secret that is gone, or that the token may no longer read, keeps its value. Returns false in an outage. */
static bool read_watched(struct run *run, struct secrets *fresh)
{
    for (const struct secret *secret = run->current.first; secret != NULL; secret = secret->next) {
        if (!watch_covers(secret) || secrets_read(run->cli, fresh, secret->source) == EXIT_OK)
            continue;
        if (failover_may_help(run->cli))
            return false;
        cli_mistake("coffer run: the program keeps the old value of %s", secret->source);
    }
    return true;
}

/* A write of the same values, or of a field that the program does not get, changes nothing. */
static int react_if_different(struct run *run, struct environment *environment)
{
    struct reaction reaction = run->settings->on_change;
    if (json_equal(environment->files, run->given.files) &&
        (reaction.action == ACTION_SIGNAL || json_equal(environment->variables, run->given.variables)))
        return EXIT_OK;
    if (reaction.action == ACTION_STOP)
        return cli_refuse("coffer run: a secret has changed; stopping the program");
    return react(run, reaction, environment);
}

/* Credentials with a lease stay as they are. */
static int look_for_changes(struct run *run)
{
    struct secrets fresh = {0};
    struct environment environment;
    int code = EXIT_OK;
    if (!read_watched(run, &fresh)) {
        run->watch.is_stale = true;
        failover_next(&run->session.failover, run->cli);
    }
    secrets_swap_data(&run->current, &fresh);
    if (environment_build(run->cli, &run->settings->manifest, &run->current, &environment) == EXIT_OK) {
        code = react_if_different(run, &environment);
    } else {
        cli_mistake("coffer run: the program keeps its old secrets");
        secrets_swap_data(&run->current, &fresh);
    }
    secrets_close(&fresh);
    return code;
}

/* ---- While the program runs ---- */

static void maintain_watch(struct run *run)
{
    struct session *session = &run->session;
    if (!watch_maintain(run->cli, &session->failover, &run->watch) && session->lease.name != NULL &&
        lease_token_is_invalid(run->cli))
        lease_start(&session->lease, lease_now_ms() - 1000, 1, false); /* it was revoked: as if it had just expired */
}

static int maintain(void *arg)
{
    struct run *run = arg;
    renew_all(run);
    maintain_watch(run);
    struct lease *lease = earliest(run, lease_ends_ms);
    int code = EXIT_OK;
    if (run->expiry.name == NULL && lease_ends_ms(lease) <= lease_now_ms())
        code = begin_expiry(run, lease);
    if (run->expiry.name != NULL && run->expiry.retry_ms <= lease_now_ms() && !child_is_terminating())
        code = run->expiry.is_own_token ? replace_own_token(run) : replace(run);
    if (code == EXIT_OK && watch_take_turn(&run->watch))
        code = look_for_changes(run);
    return code;
}

static int idle_ms(struct run *run)
{
    if (run->expiry.name != NULL)
        return RETRY_MIN_MS;
    int64_t left_ms = lease_next_ms(earliest(run, lease_next_ms)) - lease_now_ms();
    return (int)MAX(0, MIN(left_ms, WAIT_MAX_MS));
}

static int supervise(struct run *run)
{
    int code = EXIT_OK;
    while (code == EXIT_OK && child_is_running(&run->child)) {
        watch_wait(&run->watch, run->child.socket, idle_ms(run));
        child_wait(&run->child, 0);
        if (child_is_running(&run->child))
            code = cli_in_scratch_memory(run->cli, maintain, run);
    }
    return code;
}

static void finish(struct run *run)
{
    child_stop(&run->child);
    watch_disconnect(&run->watch);
    json_decref(run->given.variables);
    json_decref(run->given.files);
    files_remove(&run->files);
    discard(run, &run->retired);
    if (!session_log_out(run->cli, &run->session))
        secrets_revoke(run->cli, &run->session.failover, &run->current);
    secrets_close(&run->current);
    session_close(&run->session);
}

int supervisor_run(struct cli *cli, const struct run_settings *settings)
{
    struct run run = {.cli = cli, .settings = settings};
    int code = session_open(cli, &run.session);
    child_catch_signals();
    if (code == EXIT_OK && !cli->is_dry_run)
        code = start(&run);
    if (code == EXIT_OK)
        code = supervise(&run);
    int interruption = child_pending_signal();
    finish(&run);
    if (interruption != 0)
        return W_EXITCODE(0, interruption);
    return code != EXIT_OK ? W_EXITCODE(code, 0) : run.child.status;
}
