/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount_record.c — the table of mounts as it is stored: "core/mounts" → {"mounts": [row]}.
 *
 * With many mounts, to write and read all of them for each change would take longer and longer. So their rows are in
 * parts then, by the first two digits of their uuids:
 *
 *   core/mounts              {"parts": {"3f": mark}}: another mark after each change
 *   core/mounts-part/<3f>    {"mounts": [row]}
 *
 * Of namespaces below the top, /core/unsettled/<id> says that the table has mounts which are being disabled, moved or
 * upgraded: so a new leader need not read the tables of all to find what it is to go on with.
 */
#include <string.h>

#include "base/format.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/context/core_private.h"
#include "core/records/mount/mount_private.h"
#include "core/records/namespace/namespace.h"
#include "core/engine/request.h"
#include "core/records/request/request_run.h"

#define TOGETHER_MAX 100 /* rows in one record */
#define MARK_LENGTH  12

/* "3f"; of the row, or one that is as good. */
static void part_of(const json_t *row, char ret_part[3])
{
    const char *uuid = json_str(row, "uuid", "");
    bool is_usual = strspn(uuid, "0123456789abcdef") >= 2;
    snprintf(ret_part, 3, "%.2s", is_usual ? uuid : "00");
}

static const char *part_path(struct request *req, const char *part)
{
    return arena_join(&req->arena, "core/mounts-part/", part, NULL);
}

/* ---- Reading ---- */

/* Those of its rows that are in parts with the same marks as now. */
static void take_rows(const json_t *before, const json_t *parts, json_t *rows)
{
    const json_t *marks = json_object_get(before, "parts");
    json_t *row;
    size_t i;
    char part[3];
    json_array_foreach(json_object_get(before, "mounts"), i, row)
    {
        part_of(row, part);
        if (marks != NULL && json_equal(json_object_get(marks, part), json_object_get(parts, part)))
            json_array_append(rows, row);
    }
}

static int read_parts(struct request *req, const json_t *before, json_t *parts, json_t *rows)
{
    const char *part;
    json_t *mark, *found;
    take_rows(before, parts, rows);
    json_object_foreach(parts, part, mark)
    {
        if (json_equal(json_object_get(json_object_get(before, "parts"), part), mark))
            continue;
        int rc = txn_get(req->txn, part_path(req, part), &found);
        if (rc != OK)
            return rc == ERR_NOTFOUND ? ERR_CORRUPT : rc;
        json_array_extend(rows, json_object_get(found, "mounts"));
        json_decref(found);
    }
    return OK;
}

int mount_record_read(struct request *req, const json_t *before, json_t **ret_record)
{
    json_t *record;
    int rc = txn_get(req->txn, MOUNT_RECORD, &record);
    json_t *parts = rc == OK ? json_map_at(record, "parts") : NULL;
    if (parts != NULL) {
        json_t *rows = json_array();
        json_object_set_new(record, "mounts", rows);
        rc = read_parts(req, before, parts, rows);
        if (rc != OK)
            json_decref(record);
    }
    if (rc == OK)
        *ret_record = record;
    return rc;
}

/* The table as the transaction sees it; NULL when there is none yet. */
static int current(struct request *req, struct mount_table **ret_table)
{
    static const unsigned char none[BARRIER_TAG_SIZE];
    unsigned char tag[BARRIER_TAG_SIZE];
    *ret_table = NULL;
    int rc = txn_tag(req->txn, MOUNT_RECORD, tag);
    return rc == OK && memcmp(tag, none, sizeof none) != 0 ? mount_table_get(req, ret_table) : rc;
}

int mount_record_load(struct request *req, json_t **ret_record)
{
    struct mount_table *table;
    int rc = current(req, &table);
    if (rc != OK)
        return rc;
    json_t *rows = table != NULL ? json_copy(json_object_get(mount_table_record(table), "mounts")) : json_array();
    *ret_record = json_pack("{s:o}", "mounts", rows);
    mount_table_unref(table);
    return OK;
}

json_t *mount_record_row(json_t *record, const char *path, size_t *ret_at)
{
    json_t *row;
    size_t i;
    json_array_foreach(json_object_get(record, "mounts"), i, row)
    {
        if (strcmp(json_str(row, "path", ""), path) == 0) {
            if (ret_at != NULL)
                *ret_at = i;
            row = json_deep_copy(row);
            json_array_set_new(json_object_get(record, "mounts"), i, row);
            return row;
        }
    }
    return NULL;
}

/* Neither may lie below the other: "a/" and "a/b/" cannot both answer. */
static bool overlap(const char *a, const char *b)
{
    size_t len = strlen(a) < strlen(b) ? strlen(a) : strlen(b);
    return len > 0 && strncmp(a, b, len) == 0;
}

const char *mount_record_in_the_way(const json_t *record, const char *path)
{
    const json_t *row;
    size_t i;
    json_array_foreach(json_object_get(record, "mounts"), i, row)
    {
        const json_t *move = json_object_get(row, "move");
        const char *other = json_str(row, "path", ""), *into = json_str(move, "into", NULL);
        const char *coming = into == NULL ? json_str(move, "to", "") : "";
        if (overlap(other, path))
            return other;
        if (overlap(coming, path))
            return coming;
    }
    return NULL;
}

/* ---- Writing ---- */

/* Rows by their parts; a new reference. */
static json_t *sort_out(const json_t *rows)
{
    json_t *by_part = json_object(), *row;
    size_t i;
    char part[3];
    json_array_foreach((json_t *)rows, i, row)
    {
        part_of(row, part);
        if (json_object_get(by_part, part) == NULL)
            json_object_set_new(by_part, part, json_array());
        json_array_append(json_object_get(by_part, part), row);
    }
    return by_part;
}

/* A row that was not changed is the very same: mount_record_row(). */
static bool are_same(const json_t *a, const json_t *b)
{
    if (json_array_size(a) != json_array_size(b))
        return false;
    for (size_t i = 0; i < json_array_size(a); i++)
        if (json_array_get(a, i) != json_array_get(b, i))
            return false;
    return true;
}

static int put_part(struct request *req, const char *part, json_t *rows, json_t *marks)
{
    char mark[MARK_LENGTH + 1];
    random_base62(mark, MARK_LENGTH);
    json_object_set_new(marks, part, json_string(mark));
    json_t *record = json_pack("{s:O}", "mounts", rows);
    int rc = txn_put(req->txn, part_path(req, part), record);
    json_decref(record);
    return rc;
}

/* Those parts that are the same keep their marks. */
static int put_all_parts(struct request *req, const json_t *before, const json_t *now, json_t *marks)
{
    const json_t *had = json_object_get(before, "parts");
    json_t *was = sort_out(json_object_get(before, "mounts")), *rows;
    const char *part;
    int rc = OK;
    json_object_foreach((json_t *)now, part, rows)
    {
        json_t *mark = json_object_get(had, part);
        if (mark != NULL && are_same(rows, json_object_get(was, part)))
            json_object_set(marks, part, mark);
        else if (rc == OK)
            rc = put_part(req, part, rows, marks);
    }
    json_decref(was);
    return rc;
}

static int drop_parts(struct request *req, const json_t *before, const json_t *marks)
{
    const char *part;
    json_t *mark;
    int rc = OK;
    json_object_foreach(json_object_get(before, "parts"), part, mark)
    {
        if (rc == OK && json_object_get(marks, part) == NULL)
            rc = txn_delete(req->txn, part_path(req, part));
    }
    return rc;
}

static int put_apart(struct request *req, const json_t *before, const json_t *rows)
{
    json_t *now = sort_out(rows), *marks = json_object(), *record = json_pack("{s:O}", "parts", marks);
    int rc = put_all_parts(req, before, now, marks);
    if (rc == OK)
        rc = drop_parts(req, before, marks);
    if (rc == OK)
        rc = txn_put(req->txn, MOUNT_RECORD, record);
    json_decref(record);
    json_decref(marks);
    json_decref(now);
    return rc;
}

/* ---- What a new leader goes on with ---- */

static const char *unsettled_path(struct request *req, const char *namespace_id)
{
    return arena_join(&req->arena, "/core/unsettled/", namespace_id, NULL);
}

static bool has_unsettled(const json_t *rows)
{
    const json_t *row;
    size_t i;
    json_array_foreach((json_t *)rows, i, row)
    {
        if (json_flag(row, "tainted", false) || json_flag(row, "upgrading", false))
            return true;
    }
    return false;
}

static int note_unsettled(struct request *req, const json_t *rows)
{
    static const unsigned char none[BARRIER_TAG_SIZE];
    unsigned char tag[BARRIER_TAG_SIZE];
    const char *path = unsettled_path(req, req->namespace->id);
    bool is_unsettled = has_unsettled(rows);
    int rc = namespace_is_top(req->namespace) ? OK : txn_tag(req->txn, path, tag);
    if (rc != OK || namespace_is_top(req->namespace) || is_unsettled == (memcmp(tag, none, sizeof none) != 0))
        return rc;
    json_t *nothing = json_object();
    rc = is_unsettled ? txn_put(req->txn, path, nothing) : txn_delete(req->txn, path);
    json_decref(nothing);
    return rc;
}

int mount_forget_unsettled(struct request *req, const char *namespace_id)
{
    return txn_delete(req->txn, unsettled_path(req, namespace_id));
}

static int list_unsettled(struct request *req, void *ret_ids)
{
    return txn_list(req->txn, unsettled_path(req, ""), NULL, 0, ret_ids);
}

void mount_each_unsettled(struct core *core, uint64_t epoch,
                          void (*fn)(struct core *core, uint64_t epoch, const char *namespace_id))
{
    json_t *ids = NULL, *id;
    size_t i;
    fn(core, epoch, "");
    if (request_run_internal(core, epoch, list_unsettled, &ids, NULL) != OK)
        return;
    json_array_foreach(ids, i, id) fn(core, epoch, json_string_value(id));
    json_decref(ids);
}

/* ---- All of it ---- */

int mount_record_store(struct request *req, json_t *record)
{
    struct mount_table *table;
    const json_t *rows = json_object_get(record, "mounts");
    bool is_apart = json_array_size(rows) > TOGETHER_MAX && request_format(req) >= FORMAT_MOUNTS_APART;
    int rc = current(req, &table);
    const json_t *before = table != NULL ? mount_table_record(table) : NULL;
    if (rc == OK && is_apart)
        rc = put_apart(req, before, rows);
    else if (rc == OK && (rc = txn_put(req->txn, MOUNT_RECORD, record)) == OK)
        rc = drop_parts(req, before, NULL);
    if (rc == OK)
        rc = note_unsettled(req, rows);
    mount_table_unref(table);
    json_decref(record);
    return rc;
}
