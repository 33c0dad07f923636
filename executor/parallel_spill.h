/* parallel_spill.h: writes the partitions of a spilling operator (spill.h) on all cores.
 *
 * The work alternates between two steps. First, each worker hashes and encodes rows into its own
 * buffer. Then the partitions are divided among the cores, which append the buffers to the files.
 * The number of files therefore does not depend on the number of cores, and the writes are large.
 */
#ifndef CAIRN_EXECUTOR_PARALLEL_SPILL_H
#define CAIRN_EXECUTOR_PARALLEL_SPILL_H

#include "executor/spill.h"

struct op;
struct spill_buffer;

/* Encodes the live rows of a batch, whose columns are flattened. hashes[i] is that of live row i.
 */
void spill_buffer_put(struct spill_buffer *buffer, struct batch *batch, const uint64_t *hashes);

/* Encodes the live rows of a batch for parallel_spill_run. */
void spill_buffer_put_block(struct spill_buffer *buffer, struct batch *batch);

/* Rows in memory, in chunks of similar sizes. */
struct spill_chunks {
    uint32_t count;
    uint64_t row_count, size_bytes;
    /* Passes a chunk to spill_buffer_put. It follows the rules of parallel_tasks.h. */
    int (*put)(void *ctx, uint32_t chunk, struct spill_buffer *buffer, struct err *err);
    void *ctx;
};

/* Writes all chunks. The rows of each partition keep their order. */
MUST_CHECK int parallel_spill_chunks(struct spill_parts *parts, struct exec *x,
                                     const struct spill_chunks *chunks, struct err *err);

/* Appends all chunks to one file, in order. They are passed to spill_buffer_put_block. */
MUST_CHECK int parallel_spill_run(struct spill *run, struct exec *x,
                                  const struct spill_chunks *chunks, struct err *err);

/* Passes a batch to spill_buffer_put. Several workers call it at the same time. */
typedef int parallel_spill_fn(void *ctx, struct batch *batch, struct spill_buffer *buffer,
                              struct err *err);
/* Writes the remaining rows of the parallel workers of `input`, in no particular order. The caller
 * must then read `input` to its end, which also raises any error of the workers. */
MUST_CHECK int parallel_spill_input(struct spill_parts *parts, struct op *input,
                                    parallel_spill_fn *put, void *ctx, struct err *err);

/* Returns whether `worker_count` workers have the memory to read one waiting partition each. */
bool parallel_spill_may_read(const struct spill_parts *parts, const struct exec *x,
                             uint32_t worker_count);

#endif
