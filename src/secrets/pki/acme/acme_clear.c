/* SPDX-License-Identifier: Apache-2.0 */
/* acme_clear.c — takes away orders that are over, and accounts. */
#include "secrets/pki/acme/acme.h"

static int drop(struct request *req, const struct acme *acme, const char *id, const json_t *order)
{
    json_t *authorization;
    size_t i;
    int rc = OK;
    json_array_foreach(json_list_at(order, "authorizations"), i, authorization)
    {
        if (rc == OK)
            rc = mount_delete(req, acme_path(req, acme, ACME_AUTHORIZATIONS, json_string_value(authorization)));
    }
    return rc == OK ? mount_delete(req, acme_path(req, acme, ACME_ORDERS, id)) : rc;
}

int acme_drop_old(struct request *req, const struct acme *acme, struct acme_orders *ret)
{
    json_t *ids, *id, *order;
    size_t i;
    int rc = mount_list(req, acme_path(req, acme, ACME_ORDERS, ""), &ids);
    *ret = (struct acme_orders){0};
    if (rc != OK)
        return rc;
    request_own(req, ids);
    json_array_foreach(ids, i, id)
    {
        rc = acme_record(req, acme, ACME_ORDERS, json_string_value(id), &order);
        if (rc == OK && acme_is_over(req, order)) {
            ret->n_over++;
            rc = drop(req, acme, json_string_value(id), order);
        } else if (rc == OK) {
            ret->n++;
            ret->n_names += json_array_size(json_list_at(order, "identifiers"));
            ret->has_certificate = ret->has_certificate || json_object_get(order, "serial") != NULL;
        }
        if (rc != OK)
            return rc;
    }
    return OK;
}

int acme_tidy_account(struct request *req, const char *id, int64_t before_s, struct tidied *tidied)
{
    struct acme acme = {.account_id = id};
    struct acme_orders orders;
    json_t *account;
    int rc = acme_account_load(req, id, &account);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    rc = acme_drop_old(req, &acme, &orders);
    tidied->orders += orders.n_over;
    if (rc != OK || orders.n > 0 || json_int(account, "created_s", 0) >= before_s)
        return rc;
    tidied->accounts++;
    return acme_account_delete(req, id, account);
}

int acme_forget_account(struct request *req, const char *id)
{
    struct acme acme = {.account_id = id};
    struct acme_orders orders;
    json_t *account, *ids, *order;
    size_t i;
    int rc = acme_account_load(req, id, &account);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    rc = acme_drop_old(req, &acme, &orders);
    if (rc != OK || orders.has_certificate)
        return rc;
    rc = mount_list(req, acme_path(req, &acme, ACME_ORDERS, ""), &ids);
    if (rc != OK)
        return rc;
    request_own(req, ids);
    for (i = 0; rc == OK && i < json_array_size(ids); i++) {
        const char *order_id = json_string_value(json_array_get(ids, i));
        rc = acme_record(req, &acme, ACME_ORDERS, order_id, &order);
        if (rc == OK)
            rc = drop(req, &acme, order_id, order);
    }
    return rc == OK ? acme_account_delete(req, id, account) : rc;
}
