/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lease.h — a client's view of a lease or a token: when it expires, and renewing and revoking it.
 *
 * All times use the clock of lease_now_ms().
 */
#ifndef COFFER_CLI_RUN_LEASE_H
#define COFFER_CLI_RUN_LEASE_H

#include "cli/cli_private.h"
#include "cli/client/failover.h"

#define LEASE_NEVER INT64_MAX

/* A zeroed lease never expires. */
struct lease {
    const char *name; /* for messages */
    const char *id;   /* NULL for the token in use, and for a certificate */
    int64_t ttl_s;    /* the increment to request in a renewal; 0 if the lease does not expire */
    int64_t expires_ms;
    int64_t margin_ms; /* how long before its expiry it should be replaced */
    int64_t renew_ms;  /* time of the next renewal */
    bool is_renewable;
    bool cannot_poll;
    int failures; /* renewals in a row that the server did not answer */
};

/* A clock that keeps counting while the machine is suspended, as the server's does. */
int64_t lease_now_ms(void);

/* left_s is the TTL from the server's response, and asked_ms is the time when that request was sent. */
void lease_start(struct lease *lease, int64_t asked_ms, int64_t left_s, bool is_renewable);

/* Returns when the lease must be replaced, unless a renewal succeeds first. */
int64_t lease_ends_ms(const struct lease *lease);
/* Returns when the next renewal is due or the lease ends, whichever comes first. */
int64_t lease_next_ms(const struct lease *lease);
/*
 * Renews the lease if that is due. After an outage, the next call tries another node. Persistent failures are printed.
 */
void lease_maintain(struct cli *cli, struct failover *failover, struct lease *lease);

/* Asks the server whether the lease was revoked, and if so marks it as expired. Ignores a lease without an ID. */
void lease_poll(struct cli *cli, struct failover *failover, struct lease *lease);

/* Asks the server whether the token in use has expired or was revoked. */
bool lease_token_is_invalid(struct cli *cli);

/* Revokes the lease, retrying during a failover. Returns whether that succeeded. Warns if the lease stays valid. */
bool lease_revoke(struct cli *cli, struct failover *failover, struct lease *lease);
/* Call it before a logout: revokes the lease unless it is known to end with its token. */
void lease_revoke_if_outliving(struct cli *cli, struct failover *failover, struct lease *lease);

#endif
