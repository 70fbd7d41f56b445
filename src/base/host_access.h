/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_access.h — limits a mount's use of the server's machine: its identities, files, sockets and environment, and the
 * addresses that it can reach. All code that connects on behalf of a mount must check here.
 *
 * The root namespace may use everything. Any other namespace may use only what its `namespace` block in the server's
 * configuration grants ("lends") to it. Refusals are ERR_INVALID, and name the setting. Threads: any.
 */
#ifndef COFFER_BASE_HOST_ACCESS_H
#define COFFER_BASE_HOST_ACCESS_H

#include <jansson.h>
#include <stdbool.h>

#include "base/err.h"

struct sockaddr;

/* Passed by value. A zeroed struct grants nothing, so code that forgets to set it fails closed. */
struct host_access {
    bool is_unrestricted;
    bool has_loopback;   /* loopback is allowed despite the rules: with -dev, or to revoke a lease that used it */
    const json_t *rules; /* the settings of the block, or NULL; they live as long as the server */
};

/* For the server's own calls, and those of the root namespace. */
#define HOST_UNRESTRICTED ((struct host_access){.is_unrestricted = true})

enum host_resource {
    HOST_AWS_IDENTITY,
    HOST_POD_TOKEN,
    HOST_FILES,
    HOST_SOCKETS,
    HOST_ENVIRONMENT,
    HOST_LOOPBACK,
    HOST_RESOURCES
};

/* The names of the resources in the setting `lend`. */
extern const char *const host_resource_names[HOST_RESOURCES];

bool host_lends(struct host_access host, enum host_resource resource);
/* `use` names the feature that needs the resource, and begins the error message: "passfile in connection_url". */
int host_check_resource(struct host_access host, enum host_resource resource, const char *use,
                        struct err *err) MUST_CHECK;
/*
 * Returns OK if the server's own credentials may be sent to this URL, which the mount has configured. Outside the root
 * namespace, the URL must be in trusted_endpoints.
 */
int host_check_endpoint(struct host_access host, const char *url, struct err *err) MUST_CHECK;

/*
 * Returns OK if the mount may connect to an IP address. Check the exact address of the connection, never a host name.
 */
int host_check_address(struct host_access host, const struct sockaddr *address, struct err *err) MUST_CHECK;
/* The same for an address as text. Text that is not an IP address is refused. */
int host_check_ip(struct host_access host, const char *ip, struct err *err) MUST_CHECK;

#endif
