/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crl_record.c — what a stored CRL says about a certificate (RFC 5280, 6.3.3).
 *
 * A list may have a hundred thousand entries, so a login searches its record as text instead of parsing it, and
 * only if crl_filter.c cannot rule the certificate out. Besides "serials", a record has "scope", whose members are:
 *
 *   issuer:<issuer>            all of "serials" are this issuer's
 *   revoked:<issuer>:<serial>  for each serial number instead, if the record has lists of several issuers
 *   hold:<issuer>:<serial>     the certificate is only on hold; the value is the CRL's number
 *   release:<issuer>:<serial>  a delta CRL has lifted its hold; the value is that CRL's number
 *
 * Without "scope", the serial numbers count for all issuers. That is so for indirect CRLs, imported records, and those
 * from before format 8.
 */
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "auth/cert/cert_private.h"
#include "base/failpoint.h"

#define NONE (-1)

/* Returns the serial number in decimal, owned by the request's arena. */
static const char *serial_of(struct request *req, const ASN1_INTEGER *serial)
{
    BIGNUM *number = ASN1_INTEGER_to_BN(serial, NULL);
    char *decimal = number != NULL ? BN_bn2dec(number) : NULL;
    const char *text = arena_strdup(&req->arena, decimal != NULL ? decimal : "");
    OPENSSL_free(decimal);
    BN_free(number);
    return text;
}

/* The hash is of the canonical name, so encoding and case do not matter. After a collision, a list counts for both. */
const char *cert_issuer_id(struct request *req, const X509_NAME *name)
{
    int is_hashed;
    unsigned long hash = X509_NAME_hash_ex(name, NULL, NULL, &is_hashed);
    return is_hashed ? arena_printf(&req->arena, "%08lx", hash) : "";
}

static const char *scope_key(struct request *req, const char *kind, const struct cert_id *id)
{
    return arena_join(&req->arena, kind, ":", id->issuer, ":", id->serial, NULL);
}

/* ---- Writing ---- */

static int64_t reason_of(const X509_REVOKED *entry)
{
    ASN1_ENUMERATED *value = X509_REVOKED_get_ext_d2i(entry, NID_crl_reason, NULL, NULL);
    int64_t reason = value != NULL ? ASN1_ENUMERATED_get(value) : CRL_REASON_UNSPECIFIED;
    ASN1_ENUMERATED_free(value);
    return reason;
}

/* NONE if the list has no number, or one of more than 63 bits. */
static int64_t number_of(const X509_CRL *list)
{
    ASN1_INTEGER *value = X509_CRL_get_ext_d2i(list, NID_crl_number, NULL, NULL);
    int64_t number = value != NULL ? ASN1_INTEGER_get(value) : NONE;
    ASN1_INTEGER_free(value);
    return MAX(number, NONE);
}

static bool is_indirect(X509_CRL *list)
{
    STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(list);
    int critical;
    ISSUING_DIST_POINT *point = X509_CRL_get_ext_d2i(list, NID_issuing_distribution_point, &critical, NULL);
    bool is = point != NULL ? point->indirectCRL > 0 : critical != -1; /* a damaged extension counts as indirect */
    ISSUING_DIST_POINT_free(point);
    for (int i = 0; !is && i < sk_X509_REVOKED_num(entries); i++)
        is = X509_REVOKED_get_ext_by_NID(sk_X509_REVOKED_value(entries, i), NID_certificate_issuer, -1) >= 0;
    return is;
}

struct filling {
    json_t *serials, *scope;
    json_t *revoked; /* the keys "revoked:…" of all lists */
    json_t *issuers; /* the keys "issuer:…" */
};

static void raise_number(json_t *scope, const char *key, int64_t number)
{
    if (number > json_int(scope, key, NONE))
        json_object_set_new(scope, key, json_integer(number));
}

static void add_list(struct request *req, X509_CRL *list, const char *issuer, const struct filling *filling)
{
    STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(list);
    bool is_delta = X509_CRL_get_ext_by_NID(list, NID_delta_crl, -1) >= 0;
    int64_t number = number_of(list);
    json_object_set(filling->issuers, arena_join(&req->arena, "issuer:", issuer, NULL), json_true());
    for (int i = 0; i < sk_X509_REVOKED_num(entries); i++) {
        const X509_REVOKED *entry = sk_X509_REVOKED_value(entries, i);
        const struct cert_id id = {issuer, serial_of(req, X509_REVOKED_get0_serialNumber(entry))};
        int64_t reason = reason_of(entry);
        if (reason == CRL_REASON_REMOVE_FROM_CRL && is_delta) {
            raise_number(filling->scope, scope_key(req, "release", &id), number);
            continue;
        }
        json_object_set_new(filling->serials, id.serial, json_object());
        if (reason == CRL_REASON_CERTIFICATE_HOLD && number != NONE)
            raise_number(filling->scope, scope_key(req, "hold", &id), number);
        else
            json_object_set(filling->revoked, scope_key(req, "revoked", &id), json_true());
    }
}

/* A certificate that is revoked for good is no longer on hold. */
static void finish_scope(struct request *req, const struct filling *filling)
{
    const char *key;
    json_t *value;
    json_t *revoked = json_object_size(filling->scope) > 0 ? filling->revoked : NULL;
    json_object_foreach(revoked, key, value)
        json_object_del(filling->scope, arena_join(&req->arena, "hold", strchr(key, ':'), NULL));
    json_object_update(filling->scope, json_object_size(filling->issuers) == 1 ? filling->issuers : filling->revoked);
}

int64_t cert_time_s(const ASN1_TIME *time)
{
    struct tm parts;
    return time != NULL && ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t)timegm(&parts) : 0;
}

static void put_dates(STACK_OF(X509_CRL) * lists, json_t *record)
{
    int64_t begin_s = 0, first_end_s = 0;
    for (int i = 0; i < sk_X509_CRL_num(lists); i++) {
        const X509_CRL *list = sk_X509_CRL_value(lists, i);
        int64_t end_s = cert_time_s(X509_CRL_get0_nextUpdate(list));
        if (end_s != 0 && (first_end_s == 0 || end_s < first_end_s)) {
            begin_s = cert_time_s(X509_CRL_get0_lastUpdate(list));
            first_end_s = end_s;
        }
    }
    json_object_set_new(record, CRL_THIS_UPDATE, json_integer(begin_s));
    json_object_set_new(record, CRL_NEXT_UPDATE, json_integer(first_end_s));
}

void cert_crl_fill(struct request *req, STACK_OF(X509_CRL) * lists, json_t *record)
{
    const struct filling filling = {json_object(), json_object(), json_object(), json_object()};
    bool has_scope = true;
    for (int i = 0; i < sk_X509_CRL_num(lists); i++) {
        X509_CRL *list = sk_X509_CRL_value(lists, i);
        const char *issuer = cert_issuer_id(req, X509_CRL_get_issuer(list));
        has_scope = has_scope && *issuer != '\0' && !is_indirect(list);
        add_list(req, list, issuer, &filling);
    }
    finish_scope(req, &filling);
    put_dates(lists, record);
    json_object_set_new(record, "serials", filling.serials);
    json_object_del(record, "scope");
    json_object_set(record, "scope", has_scope ? filling.scope : NULL);
    json_decref(filling.scope);
    json_decref(filling.revoked);
    json_decref(filling.issuers);
}

/* ---- Searching ---- */

/* What the lists that were read so far say about one certificate. */
struct status {
    bool is_revoked;
    int64_t held_by, released_by; /* the highest CRL numbers; or NONE */
};

/* Returns the text of a member's value, at any depth of the record; NULL if there is none. */
static const char *find_member(struct request *req, struct buf *record, const char *name)
{
    const char *quoted = arena_join(&req->arena, "\"", name, "\":", NULL);
    const char *text = buf_str(record), *at = memmem(text, record->len, quoted, strlen(quoted));
    return at != NULL ? at + strlen(quoted) : NULL;
}

static int64_t find_number(struct request *req, struct buf *record, const char *kind, const struct cert_id *id)
{
    const char *value = find_member(req, record, scope_key(req, kind, id));
    return value != NULL ? strtoll(value, NULL, 10) : NONE;
}

static void search_record(struct request *req, struct buf *record, const struct cert_id *id, struct status *status)
{
    status->released_by = MAX(status->released_by, find_number(req, record, "release", id));
    if (find_member(req, record, id->serial) == NULL)
        return;
    int64_t held_by = find_number(req, record, "hold", id);
    status->held_by = MAX(status->held_by, held_by);
    status->is_revoked |=
        held_by == NONE && (*id->issuer == '\0' || find_member(req, record, "scope") == NULL ||
                            find_member(req, record, arena_join(&req->arena, "issuer:", id->issuer, NULL)) != NULL ||
                            find_member(req, record, scope_key(req, "revoked", id)) != NULL);
}

int cert_crl_load_text(struct request *req, const char *path, struct buf *ret_text)
{
    return failpoint("cert.load_crl") ? ERR_UNAVAILABLE : mount_get_text(req, path, ret_text);
}

/* Returns two member names for each certificate. search_record() finds nothing in a record that has none of them. */
static const char **telling_names(struct request *req, const struct cert_id *ids, size_t n)
{
    const char **names = arena_alloc(&req->arena, 2 * n * sizeof *names);
    for (size_t i = 0; i < n; i++) {
        names[2 * i] = ids[i].serial;
        names[2 * i + 1] = scope_key(req, "release", &ids[i]);
    }
    return names;
}

static int search_list(struct request *req, const char *path, const struct cert_id *ids, size_t n,
                       struct status *statuses)
{
    struct buf record = BUF_INIT;
    bool may_tell;
    int rc = cert_crl_may_have(req, path, telling_names(req, ids, n), 2 * n, &may_tell);
    if (rc != OK || !may_tell)
        return rc;
    rc = cert_crl_load_text(req, path, &record);
    for (size_t i = 0; rc == OK && i < n; i++)
        search_record(req, &record, &ids[i], &statuses[i]);
    buf_close(&record);
    return rc;
}

int cert_crl_check_ids(struct request *req, const struct cert_id *ids, size_t n, bool *ret_is_revoked)
{
    struct status *statuses = arena_alloc(&req->arena, n * sizeof *statuses);
    json_t *names = NULL;
    int rc = mount_list(req, "crls/", &names);
    for (size_t i = 0; i < n; i++)
        statuses[i] = (struct status){.held_by = NONE, .released_by = NONE};
    for (size_t at = 0; rc == OK && at < json_array_size(names); at++)
        rc = search_list(req, cert_crl_path(req, json_string_value(json_array_get(names, at))), ids, n, statuses);
    json_decref(names);
    *ret_is_revoked = false;
    for (const struct status *status = statuses; status < statuses + n; status++)
        *ret_is_revoked |= status->is_revoked || (status->held_by != NONE && status->released_by <= status->held_by);
    return rc;
}

int cert_crl_check(struct request *req, STACK_OF(X509) * chain, bool *ret_is_revoked)
{
    size_t n = (size_t)sk_X509_num(chain);
    struct cert_id *ids = arena_alloc(&req->arena, n * sizeof *ids);
    for (size_t i = 0; i < n; i++) {
        const X509 *certificate = sk_X509_value(chain, (int)i);
        ids[i] = (struct cert_id){cert_issuer_id(req, X509_get_issuer_name(certificate)),
                                  serial_of(req, X509_get0_serialNumber(certificate))};
    }
    return cert_crl_check_ids(req, ids, n, ret_is_revoked);
}
