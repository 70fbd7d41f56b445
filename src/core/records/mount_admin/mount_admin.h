/* SPDX-License-Identifier: Apache-2.0 */
/* mount_admin.h — enabling, tuning and disabling mounts. */
#ifndef COFFER_CORE_RECORDS_MOUNT_ADMIN_MOUNT_ADMIN_H
#define COFFER_CORE_RECORDS_MOUNT_ADMIN_MOUNT_ADMIN_H

#include "core/records/mount/mount.h"

/*
 * Makes those of the mounts that every cluster has and that are missing: sys/, cubbyhole/, identity/ where there are
 * such engines, auth/token/. A new leader looks, too: an older version may have made the table.
 */
int mount_init(struct request *req) MUST_CHECK;
/* path ends in '/'; kind says whether "auth/" goes before it. Writes the answer's errors into req. */
int mount_enable(struct request *req, enum engine_kind kind, const char *path, const char *type,
                 const json_t *params) MUST_CHECK;
/* Taints it, and starts what revokes its leases and then wipes its storage. OK when there is none. */
int mount_disable(struct request *req, enum engine_kind kind, const char *path) MUST_CHECK;
/* A new leader: goes on with mounts whose disabling was cut short. Waits. */
void mount_finish_tainted(struct core *core, uint64_t epoch);
/*
 * Converts the data of mounts whose options ask for another version of it, in small steps; a leader that dies amid it
 * leaves a row that says so, which the next one goes on with. Waits.
 */
void mount_finish_upgrades(struct core *core, uint64_t epoch);
/* The same on a thread of the pool. */
void mount_upgrade_soon(struct core *core);
/* Whether a mount is on its way into the request's namespace, or out of it: ERR_INVALID, said. */
int mount_check_moves(struct request *req) MUST_CHECK;
int mount_tune(struct request *req, const struct mount *mount, const json_t *params) MUST_CHECK;
/* ERR_NOTFOUND, with the message that clients know. version: or "". */
int mount_say_no_plugin(struct request *req, const char *name, const char *version);

#endif
