/* join_table.h: the build side of a join, which stores the rows and finds them by key.
 *
 *     key -> first row -> next[row] -> row ...     in insertion order
 *
 * If the join has one integer key with dense values, the first row is heads[rank], where `rank` is
 * the key's rank in a bitmap (key_filter.h). Other keys are encoded (key_table.h) and hashed to a
 * bucket, which chains the first rows of its keys. A join without keys has a single chain of all
 * rows.
 *
 * A large table is linked on all cores in two passes. The first divides the rows among the cores
 * and computes their ranks or hashes. The second divides the heads or buckets, so no two cores
 * write the same link, and the chains are the same for any number of cores.
 *
 * After join_table_link, only the match flags (`marks`) and the links that skip matched rows
 * change. Both are atomic, so cores may share the table.
 */
#ifndef CAIRN_EXECUTOR_OP_JOIN_JOIN_TABLE_H
#define CAIRN_EXECUTOR_OP_JOIN_JOIN_TABLE_H

#include <stdatomic.h>

#include "executor/key_filter.h"
#include "executor/rows/key_table.h"
#include "executor/rows/row_store.h"

struct exec;

struct join_bucket {
    uint32_t first; /* The first row of one key, or KEY_NONE. */
    /* Each key clears two bits, chosen by its hash, so most absent keys need no comparison. */
    uint32_t unused_tags;
};

struct join_table {
    struct key_codec codec;
    const uint32_t *cols; /* The column numbers of the keys. */
    struct row_store rows;
    struct exec *exec; /* If it is set, the table may be linked on this execution's cores. */
    struct key_filter *filters; /* One runtime filter for each key column. */
    bool ranks;                 /* True if keys are found by their rank in filters[0]. */
    uint32_t *heads;            /* The first row for each rank, or NULL if that is the rank. */
    struct join_bucket *buckets;
    uint32_t bucket_mask;
    uint32_t *collisions; /* For the first row of a key, that of the next key in its bucket. */
    uint64_t *words;      /* The encoded key of each row. */
    /* For each worker, the strings in `words` that are not those of the stored rows. */
    struct arena *key_bytes;
    uint32_t worker_count;
    /* For each row, the next row with the same key. NULL if all keys are unique. */
    _Atomic uint32_t *next;
    /* For each row, whether it has been matched. NULL unless the join needs it. */
    _Atomic uint8_t *marks;
    bool has_null_key;
    /* The bounds of a single integer key in the rows that join_table_add has seen. */
    int64_t key_min, key_max;
    uint32_t bounded_count;
    uint64_t charged_bytes; /* The memory charged apart from `rows` and `filters`. */
};

void join_table_init(struct join_table *table, uint32_t n_cols, const uint32_t *key_cols,
                     const uint32_t *key_types, uint32_t n_keys, struct arena *arena);
/* Frees all memory of the table and leaves it empty and reusable. There is no separate destructor.
 */
void join_table_clear(struct join_table *table);
/* Adds the live rows of a batch. Unlike row_store_add, it lets join_table_growth see dense keys. */
void join_table_add(struct join_table *table, struct batch *b);
uint64_t join_table_bytes(const struct join_table *table);
/* Estimates the additional bytes needed to add one more batch and then call join_table_link. */
uint64_t join_table_growth(const struct join_table *table);

/* Builds the filters, the hash table and the row chains after all rows have been added.
 * `rows_probed` is the estimated number of rows on the probe side. */
MUST_CHECK int join_table_link(struct join_table *table, bool with_marks, double rows_probed,
                               struct err *err);
/* Sets firsts[i] to the first build row that has the key of the i-th live row of `b`, or to
 * KEY_NONE if there is none. */
MUST_CHECK int join_table_find(const struct join_table *table, struct batch *b,
                               const uint32_t *cols, uint32_t *firsts, struct err *err);

/* Returns the next unmatched row in the chain after `row`, or KEY_NONE. The matched rows in between
 * are unlinked for good, so use it only in joins that never need a matched row again. */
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
