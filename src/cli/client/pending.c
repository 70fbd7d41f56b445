/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/pending.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/duration.h"
#include "base/str.h"
#include "cli/client/api.h"
#include "cli/client/failover.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/output/printable.h"
#include "cli/prompt.h"
#include "http/http.h"

#define PAUSE_MIN_MS      250
#define PAUSE_MAX_MS      3000 /* each poll is audited */
#define LOOKUP_TIMEOUT_MS 5000
#define CLOCK_SKEW_MS     5000
#define TOKEN_GONE        "wrapping token is not valid or does not exist"

struct pending {
    const char *token, *accessor; /* of the wrapping token */
    const char *path, *needs;
    int64_t expires_ms; /* wall clock */
};

struct waiter {
    struct cli *cli;
    const struct pending *request;
    const char *own_token;
    struct failover failover;
    struct buf shown;        /* the latest line of progress */
    struct buf unwrap_error; /* of an unwrap that may have executed the request */
    int64_t executed_ms;     /* steady clock */
    bool is_over;
};

static volatile sig_atomic_t is_interrupted;

bool pending_waits(struct cli *cli)
{
    return option_flag(cli, "wait-for-approval") || prompt_is_attended(cli);
}

bool pending_is_allowed(struct cli *cli)
{
    enum hold_mode mode = cli->approval.mode;
    if (cli->approval.instructions.len > 0)
        return false; /* one pending request is all that a command leaves behind */
    return mode == HOLD_ALWAYS || (mode == HOLD_IF_ATTENDED && pending_waits(cli));
}

/* ---- Messages ---- */

const char *pending_progress(struct cli *cli, const json_t *approval)
{
    const char *text = "";
    const json_t *factor;
    size_t i;
    json_array_foreach(json_list_at(approval, "factors"), i, factor) {
        const json_t *names = json_list_at(factor, "approved_by");
        const char *by = json_array_size(names) > 0 ? cli_printf(cli, " (%s)", cli_join(cli, names, ", ")) : "";
        text = cli_printf(cli, "%s%s%zu of %s for %s%s", text, i > 0 ? "; " : "", json_array_size(names),
                          cli_int_text(cli, factor, "approvals"), json_str(factor, "name", ""), by);
    }
    return printable_line(cli, text);
}

/* The request is held in the namespace of the requester's token. Outside the root namespace, accessors have a dot. */
static const char *command_line(struct cli *cli, const struct pending *request, const char *command, const char *word)
{
    const char *namespace = option_text(cli, "namespace");
    bool has_namespace = namespace != NULL && *namespace != '\0' && strchr(request->accessor, '.') != NULL;
    const char *option = has_namespace ? cli_printf(cli, " -namespace=%s", namespace) : "";
    return cli_printf(cli, "\n\n    coffer %s%s %s\n", command, option, printable_line(cli, word));
}

/* Has no wrapping token, so that the requester can paste it into a chat. */
static const char *how_to_approve(struct cli *cli, const struct pending *request)
{
    int64_t left_s = MAX(request->expires_ms - clock_wall_ms() + 500, 0) / 1000;
    char left[40];
    duration_format_short(left_s < 600 ? left_s : (left_s + 30) / 60 * 60, left, sizeof left);
    return cli_printf(cli, "%s needs approval by %s. Approvers have %s to run:%s", printable_line(cli, request->path),
                      printable_line(cli, request->needs), left,
                      command_line(cli, request, "approval approve", request->accessor));
}

static int fail_as_held(struct cli *cli, const char *why)
{
    buf_clear(&cli->failure);
    buf_puts(&cli->failure, why);
    buf_clear(&cli->body);
    cli->status = STATUS_HELD;
    return ERR_UPSTREAM;
}

static int leave_pending(struct cli *cli, const struct pending *request, const char *why, const char *token_shown)
{
    buf_printf(&cli->approval.instructions,
               "\n%s\nOnce it is approved, this executes it. Keep the token to yourself:%s",
               how_to_approve(cli, request), command_line(cli, request, "unwrap", token_shown));
    buf_printf(&cli->approval.instructions, "\nTo withdraw it:%s",
               command_line(cli, request, "approval deny", request->accessor));
    return fail_as_held(cli, why);
}

static void show_progress(struct waiter *waiter, const char *line)
{
    if (strcmp(line, buf_str(&waiter->shown)) != 0)
        fprintf(stderr, "%s\n", line);
    buf_clear(&waiter->shown);
    buf_puts(&waiter->shown, line);
}

static const char *why_refused(struct cli *cli, const json_t *approval)
{
    const json_t *denial = json_map_at(approval, "denial");
    const char *name = json_str(denial, "person_name", ""), *reason = json_str(denial, "reason", "");
    if (denial == NULL)
        return "the requester's token has ended, or has lost access to the path";
    return printable_line(cli, cli_printf(cli, "%s has denied the request%s%s", *name != '\0' ? name : "an operator",
                                          *reason != '\0' ? ": " : "", reason));
}

/* The server no longer knows the wrapping token. */
static const char *why_gone(struct waiter *waiter)
{
    if (waiter->unwrap_error.len > 0)
        return cli_printf(waiter->cli, "%s\n\nThe approval is used up, and the request may have been executed.",
                          buf_str(&waiter->unwrap_error));
    if (clock_wall_ms() > waiter->request->expires_ms - CLOCK_SKEW_MS)
        return "the request has expired before it was approved";
    return "the request was cancelled, or has been executed by another command";
}

/* ---- One poll ---- */

/* The wrapping token is the only credential, so waiting spends no use of the requester's token. Consumes `body`. */
static int send_with_token(struct cli *cli, const char *token, const char *path, json_t *body, int64_t timeout_ms)
{
    json_t *options = cli->options;
    cli->options = json_copy(options);
    api_set_token(cli, token);
    api_set_timeout(cli, timeout_ms);
    int rc = api_fetch(cli, "PUT", path, NULL, body);
    json_decref(cli->options);
    cli->options = options;
    return rc;
}

static int look_up(struct cli *cli, const char *token, const json_t **ret_approval)
{
    int rc = send_with_token(cli, token, "sys/wrapping/lookup", json_object(), LOOKUP_TIMEOUT_MS);
    json_t *reply = rc == OK ? cli_keep(cli, json_read(cli->body.data, cli->body.len)) : NULL;
    *ret_approval = json_map_at(json_map_at(reply, "data"), "approval");
    return rc;
}

/* Preserves the status, body and failure of the previous call. */
static bool is_token_gone(struct cli *cli, const char *token)
{
    const struct buf body = cli->body, failure = cli->failure;
    long status = cli->status;
    const json_t *unused;
    cli->body = cli->failure = (struct buf)BUF_INIT;
    bool is_gone = look_up(cli, token, &unused) != OK && api_rejected_with(cli, TOKEN_GONE);
    buf_close(&cli->body);
    buf_close(&cli->failure);
    cli->body = body;
    cli->failure = failure;
    cli->status = status;
    return is_gone;
}

/* A denial by policy comes before the approval is spent, and the lookup would replace the header that explains it. */
void pending_explain_failure(struct cli *cli, const char *wrapping_token)
{
    bool is_explained = cli->status == 403 && http_last_header(cli->http, "X-Coffer-Denial") != NULL;
    if (cli->status < 400 || is_explained || api_rejected_with(cli, TOKEN_GONE) ||
        api_rejected_with(cli, API_NEEDS_FURTHER_APPROVAL))
        return;
    if (is_token_gone(cli, wrapping_token))
        buf_puts(&cli->failure, "\n\nThe wrapping token is used up. A request that was held needs a new approval.");
}

/* The server executes a request at most once, so it is safe to try again after an unclear outcome. */
static int execute_request(struct waiter *waiter)
{
    struct cli *cli = waiter->cli;
    json_t *body = json_pack("{s:s*}", "recipient_token", *waiter->own_token != '\0' ? waiter->own_token : NULL);
    waiter->executed_ms = clock_steady_ms();
    int rc = send_with_token(cli, waiter->request->token, "sys/wrapping/unwrap", body, 0);
    if (rc != OK && failover_may_help(cli)) {
        buf_clear(&waiter->unwrap_error);
        buf_puts(&waiter->unwrap_error, buf_str(&cli->failure));
        return rc;
    }
    waiter->is_over = !api_rejected_with(cli, API_NEEDS_FURTHER_APPROVAL);
    if (rc != OK)
        pending_explain_failure(cli, waiter->request->token);
    if (cli->status == 403)
        cli->status = STATUS_HELD;
    return rc;
}

static int check_request(struct waiter *waiter)
{
    struct cli *cli = waiter->cli;
    const json_t *approval;
    int rc = look_up(cli, waiter->request->token, &approval);
    if (rc != OK) {
        waiter->is_over = !failover_may_help(cli) || clock_wall_ms() > waiter->request->expires_ms;
        return cli->status == 400 ? fail_as_held(cli, why_gone(waiter)) : rc;
    }
    show_progress(waiter, cli_printf(cli, "Approvals: %s", pending_progress(cli, approval)));
    if (json_flag(approval, "approved", false))
        return execute_request(waiter);
    waiter->is_over = !json_str_is(approval, "state", "pending");
    return waiter->is_over ? fail_as_held(cli, why_refused(cli, approval)) : OK;
}

static int poll_once(void *arg)
{
    struct waiter *waiter = arg;
    int rc = check_request(waiter);
    if (rc == OK || waiter->is_over || !failover_may_help(waiter->cli))
        return rc;
    if (waiter->unwrap_error.len == 0)
        show_progress(waiter, "The server is unavailable. Still waiting.");
    failover_next(&waiter->failover, waiter->cli);
    return rc;
}

/* ---- Waiting ---- */

static void note_interrupt(int signal_number)
{
    (void)signal_number;
    is_interrupted = true;
}

/* Returns whether to go on waiting. */
static bool pause_between_polls(struct cli *cli, int64_t waited_ms)
{
    if (!is_interrupted)
        usleep((useconds_t)MIN(MAX(waited_ms / 10, PAUSE_MIN_MS), PAUSE_MAX_MS) * 1000);
    return !is_interrupted && (cli->approval.keep_waiting == NULL || cli->approval.keep_waiting(cli->approval.arg));
}

static int poll_until_over(struct waiter *waiter, int64_t began_ms)
{
    struct cli *cli = waiter->cli;
    do {
        int rc = cli_in_scratch_memory(cli, poll_once, waiter);
        if (waiter->is_over) {
            fputc('\n', stderr);
            return rc;
        }
    } while (pause_between_polls(cli, clock_steady_ms() - began_ms));
    fputc('\n', stderr);
    if (waiter->unwrap_error.len > 0)
        return leave_pending(cli, waiter->request, "interrupted; the request may have been executed",
                             waiter->request->token);
    return leave_pending(cli, waiter->request, "interrupted; the request is still pending", waiter->request->token);
}

/* The first Ctrl-C lets a running call finish, since its response may be the secret. The second ends the process. */
static int poll_interruptibly(struct waiter *waiter)
{
    struct sigaction before, during = {.sa_handler = note_interrupt, .sa_flags = (int)SA_RESETHAND};
    int64_t began_ms = waiter->executed_ms = clock_steady_ms();
    is_interrupted = false;
    sigaction(SIGINT, &during, &before);
    fflush(stdout);
    fprintf(stderr, "%s\nWaiting. To collect the response later instead, press Ctrl-C.\n",
            how_to_approve(waiter->cli, waiter->request));
    int rc = poll_until_over(waiter, began_ms);
    sigaction(SIGINT, &before, NULL);
    waiter->cli->approval.waited_ms += waiter->executed_ms - began_ms;
    return rc;
}

/* The server has stored -wrap-ttl with the request, and applies it at the execution. */
static int wait_for_approval(struct cli *cli, const struct pending *request)
{
    json_t *wrap_ttl = json_incref(json_object_get(cli->options, "wrap-ttl"));
    struct waiter waiter = {.cli = cli, .request = request, .own_token = cli_printf(cli, "%s", api_token(cli))};
    enum hold_mode mode = cli->approval.mode;
    cli->approval.mode = HOLD_NEVER;
    api_stop_wrapping(cli);
    failover_init(&waiter.failover, cli);
    int rc = poll_interruptibly(&waiter);
    json_object_set_new(cli->options, "wrap-ttl", wrap_ttl);
    cli->approval.mode = mode;
    buf_close(&waiter.shown);
    buf_close(&waiter.unwrap_error);
    return rc;
}

int pending_resume(struct cli *cli, const char *wrapping_token)
{
    const json_t *approval;
    int rc = look_up(cli, wrapping_token, &approval);
    if (rc != OK)
        return rc;
    if (approval == NULL) /* OpenBao does not report the state of a request */
        return fail_as_held(cli, API_NEEDS_FURTHER_APPROVAL);
    const struct pending request = {.token = wrapping_token,
                                    .accessor = json_str(approval, "accessor", ""),
                                    .path = json_str(approval, "request_path", ""),
                                    .needs = json_str(approval, "needs", ""),
                                    .expires_ms = clock_parse_rfc3339(json_str(approval, "expire_time", "")) / 1000000};
    return wait_for_approval(cli, &request);
}

/* ---- Recognizing a held request ---- */

/*
 * Prints the response if the script has asked for a form that has the wrapping token, and returns whether it did. The
 * token then stays out of standard error, which often goes to a log.
 */
static bool print_for_script(struct cli *cli, json_t *reply)
{
    const char *field = output_wanted_field(cli);
    if (field != NULL)
        return strcmp(field, "wrapping_token") == 0 &&
               output_field(cli, json_object_get(json_map_at(reply, "wrap_info"), "token"), field, "secret") == EXIT_OK;
    return (cli->format == FORMAT_JSON || cli->format == FORMAT_YAML) && output_value(cli, reply) == EXIT_OK;
}

/* Leaves out the one that only says that the request is held. */
static void print_further_warnings(struct cli *cli, const json_t *reply)
{
    const json_t *warnings = json_list_at(reply, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const char *warning = cli_text(json_array_get(warnings, i));
        if (!json_str_is(json_map_at(reply, "wrap_info"), "held_warning", warning))
            fprintf(stderr, "Warning: %s\n\n", printable_line(cli, warning));
    }
}

int pending_resolve(struct cli *cli)
{
    static const char key[] = "\"needs_approval\"";
    if (cli->body.len == 0 || memmem(cli->body.data, cli->body.len, key, strlen(key)) == NULL)
        return OK; /* most responses need not be parsed twice */
    json_t *reply = cli_keep(cli, json_read(cli->body.data, cli->body.len));
    const json_t *info = json_map_at(reply, "wrap_info");
    if (json_object_get(info, "needs_approval") == NULL)
        return OK;
    const struct pending request = {.token = json_str(info, "token", ""),
                                    .accessor = json_str(info, "accessor", ""),
                                    .path = json_str(info, "creation_path", ""),
                                    .needs = json_str(info, "needs_approval", ""),
                                    .expires_ms = clock_wall_ms() + MIN(json_int(info, "ttl", 0), INT32_MAX) * 1000};
    print_further_warnings(cli, reply);
    if (pending_waits(cli))
        return wait_for_approval(cli, &request);
    return leave_pending(cli, &request, "the request is held for approval, and has not been executed",
                         print_for_script(cli, reply) ? "WRAPPING_TOKEN" : request.token);
}
