/* SPDX-License-Identifier: Apache-2.0 */
/* Interfaces are listed with ioctl(2), because getifaddrs(3) needs a socket family that our systemd unit forbids. */
#include "config/config_interfaces.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cidr.h"
#include "base/regex.h"

/* An address reserved for documentation (RFC 5737), so it is reached by the default route. Nothing is sent to it. */
#define ANYWHERE "192.0.2.1"

/* ---- Listing interfaces ---- */

static void read_interface(int fd, const struct ifreq *found, struct interface *ret)
{
    struct ifreq asked = *found;
    *ret = (struct interface){0};
    snprintf(ret->name, sizeof ret->name, "%.*s", IFNAMSIZ - 1, found->ifr_name);
    inet_ntop(AF_INET, &((const struct sockaddr_in *)&found->ifr_addr)->sin_addr, ret->ip, sizeof ret->ip);
    if (ioctl(fd, SIOCGIFNETMASK, &asked) == 0)
        ret->size = __builtin_popcount(((const struct sockaddr_in *)&asked.ifr_netmask)->sin_addr.s_addr);
    asked = *found;
    if (ioctl(fd, SIOCGIFFLAGS, &asked) == 0)
        ret->flags = asked.ifr_flags;
}

/* Finds the source address of the default route, or "" if there is no such route. */
static void find_source(int fd, char ret_ip[INET_ADDRSTRLEN])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(9)};
    socklen_t size = sizeof address;
    ret_ip[0] = '\0';
    inet_pton(AF_INET, ANYWHERE, &address.sin_addr);
    if (connect(fd, (struct sockaddr *)&address, size) == 0 && getsockname(fd, (struct sockaddr *)&address, &size) == 0)
        inet_ntop(AF_INET, &address.sin_addr, ret_ip, INET_ADDRSTRLEN);
}

static void move_to_front(struct interfaces *interfaces, size_t i)
{
    struct interface first = interfaces->list[i];
    memmove(&interfaces->list[1], &interfaces->list[0], i * sizeof first);
    interfaces->list[0] = first;
}

static void mark_default(struct interfaces *interfaces, const char *source)
{
    size_t i = 0;
    while (i < interfaces->n && strcmp(interfaces->list[i].ip, source) != 0)
        i++;
    if (i == interfaces->n)
        return;
    move_to_front(interfaces, i);
    for (i = 0; i < interfaces->n; i++)
        interfaces->list[i].is_default = strcmp(interfaces->list[i].name, interfaces->list[0].name) == 0;
}

void interfaces_read(struct interfaces *ret)
{
    struct ifreq found[INTERFACES_MAX];
    struct ifconf list = {.ifc_len = sizeof found, .ifc_req = found};
    char source[INET_ADDRSTRLEN];
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    ret->n = 0;
    if (fd < 0)
        return;
    if (ioctl(fd, SIOCGIFCONF, &list) == 0) {
        for (; ret->n < (size_t)list.ifc_len / sizeof found[0]; ret->n++)
            read_interface(fd, &found[ret->n], &ret->list[ret->n]);
    }
    find_source(fd, source);
    mark_default(ret, source);
    close(fd);
}

/* ---- Classifying addresses ---- */

static bool is_in(const char *const *blocks, const char *ip)
{
    for (; *blocks != NULL; blocks++) {
        if (cidr_has(*blocks, ip))
            return true;
    }
    return false;
}

bool interface_is_local(const struct interface *interface)
{
    static const char *const blocks[] = {"127.0.0.0/8", "169.254.0.0/16", NULL};
    return is_in(blocks, interface->ip);
}

bool interface_is_private(const struct interface *interface)
{
    static const char *const blocks[] = {"10.0.0.0/8",    "172.16.0.0/12", "192.168.0.0/16",
                                         "100.64.0.0/10", "198.18.0.0/15", NULL};
    return is_in(blocks, interface->ip);
}

/* ---- Selectors: each returns 1 for a match, 0 for no match, and -1 if the value is invalid ---- */

/* Go reads the word boundaries \< and \> as literals. They are refused, or "exclude" would silently exclude nothing. */
static int matches_regex(const char *expression, const char *text)
{
    struct arena arena;
    struct err err = {0};
    const struct regex *regex;
    long steps = LONG_MAX;
    arena_init(&arena);
    bool is_valid = strstr(expression, "\\<") == NULL && strstr(expression, "\\>") == NULL &&
                    regex_compile(&arena, expression, &regex, &err) == OK;
    int fits = is_valid ? regex_search(regex, text, &steps) == REGEX_MATCH : -1;
    arena_close(&arena);
    return fits;
}

static int fits_name(const struct interface *interface, const char *value)
{
    return matches_regex(value, interface->name);
}

static int fits_address(const struct interface *interface, const char *value)
{
    char text[INET_ADDRSTRLEN + 4];
    snprintf(text, sizeof text, interface->size < 32 ? "%s/%d" : "%s", interface->ip, interface->size);
    return matches_regex(value, text);
}

static int fits_network(const struct interface *interface, const char *value)
{
    return cidr_is_valid(value) ? cidr_has(value, interface->ip) : -1;
}

static int fits_type(const struct interface *interface, const char *value)
{
    (void)interface;
    bool is_other = strcasecmp(value, "ipv6") == 0 || strcasecmp(value, "unix") == 0;
    return strcasecmp(value, "ip") == 0 || strcasecmp(value, "ipv4") == 0 ? 1 : is_other ? 0 : -1;
}

static int fits_rfc(const struct interface *interface, const char *value)
{
    static const char *const rfc1918[] = {"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", NULL};
    if (strcmp(value, "1918") == 0)
        return is_in(rfc1918, interface->ip);
    return strcmp(value, "6890") == 0 ? interface_is_private(interface) || interface_is_local(interface) : -1;
}

static int fits_size(const struct interface *interface, const char *value)
{
    char text[16];
    snprintf(text, sizeof text, "%d", interface->size);
    return value[strspn(value, "0123456789")] == '\0' && *value != '\0' ? strcmp(text, value) == 0 : -1;
}

static int fits_flag(const struct interface *interface, const char *value)
{
    static const struct {
        const char *name;
        int flag;
    } flags[] = {{"up", IFF_UP},
                 {"loopback", IFF_LOOPBACK},
                 {"broadcast", IFF_BROADCAST},
                 {"multicast", IFF_MULTICAST},
                 {"point-to-point", IFF_POINTOPOINT}};
    if (strcasecmp(value, "forwardable") == 0)
        return !interface_is_local(interface);
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        if (strcasecmp(value, flags[i].name) == 0)
            return (interface->flags & flags[i].flag) != 0;
    }
    return -1;
}

static const struct selector {
    const char *name;
    int (*fits)(const struct interface *interface, const char *value);
    enum { WHOLE, ANY, ALL } parts; /* which parts of "a|b" must match; WHOLE: the value is not split */
} selectors[] = {
    {"name", fits_name, WHOLE}, {"address", fits_address, WHOLE}, {"network", fits_network, ANY},
    {"type", fits_type, ANY},   {"rfc", fits_rfc, ANY},           {"rfcs", fits_rfc, ANY},
    {"size", fits_size, WHOLE}, {"flag", fits_flag, ALL},         {"flags", fits_flag, ALL},
};

static int selector_matches(const struct selector *selector, const struct interface *interface, const char *value)
{
    char parts[256], *rest = parts, *part;
    if (selector->parts == WHOLE)
        return selector->fits(interface, value);
    snprintf(parts, sizeof parts, "%s", value);
    int is_all = 1, is_any = 0;
    while ((part = strsep(&rest, "|")) != NULL) {
        int one = selector->fits(interface, part);
        if (one < 0)
            return -1;
        is_all &= one;
        is_any |= one;
    }
    return selector->parts == ALL ? is_all : is_any;
}

static const struct selector *find_selector(const char *name)
{
    for (size_t i = 0; i < sizeof selectors / sizeof *selectors; i++) {
        if (strcasecmp(selectors[i].name, name) == 0)
            return &selectors[i];
    }
    return NULL;
}

int interfaces_filter(struct interfaces *interfaces, const char *selector, const char *value, bool keeps_fitting,
                      struct err *err)
{
    const struct selector *by = find_selector(selector);
    size_t n = 0;
    if (by == NULL)
        return err_set(err, ERR_INVALID, "there is no selector \"%.32s\"", selector);
    for (size_t i = 0; i < interfaces->n; i++) {
        int is_fitting = selector_matches(by, &interfaces->list[i], value);
        if (is_fitting < 0)
            return err_set(err, ERR_INVALID, "\"%.64s\" is not a valid %s", value, by->name);
        if (is_fitting == keeps_fitting)
            interfaces->list[n++] = interfaces->list[i];
    }
    interfaces->n = n;
    return OK;
}

/* ---- Order ---- */

static int by_address(const struct interface *a, const struct interface *b)
{
    struct in_addr x, y;
    inet_pton(AF_INET, a->ip, &x);
    inet_pton(AF_INET, b->ip, &y);
    return memcmp(&x, &y, sizeof x); /* both are in network byte order */
}

static int by_default(const struct interface *a, const struct interface *b)
{
    return b->is_default - a->is_default;
}

static int by_name(const struct interface *a, const struct interface *b)
{
    return strcmp(a->name, b->name);
}

static int by_private(const struct interface *a, const struct interface *b)
{
    return interface_is_private(b) - interface_is_private(a);
}

static int by_size(const struct interface *a, const struct interface *b)
{
    return a->size - b->size;
}

static int by_type(const struct interface *a, const struct interface *b)
{
    (void)a, (void)b;
    return 0;
}

static const struct {
    const char *name;
    int (*compare)(const struct interface *a, const struct interface *b);
} orders[] = {{"address", by_address}, {"default", by_default}, {"name", by_name},
              {"private", by_private}, {"size", by_size},       {"type", by_type}};

/* A stable insertion sort. */
static void sort_by(struct interfaces *interfaces, int (*compare)(const struct interface *, const struct interface *),
                    int sign)
{
    for (size_t i = 1; i < interfaces->n; i++) {
        struct interface one = interfaces->list[i];
        size_t k = i;
        for (; k > 0 && sign * compare(&interfaces->list[k - 1], &one) > 0; k--)
            interfaces->list[k] = interfaces->list[k - 1];
        interfaces->list[k] = one;
    }
}

/* Sorts by the last key first. The sort is stable, so the first key takes precedence. */
int interfaces_sort(struct interfaces *interfaces, const char *keys, struct err *err)
{
    char text[128];
    snprintf(text, sizeof text, "%s", keys);
    for (char *comma = text; comma != NULL;) {
        comma = strrchr(text, ',');
        const char *key = comma != NULL ? comma + 1 : text, *name = key + (*key == '+' || *key == '-');
        size_t i = 0, n = sizeof orders / sizeof *orders;
        while (i < n && strcasecmp(orders[i].name, name) != 0)
            i++;
        if (i == n)
            return err_set(err, ERR_INVALID, "cannot sort by \"%.32s\"", name);
        sort_by(interfaces, orders[i].compare, *key == '-' ? -1 : 1);
        if (comma != NULL)
            *comma = '\0';
    }
    return OK;
}
