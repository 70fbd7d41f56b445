/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gate.h — decides which calls reach a device: a circuit breaker, a limit on unfinished calls, and rate limits for
 * clients without a token. The state is in this node's memory, by device ID. Threads: any.
 */
#ifndef COFFER_EXTERNAL_KEY_GATE_H
#define COFFER_EXTERNAL_KEY_GATE_H

#include "external_key/provider.h"

#define GATE_PAUSE_MS        1000 /* after a failure, before one call may try the device again */
#define GATE_CALLS_MAX       64   /* unfinished calls to one device, including those that have timed out */
#define GATE_TOTAL_CALLS_MAX 1024

/* Fails, with the device's last error, if device_gate_enter() would. */
int device_gate_check(const struct device *device, struct err *err) MUST_CHECK;
/* Admits a call. Both device_gate_report() and device_gate_leave() must follow. */
int device_gate_enter(const struct device *device, struct err *err) MUST_CHECK;
/* Records the result of the call, or its timeout. ERR_UPSTREAM opens the breaker, and any other code closes it. */
void device_gate_report(const struct device *device, int rc, const struct err *err);
/* The provider has returned. */
void device_gate_leave(const char *device_id);
bool device_gate_is_failing(const char *device_id);

/* A token bucket. Each device has GATE_BUCKETS of them. */
struct gate_rate {
    int bucket;
    int burst, per_second;
};
#define GATE_BUCKETS 4
/* Whether the rate allows one more call; `spends` counts that call. */
bool device_gate_allows(const char *device_id, const struct gate_rate *rate, bool spends);

#endif
