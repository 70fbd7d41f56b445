/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reply_list.c — lists of names, which may be a million: their answer is written as text, without a tree.
 */
#include <assert.h>
#include <string.h>

#include "base/json_text.h"
#include "core/engine/record.h"
#include "core/engine/reply_list.h"
#include "core/records/list/list_filter.h"
#include "core/records/mount/mount.h"
#include "core/engine/internal.h"
#include "storage/txn/names.h"

const struct field list_fields[] = {LIST_FIELDS, {0}};

struct names *request_names(struct request *req)
{
    int64_t limit = field_int(req, "limit", 0);
    names_free(req->names);
    req->names = names_new(field_str(req, "after", NULL), limit > 0 ? (size_t)limit : 0);
    return req->names;
}

static void put_names(struct buf *out, const struct names *names)
{
    size_t size = 4; /* reserved at once: a long text that grows is in memory twice */
    for (size_t i = 0; i < names_count(names); i++)
        size += strlen(names_at(names, i)) + strlen("\"\",");
    buf_reserve(out, size);
    buf_puts(out, "[");
    for (size_t i = 0; i < names_count(names); i++) {
        json_put_comma(out);
        json_put_string(out, names_at(names, i), strlen(names_at(names, i)));
    }
    buf_puts(out, "]");
}

static int put_info(struct buf *out, struct request *req, name_info_with *find, void *arg)
{
    buf_puts(out, "{");
    for (size_t i = 0; i < names_count(req->names); i++) {
        json_t *info;
        int rc = find(req, names_at(req->names, i), arg, &info);
        if (rc != OK)
            return rc;
        json_put_name(out, names_at(req->names, i));
        json_put(out, info);
        json_decref(info);
    }
    buf_puts(out, "}");
    return OK;
}

static int put_list(struct buf *out, struct request *req, name_info_with *find, void *arg)
{
    int rc = OK;
    buf_puts(out, "{");
    if (find != NULL) {
        json_put_name(out, "key_info");
        rc = put_info(out, req, find, arg);
    }
    if (rc != OK)
        return rc;
    json_put_name(out, "keys");
    put_names(out, req->names);
    buf_puts(out, "}");
    return OK;
}

int reply_names_with(struct request *req, name_info_with *find, void *arg)
{
    struct buf text = BUF_INIT;
    names_sort(req->names);
    int rc = list_filter_names(req, req->names);
    if (rc == OK && names_count(req->names) == 0)
        return ERR_NOTFOUND;
    if (rc == OK)
        rc = put_list(&text, req, find, arg);
    if (rc == OK)
        reply_data_text(req, &text);
    buf_close(&text);
    names_free(req->names);
    req->names = NULL;
    return rc;
}

static int find_without_arg(struct request *req, const char *name, void *arg, json_t **ret_info)
{
    name_info **find = arg;
    return (*find)(req, name, ret_info);
}

int reply_names(struct request *req, name_info *find)
{
    return reply_names_with(req, find != NULL ? find_without_arg : NULL, (void *)&find);
}

int reply_list(struct request *req, const char *dir)
{
    int rc = mount_names(req, dir, request_names(req));
    return rc == OK ? reply_names(req, NULL) : rc;
}

int record_list(struct request *req, const struct record_kind *kind, name_info *info)
{
    struct names *names = request_names(req);
    if (kind->built_in != NULL)
        names_add(names, kind->built_in);
    int rc = mount_names(req, kind->dir, names);
    return rc == OK ? reply_names(req, info) : rc;
}

int record_route_list(struct request *req)
{
    assert(req->route->records != NULL);
    return record_list(req, req->route->records, req->route->records->info);
}
