/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gate.h — decides which calls reach a key: a circuit breaker, a limit on unfinished calls, and rate limits for clients
 * without a token. The state is in this node's memory, by device->key_id. Threads: any.
 */
#ifndef COFFER_EXTERNAL_KEY_GATE_H
#define COFFER_EXTERNAL_KEY_GATE_H

#include "external_key/provider.h"

#define GATE_PAUSE_MS        1000 /* after a failure, before one call may try the key again */
#define GATE_CALLS_MAX       64   /* unfinished calls for one key, including those that have timed out */
#define GATE_TOTAL_CALLS_MAX 1024

/* Fails, with the key's last error, if device_gate_enter() would with any digest. */
int device_gate_check(const struct device *device, struct err *err) MUST_CHECK;
/* Admits a call; digest is NULL unless it signs. device_gate_leave() must follow, and a report of a signature. */
int device_gate_enter(const struct device *device, const struct digest *digest, struct err *err) MUST_CHECK;
/*
 * Records the result of a signature. ERR_TIMEOUT pauses the key. ERR_UPSTREAM pauses only signatures with the same
 * algorithm, since the key may allow others. A refusal costs the device nothing, and pauses none.
 */
void device_gate_report(const struct device *device, const struct digest *digest, int rc, const struct err *err);
/* Frees the call's place in the gate. Call it when the provider has returned. */
void device_gate_leave(const char *key_id);
/* Whether the key's last signature has failed. */
bool device_gate_is_failing(const char *key_id);

/* A token bucket. Each key has GATE_BUCKETS of them. */
struct gate_rate {
    int bucket;
    int burst, per_second;
};
#define GATE_BUCKETS 4
/* Whether the rate allows one more call; `spends` counts that call. */
bool device_gate_allows(const char *key_id, const struct gate_rate *rate, bool spends);

#endif
