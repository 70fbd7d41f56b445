/* SPDX-License-Identifier: Apache-2.0 */
/*
 * provider_authorize.c — somebody who is logged in here wants to be logged in to a client, and gets a code for it:
 * OpenID Connect Core 1.0, 3.1.2; RFC 7636 (PKCE).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/secret.h"
#include "core/engine/carried.h"
#include "core/engine/oauth.h"
#include "core/records/token/token.h"
#include "secrets/identity/provider_private.h"

#define GOOD_FOR_S    300
#define NUMBER_LENGTH 16
#define CHALLENGE_MIN 43
#define CHALLENGE_MAX 128

/* What is asked for, as far as it is known; and why it is refused. */
struct asked {
    json_t *provider, *client;
    const json_t *scopes;
    const char *error, *description;
};

static bool refuse(struct asked *asked, const char *error, const char *description)
{
    asked->error = error;
    asked->description = description;
    return false;
}

/* ---- The client ---- */

static int load(struct request *req, struct asked *asked)
{
    const char *client_id = field_str(req, "client_id", "");
    int rc = record_load(req, &oidc_providers, capture(req, "name"), &asked->provider);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    rc = client_find(req, client_id, &asked->client);
    if (rc == ERR_NOTFOUND)
        refuse(asked, "invalid_client_id",
               client_id[0] == '\0' ? "client_id parameter is required" : "client with client_id not found");
    return rc == ERR_NOTFOUND ? OK : rc;
}

static bool check_redirect(struct request *req, struct asked *asked)
{
    const char *uri = field_str(req, "redirect_uri", "");
    if (uri[0] == '\0')
        return refuse(asked, "invalid_request", "redirect_uri parameter is required");
    return oauth_may_return_to(req, json_list_at(asked->client, "redirect_uris"), uri) ||
           refuse(asked, "invalid_redirect_uri", "redirect_uri is not allowed for the client");
}

/* Needs no token, because prompt=none must be answered without a login: OpenID Connect Core 1.0, 3.1.2.6. */
int provider_verify_redirect(struct request *req)
{
    struct asked asked = {0};
    int rc = load(req, &asked);
    if (rc != OK)
        return rc;
    if (asked.error != NULL || !check_redirect(req, &asked))
        return provider_refuse(req, 400, asked.error, asked.description, NULL);
    reply_data(req, json_pack("{s:b}", "verified", true));
    return OK;
}

static bool check_client(struct request *req, struct asked *asked)
{
    if (!json_flag(asked->client, "authorization_code", true))
        return refuse(asked, "invalid_grant", "client not allowed to perform authorization code credential flow");
    if (!check_redirect(req, asked))
        return false;
    if (asked->provider == NULL)
        return refuse(asked, "invalid_request", "provider not found");
    if (!provider_admits(asked->provider, asked->client))
        return refuse(asked, "unauthorized_client", "client is not authorized to use the provider");
    return true;
}

/* ---- What it wants ---- */

/* Those that the provider has; others are passed over. False: "openid" is not among them. */
static bool read_scopes(struct request *req, struct asked *asked)
{
    json_t *scopes = json_array();
    char *rest = arena_strdup(&req->arena, field_str(req, "scope", "")), *scope;
    bool has_openid = false;
    request_own(req, scopes);
    while ((scope = strtok_r(rest, " ", &rest)) != NULL) {
        has_openid = has_openid || strcmp(scope, "openid") == 0;
        if (json_list_has(json_list_at(asked->provider, "scopes_supported"), scope) && !json_list_has(scopes, scope))
            json_array_append_new(scopes, json_string(scope));
    }
    asked->scopes = scopes;
    return has_openid;
}

static bool check_challenge(struct request *req, struct asked *asked)
{
    const char *challenge = field_str(req, "code_challenge", ""),
               *method = field_str(req, "code_challenge_method", "plain");
    size_t len = strlen(challenge);
    if (len == 0)
        return strcmp(json_str(asked->client, "client_type", ""), "public") != 0 ||
               refuse(asked, "invalid_request", "PKCE is required for public clients");
    if (strcmp(method, "plain") != 0 && strcmp(method, "S256") != 0)
        return refuse(asked, "invalid_request", "invalid code_challenge_method");
    return (len >= CHALLENGE_MIN && len <= CHALLENGE_MAX) || refuse(asked, "invalid_request", "invalid code_challenge");
}

static bool check_wishes(struct request *req, struct asked *asked)
{
    const char *type = field_str(req, "response_type", "");
    if (!read_scopes(req, asked))
        return refuse(asked, "invalid_request", "scope parameter must contain the \"openid\" value");
    if (type[0] == '\0')
        return refuse(asked, "invalid_request", "response_type parameter is required");
    if (strcmp(type, "code") != 0)
        return refuse(asked, "unsupported_response_type", "unsupported response_type value");
    if (field_given(req, "max_age") && field_int(req, "max_age", 0) <= 0)
        return refuse(asked, "invalid_request", "max_age must be greater than zero");
    return check_challenge(req, asked);
}

/* ---- Who wants it ---- */

/* How long ago he logged in here. */
static int64_t age_s(const struct request *req)
{
    return request_time_s(req) - req->token->created_s;
}

static int check_person(struct request *req, struct asked *asked)
{
    bool is_in = false;
    int rc = OK;
    if (req->token->entity_id[0] == '\0')
        refuse(asked, "access_denied", "identity entity must be associated with the request");
    else if (req->token->entity_scope !=
             NULL) /* the application would give it the rights of all of the entity's groups */
        refuse(asked, "access_denied", "a token that was created with named policies cannot log in as its creator");
    else if ((rc = client_admits(req, asked->client, req->token->entity_id, &is_in)) == OK && !is_in)
        refuse(asked, "access_denied", "identity entity not authorized by client assignment");
    else if (age_s(req) > field_int(req, "max_age", INT64_MAX))
        refuse(asked, "max_age_violation", "active re-authentication is required by max_age");
    return rc;
}

/* ---- The code ---- */

static int give_code(struct request *req, const struct asked *asked, const char *state)
{
    char number[NUMBER_LENGTH + 1];
    const char *key;
    int rc = provider_carried_key(req, false, &key);
    if (rc != OK)
        return rc;
    random_base62(number, NUMBER_LENGTH);
    json_t *code =
        json_pack("{s:s, s:s, s:s, s:I, s:O, s:s, s:O, s:s}", "kind", CODE, "provider", capture(req, "name"), "number",
                  number, "ends", (json_int_t)(request_time_s(req) + GOOD_FOR_S), "client_id",
                  json_object_get(asked->client, "client_id"), "redirect_uri", field_str(req, "redirect_uri", ""),
                  "scopes", asked->scopes, "entity_id", req->token->entity_id);
    request_own(req, code);
    json_object_set(code, "generation", json_object_get(req->token->record, "generation"));
    json_object_set_new(code, "nonce", json_string(field_str(req, "nonce", "")));
    json_object_set_new(code, "auth_time",
                        json_integer(field_given(req, "max_age") ? request_clock_s(req) - age_s(req) : 0));
    json_object_set_new(code, "challenge", json_string(field_str(req, "code_challenge", "")));
    json_object_set_new(code, "is_hashed",
                        json_boolean(strcmp(field_str(req, "code_challenge_method", ""), "S256") == 0));
    if ((rc = provider_note_login(req, code)) == OK)
        reply_data(req, json_pack("{s:s, s:s}", "code", carried_seal(req, key, code, GOOD_FOR_S), "state", state));
    return rc;
}

int provider_authorize(struct request *req)
{
    const char *state = field_str(req, "state", "");
    struct asked asked = {0};
    if (field_str(req, "request", "")[0] != '\0')
        return provider_refuse(req, 400, "request_not_supported", "request parameter is not supported", "");
    if (field_str(req, "request_uri", "")[0] != '\0')
        return provider_refuse(req, 400, "request_uri_not_supported", "request_uri parameter is not supported", "");
    int rc = load(req, &asked);
    if (rc == OK && asked.error == NULL && check_client(req, &asked) && check_wishes(req, &asked))
        rc = check_person(req, &asked);
    if (rc != OK)
        return rc;
    return asked.error != NULL ? provider_refuse(req, 400, asked.error, asked.description, state)
                               : give_code(req, &asked, state);
}
