/* SPDX-License-Identifier: Apache-2.0 */
#include "core/namespace/namespace_size.h"

#include "base/buf.h"
#include "core/namespace/namespace_admin.h"
#include "core/request/request.h"
#include "storage/txn/txn.h"

/* dir is as it was afterwards. The top of a realm has the directories of the other namespaces in its own. */
static int add_tree(struct txn *txn, struct buf *dir, bool is_root, int64_t *bytes)
{
    struct names *dirs = names_new(NULL, 0);
    size_t len = dir->len;
    int rc = txn_add_size(txn, buf_str(dir), dirs, bytes);
    for (size_t i = 0; i < names_count(dirs) && rc == OK; i++) {
        const char *name = names_at(dirs, i);
        if (is_root && strcmp(name, "ns/") == 0)
            continue;
        buf_put(dir, name, strlen(name));
        rc = add_tree(txn, dir, false, bytes);
        dir->len = len;
    }
    names_free(dirs);
    return rc;
}

static int add_namespace(struct request *req, const struct namespace *namespace, struct namespace_size *size)
{
    struct buf dir = BUF_INIT;
    buf_put_u8(&dir, '/');
    buf_put(&dir, namespace->root, strlen(namespace->root));
    int rc = namespace->is_sealed ? ERR_SEALED : add_tree(req->txn, &dir, true, &size->bytes);
    buf_close(&dir);
    size->is_complete &= rc != ERR_SEALED;
    return rc == ERR_SEALED ? OK : rc;
}

static int add_all_below(struct request *req, struct namespace_size *size)
{
    struct names *below = names_new(NULL, 0);
    int rc = namespace_names(req, true, below);
    for (size_t i = 0; i < names_count(below) && rc == OK; i++) {
        const struct namespace *namespace;
        size_t len;
        rc = namespace_resolve(req, request_whole_path(req, names_at(below, i)), &namespace, &len);
        if (rc == OK)
            rc = add_namespace(req, namespace, size);
    }
    names_free(below);
    return rc;
}

int namespace_measure(struct request *req, const char *path, struct namespace_size *ret)
{
    struct namespace_size size = {.is_complete = true};
    const struct namespace *namespace;
    size_t len;
    int rc = namespace_resolve(req, path, &namespace, &len);
    if (rc != OK)
        return rc;
    if (path[len] != '\0' && !namespace->is_sealed)
        return ERR_NOTFOUND;
    const struct namespace *was = namespace_visit(req, namespace);
    rc = add_namespace(req, namespace, &size);
    if (rc == OK && size.is_complete)
        rc = add_all_below(req, &size);
    namespace_visit(req, was);
    if (rc == OK)
        *ret = size;
    return rc;
}
