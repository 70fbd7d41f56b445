/* SPDX-License-Identifier: Apache-2.0 */
/*
 * namespace_registry.c — where namespaces are registered, and listing them.
 */
#include "core/records/namespace/namespace_private.h"
#include "base/json.h"
#include "core/engine/request.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/realm.h"
#include "storage/barrier/barrier.h"
#include "storage/txn/names.h"
#include "storage/txn/txn.h"

/* Returns the directory of the records that all namespaces of a realm share. */
static const char *common_root(struct request *req, const char *realm)
{
    return realm[0] != '\0' ? arena_join(&req->arena, "/own/", realm, "/", NULL) : "/";
}

int namespace_record_path(struct request *req, const char *id, const char **ret_path)
{
    const char *realm = namespace_realm(req, id);
    int rc = namespace_has_seal(id) ? realm_parent(req, realm, &realm) : OK;
    if (rc == OK)
        *ret_path = arena_join(&req->arena, common_root(req, realm), REGISTRY, id, NULL);
    return rc;
}

const char *namespace_child_path(struct request *req, const char *parent_id, const char *name)
{
    return arena_join(&req->arena, common_root(req, namespace_realm(req, parent_id)), "core/namespace/in/", parent_id,
                      "/", name, NULL);
}

const char *namespace_below_path(struct request *req, const char *realm, const char *id)
{
    return arena_join(&req->arena, "/core/namespace/below/", realm, "/", id, NULL);
}

const char *namespace_ending_path(struct request *req, const char *id)
{
    return arena_join(&req->arena, "/core/namespace/ending/", id, NULL);
}

/* `below` is the relative path of the namespace `id`, and is prefixed to its children. It is "" at the start. */
static int add_children(struct request *req, const char *id, const char *below, bool is_deep, struct names *names)
{
    struct names *children = names_new(NULL, 0);
    json_t *entry;
    int rc = txn_names(req->txn, namespace_child_path(req, id, ""), children);
    for (size_t i = 0; i < names_count(children) && rc == OK; i++) {
        const char *path = arena_join(&req->arena, below, names_at(children, i), "/", NULL);
        names_add(names, path);
        if (is_deep && (rc = txn_get(req->txn, namespace_child_path(req, id, names_at(children, i)), &entry)) == OK) {
            request_own(req, entry);
            rc = add_children(req, json_str(entry, "id", ""), path, true, names);
            if (rc == ERR_SEALED) /* a sealed namespace's children cannot be listed */
                rc = OK;
        }
    }
    names_free(children);
    return rc;
}

/*
 * A child is stored as "a" and listed as "a/", so "a-b" comes after it in storage, and before it in a list. This adds
 * the children that only storage sorts before the page's start: their names are prefixes of it.
 */
static int add_prefixes(struct request *req, struct names *page)
{
    const char *after = names_after(page);
    size_t end = strcspn(after, "/");
    int rc = OK;
    for (size_t len = 1; len <= end && len <= BARRIER_NAME_MAX && rc == OK; len++) {
        if ((unsigned char)after[len] >= '/')
            continue;
        const char *name = arena_strndup(&req->arena, after, len);
        rc = txn_has(req->txn, namespace_child_path(req, req->namespace->id, name));
        if (rc == OK)
            names_add(page, arena_join(&req->arena, name, "/", NULL));
        if (rc == ERR_NOTFOUND || rc == ERR_INVALID)
            rc = OK;
    }
    return rc;
}

/* Whether the page is full, and no child that is stored after `last` can belong in it. */
static bool is_complete(struct names *page, const char *last)
{
    names_sort(page);
    return names_count(page) == names_limit(page) && strcmp(last, names_at(page, names_count(page) - 1)) > 0;
}

static int add_page(struct request *req, struct names *page)
{
    const char *after = names_after(page);
    size_t limit = names_limit(page) + 1;
    int rc = add_prefixes(req, page);
    while (rc == OK && after != NULL) {
        struct names *stored = names_new(after, limit);
        rc = txn_names(req->txn, namespace_child_path(req, req->namespace->id, ""), stored);
        names_sort(stored);
        for (size_t i = 0; i < names_count(stored); i++)
            names_add(page, arena_join(&req->arena, names_at(stored, i), "/", NULL));
        const char *last = names_count(stored) == limit ? names_at(stored, limit - 1) : NULL;
        after = last != NULL && !is_complete(page, last) ? arena_strdup(&req->arena, last) : NULL;
        names_free(stored);
    }
    return rc;
}

int namespace_names(struct request *req, bool is_deep, struct names *names)
{
    if (!is_deep && names_limit(names) > 0)
        return add_page(req, names);
    return add_children(req, req->namespace->id, "", is_deep, names);
}

bool namespace_name_is_reserved(const char *name, size_t len)
{
    static const char *const reserved[] = {"", ".", "..", "root", "sys", "audit", "auth", "cubbyhole", "identity"};
    for (size_t i = 0; i < sizeof reserved / sizeof reserved[0]; i++)
        if (strlen(reserved[i]) == len && strncmp(reserved[i], name, len) == 0)
            return true;
    return false;
}
