/* SPDX-License-Identifier: Apache-2.0 */
/*
 * locate.h — a member without a leader asks the targets of retry_join who they are, and where they listen for peers.
 * So the members find each other after all of them have got new addresses. It works while they are sealed.
 */
#ifndef COFFER_CORE_LOCATE_H
#define COFFER_CORE_LOCATE_H

struct core;
struct locator;

/* NULL without a retry_join. */
struct locator *locator_start(struct core *core);
/* Waits for the request under way, and frees it. May be NULL. */
void locator_stop(struct locator *locator);

#endif
