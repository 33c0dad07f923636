/* runs.h: sorted runs in temporary files and their merge, the second half of an external sort.
 *
 * A run is a spill whose batches, called blocks, are in key order. The merge holds one block of
 * each run. No unread row sorts before the lowest of the blocks' last rows, so the merge takes all
 * rows up to that one and sorts them as columns. Equal keys leave in the order in which their runs
 * were added, which keeps a stable sort stable.
 *
 * At most RUNS_MAX runs are open. Adding one more first merges the newest and shortest runs.
 */
#ifndef CAIRN_EXECUTOR_RUNS_H
#define CAIRN_EXECUTOR_RUNS_H

#include "executor/exec_int.h"
#include "executor/rows/column_sort.h"
#include "executor/spill.h"

enum { RUNS_MAX = 16 };

struct run {
    struct spill *file;
    struct batch *batch; /* The current block, or NULL. */
    uint32_t at;         /* Its first row that the merge has not taken. */
    uint32_t level;      /* The number of merges that its rows have been through. */
};

/* The owner sets the fields up to `keys` and zeroes the rest. */
struct runs {
    struct exec *x;
    const struct plan_col *cols;
    uint32_t n_cols;
    /* Without keys, the blocks have one more column at the end, of bytes in memcmp order. */
    struct sort_keys keys;
    struct run run[RUNS_MAX];
    uint32_t n;
    struct row_store taken; /* The rows that are ready to leave. */
    struct row_order order;
    uint32_t position;
};

/* Returns the number of rows for a block, if `row_count` rows take `size_bytes`. */
uint32_t runs_block_rows(const struct exec *x, uint64_t row_count, uint64_t size_bytes);
MUST_CHECK int runs_add(struct runs *r, struct spill *take_file, struct err *err);
/* Returns the next rows in order, or NULL at the end. `with_key` includes the column of bytes. */
MUST_CHECK int runs_next(struct runs *r, uint32_t rows_max, bool with_key, struct batch **out,
                         struct err *err);
void runs_clear(struct runs *r);

#endif
