/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pki_import.c — imports authorities, roles and certificates from OpenBao and Vault. Keys and issuers keep their IDs,
 * because roles may refer to them. CRLs are rebuilt, and their numbers continue from the old server's.
 */
#include <openssl/pem.h>
#include <string.h>

#include "import/import.h"
#include "base/json.h"
#include "core/engine/request.h"
#include "crypto/pem.h"
#include "import/params.h"
#include "import/version.h"
#include "secrets/pki/acme/acme.h"

/* If rc is ERR_INVALID, reports the record as lost with the request's error message, and lets the import continue. */
static int leave_out(struct import *import, const char *path, int rc)
{
    struct request *req = import_request(import);
    if (rc != ERR_INVALID)
        return rc;
    import_lose_record(import, path, arena_strdup(&req->arena, err_text(&req->err)), "Create it again here.");
    req->err = (struct err){0};
    return OK;
}

/* ---- Keys ---- */

static int keep_external_key(struct import *import, const char *id, const json_t *value, const EVP_PKEY *key)
{
    struct request *req = import_request(import);
    const char *text = json_str(value, "external_key_ref", "");
    const char *ref = arena_strndup(&req->arena, text, strcspn(text, "\n")); /* OpenBao ends it with a line feed */
    json_t *item;
    int rc = key_keep_external(req, key, ref, id, json_str(value, "name", ""), &item);
    if (rc != OK)
        return rc;
    import_count(import, "keys");
    rc = external_key_check(req, ref);
    if (rc != ERR_INVALID)
        return rc;
    import_leave_out(
        import, import_path(import, "config/key/", id),
        arena_printf(&req->arena, "Its issuers cannot sign yet: %s.", err_text(&req->err)),
        arena_printf(&req->arena, "Create the key %s in sys/external-keys, and grant it to this mount.", ref));
    req->err = (struct err){0};
    return OK;
}

static int import_external_key(struct import *import, const char *id, const json_t *value)
{
    const char *pem = json_str(value, "public_key", "");
    BIO *bio = pem_open(pem, strlen(pem));
    EVP_PKEY *key = bio != NULL ? PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL) : NULL;
    int rc = key != NULL && !EVP_PKEY_is_a(key, "ED25519")
                 ? keep_external_key(import, id, value, key)
                 : fail(import_request(import), ERR_INVALID, "an external key must be RSA or EC");
    EVP_PKEY_free(key);
    BIO_free(bio);
    return leave_out(import, import_path(import, "config/key/", id), rc);
}

static int import_key(struct import *import, const char *id, json_t *value, void *arg)
{
    const char *pem = json_str(value, "private_key", "");
    json_t *item;
    bool is_new;
    (void)arg;
    import_check_members(import, "key", value,
                         "id name private_key_type private_key public_key external_key_type external_key_ref");
    if (json_str_is(value, "private_key_type", "external-key"))
        return import_external_key(import, id, value);
    BIO *bio = pem_open(pem, strlen(pem));
    EVP_PKEY *key = bio != NULL ? PEM_read_bio_PrivateKey(bio, NULL, NULL, NULL) : NULL;
    BIO_free(bio);
    if (key == NULL) {
        import_leave_out(import, import_path(import, "config/key/", id),
                         "The key is not in the storage, but elsewhere.",
                         "Its issuers sign nothing here. Create an authority with a key of its own.");
        return OK;
    }
    int rc = key_keep(import_request(import), key, id, json_str(value, "name", ""), &item, &is_new);
    EVP_PKEY_free(key);
    if (rc == OK)
        import_count(import, "keys");
    return leave_out(import, import_path(import, "config/key/", id), rc);
}

/* ---- Issuers ---- */

static int import_issuer(struct import *import, const char *id, json_t *value, void *arg)
{
    X509 *certificate = certificate_of_pem(json_str(value, "certificate", ""));
    json_t *issuer = NULL;
    bool is_new;
    (void)arg;
    int rc = certificate != NULL
                 ? issuer_keep(import_request(import), certificate, id, json_str(value, "name", ""), &issuer, &is_new)
                 : fail(import_request(import), ERR_INVALID, "the issuer's certificate cannot be read");
    X509_free(certificate);
    if (rc == OK && import_is_vault_since(import, 1, 19)) {
        json_object_set_new(issuer, ISSUER_ENFORCES_NAMES, json_true());
        rc = item_save(import_request(import), &issuer_items, issuer);
    }
    if (rc == OK)
        import_count(import, "issuers");
    return leave_out(import, import_path(import, "config/issuer/", id), rc);
}

static json_t *usage_names(json_int_t usage)
{
    json_t *names = json_pack("[s]", "read-only");
    if (usage & 2)
        json_array_append_new(names, json_string("issuing-certificates"));
    if (usage & 4)
        json_array_append_new(names, json_string("crl-signing"));
    if (usage & 8)
        json_array_append_new(names, json_string("ocsp-signing"));
    return names;
}

/* Maps Go's x509.SignatureAlgorithm number to its name. */
static const char *signature_algorithm(json_int_t number)
{
    static const char *const names[] = {
        [4] = "SHA256WithRSA",     [5] = "SHA384WithRSA",    [6] = "SHA512WithRSA",     [10] = "ECDSAWithSHA256",
        [11] = "ECDSAWithSHA384",  [12] = "ECDSAWithSHA512", [13] = "SHA256WithRSAPSS", [14] = "SHA384WithRSAPSS",
        [15] = "SHA512WithRSAPSS", [16] = "PureEd25519",
    };
    bool is_known = number >= 0 && number < (json_int_t)(sizeof names / sizeof names[0]) && names[number] != NULL;
    return is_known ? names[number] : "";
}

static const char *not_after_behavior(struct import *import, const json_t *issuer)
{
    static const char *const names[] = {"err", "truncate", "permit"};
    json_int_t number = json_int(issuer, "not_after_behavior", 0);
    if (number >= 0 && number < (json_int_t)(sizeof names / sizeof names[0]))
        return names[number];
    import_lose_restriction(import, "issuer#leaf_not_after_behavior",
                            "An issuer has a value that Coffer lacks, such as always_enforce_err. It would get err.",
                            "Look up leaf_not_after_behavior in the old server's API documentation: err does not "
                            "refuse requests for CA certificates.");
    return names[0];
}

static json_t *issuer_params(struct import *import, const json_t *value)
{
    json_t *params = json_pack("{s:s, s:o, s:s, s:s}", "issuer_name", json_str(value, "name", ""), "usage",
                               usage_names(json_int(value, "usage", 0)), "leaf_not_after_behavior",
                               not_after_behavior(import, value), "revocation_signature_algorithm",
                               signature_algorithm(json_int(value, "revocation_signature_algorithm", 0)));
    json_t *urls = json_map_at(value, "aia_uris");
    for (size_t i = 0; url_kinds[i] != NULL; i++)
        if (json_list_at(urls, url_kinds[i]) != NULL)
            json_object_set(params, url_kinds[i], json_list_at(urls, url_kinds[i]));
    if (json_flag(urls, "enable_templating", false))
        json_object_set_new(params, "enable_aia_url_templating", json_true());
    if (json_list_at(value, "manual_chain") != NULL)
        json_object_set(params, "manual_chain", json_list_at(value, "manual_chain"));
    return params;
}

static int note_revoked_issuer(struct import *import, const char *id, const json_t *value)
{
    struct request *req = import_request(import);
    json_t *issuer;
    int64_t revoked_s = json_int(value, "revocation_time", 0);
    int rc = revoked_s != 0 ? item_load(req, &issuer_items, id, &issuer) : ERR_NOTFOUND;
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    json_object_set_new(issuer, "revoked_ns", json_integer(revoked_s * 1000000000));
    return item_save(req, &issuer_items, issuer);
}

/* Runs after all issuers are imported, because a manual chain refers to other issuers. */
static int import_issuer_settings(struct import *import, const char *id, json_t *value, void *arg)
{
    bool done;
    (void)arg;
    import_check_members(import, "issuer", value,
                         "id name key_id certificate ca_chain manual_chain serial_number not_after_behavior usage "
                         "revocation_signature_algorithm revoked revocation_time revocation_time_utc aia_uris "
                         "last_modified version");
    import_check_members(import, "issuer", json_map_at(value, "aia_uris"),
                         "issuing_certificates crl_distribution_points delta_crl_distribution_points ocsp_servers "
                         "enable_templating");
    int rc = import_write(import, import_path(import, "issuer/", id), issuer_params(import, value), NULL, &done);
    return rc == OK && done ? note_revoked_issuer(import, id, value) : rc;
}

/*
 * Imports the single CA bundle of Vault before 1.11. Later versions convert the bundle and write a migration log, but
 * do not delete it. So it is skipped if that log exists.
 */
static int import_legacy_bundle(struct import *import)
{
    json_t *bundle, *log = NULL;
    struct buf pems = BUF_INIT;
    int rc = import_get_json(import, "config/legacyMigrationBundleLog", &log);
    json_decref(log);
    if (rc != ERR_NOTFOUND || (rc = import_get_json(import, "config/ca_bundle", &bundle)) != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    buf_printf(&pems, "%s\n%s\n", json_str(bundle, "private_key", ""), json_str(bundle, "certificate", ""));
    for (size_t i = 0; i < json_array_size(json_list_at(bundle, "ca_chain")); i++) {
        const char *pem = json_string_value(json_array_get(json_list_at(bundle, "ca_chain"), i));
        buf_printf(&pems, "%s\n", pem != NULL ? pem : "");
    }
    rc = import_write(import, "config/ca", json_pack("{s:s}", "pem_bundle", buf_str(&pems)), "issuers", NULL);
    buf_close(&pems);
    json_decref(bundle);
    return rc;
}

static int import_authorities(struct import *import)
{
    int rc = import_each_json(import, "config/key/", import_key, NULL);
    if (rc == OK)
        rc = import_each_json(import, "config/issuer/", import_issuer, NULL);
    if (rc == OK)
        rc = import_each_json(import, "config/issuer/", import_issuer_settings, NULL);
    if (rc == OK)
        rc = import_copy(import, "config/keys", key_items.config);
    return rc == OK ? import_copy(import, "config/issuers", issuer_items.config) : rc;
}

/* ---- Certificates ---- */

static int import_certificate(struct import *import, const char *serial, const struct buf *der, void *arg)
{
    struct request *req = import_request(import);
    const unsigned char *at = der->data;
    const char *authority = "";
    X509 *certificate = d2i_X509(NULL, &at, (long)der->len);
    (void)arg;
    int rc = certificate != NULL ? issuer_of(req, certificate, &authority)
                                 : fail(req, ERR_INVALID, "the certificate cannot be read");
    if (rc == OK)
        rc = certificate_store(req, certificate, authority);
    X509_free(certificate);
    if (rc == OK)
        import_count(import, "certificates");
    return leave_out(import, import_path(import, "certs/", serial), rc);
}

/* If a certificate's issuer was deleted, uses the default issuer's CRL, as Vault and OpenBao do. */
static int list_authority_of(struct request *req, X509 *certificate, const char **ret_authority)
{
    json_t *issuer;
    int rc = issuer_of(req, certificate, ret_authority);
    if (rc != OK || **ret_authority != '\0')
        return rc;
    rc = item_find(req, &issuer_items, "default", &issuer);
    if (rc == OK)
        *ret_authority = json_str(issuer, "authority", "");
    return rc;
}

static int import_revoked(struct import *import, const char *serial, json_t *value, void *arg)
{
    struct request *req = import_request(import);
    struct buf der = BUF_INIT;
    const char *authority = "";
    X509 *certificate = NULL;
    (void)arg;
    import_check_members(import, "revoked", value, "certificate_bytes revocation_time revocation_time_utc issuer_id");
    if (text_bytes(json_str(value, "certificate_bytes", ""), &der)) {
        const unsigned char *at = der.data;
        certificate = d2i_X509(NULL, &at, (long)der.len);
    }
    int rc = certificate != NULL ? list_authority_of(req, certificate, &authority)
                                 : fail(req, ERR_INVALID, "the revoked certificate cannot be read");
    if (rc == OK)
        rc = revoked_put(req, certificate, authority, CRL_REASON_UNSPECIFIED,
                         json_int(value, "revocation_time", 0) * 1000000000);
    X509_free(certificate);
    buf_close(&der);
    if (rc == OK)
        import_count(import, "revocations");
    return leave_out(import, import_path(import, "revoked/", serial), rc);
}

/* Continues the CRL numbers, because a client that has the last CRL rejects any with a lower number. */
static int import_list_numbers(struct import *import)
{
    struct request *req = import_request(import);
    json_t *config, *list, *issuer;
    const char *id;
    int rc = import_get_json(import, "crls/config", &config);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    json_object_foreach(json_map_at(config, "issuer_id_crl_map"), id, list) {
        int64_t number = json_int(json_map_at(config, "crl_number_map"), json_string_value(list), 0);
        if (rc == OK && item_load(req, &issuer_items, id, &issuer) == OK)
            rc = import_put(import, import_path(import, "lists/", json_str(issuer, "authority", "")),
                            json_pack("{s:I}", "number", number));
    }
    json_decref(config);
    return rc;
}

/* ---- Roles and settings ---- */

static const struct import_param role_params[] = {
    {"allowed_domains_list", "allowed_domains", IMPORT_AS_IS},
    {"ou_list", "ou", IMPORT_AS_IS},
    {"organization_list", "organization", IMPORT_AS_IS},
    {"key_usage_list", "key_usage", IMPORT_AS_IS},
    {"extended_key_usage_list", "ext_key_usage", IMPORT_AS_IS},
    {"issuer", "issuer_ref", IMPORT_IF_SET},
    {"ttl", NULL, IMPORT_AS_IS}, /* a legacy field; ttl_duration and max_ttl_duration replace ttl and max_ttl */
    {"max_ttl", NULL, IMPORT_AS_IS},
    {"ttl_duration", "ttl", IMPORT_SECONDS},
    {"max_ttl_duration", "max_ttl", IMPORT_SECONDS},
    {"not_before_duration", "not_before_duration", IMPORT_SECONDS_OR_ZERO},
    {"allowed_ip_sans_cidr", "allowed_ip_sans_cidr", IMPORT_NETWORKS},
    {"not_before", "not_before", IMPORT_IF_SET},
    {"not_after", "not_after", IMPORT_IF_SET},
    {"not_after_bound", "permit", IMPORT_DROP_DEFAULT}, /* the source stores it unasked */
    {"serial_number_source", "json-csr", IMPORT_DROP_DEFAULT},
    {"no_store_metadata", NULL, IMPORT_AS_IS}, /* Coffer never stores certificate metadata */
    {0},
};
static const struct import_param acme_params[] = {
    {"allowed_issuers=", "allowed_issuers", IMPORT_IF_SET}, /* the source's key includes the "=" */
    {"eab_policy_name", "eab_policy", IMPORT_IF_SET},
    {"max_ttl", "max_ttl", IMPORT_SECONDS},
    {0},
};
static const struct import_param tidy_params[] = {
    {"interval_duration", "interval_duration", IMPORT_SECONDS},
    {"safety_buffer", "safety_buffer", IMPORT_SECONDS},
    {"revoked_safety_buffer", "revoked_safety_buffer", IMPORT_SECONDS},
    {"issuer_safety_buffer", "issuer_safety_buffer", IMPORT_SECONDS},
    {"acme_account_safety_buffer", "acme_account_safety_buffer", IMPORT_SECONDS},
    {"revocation_queue_safety_buffer", "revocation_queue_safety_buffer", IMPORT_SECONDS},
    {"min_startup_backoff_duration", "min_startup_backoff_duration", IMPORT_SECONDS},
    {"max_startup_backoff_duration", "max_startup_backoff_duration", IMPORT_SECONDS},
    {"pause_duration", "pause_duration", IMPORT_DURATION_TEXT},
    {0},
};
static const struct import_param crl_params[] = {{"version", NULL, IMPORT_AS_IS}, {0}};

/* Ordered so that each record is imported after those that it refers to. */
static const struct import_records records[] = {
    {"config/cluster", "config/cluster", NULL, NULL},
    {"urls", "config/urls", NULL, NULL},
    {"config/crl", "config/crl", crl_params, NULL},
    {"role/", "roles/", role_params, "roles"},
    {"config/acme", "config/acme", acme_params, NULL},
    {"config/auto-tidy", "config/auto-tidy", tidy_params, NULL},
    {0},
};

static json_t *import_lease(const json_t *internal_data, const char **ret_place)
{
    (void)ret_place;
    return json_pack("{s:s}", "serial_number", json_str(internal_data, "serial_number", ""));
}

static int import_all(struct import *import)
{
    int rc = import_authorities(import);
    if (rc == OK)
        rc = import_legacy_bundle(import);
    if (rc == OK)
        rc = import_records(import, records);
    if (rc == OK)
        rc = import_each(import, "certs/", import_certificate, NULL);
    if (rc == OK)
        rc = import_list_numbers(import);
    if (rc == OK)
        rc = import_each_json(import, "revoked/", import_revoked, NULL);
    if (rc == OK)
        rc = acme_import(import);
    import_drop(import, "crl"); /* the prefix also covers crls/ */
    import_drop(import, "delta-wal/");
    import_drop(import, "unified-crls/");
    import_drop(import, "config/auto-tidy-last-run");
    import_drop(import, "ca");
    import_drop(import, "config/ca_bundle");
    return rc;
}

static const char *const restrictions[] = {"revoked/", "issuer/", NULL};

const struct importer pki_importer = {.records = import_all, .lease = import_lease, .restrictions = restrictions};
