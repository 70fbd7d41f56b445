/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/password_store.h"

#include "base/json.h"
#include "core/records/mount/mount.h"
#include "core/records/policy/password.h"
#include "storage/txn/txn.h"

static const char usual[] = "length = 20\n"
                            "rule \"charset\" { charset = \"abcdefghijklmnopqrstuvwxyz\" min-chars = 1 }\n"
                            "rule \"charset\" { charset = \"ABCDEFGHIJKLMNOPQRSTUVWXYZ\" min-chars = 1 }\n"
                            "rule \"charset\" { charset = \"0123456789\" min-chars = 1 }\n"
                            "rule \"charset\" { charset = \"-\" min-chars = 1 }\n";

static int load(struct request *req, const char *name, const char **ret_text)
{
    struct mount_table *mounts;
    json_t *record = NULL;
    int rc = mount_table_get(req, &mounts);
    if (rc != OK)
        return rc;
    const struct mount *sys = mount_table_find(mounts, "sys/");
    const char *path = arena_join(&req->arena, "logical/", sys->uuid, "/" PASSWORD_POLICY_DIR, name, NULL);
    rc = txn_get(req->txn, path, &record);
    mount_table_unref(mounts);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "there is no password policy %s", name);
    if (rc != OK)
        return fail(req, rc, "the password policy %s cannot be read", name);
    request_own(req, record);
    *ret_text = json_str(record, "policy", "");
    return OK;
}

int password_by_policy(struct request *req, const char *name, struct buf *ret_password)
{
    const char *text = usual;
    struct err err = {0};
    int rc = name[0] != '\0' ? load(req, name, &text) : OK;
    if (rc != OK)
        return rc;
    return password_generate(text, ret_password, &err) == OK ? OK : fail_with(req, &err);
}
