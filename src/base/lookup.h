/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lookup.h — DNS lookups with a time limit, for client libraries that would wait for a dead name server as long as the
 * system does. They block; any thread.
 */
#ifndef COFFER_BASE_LOOKUP_H
#define COFFER_BASE_LOOKUP_H

#include <netinet/in.h>

#include "base/host_access.h"

#define LOOKUP_ADDRESSES_MAX 8

struct lookup_addresses {
    char ips[LOOKUP_ADDRESSES_MAX][INET6_ADDRSTRLEN];
    size_t n;
};

/*
 * Before a library looks a host up itself: ERR_UPSTREAM if no name server answers. Anything but a name is OK, and so
 * is an unknown name, which the library reports.
 */
int lookup_probe(const char *name, struct err *err) MUST_CHECK;

/*
 * The first addresses of a name (or of an address) that `host` may connect to; at least one. Give the library these and
 * not the name, which could resolve differently next time. ERR_UPSTREAM: it has none; ERR_INVALID: none is allowed.
 */
int lookup_allowed(struct host_access host, const char *name, struct lookup_addresses *ret, struct err *err) MUST_CHECK;

#endif
