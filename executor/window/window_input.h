/* window_input.h: the input of a window, addressed by row number.
 *
 * Batches are read from the child on demand and kept until they are released. When memory is short,
 * those that were loaded first go to a temporary file, and are read again when needed. Two bits a
 * row always stay in memory: whether it starts a partition, and whether it starts a peer group.
 */
#ifndef CAIRN_EXECUTOR_WINDOW_WINDOW_INPUT_H
#define CAIRN_EXECUTOR_WINDOW_WINDOW_INPUT_H

#include "base/list.h"
#include "executor/sorter.h"

enum window_level { WINDOW_PARTITION, WINDOW_PEERS, WINDOW_LEVEL_COUNT };

/* One input batch, with the rows [first, end). */
struct window_chunk {
    int64_t first, end;
    struct batch *batch;           /* Dense and flat, or NULL while it is only in the file. */
    uint64_t file_start, file_end; /* Both are 0 until the batch is written. */
    struct list_node link;         /* In `resident` while it has a batch. */
    uint64_t starts[WINDOW_LEVEL_COUNT][BATCH_WORDS];
};

/* The positions [first, end) of rows that are sorted in memory. */
struct window_range {
    const struct sorter *sorter;
    uint32_t first, end;
};

struct window_input {
    struct op *op;
    struct window_range range; /* If it has a sorter, it is read instead of the child. */
    struct sort_keys keys[WINDOW_LEVEL_COUNT];
    struct window_chunk **chunks; /* Those from chunk_first to chunk_end are not released. */
    size_t chunk_first, chunk_end, chunk_capacity;
    struct window_chunk *recent; /* The chunk that was found last, or NULL. */
    struct list resident;
    uint64_t resident_count, resident_bytes, written_count;
    struct spill *file;
    struct datum *last_keys; /* The keys of the last row that was read. */
    struct arena last_arena;
    int64_t row_count;
    bool has_ended;
};

void window_input_init(struct window_input *input, struct op *op, struct sort_keys partition,
                       struct sort_keys order);
/* Frees all rows, and leaves the input ready to be read from its start. */
void window_input_clear(struct window_input *input);
/* Reads one more batch from the child, or sets has_ended. */
MUST_CHECK int window_input_read(struct window_input *input, struct err *err);
/* Drops the chunks that end at or before `row`. */
void window_input_release(struct window_input *input, int64_t row);
/* Advances *row to the next start of a group of `level`, to the end of the input or to `limit`,
 * whichever comes first. Reads the input that far. */
MUST_CHECK int window_input_find_start(struct window_input *input, enum window_level level,
                                       int64_t limit, int64_t *row, struct err *err);
/* The slow path of window_input_chunk. */
const struct window_chunk *window_input_load(struct window_input *input, int64_t row,
                                             struct err *err);

/* Returns the chunk of a row that was read and not released, or NULL with an error. Its batch is
 * valid until the next call of a function of this module. */
static inline const struct window_chunk *window_input_chunk(struct window_input *input, int64_t row,
                                                            struct err *err)
{
    const struct window_chunk *chunk = input->recent;
    if (chunk && row >= chunk->first && row < chunk->end && chunk->batch)
        return chunk;
    return window_input_load(input, row, err);
}

/* Copies `count` live rows, from live row `first` on, into the leading columns of `to`. */
void window_copy_rows(struct batch *from, uint32_t first, uint32_t count, struct batch *to);

#endif
