/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/exposure.h"

#include <stdio.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/glob.h"
#include "base/text.h"
#include "cli/audit/copies.h"
#include "cli/audit/expiring.h"
#include "cli/audit/independent.h"
#include "cli/audit/used_paths.h"
#include "cli/audit/values.h"
#include "cli/output/text.h"

#define UNWRAP   "sys/wrapping/unwrap"
#define SNAPSHOT "sys/storage/raft/snapshot"

struct exposed_secret {
    json_t *seen;     /* set of exposed values, as logged */
    json_t *current;  /* the newest known fields, or NULL */
    json_t *username; /* of a static role, as logged; or NULL */
    int64_t version, last_seen_ns, key_generation;
    bool awaits_values;   /* the read was wrapped; the next plain read reveals the exposed values */
    bool is_incomparable; /* the exposed values are unknown, or were hashed with another key */
    bool may_be_outdated; /* `current` came from an explicit version, or can change without a request */
    bool is_kv, is_deleted;
};

struct exposure {
    json_t *index; /* name → position in secrets */
    struct buf secrets;
    struct copies copies;
    struct independent independent;
    struct expiring expiring;
    json_t *paths;    /* see used_paths.h */
    json_t *db_names; /* path of a static role → its db_name, as logged */
    char key_id[32];
    int64_t key_generation; /* counts the changes of the HMAC key */
};

/* Outside of kv, these fields hold credentials. Patterns cover plugins too. */
static const struct {
    const char *mount_type, *name;
    bool only_if_written; /* responses return this field without the password */
} credential_fields[] = {
    {"*", "*password", false},    {"*", "*secret", false},   {"*", "*secret*_key", false},
    {"*", "*private_key", false}, {"*", "*tls*_key", false}, {"*", "*api_key", false},
    {"*", "*_jwt", false},        {"*", "bindpass", false},  {"*", "credentials", false},
    {"*", "pem_bundle", false},   {"*", "secret_id", false}, {"*", "connection_ur*", true},
    {"totp", "key", false},       {"totp", "url", false},    {"*identity", "url", false},
    {"transit", "backup", true},
};

static struct exposed_secret *secret_at(const struct exposure *exposure, size_t i)
{
    return (struct exposed_secret *)(void *)exposure->secrets.data + i;
}

struct exposure *exposure_new(void)
{
    struct exposure *exposure = must_have(calloc(1, sizeof *exposure));
    exposure->index = json_object();
    independent_init(&exposure->independent);
    copies_init(&exposure->copies);
    expiring_init(&exposure->expiring);
    exposure->paths = json_object();
    exposure->db_names = json_object();
    return exposure;
}

void exposure_free(struct exposure *exposure)
{
    if (exposure == NULL)
        return;
    for (size_t i = 0; i < exposure->secrets.len / sizeof(struct exposed_secret); i++) {
        json_decref(secret_at(exposure, i)->seen);
        json_decref(secret_at(exposure, i)->current);
        json_decref(secret_at(exposure, i)->username);
    }
    buf_close(&exposure->secrets);
    json_decref(exposure->index);
    independent_close(&exposure->independent);
    copies_close(&exposure->copies);
    expiring_close(&exposure->expiring);
    json_decref(exposure->paths);
    json_decref(exposure->db_names);
    free(exposure);
}

static struct exposed_secret *find_exposed(const struct exposure *exposure, const char *name)
{
    int64_t i = json_int(exposure->index, name, -1);
    return i >= 0 ? secret_at(exposure, (size_t)i) : NULL;
}

static struct exposed_secret *mark_exposed(struct exposure *exposure, const char *name, int64_t time_ns)
{
    struct exposed_secret *secret = find_exposed(exposure, name);
    if (secret == NULL) {
        struct exposed_secret added = {.seen = json_object(), .key_generation = exposure->key_generation};
        size_t i = exposure->secrets.len / sizeof added;
        json_object_set_new_nocheck(exposure->index, name, json_integer((json_int_t)i));
        buf_put(&exposure->secrets, &added, sizeof added);
        secret = secret_at(exposure, i);
    }
    secret->last_seen_ns = time_ns;
    return secret;
}

static void add_seen_values(const struct exposure *exposure, const struct exposed_secret *secret, json_t *fields)
{
    values_add(secret->seen, fields);
    values_add(exposure->copies.seen, fields);
}

static void set_current(const struct exposure *exposure, struct exposed_secret *secret, json_t *fields, bool is_patch)
{
    secret->is_incomparable |= secret->key_generation != exposure->key_generation;
    if (is_patch && secret->current != NULL) {
        json_object_update_recursive(secret->current, fields); /* a removed field stays as null, which is no value */
        return;
    }
    json_decref(secret->current);
    secret->current = json_incref(fields);
}

/* ---- kv ---- */

static void add_wrapped_read(struct exposed_secret *secret, bool is_latest)
{
    secret->is_incomparable |= !is_latest;
    secret->awaits_values = true;
}

static void add_values(struct exposure *exposure, struct exposed_secret *secret, const struct kv_access *access,
                       bool is_latest, bool is_exposed)
{
    json_t *fields = log_span_parse(access->fields);
    bool shows_wrapped = secret->awaits_values && is_latest && access->action == KV_READ;
    if (is_exposed || shows_wrapped)
        add_seen_values(exposure, secret, fields);
    secret->is_incomparable |= !json_is_object(fields) || (secret->awaits_values && access->action != KV_READ);
    secret->awaits_values &= !is_latest;
    if (access->version == 0 || access->version > secret->version ||
        (is_latest && (access->version == secret->version || secret->is_deleted))) {
        set_current(exposure, secret, fields, access->action == KV_PATCH);
        secret->version = access->version;
        secret->may_be_outdated = !is_latest;
        secret->is_deleted = false;
    }
    json_decref(fields);
}

void exposure_move(struct exposure *exposure, const struct move *move)
{
    struct exposed_secret *moved = find_exposed(exposure, move->from), *replaced = find_exposed(exposure, move->to);
    if (moved != NULL && replaced != NULL)
        json_object_update(moved->seen, replaced->seen);
    if (moved != NULL)
        moved->version = 0; /* another mount may restart the version numbers */
    move_apply(move, exposure->index);
    copies_move(&exposure->copies, move);
}

/*
 * A snapshot restore can bring back any earlier value. The request entry counts too, because the response may never
 * reach the log.
 */
static void note_restore(const struct exposure *exposure, const struct log_entry *entry)
{
    if (*entry->error != '\0' || strcmp(entry->operation, "update") != 0 ||
        (strcmp(entry->path, SNAPSHOT) != 0 && strcmp(entry->path, SNAPSHOT "-force") != 0))
        return;
    expiring_note_restore(&exposure->expiring);
    for (size_t i = 0; i < exposure->secrets.len / sizeof(struct exposed_secret); i++) {
        struct exposed_secret *secret = secret_at(exposure, i);
        secret->version = 0;
        secret->may_be_outdated = true;
        secret->is_deleted = false;
    }
}

static void add_kv(struct exposure *exposure, const struct log_entry *entry, const struct kv_access *access,
                   bool is_exposed)
{
    struct exposed_secret *secret = is_exposed && access->action != KV_DELETE
                                        ? mark_exposed(exposure, access->name, entry->time_ns)
                                        : find_exposed(exposure, access->name);
    if (secret == NULL)
        return;
    bool is_latest = kv_access_is_latest(entry, access);
    secret->is_kv = true;
    if (access->action == KV_DELETE)
        secret->is_deleted = true;
    else if (access->fields.len > 0)
        add_values(exposure, secret, access, is_latest, is_exposed);
    else if (is_exposed && access->action == KV_READ)
        add_wrapped_read(secret, is_latest);
}

/* ---- Other engines ---- */

static bool is_credential(const char *mount_type, const char *name, bool is_written)
{
    for (size_t i = 0; i < sizeof credential_fields / sizeof *credential_fields; i++)
        if (glob_fits(credential_fields[i].name, name) && glob_fits(credential_fields[i].mount_type, mount_type))
            return is_written || !credential_fields[i].only_if_written;
    return false;
}

/* Whether the value is a list from the system or identity engine, such as capabilities or search results. */
static bool is_own_listing(const struct log_entry *entry, struct json_span value)
{
    return value.len > 0 && value.text[0] == '[' &&
           (glob_fits("*system", entry->mount_type) || glob_fits("*identity", entry->mount_type));
}

static void add_credentials(struct log_entry *entry, bool is_written, json_t *fields)
{
    struct json_span data = is_written ? entry->request_data : entry->response_data, key;
    struct json_walk walk = json_walk_of(data.text, data.len);
    json_walk_take(&walk, '{');
    while (json_walk_member(&walk, &key)) {
        struct json_span value = json_walk_value(&walk);
        const char *name = arena_strndup(&entry->arena, key.text, key.len);
        if (is_credential(entry->mount_type, name, is_written) && (is_written || !is_own_listing(entry, value)) &&
            strcmp(name, "last_password") != 0) /* it was rotated */
            json_object_set_new(fields, name, log_span_parse(value));
    }
}

/* Whether the response contains secrets that the log does not show field by field. */
static bool is_opaque(const struct log_entry *entry)
{
    if (strcmp(entry->mount_type, "transit") == 0)
        return strstr(entry->path, "/export/") != NULL || strstr(entry->path, "/backup/") != NULL;
    return strcmp(entry->local_path, UNWRAP) == 0 ||
           (*entry->wrapping_token != '\0' && *entry->wrapped_accessor == '\0');
}

/*
 * Records a response for which is_opaque() is true. An unwrapped response does not name the secret it came from, so its
 * values are recorded, and that secret is later reported as a copy.
 */
static void add_opaque(struct exposure *exposure, const struct log_entry *entry)
{
    struct exposed_secret *secret = mark_exposed(exposure, entry->path, entry->time_ns);
    struct json_span versioned = log_span_member(entry->response_data, "data");
    secret->is_incomparable = true;
    if (strcmp(entry->local_path, UNWRAP) != 0)
        return;
    json_t *values = log_span_parse(versioned.len > 0 ? versioned : entry->response_data);
    add_seen_values(exposure, secret, values);
    json_decref(values);
}

/*
 * Call it when a static role may have switched to another account. If the exposed password was still current, marks the
 * secret as incomparable: later passwords belong to the new account, so they do not prove a rotation.
 */
static void abandon_account(struct exposed_secret *secret)
{
    json_t *unchanged = values_find(secret->seen, secret->current);
    secret->is_incomparable |= json_array_size(unchanged) > 0;
    json_decref(unchanged);
}

static void note_username(struct exposed_secret *secret, const struct log_entry *entry)
{
    json_t *username = log_span_parse(log_span_member(entry->response_data, "username"));
    if (secret->username != NULL && !json_equal(secret->username, username))
        abandon_account(secret);
    json_decref(secret->username);
    secret->username = username;
}

/* Returns whether the request may have given the static role another connection. */
static bool note_db_name(const struct exposure *exposure, struct log_entry *entry)
{
    const char *db_name = log_entry_string(entry, entry->request_data, "db_name");
    if (*db_name == '\0' || strcmp(db_name, json_str(exposure->db_names, entry->path, "")) == 0)
        return false;
    json_object_set_new(exposure->db_names, entry->path, json_string(db_name));
    return true;
}

static void note_role_change(const struct exposure *exposure, struct log_entry *entry)
{
    const char *role = strstr(entry->path, "/static-role");
    if (role == NULL || (strcmp(entry->operation, "delete") != 0 && !note_db_name(exposure, entry)))
        return;
    const char *mount = arena_strndup(&entry->arena, entry->path, (size_t)(role - entry->path));
    struct exposed_secret *secret =
        find_exposed(exposure, arena_join(&entry->arena, mount, "/static-cred", role + strlen("/static-role"), NULL));
    if (secret != NULL)
        abandon_account(secret);
}

/*
 * Handles engines other than kv. Leased credentials are skipped, because they are revoked rather than rotated. An entry
 * that does not match the search is used only if it reads a static role's credentials, which shows their current value.
 */
static void add_other(struct exposure *exposure, struct log_entry *entry, bool is_exposed)
{
    bool is_login = *entry->new_token != '\0' || *entry->wrapped_accessor != '\0';
    bool is_plain_lease = *entry->lease_id != '\0' && *entry->wrapping_token == '\0';
    if (is_login || is_plain_lease || (!is_exposed && strstr(entry->path, "/static-cred") == NULL))
        return;
    json_t *fields = json_object();
    add_credentials(entry, true, fields);
    add_credentials(entry, false, fields);
    struct exposed_secret *secret = NULL;
    if (is_exposed && is_opaque(entry))
        add_opaque(exposure, entry);
    else if (json_object_size(fields) > 0)
        secret = is_exposed ? mark_exposed(exposure, entry->path, entry->time_ns) : find_exposed(exposure, entry->path);
    if (secret != NULL) {
        note_username(secret, entry);
        if (is_exposed)
            add_seen_values(exposure, secret, fields);
        set_current(exposure, secret, fields, true);
        secret->may_be_outdated = true;
    }
    json_decref(fields);
}

static void note_key(struct exposure *exposure, const struct log_entry *entry)
{
    const char *key_id = entry->sequence.key_id;
    exposure->key_generation += log_entry_is_device_test(entry);
    if (*key_id == '\0' || strcmp(key_id, exposure->key_id) == 0)
        return;
    exposure->key_generation += *exposure->key_id != '\0';
    snprintf(exposure->key_id, sizeof exposure->key_id, "%s", key_id);
}

void exposure_add(struct exposure *exposure, struct log_entry *entry, const struct kv_access *access, bool is_exposed)
{
    note_key(exposure, entry);
    note_restore(exposure, entry);
    independent_add(&exposure->independent, entry, is_exposed);
    bool has_values = access->action == KV_READ || access->action == KV_WRITE || access->action == KV_PATCH;
    if (is_exposed && !has_values && log_entry_is_response(entry))
        used_paths_add(exposure->paths, entry);
    if (access->action != KV_NONE && access->action != KV_MOVE) {
        copies_add(&exposure->copies, entry, access);
        add_kv(exposure, entry, access, is_exposed);
    } else if (access->name == NULL && log_entry_succeeded(entry) && !log_entry_starts_execution(entry)) {
        note_role_change(exposure, entry);
        add_other(exposure, entry, is_exposed);
        expiring_note_revocation(&exposure->expiring, entry);
        if (is_exposed)
            expiring_add(&exposure->expiring, entry, clock_wall_ns());
    }
}

/* ---- The report ---- */

/*
 * Returns NULL if the secret was provably rotated: a static role has a new password, which the server has set in the
 * target system.
 */
static const char *state_of(const struct exposed_secret *secret, bool keeps_value)
{
    if (!secret->is_kv && !keeps_value && !secret->is_incomparable)
        return NULL;
    if (secret->is_deleted)
        return "deleted";
    if (secret->is_incomparable || secret->may_be_outdated)
        return "unknown";
    return keeps_value || secret->awaits_values ? "current" : "changed";
}

static json_t *report_secrets(const struct exposure *exposure)
{
    const char **names = text_keys(exposure->index, NULL);
    json_t *rows = json_array();
    for (const char **name = names; *name != NULL; name++) {
        const struct exposed_secret *secret = secret_at(exposure, (size_t)json_int(exposure->index, *name, 0));
        json_t *fields = values_find(secret->awaits_values ? NULL : secret->seen, secret->current);
        const char *state = state_of(secret, json_array_size(fields) > 0);
        if (state != NULL)
            json_array_append_new(rows, json_pack("{s:s, s:s, s:O, s:o}", "path", *name, "state", state, "fields",
                                                  fields, "last_seen", text_time(secret->last_seen_ns)));
        json_decref(fields);
    }
    free(names);
    return rows;
}

json_t *exposure_report(const struct exposure *exposure, const char *namespace)
{
    json_t *copies = copies_report(&exposure->copies, namespace, exposure->index);
    return json_pack("{s:o, s:o, s:o, s:o, s:O, s:o}", "secrets", report_secrets(exposure), "copies", copies,
                     "copied_values", copies_by_value(&exposure->copies, copies), "unexpired",
                     expiring_report(&exposure->expiring), "independent", exposure->independent.rows, "paths",
                     used_paths_report(exposure->paths));
}
