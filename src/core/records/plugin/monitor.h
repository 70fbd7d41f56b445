/* SPDX-License-Identifier: Apache-2.0 */
/*
 * monitor.h — finds out that a node lacks a plugin before that node leads.
 *
 * Once a second the active node sends the members what its mounts need (needs.h). Each verifies its own files and
 * reports back; one that lacks something is degraded (raft/cluster.h). Without plugins, the thread sleeps.
 *
 * Threads: any.
 */
#ifndef COFFER_CORE_RECORDS_PLUGIN_MONITOR_H
#define COFFER_CORE_RECORDS_PLUGIN_MONITOR_H

#include <jansson.h>
#include <stdbool.h>

struct core;
struct plugin_monitor;

struct plugin_monitor *plugin_monitor_new(struct core *core);
void plugin_monitor_start(struct core *core);
/* This node now leads a secondary site, and takes the active node's part. */
void plugin_monitor_wake(struct plugin_monitor *monitor);
void plugin_monitor_stop(struct core *core);
void plugin_monitor_free(struct plugin_monitor *monitor);
void plugin_monitor_take_note(struct core *core, const char *node_id, const char *note, size_t len);

/* Whether this node lacks a plugin that a mount needs. */
bool plugin_monitor_is_degraded(struct core *core);
/* On the active node: what a member lacks, as a new object of causes by label; NULL if it has not reported. */
json_t *plugin_monitor_missing(struct core *core, const char *node_id);

#endif
