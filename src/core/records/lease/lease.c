/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/lease/lease.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/text.h"
#include "core/context/core.h"
#include "core/engine/expiring_notice.h"
#include "core/records/lease/lease_private.h"
#include "core/records/lease/token_link.h"
#include "core/records/expiry/quarantine_record.h"
#include "core/records/lease/lease_grace.h"
#include "core/records/lease/lease_index.h"
#include "core/records/lease/lease_list.h"
#include "core/records/lease/lease_remains.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/quota/quota_leases.h"
#include "core/records/token/token.h"
#include "core/engine/ttl.h"
#include "storage/txn/txn.h"

int64_t lease_target_now_s(const struct request *req)
{
    int64_t clocks_s = request_clock_s(req), cluster_s = core_time_ms(req->core) / 1000;
    return clocks_s > cluster_s ? clocks_s : cluster_s;
}

/* ---- The record ---- */

static const char *id_path(struct request *req, const char *id)
{
    return arena_join(&req->arena, namespace_root_of(req, id), LEASE_ID_DIR, id, NULL);
}

static const char *token_path(struct request *req, const struct lease *lease)
{
    return arena_join(&req->arena, lease_token_dir(req, lease->id, lease->token), lease->uid, NULL);
}

static const char *pending_path(struct request *req, const struct lease *lease)
{
    return arena_join(&req->arena, namespace_common_of(req, lease->id), LEASE_PENDING_DIR, lease->uid, NULL);
}

static const char *dormant_path(struct request *req, const struct lease *lease)
{
    return arena_join(&req->arena, namespace_root_of(req, lease->id), LEASE_DORMANT_DIR, lease->id, NULL);
}

static const char *const dormant_names[] = {
    [LEASE_DENIED] = "denied", [LEASE_LINGERING] = "lingering", [LEASE_SURVIVING] = "surviving"};

/* Versions up to 1.0.0 did not mark timers. */
static bool is_static_role(const json_t *record)
{
    return json_object_get(json_map_at(record, "data"), "static_role") != NULL;
}

static enum lease_state state_of(const json_t *record)
{
    int64_t stored = json_int(record, "state", LEASE_REVOKING);
    if (stored == LEASE_PENDING || stored == LEASE_ACTIVE)
        return (enum lease_state)stored;
    for (enum lease_state state = LEASE_DENIED; state <= LEASE_SURVIVING; state++)
        if (json_str_is(record, "dormant", dormant_names[state]))
            return state;
    if (json_flag(record, "cleanup", false))
        return LEASE_CLEANING_UP;
    return json_flag(record, "locked_out", false) ? LEASE_VERIFYING : LEASE_REVOKING;
}

struct lease *lease_of(struct request *req, json_t *record)
{
    struct lease *lease = arena_alloc(&req->arena, sizeof *lease);
    request_own(req, record);
    const char *id = json_str(record, "id", "");
    const char *slash = strrchr(id, '/');
    *lease = (struct lease){
        .id = id,
        .uid = slash != NULL ? slash + 1 : id,
        .token = json_str(record, "token", ""),
        .mount_uuid = json_str(record, "mount", ""),
        .place = json_str(record, "place", ""),
        .state = state_of(record),
        .issued_s = json_int(record, "issued", 0),
        .expires_s = json_int(record, "expires", 0),
        .last_renewal_s = json_int(record, "renewed", 0),
        .ttl_s = json_int(record, "ttl", 0),
        .max_ttl_s = json_int(record, "max_ttl", 0),
        .base_ttl_s = json_int(record, "base_ttl", 0),
        .filed_s = json_int(record, "filed", 0),
        .renewable = json_flag(record, "renewable", false),
        .is_own = json_flag(record, "own", false),
        .is_timer = json_flag(record, "comes_round", is_static_role(record)),
        .outlives_token = json_flag(record, "outlives_token", false),
        .is_locked_out = json_flag(record, "locked_out", false),
        .epoch = (uint64_t)json_int(record, "epoch", 0),
        .deadline_s = json_int(record, "deadline", 0),
        .due_s = json_int(record, "due", 0),
        .attempts = json_int(record, "attempts", 0),
        .calls = json_int(record, "calls", 0),
        .error = json_str(record, "error", ""),
        .data = json_object_get(record, "data"),
        .record = record,
    };
    return lease;
}

static void set_int(json_t *record, const char *key, int64_t value)
{
    json_object_set_new(record, key, json_integer(value));
}

/* Most leases never have these, so they are left out unless set. */
static void set_flag(json_t *record, const char *key, bool is_set)
{
    if (is_set)
        json_object_set_new(record, key, json_true());
    else
        json_object_del(record, key);
}

/* The index of what expires follows only long-lived leases. An early end leaves their TTL as it was. */
static void notice_lease(struct request *req, const struct lease *lease)
{
    int64_t ttl_s = lease->ttl_s > lease->base_ttl_s ? lease->ttl_s : lease->base_ttl_s;
    if (ttl_s > EXPIRING_SHORT_LIVED_S || lease->expires_s - lease->issued_s > EXPIRING_SHORT_LIVED_S)
        expiring_notice(req, namespace_root_of(req, lease->id), expiring_key(req, lease->mount_uuid, NULL), lease->id);
}

int lease_store(struct request *req, struct lease *lease)
{
    json_t *record = lease->record;
    char error[sizeof((struct err *)0)->text];
    snprintf(error, sizeof error, "%s", lease->error); /* it may lie in the record that changes now */
    set_int(record, "state", lease_has_ended(lease) ? LEASE_REVOKING : lease->state);
    set_int(record, "issued", lease->issued_s);
    set_int(record, "expires", lease->expires_s);
    set_int(record, "renewed", lease->last_renewal_s);
    set_int(record, "ttl", lease->ttl_s);
    set_int(record, "filed", lease->filed_s);
    set_int(record, "deadline", lease->deadline_s);
    set_int(record, "due", lease->due_s);
    set_int(record, "attempts", lease->attempts);
    set_int(record, "calls", lease->calls);
    json_object_set_new(record, "renewable", json_boolean(lease->renewable));
    set_flag(record, "locked_out", lease->is_locked_out);
    set_flag(record, "cleanup", lease->state == LEASE_CLEANING_UP);
    if (lease_is_dormant(lease))
        json_object_set_new(record, "dormant", json_string(dormant_names[lease->state]));
    else
        json_object_del(record, "dormant");
    json_object_set_new(record, "error", json_string(error));
    lease->error = json_str(record, "error", "");
    notice_lease(req, lease);
    int rc = lease_index_put_names(req, lease);
    return rc == OK ? txn_put(req->txn, id_path(req, lease->id), record) : rc;
}

const char *lease_queue(struct request *req, const struct lease *lease)
{
    return *lease->place != '\0' ? arena_join(&req->arena, lease->mount_uuid, "/", lease->place, NULL)
                                 : lease->mount_uuid;
}

static json_t *entry_of(struct request *req, const struct lease *lease)
{
    json_t *entry = json_pack("{s:s, s:s}", "to", lease->id, "mount", lease_queue(req, lease));
    set_flag(entry, "cleanup", lease->state == LEASE_CLEANING_UP);
    set_flag(entry, "rotation", lease->is_timer);
    set_flag(entry, "requested", quarantine_is_exempt(lease->record));
    set_flag(entry, "held", json_flag(lease->record, "held", false));
    return entry;
}

static int put_entry(struct request *req, const struct lease *lease)
{
    return expiry_file_entry(req, lease->filed_s, 'l', lease->uid, entry_of(req, lease));
}

bool lease_is_inherited(struct request *req, const struct lease *lease)
{
    return !lease->is_timer && quarantine_holds_lease(req, lease->record);
}

bool lease_awaits_sites(struct request *req, const struct lease *lease)
{
    if (!quarantine_awaits_sites(req->core))
        return false;
    json_t *entry = entry_of(req, lease);
    request_own(req, entry);
    return quarantine_holds_entry('l', entry);
}

bool lease_is_being_revoked(struct request *req, const struct lease *lease)
{
    bool lacks_exemption = quarantine_exempts(req) && !quarantine_is_exempt(lease->record);
    return lease_has_ended(lease) && !lacks_exemption && !lease_awaits_sites(req, lease);
}

static int file(struct request *req, struct lease *lease, int64_t when_s)
{
    int rc = expiry_outside_quarantine(req, when_s, &lease->filed_s);
    return rc == OK ? put_entry(req, lease) : rc;
}

static int put_indexes(struct request *req, const struct lease *lease)
{
    const json_t *id = json_object_get(lease->record, "id");
    int rc = txn_put(req->txn, pending_path(req, lease), id);
    if (rc == OK && *lease->token != '\0')
        rc = txn_put(req->txn, token_path(req, lease), id);
    if (rc == OK)
        rc = lease_index_put_holders(req, lease);
    bool is_abroad = *lease->token != '\0' && !namespace_are_together(lease->id, lease->token);
    return rc == OK && is_abroad ? lease_note_abroad(req, lease->token, lease->id) : rc;
}

const char *lease_creation_path(struct request *req, const struct lease *lease)
{
    return arena_strndup(&req->arena, lease->id, strlen(lease->id) - strlen(lease->uid) - 1);
}

/* Its record came or went. */
static void note_quota(struct request *req, const struct lease *lease)
{
    lease_quota_note(req, lease->id, lease_creation_path(req, lease), 0);
}

int lease_insert(struct request *req, struct lease *lease, int64_t when_s)
{
    int rc = file(req, lease, when_s);
    if (rc == OK)
        rc = lease_store(req, lease);
    note_quota(req, lease);
    return rc == OK ? put_indexes(req, lease) : rc;
}

int lease_take_over(struct request *req, json_t *record)
{
    struct lease *lease = lease_of(req, record);
    int rc = lease_insert(req, lease, lease->filed_s != 0 ? lease->filed_s : lease->expires_s);
    return rc == OK ? lease_forget_pending(req, lease) : rc;
}

int lease_forget_pending(struct request *req, const struct lease *lease)
{
    return txn_delete(req->txn, pending_path(req, lease));
}

int lease_refile(struct request *req, struct lease *lease, int64_t when_s)
{
    int rc = expiry_unfile(req, lease->filed_s, 'l', lease->uid);
    if (rc == OK)
        rc = file(req, lease, when_s);
    return rc == OK ? lease_store(req, lease) : rc;
}

int lease_quarantine(struct request *req, struct lease *lease, enum quarantine_work work)
{
    set_flag(lease->record, "held", true);
    int rc = expiry_unfile(req, lease->filed_s, 'l', lease->uid);
    if (rc == OK)
        rc = quarantine_place_of(req, work, &lease->filed_s);
    if (rc == OK)
        rc = put_entry(req, lease);
    return rc == OK ? lease_store(req, lease) : rc;
}

/*
 * A lease of another namespace is reached by a request to that one alone. The worker is at the top, and ends those of
 * all.
 */
static bool is_within_reach(const struct request *req, const char *id)
{
    return (req->is_internal && namespace_is_top(req->namespace)) || namespace_has_name(req->namespace, id);
}

int lease_get(struct request *req, const char *id, struct lease **ret_lease)
{
    json_t *record;
    if (id == NULL || *id == '\0' || strlen(id) > REQUEST_PATH_MAX || !is_within_reach(req, id))
        return fail(req, ERR_INVALID, "invalid lease");
    int rc = txn_get(req->txn, id_path(req, id), &record);
    if (rc == ERR_NOTFOUND || rc == ERR_INVALID)
        return fail(req, ERR_INVALID, "invalid lease");
    if (rc != OK)
        return rc == ERR_CORRUPT ? fail(req, rc, "the record of the lease %s is damaged", id) : rc;
    *ret_lease = lease_of(req, record);
    return lease_apply_grace(req, *ret_lease);
}

int lease_is_valid(struct request *req, const char *id, bool *ret_is_valid)
{
    struct lease *lease;
    struct token *token;
    int rc = lease_get(req, id, &lease);
    if (rc == OK && *lease->token != '\0')
        rc = token_lookup_hash(req, lease->token, &token);
    if (rc != OK && rc != ERR_INVALID && rc != ERR_DENIED)
        return rc;
    req->err = (struct err){0};
    *ret_is_valid = rc == OK && lease->state == LEASE_ACTIVE && lease->expires_s > request_time_s(req);
    return OK;
}

/* ---- Its renewal ---- */

const struct mount *lease_mount(struct request *req, const char *uuid)
{
    struct mount_table *table;
    if (req->mounts == NULL && mount_table_get(req, &table) == OK)
        req->mounts = table; /* the request lets go of it in the end */
    return mount_table_by_uuid(req->mounts, uuid);
}

/* What the lease's own engine says of a longer life: for that call, the request is one to its mount. */
static int ask_engine(struct request *req, struct lease *lease, const struct mount *mount, struct renew_terms *renewal)
{
    if (mount == NULL || mount->engine == NULL || mount->is_tainted || mount->engine->no_leases_by_renew)
        return fail(req, ERR_INVALID, "lease is not renewable");
    if (mount->engine->renew == NULL)
        return OK;
    const struct mount *own = req->mount;
    req->mount = mount;
    int rc = mount->engine->renew(req, lease->data, renewal);
    req->mount = own;
    /* No token bounds such a lease, so a later change of its role must not raise or remove its maximum. */
    if (lease->outlives_token && (renewal->max_ttl_s <= 0 || renewal->max_ttl_s > lease->max_ttl_s))
        renewal->max_ttl_s = lease->max_ttl_s;
    if (rc == OK && renewal->data != NULL) {
        json_object_set(lease->record, "data", renewal->data);
        lease->data = renewal->data;
    }
    return rc;
}

static int extend_at_target(struct request *req, const struct lease *lease, const struct mount *mount, int64_t ttl_s)
{
    if (mount->engine->extend == NULL)
        return OK;
    const struct mount *own = req->mount;
    req->mount = mount;
    int rc = mount->engine->extend(req, lease->data, lease_target_now_s(req) + ttl_s + LEASE_GRACE_S);
    req->mount = own;
    return rc;
}

static struct renew_terms terms_of(const struct lease *lease, int64_t increment_s)
{
    return (struct renew_terms){.ttl_s = lease->base_ttl_s,
                                .max_ttl_s = lease->max_ttl_s,
                                .increment_s = increment_s,
                                .issued_s = lease->issued_s,
                                .lease_id = lease->id,
                                .expires_s = lease->expires_s};
}

int lease_check_renewal(struct request *req, struct lease *lease)
{
    struct renew_terms renewal = terms_of(lease, 0);
    int rc = ask_engine(req, lease, lease_mount(req, lease->mount_uuid), &renewal);
    if (rc == OK)
        lease_note_limits(lease, &renewal);
    return rc;
}

int lease_update_target(struct request *req, struct lease *lease)
{
    const struct mount *mount = lease_mount(req, lease->mount_uuid);
    int64_t left_s = lease->expires_s - lease_now_s(req);
    struct renew_terms renewal = terms_of(lease, left_s);
    if (left_s <= 0)
        return OK;
    int rc = ask_engine(req, lease, mount, &renewal);
    return rc == OK ? extend_at_target(req, lease, mount, left_s) : rc;
}

int lease_renew(struct request *req, struct lease *lease, int64_t increment_s)
{
    const struct mount *mount = lease_mount(req, lease->mount_uuid);
    struct renew_terms renewal = terms_of(lease, increment_s);
    int64_t now_s = lease_now_s(req);
    if (lease->state != LEASE_ACTIVE || lease->expires_s <= now_s)
        return fail(req, ERR_INVALID, "lease expired");
    if (!lease->renewable)
        return fail(req, ERR_INVALID, "lease is not renewable");
    int rc = ask_engine(req, lease, mount, &renewal);
    if (rc != OK)
        return rc;
    struct ttl_wish wish = {.increment_s = increment_s,
                            .backend_ttl_s = renewal.ttl_s,
                            .backend_max_s = renewal.max_ttl_s,
                            .start_s = lease->issued_s,
                            .now_s = now_s,
                            .mount = mount};
    rc = ttl_grant(req, &wish, &lease->ttl_s);
    if (rc == OK)
        rc = extend_at_target(req, lease, mount, lease->ttl_s);
    if (rc != OK)
        return rc;
    lease->expires_s = now_s + lease->ttl_s;
    lease->last_renewal_s = now_s;
    lease_note_limits(lease, &renewal);
    req->lease = lease;
    lease_tell_renewed(req, lease);
    return lease_refile(req, lease, lease->expires_s);
}

/* ---- Its end ---- */

int lease_detach(struct request *req, struct lease *lease)
{
    int rc = *lease->token != '\0' ? txn_delete(req->txn, token_path(req, lease)) : OK;
    json_object_set_new(lease->record, "token", json_string(""));
    lease->token = "";
    return rc;
}

int lease_expire_now(struct request *req, struct lease *lease)
{
    lease->calls++;
    set_flag(lease->record, "held", false);
    quarantine_exempt(req, lease->record);
    return lease_mark_revoking(req, lease, core_time_ms(req->core) / 1000);
}

int lease_end(struct request *req, struct lease *lease, enum end_cause cause, const char *command)
{
    bool is_due = lease_raise_cause(req, lease, cause, command) || (cause == END_REVOKED && lease_is_dormant(lease));
    return is_due || !lease_is_being_revoked(req, lease) ? lease_expire_now(req, lease) : OK;
}

/* The record keeps its token, so that the holder is still known. */
int lease_set_aside(struct request *req, struct lease *lease)
{
    json_t *origin;
    if (json_flag(lease->record, "set_aside", false))
        return OK;
    int rc = lease_origin(req, lease, &origin);
    if (rc == OK && *lease->token != '\0')
        rc = txn_delete(req->txn, token_path(req, lease));
    if (rc != OK || (rc = txn_put(req->txn, dormant_path(req, lease), json_true())) != OK)
        return rc;
    lease_quota_note(req, lease->id, lease_creation_path(req, lease), LEASE_IS_DORMANT);
    json_object_set(lease->record, "origin", origin);
    set_flag(lease->record, "set_aside", true);
    set_flag(lease->record, "requested", true); /* exempts it from quarantines */
    return OK;
}

int lease_remove(struct request *req, const struct lease *lease)
{
    int rc = txn_delete(req->txn, id_path(req, lease->id));
    notice_lease(req, lease);
    if (!json_flag(lease->record, "set_aside", false))
        note_quota(req, lease);
    else if (rc == OK)
        rc = txn_delete(req->txn, dormant_path(req, lease));
    if (rc == OK)
        rc = expiry_unfile(req, lease->filed_s, 'l', lease->uid);
    if (rc == OK && *lease->token != '\0')
        rc = txn_delete(req->txn, token_path(req, lease));
    if (rc == OK)
        rc = token_links_delete(req, lease);
    if (rc == OK)
        rc = lease_index_delete(req, lease);
    if (rc == OK)
        rc = lease_forget_failing(req, lease);
    return rc == OK ? lease_forget_pending(req, lease) : rc;
}

/* ---- What is said of it ---- */

json_t *lease_time_json(int64_t when_s)
{
    return when_s > 0 ? text_time(clock_ns_of_s(when_s)) : json_null();
}

/* One that is being revoked has ended when that was due, however long it is kept to see that nothing is left of it. */
static int64_t end_of(const struct lease *lease)
{
    bool has_ended = lease_has_ended(lease) && lease->due_s < lease->expires_s;
    return has_ended ? lease->due_s : lease->expires_s;
}

void lease_describe_remains(struct request *req, const struct lease *lease, json_t *data)
{
    const json_t *remains = json_map_at(lease->record, "remains");
    if (lease_until_s(lease) != 0 && !lease->is_locked_out && !json_flag(remains, "open_ended", false))
        json_object_set_new(data, "works_until", lease_time_json(lease_until_s(lease)));
    if (*lease->error != '\0')
        json_object_set_new(data, "revoke_error", json_string(lease_failure_text(req, lease)));
}

json_t *lease_describe(struct request *req, const struct lease *lease)
{
    int64_t left_s = end_of(lease) - lease_now_s(req);
    const char *slash = strrchr(lease->id, '/');
    json_t *data = json_object();
    json_object_set_new(data, "id", json_string(lease->id));
    json_object_set_new(data, "path", json_stringn(lease->id, slash != NULL ? (size_t)(slash - lease->id) : 0));
    json_object_set_new(data, "issue_time", lease_time_json(lease->issued_s));
    json_object_set_new(data, "expire_time", lease_time_json(end_of(lease)));
    json_object_set_new(data, "last_renewal", lease_time_json(lease->last_renewal_s));
    json_object_set_new(data, "renewable", json_boolean(lease->renewable && lease->state == LEASE_ACTIVE));
    json_object_set_new(data, "ttl", json_integer(left_s > 0 ? left_s : 0));
    if (!namespace_is_top(req->namespace))
        json_object_set_new(data, "namespace_path", json_string(req->namespace->path));
    set_flag(data, "outlives_token", lease->outlives_token);
    if (lease_has_ended(lease) && lease_is_for_client(lease))
        json_object_update_new(data, json_pack("{s:s, s:b}", "state", lease_status_names[lease_status(req, lease)],
                                               "locked_out", lease->is_locked_out));
    lease_describe_remains(req, lease, data);
    return data;
}
