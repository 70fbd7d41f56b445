/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount.c — a mount's limits and its storage, as its engine uses them.
 */
#include <string.h>

#include "base/json.h"
#include "core/context/core_private.h"
#include "core/engine/credential_index.h"
#include "core/engine/expiring_notice.h"
#include "core/engine/internal.h"
#include "storage/txn/batch.h"

int64_t mount_default_ttl_s(const struct request *req, const struct mount *mount)
{
    return mount != NULL && mount->default_lease_ttl_s > 0 ? mount->default_lease_ttl_s
                                                           : req->core->options.default_lease_ttl_s;
}

int64_t mount_max_ttl_s(const struct request *req, const struct mount *mount)
{
    return mount != NULL && mount->max_lease_ttl_s > 0 ? mount->max_lease_ttl_s : req->core->options.max_lease_ttl_s;
}

/* ---- A mount's storage ---- */

static const char *below_mount(struct request *req, const char *path)
{
    return arena_join(&req->arena, "logical/", req->mount->uuid, "/", path, NULL);
}

/* Sets the request's error message, because engines return storage errors unchanged. */
static int report_storage_error(struct request *req, int rc, const char *what)
{
    if (rc == OK || rc == ERR_NOTFOUND || rc == ERR_CONFLICT)
        return rc;
    if (rc == ERR_TOO_LARGE)
        return fail(req, rc, BATCH_TOO_LARGE);
    return fail(req, rc, "%s: %s", what, rc == ERR_INVALID ? TXN_PATH_RULE : err_default_text(rc));
}

int mount_get(struct request *req, const char *path, json_t **ret_value)
{
    return report_storage_error(req, txn_get(req->txn, below_mount(req, path), ret_value), "cannot read from storage");
}

int mount_get_text(struct request *req, const char *path, struct buf *ret_text)
{
    return report_storage_error(req, txn_get_text(req->txn, below_mount(req, path), ret_text),
                                "cannot read from storage");
}

int mount_has(struct request *req, const char *path)
{
    return report_storage_error(req, txn_has(req->txn, below_mount(req, path)), "cannot read from storage");
}

int mount_get_version(struct request *req, const char *path, struct buf *ret_version)
{
    unsigned char tag[BARRIER_TAG_SIZE];
    const char *whole = below_mount(req, path);
    int rc = txn_tag(req->txn, whole, tag);
    if (rc != OK)
        return report_storage_error(req, rc, "cannot read from storage");
    if (memcmp(tag, tag + 1, sizeof tag - 1) == 0) /* all zeros or all ones: see txn_tag() */
        return ERR_NOTFOUND;
    buf_put(ret_version, tag, sizeof tag);
    buf_puts(ret_version, whole);
    return OK;
}

int mount_get_exactly(struct request *req, const char *path, json_t **ret_value)
{
    struct buf text = BUF_INIT;
    int rc = mount_get_text(req, path, &text);
    json_t *value = rc == OK ? json_read_exactly(text.data, text.len) : NULL;
    buf_close(&text);
    if (rc == OK && value == NULL)
        return fail(req, ERR_CORRUPT, "cannot read from storage: %s", err_default_text(ERR_CORRUPT));
    if (rc == OK)
        *ret_value = value;
    return rc;
}

int mount_get_shared(struct request *req, const char *path, json_t **ret_value)
{
    return report_storage_error(req, txn_get_shared(req->txn, below_mount(req, path), ret_value),
                                "cannot read from storage");
}

int mount_get_settings(struct request *req, const char *path, const char *usual, json_t **ret_settings)
{
    json_t *written;
    *ret_settings = json_read(usual, strlen(usual));
    request_own(req, *ret_settings);
    int rc = mount_get(req, path, &written);
    if (rc == OK) {
        json_object_update(*ret_settings, written);
        json_decref(written);
    }
    return rc == ERR_NOTFOUND ? OK : rc;
}

const char *mount_left_path(struct request *req, const char *uuid)
{
    return arena_join(&req->arena, "core/mount-left/", uuid, NULL);
}

static int mount_check_stays(struct request *req)
{
    static const unsigned char none[BARRIER_TAG_SIZE];
    unsigned char tag[BARRIER_TAG_SIZE];
    if (!req->has_committed) /* before the request's first commit, a move causes a conflict on the mount table */
        return OK;
    int rc = txn_tag(req->txn, mount_left_path(req, req->mount->uuid), tag);
    if (rc == OK && memcmp(tag, none, sizeof none) != 0)
        return fail(req, ERR_UNAVAILABLE, "the mount has been moved to another namespace in the meantime");
    return rc;
}

int mount_put(struct request *req, const char *path, const json_t *value)
{
    int rc = mount_check_stays(req);
    if (rc != OK)
        return rc;
    expiring_notice_record(req, path);
    rc = txn_put(req->txn, below_mount(req, path), value);
    if (rc == OK)
        rc = credential_index_put_stored(req, req->mount, path, value);
    return report_storage_error(req, rc, "cannot write to storage");
}

int mount_put_text(struct request *req, const char *path, const struct buf *text)
{
    int rc = mount_check_stays(req);
    expiring_notice_record(req, path);
    return rc == OK ? report_storage_error(req, txn_put_text(req->txn, below_mount(req, path), text),
                                           "cannot write to storage")
                    : rc;
}

int mount_put_new(struct request *req, const char *path, json_t *value)
{
    int rc = mount_put(req, path, value);
    json_decref(value);
    return rc;
}

int mount_delete(struct request *req, const char *path)
{
    int rc = mount_check_stays(req);
    if (rc != OK)
        return rc;
    expiring_notice_record(req, path);
    rc = credential_index_delete_stored(req, req->mount, path);
    if (rc == OK)
        rc = txn_delete(req->txn, below_mount(req, path));
    return report_storage_error(req, rc, "cannot delete from storage");
}

static const char *dir_below_mount(struct request *req, const char *dir)
{
    const char *path = below_mount(req, dir);
    size_t len = strlen(path);
    return path[len - 1] != '/' ? arena_printf(&req->arena, "%s/", path) : path;
}

int mount_list(struct request *req, const char *dir, json_t **ret_names)
{
    return report_storage_error(req, txn_list(req->txn, dir_below_mount(req, dir), NULL, 0, ret_names),
                                "cannot list storage");
}

int mount_names(struct request *req, const char *dir, struct names *names)
{
    return report_storage_error(req, txn_names(req->txn, dir_below_mount(req, dir), names), "cannot list storage");
}

int mount_count_below(struct request *req, const char *dir, size_t *ret_n)
{
    return report_storage_error(req, txn_count_below(req->txn, dir_below_mount(req, dir), ret_n),
                                "cannot list storage");
}

int mount_list_some(struct request *req, const char *dir, size_t max, json_t **ret_names)
{
    return report_storage_error(req, txn_list_some(req->txn, dir_below_mount(req, dir), max, ret_names),
                                "cannot list storage");
}
