/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outage.c — after an outage, a primary waits for its secondaries before it revokes or rotates anything by itself.
 *
 * The unsealed leader keeps advancing `served_ms`, the time at which the cluster last served, and the nodes gossip it.
 * Only a long gap counts as an outage, so an election or a rolling restart does not. After a long gap, `served_ms`
 * advances again only once the wait is stored, so a later election or restart cannot hide the outage. The permission to
 * revoke and rotate expires OUTAGE_MS after `served_ms`. So a process that was frozen has already lost it when it
 * resumes, whichever of its threads runs first.
 */
#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "core/node/site/site_private.h"
#include "core/records/expiry/quarantine_record.h"

#define OUTAGE_MS 5000 /* longer than a failover */
#define REMIND_MS 60000

/* ---- When the cluster last served ---- */

static void advance_served_time(struct site *site, int64_t served_ms)
{
    int64_t known_ms = site->served_ms;
    while (known_ms < served_ms && !atomic_compare_exchange_weak(&site->served_ms, &known_ms, served_ms))
        continue;
}

bool outage_has_passed(struct core *core, int64_t now_ms)
{
    return now_ms - core->node->site->served_ms >= OUTAGE_MS;
}

static void send_note(struct core *core)
{
    struct buf note = BUF_INIT;
    buf_put_u8(&note, NOTE_SERVED);
    buf_printf(&note, "{\"served_ms\":%lld}", (long long)core->node->site->served_ms);
    cluster_send_note(core->cluster, NULL, note.data, note.len);
    buf_close(&note);
}

void outage_take_note(struct core *core, const char *node_id, const char *note, size_t len)
{
    json_t *body = NULL;
    (void)node_id;
    if (note[0] == NOTE_SERVED && json_parse(note + 1, len - 1, &body, NULL) == OK)
        advance_served_time(core->node->site, site_number(body, "served_ms"));
    json_decref(body);
}

/* ---- The wait ---- */

int64_t outage_waiting_since_ms(const json_t *site)
{
    int64_t since_ms = 0;
    const char *id;
    json_t *link;
    json_object_foreach(json_map_at(site, "links"), id, link) {
        since_ms = MAX(since_ms, site_number(link, "awaited_ms"));
    }
    return site_mode_of(site) == SITE_PRIMARY ? since_ms : 0;
}

int64_t site_waiting_since_ms(struct core *core)
{
    json_t *site = NULL;
    int64_t since_ms = site_record_get(core, &site, NULL) == OK ? outage_waiting_since_ms(site) : 0;
    json_decref(site);
    return since_ms;
}

/*
 * Returns the links to sites that could be promoted during an outage, as a new array that shares the record's objects.
 */
static json_t *list_awaited(struct core *core, const struct site_records *records)
{
    json_t *links = json_array(), *link;
    const char *id;
    struct site_map map;
    site_map_load(core, records, &map);
    json_object_foreach(json_map_at(records->site, "links"), id, link) {
        if (role_after(map.sites->role, ON_OUTAGE) != ROLE_NONE &&
            link_is_awaited(json_str(link, "kind", ""), site_map_find(&map, json_str(link, "site", ""))->role))
            json_array_append(links, link);
    }
    return links;
}

int outage_begin_wait(struct site_change *change, void *arg)
{
    (void)arg;
    json_t *links = list_awaited(change->core, &change->records);
    int rc = json_array_size(links) > 0 ? site_apply(change, ON_OUTAGE, "") : OK;
    for (size_t i = 0; i < json_array_size(links); i++)
        json_object_set_new(json_array_get(links, i), "awaited_ms", json_integer(core_time_ms(change->core)));
    json_decref(links);
    /* Forget the nonces, so that a fetch that sat in a socket during the outage does not count as an answer. */
    peers_review(change->core, NULL);
    return rc;
}

/* Updates the value that quarantine_awaits_sites() reads. The lock orders this with changes of the site's record. */
static void publish_wait(struct core *core)
{
    struct site_records records;
    bool was_held = quarantine_awaits_sites(core);
    site_lock(core);
    if (site_records_get(core, &records, NULL) == OK) {
        json_t *links = list_awaited(core, &records);
        int64_t until_ms = json_array_size(links) > 0 ? core->node->site->served_ms + OUTAGE_MS : 0;
        atomic_store(&core->waits_from_ms, site_role_of(&records) == ROLE_WAITING ? 1 : until_ms);
        json_decref(links);
    }
    site_unlock(core);
    site_records_close(&records);
    if (was_held && !quarantine_awaits_sites(core))
        core_wake_expiry(core);
}

void outage_note_served(struct core *core, int64_t now_ms)
{
    advance_served_time(core->node->site, now_ms);
    publish_wait(core);
}

struct answer {
    const char *link_id;
    int64_t awaited_ms; /* the link's "awaited_ms" before the exchange; another outage may have changed it since */
};

static int take_answer(struct site_change *change, void *arg)
{
    const struct answer *answer = arg;
    json_t *link = site_link_find(change->records.site, answer->link_id);
    if (site_number(link, "awaited_ms") != answer->awaited_ms)
        return ERR_CONFLICT;
    json_object_del(link, "awaited_ms");
    return outage_waiting_since_ms(change->records.site) == 0 ? site_apply(change, ON_RESUME, "") : OK;
}

void outage_note_answer(struct core *core, uint64_t epoch, const json_t *site, const char *link_id)
{
    struct answer answer = {link_id, site_number(site_link_find(site, link_id), "awaited_ms")};
    if (answer.awaited_ms != 0 && site_change(core, epoch, take_answer, &answer, NULL) == OK)
        publish_wait(core);
}

int site_end_wait(struct request *req)
{
    int rc = site_change(req->core, req->epoch, site_apply_event, &(enum site_event){ON_RESUME}, &req->err);
    publish_wait(req->core);
    return rc;
}

/* ---- On every node ---- */

static void log_wait(struct site *site, const json_t *record)
{
    const char *id;
    json_t *link;
    bool is_waiting = outage_waiting_since_ms(record) != 0;
    if (!is_waiting && site->reminded_ms != 0)
        log_info("site", "the wait for the other sites is over");
    if (is_waiting && site->reminded_ms != 0 && clock_steady_ms() - site->reminded_ms < REMIND_MS)
        return;
    site->reminded_ms = is_waiting ? clock_steady_ms() : 0;
    json_object_foreach(json_map_at(record, "links"), id, link) {
        if (is_waiting && site_number(link, "awaited_ms") != 0)
            log_warn("site", SITE_WAITING, json_str(link, "name", ""));
    }
}

void outage_watch(struct core *core, const struct site_records *records)
{
    int64_t now_ms = core_time_ms(core);
    uint64_t epoch = core_leader_epoch(core);
    bool is_primary = role_serves(site_role_of(records));
    if (epoch != 0) {
        log_wait(core->node->site, records->site);
        if (!is_primary || !outage_has_passed(core, now_ms) ||
            site_change(core, epoch, outage_begin_wait, NULL, NULL) == OK)
            outage_note_served(core, now_ms);
    }
    if (site_mode_of(records->site) != SITE_DISABLED)
        send_note(core);
}
