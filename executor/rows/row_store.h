/* row_store.h: an in-memory columnar row store, used for the build side of a join and for group
 * keys.
 *
 * Each column is one flat vector that doubles in size when it is full. A row is identified by its
 * number, and fetching a value takes one load. Long strings are copied into the store. A numeric
 * column keeps its physical representation as long as all values share it, and is converted to the
 * general `num` representation when a different one arrives.
 *
 * Reading does not modify the store, so cores may share a store that no longer grows.
 */
#ifndef CAIRN_EXECUTOR_ROWS_ROW_STORE_H
#define CAIRN_EXECUTOR_ROWS_ROW_STORE_H

#include "base/column.h"

/* The maximum number of rows. Row numbers have 32 bits, and a hash table needs more slots than
 * rows. */
enum { ROW_STORE_ROWS_MAX = 1 << 30 };

struct stored_column {
    struct vec values;
    bool has_value; /* True once a non-null value has been stored, which fixes the column's kind. */
};

struct row_store {
    uint32_t n_cols, n, cap;
    struct stored_column *cols; /* The columns, or NULL until the first row is added. */
    struct arena bytes;
    uint64_t charged_bytes;
};

void row_store_init(struct row_store *store, uint32_t n_cols, struct mem_account *account);
/* Frees all memory of the store and leaves it empty and reusable. There is no separate destructor.
 */
void row_store_clear(struct row_store *store);
/* Makes room for a total of `count` rows, which must be at least the current number. */
void row_store_reserve(struct row_store *store, uint32_t count);
uint64_t row_store_bytes(const struct row_store *store);
/* Returns how many bytes the column arrays may grow by when the next batch is added. */
uint64_t row_store_growth(const struct row_store *store);

/* Appends the live rows of `b`. `cols` lists the batch columns to store, or is NULL to store the
 * leading ones. The batch's columns may be flattened in place. */
void row_store_add(struct row_store *store, struct batch *b, const uint32_t *cols);
/* Returns a new batch with rows [first, first + n), where n > 0. Its long strings point into the
 * store unless `copy` is true. */
struct batch *row_store_batch(const struct row_store *store, uint32_t first, uint32_t n, bool copy,
                              struct mem_account *account);

#endif
