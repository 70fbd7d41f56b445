/* SPDX-License-Identifier: Apache-2.0 */
/* issuer.c — authorities: keys whose public part hosts are told to trust. */
#include <string.h>

#include "crypto/key_parts.h"
#include "base/secret.h"
#include "secrets/ssh/ssh_private.h"
#include "storage/txn/names.h"

const struct item_kind ssh_issuers = {"issuer", "issuer", "issuers/", "config/issuers", false};

static json_t *describe(const json_t *issuer)
{
    return json_pack("{s:O, s:O, s:O}", "issuer_id", json_object_get(issuer, "id"), "issuer_name",
                     json_object_get(issuer, "name"), "public_key", json_object_get(issuer, "public_key"));
}

/* The default one, where the path names none. */
static int find(struct request *req, json_t **ret_issuer)
{
    return item_find(req, &ssh_issuers, json_str(req->captures, "issuer_ref", "default"), ret_issuer);
}

/* ---- New ones ---- */

static int check_given(struct request *req, const char *public, const char *private)
{
    bool has_public = public[0] != '\0', has_private = private[0] != '\0';
    bool generates = field_bool(req, "generate_signing_key", !has_public && !has_private);
    if (generates && (has_public || has_private))
        return fail(req, ERR_INVALID,
                    "public_key and private_key must not be set when generate_signing_key is set to true");
    if (!generates && !has_public && !has_private)
        return fail(req, ERR_INVALID, "missing public_key");
    if (has_public != has_private)
        return fail(req, ERR_INVALID,
                    "only one of public_key and private_key set; both must be set to use, or both must be blank to "
                    "auto-generate");
    return OK;
}

/* A private key that does not belong to the public one would sign what no host accepts. */
static int open_given(struct request *req, const char *public, const char *private, EVP_PKEY **ret_key)
{
    struct ssh_key given, own;
    struct err err = {0};
    if (ssh_key_of_text(req, public, &given, &err) != OK)
        return fail(req, ERR_INVALID, "could not parse public_key provided value: %s", err_text(&err));
    *ret_key = ssh_private_open(private);
    if (*ret_key == NULL)
        return fail(req, ERR_INVALID,
                    "could not parse private_key provided value: it is none of PEM or OpenSSH, or has a password");
    int rc = EVP_PKEY_is_a(*ret_key, "RSA") ? request_takes_time(req) : OK;
    if (rc == OK && ssh_key_of(req, *ret_key, &own, &err) == OK && own.len == given.len &&
        memcmp(own.blob, given.blob, own.len) == 0 && key_signs_for(*ret_key, *ret_key))
        return OK;
    EVP_PKEY_free(*ret_key);
    return rc != OK ? rc : fail(req, ERR_INVALID, "public_key is not that of private_key");
}

/* The texts of what was given, or of a new pair. */
static int take_pair(struct request *req, json_t **ret_pair, struct ssh_key *ret_public)
{
    const char *public = field_str(req, "public_key", ""), *private = field_str(req, "private_key", "");
    struct err err = {0};
    EVP_PKEY *key;
    bool is_given = public[0] != '\0';
    int rc = check_given(req, public, private);
    if (rc == OK)
        rc = is_given ? open_given(req, public, private, &key)
                      : ssh_private_generate(req, field_str(req, "key_type", "ssh-rsa"), field_int(req, "key_bits", 0),
                                             &key);
    if (rc != OK)
        return rc;
    if (ssh_key_of(req, key, ret_public, &err) != OK)
        rc = fail_with(req, &err);
    else
        *ret_pair = json_pack("{s:o, s:o}", "public_key",
                              is_given ? json_string(public)
                                       : ssh_line(ret_public->format->name, ret_public->blob, ret_public->len),
                              "private_key", is_given ? json_string(private) : ssh_private_text(key, ret_public));
    EVP_PKEY_free(key);
    return rc;
}

/* ret_issuer: NULL when there is none with this key. */
static int find_same(struct request *req, const struct ssh_key *public, json_t **ret_issuer)
{
    json_t *issuers, *issuer;
    struct ssh_key known;
    size_t i;
    *ret_issuer = NULL;
    int rc = item_all(req, &ssh_issuers, &issuers);
    if (rc == OK)
        json_array_foreach(issuers, i, issuer)
            if (ssh_key_of_text(req, json_str(issuer, "public_key", ""), &known, NULL) == OK &&
                known.len == public->len && memcmp(known.blob, public->blob, known.len) == 0)
                *ret_issuer = issuer;
    return rc;
}

static int keep(struct request *req, json_t *issuer, const char *name, bool is_default)
{
    char id[37];
    random_uuid(id);
    json_object_set_new(issuer, "id", json_string(id));
    json_object_set_new(issuer, "name", json_string(name));
    int rc = item_save(req, &ssh_issuers, issuer);
    return rc == OK ? item_make_default(req, &ssh_issuers, issuer, !is_default) : rc;
}

/*
 * Hosts trust only the present CA, so a set-up script that runs twice must not put another in its place. Vault refuses
 * that too, with the first part of this message.
 */
static int check_no_default(struct request *req)
{
    json_t *config;
    int rc = item_config(req, &ssh_issuers, &config);
    if (rc != OK || json_str(config, "default", "")[0] == '\0')
        return rc;
    return fail(req, ERR_INVALID,
                "keys are already configured; delete them before reconfiguring. To change to another CA without "
                "losing this one, add it with issuers/import, and then set the default in config/issuers");
}

/* config/ca makes it the default one; issuers/import if it is told to, or there is no other. */
int ssh_ca_write(struct request *req)
{
    bool is_import = strcmp(req->mount_relative, "config/ca") != 0;
    const char *name = "";
    struct ssh_key public;
    json_t *pair = NULL, *known;
    int rc = is_import && field_str(req, "issuer_name", "")[0] != '\0'
                 ? item_take_name(req, &ssh_issuers, "issuer_name", &name)
                 : OK;
    if (rc == OK)
        rc = take_pair(req, &pair, &public);
    if (rc != OK)
        return rc;
    request_own(req, pair);
    rc = find_same(req, &public, &known);
    if (rc == OK && known == NULL && !is_import)
        rc = check_no_default(req);
    if (rc == OK && known == NULL)
        rc = keep(req, pair, name, !is_import || field_bool(req, "set_default", false));
    if (rc != OK)
        return rc;
    if (known != NULL)
        reply_warn(req, "an issuer with this key exists already: it was not changed");
    reply_data(req, describe(known != NULL ? known : pair));
    return OK;
}

/* ---- Those that are there ---- */

int ssh_issuer_read(struct request *req)
{
    json_t *issuer;
    int rc = find(req, &issuer);
    if (rc == OK)
        reply_data(req, describe(issuer));
    return rc;
}

int ssh_issuer_public(struct request *req)
{
    json_t *issuer;
    int rc = find(req, &issuer);
    if (rc == OK)
        reply_copy(req, 200, "text/plain", json_str(issuer, "public_key", ""));
    return rc;
}

int ssh_issuer_write(struct request *req)
{
    json_t *issuer;
    int rc = find(req, &issuer);
    if (rc == OK && field_given(req, "issuer_name") && field_str(req, "issuer_name", "")[0] == '\0')
        return fail(req, ERR_INVALID, "expected non-empty issuer name");
    if (rc == OK)
        rc = item_rename(req, &ssh_issuers, issuer, "issuer_name");
    if (rc == OK)
        rc = item_save(req, &ssh_issuers, issuer);
    if (rc == OK)
        reply_data(req, describe(issuer));
    return rc;
}

#define ROLES_MAX 1000 /* that are looked at */

/* Roles that name an issuer which is there no more sign nothing. ref: its id, its name, or "default". */
static int warn_of_roles(struct request *req, const char *ref)
{
    json_t *names, *name, *role;
    size_t i, n = 0;
    int rc = ref[0] != '\0' ? mount_list_some(req, "roles/", ROLES_MAX, &names) : ERR_NOTFOUND;
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    request_own(req, names);
    json_array_foreach(names, i, name)
    {
        rc = ssh_role_load(req, json_string_value(name), &role);
        if (rc != OK)
            return rc;
        n += strcmp(json_str(role, "issuer_ref", ""), ref) == 0;
    }
    if (n > 0)
        reply_warn(req, "%zu roles reference '%s'", n, ref);
    return OK;
}

int ssh_issuer_delete(struct request *req)
{
    json_t *issuer;
    bool was_default = false;
    int rc = find(req, &issuer);
    if (rc == ERR_INVALID) { /* it is deleted already */
        req->err = (struct err){0};
        return OK;
    }
    if (rc == OK)
        rc = item_delete(req, &ssh_issuers, issuer, &was_default);
    if (rc == OK)
        rc = warn_of_roles(req, json_str(issuer, "name", ""));
    if (rc == OK)
        rc = warn_of_roles(req, json_str(issuer, "id", ""));
    if (rc == OK && was_default) {
        reply_warn(req, "this was the default issuer: set another one with config/issuers");
        rc = warn_of_roles(req, "default");
    }
    return rc;
}

int ssh_ca_delete(struct request *req)
{
    json_t *issuers, *issuer;
    bool was_default;
    size_t i;
    int rc = item_all(req, &ssh_issuers, &issuers);
    if (rc != OK)
        return rc;
    json_array_foreach(issuers, i, issuer)
        if (rc == OK)
            rc = item_delete(req, &ssh_issuers, issuer, &was_default);
    if (rc == OK && json_array_size(issuers) > 0)
        reply_warn(req, "Deleted %zu issuers, including default issuer if configured.", json_array_size(issuers));
    return rc;
}

static int describe_in_list(struct request *req, const char *name, json_t **ret_info)
{
    json_t *issuer, *config;
    int rc = item_load(req, &ssh_issuers, name, &issuer);
    if (rc == OK)
        rc = item_config(req, &ssh_issuers, &config);
    if (rc != OK)
        return rc;
    *ret_info = json_pack("{s:O, s:b, s:O}", "issuer_name", json_object_get(issuer, "name"), "is_default",
                          strcmp(json_str(config, "default", ""), name) == 0, "public_key",
                          json_object_get(issuer, "public_key"));
    return OK;
}

int ssh_issuer_list(struct request *req)
{
    int rc = mount_names(req, ssh_issuers.dir, request_names(req));
    return rc == OK ? reply_names(req, describe_in_list) : rc;
}

/* ---- The default ---- */

int ssh_default_read(struct request *req)
{
    json_t *config;
    int rc = item_config(req, &ssh_issuers, &config);
    if (rc == OK && json_str(config, "default", "")[0] == '\0')
        return fail(req, ERR_INVALID, "no default issuer currently configured");
    if (rc == OK)
        reply_data(req, json_pack("{s:O}", "default", json_object_get(config, "default")));
    return rc;
}

int ssh_default_write(struct request *req)
{
    const char *ref = field_str(req, "default", "");
    json_t *issuer;
    if (ref[0] == '\0' || strcasecmp(ref, "default") == 0)
        return fail(req, ERR_INVALID, "invalid issuer specification; must be non-empty and can't be 'default'.");
    int rc = item_find(req, &ssh_issuers, ref, &issuer);
    if (rc == OK)
        rc = item_make_default(req, &ssh_issuers, issuer, false);
    return rc == OK ? ssh_default_read(req) : rc;
}
