/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_scan.c — lists a directory and all below it.
 */
#include <string.h>

#include "base/failpoint.h"
#include "base/json.h"
#include "core/engine/request.h"
#include "secrets/kv/kv_private.h"
#include "storage/txn/names.h"

/* An answer of that many names takes some ten megabytes. */
#define KEYS_MAX 100000

struct scan {
    const char *root; /* where in storage it begins */
    size_t left;      /* how many names more may be read */
    json_t *keys;     /* relative to root */
    json_t *dirs;     /* the same, ending in '/'; still to be read, the last one first, which is OpenBao's order */
};

static int refuse_large(struct request *req)
{
    return fail(req, ERR_INVALID,
                "there are too many keys below this path for one response: scan its directories one by one, or list it "
                "page by page");
}

static int scan_dir(struct request *req, struct scan *scan, const char *dir)
{
    struct names *names = names_new(NULL, scan->left + 1);
    int rc = mount_names(req, arena_printf(&req->arena, "%s%s", scan->root, dir), names);
    names_sort(names);
    size_t n = rc == OK ? names_count(names) : 0;
    if (n > scan->left)
        rc = refuse_large(req);
    for (size_t i = 0; rc == OK && i < n; i++) {
        const char *path = arena_printf(&req->arena, "%s%s", dir, names_at(names, i));
        json_array_append_new(kv_path_is_dir(path) ? scan->dirs : scan->keys, json_string(path));
    }
    scan->left -= rc == OK ? n : 0;
    names_free(names);
    return rc;
}

/* The page that `after` and `limit` ask for, in sorted order; without them all keys as they are. The request's. */
static json_t *page_of(struct request *req, json_t *keys)
{
    const char *after = field_str(req, "after", "");
    int64_t limit = field_int(req, "limit", 0);
    if (after[0] == '\0' && limit <= 0)
        return keys;
    json_t *sorted = json_list_sorted(keys), *page = json_array();
    for (size_t i = 0; i < json_array_size(sorted) && (limit <= 0 || (int64_t)json_array_size(page) < limit); i++)
        if (strcmp(json_string_value(json_array_get(sorted, i)), after) > 0)
            json_array_append(page, json_array_get(sorted, i));
    json_decref(sorted);
    request_own(req, page);
    return page;
}

int kv_scan(struct request *req, const char *root, size_t max, json_t **ret_keys)
{
    size_t left = failpoint("kv.scan_few") ? 5 : max;
    struct scan scan = {.root = root, .left = left, .keys = json_array(), .dirs = json_array()};
    request_own(req, scan.keys);
    request_own(req, scan.dirs);
    int rc = scan_dir(req, &scan, "");
    while (rc == OK && json_array_size(scan.dirs) > 0) {
        size_t last = json_array_size(scan.dirs) - 1;
        const char *dir = arena_strdup(&req->arena, json_string_value(json_array_get(scan.dirs, last)));
        json_array_remove(scan.dirs, last);
        rc = scan_dir(req, &scan, dir);
    }
    if (rc == OK)
        *ret_keys = page_of(req, scan.keys);
    return rc;
}

int kv_scan_reply(struct request *req, const char *root)
{
    json_t *keys;
    int rc = kv_scan(req, root, KEYS_MAX, &keys);
    if (rc == OK)
        reply_data(req, json_array_size(keys) > 0 ? json_pack("{s:O}", "keys", keys) : json_object());
    return rc;
}
