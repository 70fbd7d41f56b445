/* SPDX-License-Identifier: Apache-2.0 */
/*
 * identity.c — what can be asked and said of who there is.
 */
#include "secrets/identity/identity.h"

#include "core/engine/record.h"
#include "secrets/identity/identity_private.h"
#include "secrets/identity/mfa_private.h"
#include "secrets/identity/oidc_private.h"
#include "secrets/identity/provider_private.h"

#define POLICIES {"policies", FIELD_LIST, "Policies to add to those of the token; root is not allowed.", FIELD_PLAIN}
#define METADATA {"metadata", FIELD_KV, "Custom key/value pairs, which policy templates can use.", FIELD_PLAIN}

static const struct field entity_fields[] = {
    {"id", FIELD_STRING, "ID of the entity; default: the entity with the given name, or a new one.", FIELD_PLAIN},
    {"name", FIELD_STRING, "Name of the entity, not case-sensitive; default: generated.", FIELD_PLAIN},
    {"disabled", FIELD_BOOL, "Reject the entity's tokens and logins, without revoking the tokens."},
    POLICIES,
    METADATA,
    {0},
};
static const struct field credentials_fields[] = {
    {"id", FIELD_STRING, "ID of the entity, which may have been deleted."},
    {"cursor", FIELD_STRING, "The next_cursor of the previous page."},
    {"ids", FIELD_STRINGS, "Look up only these lease IDs and token accessors, at most 250, instead of searching."},
    {0},
};
static const struct field revoke_fields[] = {
    {"id", FIELD_STRING, "ID of the entity, which may have been deleted."},
    {"created", FIELD_BOOL, "Also revoke the orphan tokens, secret IDs and certificates that it has created."},
    {"delay", FIELD_DURATION,
     "Time to list its credentials before they are revoked, up to 60s. Its tokens stop working at once. A second "
     "request without it ends the delay."},
    {"ids", FIELD_STRINGS, "Only end an earlier request's delay for these lease IDs and token accessors, at most 250."},
    {0},
};
static const struct field entities_fields[] = {
    {"name", FIELD_STRING, "The ID or name of an entity, or a current or former alias."},
    {"mount", FIELD_STRING, "Take the name as an alias at this auth method, such as oidc/."},
    {0},
};
static const struct field many_fields[] = {{"entity_ids", FIELD_LIST, "IDs of the entities."}, {0}};
static const struct field merge_fields[] = {
    {"to_entity_id", FIELD_STRING, "ID of the entity to merge into."},
    {"from_entity_ids", FIELD_LIST, "IDs of the entities to merge into it."},
    {"conflicting_alias_ids_to_keep", FIELD_LIST,
     "IDs of the aliases to keep where several entities have one at the same mount."},
    {"force", FIELD_BOOL, "Accepted for compatibility, without effect.", .flags = FIELD_OBSOLETE},
    {0},
};
static const struct field alias_fields[] = {
    {"id", FIELD_STRING, "ID of the alias; default: the alias with the given name at the mount, or a new one."},
    {"canonical_id", FIELD_STRING, "ID of the entity that the alias belongs to; default: a new entity.", FIELD_PLAIN},
    {"entity_id", FIELD_STRING, "Deprecated: use canonical_id.", .flags = FIELD_PLAIN | FIELD_OBSOLETE},
    {"mount_accessor", FIELD_STRING, "Accessor of the auth method.", FIELD_PLAIN},
    {"name", FIELD_STRING, "Name that the auth method uses, such as a user name or role_id.", FIELD_PLAIN},
    {"custom_metadata", FIELD_KV, "Custom key/value pairs, which policy templates can use and logins do not change.",
     FIELD_PLAIN},
    {0},
};
static const struct field group_fields[] = {
    {"id", FIELD_STRING, "ID of the group; default: the group with the given name, or a new one.", FIELD_PLAIN},
    {"name", FIELD_STRING, "Name of the group, not case-sensitive; default: generated.", FIELD_PLAIN},
    {"type", FIELD_STRING,
     "internal (default), or external for a group whose members are determined by an auth method.", FIELD_PLAIN,
     .choices = "internal external", .refusal = "invalid group type \"%s\""},
    {"member_entity_ids", FIELD_LIST, "IDs of the member entities.", FIELD_PLAIN},
    {"member_group_ids", FIELD_LIST, "IDs of the member groups, whose members are included.", FIELD_PLAIN},
    POLICIES,
    METADATA,
    {0},
};
static const struct field group_alias_fields[] = {
    {"id", FIELD_STRING, "ID of the alias; default: a new one."},
    {"canonical_id", FIELD_STRING, "ID of the external group that the alias belongs to; default: a new group.",
     FIELD_PLAIN},
    {"mount_accessor", FIELD_STRING, "Accessor of the auth method.", FIELD_PLAIN},
    {"name", FIELD_STRING, "Name that the auth method uses for the group.", FIELD_PLAIN},
    {0},
};
static const struct field lookup_fields[] = {
    {"id", FIELD_STRING, "ID of the entity or group."},
    {"name", FIELD_STRING, "Name of the entity or group."},
    {"alias_id", FIELD_STRING, "ID of an alias of the entity or group."},
    {"alias_name", FIELD_STRING, "Name of an alias; requires alias_mount_accessor."},
    {"alias_mount_accessor", FIELD_STRING, "Accessor of the auth method that alias_name belongs to."},
    {0},
};

static const struct field introspect_fields[] = {
    {"token", FIELD_STRING, "Identity token to verify.", .flags = FIELD_SENSITIVE},
    {"client_id", FIELD_STRING, "Client ID that the token must be issued for; default: any."},
    {0}};

static const struct field provider_list_fields[] = {
    {"allowed_client_id", FIELD_STRING, "Return only the providers that this client ID may use."}, LIST_FIELDS, {0}};
static const struct field verify_redirect_fields[] = {
    {"name", FIELD_STRING, "Name of the provider."},
    {"client_id", FIELD_STRING, "ID of the client."},
    {"redirect_uri", FIELD_STRING, "URI to compare with the client's redirect_uris."},
    {0},
};
static const struct field authorize_fields[] = {
    {"name", FIELD_STRING, "Name of the provider."},
    {"client_id", FIELD_STRING, "ID of the client to log in to.", FIELD_PLAIN},
    {"redirect_uri", FIELD_STRING, "URI to return the code to; must be one of the client's redirect_uris.",
     FIELD_PLAIN},
    {"scope", FIELD_STRING, "Scopes to request, separated by spaces; must include openid.", FIELD_PLAIN},
    {"response_type", FIELD_STRING, "Must be code.", FIELD_PLAIN},
    {"state", FIELD_STRING, "Value to return unchanged with the code.", FIELD_PLAIN},
    {"nonce", FIELD_STRING, "Value to include in the ID token.", FIELD_PLAIN},
    {"max_age", FIELD_INT, "Maximum time since the user logged in to this server, in seconds."},
    {"code_challenge", FIELD_STRING, "PKCE code challenge; required for public clients.", FIELD_PLAIN},
    {"code_challenge_method", FIELD_STRING, "PKCE method: S256 or plain (default).", FIELD_PLAIN},
    {"request", FIELD_STRING, "Not supported; requests with this parameter are refused.",
     .flags = FIELD_PLAIN | FIELD_OBSOLETE},
    {"request_uri", FIELD_STRING, "Not supported; requests with this parameter are refused.",
     .flags = FIELD_PLAIN | FIELD_OBSOLETE},
    {0},
};
static const struct field token_fields[] = {
    {"name", FIELD_STRING, "Name of the provider."},
    {"grant_type", FIELD_STRING, "authorization_code, or client_credentials for a token for the client itself."},
    {"code", FIELD_STRING, "Authorization code returned by authorize."},
    {"redirect_uri", FIELD_STRING, "The redirect_uri of the authorize request."},
    {"code_verifier", FIELD_STRING, "PKCE code verifier that the code_challenge was derived from."},
    {"scope", FIELD_STRING, "Requested scopes for client_credentials; must include openid."},
    {"client_id", FIELD_STRING, "Client ID, unless given in the Authorization header."},
    {"client_secret", FIELD_STRING, "Client secret, unless given in the Authorization header.",
     .flags = FIELD_SENSITIVE},
    {0},
};

static const struct field key_status_fields[] = {
    {"entity_id", FIELD_STRING, "The ID of the entity. Default: the caller's."},
    {0},
};

static const struct field factor_key_fields[] = {
    {"method_id", FIELD_STRING, "ID of the method that the key is for."},
    {"entity_id", FIELD_STRING, "ID of the entity that the key belongs to."},
    {0}};
static const struct field own_key_fields[] = {
    {"method_id", FIELD_STRING, "ID of the method that the key is for."},
    {"entity_id", FIELD_STRING, "Has no effect: the key is the caller's.", .flags = FIELD_OBSOLETE},
    {"pending", FIELD_BOOL,
     "Whether the key counts only once pending_code confirms it. Until then it can be replaced."},
    {"pending_code", FIELD_STRING, "A current code of the pending key, to confirm it instead of generating one."},
    {0}};

#define KEY         "oidc/key/:name"
#define ROLE        "oidc/role/:name"
#define ASSIGNMENT  "oidc/assignment/:name"
#define SCOPE       "oidc/scope/:name"
#define CLIENT      "oidc/client/:name"
#define PROVIDER    "oidc/provider/:name"
#define TOTP        "mfa/method/totp"
#define ENFORCEMENT "mfa/login-enforcement/:name"

static const struct route routes[] = {
    {"entity", OP_UPDATE, entity_write, 0, "Create or update an entity.", entity_fields, NULL},
    {"entity/id/", OP_LIST, list_entities, 0, "List the entities by ID.", list_fields, NULL},
    {"entity/id/:id", OP_READ, entity_read, 0, "Read an entity.", entity_fields, .second_path_of = "entity/name/*name"},
    {"entity/id/:id", OP_UPDATE, entity_write, 0, "Update an entity.", entity_fields, NULL},
    {"entity/id/:id", OP_DELETE, entity_delete, 0, "Delete an entity, with its tokens and leases.", entity_fields,
     .second_path_of = "entity/name/*name"},
    {"entity/id/:id/credentials", OP_READ, entity_list_credentials, ROUTE_SUDO,
     "List a page of the credentials that an entity holds or has created.", credentials_fields, NULL},
    {"entity/id/:id/revoke", OP_UPDATE, entity_revoke, ROUTE_SUDO | ROUTE_FREES,
     "Disable an entity, and revoke all of its tokens and leases.", revoke_fields,
     .second_path_of = "entity/id/:id entity/name/*name",
     .loss = "All tokens and credentials of the entity stop working."},
    {"entity/name/", OP_LIST, list_entity_names, 0, "List the entities by name.", list_fields, NULL},
    {"entity/name/*name", OP_READ, entity_read_named, ROUTE_FOLDS | ROUTE_CONFIG, "Read an entity.", entity_fields,
     .second_path_of = "entity/id/:id"},
    {"entity/name/*name", OP_UPDATE, entity_write, ROUTE_FOLDS, "Create or update an entity.", entity_fields, NULL},
    {"entity/name/*name", OP_DELETE, entity_delete_named, ROUTE_FOLDS, "Delete an entity, with its tokens and leases.",
     entity_fields, .second_path_of = "entity/id/:id"},
    {"entity/merge", OP_UPDATE, entity_merge, 0, "Merge several entities into one.", merge_fields,
     .second_path_of = "DELETE entity/id/:id entity/name/*name",
     .loss = "The entities that are merged into the other are deleted. This cannot be undone."},
    {"entity/batch-delete", OP_UPDATE, entity_delete_many, ROUTE_FREES, "Delete several entities.", many_fields,
     .second_path_of = "DELETE entity/id/:id entity/name/*name",
     .loss = "The entities are deleted, and their tokens and leases are revoked."},
    {"entity-alias", OP_UPDATE, alias_write, 0, "Create or update an alias of an entity.", alias_fields, NULL},
    {"entity-alias/id/", OP_LIST, list_aliases, 0, "List the aliases of entities.", list_fields, NULL},
    {"entity-alias/id/:id", OP_READ, alias_read, 0, "Read an alias of an entity.", alias_fields, NULL},
    {"entity-alias/id/:id", OP_UPDATE, alias_write, 0, "Update an alias of an entity.", alias_fields, NULL},
    {"entity-alias/id/:id", OP_DELETE, alias_delete, 0, "Delete an alias of an entity.", alias_fields, NULL},
    {"group", OP_UPDATE, group_write, 0, "Create or update a group.", group_fields,
     .second_path_of = "group/id/:id group/name/*name"},
    {"group/id/", OP_LIST, list_groups, 0, "List the groups by ID.", list_fields, NULL},
    {"group/id/:id", OP_READ, group_read, 0, "Read a group.", group_fields, .second_path_of = "group/name/*name"},
    {"group/id/:id", OP_UPDATE, group_write_id, 0, "Update a group.", group_fields,
     .second_path_of = "group group/name/*name"},
    {"group/id/:id", OP_DELETE, group_delete, ROUTE_BLOCKS, "Delete a group.", group_fields,
     .second_path_of = "group/name/*name"},
    {"group/name/", OP_LIST, list_group_names, 0, "List the groups by name.", list_fields, NULL},
    {"group/name/*name", OP_READ, group_read_named, ROUTE_FOLDS | ROUTE_CONFIG, "Read a group.", group_fields,
     .second_path_of = "group/id/:id"},
    {"group/name/*name", OP_UPDATE, group_write_named, ROUTE_FOLDS, "Create or update a group.", group_fields,
     .second_path_of = "group group/id/:id"},
    {"group/name/*name", OP_DELETE, group_delete_named, ROUTE_FOLDS | ROUTE_BLOCKS, "Delete a group.", group_fields,
     .second_path_of = "group/id/:id"},
    {"group-alias", OP_UPDATE, group_alias_write, ROUTE_BLOCKS, "Create or update the alias of an external group.",
     group_alias_fields, NULL},
    {"group-alias/id/", OP_LIST, list_group_aliases, 0, "List the aliases of groups.", list_fields, NULL},
    {"group-alias/id/:id", OP_READ, group_alias_read, 0, "Read an alias of a group.", group_alias_fields, NULL},
    {"group-alias/id/:id", OP_UPDATE, group_alias_write, ROUTE_BLOCKS, "Update an alias of a group.",
     group_alias_fields, NULL},
    {"group-alias/id/:id", OP_DELETE, group_alias_delete, ROUTE_BLOCKS,
     "Delete an alias of a group, and empty the group.", group_alias_fields, NULL},
    {"lookup/entity", OP_UPDATE, lookup_entity, 0, "Look up an entity by its ID, name or alias.", lookup_fields,
     .second_path_of = "GET entity/id/:id entity/name/*name"},
    {"lookup/entities", OP_UPDATE, lookup_entities, ROUTE_SUDO,
     "Find somebody's entities, and those in any namespace that may be the same person.", entities_fields, NULL},
    {"lookup/group", OP_UPDATE, lookup_group, 0, "Look up a group by its ID, name or alias.", lookup_fields,
     .second_path_of = "GET group/id/:id group/name/*name"},
    {"oidc/config", OP_READ, record_route_read, ROUTE_CONFIG,
     "Read the issuer of identity tokens.", oidc_config_fields, .records = &oidc_config},
    {"oidc/config", OP_UPDATE, record_route_write, 0, "Set the issuer of identity tokens.", oidc_config_fields,
     .records = &oidc_config},
    {"oidc/key/", OP_LIST, oidc_key_list, 0, "List the keys that sign identity tokens.", NULL, NULL},
    {KEY, OP_READ, oidc_key_read, ROUTE_CONFIG, "Read a key's settings.", oidc_key_fields, NULL},
    {KEY, OP_UPDATE, oidc_key_write, ROUTE_BLOCKS, "Create or update a key.", oidc_key_fields, oidc_key_exists},
    {KEY, OP_DELETE, oidc_key_delete, 0, "Delete a key that no role uses.", oidc_key_fields, NULL},
    {KEY "/rotate", OP_UPDATE, oidc_key_rotate, ROUTE_BLOCKS,
     "Rotate a key: sign with the next key version from now on.", oidc_key_fields, NULL,
     .loss = "Tokens signed with the old key can be verified only for its verification_ttl."},
    {"oidc/role/", OP_LIST, record_route_list, 0, "List the roles for identity tokens.", list_fields,
     .records = &oidc_roles},
    {ROLE, OP_READ, record_route_read, ROUTE_CONFIG,
     "Read a role for identity tokens.", oidc_role_fields, .records = &oidc_roles},
    {ROLE, OP_UPDATE, record_route_write, ROUTE_BLOCKS, "Create or update a role for identity tokens.",
     oidc_role_fields,
     record_route_exists, &oidc_roles},
    {ROLE, OP_DELETE, record_route_delete, 0, "Delete a role for identity tokens.", oidc_role_fields,
     .records = &oidc_roles},
    {"oidc/token/:name", OP_READ, oidc_token, ROUTE_BLOCKS, "Generate an identity token for the caller with a role.",
     oidc_role_fields, NULL},
    {"oidc/introspect", OP_UPDATE, oidc_introspect, ROUTE_PLAIN, "Verify an identity token.", introspect_fields, NULL},
    {"oidc/.well-known/openid-configuration", OP_READ, oidc_discovery, ROUTE_UNAUTH | ROUTE_PLAIN,
     "Read the OpenID Connect discovery document for identity tokens.", NULL, NULL},
    {"oidc/.well-known/keys", OP_READ, oidc_jwks, ROUTE_UNAUTH | ROUTE_PLAIN,
     "Read the public keys for verifying identity tokens.", NULL, NULL},
    {"oidc/plugins/.well-known/openid-configuration", OP_READ, oidc_mount_discovery, ROUTE_UNAUTH | ROUTE_PLAIN,
     "Read the OpenID Connect discovery document for the identity tokens of mounts.", NULL, NULL},
    {"oidc/plugins/.well-known/keys", OP_READ, oidc_mount_jwks, ROUTE_UNAUTH | ROUTE_PLAIN,
     "Read the public keys for verifying the identity tokens of mounts.", NULL, NULL},
    {"oidc/assignment/", OP_LIST, record_route_list, 0, "List the assignments.", list_fields,
     .records = &oidc_assignments},
    {ASSIGNMENT, OP_READ, record_route_read, ROUTE_CONFIG,
     "Read which entities and groups an assignment allows to log in.",
     oidc_assignment_fields, .records = &oidc_assignments},
    {ASSIGNMENT, OP_UPDATE, record_route_write, 0,
     "Create or update an assignment, which allows entities and groups to log in to clients.", oidc_assignment_fields,
     record_route_exists, &oidc_assignments},
    {ASSIGNMENT, OP_DELETE, record_route_delete, 0, "Delete an assignment that no client uses.", oidc_assignment_fields,
     .records = &oidc_assignments},
    {"oidc/scope/", OP_LIST, record_route_list, 0, "List the scopes.", list_fields, .records = &oidc_scopes},
    {SCOPE, OP_READ, record_route_read, ROUTE_CONFIG, "Read a scope.", oidc_scope_fields, .records = &oidc_scopes},
    {SCOPE, OP_UPDATE, record_route_write, 0,
     "Create or update a scope, which defines claims that clients can request.",
     oidc_scope_fields, record_route_exists, &oidc_scopes},
    {SCOPE, OP_DELETE, record_route_delete, 0, "Delete a scope that no provider uses.", oidc_scope_fields,
     .records = &oidc_scopes},
    {"oidc/client/", OP_LIST, record_route_list, 0,
     "List the clients, the applications that users log in to through this server.", list_fields,
     .records = &oidc_clients},
    {CLIENT, OP_READ, record_route_read, ROUTE_CONFIG, "Read a client, including its secret.", oidc_client_fields,
     .records = &oidc_clients},
    {CLIENT, OP_UPDATE, record_route_write, ROUTE_BLOCKS, "Create or update a client.", oidc_client_fields,
     record_route_exists,
     &oidc_clients},
    {CLIENT, OP_DELETE, record_route_delete, 0, "Delete a client.", oidc_client_fields, .records = &oidc_clients},
    {"oidc/provider/", OP_LIST, provider_list, 0, "List the OpenID Connect providers.", provider_list_fields, NULL},
    {PROVIDER, OP_READ, record_route_read, ROUTE_CONFIG, "Read a provider.", oidc_provider_fields,
     .records = &oidc_providers},
    {PROVIDER, OP_UPDATE, record_route_write, 0, "Create or update a provider.", oidc_provider_fields,
     record_route_exists,
     &oidc_providers},
    {PROVIDER, OP_DELETE, record_route_delete, 0, "Delete a provider.", oidc_provider_fields,
     .records = &oidc_providers},
    {PROVIDER "/.well-known/openid-configuration", OP_READ, provider_discovery, ROUTE_UNAUTH | ROUTE_PLAIN,
     "Read a provider's OpenID Connect discovery document.", NULL, NULL},
    {PROVIDER "/.well-known/keys", OP_READ, provider_jwks, ROUTE_UNAUTH | ROUTE_PLAIN,
     "Read the public keys for verifying a provider's tokens.", NULL, NULL},
    {PROVIDER "/authorize", OP_READ, provider_authorize, ROUTE_PLAIN | ROUTE_MUTATES,
     "Get an authorization code that logs the caller in to a client.", authorize_fields, NULL},
    {PROVIDER "/authorize", OP_UPDATE, provider_authorize, ROUTE_PLAIN,
     "Get an authorization code that logs the caller in to a client.", authorize_fields, NULL},
    {PROVIDER "/verify-redirect", OP_READ, provider_verify_redirect, ROUTE_UNAUTH | ROUTE_PLAIN,
     "Check that a redirect URI belongs to a client, before the login page sends an error there.",
     verify_redirect_fields, NULL},
    {PROVIDER "/token", OP_UPDATE, provider_token, ROUTE_UNAUTH | ROUTE_PLAIN | ROUTE_BLOCKS,
     "Exchange an authorization code or client credentials for tokens.", token_fields, NULL},
    {PROVIDER "/userinfo", OP_READ, provider_userinfo, ROUTE_UNAUTH | ROUTE_PLAIN,
     "Read the claims about the logged-in user, with a client's access token.", NULL, NULL},
    {PROVIDER "/userinfo", OP_UPDATE, provider_userinfo, ROUTE_UNAUTH | ROUTE_PLAIN,
     "Read the claims about the logged-in user, with a client's access token.", NULL, NULL},
    {"mfa/method/", OP_LIST, mfa_method_list, 0, "List the MFA methods.", NULL, NULL},
    {TOTP "/", OP_LIST, mfa_method_list, 0, "List the TOTP methods, for codes from authenticator apps.", NULL, NULL},
    {TOTP, OP_UPDATE, mfa_method_write, 0, "Create or update a TOTP method, for codes from authenticator apps.",
     mfa_method_fields, NULL},
    {TOTP "/generate", OP_UPDATE, mfa_key_generate, 0, "Generate the caller's TOTP key; it is returned only once.",
     own_key_fields, NULL},
    {TOTP "/admin-generate", OP_UPDATE, mfa_key_admin_generate, 0,
     "Generate an entity's TOTP key; it is returned only once.", factor_key_fields, NULL},
    {TOTP "/admin-destroy", OP_UPDATE, mfa_key_admin_destroy, 0,
     "Delete an entity's TOTP key, so that a new one can be generated.", factor_key_fields, NULL,
     .loss = "The codes of this entity's authenticator stop working."},
    {TOTP "/:method_id", OP_READ, mfa_method_read, 0, "Read a TOTP method.", mfa_method_fields, NULL},
    {TOTP "/:method_id", OP_UPDATE, mfa_method_write, 0, "Update a TOTP method.", mfa_method_fields, NULL},
    {TOTP "/:method_id", OP_DELETE, mfa_method_delete, 0, "Delete a TOTP method that no login enforcement uses.",
     mfa_method_fields, NULL},
    {"mfa/keys", OP_READ, mfa_key_status, ROUTE_CHECKS_RIGHTS,
     "Read the MFA methods that an entity can use, and whether it has a key for each. Needs the right to generate that "
     "key.",
     key_status_fields, NULL},
    {"mfa/method/:method_id", OP_READ, mfa_method_read, ROUTE_CONFIG, "Read an MFA method.", mfa_method_fields, NULL},
    {"mfa/login-enforcement/", OP_LIST, mfa_enforcement_list, 0,
     "List the login enforcements, which require MFA at logins.", NULL, NULL},
    {ENFORCEMENT, OP_READ, mfa_enforcement_read, ROUTE_CONFIG, "Read a login enforcement.", mfa_enforcement_fields,
     NULL},
    {ENFORCEMENT, OP_UPDATE, mfa_enforcement_write, 0,
     "Create or update a login enforcement, which requires MFA at logins.", mfa_enforcement_fields, NULL},
    {ENFORCEMENT, OP_DELETE, mfa_enforcement_delete, 0, "Delete a login enforcement.", mfa_enforcement_fields, NULL},
    {0},
};

/* There is one, and it is nobody's to enable: so its kind is the system's. */
const struct engine identity_engine = {
    .type = "identity",
    .kind = ENGINE_SYSTEM,
    .description = "identity store",
    .routes = routes,
    .libraries = mfa_libraries,
    .import = &identity_importer,
};
