/* SPDX-License-Identifier: Apache-2.0 */
/*
 * namespaces.c — imports namespaces. They keep their IDs, which are the suffixes of tokens, leases and identities.
 * Namespaces with their own seal, and those below them, get new IDs that name the seal's realm
 * (core/records/namespace/namespace_former.h).
 *
 * A namespace lists its children under "core/namespaces/<uuid>". Each child's records are under "namespaces/<uuid>/",
 * with the same layout as in the root namespace.
 *
 * While a namespace with a seal is read, requests to seal or unseal other namespaces wait.
 */
#include <string.h>

#include "base/json.h"
#include "core/node/namespace/namespace_admin.h"
#include "core/engine/request.h"
#include "core/node/namespace/realm_seal.h"
#include "import/import_private.h"
#include "core/records/namespace/namespace_former.h"
#include "core/records/namespace/realm.h"

#define DEPTH_MAX   64 /* how many levels are reported below a namespace that is left out */
#define NESTING_MAX 500

/* The child namespaces found so far, and the ID of their parent. */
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
    json_object_set(row, "old_id", json_object_get(row, "id"));
    json_object_set_new(row, "root", json_sprintf("namespaces/%s/", json_str(row, "uuid", "")));
    json_array_append(found->rows, row);
    return OK;
}

static int find_children(struct import *import, const char *parent, json_t *rows)
{
    return import_each_json(import, "core/namespaces/", add_one, &(struct found){.rows = rows, .parent = parent});
}

/* Whether the namespace has its own barrier, which the server's keys cannot decrypt. */
static bool has_own_keys(struct import *import, const char *root)
{
    struct buf keyring = BUF_INIT;
    char path[128];
    snprintf(path, sizeof path, "%score/keyring", root);
    bool has = source_get(import->source, path, &keyring) != ERR_NOTFOUND;
    buf_close(&keyring);
    return has;
}

/* Reports the leases of a sealed namespace. Their IDs are part of the record paths, which are not encrypted. */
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

/* Leaves out a sealed namespace and all below it. Their names are encrypted, so they are reported by UUID. */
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

static int import_contents(struct import *import)
{
    static import_part *const parts[] = {
        import_mounts, import_policies, import_identity, import_templates, import_external_keys, import_engines,
        import_tokens, import_leases,   import_mfa,      import_lockouts,  import_token_roles,   import_rules,
        NULL,
    };
    return import_parts(import, parts);
}

static int import_children(struct import *import, const json_t *parent, int depth);

/* Selects the namespace of `row`, or the root namespace for NULL. The import's request enters it at the next commit. */
static void point_at(struct import *import, const json_t *row)
{
    import->namespace_id = json_str(row, "id", "");
    import->namespace_path = json_str(row, "path", "");
    import->old_id = json_str(row, "old_id", "");
    import->root = json_str(row, "root", "");
}

static int fail_not_created(struct import *import, const json_t *row, int rc)
{
    return err_set(import->err, rc, "the namespace %s cannot be created: %s", json_str(row, "path", ""),
                   err_text(&import_request(import)->err));
}

/* Imports the namespace under the new ID `id`, with its contents and children. The import must be in its parent. */
static int import_as(struct import *import, json_t *row, const char *id, int depth)
{
    struct request *req = import_request(import);
    const char *old_id = json_str(row, "old_id", "");
    json_object_set_new(row, "id", json_string(id));
    int rc = namespace_take_over(req, row);
    if (rc == OK && strcmp(id, old_id) != 0)
        rc = namespace_put_former(req, old_id, id);
    if (rc != OK)
        return fail_not_created(import, row, rc);
    import_count(import, "namespaces");
    point_at(import, row);
    rc = import_contents(import);
    return rc == OK ? import_children(import, row, depth + 1) : rc;
}

/* Imports a namespace with its own seal. It is sealed in the new state, and this node keeps none of its keys. */
static int import_realm(struct import *import, json_t *row, const struct source_seal *seal, int depth)
{
    struct request *req = import_request(import);
    struct realm_order order = {.shares = seal->shares, .threshold = seal->threshold, .unseal_key = seal->unseal_key};
    char realm[NAMESPACE_ID_LENGTH + 1];
    const char *made = "";
    json_t *shares = NULL;
    int rc = realm_make(req, &order, &made, &shares);
    json_decref(shares); /* operators keep their existing shares */
    snprintf(realm, sizeof realm, "%s", made);
    rc =
        rc == OK ? import_as(import, row, namespace_id_of_realm(req, realm), depth) : fail_not_created(import, row, rc);
    if (rc == OK) /* commit while the keys are still loaded */
        rc = beside_commit(import->beside, import->err);
    if (realm[0] != '\0')
        (void)realm_close(import->core, realm);
    return rc;
}

/*
 * Takes realm_lock() while the namespace is imported. The namespace does not exist in the node's live state yet, so the
 * node would otherwise wipe its keys from memory.
 */
static int import_sealed(struct import *import, json_t *row, const json_t *shares, int depth)
{
    struct source_seal seal;
    struct err why = {0};
    bool is_outermost = realm_of(import_request(import))[0] == '\0';
    int rc = source_enter_seal(import->source, json_str(row, "root", ""), shares, &seal, &why);
    if (rc != OK)
        return err_set(import->err, rc, "the namespace %s: %s", json_str(row, "path", ""), err_text(&why));
    if (is_outermost)
        realm_lock(import->core);
    rc = import_realm(import, row, &seal, depth);
    if (is_outermost)
        realm_unlock(import->core);
    source_leave_seal(import->source, &seal);
    json_object_del(import->namespace_keys, json_str(row, "path", ""));
    return rc;
}

static void lose_sealed(struct import *import, const json_t *row)
{
    static const char reason[] = "The namespace has unseal keys of its own, and none of them was given.",
                      advice[] = "Give them with -unseal-namespace or -namespace-keys. Otherwise all its data is left "
                                 "out, and its leases are never revoked.";
    import->namespace_path = json_str(row, "path", "");
    import_leave_out(import, import->namespace_path, reason, advice);
    import_lose_restriction(import, "", reason, advice);
    leave_out_sealed(import, json_str(row, "root", ""), 0);
}

static int import_one(struct import *import, json_t *row, int depth)
{
    struct request *req = import_request(import);
    const json_t *shares = json_object_get(import->namespace_keys, json_str(row, "path", ""));
    if (depth > NESTING_MAX)
        return err_set(import->err, ERR_INVALID, "namespaces are nested more than %d deep", NESTING_MAX);
    if (!has_own_keys(import, json_str(row, "root", "")))
        return import_as(import, row, arena_join(&req->arena, realm_of(req), json_str(row, "old_id", ""), NULL), depth);
    if (shares != NULL)
        return import_sealed(import, row, shares, depth);
    lose_sealed(import, row);
    return OK;
}

/* The import is in `parent` (NULL for the root namespace) both before and after the call. */
static int import_children(struct import *import, const json_t *parent, int depth)
{
    json_t *rows = json_array();
    int rc = find_children(import, json_str(parent, "id", NAMESPACE_TOP_ID), rows);
    for (size_t i = 0; rc == OK && i < json_array_size(rows); i++) {
        rc = import_one(import, json_array_get(rows, i), depth);
        point_at(import, parent);
        if (rc == OK)
            rc = import_enter(import, "", NULL);
    }
    json_decref(rows);
    return rc;
}

int import_namespaces(struct import *import)
{
    int rc = import_enter(import, "", NULL);
    if (rc == OK)
        rc = import_children(import, NULL, 0);
    if (rc == OK && json_object_size(import->namespace_keys) > 0)
        return err_set(import->err, ERR_INVALID,
                       "unseal keys were given for %.200s, but the snapshot has no such namespace with a seal, or it "
                       "lies below one whose keys are missing",
                       json_object_iter_key(json_object_iter(import->namespace_keys)));
    return rc;
}
