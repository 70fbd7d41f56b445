/* SPDX-License-Identifier: Apache-2.0 */
/*
 * catalog.h — the plugins that were registered through the API. They belong to the whole server:
 *
 *   /core/plugin-catalog/<type>/<name>   {"versions": [{"version", "command", "sha256", "args", "env"}]}
 *
 * Entries are returned as records of plugin/spec.h. Errors of the store come with a message.
 */
#ifndef COFFER_CORE_RECORDS_PLUGIN_CATALOG_H
#define COFFER_CORE_RECORDS_PLUGIN_CATALOG_H

#include "plugin/spec.h"

struct request;

/* A new record from the members that an entry may have. Whatever else `entry` says, it grants nothing. */
json_t *catalog_record(enum plugin_type type, const char *name, const json_t *entry);
/* The stanzas and the entries that they do not hide, of one name or (NULL) of all. A new reference. */
int catalog_list(struct request *req, enum plugin_type type, const char *name, json_t **ret_records) MUST_CHECK;
/* Adds an entry, or replaces the one of that version. */
int catalog_put(struct request *req, struct plugin_spec spec) MUST_CHECK;
int catalog_delete(struct request *req, struct plugin_spec spec) MUST_CHECK;

#endif
