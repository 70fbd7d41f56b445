/* SPDX-License-Identifier: Apache-2.0 */
/* provider_scope.c — who may log in to clients, and what these may be told of him. */
#include <string.h>

#include "base/json.h"
#include "secrets/identity/oidc_private.h"
#include "secrets/identity/provider_private.h"

#define EVERYBODY "allow_all"

const struct record_kind oidc_assignments = {
    .dir = "oidc/assignment/",
    .defaults = "{\"entity_ids\": [], \"group_ids\": []}",
    .built_in = EVERYBODY,
    .built_in_value = "{\"entity_ids\": [\"*\"], \"group_ids\": [\"*\"]}",
};
const struct record_kind oidc_scopes = {
    .dir = "oidc/scope/",
    .defaults = "{\"template\": \"\", \"description\": \"\"}",
};

/* ---- Assignments ---- */

int assignment_write(struct request *req)
{
    json_t *assignment;
    if (strcmp(capture(req, "name"), EVERYBODY) == 0)
        return fail(req, ERR_INVALID, "modification of assignment \"" EVERYBODY "\" not allowed");
    int rc = oidc_record_take(req, &oidc_assignments, &assignment, NULL);
    return rc == OK ? record_save(req, &oidc_assignments, capture(req, "name"), assignment) : rc;
}

int assignment_delete(struct request *req)
{
    if (strcmp(capture(req, "name"), EVERYBODY) == 0)
        return fail(req, ERR_INVALID, "deletion of assignment \"" EVERYBODY "\" not allowed");
    int rc = record_check_unused(req, "assignment", &oidc_clients, "assignments", "clients");
    return rc == OK ? record_delete(req, &oidc_assignments) : rc;
}

/* ---- Scopes ---- */

int scope_write(struct request *req)
{
    json_t *scope;
    if (strcmp(capture(req, "name"), "openid") == 0)
        return fail(req, ERR_INVALID, "the \"openid\" scope name is reserved");
    int rc = oidc_record_take(req, &oidc_scopes, &scope, NULL);
    if (rc == OK)
        rc = oidc_take_template(req, scope);
    return rc == OK ? record_save(req, &oidc_scopes, capture(req, "name"), scope) : rc;
}

int scope_delete(struct request *req)
{
    int rc = record_check_unused(req, "scope", &oidc_providers, "scopes_supported", "providers");
    return rc == OK ? record_delete(req, &oidc_scopes) : rc;
}
