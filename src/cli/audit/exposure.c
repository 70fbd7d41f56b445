/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/exposure.h"

#include <stdio.h>

#include "base/buf.h"
#include "base/text.h"
#include "cli/output/text.h"

struct exposed_secret {
    json_t *seen;    /* a set of values, as logged */
    json_t *current; /* its newest known fields; or NULL */
    int64_t version, last_seen_ns, key_generation;
    bool awaits_values;   /* it was read wrapped; the next read shows what was in it */
    bool is_incomparable; /* what was seen is unknown, or was hashed with another key */
    bool may_be_outdated; /* `current` is an explicit version, or changes without a request */
    bool is_deleted;
};

struct exposure {
    json_t *index; /* name → position in secrets */
    struct buf secrets;
    char key_id[32];
    int64_t key_generation; /* counts the changes of the HMAC key */
};

/* Outside of kv, these fields hold credentials. */
static const char *const credential_fields[] = {
    "bindpass",    "client_secret", "credentials", "oidc_client_secret",  "password",           "pem_bundle",
    "private_key", "secret_id",     "secret_key",  "service_account_jwt", "token_reviewer_jwt",
};

static struct exposed_secret *secret_at(const struct exposure *exposure, size_t i)
{
    return (struct exposed_secret *)(void *)exposure->secrets.data + i;
}

struct exposure *exposure_new(void)
{
    struct exposure *exposure = must_have(calloc(1, sizeof *exposure));
    exposure->index = json_object();
    return exposure;
}

void exposure_free(struct exposure *exposure)
{
    if (exposure == NULL)
        return;
    for (size_t i = 0; i < exposure->secrets.len / sizeof(struct exposed_secret); i++) {
        json_decref(secret_at(exposure, i)->seen);
        json_decref(secret_at(exposure, i)->current);
    }
    buf_close(&exposure->secrets);
    json_decref(exposure->index);
    free(exposure);
}

static struct exposed_secret *find(const struct exposure *exposure, const char *name)
{
    int64_t i = json_int(exposure->index, name, -1);
    return i >= 0 ? secret_at(exposure, (size_t)i) : NULL;
}

static struct exposed_secret *expose(struct exposure *exposure, const char *name, int64_t time_ns)
{
    struct exposed_secret *secret = find(exposure, name);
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

/* Whether the set had any string or number of the value. With `adds`, it has all of them afterwards. */
static bool look_up(json_t *set, json_t *value, bool adds)
{
    bool is_found = false;
    const char *name;
    json_t *item;
    size_t i;
    json_object_foreach(value, name, item) is_found |= look_up(set, item, adds);
    json_array_foreach(value, i, item) is_found |= look_up(set, item, adds);
    if (!json_is_string(value) && !json_is_number(value))
        return is_found;
    char *text = json_format(value);
    is_found = json_object_get(set, text) != NULL;
    if (adds)
        json_object_set_new_nocheck(set, text, json_true());
    json_text_free(text);
    return is_found;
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
        look_up(secret->seen, fields, true);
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

static void add_move(struct exposure *exposure, const struct kv_access *access)
{
    struct exposed_secret *moved = find(exposure, access->name), *replaced = find(exposure, access->destination);
    if (moved == NULL || moved == replaced)
        return;
    if (replaced != NULL)
        json_object_update(moved->seen, replaced->seen);
    moved->version = 0; /* another mount may count anew */
    json_object_set_nocheck(exposure->index, access->destination, json_object_get(exposure->index, access->name));
    json_object_del(exposure->index, access->name);
}

static void add_kv(struct exposure *exposure, const struct log_entry *entry, const struct kv_access *access,
                   bool is_exposed)
{
    struct exposed_secret *secret = is_exposed && access->action != KV_DELETE
                                        ? expose(exposure, access->name, entry->time_ns)
                                        : find(exposure, access->name);
    if (secret == NULL)
        return;
    bool is_latest = access->action != KV_READ || log_span_member(entry->request_data, "version").len == 0;
    if (access->action == KV_DELETE)
        secret->is_deleted = true;
    else if (access->fields.len > 0)
        add_values(exposure, secret, access, is_latest, is_exposed);
    else if (is_exposed && access->action == KV_READ)
        add_wrapped_read(secret, is_latest);
}

/* ---- Other engines ---- */

static json_t *credentials_in(const struct log_entry *entry)
{
    json_t *fields = json_object();
    for (size_t i = 0; i < sizeof credential_fields / sizeof *credential_fields; i++) {
        struct json_span value = log_span_member(entry->response_data, credential_fields[i]);
        if (value.len == 0)
            value = log_span_member(entry->request_data, credential_fields[i]);
        if (value.len > 0)
            json_object_set_new(fields, credential_fields[i], log_span_parse(value));
    }
    return fields;
}

/* Whether it hands out secrets that the log does not show field by field. */
static bool is_opaque(const struct log_entry *entry)
{
    if (strcmp(entry->mount_type, "transit") == 0)
        return strstr(entry->path, "/export/") != NULL || strstr(entry->path, "/backup/") != NULL;
    return strcmp(entry->local_path, "sys/wrapping/unwrap") == 0 ||
           (*entry->wrapping_token != '\0' && *entry->wrapped_accessor == '\0');
}

/* What has a lease is revoked, not rotated. Only for a static role does a later response replace an earlier one. */
static void add_other(struct exposure *exposure, const struct log_entry *entry, bool is_exposed)
{
    bool is_login = *entry->new_token != '\0' || *entry->wrapped_accessor != '\0';
    if (is_login || *entry->lease_id != '\0' || (!is_exposed && strstr(entry->path, "/static-cred") == NULL))
        return;
    json_t *fields = credentials_in(entry);
    struct exposed_secret *secret = NULL;
    if (is_exposed && is_opaque(entry))
        expose(exposure, entry->path, entry->time_ns)->is_incomparable = true;
    else if (json_object_size(fields) > 0)
        secret = is_exposed ? expose(exposure, entry->path, entry->time_ns) : find(exposure, entry->path);
    if (secret != NULL) {
        look_up(secret->seen, fields, is_exposed);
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

void exposure_add(struct exposure *exposure, const struct log_entry *entry, const struct kv_access *access,
                  bool is_exposed)
{
    note_key(exposure, entry);
    if (access->action == KV_MOVE)
        add_move(exposure, access);
    else if (access->action != KV_NONE)
        add_kv(exposure, entry, access, is_exposed);
    else if (access->name == NULL && log_entry_succeeded(entry))
        add_other(exposure, entry, is_exposed);
}

/* ---- The report ---- */

static json_t *unchanged_fields(const struct exposed_secret *secret)
{
    json_t *names = json_array(), *value;
    const char *name;
    json_object_foreach(secret->current, name, value)
    {
        if (secret->awaits_values || look_up(secret->seen, value, false))
            json_array_append_new(names, json_string_nocheck(name));
    }
    return names;
}

static const char *state_of(const struct exposed_secret *secret)
{
    if (secret->is_deleted)
        return "deleted";
    return secret->is_incomparable || secret->may_be_outdated ? "unknown" : "current";
}

json_t *exposure_report(const struct exposure *exposure)
{
    const char **names = text_keys(exposure->index, NULL);
    json_t *rows = json_array();
    for (const char **name = names; *name != NULL; name++) {
        const struct exposed_secret *secret = secret_at(exposure, (size_t)json_int(exposure->index, *name, 0));
        json_t *fields = unchanged_fields(secret);
        if (json_array_size(fields) > 0 || secret->is_incomparable || secret->awaits_values)
            json_array_append_new(rows, json_pack("{s:s, s:s, s:O, s:o}", "path", *name, "state", state_of(secret),
                                                  "fields", fields, "last_seen", text_time(secret->last_seen_ns)));
        json_decref(fields);
    }
    free(names);
    return rows;
}
