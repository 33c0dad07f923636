/* verify.h: compares the stored entries of a table's indexes with the table's rows.
 *
 * The table is scanned once. For each batch of rows, the code that INSERT uses computes the entries
 * that each index should have, and these are looked up. Then the entries of each index are counted.
 * An entry names its row, so it matches at most one row, and the entries that matched none are
 * surplus. Memory is that of one batch. Nothing is locked or written.
 */
#ifndef CAIRN_EXECUTOR_WRITE_VERIFY_H
#define CAIRN_EXECUTOR_WRITE_VERIFY_H

#include "executor/exec.h"

struct index_verification {
    uint64_t matched;  /* entries that are as their row requires */
    uint64_t missing;  /* entries that a row requires, and that are absent or have other values */
    uint64_t surplus;  /* entries that no row requires */
    bool has_conflict; /* two rows violate its exclusion constraint or deferrable key */
};

struct table_verification {
    uint64_t row_count;
    /* The first element stands for the table's own key: a row that is stored under another key than
     * its values require is missing. The secondary indexes follow in the order of the plan. */
    struct index_verification *indexes;
    uint64_t *null_counts; /* by position among the live columns */
    /* Called after each batch of rows. May be NULL. */
    void (*progress)(void *ctx, uint64_t row_count);
    void *progress_ctx;
};

/* `plan` is from plan_fill, for the whole table. Everything but exclusion constraints is read at
 * env->read. The caller provides the arrays of `result`, zeroed. Fails as reading does, and as the
 * expressions of the indexes do. */
int exec_verify(const struct plan *plan, const struct exec_env *env,
                struct table_verification *result, struct err *err) MUST_CHECK;

#endif
