/* SPDX-License-Identifier: Apache-2.0 */
#include "core/context/metrics.h"
#include "core/records/plugin/catalog.h"

#include <string.h>

#include "base/json.h"
#include "core/engine/internal.h"
#include "core/engine/plugin_lookup.h"
#include "storage/txn/txn.h"

#define DIR "/core/plugin-catalog/"

static const char *path_of(struct request *req, enum plugin_type type, const char *name)
{
    return arena_join(&req->arena, DIR, plugin_type_names[type], "/", name, NULL);
}

static int store_failed(struct request *req, int rc)
{
    return fail(req, rc, "cannot access the catalog of plugins: %s", err_default_text(rc));
}

/* ---- Reading. The state may come from a snapshot that anybody has made. ---- */

/* The dynamic linker's variables would run other code than what has the checksum. */
static json_t *strings_of(const json_t *list, bool is_env)
{
    json_t *strings = json_array();
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        if (text != NULL && !(is_env && strncmp(text, "LD_", 3) == 0))
            json_array_append_new(strings, json_string(text));
    }
    return strings;
}

json_t *catalog_record(enum plugin_type type, const char *name, const json_t *entry)
{
    return must_have(json_pack("{s:s, s:s, s:s, s:s, s:s, s:o, s:o}", "type", plugin_type_names[type], "name", name,
                               "version", json_str(entry, "version", ""), "command", json_str(entry, "command", ""),
                               "sha256", json_str(entry, "sha256", ""), "args",
                               strings_of(json_list_at(entry, "args"), false), "env",
                               strings_of(json_list_at(entry, "env"), true)));
}

/* A new reference to an array, which is empty for a name that no entry can have. */
static int read_versions(struct request *req, enum plugin_type type, const char *name, json_t **ret_versions)
{
    json_t *stored = NULL;
    int rc = txn_get(req->txn, path_of(req, type, name), &stored);
    if (rc != OK && rc != ERR_NOTFOUND && rc != ERR_INVALID)
        return store_failed(req, rc);
    json_t *versions = json_list_at(stored, "versions");
    *ret_versions = versions != NULL ? json_incref(versions) : json_array();
    json_decref(stored);
    return OK;
}

static bool is_declared(enum plugin_type type, const char *name, const char *version)
{
    struct plugin_spec spec;
    return plugin_choose(plugin_declared(), type, name, version, &spec) && strcmp(spec.version, version) == 0;
}

static int add_registered(struct request *req, enum plugin_type type, const char *name, json_t *records)
{
    json_t *versions = NULL;
    int rc = read_versions(req, type, name, &versions);
    for (size_t i = 0; i < json_array_size(versions); i++) {
        const json_t *entry = json_array_get(versions, i);
        if (!is_declared(type, name, json_str(entry, "version", "")))
            json_array_append_new(records, catalog_record(type, name, entry));
    }
    json_decref(versions);
    return rc;
}

static int add_all_registered(struct request *req, enum plugin_type type, json_t *records)
{
    json_t *names = NULL;
    int rc = txn_list(req->txn, path_of(req, type, ""), NULL, 0, &names);
    if (rc != OK)
        return store_failed(req, rc);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++)
        rc = add_registered(req, type, json_string_value(json_array_get(names, i)), records);
    json_decref(names);
    return rc;
}

static void add_declared(enum plugin_type type, const char *name, json_t *records)
{
    const json_t *declared = plugin_declared();
    for (size_t i = 0; i < json_array_size(declared); i++) {
        struct plugin_spec spec = plugin_spec_of(json_array_get(declared, i));
        if (spec.type == type && (name == NULL || strcmp(spec.name, name) == 0))
            json_array_append(records, spec.record);
    }
}

int catalog_list(struct request *req, enum plugin_type type, const char *name, json_t **ret_records)
{
    json_t *records = json_array();
    int rc = OK;
    add_declared(type, name, records);
    if (type != PLUGIN_KMS) /* a seal is needed before the catalog can be read */
        rc = name != NULL ? add_registered(req, type, name, records) : add_all_registered(req, type, records);
    if (rc == OK)
        *ret_records = records;
    else
        json_decref(records);
    return rc;
}

/* ---- Writing ---- */

/* Removes the entry of that version, and adds `entry` unless it is NULL. */
static int replace(struct request *req, struct plugin_spec spec, json_t *entry)
{
    const char *path = path_of(req, spec.type, spec.name);
    json_t *versions = NULL;
    int rc = read_versions(req, spec.type, spec.name, &versions);
    if (rc != OK)
        return rc;
    for (size_t i = json_array_size(versions); i-- > 0;)
        if (strcmp(json_str(json_array_get(versions, i), "version", ""), spec.version) == 0)
            json_array_remove(versions, i);
    if (entry != NULL)
        json_array_append(versions, entry);
    json_t *stored = json_pack("{s:o}", "versions", versions);
    rc = json_array_size(versions) > 0 ? txn_put(req->txn, path, stored) : txn_delete(req->txn, path);
    json_decref(stored);
    return rc == OK ? OK : store_failed(req, rc);
}

int catalog_put(struct request *req, struct plugin_spec spec)
{
    return replace(req, spec, spec.record);
}

int catalog_delete(struct request *req, struct plugin_spec spec)
{
    return replace(req, spec, NULL);
}

/* ---- For engines ---- */

int plugin_lookup(struct request *req, enum plugin_type type, const char *name, const char *version,
                  struct plugin_spec *ret_spec)
{
    json_t *records = NULL;
    int rc = catalog_list(req, type, name, &records);
    if (rc != OK)
        return rc;
    request_own(req, records);
    return plugin_choose(records, type, name, version, ret_spec) ? OK : ERR_NOTFOUND;
}

struct plugin_user plugin_user_of(struct request *req, struct plugin_spec spec)
{
    return (struct plugin_user){.spec = spec,
                                .key = req->mount->uuid,
                                .namespace_id = request_namespace_id(req),
                                .host = namespace_host_access(req),
                                .epoch = req->epoch};
}

void plugin_count_unanswered(const struct request *req)
{
    metric_count(&core_metrics(req->core)->plugin_unanswered);
}
