/* SPDX-License-Identifier: Apache-2.0 */
/* userinfo.c — fetches the claims that a provider omits from its ID tokens: OpenID Connect Core 1.0, section 5.3. */
#include <string.h>
#include <strings.h>

#include "auth/fetch.h"
#include "auth/jwt/jwt_private.h"
#include "base/json.h"
#include "base/utf8.h"

#define SIGNED_TYPE "application/jwt"

/*
 * Decodes bytes that are invalid in UTF-8 as ISO 8859-1, the default of Java servlets, which some providers send.
 * Replacing them with U+FFFD could make different names equal.
 */
static void decode_stray_bytes(const struct buf *body, struct buf *ret_text)
{
    if (body->len == 0)
        return;
    const char *at = (const char *)body->data, *end = at + body->len;
    while (at < end) {
        const char *next = at;
        if (utf8_next(&next, end) >= 0) {
            buf_put(ret_text, at, (size_t)(next - at));
            at = next;
        } else {
            utf8_put(ret_text, (uint8_t)*at++);
        }
    }
}

static int parse_plain(struct request *req, const struct buf *body, json_t **ret_info, struct err *err)
{
    struct buf text = BUF_INIT;
    struct err ignored = {0};
    decode_stray_bytes(body, &text);
    int rc = json_parse(buf_str(&text), text.len, ret_info, &ignored);
    buf_close(&text);
    if (rc != OK)
        return err_set(err, ERR_UPSTREAM, "its response is not valid JSON");
    request_own(req, *ret_info);
    return OK;
}

/* Section 5.3.2 only recommends an audience, so a response without one is accepted. */
static bool is_for_client(struct request *req, const json_t *config, const json_t *info)
{
    json_t *audiences = claim_list(json_object_get(info, "aud"));
    request_own(req, audiences);
    return json_array_size(audiences) == 0 || json_list_has(audiences, json_str(config, "oidc_client_id", ""));
}

static int parse_signed(struct request *req, const json_t *config, struct buf *body, json_t **ret_info, struct err *err)
{
    const char *text = buf_str(body);
    int rc = jwt_verify_signature(req, config, arena_strndup(&req->arena, text, strcspn(text, " \r\n")), ret_info, err);
    if (rc == OK && !is_for_client(req, config, *ret_info))
        return err_set(err, ERR_UPSTREAM, "its response is signed for another client (aud)");
    return rc == ERR_DENIED ? err_set(err, ERR_UPSTREAM, "its response is not signed by one of the provider's keys")
                            : rc;
}

/* ERR_UPSTREAM if there is no usable answer. */
static int fetch_info(struct request *req, const json_t *config, const struct fetch *fetch, json_t **ret_info,
                      struct err *err)
{
    struct buf body = BUF_INIT;
    int status, rc = fetch_bytes(req, fetch, &status, &body, err);
    bool is_signed = strncasecmp(json_str(fetch->headers, "content-type", ""), SIGNED_TYPE, strlen(SIGNED_TYPE)) == 0;
    if (rc == OK && status != 200)
        rc = err_set(err, ERR_UPSTREAM, "it answered with HTTP status %d", status);
    if (rc == OK)
        rc = is_signed ? parse_signed(req, config, &body, ret_info, err) : parse_plain(req, &body, ret_info, err);
    buf_close(&body);
    return rc;
}

/* Keeps the issuer and audience of the ID token: they have been verified, and each renewal checks them again. */
static int merge_info(json_t *claims, json_t *info, struct err *err)
{
    if (strcmp(json_str(info, "sub", ""), json_str(claims, "sub", "")) != 0) /* section 5.3.2 */
        return err_set(err, ERR_UPSTREAM, "its response is not about this user");
    json_object_del(info, "iss");
    json_object_del(info, "aud");
    json_object_update(claims, info);
    return OK;
}

int oidc_add_userinfo(struct request *req, const json_t *config, const json_t *told, struct claim_sources *sources,
                      json_t *claims)
{
    const struct fetch fetch = {.url = json_str(told, "userinfo_endpoint", ""),
                                .ca_pem = json_str(config, "oidc_discovery_ca_pem", ""),
                                .bearer = sources->access_token,
                                .follows_redirects = true,
                                .headers = json_pack("{s:s}", "content-type", "")};
    struct err err = {0};
    json_t *info = NULL;
    request_own(req, fetch.headers);
    if (fetch.url[0] == '\0')
        return OK;
    int rc = fetch.bearer[0] != '\0' ? fetch_info(req, config, &fetch, &info, &err)
                                     : err_set(&err, ERR_UPSTREAM, "the provider sent no access token");
    if (rc == OK)
        rc = merge_info(claims, info, &err);
    if (rc != ERR_UPSTREAM)
        return rc == OK ? OK : fail_with(req, &err);
    sources->userinfo_error = arena_printf(&req->arena, "the provider's userinfo failed: %s", err_text(&err));
    login_log_unknown(req, sources->userinfo_error);
    return OK;
}
