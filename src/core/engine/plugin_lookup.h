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

/*
 * What a mount or connection that has stored this version runs: the pinned version; or else its own, even if that was
 * deregistered; or else the newer stanza that has replaced it. Otherwise like plugin_lookup().
 */
int plugin_resolve(struct request *req, enum plugin_type type, const char *name, const char *version,
                   struct plugin_spec *ret_spec) MUST_CHECK;
/* plugin_lookup() for a version that a client chooses. "" means the pinned one, if any; another is ERR_INVALID then. */
int plugin_select(struct request *req, enum plugin_type type, const char *name, const char *version,
                  struct plugin_spec *ret_spec) MUST_CHECK;
/* For an engine's list_plugins(). path: of the record that names the plugin, below the mount. */
void plugin_note_use(struct request *req, json_t *uses, const char *path, enum plugin_type type, const char *name,
                     const char *version);
/* Starts each plugin of these uses once, as a trial. ERR_INVALID, with the cause. */
int plugin_uses_try(struct request *req, const json_t *uses) MUST_CHECK;
/* Asks the other nodes, and warns in a header of those that could not run this version. Waits. */
void plugin_warn_of_nodes(struct request *req, enum plugin_type type, const char *name, const char *version);

/* A user with the request's namespace and epoch, and the UUID of its mount as the key. Set `ops` and `arg`. */
struct plugin_user plugin_user_of(struct request *req, struct plugin_spec spec);

/* Counts a request that may have made a plugin create a credential without a lease. */
void plugin_count_unanswered(const struct request *req);

#endif
