/* SPDX-License-Identifier: Apache-2.0 */
/* request_read_only.h — internal requests that any unsealed node may run. */
#ifndef COFFER_CORE_RECORDS_REQUEST_REQUEST_READ_ONLY_H
#define COFFER_CORE_RECORDS_REQUEST_REQUEST_READ_ONLY_H

#include <stdint.h>

/* An epoch for request_run_within() and namespace_each(). Such a request reads this node's state, and cannot commit. */
#define EPOCH_READ_ONLY UINT64_MAX

#endif
