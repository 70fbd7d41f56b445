/* SPDX-License-Identifier: Apache-2.0 */
/* mount_migrations.c — what became of the latest moves of mounts, for sys/remount/status. */
#include <string.h>

#include "base/json.h"
#include "core/mount/mount_move.h"
#include "core/mount/mount_private.h"
#include "core/namespace/namespace.h"
#include "core/request/request.h"
#include "storage/txn/txn.h"

#define MOVES_RECORD "/core/mount-moves" /* an array, the latest last; of all namespaces, with whole paths */
#define MOVES_MAX    64

static int load_moves(struct request *req, json_t **ret_moves)
{
    int rc = txn_get(req->txn, MOVES_RECORD, ret_moves);
    if (rc != ERR_NOTFOUND)
        return rc;
    *ret_moves = json_array();
    return OK;
}

static json_t *find_move(const json_t *moves, const char *id)
{
    json_t *move;
    size_t i;
    json_array_foreach(moves, i, move) if (strcmp(json_str(move, "id", ""), id) == 0) return move;
    return NULL;
}

static int whole_path(struct request *req, const char *namespace_id, const char *path, const char **ret_path)
{
    const struct namespace *namespace;
    int rc = namespace_find(req, namespace_id, &namespace);
    if (rc == OK)
        *ret_path = arena_join(&req->arena, namespace->path, path, NULL);
    return rc;
}

static int add_move(struct request *req, const struct mount_moving *job, const char *status, json_t *moves)
{
    const char *from, *to;
    int rc = whole_path(req, job->namespace_id, job->from, &from);
    if (rc == OK)
        rc = whole_path(req, job->into != NULL ? job->into : job->namespace_id, job->to, &to);
    if (rc == OK)
        json_array_append_new(
            moves, json_pack("{s:s, s:s, s:s, s:s}", "id", job->id, "from", from, "to", to, "status", status));
    return rc;
}

int mount_note_move(struct request *req, const struct mount_moving *job, const char *status)
{
    json_t *moves;
    int rc = load_moves(req, &moves);
    if (rc != OK)
        return rc;
    json_t *move = find_move(moves, job->id);
    if (move == NULL)
        rc = add_move(req, job, status, moves);
    else if (strcmp(json_str(move, "status", ""), "in-progress") == 0) /* what has ended stays as it ended */
        json_object_set_new(move, "status", json_string(status));
    while (json_array_size(moves) > MOVES_MAX)
        json_array_remove(moves, 0);
    if (rc == OK)
        rc = txn_put(req->txn, MOVES_RECORD, moves);
    json_decref(moves);
    return rc;
}

int mount_migration(struct request *req, const char *id, json_t **ret_info)
{
    json_t *moves;
    int rc = load_moves(req, &moves);
    if (rc != OK)
        return rc;
    const json_t *move = find_move(moves, id);
    if (move != NULL)
        *ret_info = json_pack("{s:O, s:O, s:O}", "source_mount", json_object_get(move, "from"), "target_mount",
                              json_object_get(move, "to"), "status", json_object_get(move, "status"));
    json_decref(moves);
    return move != NULL ? OK : ERR_NOTFOUND;
}
