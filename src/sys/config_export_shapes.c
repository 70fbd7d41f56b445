/* SPDX-License-Identifier: Apache-2.0 */
/* config_export_shapes.c — the routes whose list or read does not simply mirror their write. */
#include <string.h>

#include "base/json.h"
#include "base/str.h"
#include "core/engine/field.h"
#include "core/engine/internal.h"
#include "core/engine/router.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "sys/config_export.h"

#define AUDITED_HEADERS "config/auditing/request-headers"

static const char *last_segment(const char *path)
{
    return strrchr(path, '/') + 1;
}

/* Appends a directory and a name, without the slash that ends the names of mounts, devices and namespaces. */
static void add_path(json_t *paths, const char *dir, const char *name)
{
    size_t len = strlen(name);
    json_array_append_new(paths, json_pack("s+%", dir, name, len > 0 && name[len - 1] == '/' ? len - 1 : len));
}

/* For maps that may hold anything: keeps all names, but only the values of those in `plain`. */
static void redact_others(json_t *map, const char *const *plain)
{
    const char *name;
    json_t *value;
    json_object_foreach(map, name, value)
        if (!str_is_one_of(name, plain))
            json_object_set_new(map, name, json_string(EXPORT_REDACTED));
}

static void redact_items(json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        json_array_set_new(list, i, json_string(EXPORT_REDACTED));
}

/* ---- sys ---- */

static int find_mounts(struct export_scope *scope, const struct export_shape *shape, json_t *paths)
{
    bool wants_auth = str_starts_with(shape->route, "auth/");
    for (size_t i = 0; i < mount_table_count(scope->reader->mounts); i++) {
        const struct mount *mount = mount_table_at(scope->reader->mounts, i);
        if (mount_is_auth(mount) == wants_auth)
            add_path(paths, wants_auth ? "" : "mounts/", mount->path);
    }
    return OK;
}

static int adapt_mount(struct export_scope *scope, struct export_entry *entry)
{
    (void)scope;
    redact_others(json_map_at(entry->data, "options"), PARAMETERS("version"));
    return OK;
}

static int find_namespaces(struct export_scope *scope, const struct export_shape *shape, json_t *paths)
{
    json_t *list, *name;
    size_t i;
    int rc = export_list(scope, shape->list, &list);
    json_array_foreach(json_list_at(list, "keys"), i, name)
        add_path(paths, shape->list, json_string_value(name));
    return rc;
}

static int adapt_namespace(struct export_scope *scope, struct export_entry *entry)
{
    (void)scope;
    if (namespace_has_seal(json_str(entry->read, "id", "")))
        json_object_set_new(entry->data, "has_seal", json_true());
    return OK;
}

static int find_keyring_rotation(struct export_scope *scope, const struct export_shape *shape, json_t *paths)
{
    if (namespace_is_top(scope->reader->namespace) || namespace_has_seal(scope->reader->namespace->id))
        add_path(paths, "", shape->route);
    return OK;
}

/* Only the options that are switched on stay, so that most policies are just their text. */
static int adapt_policy(struct export_scope *scope, struct export_entry *entry)
{
    const char *name;
    json_t *value;
    void *next;
    (void)scope;
    entry->hcl = json_str(entry->read, "policy", "");
    json_object_foreach_safe(entry->data, next, name, value)
        if (strcmp(name, "policy") == 0 || json_is_false(value))
            json_object_del(entry->data, name);
    if (strcmp(entry->path, "policies/acl/root") == 0)
        entry->data = NULL;
    return OK;
}

static int find_audit_devices(struct export_scope *scope, const struct export_shape *shape, json_t *paths)
{
    json_t *devices = NULL, *device;
    const char *path;
    int rc = export_call(scope, OP_READ, shape->route, NULL, &devices);
    json_object_foreach(devices, path, device)
        add_path(paths, "audit/", path);
    return rc;
}

static int read_audit_device(struct export_scope *scope, struct export_entry *entry)
{
    json_t *devices = NULL;
    int rc = export_call(scope, OP_READ, "audit", NULL, &devices);
    entry->read = json_map_at(devices, arena_join(&scope->reader->arena, entry->path + strlen("audit/"), "/", NULL));
    /* The read has redacted `headers` and `uri`. `prefix` is not plain: some collectors take their API key there. */
    redact_others(json_map_at(entry->read, "options"),
                  PARAMETERS("file_path", "path", "mode", "sync", "write_timeout", "uri", "headers", "tls_ca_cert",
                             "tls_client_cert", "tls_server_name", "batch", "address", "socket_type", "facility", "tag",
                             "log_raw", "hmac_accessor", "elide_list_responses", "format"));
    return rc == OK && entry->read == NULL ? ERR_NOTFOUND : rc;
}

static int find_audited_headers(struct export_scope *scope, const struct export_shape *shape, json_t *paths)
{
    json_t *data = NULL, *rule;
    const char *name;
    (void)shape;
    int rc = export_call(scope, OP_READ, AUDITED_HEADERS, NULL, &data);
    json_object_foreach(json_map_at(data, "headers"), name, rule)
        add_path(paths, AUDITED_HEADERS "/", name);
    return rc;
}

static int read_audited_header(struct export_scope *scope, struct export_entry *entry)
{
    json_t *data = NULL;
    int rc = export_call(scope, OP_READ, entry->path, NULL, &data);
    entry->read = json_map_at(data, last_segment(entry->path));
    return rc;
}

static int read_ui_header(struct export_scope *scope, struct export_entry *entry)
{
    const char *const *plain =
        PARAMETERS("Cache-Control", "Content-Security-Policy", "Permissions-Policy", "Referrer-Policy",
                   "Strict-Transport-Security", "X-Content-Type-Options", "X-Frame-Options");
    int rc = export_call(scope, OP_READ, entry->path, json_pack("{s:b}", "multivalue", true), &entry->read);
    if (rc == OK && !str_is_one_of(last_segment(entry->path), plain))
        redact_items(json_list_at(entry->read, "values"));
    return rc;
}

/* All namespaces see the root's catalog. Each version of a plugin is an entry, with the version as a last segment. */
static int find_plugins(struct export_scope *scope, const struct export_shape *shape, json_t *paths)
{
    json_t *data = NULL, *row;
    size_t i;
    (void)shape;
    if (!namespace_is_top(scope->reader->namespace))
        return OK;
    int rc = export_call(scope, OP_READ, "plugins/catalog", NULL, &data);
    json_array_foreach(json_list_at(data, "detailed"), i, row)
        if (!json_flag(row, "builtin", false))
            add_path(paths, "plugins/catalog/",
                     arena_join(&scope->reader->arena, json_str(row, "type", ""), "/", json_str(row, "name", ""), "/",
                                json_str(row, "version", ""), NULL));
    return rc;
}

static int read_plugin(struct export_scope *scope, struct export_entry *entry)
{
    const char *name = strchr(entry->path + strlen("plugins/catalog/"), '/') + 1, *end = name + strcspn(name, "/");
    int rc = export_call(scope, OP_READ, arena_strndup(&scope->reader->arena, entry->path, (size_t)(end - entry->path)),
                         json_pack("{s:s}", "version", *end == '/' ? end + 1 : ""), &entry->read);
    if (rc == OK)
        redact_items(json_list_at(entry->read, "args"));
    return rc;
}

static int find_pins(struct export_scope *scope, const struct export_shape *shape, json_t *paths)
{
    json_t *data = NULL, *pin;
    size_t i;
    (void)shape;
    int rc = export_call(scope, OP_READ, "plugins/pins", NULL, &data);
    json_array_foreach(json_list_at(data, "pinned_versions"), i, pin)
        json_array_append_new(
            paths, json_pack("s+++", "plugins/pins/", json_str(pin, "type", ""), "/", json_str(pin, "name", "")));
    return rc;
}

static int add_grants(struct export_scope *scope, struct export_entry *entry)
{
    json_t *list;
    int rc = export_list(scope, arena_join(&scope->reader->arena, entry->path, "/grants/", NULL), &list);
    if (json_list_at(list, "keys") != NULL)
        json_object_set(entry->data, "grants", json_list_at(list, "keys"));
    return rc;
}

/* ---- Engines ---- */

/* For a read that calls another service, or fails when nothing is set. */
static int read_stored(struct export_scope *scope, struct export_entry *entry)
{
    return export_stored(scope, entry->path, &entry->read);
}

/* Takes a field from the stored record, which has the entry's path. */
static int take_stored(struct export_scope *scope, struct export_entry *entry, const char *field)
{
    json_t *record = NULL;
    int rc = export_stored(scope, entry->path, &record);
    json_object_del(entry->data, field);
    if (json_object_get(record, field) != NULL)
        json_object_set(entry->data, field, json_object_get(record, field));
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int adapt_jwt_config(struct export_scope *scope, struct export_entry *entry)
{
    (void)scope;
    redact_others(json_map_at(entry->data, "provider_config"), PARAMETERS("provider"));
    return OK;
}

static int adapt_ldap_config(struct export_scope *scope, struct export_entry *entry)
{
    return take_stored(scope, entry, "client_tls_cert");
}

/* A read shows the active node's address in place of an empty issuer. */
static int adapt_oidc_provider(struct export_scope *scope, struct export_entry *entry)
{
    return take_stored(scope, entry, "issuer");
}

static int adapt_totp_key(struct export_scope *scope, struct export_entry *entry)
{
    return take_stored(scope, entry, "skew");
}

static int find_below(struct request *reader, const char *dir, const char *path, json_t *paths)
{
    json_t *names = NULL;
    int rc = mount_list(reader, dir, &names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (strchr(name, '/') == NULL)
            add_path(paths, path, name);
        else
            rc = find_below(reader, arena_join(&reader->arena, dir, name, NULL),
                            arena_join(&reader->arena, path, name, NULL), paths);
    }
    json_decref(names);
    return rc;
}

/* No route lists the names that contain a slash. */
static int find_stored(struct export_scope *scope, const struct export_shape *shape, json_t *paths)
{
    return find_below(scope->reader, shape->dir, shape->list, paths);
}

/* The serial numbers of a CRL with a URL change whenever it is fetched. */
static int adapt_crl(struct export_scope *scope, struct export_entry *entry)
{
    const char *url = json_str(json_map_at(entry->read, "cdp"), "url", ""), *serial;
    json_t *serials = json_array(), *value;
    request_own(scope->reader, serials);
    json_object_foreach(url[0] == '\0' ? json_map_at(entry->read, "serials") : NULL, serial, value)
        json_array_append_new(serials, json_string(serial));
    json_object_update_new(entry->data, json_pack("{s:s, s:o}", "url", url, "serials", json_list_sorted(serials)));
    return OK;
}

/* A database plugin's own settings may be secrets, so only their names are exported. */
static int adapt_connection(struct export_scope *scope, struct export_entry *entry)
{
    const struct route *write = router_find(request_routes(scope->reader), entry->path, OP_UPDATE);
    json_t *statements = json_object_get(entry->read, "root_credentials_rotate_statements"), *value;
    struct buf dsn = BUF_INIT;
    const char *name;
    json_object_foreach(json_map_at(entry->read, "connection_details"), name, value)
        if (field_find(write->fields, name) == NULL)
            json_object_set_new(entry->data, name, json_string(EXPORT_REDACTED));
    if (statements != NULL)
        json_object_set(entry->data, "root_rotation_statements", statements);
    int rc = take_stored(scope, entry, "connection_url"); /* the read's masks may have removed its delimiters */
    export_put_redacted_dsn(json_str(entry->data, "connection_url", ""), &dsn);
    json_object_set_new(entry->data, "connection_url", json_string(buf_str(&dsn)));
    buf_close(&dsn);
    return rc;
}

static const struct export_shape shapes[] = {
    {"system", "mounts/*path", .find = find_mounts, .nested = "config", .write = "mounts/*path/tune",
     .adapt = adapt_mount},
    {"system", "auth/*path", .find = find_mounts, .nested = "config", .write = "auth/*path/tune", .adapt = adapt_mount},
    {"system", "namespaces/*path", .list = "namespaces/", .find = find_namespaces, .adapt = adapt_namespace},
    {"system", "rotate/config", .find = find_keyring_rotation},
    {"system", "policies/acl/*name", .adapt = adapt_policy},
    {"system", "policies/password/:name", .adapt = adapt_policy},
    {"system", "audit", .find = find_audit_devices, .read = read_audit_device, .write = "audit/*path"},
    {"system", AUDITED_HEADERS "/:header", .find = find_audited_headers, .read = read_audited_header},
    {"system", "config/cors", .members = PARAMETERS("enabled")},
    {"system", "config/ui/headers/:header", .read = read_ui_header},
    {"system", "plugins/catalog/:type/:name", .find = find_plugins, .read = read_plugin},
    {"system", "plugins/pins/:type/:name", .find = find_pins},
    {"system", "external-keys/configs/:config/keys/:key", .adapt = add_grants},
    {"identity", "entity/name/*name", .adapt = export_adapt_entity},
    {"identity", "group/name/*name", .adapt = export_adapt_group},
    {"identity", "oidc/role/:name", .adapt = export_adapt_oidc_role},
    {"identity", "oidc/provider/:name", .adapt = adapt_oidc_provider},
    {"identity", "mfa/method/:method_id", .list = "mfa/method/", .named_by = "name", .kind = "mfa-method",
     .write = "mfa/method/totp/:method_id", .members = PARAMETERS("type")},
    {"cert", "crls/:name", .adapt = adapt_crl},
    {"jwt", "config", .read = read_stored, .adapt = adapt_jwt_config},
    {"oidc", "config", .read = read_stored, .adapt = adapt_jwt_config},
    {"ldap", "config", .adapt = adapt_ldap_config},
    {"ldap", "groups/*name", .list = "groups/", .find = find_stored, .dir = "group/"},
    {"ldap", "users/*name", .list = "users/", .find = find_stored, .dir = "user/"},
    {"database", "config/:name", .nested = "connection_details", .adapt = adapt_connection},
    {"pki", "issuer/:issuer_ref", .list = "issuers/", .named_by = "issuer_name", .kind = "issuer",
     .members = PARAMETERS("certificate", "key_id", "revoked")},
    {"pki", "key/:key_ref", .list = "keys/", .named_by = "key_name", .kind = "key",
     .members = PARAMETERS("key_type", "external_key_ref")},
    {"ssh", "issuer/:issuer_ref", .list = "issuers/", .named_by = "issuer_name", .kind = "issuer",
     .members = PARAMETERS("public_key")},
    {"ssh", "config/issuers", .read = read_stored},
    {"totp", "keys/@name", .adapt = adapt_totp_key},
    {"transit", "keys/:name", .write = "keys/:name/config",
     .members = PARAMETERS("imported_key", "min_available_version", "soft_deleted")},
};

const struct export_shape *export_shape_of(const struct mount *mount, const struct route *route)
{
    static const struct export_shape usual = {0};
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++)
        if (strcmp(shapes[i].route, route->path) == 0 && strcmp(shapes[i].engine, mount->engine->type) == 0)
            return &shapes[i];
    return &usual;
}
