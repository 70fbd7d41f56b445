/* SPDX-License-Identifier: Apache-2.0 */
/*
 * carried.h — what has to be remembered between two requests of somebody, but by nobody here: he carries it himself,
 * encrypted. So strangers fill no store, and any node can finish what another began. That something is used once,
 * is not seen by this.
 */
#ifndef COFFER_CORE_CARRIED_H
#define COFFER_CORE_CARRIED_H

#include <jansson.h>
#include <stdint.h>

#include "base/err.h"

struct request;

/* A new key, in hex; a new reference to a string, to be kept in the mount's storage. */
json_t *carried_key(void);
/* A record as a text for URLs, that can be opened for so long; the arena's. "" when the key is none. Changes the
 * record. */
const char *carried_seal(struct request *req, const char *key, json_t *record, int64_t good_for_s);
/* The request's. ERR_NOTFOUND without a sentence: it is none that was sealed by this key, or too old. */
int carried_open(struct request *req, const char *key, const char *text, json_t **ret_record) MUST_CHECK;

#endif
