/* SPDX-License-Identifier: Apache-2.0 */
#include "crypto/ec_curve.h"

#include <assert.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <stdatomic.h>

#include "crypto/key_der.h"

static const struct ec_curve curves[] = {
    {"P-224", NID_secp224r1, 28},
    {"P-256", NID_X9_62_prime256v1, 32},
    {"P-384", NID_secp384r1, 48},
    {"P-521", NID_secp521r1, 66},
};

#define N_CURVES (sizeof curves / sizeof curves[0])

const struct ec_curve *ec_curve_of(int nid)
{
    for (size_t i = 0; i < N_CURVES; i++)
        if (curves[i].nid == nid)
            return &curves[i];
    return NULL;
}

static EVP_PKEY *parameters_new(const struct ec_curve *curve)
{
    EVP_PKEY *parameters = NULL;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    if (context != NULL && EVP_PKEY_paramgen_init(context) == 1 &&
        EVP_PKEY_CTX_set_group_name(context, curve->name) == 1)
        (void)EVP_PKEY_paramgen(context, &parameters);
    EVP_PKEY_CTX_free(context);
    return parameters;
}

EVP_PKEY *ec_curve_parameters(const struct ec_curve *curve)
{
    static EVP_PKEY *_Atomic all[N_CURVES];
    EVP_PKEY *known = atomic_load(&all[curve - curves]);
    if (known != NULL)
        return known;
    EVP_PKEY *made = parameters_new(curve);
    if (atomic_compare_exchange_strong(&all[curve - curves], &known, made))
        return made;
    EVP_PKEY_free(made);
    return known;
}

EVP_PKEY *key_generate_ec(const char *name)
{
    const struct ec_curve *curve = ec_curve_of(EC_curve_nist2nid(name));
    assert(curve != NULL);
    EVP_PKEY *parameters = ec_curve_parameters(curve), *key = NULL;
    EVP_PKEY_CTX *context = parameters != NULL ? EVP_PKEY_CTX_new_from_pkey(NULL, parameters, NULL) : NULL;
    if (context != NULL && EVP_PKEY_keygen_init(context) == 1)
        (void)EVP_PKEY_keygen(context, &key);
    EVP_PKEY_CTX_free(context);
    return key;
}
