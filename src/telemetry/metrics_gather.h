/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics_gather.h — what this node counts, for whoever tells it on: sys/metrics when it is asked, and metrics_push.c.
 */
#ifndef COFFER_SYS_METRICS_GATHER_H
#define COFFER_SYS_METRICS_GATHER_H

#include <jansson.h>

struct core;

/* As metrics_format.h's functions make it; a new reference. Threads: any. */
json_t *metrics_gather(struct core *core);
/* Its part about disaster recovery. */
void metrics_gather_site(json_t *list, struct core *core);

#endif
