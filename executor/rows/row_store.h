/* row_store.h: rows kept as whole columns: the build side of a join, the keys of groups.
 *
 * Each column is one FLAT vector that doubles, so a row is a number and fetching a value is one
 * load. Long bytes are copied. Numerics keep their form while all have one, and become `num` when
 * another comes.
 *
 * Reading writes nothing: cores may share a store that nobody adds to.
 */
#ifndef CAIRN_EXECUTOR_ROWS_ROW_STORE_H
#define CAIRN_EXECUTOR_ROWS_ROW_STORE_H

#include "base/column.h"

/* Row numbers are 32 bits wide, with room for a hash table's slots. */
enum { ROW_STORE_ROWS_MAX = 1 << 30 };

struct stored_column {
    struct vec values;
    bool has_value; /* not only nulls: its kind is settled */
};

struct row_store {
    uint32_t n_cols, n, cap;
    struct stored_column *cols; /* NULL before the first row */
    struct arena bytes;
    uint64_t charged_bytes;
};

void row_store_init(struct row_store *store, uint32_t n_cols, struct mem_account *account);
/* Empty again; also its end. */
void row_store_clear(struct row_store *store);
uint64_t row_store_bytes(const struct row_store *store);
/* What adding a batch may take at once. */
uint64_t row_store_growth(const struct row_store *store);

/* The live rows of b, whose columns may be flattened. cols: which of them; NULL: the first ones. */
void row_store_add(struct row_store *store, struct batch *b, const uint32_t *cols);
/* A batch of rows [first, first + n), n > 0. Its long bytes are the store's, unless `copy`. */
struct batch *row_store_batch(const struct row_store *store, uint32_t first, uint32_t n, bool copy,
                              struct mem_account *account);

#endif
