/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lifetime.c — how long certificates and one-time passwords are valid.
 *
 * Nothing but its expiry ends a user certificate without a lease. The server's TTLs, 32 days by default, are meant for
 * what can be revoked, so such a certificate has shorter ones unless its role or its mount sets others.
 */
#include <sys/param.h>

#include "core/engine/ttl.h"
#include "secrets/ssh/ssh_private.h"

#define SHORT_TTL_S     3600
#define SHORT_MAX_TTL_S 86400

int64_t ssh_short_ttl_s(const struct request *req)
{
    int64_t mount_s = mount_default_ttl_s(req, req->mount);
    return req->mount->default_lease_ttl_s > 0 ? mount_s : MIN(mount_s, SHORT_TTL_S);
}

static bool is_short_lived(const struct ssh_order *order)
{
    return !order->is_host && !json_flag(order->role, "generate_lease", false);
}

static int64_t default_ttl_s(const struct request *req, const struct ssh_order *order)
{
    int64_t role_s = json_int(order->role, "ttl", 0);
    if (role_s > 0)
        return role_s;
    return is_short_lived(order) ? ssh_short_ttl_s(req) : mount_default_ttl_s(req, req->mount);
}

/* A role may exceed its mount's maximum only for hosts, whose certificates are often renewed by hand. */
static int64_t max_ttl_s(const struct request *req, const struct ssh_order *order)
{
    int64_t role_s = json_int(order->role, "max_ttl", 0), mount_s = mount_max_ttl_s(req, req->mount);
    if (order->is_host && role_s > 0)
        return role_s;
    if (is_short_lived(order) && role_s == 0 && req->mount->max_lease_ttl_s == 0)
        role_s = MAX(SHORT_MAX_TTL_S, default_ttl_s(req, order));
    return ttl_lesser(role_s, mount_s);
}

int ssh_order_take_ttl(struct request *req, struct ssh_order *order)
{
    int64_t asked_s = field_int(req, "ttl", 0), max_s = max_ttl_s(req, order);
    if (asked_s > max_s)
        return fail(req, ERR_INVALID, "ttl is larger than maximum allowed %lld", (long long)max_s);
    order->ttl_s = asked_s > 0 ? asked_s : MIN(default_ttl_s(req, order), max_s);
    order->expires_s = request_clock_s(req) + order->ttl_s;
    return OK;
}
