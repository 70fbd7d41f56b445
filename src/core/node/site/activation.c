/* SPDX-License-Identifier: Apache-2.0 */
/* activation.c — the primary's side of joining: activation tokens, and the links that they are exchanged for. */
#include <string.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/json.h"
#include "base/log.h"
#include "core/node/seal/seal_private.h"
#include "core/node/site/site_private.h"

#define PREFIX        "dra."
#define TOKEN_MAX     16384
#define TTL_DEFAULT_S 1800
#define TTL_MAX_S     (INT64_C(32) * 86400)

/* ---- The token's text ---- */

json_t *activation_token_read(const char *token)
{
    unsigned char text[TOKEN_MAX];
    json_t *contents = NULL;
    size_t len;
    if (strncmp(token, PREFIX, strlen(PREFIX)) == 0 &&
        base64url_decode(token + strlen(PREFIX), text, sizeof text, &len) == OK)
        (void)!json_parse((const char *)text, len, &contents, NULL);
    secret_wipe(text, sizeof text);
    if (*site_word(contents, "link", SITE_ID_SIZE) != '\0' && *site_word(contents, "secret", SITE_SECRET_SIZE) != '\0')
        return contents;
    json_decref(contents);
    return NULL;
}

struct token_order {
    const char *name;
    int64_t ttl_s;
    char link[SITE_ID_SIZE], secret[SITE_SECRET_SIZE];
};

/* Returns the token in wrap_info, where Vault's clients expect it. */
static void reply_token(struct request *req, const struct token_order *order)
{
    json_t *contents = json_pack("{s:s, s:s, s:o}", "link", order->link, "secret", order->secret, "addresses",
                                 site_own_addresses(req->core));
    char *text = json_format(contents), *encoded = arena_alloc(&req->arena, BASE64_SIZE(strlen(text))), now[40];
    base64url_encode(text, strlen(text), encoded);
    clock_format_rfc3339(request_time_ns(req), now, sizeof now);
    req->wrap_info = json_pack("{s:s+, s:s, s:I, s:s, s:s}", "token", PREFIX, encoded, "accessor", order->link, "ttl",
                               (json_int_t)order->ttl_s, "creation_time", now, "creation_path", req->path);
    json_text_free(text);
    json_decref(contents);
}

/* ---- Issuing and revoking ---- */

static size_t count_peers(json_t *links)
{
    size_t n = 0;
    const char *id;
    json_t *link;
    json_object_foreach(links, id, link) {
        n += site_link_is(link, "peer");
    }
    return n;
}

static size_t remove_links(json_t *links, const char *member, const char *value)
{
    size_t before = json_object_size(links);
    const char *id;
    json_t *link;
    void *next;
    json_object_foreach_safe(links, next, id, link) {
        if (json_str_is(link, member, value))
            json_object_del(links, id);
    }
    return before - json_object_size(links);
}

static void remove_old_tokens(json_t *links, const char *name, int64_t now_ms)
{
    const char *id;
    json_t *link;
    void *next;
    json_object_foreach_safe(links, next, id, link) {
        if (site_link_is(link, "token") &&
            (json_str_is(link, "name", name) || site_number(link, "expires_ms") <= now_ms))
            json_object_del(links, id);
    }
}

static int add_token(struct site_change *change, void *arg)
{
    const struct token_order *order = arg;
    json_t *links = json_map_at(change->records.site, "links");
    int64_t now_ms = core_time_ms(change->core);
    int rc = site_allows(&change->records, ON_ADMIT, change->err);
    if (rc != OK)
        return rc;
    remove_old_tokens(links, order->name, now_ms);
    if (json_object_size(links) - count_peers(links) >= SITE_LINKS_MAX)
        return err_set(change->err, ERR_INVALID, "a primary has at most %d secondaries and unused activation tokens",
                       SITE_LINKS_MAX);
    json_object_set_new(links, order->link,
                        json_pack("{s:s, s:s, s:s, s:I}", "kind", "token", "name", order->name, "secret", order->secret,
                                  "expires_ms", (json_int_t)now_ms + order->ttl_s * 1000));
    return OK;
}

static int check_order(struct request *req, const struct token_order *order)
{
    size_t len = strspn(order->name, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz._-");
    if (len == 0 || len > SITE_NAME_MAX || order->name[len] != '\0')
        return fail(req, ERR_INVALID, "id must be 1 to %d letters, digits, '.', '_' or '-'", SITE_NAME_MAX);
    return order->ttl_s > 0 && order->ttl_s <= TTL_MAX_S ? OK
                                                         : fail(req, ERR_INVALID, "ttl must be between 1s and 768h");
}

int site_issue_token(struct request *req)
{
    struct token_order order = {.name = field_str(req, "id", ""), .ttl_s = field_int(req, "ttl", TTL_DEFAULT_S)};
    random_base62(order.link, sizeof order.link - 1);
    random_base62(order.secret, sizeof order.secret - 1);
    int rc = check_order(req, &order);
    if (rc == OK)
        rc = site_change(req->core, req->epoch, add_token, &order, &req->err);
    if (rc == OK)
        reply_token(req, &order);
    secret_wipe(order.secret, sizeof order.secret);
    return rc;
}

/*
 * True if `name` is linked as a "peer" (site_record.h), and is not this site's primary. A site in any role may revoke a
 * peer, because a former primary may be the only site that still has a link to its former secondary.
 */
static bool is_peer(const json_t *site, const char *name)
{
    const char *id;
    json_t *link;
    json_object_foreach(json_map_at(site, "links"), id, link) {
        if (site_link_is(link, "peer") && json_str_is(link, "name", name))
            return !json_str_is(site_link_find(site, site_upstream_id(site)), "name", name);
    }
    return false;
}

/* Marks the site as revoked in the map, which informs other sites that may also have links to it. */
static void mark_revoked(struct site_change *change, const char *name, struct site_map *map)
{
    struct site_info revoked = {.role = ROLE_DISABLED, .changed_ms = core_time_ms(change->core)};
    const char *id;
    json_t *link;
    json_object_foreach(json_map_at(change->records.site, "links"), id, link) {
        snprintf(revoked.id, sizeof revoked.id, "%s", json_str(link, "site", ""));
        if (json_str_is(link, "name", name))
            site_map_override(map, revoked);
    }
}

static int revoke_links(struct site_change *change, void *req)
{
    const char *name = field_str(req, "id", "");
    struct site_map map;
    int rc = is_peer(change->records.site, name) ? OK : site_allows(&change->records, ON_REVOKE, change->err);
    if (rc != OK)
        return rc;
    site_map_load(change->core, &change->records, &map);
    mark_revoked(change, name, &map);
    if (remove_links(json_map_at(change->records.site, "links"), "name", name) == 0)
        return err_set(change->err, ERR_INVALID, "there is no secondary named \"%.64s\"", name);
    site_map_store(change->records.site, &map);
    return OK;
}

int site_revoke_secondary(struct request *req)
{
    return site_change(req->core, req->epoch, revoke_links, req, &req->err);
}

/* ---- Using a token ---- */

static int check_token(const struct site_call *call, const struct site_records *records)
{
    const json_t *token = site_link_find(records->site, call->link_id);
    if (!site_link_is(token, "token"))
        return fail(call->req, ERR_DENIED, "the activation token was already used");
    if (site_number(token, "expires_ms") <= core_time_ms(call->req->core))
        return fail(call->req, ERR_DENIED, "the activation token has expired");
    return site_allows(records, ON_ADMIT, &call->req->err);
}

static json_t *list_former_links(const json_t *site)
{
    json_t *ids = json_array(), *link;
    const char *id;
    json_object_foreach(json_map_at(site, "links"), id, link) {
        if (site_link_is(link, "former"))
            json_array_append_new(ids, json_string(id));
    }
    return ids;
}

/* Changes nothing, so that a secondary that then refuses to join leaves the token unused. */
int serve_hello(struct site_call *call)
{
    struct site_records records;
    struct site_position position;
    int rc = site_records_get(call->req->core, &records, &call->req->err);
    if (rc != OK || (rc = check_token(call, &records)) != OK) {
        site_records_close(&records);
        return rc;
    }
    site_respond(call, "site", json_string(json_str(call->site, "id", "")));
    site_respond(call, "cluster_id", json_string(json_str(call->site, "cluster_id", "")));
    site_respond(call, "name", json_string(json_str(call->link, "name", "")));
    site_respond(call, "former_links", list_former_links(call->site));
    site_respond(call, "seal", seal_config(call->req->core));
    site_respond(call, "format", json_integer(serve_format(records.state)));
    site_respond(call, "continues", json_boolean(serve_locate(call, &records, &position)));
    site_records_close(&records);
    return OK;
}

static int exchange_token(struct site_change *change, void *arg)
{
    const struct site_call *call = arg;
    json_t *links = json_map_at(change->records.site, "links");
    const char *id = site_word(call->head, "link", SITE_ID_SIZE), *site = site_word(call->head, "site", SITE_ID_SIZE);
    const char *secret = site_word(call->head, "secret", SITE_SECRET_SIZE), *name = json_str(call->link, "name", "");
    int rc = check_token(call, &change->records);
    if (rc != OK)
        return rc;
    const json_t *former = site_link_find(call->site, id);
    if (site_link_is(former, "former") && json_str_is(former, "site", site) && json_object_del(links, id) == 0)
        secret = json_str(former, "secret", ""); /* the former primary keeps its link */
    if (id[0] == '\0' || site[0] == '\0' || secret[0] == '\0' || json_object_get(links, id) != NULL)
        return err_set(change->err, ERR_INVALID, "the request to join is malformed");
    if (json_str_is(change->records.site, "id", site))
        return err_set(change->err, ERR_INVALID,
                       "the two sites have the same ID: one runs on a copy of the other's disks");
    remove_links(links, "name", name);
    remove_links(links, "site", site);
    json_object_set_new(links, id,
                        json_pack("{s:s, s:s, s:s, s:s, s:o}", "kind", "secondary", "name", name, "site", site,
                                  "secret", secret, "addresses", site_read_addresses(call->head)));
    return OK;
}

int serve_activate(struct site_call *call)
{
    struct request *req = call->req;
    int rc = site_change(req->core, req->epoch, exchange_token, call, &req->err);
    if (rc == OK)
        log_info("site", "the secondary %s has joined from %s", json_str(call->link, "name", ""), req->remote_addr);
    return rc;
}
