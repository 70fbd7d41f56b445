/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn_notice.h — notices: bytes that go with a transaction's batch to the committer, which hands them to its observer
 * once the batch is applied. They stay in this node's memory, and do not count as a write.
 */
#ifndef COFFER_STORAGE_TXN_NOTICE_H
#define COFFER_STORAGE_TXN_NOTICE_H

#include "base/buf.h"

struct batch;
struct txn;

/* Returns the buffer to which the transaction's notices are appended. */
struct buf *txn_notices(struct txn *txn);
/* As given to txn_set_root(), so that a notice can say where its record is. */
const char *txn_root(const struct txn *txn);
const struct buf *batch_notices(const struct batch *batch);

#endif
