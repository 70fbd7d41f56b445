/* SPDX-License-Identifier: Apache-2.0 */
/* role.c — enabling, disabling, demoting and promoting a site. */
#include <string.h>

#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "core/node/cluster/autopilot.h"
#include "core/node/namespace/realm_seal.h"
#include "core/node/site/history.h"
#include "core/node/site/site_private.h"
#include "core/node/snapshot/quarantine.h"
#include "core/records/request/request_run.h"

int site_require_mode(const json_t *site, enum site_mode mode, struct err *err)
{
    enum site_mode actual = site_mode_of(site);
    if (actual == mode)
        return OK;
    if (actual == SITE_DISABLED)
        return err_set(err, ERR_INVALID, "replication is not enabled on this cluster");
    if (mode == SITE_DISABLED)
        return err_set(err, ERR_INVALID, "this cluster is already a %s site", site_mode_name(actual));
    return err_set(err, ERR_INVALID, "this site is a %s, not a %s", site_mode_name(actual), site_mode_name(mode));
}

static void set_mode(json_t *site, enum site_mode mode)
{
    json_object_set_new(site, "mode", json_string(site_mode_name(mode)));
    json_object_del(site, "successor");
    json_object_del(site, "needs_copy");
}

static void unlink_site(struct site_records *records, enum site_mode mode)
{
    set_mode(records->site, mode);
    json_object_set_new(records->site, "links", json_object());
    json_array_clear(records->histories);
}

/* ---- Enabling and disabling ---- */

int site_found(struct site_change *change, struct request *req, enum site_mode mode)
{
    char id[SITE_ID_SIZE];
    random_base62(id, sizeof id - 1);
    if (json_object_get(change->records.site, "id") == NULL)
        json_object_set_new(change->records.site, "id", json_string(id));
    unlink_site(&change->records, mode);
    return autopilot_move_to_site(req, change->records.site);
}

static int enable_primary(struct site_change *change, void *req)
{
    char cluster_id[37];
    int rc = site_require_mode(change->records.site, SITE_DISABLED, change->err);
    if (rc != OK || (rc = site_found(change, req, SITE_PRIMARY)) != OK)
        return rc;
    random_uuid(cluster_id);
    json_object_set_new(change->records.site, "cluster_id", json_string(cluster_id));
    history_begin(&change->records, NULL);
    return OK;
}

int site_enable_primary(struct request *req)
{
    int rc = request_require_format(req, FORMAT_2_2, "replication to another site");
    if (rc == OK)
        rc = site_change(req->core, req->epoch, enable_primary, req, &req->err);
    site_wake(req->core);
    return rc;
}

static int disable_primary(struct site_change *change, void *arg)
{
    (void)arg;
    int rc = site_require_mode(change->records.site, SITE_PRIMARY, change->err);
    if (rc == OK)
        unlink_site(&change->records, SITE_DISABLED);
    return rc;
}

int site_disable_primary(struct request *req)
{
    return site_change(req->core, req->epoch, disable_primary, NULL, &req->err);
}

/* Before its first copy has ended, a cluster still has its own data, and returns to it. */
static int disable_secondary(struct site_change *change, void *arg)
{
    (void)arg;
    int rc = site_require_mode(change->records.site, SITE_SECONDARY, change->err);
    if (rc == OK)
        unlink_site(&change->records, change->records.position.index != 0 ? SITE_SECONDARY : SITE_DISABLED);
    return rc;
}

int site_disable_secondary(struct request *req)
{
    return site_change_role(req->core, req->epoch, disable_secondary, NULL, &req->err);
}

/* ---- Demoting ---- */

void site_retire(struct site_change *change, const char *successor)
{
    struct site_records *records = &change->records;
    records->position = history_end(records);
    records->position.current_ms = core_time_ms(change->core);
    records->position.is_final = strcmp(successor, json_str(records->site, "id", "")) == 0;
    set_mode(records->site, SITE_SECONDARY);
    json_object_set_new(records->site, "successor", json_string(successor));
}

/* A primary without secondaries succeeds itself. */
static int find_successor(const json_t *site, const char *name, const char **ret_id, struct err *err)
{
    const char *link_id;
    json_t *link;
    int n = 0;
    *ret_id = json_str(site, "id", "");
    json_object_foreach(json_map_at(site, "links"), link_id, link)
    {
        if (site_link_is(link, "secondary") && (name[0] == '\0' || strcmp(json_str(link, "name", ""), name) == 0)) {
            *ret_id = json_str(link, "site", "");
            n++;
        }
    }
    if (n == 0 && name[0] != '\0')
        return err_set(err, ERR_INVALID, "there is no secondary named \"%.64s\"", name);
    return n <= 1 ? OK : err_set(err, ERR_INVALID, "there are %d secondaries: name one as successor", n);
}

static int demote(struct site_change *change, void *req)
{
    const char *successor = "";
    int rc = site_require_mode(change->records.site, SITE_PRIMARY, change->err);
    if (rc == OK)
        rc = find_successor(change->records.site, field_str(req, "successor", ""), &successor, change->err);
    if (rc == OK)
        site_retire(change, successor);
    return rc;
}

int site_demote(struct request *req)
{
    int rc = site_change_role(req->core, req->epoch, demote, req, &req->err);
    if (rc == OK)
        log_warn("site", "this site was demoted, and serves no secrets");
    return rc;
}

/* ---- Promoting ---- */

struct promotion {
    bool may_force;
    int64_t asked_ms; /* steady clock */
    bool is_forced;
    int64_t data_age_ms;
};

static int check_promotion(struct site_change *change, struct promotion *promotion)
{
    const struct site_position *position = &change->records.position;
    const struct upstream upstream = upstream_get(change->core);
    int rc = site_require_mode(change->records.site, SITE_SECONDARY, change->err);
    if (rc == OK && position->index == 0)
        rc = err_set(change->err, ERR_INVALID, "this site has no complete copy of the primary's data yet");
    bool was_final = position->is_final;
    handover_verify(change->core, &change->records, promotion->asked_ms);
    promotion->is_forced = !position->is_final;
    promotion->data_age_ms = upstream_data_age_ms(change->core, &upstream, position);
    if (rc != OK || !promotion->is_forced || promotion->may_force)
        return rc;
    if (was_final)
        return err_set(change->err, ERR_INVALID,
                       "the former primary does not confirm that it is still demoted. Try again when it is reachable "
                       "and unsealed, or set force=true and lose anything that it has written since");
    return err_set(change->err, ERR_INVALID,
                   "no primary has handed over to this site, whose data is %.1f s old. Demote the primary first, or "
                   "set force=true and lose what it has written since",
                   (double)promotion->data_age_ms / 1000);
}

/* The link stays, so that the former primary can be told. */
static void become_primary(struct site_change *change)
{
    json_t *site = change->records.site, *upstream = site_link_find(site, site_upstream_id(site));
    if (upstream != NULL)
        json_object_update_new(upstream, json_pack("{s:s, s:s}", "kind", "former", "name", "former-primary"));
    set_mode(site, SITE_PRIMARY);
    json_object_del(site, "differs");
    json_object_set_new(site, "generation", json_integer(site_number(site, "generation") + 1));
    json_object_set_new(site, "promoted_ms", json_integer(core_time_ms(change->core)));
    history_begin(&change->records, &change->records.position);
    change->records.position = (struct site_position){0};
}

static int promote(struct site_change *change, void *arg)
{
    struct promotion *promotion = arg;
    int rc = check_promotion(change, promotion);
    if (rc == OK && promotion->is_forced)
        rc = quarantine_put_promotion(change->core, change->records.position.current_ms, &change->entry, change->err);
    if (rc == OK)
        become_primary(change);
    return rc;
}

/* The promotion has happened, so a failure here is only a warning. */
static json_t *list_sealed_namespaces(struct request *req)
{
    json_t *paths = json_array();
    request_own(req, paths);
    if (request_begin_txn(req) != OK || realm_list_sealed(req, paths) != OK)
        reply_warn(req, "the list of sealed namespaces is incomplete");
    if (json_array_size(paths) > 0)
        reply_warn(
            req, "the namespaces in sealed_namespaces serve nothing until their key holders unseal them at this site");
    return json_list_sorted(paths);
}

static void reply_promoted(struct request *req, const struct promotion *promotion)
{
    if (promotion->is_forced)
        reply_warn(req,
                   "a quarantine holds expired leases, automatic rotation and plugins' periodic work. Once the former "
                   "primary has stopped, end it with \"coffer operator raft quarantine revoke\" (or \"extend\"), "
                   "and find credentials whose leases were lost with \"coffer lease orphans\"");
    reply_data(req, json_pack("{s:b, s:I, s:o}", "forced", promotion->is_forced, "data_age_ms",
                              (json_int_t)promotion->data_age_ms, "sealed_namespaces", list_sealed_namespaces(req)));
}

int site_promote(struct request *req)
{
    struct promotion promotion = {.may_force = field_bool(req, "force", false), .asked_ms = clock_steady_ms()};
    handover_await(req->core, promotion.asked_ms, promotion.may_force);
    int rc = site_change_role(req->core, req->epoch, promote, &promotion, &req->err);
    if (rc != OK)
        return rc;
    log_warn("site", "this site was promoted%s", promotion.is_forced ? " by force" : "");
    reply_promoted(req, &promotion);
    return OK;
}
