/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/redirect.h"

#include <stddef.h>
#include <string.h>
#include <strings.h>

struct authority {
    const char *host;
    size_t host_len;
    const char *port;
    size_t port_len;
};

/* "name", "name:port", "[v6]:port", up to the end or a slash. */
static struct authority parse_authority(const char *text, const char *usual_port)
{
    struct authority ret = {.host = text, .port = usual_port, .port_len = strlen(usual_port)};
    size_t len = strcspn(text, "/?#");
    size_t after_host = text[0] == '[' ? strcspn(text, "]/?#") : 0;
    ret.host_len = after_host + strcspn(text + after_host, ":/?#");
    if (ret.host_len + 1 < len) {
        ret.port = text + ret.host_len + 1;
        ret.port_len = len - ret.host_len - 1;
    }
    return ret;
}

static bool same(const char *a, size_t a_len, const char *b, size_t b_len)
{
    return a_len == b_len && strncasecmp(a, b, a_len) == 0;
}

static bool same_authority(struct authority a, struct authority b)
{
    return same(a.host, a.host_len, b.host, b.host_len) && same(a.port, a.port_len, b.port, b.port_len);
}

static const char *usual_port(const char *url)
{
    return strncasecmp(url, "http://", 7) == 0 ? "80" : "443";
}

bool redirect_is_loop(const char *host, const char *location)
{
    const char *rest = strstr(location, "://"), *port = usual_port(location);
    return host != NULL && rest != NULL && same_authority(parse_authority(host, port), parse_authority(rest + 3, port));
}

bool redirect_same_server(const char *url, const char *other)
{
    const char *rest = strstr(url, "://"), *other_rest = strstr(other, "://");
    if (rest == NULL || other_rest == NULL)
        return false;
    return same_authority(parse_authority(rest + 3, usual_port(url)),
                          parse_authority(other_rest + 3, usual_port(other)));
}
