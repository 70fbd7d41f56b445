/* SPDX-License-Identifier: Apache-2.0 */
/* What takes time on purpose takes none here: the linker puts these in the place of the functions of their names. */
#include <crypt.h>
#include <openssl/evp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/library.h"

int __real_library_load(struct library *library, struct err *err);
int __wrap_library_load(struct library *library, struct err *err);
int __wrap_nanosleep(const struct timespec *duration, struct timespec *remaining);
EVP_PKEY *__real_EVP_PKEY_Q_keygen(OSSL_LIB_CTX *ctx, const char *properties, const char *type, ...);
EVP_PKEY *__wrap_EVP_PKEY_Q_keygen(OSSL_LIB_CTX *ctx, const char *properties, const char *type, ...);

static __typeof__(crypt_r) *real_crypt_r;

/* bcrypt with the least cost that there is; the hash says so, and fits again later. */
static char *cheap_crypt_r(const char *phrase, const char *setting, struct crypt_data *data)
{
    char cheap[64] = "";
    strncpy(cheap, setting, sizeof cheap - 1);
    if (strncmp(cheap, "$2", 2) == 0 && strlen(cheap) > 6)
        memcpy(cheap + 4, "04", 2);
    return real_crypt_r(phrase, cheap, data);
}

int __wrap_library_load(struct library *library, struct err *err)
{
    int rc = __real_library_load(library, err);
    if (rc == OK && real_crypt_r == NULL && strcmp(library->functions[0].name, "crypt_r") == 0) {
        __typeof__(crypt_r) **function = (void *)((char *)library->table + library->functions[0].offset);
        real_crypt_r = *function;
        *function = cheap_crypt_r;
    }
    return rc;
}

int __wrap_nanosleep(const struct timespec *duration, struct timespec *remaining)
{
    (void)duration, (void)remaining;
    return 0;
}

/* To find two large primes takes seconds: one key of RSA is every key of RSA. The others are quick. */
EVP_PKEY *__wrap_EVP_PKEY_Q_keygen(OSSL_LIB_CTX *ctx, const char *properties, const char *type, ...)
{
    static EVP_PKEY *rsa;
    va_list args;
    va_start(args, type);
    const char *curve = strcmp(type, "EC") == 0 ? va_arg(args, const char *) : NULL;
    va_end(args);
    if (strcmp(type, "RSA") != 0)
        return __real_EVP_PKEY_Q_keygen(ctx, properties, type, curve);
    if (rsa == NULL && (rsa = __real_EVP_PKEY_Q_keygen(ctx, properties, type, (size_t)2048)) == NULL)
        abort();
    EVP_PKEY_up_ref(rsa);
    return rsa;
}
