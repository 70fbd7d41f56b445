/* SPDX-License-Identifier: Apache-2.0 */
#include "import/run.h"

#include <string.h>

#include "base/format.h"
#include "base/json.h"
#include "base/log.h"
#include "core/context/core.h"
#include "core/records/mount/mount.h"
#include "core/engine/request.h"
#include "core/node/keys/seal_take_over.h"
#include "core/node/seal/seal.h"
#include "core/records/request/request_run.h"
#include "core/records/token/token.h"
#include "import/import_private.h"
#include "snapshot_store/snapshot_store.h"

/* ---- Whether this cluster is new ---- */

static int check_unused(struct request *req, void *arg)
{
    struct mount_table *table;
    (void)arg;
    int rc = mount_table_get(req, &table);
    if (rc != OK)
        return rc;
    const char *path = NULL;
    for (size_t i = 0; i < mount_table_count(table) && path == NULL; i++)
        if (!mount_is_protected(mount_table_at(table, i)->path))
            path = arena_strdup(&req->arena, mount_table_at(table, i)->path);
    mount_table_unref(table);
    if (path == NULL)
        return OK;
    return fail(
        req, ERR_INVALID,
        "this cluster is in use: there is a mount at %s. An import replaces all data, so it needs a new cluster, "
        "or to be forced",
        path);
}

/* ---- The caller's token ---- */

struct caller {
    const char *hash;
    json_t *record; /* the token's record if it is a root service token; otherwise NULL */
};

static int look_up_caller(struct request *req, void *arg)
{
    struct caller *caller = arg;
    struct token *token;
    int rc = caller->hash[0] != '\0' ? token_lookup_hash(req, caller->hash, &token) : ERR_DENIED;
    if (rc == OK && token->is_root && !token->is_batch)
        caller->record = json_deep_copy(token->record);
    return rc == ERR_DENIED ? OK : rc;
}

/*
 * Keeps the caller's root token. Otherwise the operator might have to generate a new one with the unseal keys just to
 * look at the imported data.
 */
static int keep_caller_token(struct import *import, struct core *core, uint64_t epoch, const char *hash)
{
    struct caller caller = {.hash = hash};
    struct request *req = beside_request(import->beside);
    int rc = request_run_internal(core, epoch, look_up_caller, &caller, import->err);
    if (rc == OK && caller.record != NULL) {
        json_object_del(caller.record, "parent");
        rc = token_write(req, hash, caller.record);
    }
    json_decref(caller.record);
    return rc;
}

/* ---- The steps ---- */

static int put_keys(struct import *import)
{
    const json_t *people = source_people(import->source);
    struct request *req = beside_request(import->beside);
    if (people == NULL) /* this cluster's own keys stay */
        return OK;
    int rc = seal_take_over(req, source_people_key(import->source), (int)json_int(people, "secret_shares", 1),
                            (int)json_int(people, "secret_threshold", 1));
    return rc == OK ? OK : err_set(import->err, rc, "the unseal keys cannot be taken over: %s", err_text(&req->err));
}

static int convert_all_records(struct import *import)
{
    static import_part *const parts[] = {
        import_find_version,
        import_mounts,
        import_policies,
        import_identity,
        import_templates,
        import_external_keys,
        import_engines,
        import_tokens,
        import_leases,
        import_mfa,
        import_system,
        import_lockouts,
        import_token_roles,
        import_rules,
        import_cluster,
        put_keys,
        NULL,
    };
    int rc = import_parts(import, parts);
    return rc == OK ? import_namespaces(import) : rc;
}

/* A dry run reports unaccepted restrictions, but does not fail because of them. */
static int check_accepted(struct import *import, const struct import_wish *options)
{
    int rc = import_report_accept(import->report, options->accepted, options->only_check ? NULL : import->err);
    return options->only_check ? OK : rc;
}

static json_t *finish_report(const struct import *import, const struct import_wish *options)
{
    bool has_keys = source_people(import->source) != NULL;
    bool has_audit = import->has_audit || json_object_size(core_options(import->core)->audit) > 0;
    json_t *report = import_report_json(import->report);
    json_object_set_new(report, "auditing_off", json_boolean(import->had_audit && !has_audit));
    json_object_set_new(report, "has_unseal_keys", json_boolean(has_keys));
    if (!options->only_check)
        log_warn("import", "the data of another server was imported and has replaced all data%s",
                 has_keys ? ". From now on, its unseal keys unseal this cluster" : "");
    return report;
}

static int stage_and_swap(struct import *import, struct core *core, uint64_t epoch, const struct import_wish *options)
{
    int rc = source_unlock(import->source, options->keys, import->err);
    if (rc == OK)
        rc = beside_begin(core, &import->beside, import->err);
    if (rc == OK)
        rc = convert_all_records(import);
    if (rc == OK)
        rc = check_accepted(import, options);
    if (rc == OK)
        rc = keep_caller_token(import, core, epoch, options->token);
    if (rc == OK && !options->only_check)
        rc = beside_swap(import->beside, epoch, import->err);
    beside_free(import->beside);
    return rc;
}

/* Any node may be the next leader, so all nodes must be able to read the format that the import writes. */
static int check_versions(struct core *core, struct err *err)
{
    if (cluster_format(core_cluster(core)) == format_newest())
        return OK;
    return err_set(err, ERR_INVALID, "a node of this cluster runs an older version: upgrade all nodes first");
}

int import_run(struct core *core, uint64_t epoch, const struct file_range *file, const struct import_wish *options,
               json_t **ret_report, struct err *err)
{
    struct import import = {.core = core,
                            .epoch = epoch,
                            .err = err,
                            .old_id = "",
                            .base = "",
                            .place = "",
                            .root = "",
                            .namespace_id = "",
                            .namespace_path = ""};
    int rc = check_versions(core, err);
    if (rc == OK && !options->force && !options->only_check)
        rc = request_run_internal(core, epoch, check_unused, NULL, err);
    if (rc == OK) /* room for the unpacked records and for the new state */
        rc = snapshot_check_room(core_options(core)->data_dir, 2 * file->size, err);
    if (rc == OK)
        rc = source_open(core, file, &import.source, err);
    if (rc != OK)
        return rc;
    import.report = import_report_new();
    import.cubbyholes = json_object();
    import.enrollments = json_object();
    import.namespace_keys = json_copy((json_t *)options->namespace_keys);
    rc = stage_and_swap(&import, core, epoch, options);
    if (rc != OK && err->code == OK) /* no message was set, but the failure must not look like success */
        rc = err_set(err, rc, "the data cannot be imported: %s", err_default_text(rc));
    if (rc == OK)
        *ret_report = finish_report(&import, options);
    json_decref(import.namespace_keys);
    json_decref(import.enrollments);
    json_decref(import.token_config);
    json_decref(import.plugin_trials);
    json_decref(import.cubbyholes);
    json_decref(import.mounts);
    import_report_free(import.report);
    source_close(import.source);
    return rc;
}
