/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/lease/revoke_command.h"

#include <sys/param.h>

#include "base/json.h"
#include "base/log.h"
#include "base/secret.h"
#include "core/engine/warning_header.h"
#include "core/records/lease/lease_remains.h"

#define SHOWN_MAX   5
#define SEE_FAILING "See: coffer lease list -state=failing"

struct revoke_command revoke_command_of(enum end_cause cause, bool is_forced)
{
    struct revoke_command command = {
        .cause = cause, .is_forced = is_forced, .alive = json_array(), .notes = json_array()};
    if (cause == END_REVOKED)
        random_base62(command.id, REVOKE_COMMAND_ID_LEN);
    return command;
}

void revoke_command_close(struct revoke_command *command)
{
    json_decref(command->alive);
    json_decref(command->notes);
    json_decref(command->failure);
}

/* ---- Collecting ---- */

static bool differ_only_in_time(const json_t *a, const json_t *b)
{
    static const char *const texts[] = {"what", "why", "remedy"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        if (!json_same(json_object_get(a, texts[i]), json_object_get(b, texts[i])))
            return false;
    return true;
}

void revoke_command_add_alive(struct revoke_command *command, const json_t *remains)
{
    json_t *known;
    size_t i;
    command->n_alive++;
    json_array_foreach(command->alive, i, known) {
        if (differ_only_in_time(known, remains)) {
            json_int_t until_s = MAX(json_int(known, "until", 0), json_int(remains, "until", 0));
            json_object_set_new(known, "until", json_integer(until_s));
            return;
        }
    }
    if (json_array_size(command->alive) < SHOWN_MAX)
        json_array_append_new(command->alive, json_deep_copy(remains));
}

void revoke_command_add_note(struct revoke_command *command, const char *text)
{
    if (text != NULL && json_array_size(command->notes) < SHOWN_MAX && !json_list_has(command->notes, text))
        json_array_append_new(command->notes, json_string(text));
}

/* ---- Warning ---- */

/* Describes a live credential. Its remedy is left out if the next credential has the same one. */
static const char *alive_text(struct arena *arena, const json_t *alive, size_t i)
{
    const json_t *remains = json_array_get(alive, i);
    const char *remedy = json_str(remains, "remedy", "");
    if (json_str_is(json_array_get(alive, i + 1), "remedy", remedy))
        remedy = "";
    return arena_join(arena, remains_sentence(arena, remains), *remedy != '\0' ? ". " : "", remedy, NULL);
}

/* Returns a new reference to an array of sentences. */
static json_t *what_is_left(struct arena *arena, const struct revoke_command *command)
{
    json_t *texts = json_array();
    for (size_t i = 0; i < json_array_size(command->alive); i++)
        json_array_append_new(texts, json_string(alive_text(arena, command->alive, i)));
    if (command->n_alive > 1)
        json_array_append_new(texts, json_sprintf("Credentials that may still work: %zu", command->n_alive));
    json_array_extend(texts, command->notes);
    return texts;
}

/* Warnings in the body would turn the 204 that clients check for into 200, so a client has to ask for them. */
static void warn(struct request *req, const char *text)
{
    if (request_prefers_body(req))
        reply_warn(req, "%s", text);
    else
        reply_warn_in_header(req, "%s", text);
}

/*
 * Whether an explicit revocation would end any of the live credentials. A spared credential has no "why"; a survivor
 * has one, and would survive again.
 */
static bool has_spared(const struct revoke_command *command)
{
    for (size_t i = 0; i < json_array_size(command->alive); i++)
        if (json_object_get(json_array_get(command->alive, i), "why") == NULL)
            return true;
    return false;
}

void revoke_command_warn(struct request *req, const struct revoke_command *command)
{
    json_t *texts = what_is_left(&req->arena, command);
    for (size_t i = 0; i < json_array_size(texts); i++)
        warn(req, json_string_value(json_array_get(texts, i)));
    json_decref(texts);
    if (command->cause == END_HANDED_BACK && has_spared(command))
        warn(req, "Its holder has only handed the lease back. To revoke it, send sync=true, as \"coffer lease revoke\" "
                  "does");
    if (command->cause == END_REVOKED && command->outlasts != 0)
        warn(req, outlasting_text(&req->arena, command->outlasts));
}

void revoke_command_log(const struct revoke_command *command, const char *subject)
{
    struct arena arena;
    arena_init(&arena);
    json_t *texts = what_is_left(&arena, command);
    for (size_t i = 0; i < json_array_size(texts); i++)
        log_warn("lease", "the leases of %s are gone, but: %s", subject, json_string_value(json_array_get(texts, i)));
    json_decref(texts);
    arena_close(&arena);
}

/* ---- Failing ---- */

static int fail_as_alive(struct request *req, const struct revoke_command *command, const char *failed)
{
    const json_t *remains = command->failure != NULL ? command->failure : json_array_get(command->alive, 0);
    bool is_retried = command->failure != NULL || json_flag(remains, "retried", false);
    size_t n = command->n_alive + (command->failure != NULL);
    const char *remedy = json_str(remains, "remedy", "");
    const char *count = n > 1 ? arena_printf(&req->arena, "Credentials that may still work: %zu. ", n) : "";
    req->error_advice = arena_join(&req->arena, remedy, *remedy != '\0' ? " " : "", count,
                                   is_retried ? "Coffer keeps trying. " : "", SEE_FAILING, NULL);
    return fail(req, ERR_UPSTREAM, "%s: %s", failed, remains_sentence(&req->arena, remains));
}

int revoke_command_reply(struct request *req, const struct revoke_command *command, int rc, const struct err *err,
                         const char *failed)
{
    if (command->failure != NULL && command->is_locked_out)
        return fail(req, ERR_UPSTREAM, "%s: the credential no longer works, and its clean-up is retried: %s", failed,
                    json_str(command->failure, "why", ""));
    if (command->failure == NULL && rc != OK)
        return fail(req, rc, "%s: %s", failed, err_text(err));
    if (command->failure != NULL || (command->cause == END_REVOKED && !command->is_forced && command->n_alive > 0))
        return fail_as_alive(req, command, failed);
    revoke_command_warn(req, command);
    return OK;
}
