/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_scan.c — lists a directory and all below it.
 */
#include <string.h>
#include <sys/param.h>

#include "base/failpoint.h"
#include "base/json.h"
#include "base/str.h"
#include "core/engine/request.h"
#include "secrets/kv/kv_private.h"
#include "storage/txn/names.h"

/* An answer of that many names takes some ten megabytes. */
#define KEYS_MAX 100000

struct scan {
    const char *root; /* where in storage it begins */
    size_t left;      /* how many names more may be read */
    json_t *keys;     /* relative to root */
    size_t wanted;    /* how many keys more a page has room for */
};

static int refuse_large(struct request *req)
{
    return fail(req, ERR_INVALID,
                "there are too many keys below this path for one response: scan its directories one by one, or list it "
                "page by page");
}

/* Counts a name, be it a key or a directory. */
static int count_name(struct request *req, struct scan *scan)
{
    if (scan->left == 0)
        return refuse_large(req);
    scan->left--;
    return OK;
}

/* The first names after `after`, sorted. The caller frees ret_names, also after an error. */
static int list_dir(struct request *req, const struct scan *scan, const char *dir, const char *after, size_t limit,
                    struct names **ret_names)
{
    *ret_names = names_new(after, limit);
    int rc = mount_names(req, arena_join(&req->arena, scan->root, dir, NULL), *ret_names);
    names_sort(*ret_names);
    return rc;
}

/* ---- All keys, in OpenBao's order: a directory's keys, and then its subdirectories, the last one first ---- */

static int scan_dir(struct request *req, struct scan *scan, const char *dir, json_t *dirs)
{
    struct names *names;
    int rc = list_dir(req, scan, dir, NULL, scan->left + 1, &names);
    for (size_t i = 0; rc == OK && i < names_count(names); i++) {
        const char *path = arena_join(&req->arena, dir, names_at(names, i), NULL);
        json_array_append_new(kv_path_is_dir(path) ? dirs : scan->keys, json_string(path));
        rc = count_name(req, scan);
    }
    names_free(names);
    return rc;
}

static int scan_all(struct request *req, struct scan *scan)
{
    json_t *dirs = json_array();
    request_own(req, dirs);
    int rc = scan_dir(req, scan, "", dirs);
    while (rc == OK && json_array_size(dirs) > 0) {
        size_t last = json_array_size(dirs) - 1;
        const char *dir = arena_strdup(&req->arena, json_string_value(json_array_get(dirs, last)));
        json_array_remove(dirs, last);
        rc = scan_dir(req, scan, dir, dirs);
    }
    return rc;
}

/* ---- A page, in sorted order. A directory's name ends in '/', so its keys sort where that name does. ---- */

static int page_dir(struct request *req, struct scan *scan, const char *dir, const char *after);

/* `after` is relative to dir. */
static int page_name(struct request *req, struct scan *scan, const char *dir, const char *name, const char *after)
{
    bool is_dir = kv_path_is_dir(name), contains_after = is_dir && str_starts_with(after, name);
    if (!contains_after && strcmp(name, after) <= 0)
        return OK;
    int rc = count_name(req, scan);
    if (rc != OK)
        return rc;
    const char *path = arena_join(&req->arena, dir, name, NULL);
    if (is_dir)
        return page_dir(req, scan, path, contains_after ? after + strlen(name) : "");
    json_array_append_new(scan->keys, json_string(path));
    scan->wanted--;
    return OK;
}

/*
 * Where a directory's list must begin to include the subdirectory that `after` is in. "a.\xff" sorts just before "a/":
 * '.' precedes '/', and UTF-8 has no such byte.
 */
static const char *list_start(struct request *req, const char *after)
{
    int len = (int)strcspn(after, "/");
    return after[len] == '/' ? arena_printf(&req->arena, "%.*s.\xff", len, after) : after;
}

/* Lists one name more than the page has room for: the subdirectory that `after` is in may have no key left. */
static int page_dir(struct request *req, struct scan *scan, const char *dir, const char *after)
{
    const char *start = list_start(req, after);
    int rc = OK;
    while (rc == OK && start != NULL && scan->wanted > 0) {
        struct names *names;
        size_t limit = MIN(scan->wanted, scan->left) + 1;
        rc = list_dir(req, scan, dir, start, limit, &names);
        for (size_t i = 0; rc == OK && i < names_count(names) && scan->wanted > 0; i++)
            rc = page_name(req, scan, dir, names_at(names, i), after);
        start = names_count(names) == limit ? arena_strdup(&req->arena, names_at(names, limit - 1)) : NULL;
        names_free(names);
    }
    return rc;
}

/* ---- Either ---- */

int kv_scan(struct request *req, const char *root, size_t max, json_t **ret_keys)
{
    const char *after = field_str(req, "after", "");
    int64_t limit = field_int(req, "limit", 0);
    struct scan scan = {.root = root,
                        .left = failpoint("kv.scan_few") ? 5 : max,
                        .keys = json_array(),
                        .wanted = limit > 0 ? (size_t)limit : SIZE_MAX};
    request_own(req, scan.keys);
    int rc = after[0] == '\0' && limit <= 0 ? scan_all(req, &scan) : page_dir(req, &scan, "", after);
    if (rc == OK)
        *ret_keys = scan.keys;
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
