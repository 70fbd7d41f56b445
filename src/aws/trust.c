/* SPDX-License-Identifier: Apache-2.0 */
/* trust.c — the CAs that calls to AWS trust. */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <pthread.h>
#include <stdlib.h>

#include "aws/identity.h"
#include "base/file.h"
#include "base/log.h"
#include "http/curl.h"

#define BUNDLE_MAX (512u << 10)

static struct buf bundle;
static struct trusted_cas trusted = {.pem = "", .with_machine = true};

static bool has_certificates(const struct buf *pem)
{
    BIO *bio = must_have(BIO_new_mem_buf(pem->len > 0 ? (const void *)pem->data : "", (int)pem->len));
    STACK_OF(X509_INFO) *items = PEM_X509_INFO_read_bio(bio, NULL, NULL, "");
    bool has_any = sk_X509_INFO_num(items) > 0;
    sk_X509_INFO_pop_free(items, X509_INFO_free);
    BIO_free(bio);
    ERR_clear_error();
    return has_any;
}

/*
 * Versions before 2.6 ignored the variable. So that every call that worked then still works, the bundle adds to the
 * machine's CAs instead of replacing them, and a bad one is skipped.
 */
static void load_bundle(void)
{
    const char *path = getenv("AWS_CA_BUNDLE");
    struct err err = {0};
    if (path == NULL || path[0] == '\0')
        return;
    if (file_read(path, BUNDLE_MAX, &bundle, &err) != OK)
        log_warn("core", "AWS_CA_BUNDLE is ignored: %s", err_text(&err));
    else if (!has_certificates(&bundle))
        log_warn("core", "AWS_CA_BUNDLE is ignored: %s does not contain certificates in PEM", path);
    else
        trusted.pem = buf_str(&bundle);
}

CURL *aws_curl_new(struct host_access host, const char *url, long connect_ms, long total_ms, struct buf *answer)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load_bundle);
    return curl_call_new_trusting(&trusted, host, url, connect_ms, total_ms, answer);
}
