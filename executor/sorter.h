/* sorter.h: a stable sort of any number of rows.
 *
 * Rows are collected as columns and sorted on all cores (rows/column_sort.h). Rows that do not fit
 * into the statement's memory are written as sorted runs, which are merged at the end (runs.h).
 */
#ifndef CAIRN_EXECUTOR_SORTER_H
#define CAIRN_EXECUTOR_SORTER_H

#include "executor/runs.h"

struct sorter {
    struct exec *x;
    struct sort_keys keys;
    uint64_t keep; /* If not 0, only this many leading rows are needed. More may be returned. */
    struct row_store rows;
    struct row_order order;
    uint64_t order_bytes;
    uint32_t position; /* The next position of `order` to gather. */
    /* With `keep`, a row that is known to be the last needed one or a later one, or NULL. */
    struct batch *bound;
    struct sorter_gather *gather; /* Output that several cores have prepared, or NULL. */
    struct runs *runs;            /* NULL while all rows are in memory. */
    uint64_t peak_bytes, spilled_bytes;
};

void sorter_init(struct sorter *sorter, struct exec *x, uint32_t column_count,
                 struct sort_keys keys);
/* Frees all rows and files, and leaves the sorter empty and reusable. */
void sorter_clear(struct sorter *sorter);
/* Adds a copy of the batch's live rows. The batch's selection may be narrowed. */
MUST_CHECK int sorter_add(struct sorter *sorter, struct batch *batch, struct err *err);
/* Adds the rows of a file whose batches are in key order. */
MUST_CHECK int sorter_add_run(struct sorter *sorter, struct spill *take_run, struct err *err);
/* Ends the input and sorts it. */
MUST_CHECK int sorter_finish(struct sorter *sorter, struct err *err);
/* Returns the next rows in order, or NULL at the end. It may return more than `rows_wanted`. */
MUST_CHECK int sorter_next(struct sorter *sorter, uint32_t rows_wanted, struct batch **out,
                           struct err *err);
/* Fills `out` with `count` rows from position `first` on, if the finished sorter has no runs.
 * Several cores may do so at once. */
void sorter_gather(const struct sorter *sorter, uint32_t first, uint32_t count, struct batch *out);

#endif
