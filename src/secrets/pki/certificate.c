/* SPDX-License-Identifier: Apache-2.0 */
/* certificate.c — an order as a certificate, or as a request for one: its subject, its times, its signature. */
#include <openssl/err.h>
#include <string.h>

#include "base/secret.h"
#include "core/engine/warning_header.h"
#include "crypto/x509_lint.h"
#include "secrets/pki/extensions.h"
#include "secrets/pki/pki_private.h"

#define SERIAL_SIZE 20 /* bytes: the most that there may be (RFC 5280, 4.1.2.2) */

/* ---- Signing ---- */

/* own_key signs if the order has no CA. */
static struct signer signer_of(const struct order *order, EVP_PKEY *own_key)
{
    return (struct signer){.key = order->ca != NULL ? order->ca->key : own_key,
                           .external_ref = order->ca != NULL ? order->ca->external_ref : order->external_ref,
                           .purpose = PURPOSE_CERTIFICATE,
                           .bits = json_int(order->role, "signature_bits", 0),
                           .is_pss = json_flag(order->role, "use_pss", false)};
}

const char *signature_name(struct request *req, X509 *certificate)
{
    int digest = NID_undef, key = NID_undef;
    (void)X509_get_signature_info(certificate, &digest, &key, NULL, NULL);
    const char *hash = digest == NID_sha512 ? "SHA512" : digest == NID_sha384 ? "SHA384" : "SHA256";
    return key == NID_ED25519 ? "Ed25519"
           : key == NID_X9_62_id_ecPublicKey
               ? arena_join(&req->arena, "ECDSAWith", hash, NULL)
               : arena_join(&req->arena, hash, key == NID_rsassaPss ? "WithRSAPSS" : "WithRSA", NULL);
}

/* ---- The subject ---- */

/* There are no limits to their lengths here: hosts have names of over 64 letters. */
static bool add_part(X509_NAME *name, int nid, const char *text, bool is_first)
{
    const unsigned char *bytes = (const unsigned char *)text;
    int type = ASN1_PRINTABLE_type(bytes, -1) == V_ASN1_PRINTABLESTRING ? V_ASN1_PRINTABLESTRING : V_ASN1_UTF8STRING;
    return text[0] == '\0' || X509_NAME_add_entry_by_NID(name, nid, type, bytes, -1, -1, is_first ? 0 : -1) == 1;
}

/* is_one: several values are one RDN, which is a set. */
static bool add_parts(X509_NAME *name, int nid, const json_t *texts, bool is_one)
{
    json_t *added = json_object();
    bool is_added = true;
    for (size_t i = 0; is_added && i < json_array_size(texts); i++) {
        const char *text = json_string_value(json_array_get(texts, i));
        if (text[0] == '\0' || json_object_get(added, text) != NULL)
            continue;
        is_added = add_part(name, nid, text, json_object_size(added) == 0 || !is_one);
        json_object_set_new(added, text, json_true());
    }
    json_decref(added);
    return is_added;
}

static bool put_subject(const struct order *order, X509_NAME *name)
{
    static const struct {
        const char *field;
        int nid;
    } parts[] = {{"country", NID_countryName},      {"province", NID_stateOrProvinceName},
                 {"locality", NID_localityName},    {"street_address", NID_streetAddress},
                 {"postal_code", NID_postalCode},   {"organization", NID_organizationName},
                 {"ou", NID_organizationalUnitName}};
    static const size_t legacy[] = {0, 5, 6, 2, 1, 3, 4}; /* C, O, OU, L, ST, street, postalCode */
    bool is_legacy = strcmp(json_str(order->role, "subject_order", ""), "legacy") == 0, is_put = true;
    for (size_t i = 0; is_put && i < sizeof parts / sizeof parts[0]; i++) {
        size_t at = is_legacy ? legacy[i] : i;
        is_put = add_parts(name, parts[at].nid, json_list_at(order->role, parts[at].field), true);
    }
    return is_put && add_part(name, NID_commonName, order->common_name, true) &&
           add_part(name, NID_serialNumber, order->serial_number, true) &&
           add_parts(name, NID_userId, order->user_ids, false);
}

/* ---- Certificates ---- */

static bool put_serial(X509 *certificate)
{
    unsigned char bytes[SERIAL_SIZE];
    random_bytes(bytes, sizeof bytes);
    bytes[0] &= 0x7f; /* positive */
    BIGNUM *number = BN_bin2bn(bytes, sizeof bytes, NULL);
    bool is_put = number != NULL && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != NULL;
    BN_free(number);
    return is_put;
}

static bool put_times(const struct order *order, X509 *certificate)
{
    return ASN1_TIME_set(X509_getm_notBefore(certificate), order->not_before_s) != NULL &&
           ASN1_TIME_set(X509_getm_notAfter(certificate), order->not_after_s) != NULL;
}

static bool fill(const struct order *order, EVP_PKEY *key, X509 *certificate)
{
    X509_NAME *subject = X509_get_subject_name(certificate);
    bool is_named = order->copies_csr ? X509_set_subject_name(certificate, X509_REQ_get_subject_name(order->csr)) == 1
                                      : put_subject(order, subject);
    const X509 *issuer = order->ca != NULL ? order->ca->certificate : certificate;
    return is_named && X509_set_version(certificate, X509_VERSION_3) == 1 && put_serial(certificate) &&
           put_times(order, certificate) && key_der_set_public(certificate, key) &&
           X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1;
}

static int failed(struct request *req, const char *what)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    int rc = fail(req, ERR_INTERNAL, "%s: %s", what, reason != NULL ? reason : "OpenSSL gives no reason");
    ERR_clear_error();
    return rc;
}

static int refuse_malformed(struct request *req, const struct err *why)
{
    ERR_clear_error();
    return fail(req, ERR_INVALID, "common verifiers could not parse the certificate: %s", err_text(why));
}

/* A role is checked when it is written. One that was stored without that check goes on issuing, with a warning. */
static int lint(struct request *req, const X509 *certificate, bool is_by_role)
{
    struct err why = {0};
    if (x509_lint_certificate(certificate, &why) == OK)
        return OK;
    if (!is_by_role || x509_lint_certificate_except_usages(certificate, &why) != OK)
        return refuse_malformed(req, &why);
    reply_warn(req, "some verifiers cannot parse the certificates of this role: %s", err_text(&why));
    return OK;
}

/*
 * Without a subject, the alternative names must be there, and be critical (RFC 5280, 4.2.1.6). A CSR without any name
 * is still signed verbatim, because programs use such a certificate just to carry a key, such as that of transit.
 */
static int check_names(struct request *req, X509 *certificate, bool is_by_role)
{
    if (X509_NAME_entry_count(X509_get_subject_name(certificate)) > 0)
        return OK;
    int at = X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1);
    if (at >= 0)
        X509_EXTENSION_set_critical(X509_get_ext(certificate, at), 1);
    else if (is_by_role)
        return fail(req, ERR_INVALID, "the certificate would have no name: give a common_name or an alternative name");
    else
        reply_warn_in_header(req, "the certificate has neither a subject nor an alternative name: Java refuses it");
    return OK;
}

static int check_and_sign(struct request *req, X509 *certificate, bool is_by_role, const struct signer *signer)
{
    for (int i = 0; i < X509_get_ext_count(certificate); i++) { /* one that was copied may have this flag in BER */
        X509_EXTENSION *extension = X509_get_ext(certificate, i);
        X509_EXTENSION_set_critical(extension, X509_EXTENSION_get_critical(extension));
    }
    int rc = lint(req, certificate, is_by_role);
    if (rc == OK)
        rc = check_names(req, certificate, is_by_role);
    if (rc != OK)
        return rc;
    rc = sign_certificate(req, signer, certificate);
    return rc == ERR_INTERNAL ? failed(req, "unable to sign certificate") : rc;
}

int certificate_make(struct request *req, struct order *order, EVP_PKEY *key, X509 **ret_certificate)
{
    struct signer signer = signer_of(order, key);
    int rc = signer_prepare(req, &signer);
    json_t *urls;
    if (rc == OK)
        rc = order_take_validity(req, order);
    if (rc == OK)
        rc = issuer_urls(req, order->ca != NULL ? order->ca->issuer : NULL, &urls);
    if (rc != OK)
        return rc;
    ERR_clear_error();
    X509 *certificate = X509_new();
    if (certificate == NULL || !fill(order, key, certificate) || !extensions_put(req, order, urls, certificate))
        rc = failed(req, "unable to create certificate");
    else
        rc = check_and_sign(req, certificate, !order->is_ca && !order->copies_csr, &signer);
    if (rc == OK && order->ca != NULL)
        rc = chain_check(req, order, certificate);
    if (rc == OK && !order->is_ca) {
        *ret_certificate = certificate;
        return OK;
    }
    /* Anew out of its bytes: OpenSSL remembers what it saw of the extensions before all were there. */
    *ret_certificate = rc == OK ? X509_dup(certificate) : NULL;
    X509_free(certificate);
    return rc == OK && *ret_certificate == NULL ? failed(req, "unable to read the created certificate") : rc;
}

int certificate_request(struct request *req, const struct order *order, EVP_PKEY *key, X509_REQ **ret_csr)
{
    struct signer signer = signer_of(order, key);
    int rc = signer_prepare(req, &signer);
    if (rc != OK)
        return rc;
    struct err why = {0};
    X509_REQ *csr = X509_REQ_new();
    ERR_clear_error();
    if (csr == NULL || X509_REQ_set_version(csr, X509_REQ_VERSION_1) != 1 ||
        !put_subject(order, X509_REQ_get_subject_name(csr)) || X509_REQ_set_pubkey(csr, key) != 1 ||
        !extensions_put_in_csr(order, field_bool(req, "add_basic_constraints", false), csr) ||
        (rc = sign_csr(req, &signer, csr)) == ERR_INTERNAL)
        rc = failed(req, "unable to create certificate request");
    else if (rc == OK && x509_lint_csr(csr, &why) != OK)
        rc = refuse_malformed(req, &why);
    if (rc == OK)
        *ret_csr = csr;
    else
        X509_REQ_free(csr);
    return rc;
}

int certificate_sign_again(struct request *req, const struct ca *ca, X509 *certificate)
{
    json_t *urls;
    struct signer signer = {.key = ca->key, .external_ref = ca->external_ref, .purpose = PURPOSE_CERTIFICATE};
    int rc = signer_prepare(req, &signer);
    if (rc == OK)
        rc = issuer_urls(req, ca->issuer, &urls);
    if (rc != OK)
        return rc;
    if (X509_set_issuer_name(certificate, X509_get_subject_name(ca->certificate)) != 1 ||
        !extensions_put_issuer(ca, urls, certificate))
        return failed(req, "error signing self-issued certificate");
    return check_and_sign(req, certificate, false, &signer);
}
