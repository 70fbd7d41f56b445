/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_client.c — on whose behalf a request runs: its token, its tenant, and its turn at a target.
 */
#include <arpa/inet.h>
#include <string.h>

#include "base/turns.h"
#include "core/engine/visibility.h"
#include "core/records/namespace/namespace.h"
#include "core/records/request/request_run.h"
#include "core/records/types/token.h"
#include "target/target.h"

const char *request_display_name(const struct request *req)
{
    return req->token != NULL ? req->token->display_name : "";
}

const char *request_entity_id(const struct request *req)
{
    return req->token != NULL ? req->token->entity_id : "";
}

const char *request_namespace_id(const struct request *req)
{
    return req->namespace->id;
}

const char *request_token_namespace_id(const struct request *req)
{
    return req->token->namespace->id;
}

bool request_sees_namespace(struct request *req, const char *id)
{
    const struct namespace *namespace;
    return req->token != NULL && namespace_find(req, id, &namespace) == OK &&
           namespace_is_within(namespace, req->token->namespace);
}

/* ---- Taking turns ---- */

/* Reduces an IPv6 address to its /64 network, since one client usually controls all of it. */
static const char *network_of(struct request *req, const char *address)
{
    struct in6_addr v6;
    char network[INET6_ADDRSTRLEN];
    if (address == NULL || inet_pton(AF_INET6, address, &v6) != 1)
        return address != NULL ? address : "";
    memset(&v6.s6_addr[8], 0, 8);
    return arena_strdup(&req->arena, inet_ntop(AF_INET6, &v6, network, sizeof network));
}

/* A tenant is a top-level namespace with all its descendants, because a tenant can create descendants at will. */
static size_t tenant_length(const struct namespace *namespace)
{
    return strcspn(namespace->path, "/");
}

const char *request_of_tenant(struct request *req, const struct namespace *namespace, const char *text)
{
    if (namespace_is_top(namespace))
        return arena_strdup(&req->arena, text);
    return arena_join(&req->arena, arena_strndup(&req->arena, namespace->path, tenant_length(namespace)), TURNS_OF,
                      text, NULL);
}

uint64_t request_tenant(const struct request *req)
{
    return req->token != NULL ? turns_tenant(req->token->namespace->path, tenant_length(req->token->namespace)) : 0;
}

/* All tokens of an entity count as one client. So do all requests without a valid token from one address. */
const char *request_client(struct request *req)
{
    const struct token *token = req->token;
    if (token == NULL)
        return network_of(req, req->remote_addr);
    return request_of_tenant(req, token->namespace, token->entity_id[0] != '\0' ? token->entity_id : token->hash);
}

static bool may_park(void *arg)
{
    const struct request *req = arg;
    return !req->is_internal && !req->has_committed && (req->is_long || has_flag(req, ROUTE_BLOCKS));
}

struct target_caller *request_caller(struct request *req)
{
    if (req->caller != NULL)
        return req->caller;
    const char *client =
        req->is_internal ? request_of_tenant(req, req->namespace, req->mount->uuid) : request_client(req);
    req->caller = arena_alloc(&req->arena, sizeof *req->caller);
    *req->caller = (struct target_caller){.client = turns_client(client),
                                          .priority = req->operation == OP_REVOKE ? TARGET_REVOKE : TARGET_REQUEST,
                                          .may_go = request_may_go,
                                          .may_park = may_park,
                                          .arg = req};
    return req->caller;
}
