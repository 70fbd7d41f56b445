/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token_auth.c — auth/token: looking up, renewing and revoking. create.c makes tokens.
 */
#include "auth/token/token_auth.h"

#include <string.h>

#include "auth/token/create.h"
#include "auth/token/role.h"
#include "core/engine/record.h"
#include "core/engine/warning_header.h"
#include "core/records/identity/holder.h"
#include "core/engine/request.h"
#include "core/records/identity/person.h"
#include "core/records/namespace/namespace.h"
#include "core/records/token/token.h"
#include "storage/txn/txn.h"
#include "core/engine/policy_source.h"

static const struct field token_fields[] = {
    {"token", FIELD_SECRET, "The token.", FIELD_PLAIN},
    {"accessor", FIELD_STRING, "The accessor of the token.", FIELD_PLAIN},
    {"increment", FIELD_DURATION, "The new time to live, from now.", FIELD_PLAIN},
    {0},
};

/* ---- Looking up ---- */

static int reply_token(struct request *req, const struct token *token, const char *show_id)
{
    struct buf text = BUF_INIT;
    json_t *policies = token->identity_policies; /* known if the token has just authorized this request */
    bool is_known =
        token == req->token && req->granted_by != NULL && namespace_is_same(token->namespace, req->namespace);
    int rc = is_known ? OK : holder_policies(req, token->entity_id, &policies);
    if (rc != OK)
        return rc;
    struct token shown = *token;
    policies = token_scoped_policies(req, token->entity_scope, policies);
    if (token->entity_scope != NULL && token->role[0] == '\0') /* Terraform looks here for the policies that it named */
        shown.policies = (json_t *)token_all_policies(req, token->policies, policies);
    buf_reserve(&text, 1024);
    token_put(&text, req, &shown, policies, show_id);
    reply_data_text(req, &text);
    if (request_prefers_body(req)) {
        reply_data(req, json_incref(reply_tree(req)));
        person_add_name(req, token->entity_id, reply_tree(req));
    }
    return OK;
}

static int lookup(struct request *req)
{
    struct token *token;
    const char *id = field_str(req, "token", "");
    if (id[0] == '\0')
        id = req->client_token;
    int rc = token_lookup(req, id, &token);
    if (rc == ERR_DENIED)
        return fail(req, ERR_DENIED, "bad token");
    return rc == OK ? reply_token(req, token, id) : rc;
}

static int lookup_self(struct request *req)
{
    if (req->inline_login != NULL) /* it is for this request alone */
        return fail(req, ERR_DENIED, "bad token");
    return reply_token(req, req->token, req->client_token);
}

/* The form that clients know of what is wrong with an accessor. */
static int missing_accessor(struct request *req)
{
    return fail(req, ERR_INVALID, "1 error occurred:\n\t* missing accessor\n\n");
}

static int by_accessor(struct request *req, struct token **ret_token)
{
    const char *accessor = field_str(req, "accessor", "");
    return accessor[0] != '\0' ? token_lookup_accessor(req, accessor, ret_token) : missing_accessor(req);
}

static int lookup_accessor(struct request *req)
{
    struct token *token;
    int rc = by_accessor(req, &token);
    return rc == OK ? reply_token(req, token, NULL) : rc;
}

static int list_accessors(struct request *req)
{
    int rc = token_accessors(req, request_names(req));
    return rc == OK ? reply_names(req, NULL) : rc;
}

/* ---- Renewing ---- */

static int renew_found(struct request *req, struct token *token, const char *client_token)
{
    return token_renew(req, token, client_token, field_int(req, "increment", 0), &req->auth_reply);
}

static int renew(struct request *req)
{
    struct token *token;
    const char *id = field_str(req, "token", "");
    if (id[0] == '\0')
        return fail(req, ERR_INVALID, "missing token ID");
    int rc = token_lookup(req, id, &token);
    if (rc == ERR_DENIED)
        return fail(req, ERR_INVALID, "token not found");
    return rc == OK ? renew_found(req, token, id) : rc;
}

static int renew_self(struct request *req)
{
    return renew_found(req, req->token, req->client_token);
}

static int renew_accessor(struct request *req)
{
    struct token *token;
    int rc = by_accessor(req, &token);
    return rc == OK ? renew_found(req, token, NULL) : rc;
}

/* ---- Revoking ---- */

static int revoke(struct request *req)
{
    struct token *token;
    const char *id = field_str(req, "token", "");
    if (id[0] == '\0')
        return fail(req, ERR_INVALID, "missing token ID");
    int rc = token_find_revocable(req, token_lookup, id, &token);
    if (rc == ERR_DENIED)
        return OK;
    return rc == OK ? token_revoke(req, token) : rc;
}

/* The last use of a token has ended it already. */
static int revoke_self(struct request *req)
{
    return req->token->num_uses == -1 ? OK : token_revoke(req, req->token);
}

static int revoke_accessor(struct request *req)
{
    struct token *token;
    const char *accessor = field_str(req, "accessor", "");
    if (accessor[0] == '\0')
        return missing_accessor(req);
    int rc = token_find_revocable(req, token_lookup_accessor, accessor, &token);
    if (rc == ERR_INVALID) {
        reply_warn(req, "No token found with this accessor");
        return OK;
    }
    return rc == OK ? token_revoke(req, token) : rc;
}

static int revoke_orphan(struct request *req)
{
    struct token *token;
    const char *id = field_str(req, "token", "");
    if (id[0] == '\0')
        return fail(req, ERR_INVALID, "missing token ID");
    if (!req->has_sudo)
        return fail(req, ERR_INVALID, "root or sudo privileges required to revoke and orphan");
    int rc = token_lookup(req, id, &token);
    if (rc == ERR_DENIED)
        return fail(req, ERR_INVALID, "token to revoke not found");
    return rc == OK ? token_revoke_orphan(req, token) : rc;
}

/*
 * A token and all by which it is found are written, and removed, in one transaction; and what ends is removed by the
 * active node. There is nothing dangling to look for.
 */
static int tidy(struct request *req)
{
    reply_data(req, NULL);
    reply_warn(req, "There is nothing to clean up: tokens are deleted together with everything that refers to them.");
    reply_status(req, 202);
    return OK;
}

#define ROLE "roles/:role_name"

static const struct field self_fields[] = {
    {"token", FIELD_STRING, "Has no effect: the request's own token is used.",
     .flags = FIELD_PLAIN | FIELD_SENSITIVE | FIELD_OBSOLETE},
    {0},
};

static const struct route routes[] = {
    {"create", OP_UPDATE, token_create_child, 0, "Create a child token of the request's token.", token_create_fields,
     NULL},
    {"create-orphan", OP_UPDATE, token_create_no_parent, 0, "Create a token without a parent.", token_create_fields,
     NULL},
    {"create/:role_name", OP_UPDATE, token_create_by_role, 0, "Create a token with a role.", token_create_fields, NULL},
    {"roles/", OP_LIST, record_route_list, 0, "List the token roles.", list_fields, .records = &token_role_records},
    {ROLE, OP_READ, record_route_read, ROUTE_CONFIG, "Read a token role.", token_role_fields,
     .records = &token_role_records},
    {ROLE, OP_UPDATE, record_route_write, 0, "Create or update a token role.", token_role_fields, record_route_exists,
     &token_role_records},
    {ROLE, OP_DELETE, record_route_delete, 0,
     "Delete a token role; its tokens stay valid, but can no longer be renewed.", token_role_fields,
     .records = &token_role_records},
    {"lookup", OP_UPDATE, lookup, ROUTE_READ_ONLY, "Read the details of a token.", token_fields,
     .namespace = NAMESPACE_OF_TOKEN},
    {"lookup", OP_READ, lookup, 0, "Read the details of a token.", token_fields, .namespace = NAMESPACE_OF_TOKEN},
    {"lookup-self", OP_READ, lookup_self, 0, "Read the details of the request's own token.", NULL,
     .namespace = NAMESPACE_OF_CALLER},
    {"lookup-self", OP_UPDATE, lookup_self, ROUTE_READ_ONLY, "Read the details of the request's own token.",
     self_fields, .namespace = NAMESPACE_OF_CALLER},
    {"lookup-accessor", OP_UPDATE, lookup_accessor, ROUTE_READ_ONLY, "Read the details of a token by its accessor.",
     token_fields, NULL},
    {"accessors/", OP_LIST, list_accessors, ROUTE_SUDO, "List the accessors of all tokens.", list_fields, NULL},
    {"renew", OP_UPDATE, renew, 0, "Renew a token.", token_fields, .namespace = NAMESPACE_OF_TOKEN},
    {"renew-self", OP_UPDATE, renew_self, 0, "Renew the request's own token.", token_fields,
     .namespace = NAMESPACE_OF_CALLER},
    {"renew-accessor", OP_UPDATE, renew_accessor, 0, "Renew a token by its accessor.", token_fields, NULL},
    {"revoke", OP_UPDATE, revoke, ROUTE_FREES, "Revoke a token with its child tokens and leases.", token_fields,
     .namespace = NAMESPACE_OF_TOKEN,
     .loss = "The token stops working, and so do its child tokens and credentials."},
    {"revoke-self", OP_UPDATE, revoke_self, ROUTE_FREES, "Revoke the request's own token.", NULL,
     .namespace = NAMESPACE_OF_CALLER,
     .loss = "The token stops working, and so do its child tokens and credentials."},
    {"revoke-accessor", OP_UPDATE, revoke_accessor, ROUTE_FREES, "Revoke a token by its accessor.", token_fields,
     .namespace = NAMESPACE_OF_ACCESSOR,
     .loss = "The token stops working, and so do its child tokens and credentials."},
    {"revoke-orphan", OP_UPDATE, revoke_orphan, ROUTE_FREES, "Revoke a token but keep its child tokens; requires sudo.",
     token_fields, .namespace = NAMESPACE_OF_TOKEN,
     .loss = "The token stops working, and so do its credentials."},
    {"tidy", OP_UPDATE, tidy, 0, "Has no effect: there is never anything to clean up.", NULL, NULL},
    {0},
};

static const struct unsupported unsupported[] = {
    {"create", PARAMETERS("role_name"), "write to auth/token/create/ROLE", NULL},
    {"create-orphan", PARAMETERS("role_name"), "write to auth/token/create/ROLE", NULL},
    {0},
};

const struct engine token_engine = {
    .type = "token",
    .kind = ENGINE_AUTH,
    .policy_sources = POLICY_SOURCES({.storage = "role/", .route = "roles/", .member = "allowed_policies"}),
    .description = "token based credentials",
    .routes = routes,
    .renew = token_role_renew,
    .unsupported = unsupported,
    .ignores_case = true,
};
