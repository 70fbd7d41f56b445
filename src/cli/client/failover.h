/* SPDX-License-Identifier: Apache-2.0 */
/*
 * failover.h — for commands that keep polling: when the node at the address is gone, they go on with another one.
 */
#ifndef COFFER_CLI_FAILOVER_H
#define COFFER_CLI_FAILOVER_H

#include "cli/cli_private.h"

struct failover {
    json_t *addresses; /* the configured one first; owned by the command */
    size_t current;
    bool probes; /* clients behind a load balancer may be unable to reach the addresses that the server gave */
};

/*
 * Asks the server for the addresses of its nodes, which are trusted as far as its redirects are. It learns none if
 * redirects are disabled, or through an agent or a Unix socket.
 */
void failover_init(struct failover *failover, struct cli *cli);
/* Asks again, since nodes get replaced. Without an answer, the known addresses stay. */
void failover_refresh(struct failover *failover, struct cli *cli);
/* Only the configured address, for a caller that learns the others elsewhere and adds them. */
void failover_init_single(struct failover *failover, struct cli *cli);
void failover_add(struct failover *failover, struct cli *cli, const char *address);
/* Whether the last call failed in a way that an election, a switch of sites or another node may mend. */
bool failover_may_help(const struct cli *cli);
/* Further calls go to the next address. */
void failover_next(struct failover *failover, struct cli *cli);

#endif
