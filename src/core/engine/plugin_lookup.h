/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plugin_lookup.h — finding a plugin for a request. plugin/plugin.h has what can be done with it.
 */
#ifndef COFFER_CORE_ENGINE_PLUGIN_LOOKUP_H
#define COFFER_CORE_ENGINE_PLUGIN_LOOKUP_H

#include "plugin/plugin.h"

struct request;

/*
 * Searches the configuration's stanzas and the catalog, from any namespace; a stanza hides an entry of the same
 * version. version: as in plugin_choose(). The spec is valid until the request ends, also after request_commit().
 * ERR_NOTFOUND, without a message.
 */
int plugin_lookup(struct request *req, enum plugin_type type, const char *name, const char *version,
                  struct plugin_spec *ret_spec) MUST_CHECK;

/* A user with the request's namespace and epoch, and the UUID of its mount as the key. Set `ops` and `arg`. */
struct plugin_user plugin_user_of(struct request *req, struct plugin_spec spec);

/* Counts a request that may have made a plugin create a credential without a lease. */
void plugin_count_unanswered(const struct request *req);

#endif
