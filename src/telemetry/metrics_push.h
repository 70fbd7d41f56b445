/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics_push.h — tells statsd, statsite or DogStatsD what this node counts, each second.
 */
#ifndef COFFER_SYS_METRICS_PUSH_H
#define COFFER_SYS_METRICS_PUSH_H

#include <jansson.h>
#include <stdbool.h>

struct core;

/* "host:port" each, or NULL. All are borrowed, and stay valid until the end. */
struct metrics_push_options {
    const char *statsd, *statsite, *dogstatsd;
    const json_t *dogstatsd_tags; /* array of "name:value"; or NULL */
    bool disable_hostname;        /* else gauges are named after the node, as nobody else says whose they are */
};

struct metrics_push;
/* NULL when nobody is to be told. */
struct metrics_push *metrics_push_start(struct core *core, const struct metrics_push_options *options);
/* Before the core is closed; NULL is fine. */
void metrics_push_stop(struct metrics_push *push);

#endif
