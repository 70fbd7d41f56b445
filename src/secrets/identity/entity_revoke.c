/* SPDX-License-Identifier: Apache-2.0 */
/* entity_revoke.c — listing and revoking all that an entity holds. */
#include <string.h>

#include "base/format.h"
#include "base/json.h"
#include "core/engine/warning_header.h"
#include "core/records/credential/credential.h"
#include "core/records/credential/entity_sweep.h"
#include "core/records/identity/origin.h"
#include "core/records/lease/lease_warnings.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/namespace_former.h"
#include "secrets/identity/identity_private.h"

#define UUID_LENGTH 36
#define DELAY_MAX_S 60

struct subject {
    const char *id;
    json_t *entity; /* NULL if it was deleted: its credentials outlive it */
    json_t *ids;    /* its own, and those of the entities that were merged into it */
};

static int check_deleted(struct request *req, const char *id)
{
    const json_t *merged;
    size_t len = strspn(id, "0123456789abcdef-");
    if (len != UUID_LENGTH || (id[len] != '\0' && namespace_id_in(id) != id + len + 1) || !namespace_owns_name(req, id))
        return fail(req, ERR_INVALID, "this is not the ID of an entity of this namespace");
    int rc = registry_get_shared(req, MERGED, id, &merged);
    if (rc == OK) /* not followed, because policies may treat the other ID differently */
        return fail(req, ERR_INVALID, "this entity was merged into %s: use that ID", json_str(merged, "into", ""));
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int load_subject(struct request *req, struct subject *ret)
{
    const char *id = capture(req, "id");
    *ret = (struct subject){.id = id, .ids = json_pack("[s]", id)};
    request_own(req, ret->ids);
    int rc = registry_get(req, ENTITY, id, &ret->entity);
    json_array_extend(ret->ids, json_list_at(ret->entity, "merged"));
    return rc == ERR_NOTFOUND ? check_deleted(req, id) : rc;
}

/* ---- Revoking ---- */

static int revoke_ids(struct request *req, const struct subject *subject)
{
    json_t *revocations = json_object(), *revocation;
    request_own(req, revocations);
    for (size_t i = 0; i < json_array_size(subject->ids); i++) {
        const char *id = json_string_value(json_array_get(subject->ids, i));
        int rc = origin_revoke(req, id, field_bool(req, "created", false), &revocation);
        if (rc != OK)
            return rc;
        json_object_set(revocations, id, revocation);
    }
    return entity_sweep_begin(req, subject->id, revocations, field_int(req, "delay", 0));
}

int entity_revoke(struct request *req)
{
    struct subject subject;
    if (field_int(req, "delay", 0) < 0 || field_int(req, "delay", 0) > DELAY_MAX_S)
        return fail(req, ERR_INVALID, "delay must be between 0 and %d seconds", DELAY_MAX_S);
    int rc = load_subject(req, &subject);
    if (rc == OK)
        rc = request_require_format(req, FORMAT_2_2, "revoking an entity");
    if (rc == OK && subject.entity != NULL) {
        json_object_set_new(subject.entity, "disabled", json_true());
        rc = save(req, ENTITY, subject.entity);
    }
    if (rc == OK)
        rc = revoke_ids(req, &subject);
    if (rc == OK && subject.entity == NULL)
        reply_warn_in_header(req, "no entity has this ID, so none was disabled");
    if (rc == OK)
        reply_status(req, 202);
    return rc;
}

/* ---- Listing ---- */

struct listing {
    json_t *revocations, *warnings;
    json_int_t n_unattributed;
};

static int list_one(struct request *req, const struct credential *credential, json_t *found, void *arg)
{
    struct listing *listing = arg;
    struct origin_match match = origin_match(credential->origin, listing->revocations);
    json_t *item = NULL;
    listing->n_unattributed += credential->origin == NULL && lease_status(req, credential->lease) == STATUS_ACTIVE;
    int rc = match.is_held || match.is_created ? credential_append(req, credential, found, &item) : OK;
    if (item == NULL)
        return rc;
    const json_t *warnings = credential->lease != NULL ? lease_preview_warnings(req, credential->lease) : NULL;
    lease_warnings_merge(listing->warnings, warnings);
    json_object_update_new(item, json_pack("{s:b, s:b, s:b}", "held", match.is_held, "revoked", match.is_revoked,
                                           "outlives_lease", json_object_size(warnings) > 0));
    return OK;
}

static int begin_listing(struct request *req, const struct subject *subject, struct listing *listing)
{
    json_t *revocation;
    listing->revocations = json_object();
    request_own(req, listing->revocations);
    for (size_t i = 0; i < json_array_size(subject->ids); i++) {
        const char *id = json_string_value(json_array_get(subject->ids, i));
        int rc = origin_get_revocation(req, id, &revocation);
        if (rc != OK)
            return rc;
        json_object_set(listing->revocations, id, revocation);
    }
    return entity_sweep_warnings(req, subject->id, &listing->warnings);
}

int entity_list_credentials(struct request *req)
{
    struct subject subject;
    struct listing listing = {0};
    int rc = load_subject(req, &subject);
    if (rc == OK)
        rc = begin_listing(req, &subject, &listing);
    if (rc == OK)
        rc = credential_walk_reply(req, &(struct credential_walk){.visit = list_one, .arg = &listing});
    if (rc == OK)
        json_object_update_new(reply_tree(req),
                               json_pack("{s:s, s:O, s:I}", "entity_name", json_str(subject.entity, "name", ""),
                                         "revoke_warnings", listing.warnings, "unattributed", listing.n_unattributed));
    return rc;
}
