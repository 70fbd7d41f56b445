/* SPDX-License-Identifier: Apache-2.0 */
/* serve.c — authenticates a request of another site, and passes it to its handler. */
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/format.h"
#include "core/node/site/site_private.h"

#define UNKNOWN_LINK "the activation token is wrong or was already used, or the secondary was revoked"

static const struct {
    const char *kind;
    const char *link_kind; /* the kind of link on which it is allowed */
    int (*handler)(struct site_call *call);
    bool needs_nonce; /* a replay would fake a heartbeat, hold a thread, or restart a copy */
} requests[] = {
    {"hello", "token", serve_hello, false},           {"activate", "token", serve_activate, false},
    {"fetch", "secondary", serve_fetch, true},        {"copy", "secondary", serve_copy, true},
    {"announce", "secondary", serve_announce, false}, {"announce", "former", serve_announce, false},
    {"announce", "primary", serve_announce, false},   {"announce", "peer", serve_announce, false},
};

void site_respond(struct site_call *call, const char *name, json_t *new_value)
{
    json_object_set_new(call->response.head, name, new_value);
}

uint8_t serve_format(struct store_position state)
{
    return MAX(state.format, FORMAT_OLDEST_PEER);
}

/* Only a secondary sends these requests, so a fresh nonce proves that the sender has not been promoted. */
static int handle_if_fresh(struct site_call *call, int (*handler)(struct site_call *call))
{
    if (!peers_use_nonce(call)) {
        site_respond(call, "stale", json_true());
        return OK;
    }
    outage_note_answer(call->req->core, call->req->epoch, call->site, call->link_id);
    return handler(call);
}

static int dispatch_call(struct site_call *call)
{
    const char *kind = json_str(call->head, "kind", "");
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++)
        if (strcmp(kind, requests[i].kind) == 0 && site_link_is(call->link, requests[i].link_kind))
            return requests[i].needs_nonce ? handle_if_fresh(call, requests[i].handler) : requests[i].handler(call);
    return fail(call->req, ERR_DENIED, "this link does not allow the request");
}

/* Every response includes the heartbeat data and this site's addresses. */
static int send_response(struct site_call *call, const struct buf *request)
{
    struct core *core = call->req->core;
    struct buf sealed = BUF_INIT;
    site_respond(call, "addresses", site_own_addresses(core));
    site_respond(call, "generation", json_integer(site_number(call->site, "generation")));
    site_respond(call, "namespace_rules", json_integer(core->node->site->namespace_rules));
    site_respond(call, "now_ms", json_integer(core_time_ms(core)));
    site_respond(call, "held_ms", json_integer(clock_steady_ms() - call->req->started_ms));
    site_message_seal(json_str(call->link, "secret", ""), request, &call->response, &sealed);
    int rc = reply_bytes(call->req, "application/octet-stream", &sealed);
    buf_close(&sealed);
    return rc;
}

/* ret_sealed is owned by the request's arena. */
static int open_request(const struct site_call *call, struct buf *ret_sealed, struct site_message *ret_message)
{
    const char *text = field_str(call->req, "message", "");
    if (call->link == NULL || strlen(text) > 2 * (size_t)SITE_HEAD_MAX)
        return ERR_DENIED;
    ret_sealed->data = base64_bytes(&call->req->arena, text, &ret_sealed->len);
    if (ret_sealed->data == NULL)
        return ERR_INVALID;
    return site_message_open(json_str(call->link, "secret", ""), NULL, ret_sealed, ret_message);
}

static int serve_call(struct site_call *call)
{
    struct site_message request;
    struct buf sealed = BUF_INIT;
    if (call->link_id[0] == '\0')
        return fail(call->req, ERR_INVALID, "missing link");
    if (open_request(call, &sealed, &request) != OK)
        return fail(call->req, ERR_DENIED, UNKNOWN_LINK);
    call->head = request.head;
    call->response.head = json_object();
    int rc = dispatch_call(call);
    if (rc == OK)
        rc = send_response(call, &sealed);
    site_message_close(&call->response);
    site_message_close(&request);
    return rc;
}

int site_serve(struct request *req)
{
    const char *link_id = field_str(req, "link", "");
    json_t *site;
    int rc = site_record_get(req->core, &site, &req->err);
    if (rc != OK)
        return rc;
    rc = serve_call(
        &(struct site_call){.req = req, .link_id = link_id, .site = site, .link = site_link_find(site, link_id)});
    json_decref(site);
    return rc;
}
