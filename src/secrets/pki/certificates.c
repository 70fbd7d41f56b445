/* SPDX-License-Identifier: Apache-2.0 */
/* certificates.c — certificates as texts and back, and where those that were given out are kept. */
#include <openssl/pem.h>
#include <string.h>
#include <time.h>

#include "base/log.h"
#include "crypto/pem.h"
#include "core/engine/credential_store.h"
#include "secrets/pki/pki_private.h"

#define SERIAL_MAX 64 /* bytes */

static json_t *text_of(X509 *certificate, bool is_pem)
{
    unsigned char *der = NULL;
    int len = i2d_X509(certificate, &der);
    json_t *text = len <= 0 ? NULL
                   : is_pem ? text_pem("CERTIFICATE", der, (size_t)len, true)
                            : text_base64(der, (size_t)len);
    OPENSSL_free(der);
    return text;
}

json_t *certificate_pem(X509 *certificate)
{
    return text_of(certificate, true);
}

json_t *pem_line(json_t *pem)
{
    json_t *line = json_sprintf("%s\n", json_string_value(pem));
    json_decref(pem);
    return line;
}

json_t *certificate_base64(X509 *certificate)
{
    return text_of(certificate, false);
}

X509 *certificate_of_pem(const char *pem)
{
    static char no_password[] = "";
    BIO *bio = pem_open(pem, strlen(pem));
    X509 *certificate = PEM_read_bio_X509(bio, NULL, NULL, no_password);
    BIO_free(bio);
    return certificate;
}

json_t *serial_text(const ASN1_INTEGER *serial)
{
    unsigned char bytes[SERIAL_MAX];
    BIGNUM *number = ASN1_INTEGER_to_BN(serial, NULL);
    int len = number != NULL && BN_num_bytes(number) <= SERIAL_MAX ? BN_bn2bin(number, bytes) : 0;
    BN_free(number);
    return text_colons(bytes, (size_t)len);
}

int64_t time_s(const ASN1_TIME *time)
{
    struct tm parts;
    return ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t)timegm(&parts) : 0;
}

int64_t certificate_end_s(const json_t *record)
{
    int64_t end_s = certificate_validity(record).not_after_s;
    return end_s != 0 ? end_s : INT64_MAX;
}

bool skips_damaged(struct request *req, int rc, const char *path)
{
    if (rc != ERR_CORRUPT)
        return false;
    log_warn("pki", "the record %s of %s is damaged", path, request_whole_path(req, req->mount->path));
    req->err = (struct err){0};
    return true;
}

/* Joins the lines between those of BEGIN and END. That is much cheaper than encoding the certificate again. */
static json_t *base64_of_pem(const char *pem)
{
    struct buf text = BUF_INIT;
    for (const char *line = strchr(pem, '\n'); line != NULL && line[1] != '-'; line = strchr(line + 1, '\n'))
        buf_put(&text, line + 1, strcspn(line + 1, "\n"));
    json_t *base64 = json_string(buf_str(&text));
    buf_close(&text);
    return base64;
}

/* `record` has "der" and the members that only some have, and is taken over. */
static int store(struct request *req, X509 *certificate, const char *authority, json_t *record)
{
    json_t *serial = serial_text(X509_get0_serialNumber(certificate));
    request_own(req, serial);
    const char *path = arena_join(&req->arena, "certs/", json_string_value(serial), NULL);
    json_object_set_new(record, "authority", json_string(authority));
    return mount_put_new(req, path, record);
}

int certificate_store(struct request *req, X509 *certificate, const char *authority)
{
    return store(req, certificate, authority, json_pack("{s:o}", "der", certificate_base64(certificate)));
}

int certificate_store_leaf(struct request *req, X509 *certificate, const char *pem, const char *authority,
                           const char *lease_id)
{
    json_t *record = json_pack("{s:o, s:I, s:s*}", "der", base64_of_pem(pem),
                               "issued_s", (json_int_t)request_clock_s(req), "lease", lease_id);
    credential_set_creator(req, record);
    return store(req, certificate, authority, record);
}

const char *certificate_serial(struct request *req, const char *text)
{
    char *serial = arena_lower(&req->arena, text);
    for (char *at = serial; *at != '\0'; at++)
        if (*at == '-')
            *at = ':';
    return serial;
}

int certificate_load(struct request *req, const char *serial, json_t **ret_record)
{
    if (serial[0] == '\0' || strchr(serial, '/') != NULL)
        return ERR_NOTFOUND;
    int rc = mount_get(req, arena_join(&req->arena, "certs/", certificate_serial(req, serial), NULL), ret_record);
    if (rc == OK)
        request_own(req, *ret_record);
    return rc;
}
