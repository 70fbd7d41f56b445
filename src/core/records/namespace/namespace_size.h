/* SPDX-License-Identifier: Apache-2.0 */
/* namespace_size.h — how much a namespace stores. */
#ifndef COFFER_CORE_NAMESPACE_SIZE_H
#define COFFER_CORE_NAMESPACE_SIZE_H

#include "core/records/namespace/namespace.h"

struct namespace_size {
    int64_t bytes;    /* of keys and values, as they are stored */
    int64_t leases;   /* tokens among them, as lease quotas count */
    bool is_complete; /* nothing of it is sealed; what is counts with its figures of then */
};

/* Of the one at a whole path ("team/"), with all below it. Looks at each record. ERR_NOTFOUND. */
int namespace_measure(struct request *req, const char *path, struct namespace_size *ret) MUST_CHECK;

#endif
