/* SPDX-License-Identifier: Apache-2.0 */
/*
 * announce.c — of two primaries, the one that was promoted earlier demotes itself.
 *
 * A primary keeps announcing its promotion to each site that is not following it, and gets that site's in return. So
 * one working direction is enough. The link secret lies in clear on the disks, so an announcement also needs a MAC
 * under the keyring.
 */
#include "base/clock.h"
#include "base/encoding.h"
#include "base/log.h"
#include "core/commit/commit.h"
#include "core/node/site/site_private.h"

#define SILENCE_MS 1500
#define ROUND_MS   3000 /* no further address is tried after that */

static bool sign(struct core *core, const char *link_id, const json_t *promotion, char ret_mac[SITE_HASH_SIZE])
{
    unsigned char mac[32];
    struct buf text = BUF_INIT;
    buf_put_u64(&text, (uint64_t)site_number(promotion, "generation"));
    buf_put_u64(&text, (uint64_t)site_number(promotion, "promoted_ms"));
    buf_puts(&text, link_id);
    int rc = barrier_mac(core->barrier, "site-promotion", text.data, text.len, mac);
    if (rc == OK)
        hex_encode(mac, sizeof mac, ret_mac);
    buf_close(&text);
    return rc == OK;
}

/* A new reference; JSON null unless this site is a primary, or has replaced the other one. */
static json_t *own_promotion(struct core *core, const char *link_id, const json_t *site)
{
    char mac[SITE_HASH_SIZE];
    bool has_replaced = site_link_is(site_link_find(site, link_id), "former");
    if ((site_mode_of(site) != SITE_PRIMARY && !has_replaced) || !sign(core, link_id, site, mac))
        return json_null();
    return json_pack("{s:I, s:I, s:s}", "generation", (json_int_t)site_number(site, "generation"), "promoted_ms",
                     (json_int_t)site_number(site, "promoted_ms"), "mac", mac);
}

static bool supersedes(struct core *core, const char *link_id, const json_t *promotion, const json_t *site)
{
    char mac[SITE_HASH_SIZE];
    int64_t ahead = site_number(promotion, "generation") - site_number(site, "generation");
    if (ahead == 0)
        ahead = site_number(promotion, "promoted_ms") - site_number(site, "promoted_ms");
    return site_mode_of(site) == SITE_PRIMARY && ahead > 0 && sign(core, link_id, promotion, mac) &&
           secret_equal_str(mac, json_str(promotion, "mac", ""));
}

/* It takes the generation, so that its own next promotion wins. */
static int yield_to(struct site_change *change, void *promotion)
{
    int rc = site_require_mode(change->records.site, SITE_PRIMARY, change->err);
    if (rc != OK)
        return rc;
    site_retire(change, "");
    json_object_set_new(change->records.site, "generation", json_integer(site_number(promotion, "generation")));
    return OK;
}

/* The node may have been active in this epoch before it was sealed, so requests from then may still try to commit. */
static int yield_before_activation(struct core *core, uint64_t epoch, json_t *promotion, struct err *err)
{
    commit_pause(core->commit);
    int rc = site_change(core, epoch, yield_to, promotion, err);
    if (rc == OK)
        commit_forbid(core->commit, epoch);
    commit_resume(core->commit);
    return rc;
}

static int demote_self(struct core *core, uint64_t epoch, json_t *promotion, bool is_serving, struct err *err)
{
    int rc = is_serving ? site_change_role(core, epoch, yield_to, promotion, err)
                        : yield_before_activation(core, epoch, promotion, err);
    if (rc == OK)
        log_warn("site", "another site was promoted, so this one serves no secrets any more. It keeps its data until "
                         "\"coffer operator site join\"");
    return rc == ERR_INVALID ? OK : rc; /* it has heard of it in both directions at once */
}

int serve_announce(struct site_call *call)
{
    struct request *req = call->req;
    json_t *promotion = json_map_at(call->head, "promotion");
    if (supersedes(req->core, call->link_id, promotion, call->site))
        return demote_self(req->core, req->epoch, promotion, true, &req->err);
    site_respond(call, "promotion", own_promotion(req->core, call->link_id, call->site));
    return OK;
}

static bool needs_announcement(struct core *core, const char *link_id, const json_t *link)
{
    struct peer peer = peers_get(core, link_id);
    json_decref(peer.problems);
    return site_link_is(link, "former") || (site_link_is(link, "secondary") && !heartbeat_is_recent(&peer.heartbeat));
}

/* The other site's promotion if it is the later one, as a new reference; else NULL. */
static json_t *announce(struct core *core, uint64_t epoch, const json_t *site, const char *link_id, int64_t deadline_ms)
{
    struct site_message response = {0};
    struct err err = {0};
    struct site_link *link = site_link_open(core, epoch, link_id, site_link_find(site, link_id), SILENCE_MS);
    json_t *head = json_pack("{s:s, s:o}", "kind", "announce", "promotion", own_promotion(core, link_id, site));
    if (site_link_call_any(link, head, deadline_ms, &response, &err) != OK)
        log_debug("site", "an announcement failed: %s", err_text(&err));
    json_t *promotion = json_map_at(response.head, "promotion");
    promotion = supersedes(core, link_id, promotion, site) ? json_incref(promotion) : NULL;
    site_message_close(&response);
    json_decref(head);
    site_link_close(link);
    return promotion;
}

int announce_all(struct core *core, uint64_t epoch, const json_t *site, bool is_serving, struct err *err)
{
    int64_t deadline_ms = is_serving ? INT64_MAX : clock_steady_ms() + ROUND_MS;
    json_t *link, *later = NULL;
    const char *link_id;
    json_object_foreach(json_map_at(site, "links"), link_id, link)
    {
        if (later == NULL && needs_announcement(core, link_id, link))
            later = announce(core, epoch, site, link_id, deadline_ms);
    }
    int rc = later != NULL ? demote_self(core, epoch, later, is_serving, err) : OK;
    json_decref(later);
    return rc;
}
