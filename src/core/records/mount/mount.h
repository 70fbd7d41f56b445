/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount.h — which engine answers under which path.
 *
 * Each namespace has a table, in one record ("core/mounts"); what it says is kept parsed, by the record's tag, and
 * shared by all requests that see the same record. A table is immutable; mount_table_ref/unref count its users.
 */
#ifndef COFFER_CORE_MOUNT_H
#define COFFER_CORE_MOUNT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "core/engine/mount.h"

struct mount_table;

#define MOUNT_RECORD "core/mounts"

/* The table as the transaction sees it; unref it when done. */
int mount_table_get(struct request *req, struct mount_table **ret_table) MUST_CHECK;
struct mount_table *mount_table_ref(struct mount_table *table);
void mount_table_unref(struct mount_table *table);
/* The mount whose path is the longest prefix of path, or of path with '/' behind it; NULL for none. Lives as long as
 * the table. */
const struct mount *mount_table_find(const struct mount_table *table, const char *path);
const struct mount *mount_table_at(const struct mount_table *table, size_t i);
size_t mount_table_count(const struct mount_table *table);
/* NULL for none; so is a table that is NULL. */
const struct mount *mount_table_by_uuid(const struct mount_table *table, const char *uuid);
const struct mount *mount_table_by_accessor(const struct mount_table *table, const char *accessor);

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
/* For each mount of all namespaces that fits, but for those that are being disabled or moved: a request of its own. */
struct mount_work {
    bool (*fits)(const struct mount *mount);
    int (*fn)(struct request *req, void *arg); /* as for request_run_engine() */
    void *arg;
    bool stops_at_error; /* else the others have their turn all the same */
    int rc;              /* of the last that failed; a mount that is gone has not */
    struct err err;
};
/* Waits. Returns work->rc. */
int mount_work_on_all(struct core *core, uint64_t epoch, struct mount_work *work);
/* The same for the mounts of one namespace. */
int mount_work_within(struct core *core, uint64_t epoch, const char *namespace_id, struct mount_work *work);
/* For a thread of the pool, with the core: has the engines of all mounts tidy(). */
void mount_tidy_all(void *core);
/* Whether a mount is on its way into the request's namespace, or out of it: ERR_INVALID, said. */
int mount_check_moves(struct request *req) MUST_CHECK;
int mount_tune(struct request *req, const struct mount *mount, const json_t *params) MUST_CHECK;
/* ERR_NOTFOUND, with the message that clients know. version: or "". */
int mount_say_no_plugin(struct request *req, const char *name, const char *version);
/* Of a row of the table: the type of its engine, or the name of its plugin. */
const char *mount_row_type(const json_t *row);
bool mount_is_auth(const struct mount *mount);
/* Whether a mount is nobody's to make or to take away. */
bool mount_is_protected(const char *path);
/* As clients list it, secrets engines apart from auth methods: without "auth/". */
const char *mount_listed_path(const struct mount *mount);
/* Its type as clients know it: that of what every namespace has begins with "ns_" below the top. */
const char *mount_shown_type(const struct mount *mount);
/* Vault's MountInfo; a new reference. */
json_t *mount_info(const struct mount *mount);

#endif
