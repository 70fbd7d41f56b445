/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/probe.h"

#include <openssl/err.h>
#include <openssl/http.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/job.h"
#include "base/log.h"
#include "base/secret.h"

#define CALLS            4    /* a load balancer spreads them */
#define WAIT_MS          1000 /* until the listeners are up */
#define TIMEOUT_S        2
#define ANSWER_BYTES_MAX 65536
#define HEADER           "x-coffer-probe"

struct probe {
    char api_addr[300];
    char word[37];
    atomic_int seen;
    struct background_job job;
};

/* Nothing but the word is told, and nothing is believed: so whose certificate it is does not matter. */
static BIO *begin_tls(BIO *bio, SSL_CTX *context)
{
    SSL *ssl;
    BIO *tls = BIO_new_ssl(context, 1);
    if (tls == NULL)
        return NULL;
    BIO_get_ssl(tls, &ssl);
    SSL_set_tlsext_host_name(ssl, BIO_get_conn_hostname(bio));
    return BIO_push(tls, bio);
}

/* OSSL_HTTP_bio_cb_t. In the end TLS is taken off again: of two that are freed as a chain, one would stay. */
static BIO *with_tls(BIO *bio, void *context, int is_connecting, int has_tls)
{
    if (is_connecting)
        return has_tls ? begin_tls(bio, context) : bio;
    if (BIO_method_type(bio) != BIO_TYPE_SSL)
        return bio;
    BIO *plain = BIO_pop(bio);
    BIO_free(bio);
    return plain;
}

/* Whether a server of this kind answered: all states are given with 200. */
static bool call_once(struct probe *probe, SSL_CTX *tls)
{
    char url[400];
    STACK_OF(CONF_VALUE) *headers = NULL;
    snprintf(url, sizeof url, "%s/v1/sys/health?standbycode=200&sealedcode=200&uninitcode=200", probe->api_addr);
    X509V3_add_value(HEADER, probe->word, &headers);
    BIO *answer =
        OSSL_HTTP_get(url, "", NULL, NULL, NULL, with_tls, tls, 0, headers, NULL, 0, ANSWER_BYTES_MAX, TIMEOUT_S);
    sk_CONF_VALUE_pop_free(headers, X509V3_conf_free);
    BIO_free(answer);
    ERR_clear_error();
    return answer != NULL;
}

static int call_all(struct probe *probe)
{
    SSL_CTX *tls = must_have(SSL_CTX_new(TLS_client_method()));
    int answered = 0;
    for (int i = 0; i < CALLS && !probe->job.is_stopping; i++)
        answered += call_once(probe, tls);
    SSL_CTX_free(tls);
    return answered;
}

static int64_t run(void *arg)
{
    struct probe *probe = arg;
    int answered = call_all(probe), seen = atomic_load(&probe->seen);
    if (probe->job.is_stopping)
        return JOB_DONE;
    if (answered == 0 && seen == 0)
        log_info("server", "api_addr %s cannot be reached from this node. Clients are redirected to it anyway",
                 probe->api_addr);
    else if (seen < answered)
        log_warn("server",
                 "api_addr %s leads to other servers than this one, as a load balancer's address does. Clients that "
                 "standbys redirect to it may not reach this node. On every node, set api_addr to an address of that "
                 "node alone",
                 probe->api_addr);
    return JOB_DONE;
}

struct probe *probe_start(const char *api_addr)
{
    struct probe *probe = must_have(calloc(1, sizeof *probe));
    snprintf(probe->api_addr, sizeof probe->api_addr, "%s", api_addr);
    random_uuid(probe->word);
    job_start(&probe->job, "probe", WAIT_MS, run, probe);
    return probe;
}

void probe_note(struct probe *probe, const struct http_call *call)
{
    const char *word = probe != NULL ? http_call_header(call, HEADER) : NULL;
    if (word != NULL && strcmp(word, probe->word) == 0)
        atomic_fetch_add(&probe->seen, 1);
}

void probe_stop(struct probe *probe)
{
    if (probe == NULL)
        return;
    job_stop(&probe->job);
    free(probe);
}
