/* verify.h: compares the stored entries of a table's indexes with the table's rows.
 *
 * The table is scanned once. For each batch of rows, the code that INSERT uses computes the entries
 * that each index should have, and these are looked up. Then the entries of each index are counted.
 * An entry identifies its row, so it matches at most one row, and the entries that matched none are
 * surplus. The check needs memory for one batch only. It neither locks nor writes anything.
 */
#ifndef CAIRN_EXECUTOR_WRITE_VERIFY_H
#define CAIRN_EXECUTOR_WRITE_VERIFY_H

#include "executor/exec.h"

struct index_verification {
    uint64_t matched; /* The number of entries that match their row. */
    uint64_t missing; /* The number of required entries that are absent or have wrong values. */
    uint64_t surplus; /* The number of entries that no row requires. */
    /* True if two rows violate the index's exclusion constraint or deferrable key. */
    bool has_conflict;
};

struct table_verification {
    uint64_t row_count;
    /* The result for each index. The first element describes the table's own key, and counts a row
     * as missing if it is stored under a key that does not match its values. The secondary indexes
     * follow in the order of the plan. */
    struct index_verification *indexes;
    uint64_t *null_counts; /* The number of nulls in each column that has not been dropped. */
    /* Called after each batch. May be NULL. */
    int (*progress)(void *ctx, const struct table_verification *so_far, struct err *err);
    void *progress_ctx;
    /* If not NULL, the rows below this key are sound, and the key follows the scan up to
     * the first fault. The entries of those rows are not looked up. They are only counted, because
     * surplus entries are found by counts at one snapshot. */
    struct buf *sound_below;
    uint64_t sound_count; /* The number of those rows. */
    /* These two must be set with `sound_below`. The array is indexed like `null_counts`. */
    const bool *is_not_null;
    bool has_partial_index;
};

/* Verifies the indexes of a table. `plan` must come from plan_fill and cover the whole table. All
 * data is read at the snapshot env->read, except for the checks of exclusion constraints. The
 * caller provides the arrays of `result`, zeroed. Fails if a read or an index expression fails. */
int exec_verify(const struct plan *plan, const struct exec_env *env,
                struct table_verification *result, struct err *err) MUST_CHECK;

#endif
