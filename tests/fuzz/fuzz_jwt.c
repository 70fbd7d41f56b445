/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A token and a key as strangers might send them: the first byte says which it is. Nobody here has signed what the
 * fuzzer makes up, so that no token is taken; a key is refused, or can be told again.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/json.h"
#include "crypto/jwt.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerInitialize(int *argc, char ***argv);

static json_t *keys;

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    static const char *const algorithms[] = {"RS256", "ES256", "ES512", "EdDSA"};
    (void)argc;
    (void)argv;
    json_setup();
    keys = json_array();
    for (size_t i = 0; i < sizeof algorithms / sizeof algorithms[0]; i++) {
        json_t *key, *public;
        if (jwt_key_new(algorithms[i], &key) != OK || jwt_key_public(key, &public) != OK)
            abort();
        json_object_set_new(public, "alg", json_string("")); /* as the header says */
        json_array_append_new(keys, public);
        json_decref(key);
    }
    return 0;
}

static void try_token(const char *token)
{
    json_t *claims = NULL, *algorithm = jwt_algorithm_of(token), *said = jwt_claims_of(token);
    if (jwt_verify(NULL, keys, token, &claims) == OK)
        abort();
    json_decref(algorithm);
    json_decref(said);
}

static void try_key(const char *text, size_t len)
{
    json_t *jwk, *key = NULL;
    if (json_parse(text, len, &jwk, NULL) != OK)
        return;
    if (jwt_key_of_jwk(jwk, &key) == OK && json_str(key, "der", "")[0] == '\0')
        abort();
    json_decref(key);
    json_decref(jwk);
}

static void try_pem(const char *text)
{
    json_t *key = NULL;
    if (jwt_key_of_pem(text, &key) == OK && json_str(key, "der", "")[0] == '\0')
        abort();
    json_decref(key);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf text = BUF_INIT;
    if (size < 1)
        return 0;
    buf_put(&text, data + 1, size - 1);
    if (data[0] % 3 == 0)
        try_token(buf_str(&text));
    else if (data[0] % 3 == 1)
        try_key(buf_str(&text), text.len);
    else
        try_pem(buf_str(&text));
    buf_close(&text);
    return 0;
}
