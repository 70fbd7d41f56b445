/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plugin_mount.h — secrets engines and auth methods that are plugins (docs/operating/plugin-mounts.md).
 *
 *   engine.c        the two engines and their routes
 *   backend.c       a mount's instance of its plugin, from Setup to Cleanup
 *   call.c          a request to the plugin, and message.c its encoding
 *   answer.c        what the client gets of the plugin's response
 *   secret.c        leases; login.c: tokens
 *   storage.c       the services that the plugin calls; also system_view.c and event.c
 *   rollback.c      the plugins' periodic work
 *   import.c        mounts of OpenBao and Vault
 */
#ifndef COFFER_PLUGIN_MOUNT_PLUGIN_MOUNT_H
#define COFFER_PLUGIN_MOUNT_PLUGIN_MOUNT_H

#include "core/engine/external.h"

/* For core_options.external. One core in a process may use it. */
extern const struct external_engines plugin_mounts;

#endif
