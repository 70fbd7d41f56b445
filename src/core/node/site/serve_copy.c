/* SPDX-License-Identifier: Apache-2.0 */
/*
 * serve_copy.c — serves a full copy in slices. All come from one view of the state, which stays open between requests.
 *
 * The response's "result" is "records", "gone" if the view is not open any more, or "diverged".
 */
#include <string.h>

#include "base/clock.h"
#include "core/node/site/history.h"
#include "core/node/site/site_private.h"
#include "storage/state/integrity.h"
#include "storage/txn/batch.h"

#define RETRY_MS 10000 /* how long a finished copy stays open, in case its last response is lost */

static void end_copy(struct outgoing_copy *copy)
{
    if (copy->view != NULL)
        store_view_end(copy->view);
    *copy = (struct outgoing_copy){0};
}

void copies_end_unused(struct site *site, int64_t since_ms)
{
    pthread_mutex_lock(&site->copies_mutex);
    for (size_t i = 0; i < SITE_LINKS_MAX; i++)
        if (site->copies[i].used_ms < since_ms)
            end_copy(&site->copies[i]);
    pthread_mutex_unlock(&site->copies_mutex);
}

/* Returns the link's slot, or else clears and returns the least recently used one. */
static struct outgoing_copy *slot_of(struct site *site, const char *link_id)
{
    struct outgoing_copy *oldest = site->copies;
    for (struct outgoing_copy *copy = site->copies; copy < site->copies + SITE_LINKS_MAX; copy++) {
        if (strcmp(copy->link, link_id) == 0)
            return copy;
        oldest = copy->used_ms < oldest->used_ms ? copy : oldest;
    }
    end_copy(oldest);
    return oldest;
}

/*
 * A secondary sends its position, unless an operator has allowed its data to be replaced. Returns ERR_CONFLICT if that
 * position has diverged.
 */
static int begin_copy(struct site_call *call, struct outgoing_copy *copy)
{
    struct request *req = call->req;
    struct site_records records;
    struct site_position position;
    int64_t viewed_ms = core_time_ms(req->core);
    end_copy(copy);
    int rc = store_view_begin(req->core->store, &copy->view, &req->err);
    if (rc != OK || (rc = site_records_read(copy->view, &records, &req->err)) != OK)
        return rc;
    if (json_object_get(call->head, "position") != NULL && !serve_locate(call, &records, &position))
        rc = ERR_CONFLICT;
    snprintf(copy->link, sizeof copy->link, "%s", call->link_id);
    copy->position = history_end(&records);
    copy->position.current_ms = viewed_ms;
    site_records_close(&records);
    return rc;
}

static int send_slice(struct site_call *call, struct outgoing_copy *copy, unsigned char key[STORE_KEY_SIZE])
{
    static const unsigned char none[STORE_KEY_SIZE];
    struct store_stats stats;
    peers_note(call, &copy->position);
    entry_begin(&call->response.body, serve_format(store_view_position(copy->view)), 0);
    int rc = store_copy_slice(copy->view, key, SITE_BATCH_BYTES, &call->response.body, &call->req->err);
    bool is_last = memcmp(key, none, sizeof none) == 0;
    if (!is_last)
        site_respond(call, "next", slice_key_json(key));
    if (store_stats(call->req->core->store, &stats) == OK)
        site_respond(call, "total", json_integer((json_int_t)stats.records));
    site_respond(call, "position", site_position_json(&copy->position));
    copy->used_ms = clock_steady_ms() - (is_last ? SITE_PATIENCE_MS - RETRY_MS : 0);
    return rc;
}

int serve_copy(struct site_call *call)
{
    struct site *site = call->req->core->node->site;
    unsigned char key[STORE_KEY_SIZE] = {0};
    bool is_first = json_object_get(call->head, "from") == NULL;
    if (!is_first && !slice_key_read(call->head, "from", key))
        return fail(call->req, ERR_INVALID, "the request for a copy is malformed");
    pthread_mutex_lock(&site->copies_mutex);
    struct outgoing_copy *copy = slot_of(site, call->link_id);
    int rc = is_first ? begin_copy(call, copy) : OK;
    if (rc == OK && copy->view != NULL)
        rc = send_slice(call, copy, key);
    site_respond(call, "result",
                 json_string(rc == ERR_CONFLICT   ? "diverged"
                             : copy->view != NULL ? "records"
                                                  : "gone"));
    if (rc != OK)
        end_copy(copy);
    pthread_mutex_unlock(&site->copies_mutex);
    return rc == ERR_CONFLICT ? OK : rc;
}
