/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiring.c — sys/expiring: what will stop working in this namespace and below. It shows only what the caller could
 * read at its own path, and says nothing of a place where the caller has no rights.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/text.h"
#include "core/context/core.h"
#include "core/node/expiring/expiring.h"
#include "core/node/expiring_nodes.h"
#include "core/node/findings.h"
#include "core/records/identity/origin.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy.h"
#include "storage/txn/names.h"
#include "sys/handlers.h"

#define WITHIN_S      (INT64_C(30) * 86400)
#define LIMIT         1000
#define LIMIT_MAX     10000
#define FINDINGS_PATH "sys/storage/raft/configuration" /* its readers see the nodes' findings too */

const struct field sys_expiring_fields[] = {
    {"within", FIELD_DURATION, "How far to look ahead; 30d by default.", FIELD_PLAIN},
    {"limit", FIELD_INT, "The maximum number of items to return: 1000 by default, and at most 10000.", FIELD_PLAIN},
    {0},
};

struct place {
    const char *namespace, *mount; /* whole paths */
};

/* An entry of the index, with a reference, or the finished item of a node. */
struct row {
    int64_t expires_s;
    const struct place *place;
    struct expiring_entry *entry;
    json_t *of_node; /* owned by the request */
};

struct listing {
    struct request *req;
    struct acl *acl;
    int64_t until_s;
    struct buf rows;           /* struct row each */
    json_t *not_covered;       /* by path */
    const char *namespace;     /* that is being visited */
    const struct place *place; /* of the source that is being visited */
    struct buf path;           /* scratch */
};

static struct row *rows_of(const struct listing *listing, size_t *ret_n)
{
    *ret_n = listing->rows.len / sizeof(struct row);
    return (struct row *)(void *)listing->rows.data;
}

static const char *relative(const struct listing *listing, const char *whole)
{
    return whole + strlen(listing->req->namespace->path);
}

static struct acl_verdict decide(struct listing *listing, enum operation operation, const struct place *place,
                                 const char *path, const json_t *body)
{
    buf_clear(&listing->path);
    buf_puts(&listing->path, place->namespace);
    buf_puts(&listing->path, place->mount);
    buf_puts(&listing->path, path);
    return acl_check(listing->req, listing->acl, operation, buf_str(&listing->path), body);
}

static void add_gap(struct listing *listing, const char *path, const char *reason)
{
    json_object_set_new(listing->not_covered, path, json_pack("{s:s, s:s}", "path", path, "reason", reason));
}

static void add_gap_if_visible(struct listing *listing, const char *whole, const char *reason)
{
    if (acl_touches(listing->acl, whole))
        add_gap(listing, relative(listing, whole), reason);
}

/* ---- Namespaces ---- */

static void take_source(void *arg, const char *mount, const char *gap)
{
    struct listing *listing = arg;
    struct arena *arena = &listing->req->arena;
    const struct place place = {listing->namespace, arena_strdup(arena, mount)};
    listing->place = arena_dup(arena, &place, sizeof place);
    if (gap != NULL)
        add_gap_if_visible(listing, arena_join(arena, place.namespace, *mount != '\0' ? mount : "sys/policies/", NULL),
                           gap);
}

static void take_item(void *arg, struct expiring_entry *entry)
{
    struct listing *listing = arg;
    const struct row row = {.expires_s = entry->item.expires_s, .place = listing->place, .entry = entry};
    buf_put(&listing->rows, &row, sizeof row);
}

static const char *visit_namespace(struct listing *listing, const struct namespace *namespace)
{
    const struct expiring_visitor visitor = {take_source, take_item, listing};
    listing->namespace = namespace->path;
    if (namespace->is_tainted)
        return NULL;
    if (namespace->is_sealed)
        return "the namespace is sealed";
    if (namespace->locked_at != NULL)
        return "the namespace is locked";
    return expiring_visit(listing->req->core, namespace->id, listing->until_s, &visitor)
               ? NULL
               : "it has not been scanned yet";
}

static int add_namespace(struct listing *listing, const char *path)
{
    const struct namespace *namespace;
    size_t len;
    int rc = namespace_resolve(listing->req, path, &namespace, &len);
    if (rc != OK && rc != ERR_CORRUPT)
        return rc;
    const char *gap = rc == OK ? visit_namespace(listing, namespace) : "its record cannot be read";
    if (gap != NULL)
        add_gap_if_visible(listing, path, gap);
    return OK;
}

static int add_namespaces(struct listing *listing)
{
    struct names *below = names_new(NULL, 0);
    names_add(below, "");
    int rc = namespace_names(listing->req, true, below);
    names_sort(below);
    for (size_t i = 0; rc == OK && i < names_count(below); i++)
        rc = add_namespace(listing, request_whole_path(listing->req, names_at(below, i)));
    names_free(below);
    return rc;
}

/* A policy may allow the lookup of only some accessors. A list that a policy filters may hide the item's name. */
static bool is_visible(struct listing *listing, const struct row *row)
{
    const struct expiring_item *item = &row->entry->item;
    json_t *body = row->entry->kind == EXPIRING_TOKEN ? json_pack("{s:s}", "accessor", item->id) : NULL;
    struct acl_verdict verdict = decide(listing, item->operation, row->place, item->path, body);
    json_decref(body);
    return verdict.allowed && verdict.names_filter == NULL;
}

/* The many certificates of a mount all need the same right. */
static bool needs_same_right(const struct row *a, const struct row *b)
{
    return a->place == b->place && a->entry->kind != EXPIRING_TOKEN &&
           a->entry->item.operation == b->entry->item.operation &&
           strcmp(a->entry->item.path, b->entry->item.path) == 0;
}

static void keep_visible(struct listing *listing)
{
    size_t n, n_kept = 0;
    struct row *rows = rows_of(listing, &n);
    bool is_known = false, is_kept = false;
    for (size_t i = 0; i < n; i++) {
        is_kept = is_known ? is_kept : is_visible(listing, &rows[i]);
        is_known = i + 1 < n && needs_same_right(&rows[i], &rows[i + 1]);
        if (is_kept)
            rows[n_kept++] = rows[i];
        else
            expiring_entry_unref(rows[i].entry);
    }
    listing->rows.len = n_kept * sizeof *rows;
}

/* ---- Items ---- */

static json_t *new_item(enum expiring_kind kind, const struct expiring_item *item, const char *namespace,
                        const char *mount)
{
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:o, s:s}", "kind", expiring_kinds[kind].name, "name",
                     item->name, "id", item->id, "namespace", namespace, "mount", mount, "holder", "", "holder_id", "",
                     "expire_time", text_time(clock_ns_of_s(MAX(item->expires_s, 0))), "advice", item->advice);
}

/* Who got a credential is no part of it: the caller must be that entity, or able to read it, or to find holders. */
static bool may_see_holder(struct listing *listing, const struct row *row, const json_t *holder)
{
    struct request *req = listing->req;
    const char *id = json_str(holder, "entity_id", "");
    const struct place own = {row->place->namespace, "sys/"};
    const struct place identity = {json_str(holder, "entity_namespace", ""), "identity/entity/id/"};
    struct acl_verdict find = decide(listing, OP_UPDATE, &own, "leases/find", NULL);
    if (find.allowed && find.sudo)
        return true;
    return *id != '\0' &&
           (strcmp(id, request_entity_id(req)) == 0 || decide(listing, OP_READ, &identity, id, NULL).allowed);
}

static void set_holder(struct listing *listing, const struct row *row, json_t *item)
{
    const struct expiring_entry *entry = row->entry;
    json_t *origin = json_pack("{s:s, s:s, s:s, s:s}", "entity", entry->entity_id, "display_name", entry->display_name,
                               "namespace", entry->login_namespace_id, "path", "");
    json_t *holder = origin_describe(listing->req, origin);
    const char *name = json_str(holder, "person_name", "");
    if (holder != NULL && may_see_holder(listing, row, holder))
        json_object_update_new(item, json_pack("{s:s, s:s}", "holder", *name != '\0' ? name : entry->display_name,
                                               "holder_id", json_str(holder, "entity_id", "")));
    json_decref(holder);
    json_decref(origin);
}

static json_t *describe_row(struct listing *listing, const struct row *row)
{
    if (row->of_node != NULL)
        return json_incref(row->of_node);
    json_t *item =
        new_item(row->entry->kind, &row->entry->item, relative(listing, row->place->namespace), row->place->mount);
    set_holder(listing, row, item);
    return item;
}

/* ---- Nodes ---- */

static void add_node_item(struct listing *listing, const char *node_id, const json_t *reported)
{
    struct request *req = listing->req;
    enum expiring_kind kind =
        json_int(reported, "kind", 0) == EXPIRING_SEAL_TOKEN ? EXPIRING_SEAL_TOKEN : EXPIRING_LISTENER_CERTIFICATE;
    const struct expiring_item item = {
        .id = node_id,
        .name = arena_join(&req->arena, json_str(reported, "name", ""), " on ", node_id, NULL),
        .expires_s = json_int(reported, "expires", 0),
        .advice = expiring_kinds[kind].advice};
    if (json_object_get(reported, "expires") == NULL) {
        add_gap(listing, arena_join(&req->arena, "node ", node_id, NULL), "it cannot look up the token of its seal");
    } else if (item.expires_s <= listing->until_s) {
        const struct row row = {.expires_s = item.expires_s, .of_node = new_item(kind, &item, "", "")};
        request_own(req, row.of_node);
        buf_put(&listing->rows, &row, sizeof row);
    }
}

static void add_node(struct listing *listing, const struct cluster_member *member)
{
    struct core *core = listing->req->core;
    json_t *certificates = member->self ? findings_certificates(core) : NULL;
    json_t *items = member->self ? expiring_of_this_node(core, certificates) : expiring_reported(core, member->node_id);
    if (items == NULL)
        add_gap(listing, arena_join(&listing->req->arena, "node ", member->node_id, NULL),
                "it has not reported its listeners and seals");
    for (size_t i = 0; i < json_array_size(items); i++)
        add_node_item(listing, member->node_id, json_array_get(items, i));
    json_decref(items);
    json_decref(certificates);
}

static void add_nodes(struct listing *listing)
{
    struct request *req = listing->req;
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    uint64_t index;
    if (!namespace_is_top(req->namespace) || !acl_check(req, listing->acl, OP_READ, FINDINGS_PATH, NULL).allowed)
        return;
    for (int i = 0, n = cluster_members(core_cluster(req->core), members, &index); i < n; i++)
        add_node(listing, &members[i]);
}

/* ---- The reply ---- */

static const char *sort_name(const struct row *row)
{
    return row->entry != NULL ? row->entry->item.id : json_str(row->of_node, "name", "");
}

static int compare_rows(const void *left, const void *right)
{
    const struct row *a = left, *b = right;
    if (a->expires_s != b->expires_s)
        return a->expires_s < b->expires_s ? -1 : 1;
    return strcmp(sort_name(a), sort_name(b));
}

static void reply_rows(struct listing *listing, size_t limit)
{
    json_t *items = json_array(), *gaps = json_array(), *gap;
    const char *path;
    size_t n;
    struct row *rows = rows_of(listing, &n);
    if (n > 0)
        qsort(rows, n, sizeof *rows, compare_rows);
    for (size_t i = 0; i < MIN(n, limit); i++)
        json_array_append_new(items, describe_row(listing, &rows[i]));
    json_object_foreach(listing->not_covered, path, gap)
        json_array_append(gaps, gap);
    reply_data(listing->req, json_pack("{s:o, s:I, s:o}", "items", items, "total", (json_int_t)n, "not_covered", gaps));
}

static void listing_close(struct listing *listing)
{
    size_t n;
    const struct row *rows = rows_of(listing, &n);
    for (size_t i = 0; i < n; i++)
        if (rows[i].entry != NULL)
            expiring_entry_unref(rows[i].entry);
    buf_close(&listing->rows);
    buf_close(&listing->path);
    json_decref(listing->not_covered);
    acl_unref(listing->acl);
}

int sys_expiring(struct request *req)
{
    int64_t limit = field_int(req, "limit", LIMIT), within_s = field_int(req, "within", WITHIN_S);
    struct listing listing = {.req = req, .until_s = request_clock_s(req) + MIN(within_s, INT64_MAX / 2)};
    if (limit < 1 || limit > LIMIT_MAX)
        return fail(req, ERR_INVALID, "limit must be between 1 and %d", LIMIT_MAX);
    int rc = request_takes_time(req);
    if (rc != OK || (rc = policy_acl(req, req->token, NULL, &listing.acl)) != OK)
        return rc;
    listing.not_covered = json_object();
    expiring_catch_up(req->core);
    if ((rc = add_namespaces(&listing)) == OK) {
        keep_visible(&listing);
        add_nodes(&listing);
        reply_rows(&listing, (size_t)limit);
    }
    listing_close(&listing);
    return rc;
}
