/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config_namespace.c — parses the blocks namespace "path" { … }, which limit the server resources that a namespace may
 * use. base/host_access.h and core/records/namespace/namespace_rules.h enforce the resulting rules.
 */
#include <string.h>

#include "base/buf.h"
#include "base/cidr.h"
#include "base/host_access.h"
#include "config/config_blocks.h"
#include "config/config_keys.h"

#define MAX_NAMESPACES "max_namespaces"

static int check_resource(const char *text, struct err *err)
{
    for (size_t i = 0; i < HOST_RESOURCES; i++)
        if (strcmp(text, host_resource_names[i]) == 0)
            return OK;
    return err_set(err, ERR_INVALID,
                   "\"%.64s\" is none of aws_identity, pod_token, files, sockets, environment and loopback", text);
}

static int check_endpoint(const char *text, struct err *err)
{
    bool is_url = strncmp(text, "https://", 8) == 0 || strncmp(text, "http://", 7) == 0;
    return is_url ? OK : err_set(err, ERR_INVALID, "\"%.64s\" must begin with https:// or http://", text);
}

static int check_network(const char *text, struct err *err)
{
    return cidr_is_valid(text) ? OK : err_set(err, ERR_INVALID, "\"%.64s\" is neither an address nor a network", text);
}

/* A list's check function is applied to each of its elements. */
const struct config_key config_namespace_keys[] = {
    {"lend", KEY_TEXTS, 0, check_resource, "nothing",
     "What its mounts [may use of the server](options.md#what-a-namespace-can-be-lent): `aws_identity`, `pod_token`, "
     "`files`, `sockets`, `environment`, `loopback`."},
    {"trusted_endpoints", KEY_TEXTS, 0, check_endpoint, "none",
     "URLs to which a lent identity may be sent, besides AWS's own endpoints and the API of the pod's cluster."},
    {"allowed_addresses", KEY_TEXTS, 0, check_network, "all",
     "The only addresses and networks that its mounts may connect to. Link-local and metadata addresses are always "
     "refused, and so is loopback unless it is lent."},
    {"denied_addresses", KEY_TEXTS, 0, check_network, "none",
     "Addresses and networks that its mounts may not connect to, even if they are among `allowed_addresses`."},
    {"allowed_secrets_engines", KEY_TEXTS, 0, NULL, "all", "The types of secrets engines that may be enabled in it."},
    {"allowed_auth_methods", KEY_TEXTS, 0, NULL, "all", "The types of auth methods that may be enabled in it."},
    {"trusted_plugins", KEY_TEXTS, 0, NULL, "none",
     "Names of the plugins that it may use although they [are not held to these "
     "rules](../operating/plugin-confinement.md#namespaces)."},
    {"kms_libraries", KEY_TEXTS, 0, NULL, "none",
     "Names of the `kms_library` blocks that it may use. It can then try PINs at all of their tokens, and lock them."},
    {MAX_NAMESPACES, KEY_COUNT, 0, NULL, "no limit",
     "How many namespaces there may be below it, at any depth. In the block `*`: below each top-level namespace."},
    {0},
};

static int check_list(const struct config_key *key, const json_t *list, struct err *err)
{
    const json_t *member;
    size_t i;
    int rc = json_is_array(list) ? OK : err_set(err, ERR_INVALID, "it must be a list of strings");
    json_array_foreach(list, i, member) {
        if (rc == OK && !json_is_string(member))
            rc = err_set(err, ERR_INVALID, "it must be a list of strings");
        if (rc == OK && key->check != NULL)
            rc = key->check(json_string_value(member), err);
    }
    return rc;
}

/* An unknown setting is an error here, not a warning: it may be a misspelt restriction. */
static int check_setting(const struct hcl_item *item, struct err *err)
{
    const struct config_key *key = config_find_key(config_namespace_keys, item->key);
    if (key == NULL)
        return err_set(err, ERR_INVALID, "a namespace has no such setting");
    if (key->kind == KEY_TEXTS)
        return check_list(key, item->value, err);
    bool is_count = json_is_integer(item->value) && json_integer_value(item->value) >= 0;
    return is_count ? OK : err_set(err, ERR_INVALID, "it must be a number, 0 or more");
}

/* Writes the label as a key: "*", or a namespace path with a trailing slash. Returns false if the label is invalid. */
static bool put_key(struct buf *key, const char *label)
{
    size_t len = strlen(label);
    bool is_default = strcmp(label, "*") == 0;
    buf_printf(key, "%s%s", label, is_default || (len > 0 && label[len - 1] == '/') ? "" : "/");
    const char *path = buf_str(key);
    return is_default || (path[0] != '/' && strstr(path, "//") == NULL && strpbrk(path, "*+ ") == NULL &&
                          strncmp(path, "root/", 5) != 0);
}

static int read_settings(const char *file, const struct hcl_body *body, json_t *rules, struct err *err)
{
    for (size_t i = 0; i < body->n_items; i++) {
        const struct hcl_item *item = &body->items[i];
        struct err why = {0};
        if (check_setting(item, &why) != OK)
            return config_fail(err, file, item->line, "\"%.64s\": %s", item->key, err_text(&why));
        json_object_set(rules, item->key, item->value);
    }
    return OK;
}

static json_t *object_at(json_t *parent, const char *key)
{
    if (json_object_get(parent, key) == NULL)
        json_object_set_new(parent, key, json_object());
    return json_object_get(parent, key);
}

int config_read_namespace(const char *file, const struct hcl_item *item, struct config *config, struct err *err)
{
    struct buf key = BUF_INIT;
    int rc;
    if (config->namespaces == NULL)
        config->namespaces = json_object();
    if (item->body != NULL && item->n_labels == 1 && put_key(&key, item->labels[0]))
        rc = read_settings(file, item->body, object_at(config->namespaces, buf_str(&key)), err);
    else
        rc = config_fail(err, file, item->line,
                         "write it as namespace \"team\" { … } or \"team/child\", or with \"*\" for all but the root");
    buf_close(&key);
    return rc;
}

/* ---- Inheritance ---- */

/* max_namespaces is not inherited, because it already counts all descendants of the block that sets it. */
static void inherit_rules(json_t *rules, json_t *from)
{
    const char *name;
    json_t *value;
    json_object_foreach(from, name, value) {
        if (json_object_get(rules, name) == NULL && strcmp(name, MAX_NAMESPACES) != 0)
            json_object_set(rules, name, value);
    }
}

void config_inherit_namespaces(struct config *config)
{
    const char *path;
    json_t *rules;
    json_object_foreach(config->namespaces, path, rules) {
        for (size_t len = strlen(path) - 1; len > 0; len--)
            if (path[len - 1] == '/')
                inherit_rules(rules, json_object_getn(config->namespaces, path, len));
        inherit_rules(rules, json_object_get(config->namespaces, "*"));
    }
}
