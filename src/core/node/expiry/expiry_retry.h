/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry_retry.h — the failed revocations of one target, to retry as soon as it works again instead of after their
 * backoff. Only a shortcut: each of them is also filed on disk. A zeroed struct is valid. It has no lock of its own.
 */
#ifndef COFFER_CORE_NODE_EXPIRY_EXPIRY_RETRY_H
#define COFFER_CORE_NODE_EXPIRY_EXPIRY_RETRY_H

#include "core/records/lease/lease_private.h"

struct retries {
    json_t *failed, *ready; /* lease ID → since when it is due */
    int64_t released_ms, pause_ms;
};

void retries_add(struct retries *retries, const char *id, int64_t due_s);
void retries_remove(struct retries *retries, const char *id);
/* The target works: makes all of them ready, unless that was done a moment ago. */
void retries_release(struct retries *retries);
/* False if none is ready. The caller closes ret_due. */
bool retries_take(struct retries *retries, struct due *ret_due);
void retries_close(struct retries *retries);

#endif
