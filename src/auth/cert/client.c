/* SPDX-License-Identifier: Apache-2.0 */
/*
 * client.c — a client's certificate, and the way from there to one that an entry trusts (RFC 5280, 6).
 *
 * TLS has made sure that he has the key; everything else is looked at here, each time that he logs in.
 */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "auth/cert/cert_private.h"
#include "crypto/pem.h"
#include "base/text.h"
#include "crypto/x509_client.h"

void client_close(struct client *client)
{
    X509_free(client->own);
    sk_X509_pop_free(client->others, X509_free);
    *client = (struct client){0};
}

static X509 *read_certificate(const char *base64)
{
    struct buf der = BUF_INIT;
    X509 *certificate = NULL;
    if (text_bytes(base64, &der))
        certificate = d2i_X509(NULL, &(const unsigned char *){der.data}, (long)der.len);
    buf_close(&der);
    return certificate;
}

int client_open(struct request *req, struct client *ret_client)
{
    json_t *values = req->header_values != NULL ? req->header_values(req, CLIENT_CERTS) : NULL;
    const char *shown = json_string_value(json_array_get(values, 0));
    shown = arena_strdup(&req->arena, shown != NULL ? shown : "");
    json_decref(values);
    return client_reopen(req, shown, request_clock_s(req), ret_client);
}

int client_reopen(struct request *req, const char *shown, int64_t shown_s, struct client *ret_client)
{
    char *rest = arena_strdup(&req->arena, shown), *word;
    struct client client = {.others = sk_X509_new_null(),
                            .inquiry = arena_alloc(&req->arena, sizeof *client.inquiry),
                            .shown = shown,
                            .shown_s = shown_s};
    client.inquiry->answers = json_object();
    request_own(req, client.inquiry->answers);
    while ((word = strsep(&rest, " ")) != NULL) {
        X509 *certificate = read_certificate(word);
        if (certificate == NULL && client.own == NULL)
            break; /* only the first has been proved to be his */
        if (client.own == NULL)
            client.own = certificate;
        else if (certificate == NULL || sk_X509_push(client.others, certificate) <= 0)
            X509_free(certificate);
    }
    *ret_client = client;
    if (client.own != NULL)
        return OK;
    client_close(ret_client);
    return fail(req, ERR_INVALID, "no client certificate found");
}

STACK_OF(X509) * certificates_of(const char *pems)
{
    static char no_password[] = "";
    BIO *bio = pem_open(pems, strlen(pems));
    STACK_OF(X509) *all = sk_X509_new_null();
    X509 *one;
    while ((one = PEM_read_bio_X509(bio, NULL, NULL, no_password)) != NULL)
        (void)sk_X509_push(all, one);
    BIO_free(bio);
    ERR_clear_error();
    if (sk_X509_num(all) > 0)
        return all;
    sk_X509_free(all);
    return NULL;
}

/* ---- Who vouches for him ---- */

/* He is trusted himself: to the last byte, not by his name or his key alone. */
static STACK_OF(X509) * chain_of_one(const struct client *client, X509 *pinned, time_t now)
{
    if (X509_cmp(client->own, pinned) != 0 || X509_cmp_time(X509_get0_notBefore(pinned), &now) > 0 ||
        X509_cmp_time(X509_get0_notAfter(pinned), &now) < 0)
        return NULL;
    STACK_OF(X509) *chain = sk_X509_new_null();
    X509_up_ref(client->own);
    (void)sk_X509_push(chain, client->own);
    return chain;
}

STACK_OF(X509) * client_chain(const struct client *client, STACK_OF(X509) * trusted)
{
    time_t now = (time_t)client->shown_s;
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    STACK_OF(X509) *chain = NULL;
    if (store == NULL || check == NULL)
        abort();
    if (X509_check_ca(sk_X509_value(trusted, 0)) != 1) {
        chain = chain_of_one(client, sk_X509_value(trusted, 0), now);
    } else {
        for (int i = 0; i < sk_X509_num(trusted); i++)
            (void)X509_STORE_add_cert(store, sk_X509_value(trusted, i));
        if (X509_STORE_CTX_init(check, store, client->own, client->others) == 1 &&
            X509_STORE_CTX_set_purpose(check, X509_PURPOSE_SSL_CLIENT) == 1) {
            X509_STORE_CTX_set_time(check, 0, now);
            /* As for TLS: no SHA-1, no short keys. */
            X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check), 2);
            chain = x509_client_check(check) == 1 ? X509_STORE_CTX_get1_chain(check) : NULL;
        }
    }
    X509_STORE_CTX_free(check);
    X509_STORE_free(store);
    ERR_clear_error();
    return chain;
}
