/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/oauth.h"

#include <curl/curl.h>
#include <openssl/sha.h>
#include <string.h>

#include "base/encoding.h"
#include "core/engine/request.h"

_Static_assert(OAUTH_CHALLENGE_SIZE == BASE64_SIZE(SHA256_DIGEST_LENGTH), "room for a digest");

/* Of a loopback address; the arena's. */
static const char *without_port(struct request *req, const char *uri)
{
    static const char *const loopback[] = {"localhost", "127.0.0.1", "[::1]"};
    CURLU *parts = curl_url();
    char *host = NULL, *plain = NULL;
    const char *found = uri;
    if (curl_url_set(parts, CURLUPART_URL, uri, CURLU_PATH_AS_IS) == CURLUE_OK &&
        curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK) {
        for (size_t i = 0; i < sizeof loopback / sizeof loopback[0]; i++) {
            if (strcmp(host, loopback[i]) == 0 && curl_url_set(parts, CURLUPART_PORT, NULL, 0) == CURLUE_OK &&
                curl_url_get(parts, CURLUPART_URL, &plain, 0) == CURLUE_OK)
                found = arena_strdup(&req->arena, plain);
        }
    }
    curl_free(host);
    curl_free(plain);
    curl_url_cleanup(parts);
    return found;
}

bool oauth_may_return_to(struct request *req, const json_t *allowed, const char *uri)
{
    const char *wanted = without_port(req, uri);
    const json_t *one;
    size_t i;
    json_array_foreach(allowed, i, one)
    {
        if (strcmp(without_port(req, json_string_value(one)), wanted) == 0)
            return true;
    }
    return false;
}

void oauth_challenge(const char *verifier, char ret[OAUTH_CHALLENGE_SIZE])
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    SHA256((const unsigned char *)verifier, strlen(verifier), hash);
    base64url_encode(hash, sizeof hash, ret);
}
