/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/expiring.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/glob.h"
#include "base/str.h"
#include "base/text.h"
#include "cli/output/text.h"

#define UNKNOWN INT64_MAX

/* Credentials are recognized by a string member of the response, since an unwrapped response names no engine. */
static const struct kind {
    const char *type, *member;
    const char *time; /* the numeric member with the TTL or expiry time */
    bool is_ttl, may_lack_time, is_certificate;
    const char *path; /* a glob that the request must match too; or NULL */
} kinds[] = {
    {"aws_session", "security_token", "ttl", .is_ttl = true},
    {"certificate", "certificate", "expiration", .is_certificate = true},
    {"identity_token", "token", "ttl", .is_ttl = true},
    {"ssh_certificate", "signed_key", "expiration", .may_lack_time = true, .is_certificate = true},
    /* The application exchanges the code, in a request that does not name the person. */
    {"id_token", "code", "", .may_lack_time = true, .path = "identity/oidc/provider/*/authorize"},
};

void expiring_init(struct expiring *expiring)
{
    *expiring = (struct expiring){.rows = json_object(), .triggers = json_object()};
}

void expiring_close(struct expiring *expiring)
{
    json_decref(expiring->rows);
    json_decref(expiring->triggers);
}

/* ---- Revocations ---- */

static void add_trigger(const struct expiring *expiring, const char *trigger, json_t *state)
{
    if (*trigger == '\0')
        return;
    if (json_object_get(expiring->triggers, trigger) == NULL)
        json_object_set_new(expiring->triggers, trigger, json_array());
    json_array_append(json_object_get(expiring->triggers, trigger), state);
}

/*
 * Returns a new reference to a certificate's state. The log does not show whether one without a lease was stored, so
 * revoking its creator proves nothing.
 */
static json_t *watch_certificate(const struct expiring *expiring, struct log_entry *entry)
{
    json_t *state = json_object();
    add_trigger(expiring, log_entry_string(entry, entry->response_data, "serial_number"), state);
    if (*entry->lease_id != '\0')
        add_trigger(expiring, entry->entity_id, state);
    if (*entry->lease_id != '\0' && !json_span_is(entry->outlives_token, "true"))
        add_trigger(expiring, entry->token, state);
    return state;
}

/* Returns the serial number, token or entity ID that the request revokes, as logged; or "". */
static const char *trigger_of(struct log_entry *entry)
{
    const char *path = entry->local_path;
    if (strcmp(path, "auth/token/revoke-self") == 0)
        return entry->token;
    if (glob_fits("identity/entity/id/*/revoke", path)) {
        path += strlen("identity/entity/id/");
        return arena_strndup(&entry->arena, path, strcspn(path, "/"));
    }
    bool is_pki = strcmp(entry->mount_type, "pki") == 0 && log_span_member(entry->response_data, "state").len > 0;
    return is_pki ? log_entry_string(entry, entry->request_data, "serial_number") : "";
}

static void set_revoked(const json_t *states, bool is_revoked)
{
    for (size_t i = 0; i < json_array_size(states); i++)
        json_object_set(json_array_get(states, i), "revoked", json_boolean(is_revoked));
}

void expiring_note_revocation(const struct expiring *expiring, struct log_entry *entry)
{
    if (json_object_size(expiring->triggers) > 0)
        set_revoked(json_object_get(expiring->triggers, trigger_of(entry)), true);
}

void expiring_note_restore(const struct expiring *expiring)
{
    const char *trigger;
    json_t *states;
    json_object_foreach(expiring->triggers, trigger, states)
        set_revoked(states, false);
}

/* ---- Rows ---- */

/* Returns the expiry time of the credential, or 0 if the entry issued no credential of this kind. */
static int64_t expiry_ns(const struct log_entry *entry, const struct kind *kind)
{
    struct json_span value = log_span_member(entry->response_data, kind->member);
    if (value.len == 0 || value.text[0] != '"' || (kind->path != NULL && !glob_fits(kind->path, entry->local_path)))
        return 0;
    struct json_span time = log_span_member(entry->response_data, kind->time);
    struct json_walk walk = json_walk_of(time.text, time.len);
    int64_t seconds = json_walk_int(&walk);
    if (seconds <= 0)
        return kind->may_lack_time ? UNKNOWN : 0;
    return clock_later_ns(kind->is_ttl ? entry->time_ns : 0, seconds);
}

/* Returns a borrowed row. Besides the members of the report, it has the "states" of its certificates. */
static json_t *row_of(const struct expiring *expiring, struct log_entry *entry, const struct kind *kind)
{
    const char *key = arena_join(&entry->arena, entry->path, " ", kind->type, NULL);
    if (json_object_get(expiring->rows, key) == NULL)
        json_object_set_new(expiring->rows, key,
                            json_pack("{s:s, s:s, s:i, s:i, s:[], s:[]}", "path", entry->path, "type", kind->type,
                                      "count", 0, "expire_time", 0, "serial_numbers", "states"));
    return json_object_get(expiring->rows, key);
}

void expiring_add(const struct expiring *expiring, struct log_entry *entry, int64_t now_ns)
{
    for (const struct kind *kind = kinds; kind < kinds + sizeof kinds / sizeof *kinds; kind++) {
        int64_t until_ns = expiry_ns(entry, kind);
        if (until_ns <= now_ns)
            continue;
        json_t *row = row_of(expiring, entry, kind);
        const char *serial = log_entry_string(entry, entry->response_data, "serial_number");
        json_object_set_new(row, "count", json_integer(json_int(row, "count", 0) + 1));
        json_object_set_new(row, "expire_time", json_integer(MAX(until_ns, json_int(row, "expire_time", 0))));
        if (*serial != '\0' && !str_starts_with(serial, "hmac-"))
            json_array_append_new(json_list_at(row, "serial_numbers"), json_string(serial));
        if (kind->is_certificate)
            json_array_append_new(json_list_at(row, "states"), watch_certificate(expiring, entry));
    }
}

static json_t *report_row(json_t *counted)
{
    const json_t *states = json_list_at(counted, "states");
    json_t *row = json_copy(counted);
    json_int_t until_ns = json_int(row, "expire_time", 0), n_revoked = 0;
    for (size_t i = 0; i < json_array_size(states); i++)
        n_revoked += json_flag(json_array_get(states, i), "revoked", false);
    json_object_del(row, "states");
    json_object_set_new(row, "expire_time", until_ns != UNKNOWN ? text_time(until_ns) : json_null());
    if (n_revoked > 0)
        json_object_set_new(row, "revoked", json_integer(n_revoked));
    return row;
}

json_t *expiring_report(const struct expiring *expiring)
{
    const char **keys = text_keys(expiring->rows, NULL);
    json_t *list = json_array();
    for (const char **key = keys; *key != NULL; key++)
        json_array_append_new(list, report_row(json_object_get(expiring->rows, *key)));
    free(keys);
    return list;
}
