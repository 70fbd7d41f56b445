/* SPDX-License-Identifier: Apache-2.0 */
#include "base/host_access.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <string.h>

#include "base/cidr.h"
#include "base/json.h"

#define IN_BLOCK "in the server's `namespace` block"

const char *const host_resource_names[HOST_RESOURCES] = {
    [HOST_AWS_IDENTITY] = "aws_identity", [HOST_POD_TOKEN] = "pod_token",     [HOST_FILES] = "files",
    [HOST_SOCKETS] = "sockets",           [HOST_ENVIRONMENT] = "environment", [HOST_LOOPBACK] = "loopback",
};

bool host_lends(struct host_access host, enum host_resource resource)
{
    return host.is_unrestricted || (resource == HOST_LOOPBACK && host.has_loopback) ||
           json_list_has(json_object_get(host.rules, "lend"), host_resource_names[resource]);
}

int host_check_resource(struct host_access host, enum host_resource resource, const char *use, struct err *err)
{
    if (host_lends(host, resource))
        return OK;
    return err_set(err, ERR_INVALID, "%s is not allowed in this namespace without lend = [\"%s\"] " IN_BLOCK, use,
                   host_resource_names[resource]);
}

static size_t length_without_slash(const char *url)
{
    size_t len = strlen(url);
    return len > 0 && url[len - 1] == '/' ? len - 1 : len;
}

int host_check_endpoint(struct host_access host, const char *url, struct err *err)
{
    const json_t *trusted;
    size_t i, len = length_without_slash(url);
    if (host.is_unrestricted)
        return OK;
    json_array_foreach(json_object_get(host.rules, "trusted_endpoints"), i, trusted) {
        const char *text = json_string_value(trusted);
        if (length_without_slash(text) == len && strncmp(text, url, len) == 0)
            return OK;
    }
    return err_set(err, ERR_INVALID,
                   "the server's identity is not sent to %.200s, which is not among the trusted_endpoints " IN_BLOCK,
                   url);
}

/* ---- Addresses ---- */

/* Whether this is the address of a cloud metadata service, which gives the machine's credentials to any caller. */
static bool is_metadata(const char *ip)
{
    static const char *const blocks[] = {
        "169.254.0.0/16",      /* link-local */
        "fe80::/10",           /* link-local */
        "64:ff9b::a9fe:0/112", /* 169.254.0.0/16 through NAT64 */
        "fd00:ec2::/32",       /* AWS */
        "fd20:ce::254",        /* Google */
        "168.63.129.16",       /* Azure */
        "100.100.100.200",     /* Alibaba */
        "192.0.0.192",         /* Oracle */
    };
    for (size_t i = 0; i < sizeof blocks / sizeof blocks[0]; i++)
        if (cidr_has(blocks[i], ip))
            return true;
    return false;
}

/* Unlike in cidr_list_has(), an empty list matches no address. */
static bool is_listed(const json_t *blocks, const char *ip)
{
    return json_array_size(blocks) > 0 && cidr_list_has(blocks, ip);
}

/* A connection to the unspecified address goes to loopback. */
static const char *destination_of(const char *ip)
{
    return cidr_has("0.0.0.0", ip) ? "127.0.0.1" : cidr_has("::", ip) ? "::1" : ip;
}

static int check_canonical(struct host_access host, const char *ip, struct err *err)
{
    const json_t *allowed = json_object_get(host.rules, "allowed_addresses");
    if (is_metadata(ip))
        return err_set(err, ERR_INVALID, "only the root namespace may connect to link-local and metadata addresses");
    if (is_listed(json_object_get(host.rules, "denied_addresses"), ip))
        return err_set(err, ERR_INVALID, "this namespace may not connect to %s: see denied_addresses " IN_BLOCK, ip);
    if (allowed != NULL && !is_listed(allowed, ip))
        return err_set(err, ERR_INVALID, "this namespace may not connect to %s: see allowed_addresses " IN_BLOCK, ip);
    bool is_loopback = cidr_has("127.0.0.0/8", ip) || cidr_has("::1", ip);
    return is_loopback ? host_check_resource(host, HOST_LOOPBACK, "a connection to the server's loopback", err) : OK;
}

int host_check_address(struct host_access host, const struct sockaddr *address, struct err *err)
{
    char ip[INET6_ADDRSTRLEN];
    if (host.is_unrestricted)
        return OK;
    if (address->sa_family == AF_INET)
        inet_ntop(AF_INET, &((const struct sockaddr_in *)address)->sin_addr, ip, sizeof ip);
    else if (address->sa_family == AF_INET6)
        inet_ntop(AF_INET6, &((const struct sockaddr_in6 *)address)->sin6_addr, ip, sizeof ip);
    else
        return host_check_resource(host, HOST_SOCKETS, "a local socket", err);
    return check_canonical(host, destination_of(ip), err);
}

int host_check_ip(struct host_access host, const char *ip, struct err *err)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    if (host.is_unrestricted)
        return OK;
    if (getaddrinfo(ip, NULL, &hints, &found) != 0)
        return err_set(err, ERR_INVALID, "%.64s is not an IP address", ip);
    int rc = host_check_address(host, found->ai_addr, err);
    freeaddrinfo(found);
    return rc;
}
