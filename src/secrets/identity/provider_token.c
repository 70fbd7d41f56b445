/* SPDX-License-Identifier: Apache-2.0 */
/*
 * provider_token.c — a client changes a code for an identity token, which says who has logged in to it, and an access
 * token, by which it may ask for that again: OpenID Connect Core 1.0, 3.1.3. Or it has a token for itself: RFC
 * 6749, 4.4.
 */
#include <string.h>
#include <strings.h>

#include "base/encoding.h"
#include "base/json.h"
#include "core/engine/mount_keys.h"
#include "crypto/jwt.h"
#include "base/secret.h"
#include "base/url.h"
#include "core/records/identity/login_alias.h"
#include "core/records/identity/origin.h"
#include "core/records/namespace/namespace.h"
#include "core/engine/carried.h"
#include "core/engine/oauth.h"
#include "secrets/identity/oidc_private.h"
#include "secrets/identity/provider_private.h"

struct exchange {
    json_t *provider, *client;
    const char *client_id, *client_secret; /* as shown */
    bool is_refused;                       /* the answer is there */
};

static int refuse(struct request *req, struct exchange *exchange, int status, const char *error, const char *why)
{
    exchange->is_refused = true;
    return provider_refuse(req, status, error, why, NULL);
}

/* ---- Who asks: RFC 6749, 2.3.1 ---- */

static const char *unescaped(struct request *req, const char *text, size_t len)
{
    char *plain = arena_alloc(&req->arena, len + 1);
    return url_unescape(text, len, true, plain, len + 1, &len) == OK ? plain : "";
}

/* The credentials of the Authorization header, or NULL if it has another scheme. Case is ignored: RFC 9110, 11.1. */
static const char *authorization(struct request *req, const char *scheme)
{
    json_t *values = req->header_values != NULL ? req->header_values(req, "authorization") : NULL;
    const char *header = json_string_value(json_array_get(values, 0));
    size_t len = strlen(scheme);
    request_own(req, values);
    return header != NULL && strncasecmp(header, scheme, len) == 0 && header[len] == ' ' ? header + len + 1 : NULL;
}

/* "Basic " and base64 of id:secret; or the form has them. */
static void read_secret(struct request *req, struct exchange *exchange)
{
    const char *basic = authorization(req, "Basic");
    size_t len;
    exchange->client_id = field_str(req, "client_id", "");
    exchange->client_secret = field_str(req, "client_secret", "");
    if (basic == NULL)
        return;
    const unsigned char *pair = base64_bytes(&req->arena, basic, &len);
    const char *colon = pair != NULL ? memchr(pair, ':', len) : NULL;
    if (colon == NULL)
        return;
    exchange->client_id = unescaped(req, (const char *)pair, (size_t)(colon - (const char *)pair));
    exchange->client_secret = unescaped(req, colon + 1, len - (size_t)(colon + 1 - (const char *)pair));
}

static bool is_proved(const struct exchange *exchange)
{
    const char *secret = json_str(exchange->client, "client_secret", "");
    return secret[0] == '\0' || secret_equal_str(secret, exchange->client_secret); /* public ones have none */
}

static int check_client(struct request *req, struct exchange *exchange)
{
    int rc = record_load(req, &oidc_providers, capture(req, "name"), &exchange->provider);
    if (rc == ERR_NOTFOUND)
        return refuse(req, exchange, 400, "invalid_request", "provider not found");
    if (rc != OK)
        return rc;
    read_secret(req, exchange);
    if (exchange->client_id[0] == '\0')
        return refuse(req, exchange, 400, "invalid_request", "client_id parameter is required");
    rc = client_find(req, exchange->client_id, &exchange->client);
    if (rc == ERR_NOTFOUND || (rc == OK && !is_proved(exchange)))
        return refuse(req, exchange, 401, "invalid_client", "client failed to authenticate");
    if (rc == OK && !provider_admits(exchange->provider, exchange->client))
        return refuse(req, exchange, 401, "invalid_client", "client is not authorized to use the provider");
    return rc;
}

/* ---- Tokens ---- */

/* Ready to sign. Burns CPU now and then. */
static int load_key(struct request *req, const json_t *client, json_t **ret_key)
{
    const char *name = json_str(client, "key", "");
    bool is_changed;
    int rc = oidc_key_load(req, name, ret_key);
    if (rc == OK)
        rc = oidc_key_refresh(req, *ret_key, &is_changed);
    return rc == OK && is_changed ? oidc_key_save(req, name, *ret_key) : rc;
}

/* What every token says; the request's. */
static json_t *usual_claims(struct request *req, const struct exchange *exchange, const char *subject, int64_t ttl_s)
{
    json_t *claims = json_pack(
        "{s:s, s:s, s:s, s:O, s:I, s:I}", "iss", provider_issuer(req, capture(req, "name"), exchange->provider),
        "namespace", req->namespace->id, "sub", subject, "aud", json_object_get(exchange->client, "client_id"), "iat",
        (json_int_t)request_clock_s(req), "exp", (json_int_t)(request_clock_s(req) + ttl_s));
    request_own(req, claims);
    return claims;
}

static int sign(struct request *req, const json_t *key, const json_t *claims, struct buf *ret_token)
{
    return jwt_sign(mount_key_owner(req), json_object_get(key, "signing"), claims, ret_token) == OK
               ? OK
               : fail(req, ERR_CORRUPT, "the stored signing key cannot sign");
}

static void answer(struct request *req, const struct exchange *exchange, const char *access_token, const char *id_token)
{
    reply_data(req,
               json_pack("{s:s, s:s, s:O, s:s*}", "access_token", access_token, "token_type", "Bearer", "expires_in",
                         json_object_get(exchange->client, "access_token_ttl"), "id_token", id_token));
}

/* ---- For somebody: by a code ---- */

static const char *wrong_verifier(struct request *req, const json_t *code, const char **ret_error)
{
    const char *challenge = json_str(code, "challenge", ""), *verifier = field_str(req, "code_verifier", "");
    char hashed[OAUTH_CHALLENGE_SIZE];
    *ret_error = "invalid_request";
    if ((challenge[0] == '\0') != (verifier[0] == '\0'))
        return challenge[0] == '\0' ? "unexpected code_verifier for token exchange"
                                    : "expected code_verifier for token exchange";
    *ret_error = "invalid_grant";
    oauth_challenge(verifier, hashed);
    return secret_equal_str(challenge, json_flag(code, "is_hashed", false) ? hashed : verifier)
               ? NULL
               : "invalid code_verifier for token exchange";
}

/* ERR_NOTFOUND if the entity of a code or access token was revoked since, even if it is enabled again. */
static int check_not_revoked(struct request *req, const json_t *grant)
{
    json_t *revocation;
    int rc = origin_get_revocation(req, json_str(grant, "entity_id", ""), &revocation);
    return rc == OK && json_int(grant, "generation", 0) < json_int(revocation, "held", 0) ? ERR_NOTFOUND : rc;
}

/* The code is used up, whatever comes of it, so that nobody may try again: RFC 6749, 4.1.2. */
static int take_code(struct request *req, struct exchange *exchange, json_t **ret_code)
{
    static const char over[] = "authorization grant is invalid or expired";
    const char *text = field_str(req, "code", ""), *key, *error = "invalid_grant", *why = NULL;
    if (text[0] == '\0')
        return refuse(req, exchange, 400, "invalid_request", "code parameter is required");
    int rc = provider_carried_key(req, false, &key);
    if (rc == OK)
        rc = carried_open(req, key, text, ret_code);
    if (rc == OK && !json_str_is(*ret_code, "kind", CODE))
        rc = ERR_NOTFOUND;
    if (rc == OK)
        rc = client_exchange(req, exchange->client, *ret_code);
    if (rc == OK)
        rc = check_not_revoked(req, *ret_code);
    if (rc == ERR_NOTFOUND || rc == ERR_EXISTS)
        return refuse(req, exchange, 400, "invalid_grant", over);
    if (rc != OK)
        return rc;
    if (strcmp(json_str(*ret_code, "client_id", ""), exchange->client_id) != 0)
        why = "authorization code was not issued to the client";
    else if (strcmp(json_str(*ret_code, "provider", ""), capture(req, "name")) != 0)
        why = "authorization code was not issued by the provider";
    else if (strcmp(json_str(*ret_code, "redirect_uri", ""), field_str(req, "redirect_uri", "")) != 0)
        why = "redirect_uri does not match the redirect_uri used in the authorization request";
    else
        why = wrong_verifier(req, *ret_code, &error);
    return why != NULL ? refuse(req, exchange, 400, error, why) : OK;
}

static const char *access_token(struct request *req, const struct exchange *exchange, const json_t *code,
                                const char *key)
{
    json_t *access =
        json_pack("{s:s, s:O, s:O, s:O, s:O}", "kind", ACCESS, "provider", json_object_get(code, "provider"),
                  "client_id", json_object_get(code, "client_id"), "scopes", json_object_get(code, "scopes"),
                  "entity_id", json_object_get(code, "entity_id"));
    request_own(req, access);
    json_object_set(access, "generation", json_object_get(code, "generation"));
    login_alias_write(login_alias_read(code), access);
    return carried_seal(req, key, access, json_int(exchange->client, "access_token_ttl", 0));
}

/* The claims that tell of this very login. */
static void add_login(json_t *claims, const json_t *key, const json_t *code, const char *code_text, const char *access)
{
    const char *algorithm = json_str(key, "algorithm", ""), *nonce = json_str(code, "nonce", "");
    char hash[JWT_HALF_HASH_SIZE];
    jwt_half_hash(algorithm, code_text, hash);
    json_object_set_new(claims, "c_hash", json_string(hash));
    jwt_half_hash(algorithm, access, hash);
    json_object_set_new(claims, "at_hash", json_string(hash));
    if (nonce[0] != '\0')
        json_object_set_new(claims, "nonce", json_string(nonce));
    if (json_int(code, "auth_time", 0) != 0)
        json_object_set(claims, "auth_time", json_object_get(code, "auth_time"));
}

/* Both tokens, for somebody who may still log in to the client. */
static int give_tokens(struct request *req, struct exchange *exchange, const json_t *code, const json_t *key,
                       json_t *more)
{
    struct buf id_token = BUF_INIT;
    const char *sealed_by;
    int rc = provider_carried_key(req, false, &sealed_by);
    if (rc != OK)
        return rc;
    const char *access = access_token(req, exchange, code, sealed_by);
    json_t *claims =
        usual_claims(req, exchange, json_str(code, "entity_id", ""), json_int(exchange->client, "id_token_ttl", 0));
    add_login(claims, key, code, field_str(req, "code", ""), access);
    json_object_update_missing(claims, more);
    rc = sign(req, key, claims, &id_token);
    if (rc == OK)
        answer(req, exchange, access, buf_str(&id_token));
    buf_close(&id_token);
    return rc;
}

static int exchange_code(struct request *req, struct exchange *exchange)
{
    json_t *code, *key, *more;
    bool is_in;
    int rc = take_code(req, exchange, &code);
    if (rc != OK || exchange->is_refused)
        return rc;
    const char *entity_id = json_str(code, "entity_id", "");
    rc = client_admits(req, exchange->client, entity_id, &is_in);
    if (rc == OK && !is_in)
        return refuse(req, exchange, 400, "invalid_grant", "identity entity not authorized by client assignment");
    if (rc == OK)
        rc = provider_claims(req, code, &more);
    if (rc == ERR_INVALID)
        return refuse(req, exchange, 400, "invalid_request", arena_strdup(&req->arena, err_text(&req->err)));
    if (rc == OK)
        rc = load_key(req, exchange->client, &key);
    return rc == OK ? give_tokens(req, exchange, code, key, more) : rc;
}

/* ---- For the client itself ---- */

static int give_own(struct request *req, struct exchange *exchange)
{
    struct buf token = BUF_INIT;
    char id[37];
    json_t *key;
    if (strstr(arena_join(&req->arena, " ", field_str(req, "scope", ""), " ", NULL), " openid ") == NULL)
        return refuse(req, exchange, 400, "invalid_request", "scope parameter must contain the \"openid\" value");
    int rc = load_key(req, exchange->client, &key);
    if (rc != OK)
        return rc;
    json_t *claims =
        usual_claims(req, exchange, exchange->client_id, json_int(exchange->client, "access_token_ttl", 0));
    random_uuid(id);
    json_object_set_new(claims, "jti", json_string(id));
    rc = sign(req, key, claims, &token);
    if (rc == OK)
        answer(req, exchange, buf_str(&token), NULL);
    buf_close(&token);
    return rc;
}

int provider_token(struct request *req)
{
    static const struct {
        const char *type; /* also the client's setting that allows it */
        int (*give)(struct request *req, struct exchange *exchange);
    } grants[] = {{"authorization_code", exchange_code}, {"client_credentials", give_own}};
    struct exchange exchange = {0};
    const char *type = field_str(req, "grant_type", "");
    int rc = check_client(req, &exchange);
    if (rc != OK || exchange.is_refused)
        return rc;
    for (size_t i = 0; i < sizeof grants / sizeof grants[0]; i++) {
        if (strcmp(grants[i].type, type) != 0)
            continue;
        if (!json_flag(exchange.client, grants[i].type, false))
            return refuse(req, &exchange, 400, "invalid_grant",
                          "client is not authorized to use given credentials flow");
        return grants[i].give(req, &exchange);
    }
    return refuse(req, &exchange, 400, "unsupported_grant_type", "unsupported grant_type or parameter is empty value");
}

/* ---- Asking again: OpenID Connect Core 1.0, 5.3 ---- */

/* What is sealed in the token, if all that it depends on still holds; ERR_NOTFOUND. */
static int open_access(struct request *req, json_t **ret_grant)
{
    json_t *client, *provider;
    const char *key, *name = capture(req, "name");
    const char *token = req->client_token != NULL ? req->client_token : authorization(req, "Bearer");
    bool is_in;
    int rc = token != NULL ? record_load(req, &oidc_providers, name, &provider) : ERR_NOTFOUND;
    if (rc == OK)
        rc = provider_carried_key(req, false, &key);
    if (rc == OK)
        rc = carried_open(req, key, token, ret_grant);
    if (rc == OK && (strcmp(json_str(*ret_grant, "kind", ""), ACCESS) != 0 ||
                     strcmp(json_str(*ret_grant, "provider", ""), name) != 0))
        return ERR_NOTFOUND;
    if (rc == OK)
        rc = check_not_revoked(req, *ret_grant);
    if (rc == OK)
        rc = client_find(req, json_str(*ret_grant, "client_id", ""), &client);
    if (rc == OK)
        rc = client_admits(req, client, json_str(*ret_grant, "entity_id", ""), &is_in);
    return rc == OK && !(is_in && provider_admits(provider, client)) ? ERR_NOTFOUND : rc;
}

int provider_userinfo(struct request *req)
{
    json_t *access, *claims;
    int rc = open_access(req, &access);
    if (rc == ERR_NOTFOUND)
        return provider_refuse(req, 401, "invalid_token", "permission denied", NULL);
    if (rc == OK)
        rc = provider_claims(req, access, &claims);
    if (rc != OK)
        return rc;
    json_object_set(claims, "sub", json_object_get(access, "entity_id"));
    reply_data(req, json_incref(claims));
    return OK;
}
