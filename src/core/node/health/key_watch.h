/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_watch.h — every unsealed node tests the external keys that mounts use, so that a standby that cannot sign is
 * known before it leads. Threads: any.
 */
#ifndef COFFER_CORE_NODE_HEALTH_KEY_WATCH_H
#define COFFER_CORE_NODE_HEALTH_KEY_WATCH_H

#include <jansson.h>

struct core;
struct key_watch;

struct key_watch *key_watch_start(struct core *core);
/* Waits for a test that is running, and frees the watch. */
void key_watch_stop(struct key_watch *watch);
/* Returns a new array with the keys whose last test failed: "team/config:key". */
json_t *key_watch_failing(struct key_watch *watch);

#endif
