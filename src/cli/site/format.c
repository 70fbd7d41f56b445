/* SPDX-License-Identifier: Apache-2.0 */
/* format.c — finds the newest data format that all nodes of a site can read. */
#include <string.h>

#include "base/format.h"
#include "cli/client/api.h"
#include "cli/site/site.h"

/* A server runs this release or the previous one, and only a new minor version brings a format. 0 for no version. */
static int format_of_version(const char *version)
{
    char minor[] = COFFER_VERSION;
    *strrchr(minor, '.') = '\0';
    if (version[0] == '\0')
        return 0;
    return strverscmp(version, minor) >= 0 ? FORMAT_NEWEST : FORMAT_OLDEST_PEER;
}

/* Ignores a format that is unknown, which is 0. */
static int older_of(int a, int b)
{
    return a == 0 || (b != 0 && b < a) ? b : a;
}

/* Covers all members, but the token may lack the permission. */
static int format_of_members(struct cli *cli)
{
    json_t *reply = NULL;
    int format = 0;
    api_set_optional(cli, true);
    int rc = api_preflight(cli, "sys/storage/raft/configuration", &reply);
    api_set_optional(cli, false);
    if (rc != OK)
        return 0;
    const json_t *members = json_list_at(json_map_at(json_map_at(reply, "data"), "config"), "servers");
    for (size_t i = 0; i < json_array_size(members); i++)
        format = older_of(format, (uint8_t)json_int(json_array_get(members, i), "format", 0));
    return format;
}

/* Needs no token, but covers only the nodes that this command can reach. */
static int format_of_reachable_nodes(struct endpoint *site)
{
    const json_t *addresses = site->failover.addresses;
    int format = 0;
    for (size_t i = 0; i < json_array_size(addresses); i++)
        format = older_of(format, format_of_version(endpoint_version(site, cli_text(json_array_get(addresses, i)))));
    return format;
}

int site_read_format(struct endpoint *site)
{
    int format = format_of_members(&site->cli);
    return format != 0 ? format : format_of_reachable_nodes(site);
}
