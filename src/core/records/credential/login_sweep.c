/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/credential/login_sweep.h"

#include <string.h>
#include <strings.h>

#include "base/failpoint.h"
#include "base/json.h"
#include "base/log.h"
#include "base/secret.h"
#include "core/records/credential/credential.h"
#include "core/records/expiry/quarantine_record.h"
#include "core/records/lease/lease.h"
#include "core/records/namespace/namespace.h"
#include "core/records/request/request_run.h"
#include "core/records/token/login_stamp.h"
#include "core/records/token/token_private.h"
#include "storage/txn/leaves.h"

#define QUEUE          "logins" /* a separate worker queue, so that sweeps do not delay token removal */
#define TOKENS_AT_ONCE 128
#define NAMES_AT_ONCE  1000

int login_sweep_begin(struct request *req, const char *dir, const char *name, json_t *entities)
{
    char random[25];
    int64_t when_s;
    int rc = expiry_outside_quarantine(req, request_time_s(req), &when_s);
    if (rc != OK)
        return rc;
    random_base62(random, sizeof random - 1);
    json_t *entry = json_pack("{s:s, s:s, s:s, s:O}", "mount", QUEUE, "dir", dir, "name", name, "entities", entities);
    quarantine_exempt(req, entry);
    return expiry_file_entry(req, when_s, LOGIN_SWEEP_KIND,
                             arena_join(&req->arena, random, namespace_suffix(req), NULL), entry);
}

/* Listing and revoking are separate transactions; otherwise any new login would cause a conflict. */
struct sweep {
    const struct due *due;
    json_t *entry;
    json_t *dirs;    /* of the tokens, one for each spelling of the name */
    const char *dir; /* the one that is being swept */
    json_t *after;   /* the last hash that is done there; or NULL */
    json_t *hashes;  /* the next page */
    json_t *leases;  /* the IDs on the next page of the search for those of batch logins */
    json_t *cursor;  /* of that search; or NULL */
};

/* ---- Stored tokens ---- */

static int find_dirs(struct request *req, void *arg)
{
    struct sweep *sweep = arg;
    int rc = txn_get(req->txn, sweep->due->entry, &sweep->entry);
    if (rc != OK)
        return rc;
    const char *logins = arena_join(&req->arena, CREDENTIAL_TOKEN_DIR, json_str(sweep->entry, "dir", ""), NULL);
    const char *wanted = arena_join(&req->arena, json_str(sweep->entry, "name", ""), "/", NULL);
    struct txn_iterator it = {req->txn, logins, .page = NAMES_AT_ONCE};
    while (txn_next(&it))
        if (strcasecmp(it.name, wanted) == 0)
            json_array_append_new(sweep->dirs, json_sprintf("%s%s", logins, it.name));
    return txn_iterator_close(&it);
}

static int list_page(struct request *req, void *arg)
{
    struct sweep *sweep = arg;
    json_decref(sweep->hashes);
    sweep->hashes = NULL;
    return txn_list_next(req->txn, sweep->dir, json_string_value(sweep->after), TOKENS_AT_ONCE, &sweep->hashes);
}

/* A damaged token is refused anyway, and must not hold up the others. */
static int revoke_if_ended(struct request *req, const char *hash)
{
    json_t *record;
    bool more;
    int rc = txn_get(req->txn, token_record_path(req, hash), &record);
    if (rc != OK)
        return rc == ERR_NOTFOUND || rc == ERR_CORRUPT ? OK : rc;
    request_own(req, record);
    rc = login_stamp_check(req, record, hash);
    return rc == ERR_NOTFOUND ? token_expire(req, hash, &more) : rc;
}

static int revoke_page(struct request *req, void *arg)
{
    const struct sweep *sweep = arg;
    int rc = OK;
    req->is_requested = true;
    for (size_t i = 0; rc == OK && i < json_array_size(sweep->hashes); i++)
        rc = revoke_if_ended(req, json_string_value(json_array_get(sweep->hashes, i)));
    return rc;
}

static int sweep_dir(struct core *core, uint64_t epoch, struct sweep *sweep, struct err *err)
{
    const char *namespace_id = namespace_id_in(sweep->due->target);
    int rc;
    do {
        rc = request_run_within(core, epoch, namespace_id, list_page, sweep, err);
        if (rc == OK)
            rc = request_run_within(core, epoch, namespace_id, revoke_page, sweep, err);
        json_decref(sweep->after);
        sweep->after = rc == OK ? json_incref(json_array_get(sweep->hashes, TOKENS_AT_ONCE - 1)) : NULL;
    } while (sweep->after != NULL);
    return rc;
}

/* ---- The leases of batch logins ---- */

static int note_if_ended(struct request *req, const struct credential *credential, json_t *found, void *arg)
{
    const struct sweep *sweep = arg;
    const struct lease *lease = credential->lease;
    const char *path =
        arena_join(&req->arena, json_str(sweep->entry, "dir", ""), json_str(sweep->entry, "name", ""), NULL);
    if (lease == NULL || lease->token[0] != '\0' || lease->outlives_token || lease_has_ended(lease) ||
        strcasecmp(json_str(credential->origin, "path", ""), path) != 0 ||
        strcmp(json_str(credential->origin, "namespace", ""), namespace_id_in(sweep->due->target)) != 0)
        return OK;
    int rc = login_stamp_check(req, credential->origin, sweep->due->target);
    if (rc == ERR_NOTFOUND)
        json_array_append_new(found, json_string(lease->id));
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int find_leases(struct request *req, void *arg)
{
    struct sweep *sweep = arg;
    const struct credential_walk walk = {
        .entities = json_list_at(sweep->entry, "entities"), .visit = note_if_ended, .arg = sweep};
    struct credential_page page;
    int rc = credential_walk_page(req, &walk, sweep->cursor, &page);
    if (rc != OK)
        return rc;
    json_decref(sweep->leases);
    json_decref(sweep->cursor);
    sweep->leases = json_incref(page.found);
    sweep->cursor = json_incref(page.cursor);
    return OK;
}

/* Runs in the root namespace, from where the leases of all other namespaces can be reached. */
static int end_leases(struct request *req, void *arg)
{
    const struct sweep *sweep = arg;
    req->is_requested = true;
    for (size_t i = 0; i < json_array_size(sweep->leases); i++) {
        struct lease *lease;
        int rc = lease_get(req, json_string_value(json_array_get(sweep->leases, i)), &lease);
        if (rc == OK)
            rc = lease_end(req, lease, END_WITH_OWNER, "");
        if (rc != OK && rc != ERR_INVALID) /* it has gone meanwhile */
            return rc;
    }
    return OK;
}

static int sweep_leases(struct core *core, uint64_t epoch, struct sweep *sweep, struct err *err)
{
    int rc;
    do {
        rc = request_run_within(core, epoch, namespace_id_in(sweep->due->target), find_leases, sweep, err);
        if (rc == OK)
            rc = request_run_internal(core, epoch, end_leases, sweep, err);
    } while (rc == OK && sweep->cursor != NULL);
    return rc;
}

/* ---- The job ---- */

static void sweep_close(struct sweep *sweep)
{
    json_decref(sweep->entry);
    json_decref(sweep->dirs);
    json_decref(sweep->hashes);
    json_decref(sweep->leases);
    json_decref(sweep->cursor);
}

static int delete_entry(struct request *req, void *arg)
{
    const struct sweep *sweep = arg;
    return txn_delete(req->txn, sweep->due->entry);
}

int login_sweep_run(struct core *core, uint64_t epoch, const struct due *due)
{
    struct sweep sweep = {.due = due, .dirs = json_array()};
    struct err err = {0};
    (void)failpoint("login_sweep.before");
    int rc = request_run_within(core, epoch, namespace_id_in(due->target), find_dirs, &sweep, &err);
    for (size_t i = 0; rc == OK && i < json_array_size(sweep.dirs); i++) {
        sweep.dir = json_string_value(json_array_get(sweep.dirs, i));
        rc = sweep_dir(core, epoch, &sweep, &err);
    }
    if (rc == OK && json_array_size(json_list_at(sweep.entry, "entities")) > 0)
        rc = sweep_leases(core, epoch, &sweep, &err);
    if (rc == OK || rc == ERR_NOTFOUND) /* the namespace or the entry is gone */
        rc = request_run_internal(core, epoch, delete_entry, &sweep, &err);
    if (rc != OK)
        log_warn("lease", "the revocation of a user's tokens was interrupted, and will continue: %s", err_text(&err));
    sweep_close(&sweep);
    return rc;
}
