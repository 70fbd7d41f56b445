/* SPDX-License-Identifier: Apache-2.0 */
/* ocsp.c — whether one certificate is good, asked by whoever checks it (RFC 6960). */
#include <openssl/err.h>
#include <openssl/ocsp.h>
#include <string.h>

#include "secrets/pki/pki_private.h"

#define REQUEST_MAX 2048 /* bytes of base64 */
#define MEDIA_TYPE  "application/ocsp-response"

/* ---- Who answers: the issuer that the first question names ---- */

static bool is_named(OCSP_CERTID *id, X509 *certificate)
{
    ASN1_OBJECT *digest;
    OCSP_id_get0_info(NULL, &digest, NULL, NULL, id);
    const EVP_MD *md = EVP_get_digestbyobj(digest);
    OCSP_CERTID *own = md != NULL
                           ? OCSP_cert_id_new(md, X509_get_subject_name(certificate),
                                              X509_get0_pubkey_bitstr(certificate), X509_get_serialNumber(certificate))
                           : NULL;
    bool is_same = own != NULL && OCSP_id_issuer_cmp(own, id) == 0;
    OCSP_CERTID_free(own);
    return is_same;
}

/* ERR_DENIED: nobody here may answer. */
static int find_issuer(struct request *req, OCSP_CERTID *id, struct ca *ret_ca)
{
    json_t *issuers, *issuer;
    size_t i;
    int rc = item_all(req, &shared_issuer_items, &issuers);
    if (rc != OK)
        return rc;
    json_array_foreach(issuers, i, issuer)
    {
        X509 *certificate = issuer_certificate(req, issuer);
        bool is_its_own = certificate != NULL && is_named(id, certificate);
        X509_free(certificate);
        if (is_its_own && ca_open_item(req, issuer, USAGE_OCSP, ret_ca) == OK)
            return OK;
    }
    return ERR_DENIED;
}

/* ---- What is answered ---- */

static int add_status(struct request *req, const struct ca *ca, const json_t *config, OCSP_CERTID *id,
                      OCSP_BASICRESP *basic)
{
    ASN1_INTEGER *number;
    json_t *record = NULL;
    int64_t now_s = request_clock_s(req), good_s = config_seconds(config, "ocsp_expiry");
    OCSP_id_get0_info(NULL, NULL, NULL, &number, id);
    json_t *serial = serial_text(number);
    request_own(req, serial);
    int rc = revoked_load(req, json_string_value(serial), &record);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    bool is_revoked = rc == OK && strcmp(json_str(record, "authority", ""), json_str(ca->issuer, "authority", "")) == 0;
    int status = !is_named(id, ca->certificate) ? V_OCSP_CERTSTATUS_UNKNOWN
                 : is_revoked                   ? V_OCSP_CERTSTATUS_REVOKED
                                                : V_OCSP_CERTSTATUS_GOOD;
    ASN1_TIME *revoked = ASN1_GENERALIZEDTIME_set(NULL, json_int(record, "time_ns", 0) / 1000000000);
    ASN1_TIME *now = ASN1_GENERALIZEDTIME_set(NULL, now_s);
    ASN1_TIME *next = good_s > 0 ? ASN1_GENERALIZEDTIME_set(NULL, now_s + good_s) : NULL;
    int reason = (int)json_int(record, "reason", CRL_REASON_UNSPECIFIED);
    if (reason == CRL_REASON_UNSPECIFIED)
        reason = OCSP_REVOKED_STATUS_NOSTATUS; /* omitted, as on the CRL */
    bool is_added = OCSP_basic_add1_status(basic, id, status, reason, revoked, now, next) != NULL;
    ASN1_TIME_free(revoked);
    ASN1_TIME_free(now);
    ASN1_TIME_free(next);
    return is_added ? OK : ERR_INTERNAL;
}

static int add_statuses(struct request *req, const struct ca *ca, const json_t *config, OCSP_REQUEST *asked,
                        OCSP_BASICRESP *basic)
{
    int rc = OK;
    for (int i = 0; rc == OK && i < OCSP_request_onereq_count(asked); i++)
        rc = add_status(req, ca, config, OCSP_onereq_get0_id(OCSP_request_onereq_get0(asked, i)), basic);
    return rc;
}

static int fill(struct request *req, const struct ca *ca, const json_t *config, OCSP_REQUEST *asked,
                OCSP_BASICRESP **basic)
{
    struct signer signer = revocation_signer(ca, PURPOSE_OTHER_STATUS);
    int rc = ca->external_ref == NULL ? signer_prepare(req, &signer) : OK;
    if (rc == OK)
        rc = add_statuses(req, ca, config, asked, *basic);
    if (rc != OK)
        return rc;
    if (ca->external_ref != NULL)
        return ocsp_sign_external(req, ca, config_seconds(config, "ocsp_expiry"), basic);
    (void)OCSP_copy_nonce(*basic, asked);
    return sign_ocsp(req, &signer, ca->certificate, *basic);
}

/* ret_basic: NULL unless the status is that it was successful. Other codes: of the store. */
static int work_out(struct request *req, OCSP_REQUEST *asked, int *ret_status, OCSP_BASICRESP **ret_basic)
{
    struct ca ca = {0};
    json_t *config;
    int rc = crl_config(req, &config);
    if (rc == OK && (asked == NULL || OCSP_request_onereq_count(asked) == 0)) {
        *ret_status = OCSP_RESPONSE_STATUS_MALFORMEDREQUEST;
        return OK;
    }
    if (rc == OK)
        rc = json_flag(config, "ocsp_disable", false)
                 ? ERR_DENIED
                 : find_issuer(req, OCSP_onereq_get0_id(OCSP_request_onereq_get0(asked, 0)), &ca);
    if (rc == OK) {
        *ret_basic = OCSP_BASICRESP_new();
        rc = fill(req, &ca, config, asked, ret_basic);
    }
    bool is_later = signer_is_unavailable(ca.external_ref, rc);
    ca_close(&ca);
    *ret_status = rc == OK           ? OCSP_RESPONSE_STATUS_SUCCESSFUL
                  : is_later         ? OCSP_RESPONSE_STATUS_TRYLATER
                  : rc == ERR_DENIED ? OCSP_RESPONSE_STATUS_UNAUTHORIZED
                                     : OCSP_RESPONSE_STATUS_INTERNALERROR;
    return is_later || rc == ERR_DENIED || rc == ERR_INTERNAL ? OK : rc;
}

static int reply_response(struct request *req, int status, OCSP_BASICRESP *basic)
{
    OCSP_RESPONSE *response = OCSP_response_create(status, status == OCSP_RESPONSE_STATUS_SUCCESSFUL ? basic : NULL);
    unsigned char *der = NULL;
    struct buf bytes = BUF_INIT;
    int len = response != NULL ? i2d_OCSP_RESPONSE(response, &der) : 0;
    buf_put(&bytes, der, len > 0 ? (size_t)len : 0);
    OPENSSL_free(der);
    OCSP_RESPONSE_free(response);
    req->err = (struct err){0}; /* the response says it in its own way */
    int rc = reply_bytes(req, MEDIA_TYPE, &bytes);
    buf_close(&bytes);
    return rc;
}

/* In the path a slash may have been written as in the alphabet for names: see api/gateway/path.c. */
static const char *question_of(struct request *req)
{
    char *text = arena_strdup(&req->arena, field_str(req, "request", ""));
    for (char *at = text; (at = strchr(at, '_')) != NULL;)
        *at = '/';
    return text;
}

int pki_ocsp(struct request *req)
{
    const char *text = question_of(req);
    struct buf der = BUF_INIT;
    OCSP_REQUEST *asked = NULL;
    OCSP_BASICRESP *basic = NULL;
    int status = 0;
    if (strlen(text) <= REQUEST_MAX && text_bytes(text, &der)) {
        const unsigned char *at = der.data;
        asked = d2i_OCSP_REQUEST(NULL, &at, (long)der.len);
    }
    int rc = work_out(req, asked, &status, &basic);
    if (rc == OK)
        rc = reply_response(req, status, basic);
    OCSP_BASICRESP_free(basic);
    OCSP_REQUEST_free(asked);
    buf_close(&der);
    ERR_clear_error();
    return rc;
}
