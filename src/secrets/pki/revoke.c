/* SPDX-License-Identifier: Apache-2.0 */
/* revoke.c — certificates that are good no more. */
#include <string.h>

#include "base/clock.h"
#include "core/engine/revoke.h"
#include "crypto/key_parts.h"
#include "secrets/pki/pki_private.h"

int revoked_load(struct request *req, const char *serial, json_t **ret_record)
{
    int rc = mount_get(req, arena_join(&req->arena, "revoked/", serial, NULL), ret_record);
    if (rc == OK)
        request_own(req, *ret_record);
    return rc;
}

int64_t revocation_time_ns(const struct request *req)
{
    return clock_ns_of_s(request_clock_s(req));
}

int revoked_put(struct request *req, X509 *certificate, const char *authority, int reason, int64_t time_ns)
{
    json_t *serial = serial_text(X509_get0_serialNumber(certificate));
    request_own(req, serial);
    const char *name = json_string_value(serial);
    json_t *record = json_pack("{s:I, s:s, s:I}", "time_ns", time_ns, "authority", authority, "not_after_s",
                               time_s(X509_get0_notAfter(certificate)));
    if (reason != CRL_REASON_UNSPECIFIED)
        json_object_set_new(record, "reason", json_integer(reason));
    int rc = mount_put_new(req, arena_join(&req->arena, "revoked/", name, NULL), record);
    if (rc == OK)
        rc = mount_put_new(req, arena_join(&req->arena, "unlisted/", authority, "/", name, NULL), json_true());
    return rc == OK ? mount_delete(req, arena_join(&req->arena, "deltas/", authority, NULL)) : rc;
}

/* ---- Which certificate ---- */

struct found {
    X509 *certificate;
    const char *serial, *authority; /* the request's */
    bool is_stored;
};

static int find_stored(struct request *req, const char *serial, struct found *ret)
{
    json_t *record;
    int rc = certificate_load(req, serial, &record);
    if (rc != OK)
        return rc;
    *ret = (struct found){key_decode_certificate(json_str(record, "der", "")), certificate_serial(req, serial),
                          json_str(record, "authority", ""), true};
    return ret->certificate != NULL ? OK : fail(req, ERR_CORRUPT, "the certificate %s is damaged", serial);
}

/* One that was not stored is known by who has signed it. */
static int find_given(struct request *req, struct found *ret)
{
    X509 *given = certificate_of_pem(field_str(req, "certificate", ""));
    if (given == NULL)
        return fail(req, ERR_INVALID, "certificate contains no PEM data");
    json_t *serial = serial_text(X509_get0_serialNumber(given));
    request_own(req, serial);
    int rc = find_stored(req, json_string_value(serial), ret);
    if (rc == OK && X509_cmp(ret->certificate, given) != 0)
        rc = fail(req, ERR_INVALID,
                  "certificate with same serial but unequal value already present in this cluster's "
                  "storage; refusing to revoke");
    if (rc != ERR_NOTFOUND) {
        X509_free(given);
        return rc;
    }
    *ret = (struct found){.certificate = given, .serial = json_string_value(serial)};
    rc = issuer_of(req, given, &ret->authority);
    if (rc == OK && ret->authority[0] == '\0')
        rc = fail(req, ERR_INVALID,
                  "unable to verify signature on presented cert from any present issuer in this mount");
    return rc;
}

static int find(struct request *req, struct found *ret)
{
    const char *serial = field_str(req, "serial_number", "");
    *ret = (struct found){0};
    if (!field_given(req, "serial_number") && !field_given(req, "certificate"))
        return fail(req, ERR_INVALID, "The serial number or certificate to revoke must be provided.");
    if (field_given(req, "serial_number") && field_given(req, "certificate"))
        return fail(req, ERR_INVALID, "Must provide either the certificate or the serial to revoke; not both.");
    if (field_given(req, "certificate"))
        return find_given(req, ret);
    int rc = find_stored(req, serial, ret);
    return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "certificate with serial %.128s not found.", serial) : rc;
}

/* ---- Who may ---- */

/* Whoever has the private key of a certificate may end it. */
static int check_key(struct request *req, const X509 *certificate)
{
    if (strcmp(req->mount_relative, "revoke-with-key") != 0)
        return OK;
    if (!field_given(req, "private_key"))
        return fail(req, ERR_INVALID, "Must have private key to revoke via the /revoke-with-key path.");
    int rc = request_takes_time(req);
    if (rc != OK)
        return rc;
    EVP_PKEY *public = X509_get0_pubkey(certificate);
    EVP_PKEY *key = key_of_pem(field_str(req, "private_key", ""));
    bool is_its_own = key != NULL && EVP_PKEY_eq(key, public) == 1 && key_signs_for(key, public);
    EVP_PKEY_free(key);
    return is_its_own ? OK : fail(req, ERR_INVALID, "provided private key does not match certificate's public key");
}

static int check_no_issuer(struct request *req, const char *serial)
{
    json_t *issuers, *issuer;
    size_t i;
    int rc = item_all(req, &issuer_items, &issuers);
    if (rc != OK)
        return rc;
    json_array_foreach(issuers, i, issuer)
        if (strcmp(json_str(issuer, "serial", ""), serial) == 0)
            return fail(req, ERR_INVALID, "adding issuer (id: %s) to its own CRL is not allowed",
                        json_str(issuer, "id", ""));
    return OK;
}

/* ---- Doing it ---- */

/* ret_time_ns: since when it is revoked; 0: it has ended by itself. */
static int revoke(struct request *req, const struct found *found, int64_t *ret_time_ns)
{
    json_t *record, *config;
    int rc = revoked_load(req, found->serial, &record);
    *ret_time_ns = rc == OK ? json_int(record, "time_ns", 0) : 0;
    if (rc != ERR_NOTFOUND)
        return rc;
    rc = crl_config(req, &config);
    if (rc == OK && !json_flag(config, "allow_expired_cert_revocation", false) &&
        time_s(X509_get0_notAfter(found->certificate)) <= request_clock_s(req))
        return OK;
    if (rc == OK && !found->is_stored)
        rc = certificate_store(req, found->certificate, found->authority);
    if (rc == OK)
        rc = revoked_put(req, found->certificate, found->authority, CRL_REASON_UNSPECIFIED, revocation_time_ns(req));
    *ret_time_ns = revocation_time_ns(req);
    return rc;
}

int pki_revoke(struct request *req)
{
    struct found found;
    int64_t time_ns = 0;
    int rc = find(req, &found);
    if (rc == OK)
        rc = check_key(req, found.certificate);
    if (rc == OK)
        rc = check_no_issuer(req, found.serial);
    if (rc == OK)
        rc = revoke(req, &found, &time_ns);
    if (rc == OK && time_ns != 0)
        rc = warn_if_unlisted(req, found.serial);
    X509_free(found.certificate);
    if (rc == OK && time_ns == 0)
        reply_warn(req, "the certificate has already expired, so it need not be revoked: nothing was changed");
    else if (rc == OK)
        reply_data(req, json_pack("{s:I, s:o, s:s}", "revocation_time", time_ns / 1000000000, "revocation_time_rfc3339",
                                  text_time(time_ns), "state", "revoked"));
    return rc;
}

/* What was not stored, or has been tidied up, cannot be found, and has ended or will. */
int certificate_revoke(struct request *req, const char *serial, const json_t *record)
{
    struct found found = {0};
    int64_t time_ns;
    (void)record;
    int rc = find_stored(req, serial, &found);
    if (rc == OK)
        rc = revoke(req, &found, &time_ns);
    X509_free(found.certificate);
    return rc == ERR_NOTFOUND ? OK : rc;
}

struct revoke_result pki_lease_revoke(struct request *req, const struct ended_lease *lease)
{
    return revoke_result_of(certificate_revoke(req, json_str(lease->data, "serial_number", ""), NULL));
}
