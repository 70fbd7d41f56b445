/* SPDX-License-Identifier: Apache-2.0 */
/* lease_grace.c — leases that a forced promotion (grace.h) or the end of a quarantine has extended. */
#include <sys/param.h>

#include "base/json.h"
#include "base/log.h"
#include "core/records/expiry/grace.h"
#include "core/records/lease/lease_grace.h"
#include "core/records/lease/lease_private.h"
#include "core/records/mount/mount.h"
#include "core/records/request/request_run.h"
#include "core/records/token/token.h"

#define CONFLICTS_MAX 16
#define RETRY_S_MAX   300

/* Includes pending leases: the write that activated one may have been lost in the failover. */
static bool may_be_in_use(const struct lease *lease)
{
    return !lease_has_ended(lease) && lease_is_for_client(lease);
}

static int64_t last_max_ttl_s(const struct lease *lease)
{
    return json_int(lease->record, "renewed_max_ttl", lease->max_ttl_s);
}

void lease_note_limits(struct lease *lease, const struct renew_terms *renewal)
{
    if (renewal->max_ttl_s != last_max_ttl_s(lease))
        json_object_set_new(lease->record, "renewed_max_ttl", json_integer(renewal->max_ttl_s));
}

static struct grace_term term_of(const struct lease *lease)
{
    return (struct grace_term){.granted_s = lease->expires_s - lease->ttl_s, /* an extension sets no last_renewal_s */
                               .expires_s = lease->expires_s,
                               .ttl_s = MAX(lease->ttl_s, lease->base_ttl_s),
                               .latest_end_s = lease->expires_s};
}

int lease_get_term(struct request *req, const struct lease *lease, struct grace_term *ret_term)
{
    struct mount_table *mounts;
    struct ttl_wish limits = {.backend_max_s = last_max_ttl_s(lease), .start_s = lease->issued_s};
    const struct namespace *was = namespace_visit_of(req, lease->id);
    int rc = mount_table_get(req, &mounts);
    if (rc == OK) {
        *ret_term = term_of(lease);
        if (lease->renewable && (limits.mount = mount_table_by_uuid(mounts, lease->mount_uuid)) != NULL)
            ret_term->latest_end_s = ttl_latest_end_s(req, &limits);
        mount_table_unref(mounts);
    }
    namespace_visit(req, was);
    return rc;
}

int lease_apply_grace(struct request *req, struct lease *lease)
{
    struct grace_term term = term_of(lease);
    if (!lease->renewable || !grace_may_apply(req, &term) || !may_be_in_use(lease))
        return OK;
    int rc = lease_get_term(req, lease, &term);
    if (rc == OK)
        rc = grace_apply(req, &term);
    if (term.expires_s != lease->expires_s) {
        lease->last_renewal_s = term.granted_s;
        lease->expires_s = term.expires_s;
        lease->ttl_s = term.expires_s - term.granted_s;
    }
    return rc;
}

void lease_note_extension(struct request *req, struct lease *lease)
{
    json_object_set_new(lease->record, "extended", json_integer(lease_now_s(req)));
}

/* The last time that the lease may have been extended without updating the credential in the external service; or 0. */
static int64_t extended_s(const struct request *req, const struct lease *lease)
{
    return MAX(grace_promoted_s(req), json_int(lease->record, "extended", 0));
}

bool lease_is_in_grace(const struct request *req, const struct lease *lease)
{
    return lease->issued_s <= extended_s(req, lease) && may_be_in_use(lease) &&
           lease->expires_s > MAX(lease->filed_s, request_time_s(req));
}

/* ---- Updating the credential in the external service ---- */

/*
 * True if the lease's token has ended. Such a lease will be revoked when the quarantine ends, so its credential is not
 * extended.
 */
static bool has_lost_token(struct request *req, const struct lease *lease)
{
    struct token *token;
    bool has_lost = *lease->token != '\0' && token_lookup_hash(req, lease->token, &token) == ERR_DENIED;
    req->err = (struct err){0};
    return has_lost;
}

/* After a conflict with a client's renewal this runs again, so the target ends up with the expiry of that renewal. */
static int extend_and_refile(struct request *req, void *id)
{
    struct lease *lease;
    int rc = lease_get(req, id, &lease);
    if (rc != OK || !may_be_in_use(lease))
        return rc;
    req->waits_at = req->mount->uuid; /* the worker's threads may wait */
    if (lease->state == LEASE_ACTIVE && !has_lost_token(req, lease))
        rc = lease_update_target(req, lease);
    return rc == OK ? lease_refile(req, lease, lease->expires_s) : rc;
}

/* The pause equals the time since the extension, so it doubles with each retry. */
static int file_for_retry(struct request *req, void *id)
{
    struct lease *lease;
    int rc = lease_get(req, id, &lease);
    if (rc != OK || !lease_is_in_grace(req, lease))
        return rc;
    int64_t now_s = lease_now_s(req), pause_s = MIN(now_s - extended_s(req, lease), RETRY_S_MAX);
    return lease_refile(req, lease, MIN(now_s + MAX(pause_s, 1), lease->expires_s));
}

int lease_settle_grace(struct core *core, uint64_t epoch, const char *id, const char *mount_uuid)
{
    const char *namespace_id = namespace_id_in(id);
    struct err err = {0};
    int rc = ERR_CONFLICT;
    for (int i = 0; rc == ERR_CONFLICT && i < CONFLICTS_MAX; i++)
        rc = request_run_engine(core, epoch, namespace_id, mount_uuid, OP_UPDATE, extend_and_refile, (void *)id, &err);
    if (rc != OK && request_run_within(core, epoch, namespace_id, file_for_retry, (void *)id, NULL) == OK)
        log_warn("lease", "cannot extend a credential to its lease's new end (will be retried): %s", err_text(&err));
    return rc;
}
