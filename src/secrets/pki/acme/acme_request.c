/* SPDX-License-Identifier: Apache-2.0 */
/* acme_request.c — who has signed a request, for where, and that it comes for the first time: RFC 8555, 6. */
#include <string.h>

#include "base/encoding.h"
#include "crypto/jwt.h"
#include "base/secret.h"
#include "core/engine/carried.h"
#include "core/engine/oauth.h"
#include "secrets/pki/acme/acme.h"

#define NONCE_GOOD_FOR_S  900
#define NUMBER_LENGTH     16
#define SPENT             "acme/spent/"
#define FORGOTTEN_AT_ONCE 500

/* ---- Nonces ---- */

const char *acme_nonce(struct request *req, const struct acme *acme)
{
    char number[NUMBER_LENGTH + 1];
    random_base62(number, NUMBER_LENGTH);
    json_t *nonce = json_pack("{s:s, s:I}", "n", number, "minute", (json_int_t)(request_time_s(req) / 60));
    request_own(req, nonce);
    return carried_seal(req, acme->key, nonce, NONCE_GOOD_FOR_S);
}

/* ERR_EXISTS: it was spent before. Strangers may spend as many as they like: so each costs the same. */
static int spend(struct request *req, const json_t *nonce)
{
    const char *path =
        arena_printf(&req->arena, SPENT "%lld/%s", (long long)json_int(nonce, "minute", 0), json_str(nonce, "n", ""));
    json_t *known;
    int rc = mount_get(req, path, &known);
    if (rc == ERR_NOTFOUND)
        return mount_put_new(req, path, json_true());
    if (rc == OK)
        json_decref(known);
    return rc == OK ? ERR_EXISTS : rc;
}

static int forget_minute(struct request *req, const char *dir)
{
    json_t *numbers, *number;
    size_t i, n;
    int rc;
    do {
        rc = mount_list_some(req, dir, FORGOTTEN_AT_ONCE, &numbers);
        if (rc != OK)
            return rc;
        n = json_array_size(numbers);
        json_array_foreach(numbers, i, number)
            rc = rc == OK ? mount_delete(req, arena_join(&req->arena, dir, json_string_value(number), NULL)) : rc;
        json_decref(numbers);
        if (rc == OK)
            rc = request_commit(req);
    } while (rc == OK && n == FORGOTTEN_AT_ONCE);
    return rc;
}

int acme_tidy_nonces(struct request *req)
{
    json_t *minutes, *minute;
    size_t i;
    int rc = mount_list(req, SPENT, &minutes);
    if (rc != OK)
        return rc;
    json_array_foreach(minutes, i, minute)
    {
        if (rc == OK && atoll(json_string_value(minute)) < (request_time_s(req) - NONCE_GOOD_FOR_S) / 60)
            rc = forget_minute(req, arena_join(&req->arena, SPENT, json_string_value(minute), NULL));
    }
    json_decref(minutes);
    return rc;
}

static int take_nonce(struct request *req, const struct acme *acme, const char *text)
{
    json_t *nonce;
    int rc = carried_open(req, acme->key, text, &nonce);
    if (rc == OK)
        rc = spend(req, nonce);
    return rc == ERR_NOTFOUND || rc == ERR_EXISTS ? acme_refuse(req, "badNonce", "invalid or reused nonce") : rc;
}

/* ---- Keys ---- */

json_t *acme_key_members(struct request *req, const json_t *jwk)
{
    static const struct {
        const char *type, *members[3];
    } kinds[] = {{"EC", {"crv", "x", "y"}}, {"RSA", {"e", "n"}}, {"OKP", {"crv", "x"}}};
    const char *type = json_str(jwk, "kty", "");
    json_t *own = json_pack("{s:s}", "kty", type);
    request_own(req, own);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        for (size_t k = 0; strcmp(type, kinds[i].type) == 0 && k < 3 && kinds[i].members[k] != NULL; k++)
            json_object_set(own, kinds[i].members[k], json_object_get(jwk, kinds[i].members[k]));
    return own;
}

const char *acme_thumbprint(struct request *req, const json_t *jwk)
{
    json_t *key;
    char *hash = arena_alloc(&req->arena, OAUTH_CHALLENGE_SIZE);
    if (jwt_key_of_jwk(jwk, &key) != OK)
        return NULL;
    json_decref(key);
    char *text = json_dumps(acme_key_members(req, jwk), JSON_COMPACT | JSON_SORT_KEYS);
    oauth_challenge(text, hash); /* SHA-256 in base64, too */
    json_text_free(text);
    return hash;
}

/* ---- Signatures ---- */

const json_t *acme_part(struct request *req, const char *text)
{
    json_t *part = NULL;
    size_t len = 0;
    const unsigned char *bytes = base64url_bytes(&req->arena, text, &len);
    if (bytes == NULL || json_parse((const char *)bytes, len, &part, NULL) != OK)
        return NULL;
    request_own(req, part);
    return json_is_object(part) ? part : NULL;
}

bool acme_has_signed(struct request *req, const json_t *jwk, const char *text, const json_t **ret_payload)
{
    json_t *key, *payload;
    if (jwt_key_of_jwk(jwk, &key) != OK)
        return false;
    json_t *keys = json_pack("[o]", key);
    int rc = jws_verify(keys, text, &payload);
    json_decref(keys);
    if (rc != OK)
        return false;
    request_own(req, payload);
    *ret_payload = payload;
    return true;
}

/* By the account's URL, whatever directory of this mount that was of. */
static int find_account(struct request *req, struct acme *acme, const char *url)
{
    const char *id = strstr(url, "/acme/account/");
    int rc = id != NULL ? acme_account_load(req, id + strlen("/acme/account/"), &acme->account) : ERR_NOTFOUND;
    if (rc == ERR_NOTFOUND)
        return acme_refuse(req, "accountDoesNotExist", "account not found");
    if (rc != OK)
        return rc;
    acme->account_id = id + strlen("/acme/account/");
    acme->jwk = json_object_get(acme->account, "jwk");
    if (strcmp(json_str(acme->account, "status", ""), "valid") != 0)
        return acme_refuse(req, "unauthorized", "account in status: %s", json_str(acme->account, "status", ""));
    if (strcmp(json_str(acme->account, "directory", ""), acme->directory) != 0)
        return acme_refuse(req, "unauthorized", "the account is another directory's");
    if (strcmp(json_str(acme->config, "eab_policy", ""), "always-required") == 0 &&
        json_object_get(acme->account, "binding") == NULL)
        return acme_refuse(req, "externalAccountRequired",
                           "the account was created without an external account binding");
    return acme_check_creator(req, acme->account);
}

int acme_take_request(struct request *req, struct acme *acme, enum acme_proof proof)
{
    const json_t *header = acme_part(req, field_str(req, "protected", ""));
    const char *kid = json_str(header, "kid", ""),
               *expected = arena_join(&req->arena, acme->url, capture(req, "what"), NULL);
    const json_t *jwk = json_object_get(header, "jwk");
    if (header == NULL)
        return acme_refuse(req, "malformed", "the request is not a JSON Web Signature");
    if (!jwt_knows(json_str(header, "alg", "")))
        return acme_refuse(req, "badSignatureAlgorithm", "use one of RS256, ES256, ES384, ES512 and EdDSA");
    if (strcmp(json_str(header, "url", ""), expected) != 0)
        return acme_refuse(req, "unauthorized", "invalid value for 'url' in 'protected': got '%.128s' expected '%s'",
                           json_str(header, "url", ""), expected);
    if ((jwk != NULL) == (kid[0] != '\0') || (proof & (jwk != NULL ? ACME_KEY : ACME_ACCOUNT)) == 0)
        return acme_refuse(req, "malformed", "this request is signed with %s",
                           proof == ACME_KEY ? "a 'jwk'" : "the 'kid' of an account");
    int rc = take_nonce(req, acme, json_str(header, "nonce", ""));
    acme->jwk = jwk;
    acme->signature = arena_join(&req->arena, field_str(req, "protected", ""), ".", field_str(req, "payload", ""), ".",
                                 field_str(req, "signature", ""), NULL);
    if (rc == OK && jwk == NULL)
        rc = find_account(req, acme, kid);
    if (rc == OK && !acme_has_signed(req, acme->jwk, acme->signature, &acme->payload))
        return acme_refuse(req, "malformed", "the signature is not the key's");
    return rc;
}
