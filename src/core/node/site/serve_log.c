/* SPDX-License-Identifier: Apache-2.0 */
/*
 * serve_log.c — answers a fetch: the applied entries after a position, merged into one.
 *
 * The response's "result" is "entries", "copy" if the log cannot provide them, or "diverged".
 */
#include <string.h>

#include "base/clock.h"
#include "base/failpoint.h"
#include "base/wait.h"
#include "core/node/site/history.h"
#include "core/node/site/site_private.h"
#include "raft/log.h"
#include "storage/snapshot/restore.h"
#include "storage/txn/batch.h"

#define POLL_MS 1000
/* polling interval; unlike a wakeup per write, polling costs writes nothing, and batches them */
#define LOOK_US            20000
#define FOLLOWED_ENTRY_MAX (ENTRY_SIZE_MAX - (1u << 20)) /* leaves room for the secondary's own records */

/* ---- The position ---- */

/*
 * True if this log's entry at the position has the position's hash, or if either is unavailable. This detects a
 * rollback without a restart, such as that of a VM with its memory, which begins no new history (history.h).
 */
static bool matches_log(struct core *core, const struct site_position *position)
{
    char hash[SITE_HASH_SIZE];
    struct entry *entry = position->hash[0] != '\0' ? cluster_log_read(core->cluster, position->index) : NULL;
    if (entry == NULL)
        return true;
    site_hash(entry->data, entry->len, hash);
    entry_unref(entry);
    return secret_equal_str(hash, position->hash);
}

static bool was_matched(const struct site_call *call, const struct site_position *position)
{
    struct peer peer = peers_get(call->req->core, call->link_id);
    json_decref(peer.problems);
    return peer.position.index == position->index && secret_equal_str(peer.position.hash, position->hash);
}

bool serve_locate(struct site_call *call, const struct site_records *records, struct site_position *ret_position)
{
    *ret_position = site_position_read(json_map_at(call->head, "position"));
    return history_locate(records, ret_position) &&
           (was_matched(call, ret_position) || matches_log(call->req->core, ret_position));
}

/* ---- The entries ---- */

static int add_op(void *body, const struct entry_op *op)
{
    if (!txn_is_site_key(op->key) && !(op->is_delete && failpoint("site.skip_deletes")))
        entry_add_op(body, op);
    return OK;
}

/*
 * Adds an entry's changes to the response, and advances the position. The entries of a snapshot restore add nothing: an
 * unfinished restore changes no record, and after a finished one, no earlier position is accepted (history.h).
 */
static int add_entry(struct site_call *call, const struct entry *entry, struct site_position *position)
{
    int64_t time_ms = entry->type == ENTRY_COMMAND ? entry_time_ms(entry->data, entry->len) : 0;
    bool has_ops = entry->type == ENTRY_COMMAND && !restore_is_entry(entry->data, entry->len);
    int rc = has_ops ? entry_walk(entry->data, entry->len, add_op, &call->response.body) : OK;
    if (rc != OK)
        return rc;
    if (site_number(call->response.head, "oldest_ms") == 0)
        site_respond(call, "oldest_ms", json_integer(time_ms));
    position->index = entry->index;
    position->time_ms = time_ms > position->time_ms ? time_ms : position->time_ms;
    return OK;
}

/* Advances the position towards `end`. False if not even the next entry can be sent. */
static bool add_entries(struct site_call *call, uint64_t end, struct site_position *position)
{
    struct entry *last = NULL;
    for (size_t bytes = 0; position->index < end; bytes += last->len) {
        struct entry *entry = cluster_log_read(call->req->core->cluster, position->index + 1);
        bool fits = entry != NULL && bytes + entry->len <= (last == NULL ? FOLLOWED_ENTRY_MAX : SITE_BATCH_BYTES);
        if (!fits || add_entry(call, entry, position) != OK) {
            entry_unref(entry);
            break;
        }
        entry_unref(last);
        last = entry;
    }
    if (last == NULL)
        return position->index == end;
    site_hash(last->data, last->len, position->hash);
    entry_unref(last);
    return true;
}

static void add_digest(struct site_call *call, struct store_view *view)
{
    unsigned char key[STORE_KEY_SIZE];
    char digest[SITE_HASH_SIZE];
    if (slice_key_read(call->head, "digest_from", key) && slice_digest(view, key, digest, NULL) == OK)
        site_respond(call, "digest", json_string(digest));
}

static bool is_successor(const struct site_call *call, const json_t *site)
{
    return strcmp(json_str(site, "successor", ""), json_str(call->link, "site", "-")) == 0;
}

/* Builds the response, and returns its "result". viewed_ms is the cluster time just before the view was opened. */
static const char *answer_fetch(struct site_call *call, struct store_view *view, const struct site_records *records,
                                int64_t viewed_ms)
{
    const struct site_position end = history_end(records);
    struct site_position position;
    bool is_known = serve_locate(call, records, &position);
    peers_note(call, is_known ? &position : NULL);
    if (!is_known)
        return "diverged";
    entry_begin(&call->response.body, serve_format(records->state), 0);
    if (!add_entries(call, end.index, &position))
        return "copy";
    bool is_at_end = position.index == end.index;
    history_label(records, &position);
    position.current_ms = is_at_end && site_mode_of(records->site) == SITE_PRIMARY ? viewed_ms : position.time_ms;
    position.is_final = is_at_end && is_successor(call, records->site);
    site_respond(call, "position", site_position_json(&position));
    site_respond(call, "more", json_boolean(!is_at_end));
    if (is_at_end)
        add_digest(call, view);
    return "entries";
}

/* ---- The request ---- */

struct long_poll {
    const struct request *req;
    uint64_t index; /* the last index that the other site has */
};

static bool has_news(void *arg)
{
    const struct long_poll *poll = arg;
    struct core *core = poll->req->core;
    struct store_position state;
    store_position(core->store, &state, NULL);
    return state.index != poll->index || core_epoch(core) != poll->req->epoch || atomic_load(&core->hands_over);
}

static void await_entries(const struct site_call *call)
{
    struct long_poll poll = {call->req, site_position_read(json_map_at(call->head, "position")).index};
    if (json_flag(call->head, "wait", false))
        wait_until(&(struct wait){
            .is_over = has_news, .arg = &poll, .deadline_ms = clock_steady_ms() + POLL_MS, .poll_us = LOOK_US});
}

static int put_addresses(struct site_change *change, void *arg)
{
    const struct site_call *call = arg;
    json_object_set_new(site_link_find(change->records.site, call->link_id), "addresses",
                        site_read_addresses(call->head));
    return OK;
}

static void note_addresses(struct site_call *call)
{
    json_t *addresses = site_read_addresses(call->head);
    if (!json_equal(addresses, json_list_at(call->link, "addresses")))
        (void)!site_change(call->req->core, call->req->epoch, put_addresses, call, NULL); /* the next fetch retries */
    json_decref(addresses);
}

int serve_fetch(struct site_call *call)
{
    struct request *req = call->req;
    struct site_records records;
    struct store_view *view;
    note_addresses(call);
    await_entries(call);
    int64_t viewed_ms = core_time_ms(req->core);
    int rc = store_view_begin(req->core->store, &view, &req->err);
    if (rc != OK)
        return rc;
    rc = site_records_read(view, &records, &req->err);
    if (rc == OK && site_link_find(records.site, call->link_id) == NULL)
        rc = fail(req, ERR_DENIED, "the secondary was revoked");
    if (rc == OK)
        site_respond(call, "result", json_string(answer_fetch(call, view, &records, viewed_ms)));
    site_records_close(&records);
    store_view_end(view);
    return rc;
}
