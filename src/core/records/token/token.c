/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token.c — finding, using and describing tokens. token_create.c makes them, token_end.c ends them.
 */
#include "core/records/token/token.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/protobuf.h"
#include "base/cidr.h"
#include "base/clock.h"
#include "base/encoding.h"
#include "base/json.h"
#include "base/json_text.h"
#include "core/context/core_private.h"
#include "core/records/expiry/expiry_order.h"
#include "core/records/identity/origin.h"
#include "core/records/expiry/quarantine_record.h"
#include "core/records/namespace/realm.h"
#include "core/records/token/login_stamp.h"
#include "core/records/token/token_batch.h"
#include "core/records/token/token_batch_keys.h"
#include "core/records/token/token_grace.h"
#include "core/engine/token_params.h"
#include "core/records/token/token_private.h"
#include "core/records/namespace/namespace_former.h"
#include "storage/txn/leaves.h"

#define TOKEN_SIZE_MAX 512
#define ANCESTORS_MAX  100
#define VISITED_MAX    1000

int token_hash(struct request *req, const char *client_token, char ret_hash[TOKEN_HASH_SIZE])
{
    unsigned char mac[32];
    const char *namespace_id = namespace_id_in(client_token);
    int rc = barrier_mac(req->core->barrier, "token", client_token, strlen(client_token), mac);
    if (rc != OK)
        return rc;
    hex_encode(mac, sizeof mac, ret_hash);
    if (namespace_id[0] != '\0')
        snprintf(ret_hash + 2 * sizeof mac, TOKEN_HASH_SIZE - 2 * sizeof mac, ".%s", namespace_id);
    return OK;
}

const char *token_path(struct request *req, const char *kind, const char *name)
{
    return arena_join(&req->arena, namespace_root_of(req, name), "token/", kind, "/", name, NULL);
}

const char *token_path_in(struct request *req, const char *kind, const char *dir, const char *name)
{
    return arena_join(&req->arena, namespace_root_of(req, name), "token/", kind, "/", dir, "/", name, NULL);
}

const char *token_child_path(struct request *req, const char *parent, const char *name)
{
    return arena_join(&req->arena, token_path(req, "child", parent), "/", name, NULL);
}

const char *token_record_path(struct request *req, const char *hash)
{
    return token_path(req, token_is_named(hash) ? "listed" : "id", hash);
}

static int read_token(struct request *req, const char *hash, json_t *record, struct token **ret_token)
{
    struct token *token = arena_alloc(&req->arena, sizeof *token);
    *token = (struct token){
        .accessor = json_str(record, "accessor", ""),
        .parent = json_str(record, "parent", ""),
        .path = json_str(record, "path", ""),
        .display_name = json_str(record, "display_name", ""),
        .type = json_str(record, "type", "service"),
        .role = json_str(record, "role", ""),
        .entity_id = json_str(record, "entity", ""),
        .entity_scope = json_list_at(record, "entity_scope"),
        .dropped_policies = json_list_at(record, "dropped_policies"),
        .policies = json_list_at(record, "policies"),
        .meta = json_map_at(record, "meta"),
        .internal = json_map_at(record, "internal"),
        .bound_cidrs = json_list_at(record, "bound_cidrs"),
        .created_s = json_int(record, "created", 0),
        .expires_s = json_int(record, "expires", 0),
        .last_renewal_s = json_int(record, "last_renewal", 0),
        .creation_ttl_s = json_int(record, "creation_ttl", 0),
        .renewed_ttl_s = json_int(record, "renewed_ttl", 0),
        .period_s = json_int(record, "period", 0),
        .explicit_max_ttl_s = json_int(record, "explicit_max_ttl", 0),
        .max_ttl_s = json_int(record, "max_ttl", 0),
        .num_uses = json_int(record, "num_uses", 0),
        .renewable = json_flag(record, "renewable", false),
        .record = record,
    };
    token->filed_s = token->expires_s;
    token->is_batch = strcmp(token->type, "batch") == 0;
    token->is_root = json_list_has(token->policies, "root");
    snprintf(token->hash, sizeof token->hash, "%s", hash);
    if (token_is_named(hash))
        token->accessor = token->hash + 1;
    *ret_token = token;
    int rc = namespace_find(req, namespace_id_in(hash), &token->namespace);
    return rc == OK ? token_apply_grace(req, token) : rc;
}

static int64_t now_s(const struct request *req)
{
    return core_time_ms(req->core) / 1000;
}

static int denied(struct request *req)
{
    return fail(req, ERR_DENIED, "permission denied");
}

/*
 * The record belongs to the request. Who names a namespace that is sealed is told so, and who makes one up is not: to
 * him all tokens that there are not look alike.
 */
static int load_record(struct request *req, const char *hash, json_t **ret_record)
{
    int rc = txn_get_shared(req->txn, token_record_path(req, hash), ret_record);
    if (rc == ERR_SEALED && realm_is_unknown(req, namespace_realm(req, namespace_id_in(hash))))
        rc = ERR_NOTFOUND;
    if (rc == OK)
        request_own(req, *ret_record);
    return rc;
}

static int load(struct request *req, const char *hash, struct token **ret_token)
{
    json_t *record;
    int rc = load_record(req, hash, &record);
    return rc == OK ? read_token(req, hash, record, ret_token) : rc;
}

static bool is_past(const struct request *req, int64_t expires_s)
{
    return expires_s != 0 && expires_s <= now_s(req);
}

/* The real end is never before the stored one, so most ancestors need not be read in full. */
static int check_ancestor(struct request *req, const char *hash, json_t *record)
{
    struct token *token;
    int rc = login_stamp_check(req, record, hash);
    if (rc != OK || !is_past(req, json_int(record, "expires", 0)))
        return rc;
    rc = read_token(req, hash, record, &token);
    return rc == OK && is_past(req, token->expires_s) ? ERR_NOTFOUND : rc;
}

/* A child is only as alive as every ancestor. */
static int check_ancestors(struct request *req, const struct token *token)
{
    const char *parent = token->parent;
    for (int depth = 0; parent[0] != '\0'; depth++) {
        json_t *ancestor;
        int rc = depth < ANCESTORS_MAX ? load_record(req, parent, &ancestor) : ERR_NOTFOUND;
        if (rc != OK || (rc = check_ancestor(req, parent, ancestor)) != OK)
            return rc;
        parent = json_str(ancestor, "parent", "");
    }
    return OK;
}

int token_check_parent(struct request *req, const char *hash)
{
    const struct token child = {.parent = hash};
    int rc = check_ancestors(req, &child);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "a token has at most %d ancestors, and this one would have more", ANCESTORS_MAX);
    return rc;
}

static int check_not_ended(struct request *req, const struct token *token)
{
    int rc = is_past(req, token->expires_s) ? ERR_NOTFOUND : login_stamp_check(req, token->record, token->hash);
    return rc == OK ? check_ancestors(req, token) : rc;
}

/* rc: of loading the token. */
static int check_alive(struct request *req, int rc, struct token *token, struct token **ret_token)
{
    if (rc == OK && (!req->finds_held_tokens || token->is_batch))
        rc = check_not_ended(req, token);
    if (rc == ERR_NOTFOUND)
        return denied(req);
    if (rc == OK)
        *ret_token = token;
    return rc;
}

int token_lookup_hash(struct request *req, const char *hash, struct token **ret_token)
{
    struct token *token = NULL;
    int rc = load(req, hash, &token);
    return check_alive(req, rc, token, ret_token);
}

int token_lookup_uncached(struct request *req, const char *hash, struct token **ret_token)
{
    struct token *token = NULL;
    json_t *record;
    int rc = txn_get(req->txn, token_record_path(req, hash), &record);
    if (rc == OK) {
        request_own(req, record);
        rc = read_token(req, hash, record, &token);
    }
    return check_alive(req, rc, token, ret_token);
}

static int open_batch(const struct batch_keys *keys, const char *text, json_t **ret_record)
{
    int rc = ERR_NOTFOUND;
    for (size_t i = 0; rc == ERR_NOTFOUND && i <= json_array_size(keys->bindings); i++)
        rc = token_batch_open(keys->barrier, keys->oldest_term, batch_keys_binding(keys, i), text, ret_record);
    return rc;
}

static int lookup_batch(struct request *req, const char *text, struct token **ret_token)
{
    char hash[TOKEN_HASH_SIZE];
    struct token *token = NULL;
    struct batch_keys keys;
    json_t *record;
    const char *namespace_id = namespace_id_in(text);
    size_t len = strlen(text) - (namespace_id[0] != '\0' ? strlen(namespace_id) + 1 : 0);
    int rc = batch_keys_find(req, namespace_id, &keys);
    if (rc == OK)
        rc = open_batch(&keys, arena_strndup(&req->arena, text, len), &record);
    if (rc == OK) {
        request_own(req, record);
        rc = strcmp(json_str(record, "namespace", ""), namespace_id) == 0 ? token_hash(req, text, hash) : ERR_NOTFOUND;
    }
    if (rc == OK)
        rc = read_token(req, hash, record, &token);
    if (rc == OK) /* no sweep can remove it */
        rc = origin_check(req, record);
    return check_alive(req, rc, token, ret_token);
}

/*
 * Vault has given out tokens with a signature around them since 1.10: "hvs." and, in base64url, {3: {1: text}}. What is
 * stored is the text inside, and whoever knows that has the token. NULL: it is no such token.
 */
static const char *text_inside(struct request *req, const char *client_token)
{
    size_t len = strlen(client_token), size;
    struct protobuf_field signed_part, text;
    if (strncmp(client_token, "hvs.", 4) != 0 || len <= TOKEN_LENGTH)
        return NULL;
    const unsigned char *bytes = base64url_bytes(&req->arena, client_token + 4, &size);
    bool fits = bytes != NULL && protobuf_find(bytes, size, 3, &signed_part) && signed_part.is_block &&
                protobuf_find(signed_part.data, signed_part.len, 1, &text) && text.is_block &&
                memchr(text.data, '\0', text.len) == NULL;
    return fits ? arena_strndup(&req->arena, (const char *)text.data, text.len) : NULL;
}

static int lookup_text(struct request *req, const char *text, struct token **ret_token)
{
    char hash[TOKEN_HASH_SIZE];
    struct token *token = NULL;
    int rc = token_name(req, text, hash);
    if (rc == OK)
        rc = load(req, hash, &token);
    if (rc == ERR_NOTFOUND && (rc = token_hash(req, text, hash)) == OK)
        rc = load(req, hash, &token);
    const char *current = rc == ERR_NOTFOUND ? namespace_current_name(req, text) : text;
    if (current != text && (rc = token_hash(req, current, hash)) == OK)
        rc = load(req, hash, &token);
    return check_alive(req, rc, token, ret_token);
}

int token_lookup(struct request *req, const char *client_token, struct token **ret_token)
{
    if (token_text_is_batch(client_token))
        return lookup_batch(req, client_token, ret_token);
    if (strlen(client_token) > TOKEN_SIZE_MAX)
        return denied(req);
    int rc = lookup_text(req, client_token, ret_token);
    const char *inside = rc == ERR_DENIED ? text_inside(req, client_token) : NULL;
    if (inside != NULL) {
        req->err = (struct err){0};
        rc = lookup_text(req, inside, ret_token);
    }
    return rc == OK && strcmp((*ret_token)->path, MFA_WAITING_PATH) == 0 ? denied(req) : rc;
}

static int no_accessor(struct request *req)
{
    return fail(req, ERR_INVALID, "1 error occurred:\n\t* invalid accessor\n\n");
}

int token_count(struct request *req, size_t *ret_n)
{
    size_t n_named, n_others;
    int rc = txn_count(req->txn, "token/listed/", &n_named);
    if (rc == OK)
        rc = txn_count(req->txn, "token/accessor/", &n_others);
    if (rc == OK)
        *ret_n = n_named + n_others;
    return rc;
}

/* The names in token/listed/ all begin with '~', so they sort as their accessors do. */
int token_accessors(struct request *req, struct names *names)
{
    const char *after = names_after(names);
    struct names *named =
        names_new(after[0] != '\0' ? arena_join(&req->arena, "~", after, NULL) : NULL, names_limit(names));
    int rc = txn_names(req->txn, "token/listed/", named);
    for (size_t i = 0; i < names_count(named); i++)
        names_add(names, names_at(named, i) + 1);
    names_free(named);
    return rc == OK ? txn_names(req->txn, "token/accessor/", names) : rc;
}

/* They are not kept parsed: who uses them needs that room. */
int token_visit_some(struct request *req, char after[TOKEN_HASH_SIZE], bool *ret_more,
                     void (*visit)(struct request *req, const struct token *token, void *arg), void *arg)
{
    bool is_named = token_is_named(after), is_first = after[is_named] == '\0';
    const char *dir = is_named ? "token/listed/" : "token/id/";
    struct txn_iterator it = {req->txn, dir, is_first ? NULL : after, .page = VISITED_MAX};
    struct token *token;
    json_t *record;
    while (it.n < it.page && txn_next(&it)) {
        snprintf(after, TOKEN_HASH_SIZE, "%s", it.name);
        if ((it.rc = txn_get(req->txn, token_record_path(req, after), &record)) != OK)
            break;
        request_own(req, record);
        if ((it.rc = read_token(req, after, record, &token)) == OK && token->accessor[0] != '\0')
            visit(req, token, arg);
    }
    *ret_more = it.n == it.page || !is_named;
    if (it.n < it.page && !is_named)
        strcpy(after, "~");
    return txn_iterator_close(&it);
}

int token_lookup_accessor(struct request *req, const char *accessor, struct token **ret_token)
{
    json_t *record;
    accessor = namespace_current_name(req, accessor);
    if (accessor[0] == '\0' || strlen(accessor) > TOKEN_SIZE_MAX || strchr(accessor, '/') != NULL ||
        !namespace_has_name(req->namespace, accessor))
        return no_accessor(req);
    const char *name = arena_join(&req->arena, "~", accessor, NULL);
    int rc = token_is_hash(name) ? token_lookup_hash(req, name, ret_token) : ERR_DENIED;
    if (rc != ERR_DENIED)
        return rc;
    rc = txn_get(req->txn, token_path(req, "accessor", accessor), &record);
    if (rc == OK) {
        request_own(req, record);
        rc = token_lookup_hash(req, json_str(record, "hash", ""), ret_token);
    }
    return rc == ERR_NOTFOUND || rc == ERR_DENIED || rc == ERR_INVALID ? no_accessor(req) : rc;
}

bool token_may_be_held(struct request *req)
{
    int64_t until_s;
    return quarantine_awaits_sites(req->core) || quarantine_until(req, &until_s) != OK || until_s != 0;
}

int token_find_revocable(struct request *req, token_lookup_fn *lookup, const char *name, struct token **ret_token)
{
    req->finds_held_tokens = token_may_be_held(req);
    int rc = lookup(req, name, ret_token);
    req->finds_held_tokens = false;
    return rc;
}

const json_t *token_all_policies(struct request *req, json_t *own, const json_t *identity_policies)
{
    if (identity_policies == NULL)
        return own;
    json_t *both = json_copy(own), *all;
    json_array_extend(both, (json_t *)identity_policies);
    all = json_list_sorted(both);
    json_decref(both);
    request_own(req, all);
    return all;
}

json_t *token_scoped_policies(struct request *req, const json_t *entity_scope, json_t *of_entity)
{
    if (entity_scope == NULL)
        return of_entity;
    json_t *within = json_array(), *name;
    size_t i;
    request_own(req, within);
    json_array_foreach(of_entity, i, name) {
        if (json_list_has(entity_scope, json_string_value(name)))
            json_array_append(within, name);
    }
    return json_array_size(within) > 0 ? within : NULL;
}

json_t *token_change(struct request *req, struct token *token)
{
    json_t *record = json_copy((json_t *)token->record);
    request_own(req, record);
    token->record = record;
    return record;
}

int token_check_address(struct request *req, const struct token *token)
{
    bool is_bound = token->bound_cidrs != NULL && token->expires_s != 0;
    return is_bound && !cidr_list_has(token->bound_cidrs, req->remote_addr) ? denied(req) : OK;
}

int token_use(struct request *req, struct token *token)
{
    int rc = token_check_address(req, token);
    if (rc != OK || token->num_uses == 0)
        return rc;
    if (token->num_uses == 1) {
        /* The last one: the token ends with this request, whatever comes of it. */
        token->num_uses = -1;
        return token_remove(req, token);
    }
    token->num_uses--;
    json_t *record = token_change(req, token);
    json_object_set_new(record, "num_uses", json_integer(token->num_uses));
    return txn_put(req->txn, token_record_path(req, token->hash), record);
}

/* As clients know it, the first root token and those of generate-root have none: no list of leases shows them, and no
 * prefix revokes them. */
bool token_has_lease(const char *path)
{
    return strcmp(path, "auth/token/root") != 0 && strcmp(path, MFA_WAITING_PATH) != 0;
}

static void add_time(struct buf *out, const char *name, int64_t seconds)
{
    char text[40];
    clock_format_rfc3339(clock_ns_of_s(seconds), text, sizeof text);
    json_add_text(out, name, text);
}

static void add_expiry(struct buf *out, const struct token *token)
{
    if (token->expires_s != 0)
        add_time(out, "expire_time", token->expires_s);
    else
        json_add(out, "expire_time", NULL);
}

static void add_renewal(struct buf *out, const struct token *token)
{
    if (token->last_renewal_s == 0)
        return;
    add_time(out, "last_renewal", token->last_renewal_s);
    json_add_int(out, "last_renewal_time", token->last_renewal_s);
}

void token_put(struct buf *out, const struct request *req, const struct token *token, const json_t *identity_policies,
               const char *show_id)
{
    int64_t left = token->expires_s != 0 ? token->expires_s - lease_now_s(req) : 0;
    bool has_lease = token_has_lease(token->path);
    buf_puts(out, "{");
    json_add_text(out, "accessor", token->accessor);
    if (json_array_size(token->bound_cidrs) > 0) {
        json_t *blocks = token_cidrs_shown(token->bound_cidrs);
        json_add(out, "bound_cidrs", blocks);
        json_decref(blocks);
    }
    json_add_int(out, "creation_time", token->created_s);
    json_add_int(out, "creation_ttl", token->creation_ttl_s);
    json_add_text(out, "display_name", token->display_name);
    json_add_text(out, "entity_id", token->entity_id);
    add_expiry(out, token);
    json_add_int(out, "explicit_max_ttl", token->explicit_max_ttl_s);
    if (identity_policies != NULL)
        buf_puts(out, ",\"external_namespace_policies\":{}");
    json_add_text(out, "id", show_id != NULL ? show_id : "");
    if (identity_policies != NULL)
        json_add(out, "identity_policies", identity_policies);
    if (has_lease)
        add_time(out, "issue_time", token->created_s);
    add_renewal(out, token);
    json_add(out, "meta", token->meta);
    if (!namespace_is_top(token->namespace))
        json_add_text(out, "namespace_path", token->namespace->path);
    json_add_int(out, "num_uses", token->num_uses);
    json_add_bool(out, "orphan", token->parent[0] == '\0');
    json_add_text(out, "path", token->path);
    if (token->period_s > 0)
        json_add_int(out, "period", token->period_s);
    json_add(out, "policies", token->policies);
    if (has_lease)
        json_add_bool(out, "renewable", token->renewable);
    if (token->role[0] != '\0')
        json_add_text(out, "role", token->role);
    json_add_int(out, "ttl", left > 0 ? left : 0);
    json_add_text(out, "type", token->type);
    buf_puts(out, "}");
}
