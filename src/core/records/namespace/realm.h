/* SPDX-License-Identifier: Apache-2.0 */
/*
 * realm.h — the seals of single namespaces: keys of their own for their records, and for those of the namespaces below
 * that have no seal (storage/barrier/realm.h; namespace.h says how realms are named).
 *
 * The hierarchy is the cluster's: shares → unseal key → root key → keyring → records, and each realm has the stored
 * ones among its own records. So neither the cluster's keys nor a disk opens a realm that is sealed.
 *
 *   /core/realm/<id>  {"in": the realm that its parent is in, or "", "sealed": whether anybody may have its keys}
 *
 * By that record all nodes know whether they should have a realm's root key, in memory. Who lacks one asks the others
 * (realm_keeper.c); who has one that nobody may have any more wipes it. So a new leader has them all, and a cluster of
 * which no node is left has none.
 */
#ifndef COFFER_CORE_REALM_H
#define COFFER_CORE_REALM_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "storage/barrier/barrier.h"

struct core;
struct request;

/* The realm of the request's namespace, "" for none, and its barrier, or the cluster's. */
const char *realm_of(struct request *req);
struct barrier *realm_barrier(struct request *req);

/* Whether there is certainly no such realm. False for the root, and when the node was sealed and cannot tell. */
bool realm_is_unknown(struct request *req, const char *realm);
/* The realm in which the namespace that has this seal is registered. Of the arena; "" also when it is gone. */
int realm_parent(struct request *req, const char *realm, const char **ret_parent) MUST_CHECK;
/* What is stored of its seal: {"type","shares","threshold"}; a new reference. */
int realm_read_config(struct request *req, const char *realm, json_t **ret_config) MUST_CHECK;

/* The IDs of the realms that are unsealed on this node, after "" for the cluster's own records; a new array. */
json_t *realm_open_ids(struct core *core);
/* The same as directories: "/<dir>", then "/own/<realm>/<dir>". */
json_t *realm_open_dirs(struct core *core, const char *dir);

#endif
