/* lookup_hash.h: the hash table to which a lookup join switches when it gets far more rows than the
 * planner expected.
 *
 * The switch is due once the lookups have cost about as much as reading the table, so it at most
 * doubles the join's time. The table may have any size for which the statement has memory.
 * Otherwise the lookups continue, because they need none.
 *
 * Integer keys are compared as columns and may be a prefix of the table's key. Other keys are
 * compared in their stored encoding and must be the whole key.
 *
 * Parallel workers share the statement's struct. They only count their keys and read the table,
 * which the statement builds between two rounds (parallel.h).
 */
#ifndef CAIRN_EXECUTOR_OP_LOOKUP_HASH_H
#define CAIRN_EXECUTOR_OP_LOOKUP_HASH_H

#include "executor/op/join_table.h"

struct lookup_hash {
    struct op *join;            /* The statement's LOOKUP_JOIN. The other fields start as zero. */
    _Atomic uint64_t key_count; /* The number of keys that have been looked up. */
    bool is_tried, has_integer_keys;
    struct join_table *table; /* NULL before the switch. It starts with the join's right columns. */
    const uint32_t *probe_columns;
    struct arena arena;
};

bool lookup_hash_is_due(const struct lookup_hash *hash);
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
