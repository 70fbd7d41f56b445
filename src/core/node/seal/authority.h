/* SPDX-License-Identifier: Apache-2.0 */
/*
 * authority.h — the authority that signs nodes' certificates, and how it is replaced.
 *
 * Its key is part of the state, so of every snapshot, too. So that nobody who opens an old one has an authority that is
 * of use, there is another one every 90 days, after a restore, when who made it is no member any more, and with each
 * new root key or unseal key. Members know each other by key (docs/decisions/0028-members-by-key.md), whoever has
 * signed that; until all keys are listed, as amid an upgrade, the authority stays what it is.
 *
 * Its record is "core/join": authority (certificate and key, PEM), authority_made (ms, the cluster's time),
 * authority_of (the key of the member that made it); the rest is of seal_renew.c.
 */
#ifndef COFFER_CORE_AUTHORITY_H
#define COFFER_CORE_AUTHORITY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct core;
struct request;

/* Puts another one into the record, which the caller writes. Nothing happens while it must stay. */
int authority_replace(struct request *req, json_t *join) MUST_CHECK;
/* The active node looks now and then: replaces it when that is due. What fails is logged. */
void authority_keep(struct core *core, uint64_t epoch);

enum authority_kind {
    AUTHORITY_SHARED,  /* members need it to know each other: it is trusted besides others */
    AUTHORITY_OWN,     /* of this cluster, and it alone is trusted */
    AUTHORITY_FOREIGN, /* came with a snapshot, and is to be replaced */
};
enum authority_kind authority_kind_of(struct core *core, const json_t *join);

#endif
