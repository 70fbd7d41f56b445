/* SPDX-License-Identifier: Apache-2.0 */
/* fetch.c — what anybody may read: authorities, lists, certificates. As JSON, or as the bytes that others want. */
#include <string.h>

#include "core/engine/conditional.h"
#include "core/engine/reply_list.h"
#include "secrets/pki/certificate_summary.h"

#define TYPE_CERTIFICATE "application/pkix-cert"
#define TYPE_PEM         "application/pem-certificate-chain"
#define TYPE_CRL         "application/pkix-crl"
#define TYPE_CRL_PEM     "application/x-pem-file"

/* How the path ends says in what form it wants it. */
static bool ends_in(const struct request *req, const char *end)
{
    size_t len = strlen(req->mount_relative), end_len = strlen(end);
    return len >= end_len && strcmp(req->mount_relative + len - end_len, end) == 0;
}

static int reply_pem(struct request *req, const char *media_type, const json_t *pem)
{
    struct buf text = BUF_INIT;
    buf_puts(&text, json_string_value(pem));
    int rc = reply_bytes(req, media_type, &text);
    buf_close(&text);
    return rc;
}

static int reply_der(struct request *req, const char *media_type, const json_t *base64)
{
    struct buf der = BUF_INIT;
    (void)text_bytes(json_string_value(base64), &der);
    int rc = reply_bytes(req, media_type, &der);
    buf_close(&der);
    return rc;
}

/* After the reply is set. It also changes with the issuers, since a name or "default" may then stand for another. */
static int apply_condition(struct request *req, int64_t made_s)
{
    int64_t changed_s;
    if (!conditional_is_enabled(req))
        return OK;
    int rc = issuers_changed_s(req, &changed_s);
    if (rc == OK)
        conditional_reply(req, made_s > changed_s ? made_s : changed_s);
    return rc;
}

/* ---- Authorities ---- */

/* There may be none yet: whoever wants bytes gets none. */
static int open_or_nothing(struct request *req, struct ca *ca)
{
    int rc = ca_open(req, json_str(req->captures, "issuer_ref", "default"), USAGE_READ, ca);
    if (rc != ERR_MISSING || json_object_get(req->captures, "issuer_ref") != NULL)
        return rc;
    if (strncmp(req->mount_relative, "cert/", 5) == 0 && !ends_in(req, "/raw") && !ends_in(req, "/raw/pem"))
        return req->err.code = ERR_INVALID;
    req->err = (struct err){0};
    reply_copy(req, 204, ends_in(req, "pem") ? TYPE_PEM : TYPE_CERTIFICATE, "");
    return ERR_NOTFOUND;
}

static json_t *describe(const struct ca *ca, const json_t *chain)
{
    return json_pack("{s:o, s:O, s:O, s:O}", "certificate", pem_line(certificate_pem(ca->certificate)), "ca_chain",
                     chain, "issuer_id", json_object_get(ca->issuer, "id"), "issuer_name",
                     json_object_get(ca->issuer, "name"));
}

/* ca, ca/pem, issuer/:ref/der, …/pem and …/json */
int pki_fetch_ca(struct request *req)
{
    struct ca ca;
    json_t *chain = NULL;
    int rc = open_or_nothing(req, &ca);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    json_t *text = ends_in(req, "pem") ? certificate_pem(ca.certificate) : certificate_base64(ca.certificate);
    if (json_object_get(req->captures, "issuer_ref") != NULL && ends_in(req, "pem"))
        text = pem_line(text);
    if (ends_in(req, "/json")) {
        rc = issuer_lines(req, ca.issuer, &chain);
        if (rc == OK)
            reply_data(req, describe(&ca, chain));
    } else if (strcmp(req->mount_relative, "cert/ca") == 0) {
        reply_data(req, json_pack("{s:o, s:i, s:s}", "certificate", certificate_pem(ca.certificate), "revocation_time",
                                  0, "revocation_time_rfc3339", ""));
    } else {
        rc = ends_in(req, "pem") ? reply_pem(req, TYPE_PEM, text) : reply_der(req, TYPE_CERTIFICATE, text);
    }
    json_decref(chain);
    json_decref(text);
    ca_close(&ca);
    return rc == OK ? apply_condition(req, 0) : rc;
}

static json_t *joined(const json_t *pems)
{
    struct buf text = BUF_INIT;
    json_t *pem;
    size_t i;
    json_array_foreach(pems, i, pem)
        buf_printf(&text, "%s%s", i > 0 ? "\n" : "", json_string_value(pem));
    json_t *value = json_string(buf_str(&text));
    buf_close(&text);
    return value;
}

/* ca_chain, cert/ca_chain */
int pki_fetch_chain(struct request *req)
{
    struct ca ca;
    json_t *chain;
    int rc = open_or_nothing(req, &ca);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    rc = issuer_chain(req, ca.issuer, &chain);
    ca_close(&ca);
    if (rc != OK)
        return rc;
    json_t *text = joined(chain);
    json_decref(chain);
    if (strncmp(req->mount_relative, "cert/", 5) == 0)
        reply_data(req, json_pack("{s:O, s:O, s:i, s:s}", "certificate", text, "ca_chain", text, "revocation_time", 0,
                                  "revocation_time_rfc3339", ""));
    else
        rc = reply_pem(req, TYPE_CERTIFICATE, text);
    json_decref(text);
    return rc;
}

/* ---- Lists ---- */

/* crl, crl/pem, cert/crl, issuer/:ref/crl, …/der and …/pem; and crl/delta, cert/delta-crl and so on. */
int pki_fetch_crl(struct request *req)
{
    bool is_of_issuer = json_object_get(req->captures, "issuer_ref") != NULL;
    bool is_delta = strstr(req->mount_relative, "crl/delta") != NULL || ends_in(req, "/delta-crl");
    bool is_json = strncmp(req->mount_relative, "cert/", 5) == 0 ||
                   (is_of_issuer && (ends_in(req, "/crl") || ends_in(req, "/delta")));
    struct buf der = BUF_INIT;
    int64_t made_s = 0;
    int rc = crl_get(req, json_str(req->captures, "issuer_ref", "default"), is_delta, &der, &made_s);
    if ((rc == ERR_INVALID || rc == ERR_MISSING) && !is_json &&
        !is_of_issuer) { /* nobody is there who could sign one */
        req->err = (struct err){0};
        rc = OK;
    }
    bool wants_pem = is_json || ends_in(req, "pem");
    json_t *pem =
        rc == OK && der.len > 0 && wants_pem ? text_pem("X509 CRL", der.data, der.len, true) : json_string("");
    if (rc == OK && is_json)
        reply_data(req, is_of_issuer ? json_pack("{s:o}", "crl", pem_line(json_incref(pem)))
                                     : json_pack("{s:O, s:i, s:s}", "certificate", pem, "revocation_time", 0,
                                                 "revocation_time_rfc3339", ""));
    else if (rc == OK)
        rc = wants_pem ? reply_pem(req, TYPE_CRL_PEM, pem) : reply_bytes(req, TYPE_CRL, &der);
    json_decref(pem);
    buf_close(&der);
    return rc == OK && made_s != 0 ? apply_condition(req, made_s) : rc;
}

/* ---- Certificates ---- */

/* Without decoding it, so that a certificate that OpenSSL cannot read is still shown. */
static json_t *stored_pem(const json_t *record)
{
    struct buf der = BUF_INIT;
    bool has_bytes = text_bytes(json_str(record, "der", ""), &der) && der.len > 0;
    json_t *pem = has_bytes ? text_pem("CERTIFICATE", der.data, der.len, true) : json_string("");
    buf_close(&der);
    return pem;
}

static int reply_certificate(struct request *req, const char *serial, const json_t *record)
{
    json_t *revoked = NULL;
    const char *issuer = "";
    int rc = revoked_load(req, certificate_serial(req, serial), &revoked);
    int64_t time_ns = json_int(revoked, "time_ns", 0);
    if (rc == OK)
        rc = issuer_with(req, json_str(revoked, "authority", ""), &issuer);
    if (rc == OK || rc == ERR_NOTFOUND)
        reply_data(req, json_pack("{s:o, s:I, s:o}", "certificate", stored_pem(record), "revocation_time",
                                  time_ns / 1000000000, "revocation_time_rfc3339",
                                  time_ns != 0 ? text_time(time_ns) : json_string("")));
    if (issuer[0] != '\0')
        json_object_set_new(reply_tree(req), "issuer_id", json_string(issuer));
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* cert/:serial, …/raw and …/raw/pem */
int pki_fetch_certificate(struct request *req)
{
    const char *serial = capture(req, "serial");
    json_t *record;
    int rc = certificate_load(req, serial, &record);
    bool is_raw = ends_in(req, "/raw"), is_pem = ends_in(req, "/raw/pem");
    if (rc == ERR_NOTFOUND && (is_raw || is_pem)) {
        reply_copy(req, 204, is_pem ? TYPE_PEM : TYPE_CERTIFICATE, "");
        return OK;
    }
    if (rc != OK)
        return rc;
    if (is_raw)
        return reply_der(req, TYPE_CERTIFICATE, json_object_get(record, "der"));
    if (!is_pem)
        return reply_certificate(req, serial, record);
    json_t *pem = stored_pem(record);
    rc = reply_pem(req, TYPE_PEM, pem);
    json_decref(pem);
    return rc;
}

int pki_certificates_list(struct request *req)
{
    return reply_list(req, "certs/");
}

int pki_revoked_list(struct request *req)
{
    return reply_list(req, "revoked/");
}

/* ---- With what stands in them ---- */

/* NULL, which is shown as null, for a key of an unknown type. */
static json_t *summary_json(struct request *req, const struct certificate_summary *summary)
{
    json_t *names = json_array();
    for (size_t i = 0; i < summary->n_dns_names; i++)
        json_array_append_new(names, json_string(summary->dns_names[i]));
    return json_pack("{s:s, s:s, s:s, s:i, s:s, s:s, s:o}", "common_name", summary->common_name, "issuer",
                     summary->issuer, "key_type", summary->key_type, "key_bits", summary->key_bits, "not_after",
                     time_text(req, summary->validity.not_after_s), "not_before",
                     time_text(req, summary->validity.not_before_s), "dns_names", names);
}

/* A damaged certificate has the usual members, for clients that expect them. record may be NULL. */
static json_t *describe_record(struct request *req, const json_t *record, json_t *issuers, bool *ret_is_damaged)
{
    struct certificate_summary summary;
    struct arena others = arena_aside(req);
    *ret_is_damaged = !certificate_summarize(&req->arena, record, issuers, &summary);
    if (*ret_is_damaged)
        summary = (struct certificate_summary){
            .common_name = "", .issuer = "", .key_type = "", .validity = certificate_validity(record)};
    json_t *info = summary_json(req, &summary);
    arena_back(req, others);
    return info;
}

static int describe_in_list(struct request *req, const char *serial, void *issuers, json_t **ret_info)
{
    json_t *record = NULL;
    bool is_damaged;
    int rc = mount_get(req, arena_join(&req->arena, "certs/", serial, NULL), &record);
    if (rc != OK && rc != ERR_CORRUPT)
        return rc;
    *ret_info = describe_record(req, record, issuers, &is_damaged);
    json_decref(record);
    if (is_damaged) {
        req->err = (struct err){0};
        reply_warn(req, "the certificate %s is damaged", serial);
    }
    return OK;
}

int pki_certificates_describe(struct request *req)
{
    json_t *issuers = json_object();
    request_own(req, issuers);
    int rc = request_lists_names_of(req, "certs/");
    if (rc == OK)
        rc = mount_names(req, "certs/", request_names(req));
    return rc == OK ? reply_names_with(req, describe_in_list, issuers) : rc;
}
