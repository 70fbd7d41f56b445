/* SPDX-License-Identifier: Apache-2.0 */
/*
 * audit_watch.h — applies this node's audit stanzas while it is active, and knows what is wrong with its audit devices.
 *
 * A stanza that cannot be applied is tried again until it works. A node that stops leading while a device fails goes on
 * reporting it, because that may be why it handed over, until the device accepts a test entry. Threads: any.
 */
#ifndef COFFER_CORE_NODE_HEALTH_AUDIT_WATCH_H
#define COFFER_CORE_NODE_HEALTH_AUDIT_WATCH_H

#include <jansson.h>
#include <stdint.h>

#include "base/err.h"

struct core;

/* Applies the stanzas and opens the devices, before the first request. Errors: as audit_follow_config(). */
int audit_watch_activate(struct core *core, uint64_t epoch, struct err *err) MUST_CHECK;
/* Closes the devices. */
void audit_watch_deactivate(struct core *core);
/* The configuration was read again. Does not block. */
void audit_watch_note_reload(struct core *core);

/* Each member is a new array of the devices' paths. */
struct audit_troubles {
    json_t *failing;   /* the devices that do not take this node's entries */
    json_t *unapplied; /* those whose stanzas this node has failed to apply */
    json_t *differing; /* those that this standby would enable, change or disable */
};
struct audit_troubles audit_watch_troubles(struct core *core);
/* The reasons why devices are failing or unapplied, by path. A new reference. */
json_t *audit_watch_errors(struct core *core);

#endif
