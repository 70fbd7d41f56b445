/* SPDX-License-Identifier: Apache-2.0 */
/*
 * clone.h — tells a node that has moved from a copy that runs beside it. Both connect with a known key from a new
 * place. The one that has moved gets in as soon as its old link is closed or silent; only if that link goes on speaking
 * are there two of them.
 *
 * No sockets and no clock, so that the simulation runs it too. Times are in ms.
 */
#ifndef COFFER_RAFT_CLONE_H
#define COFFER_RAFT_CLONE_H

#include <stdint.h>

struct clone_origin {
    const char *key;
    const char *api_addr;
    const char *remote; /* host:port */
};

/* Of a link that is up. 0: never. */
struct clone_watch {
    uint64_t heard;     /* when a frame last came */
    uint64_t contested; /* when another link was first refused for this one's sake */
};

enum clone_verdict {
    CLONE_NONE,      /* the new link may take the place of the old one */
    CLONE_SUSPECTED, /* it is refused, */
    CLONE_CERTAIN,   /* and the old one has gone on speaking since the first refusal */
};

enum clone_verdict clone_judge(struct clone_watch *watch, const struct clone_origin *old,
                               const struct clone_origin *newcomer, uint64_t now);

#endif
