/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/credential/entity_sweep.h"

#include "base/failpoint.h"
#include "base/format.h"
#include "base/json.h"
#include "base/log.h"
#include "base/secret.h"
#include "core/engine/credential_store.h"
#include "core/records/credential/credential.h"
#include "core/records/identity/origin.h"
#include "core/records/lease/lease_private.h"
#include "core/records/namespace/namespace.h"
#include "core/records/request/request_run.h"
#include "storage/txn/txn.h"

#define QUEUE "entities" /* a separate worker queue per tenant, so that sweeps do not delay token removal */

/* Members of a sweep's entry. */
#define UNPUBLISHED "unpublished" /* mount UUID → namespace ID: where credential_store.publish() has yet to succeed */
#define IS_SWEPT    "is_swept"    /* all pages are done, and only publishing is left */
#define IS_DELETION "is_deletion" /* it ends only tokens, and the leases that end with a token */

#define PUBLISH_AGAIN_S 60

/* Takes over `sweep`, which has the members that depend on the kind of sweep. */
static int file_sweep(struct request *req, const char *entity_id, json_t *revocations, int64_t delay_s, json_t *sweep)
{
    char random[25];
    int64_t when_s;
    request_own(req, sweep);
    int rc = expiry_outside_quarantine(req, request_time_s(req) + delay_s, &when_s);
    if (rc != OK)
        return rc;
    random_base62(random, sizeof random - 1);
    const char *uid = arena_join(&req->arena, random, namespace_suffix(req), NULL);
    json_object_update_new(sweep, json_pack("{s:s, s:s, s:s, s:O}", "to", uid, "mount", QUEUE, "entity", entity_id,
                                            "revocations", revocations));
    return expiry_file_entry(req, when_s, 'e', uid, json_incref(sweep));
}

int entity_sweep_begin(struct request *req, const char *entity_id, json_t *revocations, int64_t delay_s)
{
    return file_sweep(req, entity_id, revocations, delay_s, json_pack("{s:b}", "delayed", delay_s > 0));
}

/* No revocation is stored: a deleted entity's tokens are refused anyway, and none of a later generation can follow. */
int entity_sweep_deleted(struct request *req, const json_t *ids)
{
    json_t *revocations = json_object(), *id;
    size_t i;
    request_own(req, revocations);
    json_array_foreach(ids, i, id)
        json_object_set_new(revocations, json_string_value(id), json_pack("{s:i}", "held", INT32_MAX));
    return file_sweep(req, json_string_value(json_array_get(ids, 0)), revocations, 0,
                      json_pack("{s:b}", IS_DELETION, true));
}

/* The verdict is the listing's, because `entity revoke` waits for all that is listed as revoked. */
static int note_revoked(struct request *req, const struct credential *credential, json_t *found, void *revocations)
{
    struct origin_match match;
    int rc = credential_match(req, credential, revocations, &match);
    if (rc == OK && match.is_revoked)
        json_array_append_new(found, json_pack("{s:s, s:s, s:s}", "namespace", req->namespace->id, "dir",
                                               credential->dir, "name", credential->name));
    return rc;
}

static int note_ended_with_token(struct request *req, const struct credential *credential, json_t *found,
                                 void *revocations)
{
    const struct lease *lease = credential->lease;
    bool is_spared = lease != NULL && (lease->outlives_token || lease_has_ended(lease));
    return is_spared ? OK : note_revoked(req, credential, found, revocations);
}

int entity_sweep_only(struct request *req, const char *entity_id, json_t *revocations, const json_t *ids)
{
    const struct credential_walk walk = {.visit = note_revoked, .arg = revocations};
    json_t *found;
    int rc = credential_look_up(req, &walk, ids, &found);
    if (rc != OK || json_array_size(found) == 0)
        return rc;
    return file_sweep(req, entity_id, revocations, 0, json_pack("{s:O}", "only", found));
}

/*
 * One page of a sweep. Searching and revoking are separate transactions; otherwise any new lease would cause a
 * conflict.
 */
struct step {
    const struct due *due;
    json_t *sweep;   /* the index entry; NULL if it is gone */
    json_t *found;   /* [{"namespace", "dir", "name"}] */
    size_t at;       /* the element of `found` that is being revoked */
    json_t *damaged; /* see credential_describe_damaged() */
    bool has_more;
};

/*
 * A delayed sweep that has not begun is superseded by the sweep of a later revocation, which covers the same
 * credentials.
 */
static bool is_superseded(struct request *req, const json_t *sweep)
{
    const char *id = json_str(sweep, "entity", "");
    json_t *latest;
    return json_flag(sweep, "delayed", false) && json_map_at(sweep, "cursor") == NULL &&
           origin_get_revocation(req, id, &latest) == OK &&
           json_int(latest, "held", 0) > json_int(json_map_at(json_map_at(sweep, "revocations"), id), "held", 0);
}

static int search_page(struct request *req, struct step *step)
{
    json_t *revocations = json_map_at(step->sweep, "revocations"), *ids = json_array(), *revocation;
    const struct credential_walk walk = {.entities = ids,
                                         .visit = json_flag(step->sweep, IS_DELETION, false) ? note_ended_with_token
                                                                                             : note_revoked,
                                         .arg = revocations};
    struct credential_page page;
    const char *id;
    request_own(req, ids);
    json_object_foreach(revocations, id, revocation)
        json_array_append_new(ids, json_string(id));
    int rc = credential_walk_page(req, &walk, json_map_at(step->sweep, "cursor"), &page);
    if (rc != OK)
        return rc;
    json_array_extend(step->found, page.found);
    json_array_extend(step->damaged, page.damaged);
    step->has_more = page.cursor != NULL;
    json_object_set(step->sweep, "cursor", page.cursor);
    return OK;
}

static int find_page(struct request *req, void *arg)
{
    struct step *step = arg;
    int rc = txn_get(req->txn, step->due->entry, &step->sweep);
    if (rc == OK)
        rc = namespace_enter_id(req, namespace_id_in(step->due->target));
    if (rc != OK || is_superseded(req, step->sweep) || json_flag(step->sweep, IS_SWEPT, false))
        return rc == ERR_NOTFOUND ? OK : rc;
    json_array_extend(step->found, json_list_at(step->sweep, "only"));
    return json_array_size(step->found) == 0 ? search_page(req, step) : OK;
}

/*
 * The sweep's random name serves as the command's ID. Until all nodes read causes, SWEPT_FOR marks the revocation as
 * explicit.
 */
static int end_lease(struct request *req, const struct step *step, struct lease *lease)
{
    if (json_flag(step->sweep, IS_DELETION, false))
        return lease_end(req, lease, END_WITH_OWNER, "");
    if (request_format(req) < FORMAT_2_7)
        json_object_set(lease->record, SWEPT_FOR, json_object_get(step->sweep, "entity"));
    int rc = lease_end(req, lease, END_REVOKED, arena_strndup(&req->arena, step->due->target, REVOKE_COMMAND_ID_LEN));
    /* Whoever repeats the command may have mended the cause of a failure, so the backoff is cut short. */
    return rc == OK && lease->attempts > 0 ? lease_expire_now(req, lease) : rc;
}

static void note_unpublished(struct request *req, json_t *sweep, const struct mount *mount)
{
    if (json_map_at(sweep, UNPUBLISHED) == NULL)
        json_object_set_new(sweep, UNPUBLISHED, json_object());
    json_object_set_new(json_map_at(sweep, UNPUBLISHED), mount->uuid, json_string(req->namespace->id));
}

static int revoke_one(struct request *req, void *arg)
{
    const struct step *step = arg;
    const json_t *place = json_array_get(step->found, step->at);
    struct credential credential;
    int rc = credential_load(req, json_str(place, "dir", ""), json_str(place, "name", ""), &credential);
    if (rc == OK && credential.lease != NULL)
        rc = end_lease(req, step, credential.lease);
    if (rc == OK)
        rc = credential_revoke(req, &credential);
    if (rc == OK && credential.kind == CREDENTIAL_STORED && credential.store->publish != NULL)
        note_unpublished(req, step->sweep, credential.mount);
    if (rc == ERR_CORRUPT)
        json_array_append_new(step->damaged, credential_describe_damaged(req, &credential));
    return rc;
}

static int revoke_page(struct request *req, void *arg)
{
    struct step *step = arg;
    req->is_requested = true;
    for (step->at = 0; step->at < json_array_size(step->found); step->at++) {
        const struct namespace *namespace;
        int rc = namespace_find(req, json_str(json_array_get(step->found, step->at), "namespace", ""), &namespace);
        if (rc == OK)
            rc = credential_in_namespace(req, namespace, revoke_one, step);
        if (rc != OK && rc != ERR_NOTFOUND)
            return rc;
    }
    if (!step->has_more && json_map_at(step->sweep, UNPUBLISHED) == NULL)
        return txn_delete(req->txn, step->due->entry);
    json_object_set_new(step->sweep, IS_SWEPT, json_boolean(!step->has_more));
    return txn_put(req->txn, step->due->entry, step->sweep);
}

static int publish_mount(struct request *req, void *arg)
{
    (void)arg;
    int rc = OK;
    for (const struct credential_store *store = req->mount->engine->credential_store; rc == OK && store != NULL;
         store = store->next)
        rc = store->publish != NULL && !req->mount->is_tainted ? store->publish(req) : OK;
    return rc;
}

/* Mounts that have failed to publish get a new entry, so that the sweeps of other entities do not wait for them. */
static int end_sweep(struct request *req, void *arg)
{
    const struct step *step = arg;
    json_t *unpublished = json_map_at(step->sweep, UNPUBLISHED);
    int rc = txn_delete(req->txn, step->due->entry);
    if (rc != OK || json_object_size(unpublished) == 0)
        return rc;
    rc = namespace_enter_id(req, namespace_id_in(step->due->target));
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    return file_sweep(req, json_str(step->sweep, "entity", ""), json_map_at(step->sweep, "revocations"),
                      PUBLISH_AGAIN_S,
                      json_pack("{s:O, s:b, s:b}", UNPUBLISHED, unpublished, IS_SWEPT, true, "has_failed", true));
}

/* After the last page, so that one signature serves all certificates of a mount. */
static int publish(struct core *core, uint64_t epoch, struct step *step, struct err *err)
{
    json_t *unpublished = json_map_at(step->sweep, UNPUBLISHED), *namespace_id;
    const char *uuid;
    void *next;
    json_object_foreach_safe(unpublished, next, uuid, namespace_id) {
        int rc =
            request_run_engine(core, epoch, json_string_value(namespace_id), uuid, OP_REVOKE, publish_mount, NULL, err);
        if (rc == OK || rc == ERR_NOTFOUND)
            json_object_del(unpublished, uuid);
        else if (!json_flag(step->sweep, "has_failed", false))
            log_warn("lease", "credentials of the revoked entity %s may still work, and Coffer keeps trying: %s",
                     json_str(step->sweep, "entity", ""), err_text(err));
    }
    return request_run_internal(core, epoch, end_sweep, step, err);
}

static void log_damaged(const struct step *step)
{
    const json_t *item;
    size_t i;
    json_array_foreach(step->damaged, i, item) {
        log_error("lease", "the revocation of the entity %s skips the %s %s at \"%s%s\", whose record is damaged",
                  json_str(step->sweep, "entity", ""), json_str(item, "type", ""), json_str(item, "id", ""),
                  json_str(item, "namespace", ""), json_str(item, "mount", ""));
    }
}

/* A damaged credential may have left half of its writes, so the page's transaction runs again without it. */
static int take_step(struct core *core, uint64_t epoch, struct step *step, struct err *err)
{
    int rc = request_run_internal(core, epoch, find_page, step, err);
    if (rc != OK || step->sweep == NULL)
        return rc;
    do
        rc = request_run_internal(core, epoch, revoke_page, step, err);
    while (rc == ERR_CORRUPT && json_array_remove(step->found, step->at) == 0);
    log_damaged(step);
    return rc == OK && json_flag(step->sweep, IS_SWEPT, false) ? publish(core, epoch, step, err) : rc;
}

int entity_sweep_run(struct core *core, uint64_t epoch, const struct due *due)
{
    struct err err = {0};
    struct step step;
    int rc;
    do {
        step = (struct step){.due = due, .found = json_array(), .damaged = json_array()};
        (void)failpoint("entity_sweep.before_page");
        rc = take_step(core, epoch, &step, &err);
        json_decref(step.sweep);
        json_decref(step.found);
        json_decref(step.damaged);
    } while (rc == OK && step.has_more);
    if (rc != OK)
        log_warn("lease", "the revocation of an entity was interrupted, and will continue: %s", err_text(&err));
    return rc;
}
