/* batch_queue.h: a first-in, first-out queue of batches that spills to a temporary file.
 *
 * Batches stay in memory until spill_wanted (spill.h) says that the statement is short of it. All
 * later batches go to a file. A queue whose bytes are all zero is empty and ready for use.
 *
 * Invariants:
 * 1. Once a batch has been popped, no batch is pushed until the queue is empty again.
 * 2. A popped batch is dense, and all its vectors are flat.
 */
#ifndef CAIRN_EXECUTOR_BATCH_QUEUE_H
#define CAIRN_EXECUTOR_BATCH_QUEUE_H

#include "executor/exec_int.h"

struct spill;

struct batch_queue {
    struct batch_list memory;
    struct spill *file; /* The file with the batches that follow those in memory, or NULL. */
    uint64_t pushed_count, popped_count;
};

/* Appends a copy of the batch's live rows. `what` names the operator in an out_of_memory error. */
MUST_CHECK int batch_queue_push(struct exec *x, struct batch_queue *queue, const struct batch *rows,
                                const char *what, struct err *err);
/* Reads `child` to its end and appends all its rows to the queue. */
MUST_CHECK int batch_queue_fill(struct batch_queue *queue, struct op *child, const char *what,
                                struct err *err);
/* Removes the oldest batch and gives it to the caller. *out is NULL if the queue is empty. */
MUST_CHECK int batch_queue_pop(struct exec *x, struct batch_queue *queue, struct batch **out,
                               struct err *err);
/* Acts as batch_queue_pop, but combines short batches into one of up to `rows_max` rows. */
MUST_CHECK int batch_queue_pop_combined(struct exec *x, struct batch_queue *queue,
                                        uint32_t rows_max, struct batch **out, struct err *err);
/* Drops all batches and removes the file. */
void batch_queue_clear(struct batch_queue *queue);

static inline bool batch_queue_is_empty(const struct batch_queue *queue)
{
    return queue->pushed_count == queue->popped_count;
}

#endif
