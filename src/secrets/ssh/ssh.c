/* SPDX-License-Identifier: Apache-2.0 */
/* ssh.c — the map of the ssh engine. */
#include "secrets/ssh/ssh.h"

#include "core/engine/record.h"
#include "core/engine/revoke.h"
#include "secrets/ssh/ssh_private.h"

static const struct route routes[] = {
    /* Who may. */
    {"roles/", OP_LIST, record_route_list, 0, "List the roles.", list_fields, .records = &ssh_roles},
    {"roles/@role", OP_READ, record_route_read, ROUTE_CONFIG, "Read a role.", .records = &ssh_roles},
    {"roles/@role", OP_UPDATE, ssh_role_write, 0, "Create or replace a role; without key_type, change it.",
     ssh_role_fields, .records = &ssh_roles},
    {"roles/@role", OP_DELETE, record_route_delete, 0,
     "Delete a role; certificates and passwords already created with it stay valid.", .records = &ssh_roles},

    /* Certificates. */
    {"sign/@role", OP_UPDATE, ssh_sign, 0, "Sign an SSH public key.", ssh_sign_fields, .second_path_of = "issue/@role"},
    {"issue/@role", OP_UPDATE, ssh_issue, 0, "Generate an SSH key pair and sign it.", ssh_issue_fields,
     .second_path_of = "sign/@role"},

    /* Who signs. */
    {"config/ca", OP_READ, ssh_issuer_read, 0, "Read the default issuer.", NULL, NULL},
    {"config/ca", OP_UPDATE, ssh_ca_write, 0, "Generate or import the default issuer, if there is none.", ssh_ca_fields,
     NULL},
    {"config/ca", OP_DELETE, ssh_ca_delete, 0, "Delete all issuers and their keys.", NULL, NULL,
     .loss = "The private keys of all CAs are lost for good. Every server must be set up for a new CA.",
     .is_grave = true},
    {"config/issuers", OP_READ, ssh_default_read, ROUTE_CONFIG, "Read which issuer is the default.", NULL, NULL},
    {"config/issuers", OP_UPDATE, ssh_default_write, 0, "Set the default issuer.", ssh_default_fields, NULL,
     .loss = "Another CA signs from now on. Servers that do not trust it refuse new certificates."},
    {"issuers/", OP_LIST, ssh_issuer_list, 0, "List the issuers.", list_fields, NULL},
    {"issuers/import", OP_UPDATE, ssh_ca_write, 0, "Generate or import an additional issuer.", ssh_import_fields, NULL},
    {"issuers/import/:issuer_name", OP_UPDATE, ssh_ca_write, 0,
     "Generate or import an additional issuer with the given name.", ssh_import_fields, NULL},
    {"issuer/:issuer_ref", OP_READ, ssh_issuer_read, ROUTE_CONFIG, "Read an issuer.", NULL, NULL},
    {"issuer/:issuer_ref", OP_UPDATE, ssh_issuer_write, 0, "Rename an issuer.", ssh_issuer_fields, NULL},
    {"issuer/:issuer_ref", OP_DELETE, ssh_issuer_delete, 0, "Delete an issuer and its key.", NULL, NULL,
     .loss = "The private key of this CA is lost for good.", .is_grave = true},

    /* What hosts need in order to believe one. */
    {"public_key", OP_READ, ssh_issuer_public, ROUTE_UNAUTH, "Read the default issuer's public key, as plain text.",
     NULL, NULL},
    {"issuer/:issuer_ref/public_key", OP_READ, ssh_issuer_public, ROUTE_UNAUTH,
     "Read an issuer's public key, as plain text.", NULL, NULL},
    {"krl", OP_READ, ssh_krl_read, ROUTE_UNAUTH,
     "Read the revoked certificates of all issuers, as an OpenSSH key revocation list (KRL).", NULL, NULL},

    /* Passwords. */
    {"creds/@role", OP_UPDATE, ssh_otp_make, 0, "Create a one-time password for a host.", ssh_creds_fields, NULL},
    {"verify", OP_UPDATE, ssh_otp_verify, ROUTE_UNAUTH,
     "Verify a one-time password and return its user and host; it cannot be used again.", ssh_verify_fields, NULL},
    {"lookup", OP_UPDATE, ssh_roles_for_address, 0, "List the roles that can create passwords for a host.",
     ssh_lookup_fields, NULL},
    {"config/zeroaddress", OP_READ, record_route_read, ROUTE_CONFIG,
     "Read which roles' passwords are valid for any host.", .records = &ssh_any_address},
    {"config/zeroaddress", OP_UPDATE, record_route_write, 0, "Set the roles whose passwords are valid for any host.",
     ssh_any_address_fields, .records = &ssh_any_address},
    {"config/zeroaddress", OP_DELETE, record_route_delete, 0,
     "Delete the list of roles whose passwords are valid for any host.", .records = &ssh_any_address},
    {0},
};

static const struct unsupported unsupported[] = {
    {"config/ca", UNSUPPORTED_EXTERNAL_KEYS},
    {0},
};

static struct revoke_result revoke(struct request *req, const struct ended_lease *lease)
{
    bool is_certificate = json_object_get(lease->data, SERIAL_HEX) != NULL;
    return is_certificate ? ssh_certificate_revoke(req, lease) : ssh_otp_revoke(req, lease);
}

const struct engine ssh_engine = {
    .type = "ssh",
    .kind = ENGINE_SECRET,
    .description = "SSH certificates and one-time passwords",
    .routes = routes,
    .revoke = revoke,
    .outlasts = OUTLASTS_OPEN_SESSION | OUTLASTS_STALE_LIST,
    .revocation_list = &ssh_krl,
    .credential_names = PARAMETERS(SERIAL_HEX, SERIAL_DECIMAL),
    .expiring = &ssh_expiring,
    .tidy = ssh_krl_tidy,
    .no_leases_by_renew = true,
    .import = &ssh_importer,
    .unsupported = unsupported,
};
