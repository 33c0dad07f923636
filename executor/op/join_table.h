/* join_table.h: the build side of a join: its rows, and the way from a key to them.
 *
 *     key -> entry -> heads[entry] -> row -> next[row] -> row ...     in the order they came
 *
 * One integer key whose values lie close together finds its entry by counting bits (key_filter.h),
 * any other in a hash table (key_table.h). A join without keys has one chain of all rows.
 *
 * Once linked nothing of it changes but the marks, and links that pass over marked rows: cores may
 * share it.
 */
#ifndef CAIRN_EXECUTOR_OP_JOIN_TABLE_H
#define CAIRN_EXECUTOR_OP_JOIN_TABLE_H

#include <stdatomic.h>

#include "executor/key_filter.h"
#include "executor/rows/key_table.h"
#include "executor/rows/row_store.h"

struct join_table {
    struct key_codec codec;
    const uint32_t *cols; /* of the keys */
    struct row_store rows;
    struct key_table keys;
    struct key_filter *filters; /* by key */
    bool ranks;                 /* filters[0] gives the entries */
    uint32_t *heads;
    _Atomic uint32_t *next; /* NULL: no key comes twice */
    _Atomic uint8_t *marks; /* by row: it found a partner; for the joins that ask */
    bool has_null_key;
    uint64_t charged_bytes; /* of heads, next and marks */
};

void join_table_init(struct join_table *table, uint32_t n_cols, const uint32_t *key_cols,
                     const uint32_t *key_types, uint32_t n_keys, struct arena *arena);
/* Empty again; also its end. */
void join_table_clear(struct join_table *table);
uint64_t join_table_bytes(const struct join_table *table);
/* What linking its rows, and a batch more, will take. */
uint64_t join_table_growth(const struct join_table *table);

/* When all rows were added. rows_probed: an estimate. */
MUST_CHECK int join_table_link(struct join_table *table, bool with_marks, double rows_probed,
                               struct err *err);
/* firsts[i]: the first row with the key of b's i-th live row; KEY_NONE: none. */
MUST_CHECK int join_table_find(const struct join_table *table, struct batch *b,
                               const uint32_t *cols, uint32_t *firsts, struct err *err);

/* For a join that wants no marked row again: the next of the chain that has no mark. Those between
 * are left out of it from then on. */
uint32_t join_table_next_unmarked(const struct join_table *table, uint32_t row);

static inline uint32_t join_table_next(const struct join_table *table, uint32_t row)
{
    return table->next ? atomic_load_explicit(&table->next[row], memory_order_relaxed) : KEY_NONE;
}

static inline bool join_table_is_marked(const struct join_table *table, uint32_t row)
{
    return atomic_load_explicit(&table->marks[row], memory_order_relaxed);
}

static inline void join_table_mark(const struct join_table *table, uint32_t row)
{
    atomic_store_explicit(&table->marks[row], 1, memory_order_relaxed);
}

#endif
