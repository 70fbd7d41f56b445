/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/failover.h"

#include <string.h>

#include "cli/client/api.h"
#include "cli/options.h"

static bool is_https(const char *address)
{
    return strncmp(address, "https://", 8) == 0;
}

static bool is_direct(struct cli *cli)
{
    const char *agent = option_text(cli, "agent-address"), *address = option_text(cli, "address");
    return (agent == NULL || *agent == '\0') && (address == NULL || strncmp(address, "unix://", 7) != 0) &&
           !option_flag(cli, "disable-redirects");
}

void failover_init_single(struct failover *failover, struct cli *cli)
{
    *failover = (struct failover){.addresses = cli_keep(cli, json_pack("[s]", api_address(cli)))};
}

void failover_add(struct failover *failover, struct cli *cli, const char *address)
{
    bool is_downgrade = !is_https(address) && is_https(cli_text(json_array_get(failover->addresses, 0)));
    if (is_direct(cli) && *address != '\0' && !is_downgrade && !json_list_has(failover->addresses, address))
        json_array_append_new(failover->addresses, json_string(address));
}

void failover_init(struct failover *failover, struct cli *cli)
{
    json_t *reply, *node;
    size_t i;
    failover_init_single(failover, cli);
    api_set_optional(cli, true);
    if (!is_direct(cli) || api_call(cli, "GET", "sys/ha-status", NULL, NULL, &reply) != OK)
        reply = NULL;
    api_set_optional(cli, false);
    json_array_foreach(json_list_at(json_map_at(reply, "data"), "nodes"), i, node)
    {
        failover_add(failover, cli, json_str(node, "api_address", ""));
    }
}

bool failover_may_help(const struct cli *cli)
{
    return !cli->is_dry_run &&
           (cli->status == 0 || cli->status == 429 || cli->status >= 500 || api_reached_secondary(cli));
}

void failover_next(struct failover *failover, struct cli *cli)
{
    size_t n = json_array_size(failover->addresses);
    if (n < 2)
        return;
    failover->current = (failover->current + 1) % n;
    json_object_set(cli->options, "address", json_array_get(failover->addresses, failover->current));
}
