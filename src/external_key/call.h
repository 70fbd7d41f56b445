/* SPDX-License-Identifier: Apache-2.0 */
/* call.h — runs a provider's function on a thread of its own, which is left behind if it does not return in time. */
#ifndef COFFER_EXTERNAL_KEY_CALL_H
#define COFFER_EXTERNAL_KEY_CALL_H

#include "external_key/provider.h"

#define DEVICE_CALL_MS 5000

enum call_kind { CALL_CONNECT, CALL_DESCRIBE, CALL_SIGN };

struct call_result {
    struct key_description description; /* of CALL_DESCRIBE */
    struct buf signature;               /* of CALL_SIGN */
};

/* Passes the gate, and waits for at most DEVICE_CALL_MS. digest: only for CALL_SIGN. The caller owns the result. */
int device_call(const struct device *device, enum call_kind kind, const struct digest *digest, struct call_result *ret,
                struct err *err) MUST_CHECK;

#endif
