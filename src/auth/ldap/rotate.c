/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rotate.c — a new password for binddn that only this mount knows.
 *
 * It is stored as "next_bindpass" before it is set. A leader that dies in between leaves two passwords of which one
 * works, and logins try both. There is never a third: whoever finds a rotation begun goes on with its password.
 */
#include <string.h>

#include "auth/ldap/ldap_private.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/engine/password_store.h"
#include "core/engine/request.h"
#include "core/engine/root_rotation.h"

/* ---- Binding with either password ---- */

/* ret_password: the one that works. ERR_DENIED: neither does. */
static int bind_with_either(struct directory *directory, const json_t *config, const char **ret_password,
                            struct err *err)
{
    const char *dn = json_str(config, "binddn", ""), *next = json_str(config, "next_bindpass", "");
    const char *password = json_str(config, "bindpass", "");
    int rc = directory_bind(directory, dn, password, err);
    if (rc == ERR_DENIED && next[0] != '\0') {
        password = next;
        rc = directory_bind(directory, dn, password, err);
    }
    if (rc == OK)
        *ret_password = password;
    return rc;
}

static bool is_same(const json_t *one, const json_t *other, const char *name)
{
    return secret_equal_str(json_str(one, name, ""), json_str(other, name, ""));
}

/* The configuration, if it has other passwords for the same account by now; else NULL. */
static const json_t *rotated_meanwhile(struct request *req, const json_t *config)
{
    json_t *now;
    if (request_still_leading(req) != OK || ldap_config_load(req, &now) != OK)
        return NULL;
    bool is_rotated = !is_same(now, config, "bindpass") || !is_same(now, config, "next_bindpass");
    return is_rotated && is_same(now, config, "url") && is_same(now, config, "binddn") ? now : NULL;
}

int ldap_bind_as_service(struct request *req, struct directory *directory, const json_t *config, struct err *err)
{
    const char *password;
    int rc = bind_with_either(directory, config, &password, err);
    if (rc == ERR_DENIED && (config = rotated_meanwhile(req, config)) != NULL)
        rc = bind_with_either(directory, config, &password, err);
    return rc == ERR_DENIED ? err_set(err, ERR_INVALID, "ldap operation failed: the directory refuses binddn") : rc;
}

/* ---- The steps ---- */

static int store_next(struct request *req, json_t *config)
{
    struct buf password = BUF_INIT;
    int rc = password_by_policy(req, json_str(config, "password_policy", ""), &password);
    if (rc == OK) {
        json_object_set_new(config, "next_bindpass", json_string(buf_str(&password)));
        rc = mount_put(req, "config", config);
    }
    buf_close(&password);
    return rc == OK ? request_commit(req) : rc;
}

/* If somebody has written another password since, or has finished this rotation, that counts. Commits. */
static int settle(struct request *req, const json_t *begun, bool is_set)
{
    json_t *config;
    int rc = request_commit(req); /* what was read so far is read again */
    if (rc == OK)
        rc = ldap_config_load(req, &config);
    if (rc != OK || !is_same(config, begun, "next_bindpass"))
        return rc;
    if (is_set) {
        json_object_set(config, "bindpass", json_object_get(begun, "next_bindpass"));
        rc = root_rotation_done(req, LDAP_ROOT);
    }
    json_object_del(config, "next_bindpass");
    if (rc == OK)
        rc = mount_put(req, "config", config);
    return rc == OK ? request_commit(req) : rc;
}

/* Another request may have set the same password just before. It is forgotten only if the old one still works. */
static int settle_refused(struct request *req, struct directory *directory, const json_t *config, const struct err *why)
{
    const char *password;
    int rc = OK;
    if (bind_with_either(directory, config, &password, NULL) == OK) {
        bool is_set = secret_equal_str(password, json_str(config, "next_bindpass", ""));
        rc = settle(req, config, is_set);
        if (is_set)
            return rc;
    }
    return rc == OK ? fail_with(req, why) : rc;
}

static int set_next(struct request *req, struct directory *directory, const json_t *config)
{
    struct err err = {0};
    (void)failpoint("ldap.before_rotate");
    int rc = request_still_leading(req);
    if (rc != OK)
        return rc;
    rc = directory_change_password(directory, json_str(config, "bindpass", ""), json_str(config, "next_bindpass", ""),
                                   &err);
    (void)failpoint("ldap.after_rotate");
    if (rc == OK)
        return settle(req, config, true);
    return rc == ERR_INVALID ? settle_refused(req, directory, config, &err) : fail_with(req, &err);
}

static int rotate_in(struct request *req, struct directory *directory, json_t *config)
{
    struct err err = {0};
    const char *password;
    int rc = bind_with_either(directory, config, &password, &err);
    if (rc != OK)
        return fail(req, rc == ERR_DENIED ? ERR_INVALID : rc, "cannot log in as binddn: %s", err_text(&err));
    if (secret_equal_str(password, json_str(config, "next_bindpass", "")))
        return settle(req, config, true);
    if (json_object_get(config, "next_bindpass") == NULL)
        rc = store_next(req, config);
    return rc == OK ? set_next(req, directory, config) : rc;
}

/* ---- Who asks for it ---- */

const char *ldap_rotation_obstacle(const json_t *config)
{
    bool has_both = json_str(config, "binddn", "")[0] != '\0' && json_str(config, "bindpass", "")[0] != '\0';
    return has_both ? NULL : "the configuration has no binddn and bindpass";
}

int ldap_rotate_root(struct request *req)
{
    struct directory *directory;
    struct err err = {0};
    json_t *config;
    int rc = ldap_config_load(req, &config);
    if (rc != OK)
        return rc;
    if (ldap_rotation_obstacle(config) != NULL)
        return fail(req, ERR_INVALID, "unable to rotate root credentials: %s", ldap_rotation_obstacle(config));
    if (directory_open(namespace_host_access(req), config, &directory, &err) != OK)
        return fail_with(req, &err);
    rc = rotate_in(req, directory, config);
    directory_close(directory);
    return rc;
}

static int rotate_when_due(struct request *req, const char *name, const void *arg)
{
    (void)name, (void)arg;
    return ldap_rotate_root(req);
}

int ldap_revoke(struct request *req, const json_t *data)
{
    return root_rotation_run(req, data, rotate_when_due, NULL);
}

int ldap_finish_rotation(struct request *req)
{
    json_t *config;
    int rc = ldap_config_load(req, &config);
    return rc == OK && json_object_get(config, "next_bindpass") != NULL ? ldap_rotate_root(req) : rc;
}
