/* SPDX-License-Identifier: Apache-2.0 */
#include "secrets/database/database.h"

#include "core/engine/event.h"
#include "core/engine/record.h"
#include "core/engine/root_rotation.h"
#include "secrets/database/database_private.h"
#include "secrets/database/libraries.h"

static const struct field name_fields[] = {{"name", FIELD_STRING, "Name of the connection or role."}, {0}};
static const struct field reload_fields[] = {{"plugin_name", FIELD_STRING, "Name of the plugin."}, {0}};
static const struct field creds_fields[] = {
    {"name", FIELD_STRING, "Name of the role."},
    {"ttl", FIELD_DURATION, "Lease duration of this user, up to the role's max_ttl; default: the role's default_ttl."},
    {0},
};

static const struct route routes[] = {
    {"config/", OP_LIST, record_route_list, 0, "List the connections.", list_fields,
     .records = &database_config_records},
    {"config/:name", OP_READ, record_route_read, ROUTE_CONFIG, "Read a connection's settings, without the password.",
     name_fields, .records = &database_config_records},
    {"config/:name", OP_UPDATE, record_route_write, ROUTE_BLOCKS, "Create or update a connection.",
     database_config_fields, record_route_exists, &database_config_records},
    {"config/:name", OP_DELETE, record_route_delete, ROUTE_BLOCKS,
     "Delete a connection; users already created remain until their leases expire.", name_fields,
     .records = &database_config_records},
    {"reset/:name", OP_UPDATE, database_reset, ROUTE_BLOCKS,
     "Close the connections that are kept open, and test a new one.", name_fields, NULL},
    {"reload/:plugin_name", OP_UPDATE, dbplugin_reload, ROUTE_BLOCKS,
     "Restart a plugin, and reopen the connections that use it.", reload_fields, NULL},
    {"rotate-root/:name", OP_UPDATE, database_rotate_root, ROUTE_BLOCKS | ROUTE_FREES,
     "Change the password of the connection's user to a new one known only to this server.", name_fields, NULL,
     .loss = "The old password stops working. Afterwards only Coffer knows the new one."},
    {"roles/", OP_LIST, record_route_list, 0, "List the roles.", list_fields, .records = &database_role_records},
    {"roles/:name", OP_READ, record_route_read, ROUTE_CONFIG,
     "Read a role.", name_fields, .records = &database_role_records},
    {"roles/:name", OP_UPDATE, record_route_write, 0, "Create or update a role.", database_role_fields,
     record_route_exists, &database_role_records},
    {"roles/:name", OP_DELETE, record_route_delete, 0,
     "Delete a role; users already created for it remain until their leases expire.", name_fields,
     .records = &database_role_records},
    {"orphans", OP_READ, database_orphans_list, ROUTE_SUDO | ROUTE_BLOCKS,
     "List the database users that look like this mount's and have no lease.", database_orphans_fields, NULL},
    {"orphans/delete", OP_UPDATE, database_orphans_delete, ROUTE_SUDO | ROUTE_BLOCKS,
     "Delete database users that have no lease.", database_orphans_delete_fields, NULL,
     .loss = "These users are deleted from the database."},
    {"static-roles/", OP_LIST, record_route_list, 0, "List the static roles.", list_fields,
     .records = &database_static_records},
    {"static-roles/:name", OP_READ, record_route_read, ROUTE_CONFIG, "Read a static role.", name_fields,
     .records = &database_static_records},
    {"static-roles/:name", OP_UPDATE, database_static_write, ROUTE_BLOCKS,
     "Manage the password of an existing database user; by default it is changed immediately.", database_static_fields,
     record_route_exists, &database_static_records},
    {"static-roles/:name", OP_DELETE, record_route_delete, 0, "Stop managing a user's password; it stays as it is.",
     name_fields, .records = &database_static_records},
    {"static-creds/:name", OP_READ, database_static_creds, 0, "Read the current password of a static role.",
     name_fields, NULL},
    {"rotate-role/:name", OP_UPDATE, database_static_rotate, ROUTE_BLOCKS | ROUTE_FREES,
     "Change the password of a static role now.", name_fields, NULL,
     .loss = "The old password stops working."},
    {"creds/:name", OP_READ, database_creds_make, ROUTE_BLOCKS, "Create a database user for a role.", creds_fields,
     NULL},
    {0},
};

static int run_timer(struct request *req, struct timer *timer)
{
    return root_rotation_is_timer(timer) ? database_rotate_when_due(req, timer) : database_static_run_timer(req, timer);
}

static int tidy(struct request *req)
{
    int rc = database_tidy_former(req);
    return rc == OK ? database_tidy_unleased(req) : rc;
}

static const struct unsupported unsupported[] = {
    {"config/*", PARAMETERS("skip_static_role_import_rotation"), "set skip_import_rotation in each static role", NULL},
    {"config/*", PARAMETERS("self_managed", "auth_type", "service_account_json", "use_private_ip", "use_psc"),
     "Coffer logs in at connection_url, with username and password or a certificate", NULL},
    {"static-roles/*", PARAMETERS("self_managed_password"), "the connection's user changes the password", NULL},
    {0},
};

static const struct event_effect event_effects[] = {
    {"database/static-role-delete", "static-roles/", "static-creds/"},
    {0},
};

const struct engine database_engine = {
    .type = "database",
    .kind = ENGINE_SECRET,
    .event_effects = event_effects,
    .description = "database users, created on demand",
    .routes = routes,
    .revoke = database_revoke,
    .clean_up = database_clean_up,
    .run_timer = run_timer,
    .renew = database_renew,
    .extend = database_extend,
    .tidy = tidy,
    .credential_names = PARAMETERS("username"),
    .list_plugins = dbplugin_list_uses,
    .libraries = database_libraries,
    .import = &database_importer,
    .unsupported = unsupported,
};
