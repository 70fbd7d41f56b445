/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine_record.h — up to when nothing ends by itself after a restore (core/node/snapshot/quarantine.h).
 */
#ifndef COFFER_CORE_RECORDS_LEASE_QUARANTINE_RECORD_H
#define COFFER_CORE_RECORDS_LEASE_QUARANTINE_RECORD_H

#include <stdint.h>

#include "base/err.h"

struct core;
struct request;

/* The time up to which nothing ends by itself, in seconds of the cluster's time; 0 when there is no quarantine. */
int quarantine_until(struct request *req, int64_t *ret_until_s) MUST_CHECK;
/* The same, of any node that is initialized, for health and status; also 0 when it cannot be read. */
int64_t quarantine_of_state(struct core *core);

#endif
