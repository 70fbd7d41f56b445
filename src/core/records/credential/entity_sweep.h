/* SPDX-License-Identifier: Apache-2.0 */
/*
 * entity_sweep.h — revoking the credentials of an entity in the background.
 *
 * A sweep is an entry of kind 'e' in the expiry index: {"entity", "revocations", "delayed", "cursor", "only"}. So a new
 * leader continues it. Warnings about what the engines could not revoke are stored too, in
 * identity/revocation-warnings/<id>.
 */
#ifndef COFFER_CORE_ENTITY_SWEEP_H
#define COFFER_CORE_ENTITY_SWEEP_H

#include "core/engine/request.h"

struct due;

/* Schedules a sweep for an entity in the request's namespace. revocations: as for origin_match(). */
int entity_sweep_begin(struct request *req, const char *entity_id, json_t *revocations, int64_t delay_s) MUST_CHECK;
/*
 * Schedules the end of the tokens of deleted entities, and of the leases that do not outlive a token. `ids` must not be
 * empty. Needs FORMAT_2_7: an older node would take it for an explicit revocation of all leases.
 */
int entity_sweep_deleted(struct request *req, const json_t *ids) MUST_CHECK;
/* Schedules a sweep of just the leases and tokens with these IDs and accessors, if the revocations cover them. */
int entity_sweep_only(struct request *req, const char *entity_id, json_t *revocations, const json_t *ids) MUST_CHECK;
/* Runs a sweep that is due, in the expiry worker. Blocks. */
int entity_sweep_run(struct core *core, uint64_t epoch, const struct due *due) MUST_CHECK;

#endif
