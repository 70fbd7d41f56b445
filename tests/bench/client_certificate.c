/* SPDX-License-Identifier: Apache-2.0 */
/*
 * client_certificate.c — LD_PRELOAD for wrk, which has no option for a client certificate. BENCH_CERTIFICATE and
 * BENCH_KEY name the PEM files.
 */
#include <dlfcn.h>
#include <openssl/ssl.h>
#include <stdlib.h>

SSL_CTX *SSL_CTX_new(const SSL_METHOD *meth)
{
    SSL_CTX *(*create)(const SSL_METHOD *meth) = (SSL_CTX * (*)(const SSL_METHOD *)) dlsym(RTLD_NEXT, "SSL_CTX_new");
    SSL_CTX *context = create(meth);
    if (context == NULL || SSL_CTX_use_certificate_chain_file(context, getenv("BENCH_CERTIFICATE")) != 1 ||
        SSL_CTX_use_PrivateKey_file(context, getenv("BENCH_KEY"), SSL_FILETYPE_PEM) != 1)
        abort();
    return context;
}
