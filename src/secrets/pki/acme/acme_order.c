/* SPDX-License-Identifier: Apache-2.0 */
/* acme_order.c — for what names somebody wants a certificate: RFC 8555, 7.4. */
#include <arpa/inet.h>
#include <string.h>

#include "base/failpoint.h"
#include "base/secret.h"
#include "core/engine/request.h"
#include "secrets/pki/acme/acme.h"

#define GOOD_FOR_S      86400
#define IDENTIFIERS_MAX 100
#define ORDERS_MAX      500 /* of an account, that are pending or ready */
#define NAMES_MAX       500 /* in those of an account without a certificate */
#define TOKEN_LENGTH    32
#define RETRY_AFTER     "60" /* at a limit: an open order may be finished at any time */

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

int acme_order_load(struct request *req, const struct acme *acme, json_t **ret_order)
{
    int rc = acme_load(req, acme, ACME_ORDERS, ret_order);
    return rc == ERR_NOTFOUND ? acme_archive_load(req, acme, acme_name(acme, "id"), ret_order) : rc;
}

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
    int rc = acme_order_load(req, acme, &order);
    if (rc == ERR_NOTFOUND)
        return acme_refuse(req, "malformed", "there is no such order");
    if (rc == OK)
        rc = acme_retry_order(req, acme, order);
    return rc == OK ? acme_order_show(req, acme, 200, acme_name(acme, "id"), order) : rc;
}

int acme_orders_list(struct request *req, struct acme *acme)
{
    struct names *ids = names_new(NULL, 0);
    json_t *urls = json_array();
    request_own(req, urls);
    int rc = mount_names(req, acme_path(req, acme, ACME_ORDERS, ""), ids);
    if (rc == OK)
        rc = acme_archive_list(req, acme, ids);
    names_sort(ids);
    for (size_t i = 0; i < names_count(ids); i++)
        json_array_append_new(urls, acme_url(acme, "order/", names_at(ids, i), ""));
    names_free(ids);
    return rc == OK ? acme_answer(req, acme, 200, json_pack("{s:O}", "orders", urls), NULL) : rc;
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

static size_t orders_max(void)
{
    return failpoint("pki.few_orders") ? 5 : ORDERS_MAX;
}

/*
 * Archives finished orders, and counts the others. Only at the limit does it look for invalid ones, because reading
 * their authorizations conflicts with every validation.
 */
static int count_open_orders(struct request *req, const struct acme *acme, json_t *orders, size_t *ret_n)
{
    bool is_at_limit = json_object_size(orders) >= orders_max();
    size_t n_finished = 0;
    const char *id;
    json_t *order;
    json_object_foreach(orders, id, order)
    {
        const char *status = "pending";
        int rc =
            is_at_limit || json_object_get(order, "serial") != NULL ? acme_order_status(req, acme, order, &status) : OK;
        bool is_finished = strcmp(status, "valid") == 0 || strcmp(status, "invalid") == 0;
        n_finished += is_finished;
        if (rc == OK && is_finished && n_finished <= ACME_ORDERS_AT_ONCE)
            rc = acme_archive_add(req, acme, id, order);
        if (rc != OK)
            return rc;
    }
    *ret_n = json_object_size(orders) - n_finished;
    return OK;
}

/* For an order of so many names. An account that anybody could have made is charged for its invalid orders too. */
static int make_room(struct request *req, struct acme *acme, size_t n_names)
{
    struct acme_orders orders;
    size_t n_open = 0;
    int rc = acme_drop_old(req, acme, &orders);
    if (rc != OK)
        return rc;
    if (json_object_get(acme->account, "place") != NULL && orders.n_names + n_names > NAMES_MAX)
        rc = acme_refuse(req, "rateLimited",
                         "the account has ordered certificates for %zu names already: finish one of them first",
                         orders.n_names);
    if (rc == OK)
        rc = count_open_orders(req, acme, orders.by_id, &n_open);
    if (rc == OK && n_open >= orders_max())
        rc = acme_refuse(req, "rateLimited", "the account has %zu orders already", n_open);
    if (rc == ACME_REFUSED)
        acme->retry_after = RETRY_AFTER;
    return rc;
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
