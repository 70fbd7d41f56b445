/* SPDX-License-Identifier: Apache-2.0 */
/* oidc_finish.c — the end of a login with a browser: who was it? */
#include <string.h>

#include "auth/fetch.h"
#include "auth/jwt/jwt_private.h"
#include "base/json.h"
#include "base/log.h"
#include "base/secret.h"
#include "base/url.h"
#include "core/engine/carried.h"

#define SKEW_S 60 /* between the provider's clock and ours */

static int refuse(struct request *req, const char *why)
{
    return fail(req, ERR_INVALID, "Vault login failed. %s", why);
}

/* ---- The provider's tokens ---- */

/* How the provider wants to know who asks (RFC 6749, 2.3.1): the usual way, unless it says that it takes others only.
 */
bool oidc_uses_basic_auth(const json_t *told)
{
    const json_t *ways = json_list_at(told, "token_endpoint_auth_methods_supported");
    return ways == NULL || json_list_has(ways, "client_secret_basic");
}

/* Shows the client's secret in the one place or the other. */
static void put_secret(const json_t *config, const json_t *told, struct buf *form, struct buf *basic)
{
    const char *id = json_str(config, "oidc_client_id", ""), *secret = json_str(config, "oidc_client_secret", "");
    if (!oidc_uses_basic_auth(told)) {
        url_put_pair(form, "client_id", id);
        url_put_pair(form, "client_secret", secret);
        return;
    }
    url_put_escaped(basic, id, "");
    buf_puts(basic, ":");
    url_put_escaped(basic, secret, "");
}

int oidc_post(struct request *req, const json_t *config, const json_t *told, const char *endpoint, struct buf *form,
              int *ret_status, json_t **ret_answer, struct err *err)
{
    struct buf basic = BUF_INIT;
    put_secret(config, told, form, &basic);
    const struct fetch fetch = {.url = json_str(told, endpoint, ""),
                                .ca_pem = json_str(config, "oidc_discovery_ca_pem", ""),
                                .form = buf_str(form),
                                .is_unpaced = req->route->handler == oidc_poll, /* slow_down may come as 429 */
                                .is_once = true, /* a provider revokes the tokens of a code that it sees twice */
                                .basic = basic.len > 0 ? buf_str(&basic) : NULL};
    int rc = fetch_json(req, &fetch, ret_status, ret_answer, err);
    buf_close(form);
    buf_close(&basic);
    return rc;
}

static int ask_for_tokens(struct request *req, const json_t *config, const json_t *told, const json_t *login,
                          int *ret_status, json_t **ret_tokens, struct err *err)
{
    struct buf form = BUF_INIT;
    url_put_pair(&form, "grant_type", "authorization_code");
    url_put_pair(&form, "code", field_str(req, "code", ""));
    url_put_pair(&form, "redirect_uri", json_str(login, "redirect_uri", ""));
    url_put_pair(&form, "code_verifier", json_str(login, "verifier", ""));
    return oidc_post(req, config, told, "token_endpoint", &form, ret_status, ret_tokens, err);
}

/* The tokens that a code stands for; the request's. A code is good once, and this handler may start over. */
static int exchange(struct request *req, const json_t *config, const json_t *told, const json_t *login,
                    json_t **ret_tokens)
{
    struct err err = {0};
    json_t *tokens = NULL;
    int status = 0;
    if ((*ret_tokens = req->given_once) != NULL)
        return OK;
    int rc = ask_for_tokens(req, config, told, login, &status, &tokens, &err);
    if (rc != OK && rc != ERR_UPSTREAM)
        return fail_with(req, &err);
    if (rc == OK && status == 200) {
        *ret_tokens = req->given_once = tokens;
        return OK;
    }
    const char *why = json_str(tokens, "error_description", json_str(tokens, "error", ""));
    fail(req, ERR_INVALID, "Vault login failed. Error exchanging oidc code: \"%.200s\".",
         rc != OK ? err_text(&err) : why);
    json_decref(tokens);
    return ERR_INVALID;
}

/* ---- What they say ---- */

int oidc_check_claims(struct request *req, claims_checker *check, const json_t *config, const json_t *role,
                      const json_t *claims)
{
    json_t *issuer = json_pack("{s:s}", "bound_issuer", json_str(config, "oidc_discovery_url", ""));
    json_t *for_us = json_copy((json_t *)role);
    json_object_set_new(for_us, "bound_audiences", json_pack("[s]", json_str(config, "oidc_client_id", "")));
    request_own(req, issuer);
    request_own(req, for_us);
    int rc = check(req, issuer, for_us, claims);
    if (rc == OK && json_array_size(json_list_at(role, "bound_audiences")) > 0)
        rc = check(req, issuer, role, claims);
    return rc;
}

/* That the token is the provider's, for us, for this login: section 3.1.3.7. */
static int check_token(struct request *req, const json_t *config, const json_t *role, const json_t *login,
                       const json_t *claims)
{
    int64_t max_age_s = json_int(role, "max_age", 0), now_s = request_clock_s(req);
    int rc = oidc_check_claims(req, claims_check, config, role, claims);
    if (rc != OK)
        return rc;
    if (!secret_equal_str(json_str(claims, "nonce", ""), json_str(login, "nonce", "")))
        return refuse(req, "invalid ID token nonce.");
    if (json_str(claims, "sub", "")[0] == '\0')
        return refuse(req, "the ID token does not say whose it is (sub)");
    if (max_age_s > 0 && json_int(claims, "auth_time", 0) < now_s - max_age_s - SKEW_S)
        return refuse(req, "the user logged in to the provider longer ago than max_age");
    return OK;
}

/* Issuer and audience stay those of the ID token, which were checked, and are again at each renewal. */
static void take_user_info(json_t *claims, json_t *info)
{
    json_object_del(info, "iss");
    json_object_del(info, "aud");
    json_object_update(claims, info);
}

/* Many providers tell the groups only there. Without an answer the token's own claims have to do. */
static int add_user_info(struct request *req, const json_t *config, const json_t *told, const char *access_token,
                         json_t *claims)
{
    const struct fetch fetch = {.url = json_str(told, "userinfo_endpoint", ""),
                                .ca_pem = json_str(config, "oidc_discovery_ca_pem", ""),
                                .bearer = access_token};
    struct err err = {0};
    json_t *info = NULL;
    int status;
    if (fetch.url[0] == '\0' || access_token[0] == '\0')
        return OK;
    int rc = fetch_json(req, &fetch, &status, &info, &err);
    if (rc != OK && rc != ERR_UPSTREAM)
        return fail_with(req, &err);
    if (rc != OK || status != 200)
        log_warn("auth", "cannot fetch further data about a user from the OIDC provider: %s",
                 rc != OK ? err_text(&err) : "it refused");
    else if (strcmp(json_str(info, "sub", ""), json_str(claims, "sub", "")) != 0) /* section 5.3.2 */
        log_warn("auth", "the OIDC provider returned data about another user, which was ignored");
    else
        take_user_info(claims, info);
    json_decref(info);
    return OK;
}

static int finish(struct request *req, const json_t *config, const json_t *told, const json_t *role,
                  const json_t *login)
{
    json_t *tokens, *claims;
    int rc = (jwt_role_is_device(role) ? oidc_device_exchange : exchange)(req, config, told, login, &tokens);
    if (rc == OK)
        rc = jwt_check_signature(req, config, json_str(tokens, "id_token", ""), &claims);
    if (rc == OK)
        rc = check_token(req, config, role, login, claims);
    if (rc != OK)
        return rc;
    json_object_del(claims, "nonce");
    rc = add_user_info(req, config, told, json_str(tokens, "access_token", ""), claims);
    if (rc == OK)
        rc = provider_find_groups(req, config, role, json_str(tokens, "access_token", ""), claims);
    return rc == OK ? jwt_admit(req, json_str(login, "role", ""), role, claims) : rc;
}

/* ---- The request ---- */

/* What the provider says of why it let nobody in is one of a few words: section 3.1.2.6. */
static int check_answer(struct request *req, const json_t *config)
{
    const char *error = field_str(req, "error", ""), *issuer = json_str(config, "oidc_discovery_url", "");
    if (error[0] != '\0')
        return refuse(req, error[strspn(error, "abcdefghijklmnopqrstuvwxyz_")] == '\0' ? error
                                                                                       : "The provider let nobody in.");
    if (strcmp(field_str(req, "iss", issuer), issuer) != 0) /* RFC 9207 */
        return refuse(req, "The response comes from another provider.");
    return field_str(req, "code", "")[0] != '\0' ? OK : refuse(req, "No code or id_token received.");
}

/* A state is good for one flow only: that of a device has no nonce. */
static int check_state(struct request *req, const json_t *role, const json_t *login, bool is_poll)
{
    const char *client_nonce = json_str(login, "client_nonce", "");
    if (is_poll != (json_object_get(login, "device_code") != NULL) || is_poll != jwt_role_is_device(role))
        return refuse(req, "The login was started with another callback_mode.");
    if (client_nonce[0] != '\0' && !secret_equal_str(field_str(req, "client_nonce", ""), client_nonce))
        return fail(req, ERR_INVALID, "invalid client_nonce");
    return OK;
}

static int complete(struct request *req, bool is_poll)
{
    struct err err = {0};
    const json_t *config;
    json_t *login, *role, *told;
    int rc = jwt_config_load(req, &config);
    if (rc == OK)
        rc = carried_open(req, json_str(config, "state_key", ""), field_str(req, "state", ""), &login);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "Vault login failed. Expired or missing OAuth state.");
    if (rc != OK)
        return rc;
    rc = jwt_role_load(req, json_str(login, "role", ""), &role);
    if (rc == ERR_NOTFOUND)
        return refuse(req, "Role could not be found");
    if (rc == OK && !is_poll)
        rc = check_answer(req, config);
    if (rc == OK)
        rc = check_state(req, role, login, is_poll);
    if (rc != OK)
        return rc;
    if ((rc = login_check_address(req, json_list_at(role, "token_bound_cidrs"))) != OK)
        return rc;
    rc = jwt_service_get(req, config, false, &told, &err);
    if (rc != OK)
        return rc == ERR_UPSTREAM ? refuse(req, err_text(&err)) : fail_with(req, &err);
    request_own(req, told);
    return finish(req, config, told, role, login);
}

int oidc_callback(struct request *req)
{
    return complete(req, false);
}

int oidc_poll(struct request *req)
{
    return complete(req, true);
}
