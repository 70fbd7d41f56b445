/* SPDX-License-Identifier: Apache-2.0 */
/* role.c — enabling, disabling and demoting a site. */

#include "base/log.h"
#include "core/node/cluster/autopilot.h"
#include "core/node/site/site_private.h"

/* ---- Enabling and disabling ---- */

static int enable_primary(struct site_change *change, void *req)
{
    char id[SITE_ID_SIZE], cluster_id[37];
    json_t *site = change->records.site;
    random_base62(id, sizeof id - 1);
    random_uuid(cluster_id);
    json_object_update_new(site, json_pack("{s:s, s:s}", "id", json_str(site, "id", id), "cluster_id", cluster_id));
    int rc = site_apply(change, ON_ENABLE, "");
    return rc == OK ? autopilot_move_to_site(req, site) : rc;
}

int site_enable_primary(struct request *req)
{
    int rc = site_change(req->core, req->epoch, enable_primary, req, &req->err);
    site_wake(req->core);
    return rc;
}

int site_disable_primary(struct request *req)
{
    return site_change(req->core, req->epoch, site_apply_event, &(enum site_event){ON_DISABLE}, &req->err);
}

/* If the first copy has not finished, the cluster still has its own data, and goes back to using it. */
int site_disable_secondary(struct request *req)
{
    return site_change_role(req->core, req->epoch, site_apply_event, &(enum site_event){ON_DETACH}, &req->err);
}

/* ---- Demoting ---- */

/* Leaves ret_id unchanged if there is no secondary. */
static int find_successor(const json_t *site, const char *name, const char **ret_id, struct err *err)
{
    const char *link_id;
    json_t *link;
    int n = 0;
    json_object_foreach(json_map_at(site, "links"), link_id, link) {
        if (site_link_is(link, "secondary") && (name[0] == '\0' || json_str_is(link, "name", name))) {
            *ret_id = json_str(link, "site", "");
            n++;
        }
    }
    if (n == 0 && name[0] != '\0')
        return err_set(err, ERR_INVALID, "there is no secondary named \"%.64s\"", name);
    return n <= 1 ? OK : err_set(err, ERR_INVALID, "there are %d secondaries: name one as successor", n);
}

static int apply_demotion(struct site_change *change, void *req)
{
    const char *successor = "";
    int rc = OK;
    if (role_serves(site_role_of(&change->records)))
        rc = find_successor(change->records.site, field_str(req, "successor", ""), &successor, change->err);
    return rc == OK ? site_apply(change, successor[0] != '\0' ? ON_HAND_OVER : ON_WITHDRAW, successor) : rc;
}

int site_demote(struct request *req)
{
    int rc = site_change_role(req->core, req->epoch, apply_demotion, req, &req->err);
    if (rc == OK)
        log_warn("site", "this site was demoted, and serves no secrets");
    return rc;
}
