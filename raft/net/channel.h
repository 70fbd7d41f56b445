/* SPDX-License-Identifier: Apache-2.0 */
/*
 * channel.h — a connection of its own between two nodes: what one asks of another besides Raft. The same port and the
 * same mutual TLS as a link (ALPN "coffer-call/2"). Once it is open, nothing blocks.
 *
 * A channel belongs to one thread at a time. Errors: ERR_TIMEOUT, ERR_UNAVAILABLE (ended), ERR_DENIED (TLS, or another
 * node than was meant).
 */
#ifndef COFFER_RAFT_CHANNEL_H
#define COFFER_RAFT_CHANNEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct cluster;
struct channel;

/* Opens one to the node at addr ("host:port") and checks that it is that member. Waits some seconds at most. */
int cluster_dial(struct cluster *cluster, const char *node_id, const char *addr, struct channel **ret_channel,
                 struct err *err) MUST_CHECK;
/*
 * From now on take(ctx, channel) gets what other nodes open, on the cluster's loop: it takes the channel over and must
 * only hand it on. NULL, and before the first call: they are closed. When this returns, no earlier take is running.
 */
void cluster_take_channels(struct cluster *cluster, void (*take)(void *ctx, struct channel *channel), void *ctx);

/* The node at the other end, as its certificate says. */
const char *channel_node_id(const struct channel *channel);
/* Whether it has this key (identity.h); where that is not known yet (""), an authority must have signed its own. */
bool channel_fits(const struct channel *channel, const char *key);
/* Whether that is a member now; cheap. */
bool cluster_knows(struct cluster *cluster, const struct channel *channel);
/* For an event loop to watch. */
int channel_fd(const struct channel *channel);
/* Reads from the socket once, and passes all plaintext to take(), whose error it returns. */
int channel_read(struct channel *channel, int (*take)(void *ctx, const void *bytes, size_t len), void *ctx) MUST_CHECK;
/* Encrypts bytes for channel_flush(). Only while the channel is flushed. */
int channel_write(struct channel *channel, const void *bytes, size_t len) MUST_CHECK;
/* Sends what the socket takes. A failure is reported by channel_read(), after the input that came before it. */
void channel_flush(struct channel *channel);
bool channel_is_flushed(const struct channel *channel);
/* NULL is fine. */
void channel_close(struct channel *channel);

#endif
