/* SPDX-License-Identifier: Apache-2.0 */
/*
 * needs.h — the plugins that a node must have in order to lead, in a form that even a sealed node can check.
 *
 * Needs are an object by label ("secret/ldap v1.2.3") of {"type", "name", "version", "entry"}. "entry" is the catalog's
 * file and checksum, if it has one; stanzas are each node's own.
 */
#ifndef COFFER_CORE_RECORDS_PLUGIN_NEEDS_H
#define COFFER_CORE_RECORDS_PLUGIN_NEEDS_H

#include "core/engine/request.h"
#include "plugin/spec.h"

/* Adds this very version, whether or not another is pinned. */
int plugin_needs_add(struct request *req, json_t *needs, enum plugin_type type, const char *name,
                     const char *version) MUST_CHECK;
/* On the active node: adds those of all mounts. Waits. */
int plugin_needs_find(struct core *core, uint64_t epoch, json_t *needs) MUST_CHECK;
/* A new object: why this node cannot run them, by label. `needs` may be hostile. cache: see plugin_verify(). */
json_t *plugin_needs_check(json_t *needs, json_t *cache);

#endif
