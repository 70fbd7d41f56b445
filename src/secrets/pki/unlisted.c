/* SPDX-License-Identifier: Apache-2.0 */
/* unlisted.c — warns that a revoked certificate may still be accepted, because no CRL says that it is revoked. */
#include <sys/param.h>

#include "core/engine/external_key.h"
#include "core/engine/lease.h"
#include "core/engine/revoke.h"
#include "core/engine/warning_header.h"
#include "secrets/pki/pki_private.h"

static int can_sign_crl(struct request *req, const json_t *issuer, bool *ret_can)
{
    json_t *key = NULL;
    X509 *certificate = issuer_may(issuer, USAGE_CRL) ? issuer_certificate(req, issuer) : NULL;
    int rc = certificate != NULL ? key_of_certificate(req, certificate, &key) : OK;
    X509_free(certificate);
    const char *ref = key != NULL ? key_external_ref(key) : NULL;
    *ret_can = key != NULL && (ref == NULL || external_key_seems_usable(req, ref));
    return rc;
}

static int find_crl_signer(struct request *req, const char *authority, bool *ret_exists)
{
    json_t *issuers = NULL;
    int rc = item_all(req, &shared_issuer_items, &issuers);
    *ret_exists = false;
    for (size_t i = 0; rc == OK && !*ret_exists && i < json_array_size(issuers); i++)
        if (json_str_is(json_array_get(issuers, i), "authority", authority))
            rc = can_sign_crl(req, json_array_get(issuers, i), ret_exists);
    return rc;
}

/* ---- Revoking a certificate ---- */

/* Merged warnings must be identical, so this names the mount and not the certificate. */
static void warn(struct request *req, const char *reason, int64_t until_s)
{
    lease_warn(req, until_s, "%s, so revoked certificates of %s may be accepted", reason,
               request_whole_path(req, req->mount->path));
}

/* With delta CRLs, the stored full CRL is served until it is due: within `expiry` of the revocation. */
static int warn_of_delta(struct request *req, const json_t *config, const json_t *record, const char *serial)
{
    const char *authority = json_str(record, "authority", "");
    json_t *revoked = NULL;
    int rc = revoked_load(req, serial, &revoked);
    if (rc == OK)
        rc = mount_has(req, arena_join(&req->arena, "unlisted/", authority, "/", serial, NULL));
    else if (rc == ERR_NOTFOUND)
        rc = OK;
    if (rc == OK)
        rc = mount_has(req, arena_join(&req->arena, "lists/", authority, NULL));
    int64_t revoked_s = json_int(revoked, "time_ns", revocation_time_ns(req)) / 1000000000;
    int64_t until_s = MIN(certificate_end_s(record), revoked_s + config_seconds(config, "expiry"));
    if (rc == OK && until_s > request_clock_s(req))
        warn(req, "only the delta CRL lists new revocations", until_s);
    return rc == ERR_NOTFOUND ? OK : rc;
}

int warn_if_unlisted(struct request *req, const char *serial)
{
    json_t *record, *config;
    bool has_signer;
    int rc = certificate_load(req, serial, &record);
    if (rc == OK)
        rc = crl_config(req, &config);
    if (rc == OK)
        rc = find_crl_signer(req, json_str(record, "authority", ""), &has_signer);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    if (has_signer && !json_flag(config, "disable", false))
        return json_flag(config, "enable_delta", false) ? warn_of_delta(req, config, record, serial) : OK;
    int64_t end_s = certificate_end_s(record);
    if (end_s > request_clock_s(req) && end_s != INT64_MAX)
        warn(req, has_signer ? "the CRL is disabled" : "their issuer is deleted or cannot sign a CRL", end_s);
    return OK;
}

void pki_certificate_warnings(struct request *req, const char *serial)
{
    const struct err before = req->err;
    if (warn_if_unlisted(req, serial) != OK)
        lease_warn(req, 0, "it is not known whether a CRL lists the revoked certificates of %s",
                   request_whole_path(req, req->mount->path));
    req->err = before;
}

void pki_lease_warnings(struct request *req, const struct ended_lease *lease)
{
    pki_certificate_warnings(req, json_str(lease->data, "serial_number", ""));
}

/* ---- Removing a CRL ---- */

int warn_of_deleted_issuer(struct request *req, const json_t *issuer)
{
    bool had_crl, has_signer = true;
    int rc = can_sign_crl(req, issuer, &had_crl);
    if (rc == OK && had_crl)
        rc = find_crl_signer(req, json_str(issuer, "authority", ""), &has_signer);
    if (rc == OK && !has_signer)
        reply_warn_in_header(req, "this issuer's CRL is gone, so its certificates may be accepted until they expire, "
                                  "even if they are revoked: remove it from trust stores");
    return rc;
}

int pki_unmount_warnings(struct request *req)
{
    json_t *issuers = NULL;
    int rc = item_all(req, &shared_issuer_items, &issuers);
    if (rc == OK && json_array_size(issuers) > 0)
        reply_warn_in_header(req,
                             "the CRLs of %s are gone, so its certificates may be accepted until they expire, even if "
                             "they are revoked: remove its CAs from trust stores",
                             request_whole_path(req, req->mount->path));
    return rc;
}
