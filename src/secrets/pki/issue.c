/* SPDX-License-Identifier: Apache-2.0 */
/* issue.c — certificates for whoever a role allows them: with a key that is made here, or for the key of a CSR. */
#include <openssl/pem.h>
#include <string.h>

#include "core/engine/lease.h"
#include "crypto/pem.h"
#include "secrets/pki/pki_private.h"

/*
 * Without a role, Vault lets the body choose the issuer. Here only the path does, so that policies decide who may use
 * which. A body that names another issuer must not get the default one's signature.
 */
static int check_issuer_in_body(struct request *req)
{
    const char *wanted = field_str(req, "issuer_ref", "");
    json_t *named, *signer;
    if (wanted[0] == '\0' || strcmp(wanted, "default") == 0 || json_object_size(req->captures) > 0)
        return OK;
    int rc = item_find(req, &issuer_items, wanted, &named);
    if (rc == OK)
        rc = item_find(req, &issuer_items, "default", &signer);
    if (rc == OK && !json_equal(json_object_get(named, "id"), json_object_get(signer, "id")))
        return fail(req, ERR_INVALID, "this path signs with the default issuer: for another one, use issuer/%.128s/…",
                    wanted);
    return rc;
}

int signer_open(struct request *req, const json_t *role, struct ca *ret_ca)
{
    const char *ref = json_str(req->captures, "issuer_ref", json_str(role, "issuer_ref", "default"));
    int rc = check_issuer_in_body(req);
    if (rc != OK)
        return rc;
    rc = ca_open(req, ref, USAGE_ISSUE, ret_ca);
    return rc == ERR_INVALID || rc == ERR_MISSING
               ? err_wrap(&req->err, "could not fetch the CA certificate (was one set?)")
               : rc;
}

/* The certificate is made by the request's own writes, so its lease counts with them. */
static int grant_lease(struct request *req, const json_t *role, X509 *certificate, const json_t *data)
{
    const struct lease_terms terms = {.outlives_token = json_flag(role, "outlives_token", false)};
    int rc = lease_begin(req, &terms, json_pack("{s:O}", "serial_number", json_object_get(data, "serial_number")));
    if (rc != OK)
        return rc;
    lease_set_ttl(req, time_s(X509_get0_notAfter(certificate)) - request_clock_s(req));
    return lease_activate_at_once(req);
}

static int give(struct request *req, const struct order *order, X509 *certificate, const EVP_PKEY *key)
{
    json_t *data = json_object();
    int rc = answer_certificate(req, order, certificate, data);
    json_object_set_new(data, "not_before", json_integer(time_s(X509_get0_notBefore(certificate))));
    if (order->csr == NULL)
        answer_key(req, key, data);
    bool has_lease = json_flag(order->role, "generate_lease", false);
    if (rc == OK && has_lease)
        rc = grant_lease(req, order->role, certificate, data);
    if (rc == OK && !json_flag(order->role, "no_store", false))
        rc = certificate_store_leaf(req, certificate, json_str(data, "certificate", ""),
                                    json_str(order->ca->issuer, "authority", ""),
                                    has_lease ? lease_pending_id(req) : NULL);
    if (rc == OK)
        answer(req, data);
    else
        json_decref(data);
    return rc;
}

/* csr: NULL to make a key. */
static int issue(struct request *req, const json_t *role, X509_REQ *csr, bool copies_csr)
{
    struct ca ca;
    struct order order = {.role = role, .csr = csr, .ca = &ca, .copies_csr = copies_csr};
    EVP_PKEY *key = NULL;
    X509 *certificate = NULL;
    int rc = signer_open(req, role, &ca);
    if (rc != OK)
        return rc;
    if (csr != NULL)
        key = order.csr_key = key_der_of_csr(csr);
    rc = order_take(req, &order);
    if (rc == OK && csr == NULL)
        rc = key_generate(req, json_str(role, "key_type", ""), json_int(role, "key_bits", 0), &key);
    if (rc == OK)
        rc = certificate_make(req, &order, key, &certificate);
    if (rc == OK)
        rc = give(req, &order, certificate, key);
    X509_free(certificate);
    EVP_PKEY_free(key);
    ca_close(&ca);
    return rc;
}

/* ---- Requests ---- */

static int find_role(struct request *req, const json_t **ret_role)
{
    int rc = pki_role_load_shared(req, capture(req, "role"), ret_role);
    return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "unknown role: %s", capture(req, "role")) : rc;
}

/* A role may leave it to the caller what key is made: then it is replaced by a copy that says so. */
static int choose_key(struct request *req, const json_t **role)
{
    const char *type = field_str(req, "key_type", "");
    int64_t bits = field_int(req, "key_bits", 0), signature_bits = json_int(*role, "signature_bits", 0);
    if (strcmp(json_str(*role, "key_type", ""), "any") != 0) {
        if (type[0] != '\0' || bits != 0)
            reply_warn(req, "key_type and key_bits are as the role says, not as the request");
        return OK;
    }
    if (type[0] == '\0')
        return fail(req, ERR_INVALID,
                    "role key type \"any\" not allowed for issuing certificates without providing "
                    "key_type and/or key_bits request parameters");
    int rc = key_settle_bits(req, type, &bits, &signature_bits);
    json_t *chosen = json_copy((json_t *)*role);
    request_own(req, chosen);
    json_object_set_new(chosen, "key_type", json_string(type));
    json_object_set_new(chosen, "key_bits", json_integer(bits));
    json_object_set_new(chosen, "signature_bits", json_integer(signature_bits));
    *role = chosen;
    return rc;
}

int pki_issue(struct request *req)
{
    const json_t *role;
    int rc = find_role(req, &role);
    if (rc == OK)
        rc = choose_key(req, &role);
    return rc == OK ? issue(req, role, NULL, false) : rc;
}

static X509_REQ *csr_of_pem(const char *pem)
{
    static char no_password[] = "";
    unsigned char *der = NULL;
    long len = 0;
    BIO *bio = pem_open(pem, strlen(pem));
    bool is_found = PEM_bytes_read_bio(&der, &len, NULL, PEM_STRING_X509_REQ, bio, NULL, no_password) == 1;
    X509_REQ *csr = is_found ? key_der_read_csr(der, (size_t)len) : NULL;
    OPENSSL_free(der);
    BIO_free(bio);
    return csr;
}

int csr_take(struct request *req, X509_REQ **ret_csr)
{
    const char *pem = field_str(req, "csr", "");
    if (pem[0] == '\0')
        return fail(req, ERR_INVALID, "\"csr\" is empty");
    int rc = strlen(pem) > LONG_PEM ? request_takes_time(req) : OK;
    if (rc != OK)
        return rc;
    *ret_csr = csr_of_pem(pem);
    if (*ret_csr == NULL)
        return fail(req, ERR_INVALID,
                    strstr(pem, "-----BEGIN ") != NULL ? "certificate request could not be parsed"
                                                       : "csr contains no data");
    return OK;
}

static int sign(struct request *req, const json_t *role, bool copies_csr)
{
    X509_REQ *csr;
    int rc = csr_take(req, &csr);
    if (rc != OK)
        return rc;
    rc = issue(req, role, csr, copies_csr);
    X509_REQ_free(csr);
    return rc;
}

static void warn_of_ignored(struct request *req, const json_t *role)
{
    if (field_given(req, "common_name") && json_flag(role, "use_csr_common_name", false))
        reply_warn(req, "the common name is that of the CSR, as the role says: common_name was ignored");
    if (field_given(req, "alt_names") && json_flag(role, "use_csr_sans", false))
        reply_warn(req, "the alternative names are those of the CSR, as the role says: alt_names was ignored");
}

int pki_sign(struct request *req)
{
    const json_t *role;
    int rc = find_role(req, &role);
    if (rc == OK)
        rc = sign(req, role, false);
    if (rc == OK)
        warn_of_ignored(req, role);
    return rc;
}

/* Of a role, only how long it lets certificates live, who signs, and what is kept of them. */
static int take_terms(struct request *req, json_t *role)
{
    static const char *const terms[] = {
        "ttl",        "max_ttl",          "generate_lease",      "outlives_token",  "no_store",
        "issuer_ref", "not_before_bound", "not_before_duration", "not_after_bound", ROLE_CHOSE_PERMIT};
    const json_t *named;
    if (json_object_get(req->captures, "role") == NULL)
        return OK;
    int rc = find_role(req, &named);
    for (size_t i = 0; rc == OK && i < sizeof terms / sizeof terms[0]; i++)
        json_object_set(role, terms[i], json_object_get(named, terms[i]));
    if (rc == OK && !field_given(req, "basic_constraints_valid_for_non_ca"))
        json_object_set(role, "basic_constraints_valid_for_non_ca",
                        json_object_get(named, "basic_constraints_valid_for_non_ca"));
    return rc;
}

int pki_sign_verbatim(struct request *req)
{
    json_t *role = pki_role_of_request(req);
    int rc = take_terms(req, role);
    return rc == OK ? sign(req, role, true) : rc;
}
