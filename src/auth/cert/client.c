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
#include "base/failpoint.h"
#include "core/engine/mount_keys.h"
#include "crypto/key_der.h"
#include "crypto/pem.h"
#include "base/text.h"
#include "crypto/x509_client.h"

void client_close(struct client *client)
{
    X509_free(client->own);
    sk_X509_pop_free(client->others, X509_free);
    sk_X509_pop_free(client->chain, X509_free);
    *client = (struct client){0};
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
        X509 *certificate = key_cache_certificate(mount_key_owner(req), key_decode_certificate, word);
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

struct collected {
    const struct key_owner *owner;
    STACK_OF(X509) * certificates;
};

static int collect(void *arg, const char *label, const unsigned char *der, size_t len)
{
    struct collected *collected = arg;
    struct buf base64 = BUF_INIT;
    if (strcmp(label, PEM_STRING_X509) != 0 && strcmp(label, PEM_STRING_X509_OLD) != 0)
        return OK;
    text_put_base64(&base64, der, len, false);
    X509 *certificate = key_cache_certificate(collected->owner, key_decode_certificate, buf_str(&base64));
    buf_close(&base64);
    return certificate != NULL && sk_X509_push(collected->certificates, certificate) > 0 ? OK : ERR_INVALID;
}

STACK_OF(X509) * certificates_of(struct request *req, const char *pems)
{
    struct collected collected = {mount_key_owner(req), must_have(sk_X509_new_null())};
    (void)!pem_each_among(pems, collect, &collected, NULL); /* those before a damaged one count */
    if (sk_X509_num(collected.certificates) > 0)
        return collected.certificates;
    sk_X509_free(collected.certificates);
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
    } else if (!failpoint("cert.verify_chain")) {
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
