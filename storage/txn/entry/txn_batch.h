/* txn_batch.h: the wire format for sending row batches between nodes. Only the selected rows are
 * sent, as flat columns.
 *
 *     batch := n_rows, n_cols (varints), column x n_cols
 *     column := kind (u8) dec_scale (le16) has_nulls (u8),
 *               validity words (le64 each, if has_nulls), then
 *               for fixed-width kinds: the raw values
 *               for BYTES: the lengths (a varint each), then the bytes
 */
#ifndef CAIRN_STORAGE_TXN_TXN_BATCH_H
#define CAIRN_STORAGE_TXN_TXN_BATCH_H

#include "base/buf.h"
#include "base/column.h"

/* Encode and decode a batch. Both yield while copying long values. The encoder uses the task of
 * `out` for that, and the decoder uses `task`. */
void txn_batch_encode(struct batch *batch, struct buf *out);
int txn_batch_decode(struct task *task, const uint8_t *bytes, size_t len, struct batch **out,
                     struct err *err) MUST_CHECK;

#endif
