/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_move.c — moves a secret with all its versions and metadata, in one transaction.
 *
 * A move grants no extra permissions. The caller must be allowed every ordinary request that would have the same
 * effect: reading all that is moved, deleting it permanently, and creating it at the destination.
 */
#include <inttypes.h>
#include <string.h>

#include "base/json.h"
#include "core/engine/approved.h"
#include "core/engine/mount.h"
#include "core/engine/request.h"
#include "core/engine/room.h"
#include "secrets/kv/kv_private.h"

/* More data than this is not parsed on the thread of a client's connection. */
#define QUICK_BYTES_MAX 65536

struct move {
    struct request *req;
    const struct mount_path *from, *to;
    struct kv_key key; /* the source key, in kv version 2 */
    size_t bytes_read;
};

/* Points the request at a mount and path, since the engine's functions take both from the request. */
static struct request *request_at(const struct move *move, const struct mount_path *place)
{
    move->req->mount = place->mount;
    json_object_set_new(move->req->captures, "path", json_string(place->path));
    return move->req;
}

static const char *v1_record(const struct move *move, const struct mount_path *place)
{
    return arena_join(&move->req->arena, "v1/", place->path, NULL);
}

/* ---- Permissions ---- */

/*
 * Fails unless the caller may send the request with at least one of the bodies. Takes ownership of the array `bodies`.
 * `route` is "data/", "metadata/", …, or "" in version 1.
 */
static int require_permission(const struct move *move, const struct mount_path *place, enum operation operation,
                              const char *route, json_t *bodies)
{
    struct request *req = request_at(move, place);
    const char *path = arena_join(&req->arena, route, place->path, NULL);
    bool is_allowed = false;
    int rc = OK;
    for (size_t i = 0; rc == OK && !is_allowed && i < json_array_size(bodies); i++) {
        rc = request_would_be_allowed(req, operation, path, json_array_get(bodies, i), &is_allowed);
        if (rc == OK && !is_allowed)
            rc = request_approval_covers(req, operation, path, json_array_get(bodies, i), &is_allowed);
    }
    json_decref(bodies);
    if (rc == OK && !is_allowed)
        return fail(req, ERR_DENIED, "permission denied: this move needs \"%s\" on %s%s", operation_name(operation),
                    place->mount->path, path);
    return rc;
}

static json_t *no_parameters(void)
{
    return json_pack("[{}]");
}

/* Runs before anything is read, so that a refusal does not reveal whether the secret exists. */
static int check_source(const struct move *move)
{
    const char *route = kv_is_versioned(move->from->mount) ? "metadata/" : "";
    int rc = require_permission(move, move->from, OP_READ, route, no_parameters());
    return rc == OK ? require_permission(move, move->from, OP_DELETE, route, no_parameters()) : rc;
}

/*
 * Moving a deleted version also requires permission to undelete it at the source. Otherwise the caller could move it to
 * a path where it may undelete, and read it there.
 */
static int check_version_readable(const struct move *move, const struct kv_version *version)
{
    json_t *queries = json_pack("[{s:o}]", "version", json_sprintf("%" PRId64, version->number));
    if (version->number == move->key.current)
        json_array_append_new(queries, json_object());
    int rc = require_permission(move, move->from, OP_READ, "data/", queries);
    if (rc != OK || !kv_version_is_gone(move->req, version))
        return rc;
    return require_permission(move, move->from, OP_UPDATE, "undelete/",
                              json_pack("[{s:[I]}]", "versions", (json_int_t)version->number));
}

static int check_data_writable(const struct move *move, json_t *data)
{
    if (!kv_is_versioned(move->to->mount))
        return require_permission(move, move->to, OP_CREATE, "", json_pack("[O]", data));
    return require_permission(move, move->to, OP_CREATE, "data/",
                              json_pack("[{s:O}, {s:O, s:{s:i}}]", "data", data, "data", data, "options", "cas", 0));
}

/* The permission to write metadata is needed only if the key has settings or custom metadata. */
static int check_metadata_writable(const struct move *move)
{
    json_t *limits = json_object(), *body = json_object(), *value;
    const char *name;
    kv_limits_describe(limits, &move->key.limits);
    if (move->key.limits.delete_after_s == 0)
        json_object_del(limits, "delete_version_after");
    json_object_foreach(limits, name, value) {
        if (json_is_string(value) || json_is_true(value) || json_integer_value(value) != 0)
            json_object_set(body, name, value);
    }
    json_decref(limits);
    if (move->key.custom != NULL)
        json_object_set_new(body, "custom_metadata", kv_key_custom(&move->key));
    request_own(move->req, body);
    return json_object_size(body) > 0
               ? require_permission(move, move->to, OP_CREATE, "metadata/", json_pack("[O]", body))
               : OK;
}

/* A policy's parameter constraints apply to the content, so each version is read. */
static int check_version_writable(struct move *move, const struct kv_version *version)
{
    struct buf text = BUF_INIT;
    json_t *record = NULL;
    int rc = kv_version_text(request_at(move, move->from), &move->key, version->number, &text);
    move->bytes_read += text.len;
    if (rc == OK && move->from->mount != move->to->mount)
        rc = request_check_write_size(move->req, move->bytes_read);
    if (rc == OK && move->bytes_read > QUICK_BYTES_MAX && (rc = request_takes_time(move->req)) == OK)
        rc = request_in_time(move->req);
    if (rc == OK)
        record = json_read_exactly(text.data, text.len);
    if (rc == OK && json_object_get(record, "data") == NULL)
        rc = fail(move->req, ERR_CORRUPT, "could not find version data");
    if (rc == OK)
        rc = check_data_writable(move, json_object_get(record, "data"));
    json_decref(record);
    buf_close(&text);
    return rc;
}

static int check_versions(struct move *move)
{
    bool has_data = false;
    int rc = OK;
    for (size_t i = 0; rc == OK && i < move->key.n_versions; i++) {
        if (move->key.versions[i].is_destroyed)
            continue;
        has_data = true;
        rc = check_version_readable(move, &move->key.versions[i]);
        if (rc == OK)
            rc = check_version_writable(move, &move->key.versions[i]);
    }
    return rc == OK && !has_data ? check_data_writable(move, json_null()) : rc;
}

/* ---- Source and destination ---- */

static int check_not_upgrading(const struct move *move, const struct mount_path *place)
{
    return place->mount->is_upgrading ? kv_refuse_upgrading(move->req) : OK;
}

static int fail_if_missing(const struct move *move, int rc)
{
    if (rc != ERR_NOTFOUND)
        return rc;
    return fail(move->req, rc, "there is no secret at %s%s", move->from->mount->path, move->from->path);
}

/* A key still exists if all its versions are deleted. */
static int check_destination_free(const struct move *move)
{
    struct request *req = request_at(move, move->to);
    bool is_versioned = kv_is_versioned(move->to->mount);
    int rc = check_not_upgrading(move, move->to);
    if (rc != OK)
        return rc;
    rc = mount_has(req,
                   is_versioned ? arena_join(&req->arena, "meta/", move->to->path, NULL) : v1_record(move, move->to));
    if (rc == OK)
        return fail(req, ERR_EXISTS, "a secret already exists at %s%s", move->to->mount->path, move->to->path);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* ---- From version 1 ---- */

static int write_only_version(const struct move *move, const json_t *data)
{
    struct request *req = request_at(move, move->to);
    struct kv_version version;
    struct kv_limits config;
    struct kv_key key;
    if (!kv_is_versioned(move->to->mount))
        return mount_put(req, v1_record(move, move->to), data);
    int rc = kv_config_load(req, &config);
    if (rc == OK)
        rc = kv_key_load_or_make(req, &key);
    return rc == OK ? kv_version_add(req, &key, &config, data, &version) : rc;
}

static int move_unversioned(const struct move *move)
{
    json_t *data = NULL;
    int rc = fail_if_missing(move, mount_get_exactly(request_at(move, move->from), v1_record(move, move->from), &data));
    if (rc == OK)
        rc = check_data_writable(move, data);
    if (rc == OK)
        rc = check_destination_free(move);
    if (rc == OK)
        rc = write_only_version(move, data);
    json_decref(data);
    return rc == OK ? mount_delete(request_at(move, move->from), v1_record(move, move->from)) : rc;
}

/* ---- From version 2 ---- */

/* Versions are stored under the key's ID, so they need not move. */
static int rename_key(const struct move *move)
{
    int rc = kv_key_save(request_at(move, move->to), &move->key);
    return rc == OK ? mount_delete(move->req, arena_join(&move->req->arena, "meta/", move->from->path, NULL)) : rc;
}

static int copy_version(const struct move *move, const struct kv_key *copy, int64_t number)
{
    struct buf text = BUF_INIT;
    int rc = kv_version_text(request_at(move, move->from), &move->key, number, &text);
    if (rc == OK)
        rc = kv_version_put_text(request_at(move, move->to), copy, number, &text);
    buf_close(&text);
    return rc;
}

/* The destination mount's delete_version_after applies to moved versions as if they were written now. */
static int limit_lifetimes(const struct move *move, struct kv_key *copy)
{
    struct kv_limits config;
    int rc = kv_config_load(request_at(move, move->to), &config);
    int64_t end_ns = rc == OK ? kv_key_deletion_ns(&(struct kv_key){0}, &config, request_time_ns(move->req)) : 0;
    for (size_t i = 0; end_ns != 0 && i < copy->n_versions; i++)
        if (copy->versions[i].deleted_ns == 0 || copy->versions[i].deleted_ns > end_ns)
            copy->versions[i].deleted_ns = end_ns;
    return rc;
}

static int carry_key(const struct move *move)
{
    struct kv_key copy = move->key;
    copy.id = kv_key_new_id(move->req);
    int rc = limit_lifetimes(move, &copy);
    for (size_t i = 0; rc == OK && i < copy.n_versions; i++)
        if (!copy.versions[i].is_destroyed)
            rc = copy_version(move, &copy, copy.versions[i].number);
    if (rc == OK)
        rc = kv_key_save(request_at(move, move->to), &copy);
    return rc == OK ? kv_key_erase(request_at(move, move->from), &move->key) : rc;
}

static int move_versioned(struct move *move)
{
    int rc = fail_if_missing(move, kv_key_load(request_at(move, move->from), &move->key));
    if (rc == OK)
        rc = check_versions(move);
    if (rc == OK && !kv_is_versioned(move->to->mount))
        rc = fail(move->req, ERR_INVALID, "%s is a kv engine of version 1, which cannot keep versions or metadata",
                  move->to->mount->path);
    if (rc == OK)
        rc = check_metadata_writable(move);
    if (rc == OK)
        rc = check_destination_free(move);
    if (rc != OK)
        return rc;
    return move->from->mount == move->to->mount ? rename_key(move) : carry_key(move);
}

/*
 * Emits a write event and a deletion event. Neither names the other path, which its subscribers may not be allowed to
 * know.
 */
static int add_events(const struct move *move)
{
    struct request *req = request_at(move, move->to);
    struct kv_key key;
    int rc = kv_is_versioned(move->to->mount)
                 ? kv_versions_event_if_ok(req, kv_key_load(req, &key), KV_EVENT_DATA_WRITE, &key)
                 : kv_event_if_ok(req, OK, KV_EVENT_V1_WRITE);
    return kv_event_if_ok(request_at(move, move->from), rc,
                          kv_is_versioned(move->from->mount) ? KV_EVENT_METADATA_DELETE : KV_EVENT_V1_DELETE);
}

int kv_move(struct request *req, const struct mount_path *from, const struct mount_path *to)
{
    struct move move = {.req = req, .from = from, .to = to};
    const struct mount *own = req->mount;
    int rc = check_source(&move);
    if (rc == OK)
        rc = check_not_upgrading(&move, from);
    if (rc == OK)
        rc = kv_is_versioned(from->mount) ? move_versioned(&move) : move_unversioned(&move);
    if (rc == OK)
        rc = add_events(&move);
    req->mount = own;
    return rc;
}
