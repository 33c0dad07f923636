/* batch_codec.h: batches as bytes, between nodes.
 *
 *   batch  := n_rows (varint) n_cols (varint) column*
 *   column := kind (1) flags (1) dec_scale (2, LE) [null bitmap] values
 *   flags  := 1: one value for all rows | 2: has nulls | 4: packed
 *   values := raw little-endian values | for BYTES, a length (varint) and the bytes of each value
 *           | if packed, the minimum (8), a width (1) and each value's distance from the minimum
 *
 * Only live rows travel. A decoder trusts nothing: malformed bytes are an error, and sizes are
 * bounded by the input.
 */
#ifndef CAIRN_EXECUTOR_ROWS_BATCH_CODEC_H
#define CAIRN_EXECUTOR_ROWS_BATCH_CODEC_H

#include "base/buf.h"
#include "base/column.h"

void batch_encode(struct batch *b, struct buf *out);
/* A part: live rows from the from-th on, at least one, until it has about a megabyte. Returns where
 * the next part begins: batch_count(b) when this was the last. */
uint32_t batch_encode_part(struct batch *b, uint32_t from, struct buf *out);
/* The batch owns copies of everything. */
int batch_decode(const uint8_t *data, size_t len, struct mem_account *account, struct batch **out,
                 struct err *err) MUST_CHECK;

#endif
