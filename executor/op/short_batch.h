/* short_batch.h: combines the short batches of a child for an operator that pays for each batch,
 * such as one that waits for another node or for the log. */
#ifndef CAIRN_EXECUTOR_OP_SHORT_BATCH_H
#define CAIRN_EXECUTOR_OP_SHORT_BATCH_H

#include "base/column.h"

struct op;

/* Returns the batch that `child` has just produced, followed by the child's next rows if the batch
 * is short. The caller must be going to take all of the child's rows. If the child fails, it
 * reports the error at its next call, so that the rows before the error come first. */
struct batch *short_batch_extend(struct op *child, struct batch *take_batch);

#endif
