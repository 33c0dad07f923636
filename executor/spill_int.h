/* spill_int.h: what spill.c offers to the code that uses temporary files on several cores. Only one
 * core uses a spill at a time. */
#ifndef CAIRN_EXECUTOR_SPILL_INT_H
#define CAIRN_EXECUTOR_SPILL_INT_H

#include "base/buf.h"
#include "executor/spill.h"

/* Appends the live rows of a batch to `records` in the format of a temporary file. */
void spill_encode(struct batch *batch, struct buf *records);
/* Adds records from spill_encode. `task` is the caller's, and may be on any core. */
MUST_CHECK int spill_append(struct task *task, struct spill *s, const struct buf *records,
                            struct err *err);
/* Divides rows as spill_parts_put does at `level`. The views use the batch's memory. */
void spill_divide(uint32_t level, struct batch *batch, const uint64_t *hashes, const uint16_t *rows,
                  uint32_t n, struct batch views[SPILL_PARTS]);
/* Removes a waiting partition's file and returns the partition, which `reader` now owns. */
struct spill_part spill_parts_take(struct spill_parts *s, uint32_t index, struct exec *reader);
/* Returns the encoded size of the largest batch in the waiting partitions. */
uint64_t spill_parts_largest_batch(const struct spill_parts *s);

#endif
