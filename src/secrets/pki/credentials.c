/* SPDX-License-Identifier: Apache-2.0 */
/* credentials.c — lets the core find stored certificates and their creators: see credential_store.h. */
#include "core/engine/credential_store.h"
#include "secrets/pki/acme/acme.h"

static int describe_stored(struct request *req, const char *serial, const json_t *record, struct stored_credential *ret)
{
    json_t *revoked;
    int rc = revoked_load(req, serial, &revoked);
    if (rc != ERR_NOTFOUND)
        return rc == OK ? ERR_NOTFOUND : rc;
    X509 *certificate = key_decode_certificate(json_str(record, "der", ""));
    if (certificate == NULL)
        return fail(req, ERR_CORRUPT, "the certificate %s is damaged", serial);
    const char *common_name = x509_name_part(&req->arena, X509_get_subject_name(certificate), NID_commonName);
    *ret = (struct stored_credential){.issued_s = time_s(X509_get0_notBefore(certificate)),
                                      .expires_s = time_s(X509_get0_notAfter(certificate)),
                                      .revoke_path = "revoke",
                                      .label = common_name};
    X509_free(certificate);
    return ret->expires_s > request_clock_s(req) ? OK : ERR_NOTFOUND;
}

/* Compares keys, not whole certificates: a holder can alter an ECDSA signature so that it still verifies. */
static bool has_same_key(const json_t *record, const X509 *certificate)
{
    X509 *stored = key_decode_certificate(json_str(record, "der", ""));
    bool is_same =
        stored != NULL && ASN1_STRING_cmp(X509_get0_pubkey_bitstr(stored), X509_get0_pubkey_bitstr(certificate)) == 0;
    X509_free(stored);
    return is_same;
}

static int find_certificate(struct request *req, const X509 *certificate, json_t **ret_record, bool *ret_is_revoked)
{
    json_t *serial = serial_text(X509_get0_serialNumber(certificate)), *record, *revoked;
    request_own(req, serial);
    int rc = certificate_load(req, json_string_value(serial), &record);
    if (rc != OK || !has_same_key(record, certificate))
        return rc == OK ? ERR_NOTFOUND : rc;
    rc = revoked_load(req, json_string_value(serial), &revoked);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    *ret_record = record;
    *ret_is_revoked = rc == OK;
    return OK;
}

const struct credential_store pki_credential_store = {
    .type = "certificate",
    .dir = "certs/",
    .id_field = "serial_number",
    .describe = describe_stored,
    .revoke = certificate_revoke,
    .find_certificate = find_certificate,
    .revoke_warnings = pki_certificate_warnings,
    .unmount_warnings = pki_unmount_warnings,
    .next = &acme_account_store,
};
