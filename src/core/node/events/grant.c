/* SPDX-License-Identifier: Apache-2.0 */
/* grant.c — grants: the JSON with which the active node authorizes a subscription for the node that serves it. */
#include <string.h>

#include "base/budget.h"
#include "base/glob.h"
#include "base/json.h"
#include "base/str.h"
#include "base/turns.h"
#include "core/context/core_private.h"
#include "core/node/events/events_private.h"
#include "event/filter.h"
#include "core/records/policy/policy.h"
#include "core/records/request/request_run.h"
#include "core/records/token/token.h"
#include "raft/log.h"
#include "storage/snapshot/restore.h"

#define PATTERN_MAX    256
#define NAMESPACES_MAX 32

#define ADVICE "subscribe without it, and read the secrets again"

/* ---- Positions ---- */

static struct log_position applied_position(struct core *core)
{
    struct store_position applied;
    store_position(core->store, &applied, NULL);
    return (struct log_position){.index = applied.index, .place = PLACE_END, .term = (uint16_t)applied.term};
}

/* False when the log no longer has the entry. */
static bool find_term(struct core *core, struct log_position applied, uint64_t index, uint16_t *ret_term)
{
    uint64_t term = index == applied.index ? applied.term : cluster_log_term(core->cluster, index);
    *ret_term = (uint16_t)term;
    return term != 0 || index == applied.index;
}

/*
 * True if the position could be in this cluster's log. Runs on the leader, which has applied every entry that any node
 * has delivered, so a position beyond `applied` must come from another log.
 */
static bool is_of_this_log(struct core *core, struct log_position applied, struct log_position position)
{
    uint16_t term;
    return position.index <= applied.index &&
           (!find_term(core, applied, position.index, &term) || term == position.term);
}

/* Checks that this node can replay from the position. A position that a standby has not reached yet is accepted. */
static int check_reach(struct core *core, struct log_position position, struct err *err)
{
    struct log_position applied = applied_position(core);
    uint16_t term = position.term;
    if (position.index < store_restored_index(core->store))
        return err_set(err, ERR_NOTFOUND, "a snapshot was restored since the event in \"after\": " ADVICE);
    if (position.index <= applied.index && (!find_term(core, applied, position.index, &term) || term != position.term))
        return err_set(err, ERR_NOTFOUND, "this node's log no longer reaches back to the event in \"after\": " ADVICE);
    return OK;
}

/* ---- Granting ---- */

static int check_namespaces(struct request *req, const json_t *namespaces)
{
    const json_t *pattern;
    size_t i;
    if (json_array_size(namespaces) > NAMESPACES_MAX)
        return fail(req, ERR_INVALID, "at most %d namespaces may be given", NAMESPACES_MAX);
    json_array_foreach(namespaces, i, pattern) {
        if (json_string_length(pattern) > PATTERN_MAX)
            return fail(req, ERR_INVALID, "a namespace pattern has at most %d bytes", PATTERN_MAX);
    }
    return OK;
}

static int check_query(struct request *req, const struct events_query *query)
{
    struct event_filter *filter = NULL;
    struct err err = {0};
    if (strlen(query->pattern) > PATTERN_MAX)
        return fail(req, ERR_INVALID, "an event type pattern has at most %d bytes", PATTERN_MAX);
    if (query->is_upgrade && (req->wrap_ttl_s != 0 || req->inline_login != NULL))
        return fail(req, ERR_INVALID, "a subscription cannot be wrapped, and needs a token rather than a login");
    if (query->filter[0] != '\0' && event_filter_compile(query->filter, &filter, &err) != OK)
        return fail_with(req, &err);
    event_filter_free(filter);
    return check_namespaces(req, query->namespaces);
}

static json_t *without_outer_slashes(const json_t *patterns)
{
    json_t *trimmed = json_array();
    const json_t *pattern;
    size_t i;
    json_array_foreach(patterns, i, pattern) {
        const char *text = json_string_value(pattern) + strspn(json_string_value(pattern), "/");
        size_t len = strlen(text);
        while (len > 0 && text[len - 1] == '/')
            len--;
        if (len > 0)
            json_array_append_new(trimmed, json_stringn(text, len));
    }
    return trimmed;
}

/* A subscription that no event can reach would look like one to secrets that never change. */
static int check_rules(struct request *req, const struct events_query *query)
{
    json_t *namespaces = without_outer_slashes(query->namespaces);
    struct acl *acl;
    bool may_get_events;
    request_own(req, namespaces);
    int rc = policy_acl(req, req->token, NULL, &acl);
    if (rc != OK)
        return rc;
    rc = acl_may_allow_events(req, acl, (struct event_scope){query->pattern, namespaces}, &may_get_events);
    acl_unref(acl);
    if (rc != OK || may_get_events)
        return rc;
    req->denial_reason = "no_event_rule";
    return fail(req, ERR_DENIED,
                "permission denied: no event could reach this token. It needs a rule for the events' paths, in the "
                "subscribed namespaces, with \"subscribe\" and with subscribe_event_types that match \"%.100s\"",
                query->pattern);
}

static void reply_grant(struct request *req, const struct events_query *query, const char *id)
{
    json_t *grant = json_pack(
        "{s:s, s:o, s:s, s:b, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "pattern", query->pattern, "namespaces",
        without_outer_slashes(query->namespaces), "filter", query->filter, "json", query->as_json, "after",
        query->after[0] != '\0' ? query->after : id, "position", id, "namespace", req->namespace->path, "namespace_id",
        req->namespace->id, "path", request_whole_path(req, req->path), "token_hash",
        req->token->is_batch ? "" : req->token->hash, "remote_addr", req->remote_addr, "client", request_client(req));
    char *text = json_format(grant);
    reply_copy(req, EVENTS_GRANTED, NULL, text);
    json_text_free(text);
    json_decref(grant);
}

static int reply_to_query(struct request *req, const struct events_query *query, uint32_t tag)
{
    struct log_position applied = applied_position(req->core), after = applied;
    uint32_t after_tag = tag;
    char id[EVENT_ID_SIZE];
    event_id_write(applied, tag, id);
    if (query->after[0] != '\0' && !event_id_read(query->after, &after, &after_tag))
        return fail(req, ERR_INVALID, "\"after\" must be the id of an event");
    if (after_tag != tag || !is_of_this_log(req->core, applied, after))
        reply_copy(req, EVENTS_GONE, NULL,
                   "{\"errors\":[\"the event in \\\"after\\\" is not in this cluster's log: " ADVICE "\"]}\n");
    else if (query->is_upgrade)
        reply_grant(req, query, id);
    else
        reply_data(req, json_pack("{s:s}", "last_event_id", id));
    return OK;
}

int events_grant(struct request *req, const struct events_query *query)
{
    uint32_t tag;
    int rc = check_query(req, query);
    if (rc == OK && query->is_upgrade)
        rc = check_rules(req, query);
    if (rc == OK)
        rc = event_id_cluster_tag(req->core, &tag);
    return rc == OK ? reply_to_query(req, query, tag) : rc;
}

/* ---- Using a grant ---- */

static struct grant read_grant(json_t *json)
{
    return (struct grant){.json = json,
                          .pattern = json_str(json, "pattern", ""),
                          .namespace = json_str(json, "namespace", ""),
                          .namespace_id = json_str(json, "namespace_id", ""),
                          .namespaces = json_list_at(json, "namespaces"),
                          .path = json_str(json, "path", ""),
                          .token_hash = json_str(json, "token_hash", ""),
                          .batch_token = json_str(json, "batch_token", ""),
                          .remote_addr = json_str(json, "remote_addr", "")};
}

static int read_subscription(struct subscription *sub, json_t *json, const char *client_token, struct err *err)
{
    const char *filter = json_str(json, "filter", ""), *after = json_str(json, "after", "");
    uint32_t tag;
    if (json_str(json, "token_hash", "")[0] == '\0')
        json_object_set_new(json, "batch_token", json_string(client_token));
    sub->grant = read_grant(json);
    sub->client = turns_client(json_str(json, "client", ""));
    sub->is_json = json_flag(json, "json", false);
    if (!event_id_read(json_str(json, "position", ""), &sub->grant.position, &sub->grant.cluster_tag) ||
        !event_id_read(after, &sub->after, &tag))
        return err_set(err, ERR_INVALID, "the active node's answer is malformed");
    memcpy(sub->start_id, after, sizeof sub->start_id);
    return filter[0] != '\0' ? event_filter_compile(filter, &sub->grant.filter, err) : OK;
}

int subscription_open(struct core *core, const char *grant, size_t grant_len, const char *client_token,
                      struct subscription **ret_subscription, struct err *err)
{
    struct subscription *sub = must_have(calloc(1, sizeof *sub));
    sub->events = core_events(core);
    pthread_mutex_init(&sub->outbox.mutex, NULL);
    int rc = read_subscription(sub, json_read(grant, grant_len), client_token, err);
    if (rc == OK)
        rc = check_reach(core, sub->after, err);
    if (rc == OK)
        rc = events_admit(sub->events, sub->client, err);
    if (rc != OK) {
        grant_close(&sub->grant);
        outbox_close(sub);
        free(sub);
        return rc;
    }
    sub->grant_bytes = (int64_t)(grant_len + strlen(sub->grant.batch_token) + event_filter_size(sub->grant.filter));
    budget_retain(TURNS_TENANT_OF(sub->client), sub->grant_bytes);
    events_post(sub);
    *ret_subscription = sub;
    return OK;
}

void grant_close(struct grant *grant)
{
    json_decref(grant->json);
    event_filter_free(grant->filter);
    *grant = (struct grant){0};
}

/* ---- A grant's namespaces ---- */

bool grant_has_namespace(const struct grant *grant, const char *path)
{
    char relative[REQUEST_PATH_MAX + 1];
    if (!str_starts_with(path, grant->namespace))
        return false;
    path += strlen(grant->namespace);
    if (path[0] == '\0' || json_array_size(grant->namespaces) == 0)
        return path[0] == '\0';
    snprintf(relative, sizeof relative, "%.*s", (int)strlen(path) - 1, path);
    return glob_list_fits(grant->namespaces, relative);
}

/* May return false positives, because only the part of a pattern before its first * is compared. */
bool grant_touches_namespace(const struct grant *grant, const char *path)
{
    const json_t *pattern;
    size_t i;
    if (str_starts_with(grant->namespace, path) || !str_starts_with(path, grant->namespace))
        return str_starts_with(grant->namespace, path);
    path += strlen(grant->namespace);
    json_array_foreach(grant->namespaces, i, pattern) {
        size_t fixed = strcspn(json_string_value(pattern), "*");
        if (strncmp(json_string_value(pattern), path, fixed < strlen(path) ? fixed : strlen(path)) == 0)
            return true;
    }
    return false;
}
