/* lookup_hash.h: the hash table to which a lookup join switches when it gets far more keys, or
 * fetches far more rows through an index, than the planner expected. Under a LIMIT, the planner
 * expects only the share of the work that yields the wanted rows.
 *
 * The switch is due once the lookups have cost about as much as reading the table, and as much work
 * seems to remain, so it at most doubles the join's time. A join that has just found many index
 * entries switches at once if fetching their rows would cost more than reading the table. The table
 * may have any size for which the statement has memory. Otherwise the lookups continue, because
 * they need none. The join returns its rows in the order of its outer rows in either case.
 *
 * Integer keys are compared as columns, and other keys in their stored encoding. A join does not
 * switch if it would have to compute an index's expressions or sort keys for the whole table. It
 * also does not switch if its filter could then fail on a row that a partial index leaves out.
 *
 * Parallel workers share the statement's struct. They only count their work and read the table,
 * which the statement builds between two rounds (parallel.h). A worker that has found too many
 * index entries cannot wait for that, and builds a table of its own.
 */
#ifndef CAIRN_EXECUTOR_OP_JOIN_LOOKUP_HASH_H
#define CAIRN_EXECUTOR_OP_JOIN_LOOKUP_HASH_H

#include "executor/op/join/join_table.h"

struct program;

struct lookup_hash {
    struct op *join;
    struct program *filter;       /* The join's residual condition. */
    uint64_t earlier_row_count;   /* The rows that the join returned before it was rewound. */
    _Atomic uint64_t fetch_count; /* The number of rows that were fetched for index entries. */
    _Atomic uint64_t seek_count;  /* The number of separate key ranges that those rows were in. */
    _Atomic uint64_t key_count;   /* The number of keys that have been looked up. */
    bool is_allowed, is_tried, has_integer_keys;
    struct join_table *table; /* NULL before the switch. It starts with the join's right columns. */
    const uint32_t *probe_columns;
    struct arena arena;
};

/* Initializes a zeroed struct. `filter` must be open. A parallel worker passes the struct of the
 * statement's own operator as `original`, and other callers pass NULL. */
void lookup_hash_init(struct lookup_hash *hash, struct op *join, struct program *filter,
                      const struct lookup_hash *original);
/* Returns whether the work that has been counted justifies the switch. */
bool lookup_hash_is_due(const struct lookup_hash *hash);
/* Returns whether the switch costs less than fetching the rows of `count` index entries, of which
 * the share `seek_share` is not near another one in the table (key_ranges.h). */
bool lookup_hash_beats_fetches(const struct lookup_hash *hash, uint64_t count, double seek_share);
/* Counts `count` rows that were fetched for index entries in `seek_count` separate key ranges. */
void lookup_hash_count_fetches(struct lookup_hash *hash, uint32_t count, uint32_t seek_count);
/* Reads the table. Succeeds and leaves hash->table NULL if there is not enough memory. */
MUST_CHECK int lookup_hash_build(struct lookup_hash *hash, struct err *err);
/* Works like join_table_find. `keys` has the integer keys, or one column of encoded keys. */
MUST_CHECK int lookup_hash_find(const struct lookup_hash *hash, struct batch *keys,
                                uint32_t *firsts, struct err *err);
/* Frees the table and starts counting again. */
void lookup_hash_reset(struct lookup_hash *hash);

struct kv_scan;
struct plan_actual;
/* Adds the storage counters of one of a lookup join's scans to `actual`. */
void lookup_count_reads(struct plan_actual *actual, const struct kv_scan *scan);

#endif
