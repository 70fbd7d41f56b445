/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host.h — the server's side of plugins: its settings, fencing, reloading and metrics. Users need only plugin.h.
 *
 *   src/config reads the stanzas into config->plugins.
 *   src/server and src/diagnose pass that to plugin_host_open(), before the first seal is used.
 *   src/core/node calls plugin_host_activate() and plugin_host_fence() as the node becomes active and stops being so.
 *
 * The state belongs to the process, as seals are also used without a core. No thread is started and no library is
 * loaded until a plugin is acquired. Threads: any, unless stated otherwise.
 */
#ifndef COFFER_PLUGIN_HOST_H
#define COFFER_PLUGIN_HOST_H

#include <jansson.h>
#include <stdint.h>

#include "base/semver.h"
#include "plugin/plugin.h"

/* Before other threads run. settings: config->plugins, which may be NULL. */
void plugin_host_open(json_t *settings);
/* Kills all processes and waits for them. No instance may be held any more. */
void plugin_host_close(void);

/* From now on plugins may be acquired in this epoch. Starts nothing. */
void plugin_host_activate(uint64_t epoch);
/* The epoch is over: fences all processes but those of seals (plugin_is_fenced()). Does not block. */
void plugin_host_fence(void);
/* The same for the namespaces whose ID begins so, which were sealed. */
void plugin_host_fence_namespaces(const char *id_prefix);

/*
 * Replaces processes: calls in progress finish in the old ones, and a pause after a failure ends. Those of seals stay.
 * namespace_id: NULL for all. type: PLUGIN_TYPES for any.
 */
void plugin_host_reload(const char *namespace_id, enum plugin_type type, const char *name);
/* The same for the processes of the instances whose key begins so. */
void plugin_host_reload_users(const char *namespace_id, const char *key_prefix);

/* From the configuration; or NULL. */
const json_t *plugin_host_settings(void);
/* plugin_directory, or NULL. */
const char *plugin_host_directory(void);
/* Where the directories of the processes are made. */
const char *plugin_host_tmpdir(void);

/* Whether the configuration has a stanza or a plugin_directory. */
bool plugin_host_is_configured(void);

struct plugin_facts {
    bool has_answered;         /* false if it starts, but cannot be asked without storage */
    char version[SEMVER_SIZE]; /* "" if it tells none */
};

/* plugin_try() that also asks for its type and version. ERR_INVALID if it is of another type. */
int plugin_inspect(struct plugin_user user, struct plugin_facts *ret_facts, struct err *err) MUST_CHECK;
/*
 * Checks the files that a start needs, and starts nothing. cache: an object that the caller keeps between calls, so
 * that an unchanged file is not hashed again.
 */
int plugin_verify(struct plugin_spec spec, json_t *cache, struct err *err) MUST_CHECK;

struct plugin_stats {
    const char *label; /* "secret/ldap" */
    int processes;
    uint64_t starts, failures, calls, timeouts;
};

/* For each plugin that has been started. fn must not call this layer. */
void plugin_host_each(void (*fn)(void *arg, const struct plugin_stats *stats), void *arg);

#endif
