/* short_batch.c: collects a child's short batches in a row store. */
#include "executor/op/short_batch.h"

#include "base/config/optimization.h"
#include "executor/exec_int.h"
#include "executor/rows/row_store.h"

enum { JOINED_BYTES_MAX = 256 << 10 };

struct batch *short_batch_extend(struct op *child, struct batch *take_batch)
{
    struct batch *b = take_batch;
    struct row_store rows;
    struct err err;
    if (!OPTIMIZATION(batch_merging) || batch_count(b) >= BATCH_ROWS / 4)
        return b;
    row_store_init(&rows, child->plan->n_cols, child->x->env.account);
    while (b) {
        row_store_add(&rows, b, NULL);
        batch_destroy(b);
        b = NULL;
        if (rows.n < BATCH_ROWS / 2 && row_store_bytes(&rows) < JOINED_BYTES_MAX &&
            op_next(child, BATCH_ROWS - rows.n, &b, &err))
            op_fail_later(child, &err);
    }
    b = row_store_batch(&rows, 0, rows.n, true, child->x->env.account);
    row_store_clear(&rows);
    return b;
}
