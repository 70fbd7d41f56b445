/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leases.c — sys/leases, and the old names of the same.
 */
#include <string.h>

#include "base/json.h"
#include "core/context/core.h"
#include "core/records/approval/approval.h"
#include "core/records/identity/origin.h"
#include "core/records/identity/person.h"
#include "core/records/lease/lease.h"
#include "core/records/lease/lease_list.h"
#include "core/records/lease/token_link.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/engine/request.h"
#include "core/engine/warning_header.h"
#include "core/pipeline/subject.h"
#include "core/records/request/request_run.h"
#include "core/records/token/token.h"
#include "storage/txn/txn.h"
#include "sys/handlers.h"
#include "core/records/namespace/namespace_former.h"

#define COUNT_HEADER "X-Coffer-Lease-Count"

const struct field sys_lease_fields[] = {
    {"lease_id", FIELD_STRING, "The ID of the lease."},
    {"url_lease_id", FIELD_STRING, "The ID of the lease, as older clients send it."},
    {"prefix", FIELD_STRING, "The prefix of the lease IDs."},
    {"increment", FIELD_DURATION, "The new time to live, from now."},
    {"sync", FIELD_BOOL,
     "Whether to wait until the revocation is complete. Default: true. A holder that omits it only hands the lease "
     "back, which leaves an AWS session alive.",
     .flags = FIELD_DEFAULT_TRUE},
    {0},
};

static int lease_id(struct request *req, const char **ret_id)
{
    *ret_id = namespace_current_name(req, request_lease_id(req));
    return (*ret_id)[0] != '\0' ? OK : fail(req, ERR_INVALID, "lease_id must be specified");
}

/* A token is a lease too: "<path where it was created>/<hash>". ERR_DENIED if the id is not that of a live token. */
static int find_token(struct request *req, const char *id, struct token **ret_token)
{
    struct token *token;
    const char *name = strrchr(id, '/');
    if (name == NULL || !token_is_hash(name + 1) || !namespace_has_name(req->namespace, name + 1))
        return ERR_DENIED;
    int rc = token_lookup_hash(req, name + 1, &token);
    if (rc != OK)
        return rc;
    if (strncmp(token->path, id, (size_t)(name - id)) != 0 || token->path[name - id] != '\0')
        return ERR_DENIED;
    *ret_token = token;
    return OK;
}

/* Whether the ID is that of a revoked token, some of whose credentials may still work. */
static int find_links(struct request *req, const char *id, bool *ret_has)
{
    const char *name = strrchr(id, '/');
    *ret_has = false;
    if (name == NULL || !token_is_hash(name + 1))
        return OK;
    int rc = txn_has_dir(req->txn, arena_join(&req->arena, TOKEN_LINK_DIR, id, "/", NULL), ret_has);
    return rc == ERR_INVALID ? OK : rc; /* no token has such a path */
}

static bool is_token_to_revoke(struct request *req, const char *id)
{
    struct token *token;
    bool has_links;
    return token_find_revocable(req, find_token, id, &token) == OK ||
           (find_links(req, id, &has_links) == OK && has_links);
}

static struct token *token_of(struct request *req, const char *id)
{
    struct token *token;
    return find_token(req, id, &token) == OK ? token : NULL;
}

/* Who has it, in a token's own terms. Vault does not tell. An approval's token has its requester only in its path. */
static void add_holder(struct request *req, json_t *data, const struct token *token)
{
    json_object_set_new(data, "display_name", json_string(token->display_name));
    json_object_set_new(data, "entity_id", json_string(token->entity_id));
    json_object_set(data, "meta", token->meta != NULL ? token->meta : json_null());
    person_add_name(req, approval_is_token(token) ? token->path + strlen(APPROVAL_TOKEN_DIR) : token->entity_id, data);
}

/* Whether the caller has the token with that hash, or is of the same entity. */
static bool is_holder(const struct request *req, const char *hash, const json_t *origin)
{
    const struct token *caller = req->token;
    return strcmp(hash, caller->hash) == 0 ||
           (caller->is_batch && *hash != '\0' && strcmp(hash, caller->parent) == 0) ||
           (*caller->entity_id != '\0' && strcmp(caller->entity_id, json_str(origin, "entity", "")) == 0);
}

/* Every token may look up a lease, and lease IDs are in logs and events. */
static bool may_see_holder(struct request *req, const char *id, const char *hash, const json_t *origin)
{
    return is_holder(req, hash, origin) || sys_lease_is_listable(req, id);
}

static json_t *describe_token(struct request *req, const struct token *token, const char *id)
{
    struct buf text = BUF_INIT;
    token_put(&text, req, token, NULL, NULL);
    json_t *all = json_read(text.data, text.len);
    buf_close(&text);
    json_t *data = json_pack("{s:s, s:s, s:O?, s:O?, s:O?, s:b, s:O?}", "id", id, "path", token->path, "issue_time",
                             json_object_get(all, "issue_time"), "expire_time", json_object_get(all, "expire_time"),
                             "last_renewal", json_object_get(all, "last_renewal"), "renewable", token->renewable, "ttl",
                             json_object_get(all, "ttl"));
    json_decref(all);
    if (!namespace_is_top(req->namespace))
        json_object_set_new(data, "namespace_path", json_string(req->namespace->path));
    if (may_see_holder(req, id, token->hash, token->record))
        add_holder(req, data, token);
    return data;
}

static void add_origin(struct request *req, json_t *data, const struct lease *lease)
{
    json_t *origin, *shown = lease_origin(req, lease, &origin) == OK ? origin_describe(req, origin) : NULL;
    if (shown != NULL)
        json_object_update_new(data, json_pack("{s:s, s:s, s:n}", "display_name", json_str(shown, "display_name", ""),
                                               "entity_id", json_str(shown, "entity_id", ""), "meta"));
    json_object_set(data, "person_name", json_object_get(shown, "person_name"));
    json_decref(shown);
}

void sys_lease_add_holder(struct request *req, json_t *data, const char *hash, const struct lease *lease)
{
    struct token *token = NULL;
    bool is_stored = *hash != '\0' && token_lookup_hash(req, hash, &token) == OK;
    if (is_stored && namespace_is_within(token->namespace, req->token->namespace))
        add_holder(req, data, token);
    else if (!is_stored && lease != NULL)
        add_origin(req, data, lease);
}

static json_t *describe_lease(struct request *req, const struct lease *lease)
{
    json_t *data = lease_describe(req, lease), *origin;
    if (lease_origin(req, lease, &origin) == OK && may_see_holder(req, lease->id, lease->token, origin))
        sys_lease_add_holder(req, data, lease->token, lease);
    return data;
}

int sys_leases_lookup(struct request *req)
{
    const char *id;
    struct lease *lease;
    int rc = lease_id(req, &id);
    const struct token *token = rc == OK ? token_of(req, id) : NULL;
    if (token != NULL) {
        reply_data(req, describe_token(req, token, id));
        return OK;
    }
    if (rc == OK && lease_get(req, id, &lease) != OK)
        rc = fail(req, ERR_INVALID, "invalid lease");
    if (rc == OK)
        reply_data(req, describe_lease(req, lease));
    return rc;
}

int sys_leases_list(struct request *req)
{
    const char *prefix = capture(req, "prefix");
    struct names *names = request_names(req);
    prefix = prefix != NULL ? prefix : "";
    int rc = txn_names(req->txn, arena_printf(&req->arena, "lease/id/%s", prefix), names);
    if (rc == OK)
        rc = txn_names(req->txn, arena_printf(&req->arena, "token/path/%s", prefix), names);
    return rc == OK ? reply_names(req, NULL) : rc;
}

int sys_leases_renew(struct request *req)
{
    const char *id;
    struct lease *lease;
    int rc = lease_id(req, &id);
    if (rc == OK && token_of(req, id) != NULL)
        return fail(req, ERR_INVALID, "tokens cannot be renewed through this endpoint");
    if (rc == OK && lease_get(req, id, &lease) != OK)
        rc = fail(req, ERR_INVALID, "lease not found");
    if (rc == OK)
        rc = lease_renew(req, lease, field_int(req, "increment", 0));
    if (rc == OK && !req->has_reply) /* a plugin may have returned data */
        reply_data(req, NULL);
    return rc;
}

/* ---- How many leases a revocation is about: in a header, because the response has no body ---- */

struct count {
    struct request *req;
    const char *prefix;
    size_t n;
    bool has_more;
};

static bool count_one(void *arg, const struct lease_entry *entry)
{
    struct count *count = arg;
    bool is_ending_timer = entry->status == STATUS_RECURRING && !lease_is_kept(count->req, entry->lease);
    bool is_dormant = entry->lease != NULL && lease_is_dormant(entry->lease); /* its engine is called again */
    count->n += entry->status <= STATUS_FAILING || entry->is_held_token || is_ending_timer || is_dormant;
    return true;
}

/* One page only, so that the revocation is not delayed. */
static int count_page(struct request *own, void *arg)
{
    struct count *count = arg;
    const struct lease_listing listing = {
        .prefix = count->prefix, .cursor = "", .visit = count_one, .arg = count, .with_links = true};
    const char *cursor = "";
    count->req = own;
    int rc = lease_list_page(own, &listing, &cursor);
    count->has_more = *cursor != '\0';
    return rc;
}

/* Saves the command line a request, and its token a use, when it looks for a forgotten -prefix. */
static void reply_is_prefix(struct request *req, const char *id)
{
    const char *dir = arena_join(&req->arena, id, "/", NULL);
    struct count below = {.prefix = dir};
    if (!sys_lease_is_listable(req, dir) ||
        request_run_within(req->core, req->epoch, req->namespace->id, count_page, &below, NULL) == OK)
        reply_header(req, "X-Coffer-Lease-Prefix", below.n > 0 || below.has_more ? "true" : "false");
}

/* prefix: counted if there is no lease with that ID; or NULL. */
static void reply_count(struct request *req, const char *id, const char *prefix)
{
    struct lease *lease;
    if (!request_prefers_body(req) ||
        req->caller != NULL) /* while it waited for its turn, the worker may have revoked it */
        return;
    struct count count = {.prefix = prefix,
                          .n = lease_get(req, id, &lease) == OK || (prefix == NULL && is_token_to_revoke(req, id))};
    req->err = (struct err){0};
    if (count.n > 0 || prefix == NULL ||
        request_run_within(req->core, req->epoch, req->namespace->id, count_page, &count, NULL) == OK)
        reply_header(req, COUNT_HEADER, arena_printf(&req->arena, "%zu%s", count.n, count.has_more ? "+" : ""));
    if (count.n == 0 && prefix == NULL)
        reply_is_prefix(req, id);
}

/* ---- Revoking ---- */

/* What was queued is answered by 202: nobody should think that it is done. */
static int queued(struct request *req, const struct revoke_command *command)
{
    revoke_command_warn(req, command);
    reply_status(req, 202);
    return OK;
}

/* Libraries hand their leases back at each shutdown, and send no `sync`. Command lines always send it. */
static bool is_hand_back(struct request *req, const char *hash, const json_t *origin)
{
    return !field_given(req, "sync") && is_holder(req, hash, origin);
}

static enum end_cause cause_for(struct request *req, const struct lease *lease)
{
    json_t *origin;
    return lease_origin(req, lease, &origin) == OK && is_hand_back(req, lease->token, origin) ? END_HANDED_BACK
                                                                                              : END_REVOKED;
}

/* The worker may have revoked the lease while the request waited for its turn. */
static int reply_gone(struct request *req, const char *id, struct revoke_command *command)
{
    const struct mount *mount = req->caller != NULL ? mount_table_find(req->mounts, id) : NULL;
    if (mount != NULL && mount->engine != NULL && field_given(req, "sync"))
        command->outlasts = mount->engine->outlasts;
    revoke_command_warn(req, command);
    return OK;
}

static int revoke_one(struct request *req, const char *id)
{
    struct lease *lease;
    int rc = lease_get(req, id, &lease);
    if (rc != OK && rc != ERR_NOTFOUND && rc != ERR_INVALID)
        return rc;
    bool is_found = rc == OK;
    struct revoke_command command = revoke_command_of(is_found ? cause_for(req, lease) : END_REVOKED, false);
    if (field_bool(req, "sync", true))
        rc = is_found ? lease_revoke_in_turn(req, lease, &command) : reply_gone(req, id, &command);
    else if (!is_found || (rc = lease_queue_revocation(req, lease, &command)) == OK)
        rc = queued(req, &command);
    revoke_command_close(&command);
    return rc;
}

/* The tokens have ended by now, so they obtain nothing new while a service is slow to revoke what they had. */
static int revoke_leases_of_tokens(struct request *req, const char *prefix, struct revoke_command *command)
{
    struct err err = {0};
    int rc = lease_revoke_linked(req, prefix, command, &err);
    return revoke_command_reply(req, command, rc, &err, "failed to revoke");
}

static int revoke_token(struct request *req, const char *id)
{
    struct revoke_command command = revoke_command_of(END_REVOKED, false);
    int rc = lease_expire_one_token(req, id, &command);
    if (rc == OK && field_bool(req, "sync", true))
        rc = revoke_leases_of_tokens(req, arena_join(&req->arena, id, "/", NULL), &command);
    revoke_command_close(&command);
    return rc;
}

/* A failed read must not pass for "already revoked". */
static int revoke_without_token(struct request *req, const char *id)
{
    bool has_links;
    int rc = find_links(req, id, &has_links);
    if (rc != OK)
        return rc;
    return has_links ? revoke_token(req, id) : revoke_one(req, id);
}

int sys_leases_revoke(struct request *req)
{
    const char *id;
    int rc = lease_id(req, &id);
    if (rc != OK)
        return rc;
    reply_count(req, id, NULL);
    struct token *token;
    if ((rc = token_find_revocable(req, find_token, id, &token)) == ERR_DENIED)
        return revoke_without_token(req, id);
    if (rc != OK)
        return rc;
    return is_hand_back(req, token->hash, token->record) ? token_revoke(req, token) : revoke_token(req, id);
}

static const char *prefix_of(struct request *req)
{
    const char *prefix = capture(req, "prefix");
    return prefix[strlen(prefix) - 1] == '/' ? prefix : arena_printf(&req->arena, "%s/", prefix);
}

static int revoke_below(struct request *req, struct revoke_command *command)
{
    struct err err = {0};
    struct lease *lease;
    const char *prefix = capture(req, "prefix");
    int rc = lease_get(req, prefix, &lease);
    if (rc != OK && rc != ERR_INVALID)
        return rc;
    if (rc == OK && command->is_forced && lease->is_timer)
        reply_warn_in_header(req,
                             "this lease is a timer: its rotation or tidy stops until its role or configuration is "
                             "written again");
    if (rc == OK) /* a whole id is taken as one too */
        rc = lease_revoke_now(req->core, req->epoch, prefix, command, &err);
    else
        rc = lease_revoke_below(req->core, req->epoch, req->namespace->id, prefix_of(req), command, &err);
    int tokens = lease_expire_tokens(req, prefix_of(req), command, !command->is_forced);
    if (rc == OK && tokens == OK && !command->is_forced)
        return revoke_leases_of_tokens(req, prefix_of(req), command);
    return rc == OK && tokens != OK ? tokens : revoke_command_reply(req, command, rc, &err, "failed to revoke");
}

static int queue_below(struct request *req, struct revoke_command *command)
{
    const char *prefix = namespace_current_name(req, capture(req, "prefix"));
    int rc = lease_expire_prefix(req, prefix, command); /* a whole id is taken as one too */
    return rc == OK ? queued(req, command) : rc;
}

static int revoke_prefix(struct request *req, bool is_forced)
{
    struct revoke_command command = revoke_command_of(END_REVOKED, is_forced);
    reply_count(req, capture(req, "prefix"), prefix_of(req));
    int rc = is_forced || field_bool(req, "sync", true) ? revoke_below(req, &command) : queue_below(req, &command);
    revoke_command_close(&command);
    return rc;
}

int sys_leases_revoke_prefix(struct request *req)
{
    return revoke_prefix(req, false);
}

int sys_leases_revoke_force(struct request *req)
{
    return revoke_prefix(req, true);
}
