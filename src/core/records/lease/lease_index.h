/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lease_index.h — a lease's entries in the index by holder (core/engine/credential_index.h), and in that by public
 * name:
 *
 *   lease/name/<hash of the name in lower case>/<uid>   the lease ID
 *
 * All namespaces of a realm share the latter, so that a login can search them at once. The lease's record lists its
 * hashes in "indexed_names", because only its engine knows the names, and its mount may be gone when it is removed.
 */
#ifndef COFFER_CORE_LEASE_INDEX_H
#define COFFER_CORE_LEASE_INDEX_H

#include "core/engine/credential_index.h"
#include "core/records/types/lease.h"

/*
 * Returns the hash that stands for a name in paths, since a name may have slashes and any length. Owned by the request.
 */
const char *lease_index_name_hash(struct request *req, const char *name);
/* The directory of the leases with this name, below the one that a realm's namespaces share. Owned by the request. */
const char *lease_index_name_dir(struct request *req, const char *name);
struct index_entry lease_index_entry(struct request *req, const struct lease *lease);

int lease_index_put_holders(struct request *req, const struct lease *lease) MUST_CHECK;
/* Indexes the names that the lease's record does not list yet, and adds them to the record. Store it afterwards. */
int lease_index_put_names(struct request *req, const struct lease *lease) MUST_CHECK;
/* Writes all entries of an existing lease, and its record if that must change. */
int lease_index_backfill(struct request *req, const struct lease *lease) MUST_CHECK;
int lease_index_delete(struct request *req, const struct lease *lease) MUST_CHECK;

#endif
