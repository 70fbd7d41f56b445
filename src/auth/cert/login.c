/* SPDX-License-Identifier: Apache-2.0 */
/* login.c — a certificate becomes a token, by the first entry that lets it in; and the token is renewed for who has it.
 */
#include <openssl/sha.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "auth/cert/cert_private.h"
#include "base/encoding.h"
#include "base/text.h"
#include "crypto/x509_text.h"
#include "core/engine/credential_store.h"
#include "core/engine/record.h"
#include "core/engine/token_params.h"

enum fit { FIT_STRANGER, FIT_NOT_ALLOWED, FIT_GOOD };

/* ---- Which entry ---- */

static int fit_entry(struct request *req, struct client *client, const json_t *entry, enum fit *ret_fit)
{
    STACK_OF(X509) *trusted = certificates_of(req, json_str(entry, "certificate", ""));
    STACK_OF(X509) *chain = trusted != NULL ? client_chain(client, trusted) : NULL;
    bool is_allowed = chain != NULL && entry_allows(req, entry, client->own), is_revoked = false;
    int rc = is_allowed ? cert_crl_check(req, chain, &is_revoked) : OK;
    if (rc == OK && is_allowed && !is_revoked)
        rc = cert_ocsp_check(req, client, entry, chain, &is_revoked);
    *ret_fit = chain == NULL ? FIT_STRANGER : is_allowed && !is_revoked ? FIT_GOOD : FIT_NOT_ALLOWED;
    sk_X509_pop_free(client->chain, X509_free);
    client->chain = chain;
    sk_X509_pop_free(trusted, X509_free);
    return rc;
}

static int entry_names(struct request *req, json_t **ret_names)
{
    const char *wanted = field_str(req, "name", "");
    int rc = OK;
    if (wanted[0] != '\0')
        *ret_names = json_pack("[s]", arena_lower(&req->arena, wanted));
    else
        rc = mount_list(req, "certs/", ret_names);
    if (rc == OK)
        request_own(req, *ret_names);
    return rc;
}

/* Of several that let him in, the first by its name. */
static int find_entry(struct request *req, struct client *client, const char **ret_name, json_t **ret_entry)
{
    enum fit fit = FIT_STRANGER, best = FIT_STRANGER;
    json_t *names, *name, *entry;
    size_t i;
    int rc = entry_names(req, &names);
    if (rc != OK)
        return rc;
    json_array_foreach(names, i, name) {
        rc = cert_entry_load(req, json_string_value(name), &entry);
        /* Once some entry trusts the client, the chain of one that refuses its names cannot change the result. */
        if (rc == ERR_NOTFOUND || (rc == OK && best > FIT_STRANGER && !entry_allows(req, entry, client->own)))
            continue;
        if (rc == OK)
            rc = fit_entry(req, client, entry, &fit);
        if (rc != OK)
            return rc;
        best = fit > best ? fit : best;
        *ret_name = json_string_value(name);
        *ret_entry = entry;
        if (fit == FIT_GOOD)
            return OK;
    }
    return fail(req, ERR_INVALID, "%s%s%s",
                best == FIT_STRANGER ? "invalid certificate or no client certificate supplied"
                                     : "no chain matching all constraints could be found for this login certificate",
                client->inquiry->trouble != NULL ? "; additionally got errors during verification: " : "",
                client->inquiry->trouble != NULL ? client->inquiry->trouble : "");
}

/* ---- Logging in ---- */

/* Asks Coffer's own pki mounts about a client that an entry admits. */
static int check_own_revocations(struct request *req, const struct client *client, const json_t **ret_issued)
{
    int rc = credential_check_certificate(req, client->own, ret_issued);
    return rc == OK ? credential_check_chain(req, client->chain) : rc;
}

static json_t *chain_in_base64(const STACK_OF(X509) * chain)
{
    json_t *list = json_array();
    for (int i = 0; i < sk_X509_num(chain); i++) {
        unsigned char *der = NULL;
        int len = i2d_X509(sk_X509_value(chain, i), &der);
        json_array_append_new(list, text_base64(must_have(der), (size_t)len));
        OPENSSL_free(der);
    }
    return list;
}

/* What a token is bound to: not the certificate, which is renewed, but its key. In hex; the arena's. */
void cert_key_hash(X509 *certificate, char ret_hex[CERT_KEY_HASH_SIZE])
{
    unsigned char *der = NULL, hash[SHA256_DIGEST_LENGTH];
    int len = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &der);
    if (len <= 0)
        abort();
    SHA256(der, (size_t)len, hash);
    hex_encode(hash, sizeof hash, ret_hex);
    OPENSSL_free(der);
}

static const char *key_hash(struct request *req, X509 *certificate)
{
    char *hex = arena_alloc(&req->arena, CERT_KEY_HASH_SIZE);
    cert_key_hash(certificate, hex);
    return hex;
}

static json_t *id_text(const ASN1_OCTET_STRING *id)
{
    return id != NULL ? text_colons(ASN1_STRING_get0_data(id), (size_t)ASN1_STRING_length(id)) : json_string("");
}

static json_t *describe(const char *name, const char *common_name, X509 *certificate)
{
    BIGNUM *serial = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), NULL);
    char *decimal = BN_bn2dec(serial);
    json_t *metadata =
        json_pack("{s:s, s:s, s:s, s:o, s:o}", "cert_name", name, "common_name", common_name, "serial_number", decimal,
                  "subject_key_id", id_text(X509_get0_subject_key_id(certificate)), "authority_key_id",
                  id_text(X509_get0_authority_key_id(certificate)));
    OPENSSL_free(decimal);
    BN_free(serial);
    return metadata;
}

static void grant(struct request *req, const char *name, const json_t *entry, const json_t *config,
                  const struct client *client)
{
    X509 *certificate = client->own;
    const char *common_name = x509_name_part(&req->arena, X509_get_subject_name(certificate), NID_commonName);
    json_t *metadata = describe(name, common_name, certificate);
    entry_add_extensions(req, entry, certificate, metadata);
    token_params_grant(req, entry);
    req->auth.display_name = json_str(entry, "display_name", "");
    req->auth.alias = common_name;
    req->auth.metadata = metadata;
    if (json_flag(config, "enable_identity_alias_metadata", false))
        req->auth.alias_metadata = json_incref(metadata);
    req->auth.internal = json_pack("{s:s, s:s, s:o}", "name", name, "key", key_hash(req, certificate), "policies",
                                   token_params_policies(entry));
    json_object_set_new(req->auth.internal, "issuer",
                        json_string(cert_issuer_id(req, X509_get_issuer_name(certificate))));
    json_object_set_new(req->auth.internal, LOGIN_CHAIN, chain_in_base64(client->chain));
    if (json_flag(config, "disable_binding", false)) /* its renewals will bring no certificate */
        json_object_set_new(req->auth.internal, "client",
                            json_pack("{s:s, s:I}", "shown", client->shown, "at", (json_int_t)client->shown_s));
}

int cert_login(struct request *req)
{
    struct client client;
    const char *name = "";
    const json_t *issued = NULL;
    json_t *config, *entry = NULL;
    int rc = record_settings(req, &cert_config_record, &config);
    if (rc == OK)
        rc = client_open(req, &client);
    if (rc != OK)
        return rc;
    rc = find_entry(req, &client, &name, &entry);
    if (rc == OK)
        rc = login_check_address(req, json_list_at(entry, "token_bound_cidrs"));
    if (rc == OK)
        rc = check_own_revocations(req, &client, &issued);
    if (rc == OK) {
        grant(req, name, entry, config, &client);
        credential_note_login(req, issued);
    }
    client_close(&client);
    if (rc == OK && req->auth.alias[0] == '\0')
        return fail(req, ERR_INVALID, "the certificate has no common name, which is needed to identify the client");
    return rc;
}

/* ---- Which entry a login is for, before it is made ---- */

/* Not whether he was revoked, for which others may have to be asked. */
static bool entry_admits(struct request *req, const struct client *client, const json_t *entry)
{
    if (!entry_allows(req, entry, client->own))
        return false;
    STACK_OF(X509) *trusted = certificates_of(req, json_str(entry, "certificate", ""));
    STACK_OF(X509) *chain = trusted != NULL ? client_chain(client, trusted) : NULL;
    bool admits = chain != NULL;
    sk_X509_pop_free(chain, X509_free);
    sk_X509_pop_free(trusted, X509_free);
    return admits;
}

static int first_admitting(struct request *req, const struct client *client, const char **ret_name)
{
    json_t *names, *entry;
    int rc = entry_names(req, &names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++) {
        *ret_name = json_string_value(json_array_get(names, i));
        rc = cert_entry_load(req, *ret_name, &entry);
        if (rc == OK && entry_admits(req, client, entry))
            return OK;
    }
    return rc == OK ? ERR_NOTFOUND : rc;
}

int cert_login_role(struct request *req, const char **ret_name)
{
    struct client client;
    json_t *entry;
    *ret_name = field_str(req, "name", "");
    if ((*ret_name)[0] != '\0')
        return cert_entry_load(req, *ret_name, &entry);
    int rc = request_role_takes_time(req); /* it verifies chains */
    if (rc != OK)
        return rc;
    rc = client_open(req, &client);
    if (rc == OK)
        rc = first_admitting(req, &client, ret_name);
    client_close(&client);
    return rc;
}

/* ---- Renewing ---- */

/*
 * A login from before disable_binding stays bound, because only its client can show the certificate, which may have
 * been revoked since. An imported login has no issuer, and may come from a server that did not bind it.
 */
static bool is_bound(const json_t *config, const json_t *data)
{
    bool is_earlier = json_map_at(data, "client") == NULL && json_object_get(data, "issuer") != NULL;
    return is_earlier || !json_flag(config, "disable_binding", false);
}

/* Whoever has stolen the token has not the key; and who was let in may be wanted no more. */
static int check_again(struct request *req, const json_t *config, const json_t *data, const json_t *entry)
{
    enum fit fit = FIT_STRANGER;
    struct client client;
    const json_t *kept = json_map_at(data, "client"), *issued;
    if (!is_bound(config, data) && kept == NULL)
        return OK;
    int rc = is_bound(config, data) ? client_open(req, &client)
                                    : client_reopen(req, json_str(kept, "shown", ""), json_int(kept, "at", 0), &client);
    if (rc != OK)
        return rc;
    if (strcmp(key_hash(req, client.own), json_str(data, "key", "")) != 0)
        rc = fail(req, ERR_INVALID, "client identity during renewal not matching client identity used during login");
    if (rc == OK)
        rc = fit_entry(req, &client, entry, &fit);
    if (rc == OK && fit == FIT_GOOD)
        rc = check_own_revocations(req, &client, &issued);
    client_close(&client);
    if (rc == OK && fit != FIT_GOOD)
        return fail(req, ERR_INVALID, "invalid certificate or no client certificate supplied");
    return rc;
}

static int check_policies(struct request *req, const json_t *data, const json_t *entry)
{
    return token_params_check_renewal(req, token_params_policies(entry), json_object_get(data, "policies"));
}

/* The server itself asks, so there is no client to show its key. That can end in a refusal, or else in ERR_BUSY. */
static int check_without_client(struct request *req, const json_t *data, const json_t *entry, const json_t *metadata)
{
    bool is_revoked;
    const struct cert_id id = {json_str(data, "issuer", ""), json_str(metadata, "serial_number", "unknown")};
    int rc = cert_crl_check_ids(req, &id, 1, &is_revoked);
    if (rc == OK)
        rc = is_revoked ? fail(req, ERR_INVALID, "the certificate is revoked") : check_policies(req, data, entry);
    return rc == OK ? ERR_BUSY : rc;
}

int cert_renew(struct request *req, const json_t *data, struct renew_terms *renewal)
{
    const char *name = json_str(data, "name", "");
    json_t *config, *entry;
    int rc = record_settings(req, &cert_config_record, &config);
    if (rc == OK)
        rc = cert_entry_load(req, name, &entry);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "the entry %.128s, with which this token was issued, no longer exists", name);
    if (rc == OK && req->header_values == NULL && is_bound(config, data))
        return check_without_client(req, data, entry, renewal->metadata);
    if (rc == OK)
        rc = check_again(req, config, data, entry);
    if (rc == OK)
        rc = check_policies(req, data, entry);
    if (rc == OK)
        token_params_limits(entry, renewal);
    return rc;
}
