/* SPDX-License-Identifier: Apache-2.0 */
/* follow.c — a secondary's leader fetches the primary's changes, and commits them with its new position. */
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/failpoint.h"
#include "base/format.h"
#include "base/log.h"
#include "core/node/site/site_private.h"
#include "storage/snapshot/restore.h"
#include "storage/txn/batch.h"

#define BATCH_MS          20 /* between two fetches, unless more is waiting */
#define RETRY_FIRST_MS    50
#define RETRY_MAX_MS      1000
#define COPY_RETRY_MAX_MS 10000
#define STORE_IDLE_MS     10000 /* how often a position is stored although nothing has changed */
#define COMPARE_MS        2000

/* ---- Status for other threads ---- */

static void publish_upstream(struct site *site)
{
    pthread_mutex_lock(&site->mutex);
    site->upstream = site->follower.upstream;
    pthread_mutex_unlock(&site->mutex);
}

struct upstream upstream_get(struct core *core)
{
    struct site *site = core->node->site;
    pthread_mutex_lock(&site->mutex);
    struct upstream upstream = site->upstream;
    pthread_mutex_unlock(&site->mutex);
    return upstream;
}

bool upstream_is_connected(const struct upstream *upstream)
{
    return heartbeat_is_recent(&upstream->heartbeat) && upstream->failure.code == OK;
}

bool upstream_is_live(const struct upstream *upstream)
{
    return upstream_is_connected(upstream) && !upstream->has_ended;
}

int64_t upstream_data_age_ms(struct core *core, const struct upstream *upstream, const struct site_position *position)
{
    int64_t current_ms = upstream->current_ms > position->current_ms ? upstream->current_ms : position->current_ms;
    int64_t age_ms = core_time_ms(core) - upstream->heartbeat.skew_ms - current_ms;
    return position->index != 0 && !position->is_final && age_ms > 0 ? age_ms : 0;
}

int64_t upstream_lag_ms(struct core *core, const struct upstream *upstream, const struct site_position *position)
{
    bool is_following = upstream_is_live(upstream) && !upstream->is_copying;
    return is_following ? upstream->heartbeat.lag_ms : upstream_data_age_ms(core, upstream, position);
}

/* ---- One exchange ---- */

static void add_report(const struct follower *follower, const struct site_records *records, json_t *head)
{
    const struct upstream *upstream = &follower->upstream;
    json_object_update_new(head, json_pack("{s:I, s:I, s:I, s:o, s:o}", "duration_ms",
                                           (json_int_t)upstream->heartbeat.duration_ms, "skew_ms",
                                           (json_int_t)upstream->heartbeat.skew_ms, "lag_ms",
                                           (json_int_t)upstream_lag_ms(follower->core, upstream, &records->position),
                                           "addresses", site_own_addresses(follower->core), "problems",
                                           problems_of_secondary(follower->core, records, upstream)));
    json_object_update_new(
        head, json_pack("{s:I, s:I, s:I}", "data_age_ms",
                        (json_int_t)upstream_data_age_ms(follower->core, upstream, &records->position),
                        "copied_records", (json_int_t)(upstream->is_copying ? upstream->copied_records : 0),
                        "total_records", (json_int_t)upstream->total_records));
}

/* Assumes the smallest skew that the round trip allows, so that a slow response is not mistaken for a wrong clock. */
static void note_heartbeat(struct follower *follower, const json_t *response, int64_t sent_ms)
{
    struct heartbeat *heartbeat = &follower->upstream.heartbeat;
    int64_t ahead_ms = core_time_ms(follower->core) - site_number(response, "now_ms");
    heartbeat->seen_ms = clock_steady_ms();
    int64_t duration_ms = heartbeat->seen_ms - sent_ms - site_number(response, "held_ms");
    heartbeat->duration_ms = duration_ms > 0 ? duration_ms : 0;
    heartbeat->skew_ms = ahead_ms > heartbeat->duration_ms ? ahead_ms - heartbeat->duration_ms
                         : ahead_ms < 0                    ? ahead_ms
                                                           : 0;
}

int follow_check_format(struct core *core, int64_t format, struct err *err)
{
    if (format > cluster_format(core->cluster))
        return err_set(err, ERR_UNSUPPORTED, "the primary writes a newer format: upgrade all nodes of this site");
    return format_check_peer((uint8_t)MAX(format, 0), "a node of the primary", err);
}

static int check_response(struct core *core, const struct site_message *response, struct err *err)
{
    if (json_str_is(response->head, "result", "diverged"))
        return err_set(err, ERR_CONFLICT,
                       "the primary's history does not include this site's data, which is kept. If the primary was "
                       "restored on purpose, join it again to replace the data. Otherwise, promote this site");
    return response->body.len > 0
               ? follow_check_format(core, entry_format(response->body.data, response->body.len), err)
               : OK;
}

int follow_call(struct follower *follower, const struct site_records *records, json_t *head,
                struct site_message *ret_response, struct err *err)
{
    snprintf(follower->upstream.address, sizeof follower->upstream.address, "%s", site_link_address(follower->link));
    publish_upstream(follower->core->node->site);
    add_report(follower, records, head);
    (void)failpoint("site.before_call");
    int64_t sent_ms = clock_steady_ms();
    int rc = site_link_call(follower->link, head, ret_response, err);
    json_decref(head);
    if (rc != OK)
        return rc;
    note_heartbeat(follower, ret_response->head, sent_ms);
    follower->upstream.namespace_rules = site_number(ret_response->head, "namespace_rules");
    if ((rc = check_response(follower->core, ret_response, err)) != OK)
        site_message_close(ret_response);
    return rc;
}

/* ---- Applying ---- */

static int add_op(void *entry, const struct entry_op *op)
{
    if (txn_is_site_key(op->key))
        return ERR_CORRUPT;
    entry_add_op(entry, op);
    return OK;
}

/* The entry carries the primary's time, so that this site's cluster time never falls below it. */
static int apply_fetched(struct site_change *change, void *arg)
{
    const struct site_message *response = arg;
    struct site_records *records = &change->records;
    if (cluster_room(change->core->cluster) == CLUSTER_ROOM_SCARCE) /* keep the remaining space for a promotion */
        return err_set(change->err, ERR_NOSPACE, "the disk of this site's leader is almost full");
    records->position = site_position_read(json_map_at(response->head, "position"));
    if (records->position.index == 0 ||
        entry_walk(response->body.data, response->body.len, add_op, &change->entry) != OK)
        return err_set(change->err, ERR_UPSTREAM, SITE_MALFORMED);
    restore_stamp(&change->entry, cluster_format(change->core->cluster), site_number(response->head, "now_ms"));
    json_object_set_new(records->site, "generation", json_integer(site_number(response->head, "generation")));
    json_object_set_new(site_link_find(records->site, site_upstream_id(records->site)), "addresses",
                        site_read_addresses(response->head));
    return OK;
}

static bool has_moved(const struct site_position *from, const struct site_position *to)
{
    return to->index != from->index || strcmp(to->history, from->history) != 0 || to->is_final != from->is_final;
}

static void note_lag(struct upstream *upstream, const json_t *response)
{
    struct heartbeat *heartbeat = &upstream->heartbeat;
    int64_t oldest_ms = site_number(response, "oldest_ms");
    int64_t since_sent_ms = heartbeat->duration_ms / 2 + clock_steady_ms() - heartbeat->seen_ms;
    heartbeat->lag_ms = oldest_ms != 0 ? site_number(response, "now_ms") - oldest_ms + since_sent_ms : 0;
}

static int take_entries(struct follower *follower, const struct site_records *records, struct site_message *response,
                        struct err *err)
{
    const struct site_position position = site_position_read(json_map_at(response->head, "position"));
    bool is_new = has_moved(&records->position, &position);
    bool is_due = is_new || position.current_ms - records->position.current_ms >= STORE_IDLE_MS;
    int rc = is_due ? site_change(follower->core, follower->epoch, apply_fetched, response, err) : OK;
    if (rc != OK)
        return rc;
    note_lag(&follower->upstream, response->head);
    follower->upstream.current_ms = position.current_ms;
    bool has_ended = !is_new && position.current_ms == position.time_ms; /* a demoted primary answers at once */
    follower->upstream.has_ended = has_ended;
    follower->pause_ms = json_flag(response->head, "more", false) ? 0 : has_ended ? RETRY_MAX_MS / 2 : BATCH_MS;
    return OK;
}

/* ---- Comparing the data. Two sites cannot outvote each other, so a difference is reported and never repaired. ---- */

static int mark_differing(struct site_change *change, void *arg)
{
    (void)arg;
    json_object_set_new(change->records.site, "differs", json_true());
    log_error("site", "this site's data differs from the primary's");
    return OK;
}

static int compare_slice(struct follower *follower, const char *expected, struct err *err)
{
    char digest[SITE_HASH_SIZE];
    struct store_view *view;
    int rc = store_view_begin(follower->core->store, &view, err);
    if (rc != OK)
        return rc;
    rc = slice_digest(view, follower->slice, digest, err);
    store_view_end(view);
    follower->compared_ms = clock_steady_ms();
    if (rc == OK && !secret_equal_str(digest, expected))
        rc = site_change(follower->core, follower->epoch, mark_differing, NULL, err);
    follower->upstream.compared_slices += rc == OK;
    return rc;
}

/* ---- Following ---- */

static json_t *fetch_request(const struct follower *follower, const struct site_records *records)
{
    bool compares =
        clock_steady_ms() - follower->compared_ms >= COMPARE_MS && !json_flag(records->site, "differs", false);
    return json_pack("{s:s, s:o, s:b, s:o*}", "kind", "fetch", "position", site_position_json(&records->position),
                     "wait", upstream_is_connected(&follower->upstream), "digest_from",
                     compares ? slice_key_json(follower->slice) : NULL);
}

/* ERR_NOTFOUND: the primary's log does not reach back to the position. */
static int fetch_entries(struct follower *follower, const struct site_records *records, struct err *err)
{
    struct site_message response;
    int64_t sent_ms = clock_steady_ms();
    int rc = follow_call(follower, records, fetch_request(follower, records), &response, err);
    if (rc != OK)
        return rc;
    const char *digest = json_str(response.head, "digest", NULL);
    bool needs_copy = json_str_is(response.head, "result", "copy");
    rc = needs_copy ? ERR_NOTFOUND : take_entries(follower, records, &response, err);
    bool is_final = rc == OK && site_position_read(json_map_at(response.head, "position")).is_final;
    follower->upstream.confirmed_ms = is_final ? sent_ms : 0;
    if (rc == OK && digest != NULL)
        rc = compare_slice(follower, digest, err);
    site_message_close(&response);
    return rc;
}

void follow_note_result(struct follower *follower, int rc, const struct err *err)
{
    struct err *failure = &follower->upstream.failure;
    if (rc != OK && rc != failure->code && site_epoch(follower->core) == follower->epoch)
        log_warn("site", "cannot follow the primary: %s", err_text(err));
    if (rc == OK && failure->code != OK)
        log_info("site", "following the primary again");
    if (rc != OK)
        follower->upstream.confirmed_ms = 0;
    *failure = rc != OK ? *err : (struct err){0};
    failure->code = rc;
    publish_upstream(follower->core->node->site);
}

void follow_end(struct site *site)
{
    site_link_close(site->follower.link);
    site->follower = (struct follower){0};
    publish_upstream(site);
}

static struct follower *follower_of(struct core *core, uint64_t epoch, const json_t *record)
{
    struct follower *follower = &core->node->site->follower;
    const char *link_id = site_upstream_id(record);
    const json_t *link = site_link_find(record, link_id);
    if (follower->epoch != epoch) {
        follow_end(core->node->site);
        *follower = (struct follower){
            .core = core, .epoch = epoch, .link = site_link_open(core, epoch, link_id, link, LINK_SILENCE_MS)};
    }
    site_link_update(follower->link, link);
    return follower;
}

int64_t follow_step(struct core *core, uint64_t epoch, const struct site_records *records)
{
    struct follower *follower = follower_of(core, epoch, records->site);
    struct err err = {0};
    bool may_replace = json_flag(records->site, "needs_copy", false);
    int rc = may_replace ? ERR_NOTFOUND : fetch_entries(follower, records, &err);
    bool copies = rc == ERR_NOTFOUND;
    if (copies)
        rc = copy_run(follower, records, may_replace, &err);
    follow_note_result(follower, rc, &err);
    if (rc != OK)
        follower->pause_ms =
            backoff_next_ms(RETRY_FIRST_MS, copies ? COPY_RETRY_MAX_MS : RETRY_MAX_MS, follower->pause_ms);
    return follower->pause_ms;
}
