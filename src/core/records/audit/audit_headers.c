/* SPDX-License-Identifier: Apache-2.0 */
/*
 * audit_headers.c — which headers of requests stand in the audit log: one record, "core/audit-headers".
 */
#include <string.h>

#include "core/records/audit/audit_private.h"
#include "core/context/core_private.h"
#include "storage/txn/txn.h"

#define RULES_PATH   "core/audit-headers"
#define RULES_MAX    100 /* each is looked for in each request */
#define NAME_MAX_LEN 128

int audit_header_rules_load(struct txn *txn, json_t **ret_rules)
{
    int rc = txn_get(txn, RULES_PATH, ret_rules);
    if (rc != ERR_NOTFOUND)
        return rc;
    *ret_rules = json_object();
    return OK;
}

int audit_headers_load(struct request *req, json_t **ret_rules)
{
    return audit_header_rules_load(req->txn, ret_rules);
}

int audit_header_set(struct request *req, const char *name, bool is_hashed)
{
    json_t *rules;
    if (strlen(name) > NAME_MAX_LEN)
        return fail(req, ERR_INVALID, "the name of a header must not be longer than %d bytes", NAME_MAX_LEN);
    int rc = audit_headers_load(req, &rules);
    if (rc != OK)
        return rc;
    request_own(req, rules);
    if (json_object_get(rules, name) == NULL && json_object_size(rules) >= RULES_MAX)
        return fail(req, ERR_INVALID, "no more than %d headers can be logged; delete one first", RULES_MAX);
    json_object_set_new(rules, name, json_pack("{s:b}", "hmac", is_hashed));
    return txn_put(req->txn, RULES_PATH, rules);
}

int audit_header_remove(struct request *req, const char *name)
{
    json_t *rules;
    int rc = audit_headers_load(req, &rules);
    if (rc != OK)
        return rc;
    request_own(req, rules);
    return json_object_del(rules, name) == 0 ? txn_put(req->txn, RULES_PATH, rules) : OK;
}
