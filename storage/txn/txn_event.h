/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn_event.h — events: bytes that are committed with a transaction, and stay in the log instead of going to the state.
 */
#ifndef COFFER_STORAGE_TXN_EVENT_H
#define COFFER_STORAGE_TXN_EVENT_H

#include "storage/txn/batch.h"
#include "storage/txn/txn.h"

#define TXN_EVENT_MAX 32768

/* Copies the bytes. They are encrypted with the keys of the transaction's present root. An event counts as a write. */
void txn_add_event(struct txn *txn, const void *data, size_t len);
/* Appends the bytes of an event from the log. ERR_SEALED, also when only its realm is; ERR_CORRUPT. */
int txn_decrypt_event(struct txn *txn, const struct entry_event *event, struct buf *ret) MUST_CHECK;

/*
 * For whoever follows the log to learn when something that a transaction has read changes: txn_take_reads() appends a
 * uint64_t for each read since the last call, and a write disturbs those that entry_op_reads() returns. Afterwards the
 * transaction must not be committed.
 */
void txn_take_reads(struct txn *txn, struct buf *ret);
void entry_op_reads(const struct entry_op *op, uint64_t ret_reads[2]);

#endif
