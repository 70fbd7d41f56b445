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
