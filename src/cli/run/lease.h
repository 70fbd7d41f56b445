/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lease.h — a client's view of a lease or a token: when it expires, and renewing and revoking it.
 *
 * Times are those of lease_now_ms().
 */
#ifndef COFFER_CLI_RUN_LEASE_H
#define COFFER_CLI_RUN_LEASE_H

#include "cli/cli_private.h"
#include "cli/client/failover.h"

#define LEASE_NEVER INT64_MAX

/* A zeroed one never expires. */
struct lease {
    const char *name; /* for messages */
    const char *id;   /* NULL for the token in use, and for a certificate */
    int64_t ttl_s;    /* what a renewal asks for; 0 if it does not expire */
    int64_t expires_ms;
    int64_t margin_ms; /* how long before its expiry it should be replaced */
    int64_t renew_ms;  /* the next renewal */
    bool is_renewable;
    bool cannot_poll;
    int failures; /* renewals in a row that the server did not answer */
};

/* A clock that keeps counting while the machine is suspended, as the server's does. */
int64_t lease_now_ms(void);

/* asked_ms: when the request was sent whose response said that left_s seconds remain. */
void lease_start(struct lease *lease, int64_t asked_ms, int64_t left_s, bool is_renewable);

/* When it must be replaced, unless a renewal succeeds first. */
int64_t lease_ends_ms(const struct lease *lease);
/* When lease_maintain() has something to do, or the lease ends. */
int64_t lease_next_ms(const struct lease *lease);
/* Renews it if that is due. A failure is printed if it lasts, and the next call tries another node. */
void lease_maintain(struct cli *cli, struct failover *failover, struct lease *lease);

/* Asks the server whether a lease with an ID was revoked, and then lets it end now. */
void lease_poll(struct cli *cli, struct failover *failover, struct lease *lease);

/* Asks the server whether the token in use has expired or was revoked. */
bool lease_token_is_invalid(struct cli *cli);

/* Ends it now, and retries during a failover. Prints a warning if it stays valid; returns whether it has ended. */
bool lease_revoke(struct cli *cli, struct failover *failover, struct lease *lease);

#endif
