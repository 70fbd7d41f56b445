/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter.h — the `filter` of a subscription: an expression that narrows what its policies let through.
 *
 * Threads: a filter is used by one thread at a time, but not always by the one that compiled it.
 */
#ifndef COFFER_EVENT_FILTER_H
#define COFFER_EVENT_FILTER_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

struct event;
struct event_filter;

/*
 * text comes from a client, and is not empty. ERR_INVALID says what is wrong, or which limit is exceeded. Runs on an
 * HTTP worker, so it must be quick; and thousands of filters may be in memory.
 */
int event_filter_compile(const char *text, struct event_filter **ret_filter, struct err *err) MUST_CHECK;
/* NULL is fine. */
void event_filter_free(struct event_filter *filter);
/* The bytes of memory that it takes; 0 for NULL. */
size_t event_filter_size(const struct event_filter *filter);

/* Runs on the one thread that serves all subscribers: its time must be bounded, whatever the filter is. */
bool event_filter_matches(const struct event_filter *filter, const struct event *event);
/* False if it matches no event of the mount that this event comes from. */
bool event_filter_touches_mount(const struct event_filter *filter, const struct event *event);

/*
 * What the data_path of every matching event begins with: "kv/data/app" for `data_path == kv/data/app and …`; "" if the
 * filter does not tell. Subscriptions are indexed by it, so that an event costs nothing for those that it cannot
 * match. Owned by the filter.
 */
const char *event_filter_data_path_prefix(const struct event_filter *filter);

#endif
