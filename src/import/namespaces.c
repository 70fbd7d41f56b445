/* SPDX-License-Identifier: Apache-2.0 */
/*
 * namespaces.c — namespaces, which keep their ids: tokens, leases and identities end in them.
 *
 * "core/namespaces/<uuid>" of a namespace has its children; what is in each lies below "namespaces/<uuid>/", with the
 * paths of the root.
 */
#include <string.h>

#include "base/json.h"
#include "core/namespace/namespace_admin.h"
#include "core/request/request.h"
#include "import/import_private.h"

#define DEPTH_MAX 64

/* One that is on the way here, and the id of the one above it. */
struct found {
    json_t *rows;
    const char *parent;
};

static int add_one(struct import *import, const char *uuid, json_t *row, void *arg)
{
    struct found *found = arg;
    (void)uuid;
    if (json_flag(row, "tainted", false)) {
        import_leave_out(import, json_str(row, "path", ""), "The namespace is being deleted on the old server.",
                         "Nothing needs to be done.");
        return OK;
    }
    import_check_members(import, "sys/namespaces", row, "id uuid path custom_metadata unlock_key");
    json_object_set_new(row, "parent", json_string(found->parent));
    json_array_append(found->rows, row);
    return OK;
}

static int find_children(struct import *import, const char *parent, json_t *rows)
{
    return import_each_json(import, "core/namespaces/", add_one, &(struct found){.rows = rows, .parent = parent});
}

/* Its records are below a barrier of their own, which the keys of the server do not open. */
static bool has_own_keys(struct import *import, const char *root)
{
    struct buf keyring = BUF_INIT;
    char path[128];
    snprintf(path, sizeof path, "%score/keyring", root);
    bool has = source_get(import->source, path, &keyring) != ERR_NOTFOUND;
    buf_close(&keyring);
    return has;
}

/* The paths of its records are not encrypted, and they contain the IDs of its leases. */
static void report_leases(struct import *import, const char *root)
{
    struct buf prefix = BUF_INIT;
    buf_printf(&prefix, "%ssys/expire/id/", root);
    struct source_cursor cursor = source_seek(import->source, buf_str(&prefix));
    while (source_next(import->source, &cursor))
        if (strncmp(cursor.path + prefix.len, "auth/", 5) != 0)
            import_leave_out(import, cursor.path + prefix.len,
                             "The leases in this namespace, or in one below it, will never be revoked.",
                             "Revoke them on the old server before the switch (\"bao lease revoke\").");
    source_cursor_close(&cursor);
    buf_close(&prefix);
}

/* With all below it, whose names are encrypted: they are known by their UUIDs. */
static void leave_out_sealed(struct import *import, const char *root, int depth)
{
    char prefix[160], below[128];
    report_leases(import, root);
    snprintf(prefix, sizeof prefix, "%score/namespaces/", root);
    struct source_cursor cursor = source_seek(import->source, prefix);
    while (depth < DEPTH_MAX && source_next(import->source, &cursor)) {
        const char *uuid = cursor.path + strlen(prefix);
        import_leave_out(import, uuid, "The namespaces below it are left out with it.",
                         "\"bao namespace list\" in the unsealed namespace shows their names.");
        snprintf(below, sizeof below, "namespaces/%s/", uuid);
        leave_out_sealed(import, below, depth + 1);
    }
    source_cursor_close(&cursor);
    source_skip_all(import->source, root);
}

static int fill(struct import *import)
{
    static import_part *const parts[] = {
        import_mounts, import_policies, import_identity, import_engines,     import_tokens,
        import_leases, import_mfa,      import_lockouts, import_token_roles, NULL,
    };
    return import_parts(import, parts);
}

static int import_one(struct import *import, const json_t *row, json_t *rows)
{
    char root[128];
    snprintf(root, sizeof root, "namespaces/%s/", json_str(row, "uuid", ""));
    import->namespace_path = json_str(row, "path", "");
    if (has_own_keys(import, root)) {
        import_leave_out(import, import->namespace_path,
                         "The namespace has unseal keys of its own, and the server's keys do not open it.",
                         "Copy its data with a client, from the unsealed namespace to one here.");
        leave_out_sealed(import, root, 0);
        return OK;
    }
    int rc = namespace_take_over(import_request(import), row);
    if (rc != OK)
        return err_set(import->err, rc, "the namespace %s cannot be created: %s", import->namespace_path,
                       err_text(&import_request(import)->err));
    import_count(import, "namespaces");
    import->root = root;
    import->namespace_id = json_str(row, "id", "");
    rc = fill(import);
    if (rc == OK)
        rc = find_children(import, import->namespace_id, rows);
    import->root = import->namespace_id = "";
    return rc;
}

int import_namespaces(struct import *import)
{
    json_t *rows = json_array();
    int rc = import_enter(import, "", NULL);
    if (rc == OK)
        rc = find_children(import, NAMESPACE_TOP_ID, rows);
    for (size_t i = 0; rc == OK && i < json_array_size(rows); i++) { /* it grows */
        rc = import_one(import, json_array_get(rows, i), rows);
        if (rc == OK)
            rc = import_enter(import, "", NULL);
    }
    import->namespace_path = "";
    json_decref(rows);
    return rc;
}
