/* SPDX-License-Identifier: Apache-2.0 */
/*
 * budget.h — the memory that forwarded messages may take. Small and large ones are counted apart, so that large ones
 * cannot crowd the others out. Threads: any.
 */
#ifndef COFFER_API_FORWARD_BUDGET_H
#define COFFER_API_FORWARD_BUDGET_H

#include <stdatomic.h>

#include "api/forward/mux.h"

#define BUDGET_BYTES    ((size_t)256 << 20) /* of a standby, for each size class */
#define BUDGET_OVERHEAD (8u << 10)          /* what a request takes besides its head and body */
#define BUDGET_REFUSAL  "too many requests are waiting to be forwarded to the active node"

struct budget {
    size_t limit;
    atomic_size_t used[2]; /* by small and by large messages */
};

static inline void budget_give(struct budget *budget, size_t n)
{
    atomic_fetch_sub(&budget->used[n > MUX_PIECE], n);
}

static inline bool budget_take(struct budget *budget, size_t n)
{
    if (atomic_fetch_add(&budget->used[n > MUX_PIECE], n) + n <= budget->limit)
        return true;
    budget_give(budget, n);
    return false;
}

#endif
