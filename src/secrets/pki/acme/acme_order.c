/* SPDX-License-Identifier: Apache-2.0 */
/* acme_order.c — for what names somebody wants a certificate, and his proofs of them: RFC 8555, 7.4 and 7.5. */
#include <arpa/inet.h>
#include <string.h>

#include "base/secret.h"
#include "core/engine/request.h"
#include "core/engine/room.h"
#include "secrets/pki/acme/acme.h"

#define GOOD_FOR_S      86400
#define IDENTIFIERS_MAX 100
#define ORDERS_MAX      500 /* of an account, that have not ended */
#define NAMES_MAX       500 /* in those of an account without a certificate */
#define TOKEN_LENGTH    32

/* ---- Records of an account ---- */

const char *acme_path(struct request *req, const struct acme *acme, const char *dir, const char *id)
{
    return arena_join(&req->arena, "acme/", dir, acme->account_id, "/", id, NULL);
}

int acme_record(struct request *req, const struct acme *acme, const char *dir, const char *id, json_t **ret_record)
{
    if (strchr(id, '/') != NULL)
        return ERR_NOTFOUND;
    int rc = mount_get(req, acme_path(req, acme, dir, id), ret_record);
    if (rc == OK)
        request_own(req, *ret_record);
    return rc;
}

int acme_load(struct request *req, const struct acme *acme, const char *dir, json_t **ret_record)
{
    return acme_record(req, acme, dir, acme_name(acme, "id"), ret_record);
}

int acme_save(struct request *req, const struct acme *acme, const char *dir, const char *id, const json_t *record)
{
    return mount_put(req, acme_path(req, acme, dir, id), record);
}

bool acme_is_over(const struct request *req, const json_t *record)
{
    return json_int(record, "expires_s", 0) <= request_time_s(req);
}

/* ---- Orders ---- */

int acme_order_status(struct request *req, const struct acme *acme, const json_t *order, const char **ret_status)
{
    json_t *id, *authorization;
    size_t i;
    *ret_status = json_object_get(order, "serial") != NULL ? "valid" : acme_is_over(req, order) ? "invalid" : "ready";
    if (strcmp(*ret_status, "ready") != 0)
        return OK;
    json_array_foreach(json_list_at(order, "authorizations"), i, id)
    {
        int rc = acme_record(req, acme, ACME_AUTHORIZATIONS, json_string_value(id), &authorization);
        if (rc != OK && rc != ERR_NOTFOUND)
            return rc;
        const char *status = rc == OK ? json_str(authorization, "status", "") : "invalid";
        if (strcmp(status, "pending") == 0 && strcmp(*ret_status, "ready") == 0)
            *ret_status = "pending";
        else if (strcmp(status, "pending") != 0 && strcmp(status, "valid") != 0)
            *ret_status = "invalid";
    }
    return OK;
}

int acme_order_show(struct request *req, struct acme *acme, int status, const char *id, const json_t *order)
{
    json_t *urls = json_array(), *authorization;
    const char *state;
    size_t i;
    int rc = acme_order_status(req, acme, order, &state);
    json_array_foreach(json_list_at(order, "authorizations"), i, authorization)
        json_array_append_new(urls, acme_url(acme, "authorization/", json_string_value(authorization), ""));
    json_t *shown =
        json_pack("{s:s, s:s, s:O, s:o, s:o}", "status", state, "expires",
                  time_text(req, json_int(order, "expires_s", 0)), "identifiers", json_object_get(order, "identifiers"),
                  "authorizations", urls, "finalize", acme_url(acme, "order/", id, "/finalize"));
    if (strcmp(state, "valid") == 0)
        json_object_set_new(shown, "certificate", acme_url(acme, "order/", id, "/cert"));
    request_own(req, shown);
    return rc == OK ? acme_answer(req, acme, status, json_incref(shown), arena_join(&req->arena, "order/", id, NULL))
                    : rc;
}

int acme_order_read(struct request *req, struct acme *acme)
{
    json_t *order;
    int rc = acme_load(req, acme, ACME_ORDERS, &order);
    if (rc == ERR_NOTFOUND)
        return acme_refuse(req, "malformed", "there is no such order");
    return rc == OK ? acme_order_show(req, acme, 200, acme_name(acme, "id"), order) : rc;
}

int acme_orders_list(struct request *req, struct acme *acme)
{
    json_t *ids, *id, *urls = json_array();
    size_t i;
    request_own(req, urls);
    int rc = mount_list(req, acme_path(req, acme, ACME_ORDERS, ""), &ids);
    if (rc != OK)
        return rc;
    json_array_foreach(ids, i, id) json_array_append_new(urls, acme_url(acme, "order/", json_string_value(id), ""));
    json_decref(ids);
    return acme_answer(req, acme, 200, json_pack("{s:O}", "orders", urls), NULL);
}

/* ---- What is wanted ---- */

/* "*.example.com" → "example.com" */
static const char *base_of(const char *name)
{
    return strncmp(name, "*.", 2) == 0 ? name + 2 : name;
}

static bool is_address(const char *text)
{
    unsigned char address[sizeof(struct in6_addr)];
    return inet_pton(AF_INET, text, address) == 1 || inet_pton(AF_INET6, text, address) == 1;
}

static int check_identifier(struct request *req, const struct acme *acme, const json_t *identifier,
                            const json_t *domains)
{
    const char *type = json_str(identifier, "type", ""), *value = json_str(identifier, "value", "");
    bool is_ip = strcmp(type, "ip") == 0;
    if (!is_ip && strcmp(type, "dns") != 0)
        return acme_refuse(req, "unsupportedIdentifier", "unsupported identifier type %.32s", type);
    if (is_ip ? !is_address(value) : !domain_is_hostname(base_of(value)) || is_address(value))
        return acme_refuse(req, "malformed", "value argument (%.128s) is not a name of this type", value);
    if (is_ip ? !json_flag(acme->role, "allow_ip_sans", false) : !domain_is_allowed(acme->role, domains, value))
        return acme_refuse(req, "rejectedIdentifier", "the role does not allow %.128s", value);
    return OK;
}

/* Each once, and as certificates have them; ret_list: the request's. */
static int take_identifiers(struct request *req, const struct acme *acme, json_t **ret_list)
{
    json_t *asked = json_object_get(acme->payload, "identifiers"), *one, *list = json_array(), *seen = json_object();
    json_t *domains;
    size_t i;
    request_own(req, list);
    request_own(req, seen);
    int rc = pki_role_patterns(req, acme->role, "allowed_domains", "allowed_domains_template", &domains);
    if (rc == OK && (!json_is_array(asked) || json_array_size(asked) == 0 || json_array_size(asked) > IDENTIFIERS_MAX))
        return acme_refuse(req, "malformed", "an order is for 1 to %d identifiers", IDENTIFIERS_MAX);
    if (json_object_get(acme->payload, "notBefore") != NULL || json_object_get(acme->payload, "notAfter") != NULL)
        return acme_refuse(req, "malformed", "NotBefore and NotAfter are not supported");
    json_array_foreach(asked, i, one)
    {
        const char *value = arena_lower(&req->arena, json_str(one, "value", ""));
        json_t *identifier = json_pack("{s:s, s:s}", "type", json_str(one, "type", ""), "value", value);
        request_own(req, identifier);
        if (rc == OK)
            rc = check_identifier(req, acme, identifier, domains);
        if (rc == OK && json_object_get(seen, value) == NULL)
            json_array_append(list, identifier);
        json_object_set_new(seen, value, json_true());
    }
    *ret_list = list;
    return rc;
}

static void add_challenge(json_t *challenges, const char *type)
{
    char token[TOKEN_LENGTH + 1];
    random_base62(token, TOKEN_LENGTH);
    json_array_append_new(challenges, json_pack("{s:s, s:s, s:s}", "type", type, "status", "pending", "token", token));
}

/* A wildcard can only be proved in the DNS, and an address only outside of it. */
static int ask_for_proof(struct request *req, const struct acme *acme, const json_t *identifier, int64_t expires_s,
                         json_t *ids)
{
    const char *value = json_str(identifier, "value", "");
    bool is_wildcard = base_of(value) != value, is_ip = strcmp(json_str(identifier, "type", ""), "ip") == 0;
    json_t *challenges = json_array();
    char id[37];
    random_uuid(id);
    if (!is_wildcard)
        add_challenge(challenges, "http-01");
    if (!is_ip)
        add_challenge(challenges, "dns-01");
    if (!is_wildcard)
        add_challenge(challenges, "tls-alpn-01");
    json_t *authorization =
        json_pack("{s:{s:O, s:s}, s:b, s:s, s:I, s:o}", "identifier", "type", json_object_get(identifier, "type"),
                  "value", base_of(value), "wildcard", is_wildcard, "status", "pending", "expires_s",
                  (json_int_t)expires_s, "challenges", challenges);
    request_own(req, authorization);
    json_array_append_new(ids, json_string(id));
    return acme_save(req, acme, ACME_AUTHORIZATIONS, id, authorization);
}

/* For an order of so many names. */
static int make_room(struct request *req, const struct acme *acme, size_t n_names)
{
    struct acme_orders orders;
    int rc = acme_drop_old(req, acme, &orders);
    if (rc != OK)
        return rc;
    if (orders.n >= ORDERS_MAX)
        return acme_refuse(req, "rateLimited", "the account has %zu orders already", orders.n);
    if (json_object_get(acme->account, "place") != NULL && orders.n_names + n_names > NAMES_MAX)
        return acme_refuse(req, "rateLimited",
                           "the account has ordered certificates for %zu names already: finish one of them first",
                           orders.n_names);
    return OK;
}

int acme_order_new(struct request *req, struct acme *acme)
{
    json_t *identifiers = NULL, *identifier, *ids = json_array();
    int64_t expires_s = request_time_s(req) + GOOD_FOR_S;
    char id[37];
    size_t i;
    request_own(req, ids);
    int rc = take_identifiers(req, acme, &identifiers);
    if (rc == OK)
        rc = make_room(req, acme, json_array_size(identifiers));
    if (rc != OK)
        return rc;
    json_array_foreach(identifiers, i, identifier)
    {
        if (rc == OK)
            rc = ask_for_proof(req, acme, identifier, expires_s, ids);
    }
    json_t *order = json_pack("{s:O, s:O, s:I}", "identifiers", identifiers, "authorizations", ids, "expires_s",
                              (json_int_t)expires_s);
    request_own(req, order);
    random_uuid(id);
    if (rc == OK)
        rc = acme_save(req, acme, ACME_ORDERS, id, order);
    return rc == OK ? acme_order_show(req, acme, 201, id, order) : rc;
}

/* ---- Proofs ---- */

static json_t *show_challenge(const struct acme *acme, const char *id, const json_t *challenge)
{
    json_t *shown = json_copy((json_t *)challenge);
    json_object_set_new(shown, "url",
                        json_sprintf("%schallenge/%s/%s", acme->url, id, json_str(challenge, "type", "")));
    return shown;
}

int acme_authorization(struct request *req, struct acme *acme)
{
    json_t *authorization, *challenge, *challenges = json_array();
    const char *id = acme_name(acme, "id");
    size_t i;
    request_own(req, challenges);
    int rc = acme_load(req, acme, ACME_AUTHORIZATIONS, &authorization);
    if (rc == ERR_NOTFOUND)
        return acme_refuse(req, "malformed", "there is no such authorization");
    if (rc == OK && strcmp(json_str(acme->payload, "status", ""), "deactivated") == 0) {
        request_takes_access_away(req);
        json_object_set_new(authorization, "status", json_string("deactivated"));
        rc = acme_save(req, acme, ACME_AUTHORIZATIONS, id, authorization);
    }
    if (rc != OK)
        return rc;
    json_array_foreach(json_list_at(authorization, "challenges"), i, challenge)
        json_array_append_new(challenges, show_challenge(acme, id, challenge));
    json_t *shown = json_pack("{s:O, s:O, s:O, s:s}", "identifier", json_object_get(authorization, "identifier"),
                              "status", json_object_get(authorization, "status"), "challenges", challenges, "expires",
                              time_text(req, json_int(authorization, "expires_s", 0)));
    if (json_flag(authorization, "wildcard", false)) /* false is not to be said: 7.1.4 */
        json_object_set_new(shown, "wildcard", json_true());
    return acme_answer(req, acme, 200, shown, NULL);
}

static void settle(struct request *req, json_t *authorization, json_t *challenge, const char *why)
{
    const char *status = why == NULL ? "valid" : "invalid";
    json_object_set_new(authorization, "status", json_string(status));
    json_object_set_new(challenge, "status", json_string(status));
    if (why == NULL)
        json_object_set_new(challenge, "validated", json_string(time_text(req, request_time_s(req))));
    else
        json_object_set_new(challenge, "error",
                            json_pack("{s:s, s:s, s:i}", "type", "urn:ietf:params:acme:error:incorrectResponse",
                                      "detail", why, "status", 400));
}

/* Looks for the proof outside, and keeps what was found. */
static int look(struct request *req, const struct acme *acme, json_t *authorization, json_t *challenge)
{
    const char *token = json_str(challenge, "token", ""), *why;
    struct acme_check check = {
        .type = json_str(challenge, "type", ""),
        .name = json_str(json_object_get(authorization, "identifier"), "value", ""),
        .token = token,
        .answer = arena_join(&req->arena, token, ".", acme_thumbprint(req, acme->jwk), NULL),
        .resolver = json_str(acme->config, "dns_resolver", ""),
        .permitted = json_list_at(acme->config, "challenge_permitted_ip_ranges"),
        .excluded = json_list_at(acme->config, "challenge_excluded_ip_ranges"),
        .host = namespace_host_access(req),
    };
    int rc = request_waits_outside(req);
    if (rc == OK)
        rc = request_still_leading(req);
    if (rc != OK)
        return rc;
    bool is_his = acme_check(&req->arena, &check, &why);
    settle(req, authorization, challenge, is_his ? NULL : why);
    return acme_save(req, acme, ACME_AUTHORIZATIONS, acme_name(acme, "id"), authorization);
}

int acme_challenge(struct request *req, struct acme *acme)
{
    json_t *authorization, *one, *challenge = NULL;
    const char *id = acme_name(acme, "id");
    size_t i;
    int rc = acme_load(req, acme, ACME_AUTHORIZATIONS, &authorization);
    if (rc == OK) {
        json_array_foreach(json_list_at(authorization, "challenges"), i, one)
        {
            if (strcmp(json_str(one, "type", ""), acme_name(acme, "type")) == 0)
                challenge = one;
        }
    }
    if (rc == ERR_NOTFOUND || (rc == OK && challenge == NULL))
        return acme_refuse(req, "malformed", "there is no such challenge");
    bool is_open =
        rc == OK && strcmp(json_str(authorization, "status", ""), "pending") == 0 && !acme_is_over(req, authorization);
    if (is_open && !json_is_null(acme->payload))
        rc = look(req, acme, authorization, challenge);
    acme->up = arena_join(&req->arena, acme->url, "authorization/", id, NULL);
    return rc == OK ? acme_answer(req, acme, 200, show_challenge(acme, id, challenge), NULL) : rc;
}
