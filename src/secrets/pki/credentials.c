/* SPDX-License-Identifier: Apache-2.0 */
/* credentials.c — lets the core find stored certificates and their creators: see credential_store.h. */
#include "core/engine/credential_store.h"
#include "secrets/pki/acme/acme.h"
#include "secrets/pki/certificate_summary.h"
#include "secrets/pki/client_logins.h"

/* ERR_NOTFOUND if the certificate is revoked, and verifiers can learn of that. */
static int find_revoke_error(struct request *req, const char *serial, const char **ret_error)
{
    struct revocation revocation;
    enum listing listing;
    int rc = revocation_load(req, serial, &revocation);
    if (rc != OK || (rc = listing_find(req, &revocation, &listing)) != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    const struct listing_fault *fault = listing_fault(listing);
    if (fault == NULL)
        return ERR_NOTFOUND;
    *ret_error = arena_join(&req->arena, fault->why, ". ", fault->remedy, NULL);
    return OK;
}

/* A certificate that OpenSSL cannot decode may still work elsewhere, so it is shown, and can be revoked. */
static int describe_stored(struct request *req, const char *serial, const json_t *record, struct stored_credential *ret)
{
    const struct validity validity = certificate_validity(record);
    *ret = (struct stored_credential){.issued_s = validity.not_before_s,
                                      .expires_s = validity.not_after_s,
                                      .revoke_path = "revoke",
                                      .label = "(damaged)"};
    if (validity.not_after_s != 0 && validity.not_after_s <= request_clock_s(req))
        return ERR_NOTFOUND;
    int rc = find_revoke_error(req, serial, &ret->revoke_error);
    struct certificate_summary summary;
    if (rc == OK && certificate_summarize(&req->arena, record, NULL, &summary))
        ret->label = summary.common_name;
    return rc;
}

static int revoke_stored(struct request *req, const char *serial, const json_t *record)
{
    (void)record;
    return certificate_revoke(req, serial, true);
}

static int find_revocation_time(struct request *req, const char *serial, int64_t *ret_time_ns)
{
    struct revocation revocation;
    int rc = revocation_load(req, serial, &revocation);
    if (rc == OK)
        *ret_time_ns = revocation.time_ns;
    return rc;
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
    .revoke = revoke_stored,
    .find_revocation = find_revocation_time,
    .publish = crl_publish_all,
    .find_certificate = find_certificate,
    .has_revoked = pki_has_revoked,
    .has_signed = pki_has_signed,
    .unmount_warnings = pki_unmount_warnings,
    .next = &acme_account_store,
};
