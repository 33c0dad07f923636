/* exclusion.h: enforces exclusion constraints and deferrable unique keys.
 *
 * For these constraints, conflicting rows do not collide on an index key when they are written.
 * Rows are therefore written first and checked at the end of the statement or transaction.
 *
 * To check a row, the transaction takes locks that the writer of any conflicting row must also take
 * (exclusion_lock.c), and holds them until it ends. It then searches the latest state of the index.
 * If two transactions write conflicting rows, the second waits for the first and finds the first
 * one's row if that transaction committed.
 */
#ifndef CAIRN_EXECUTOR_WRITE_EXCLUSION_H
#define CAIRN_EXECUTOR_WRITE_EXCLUSION_H

#include "executor/write/write_int.h"

/* Makes `t` responsible for checking exclusion constraints on the rows that were written through
 * `before`. `before` is the same table in an earlier execution of the statement, which `t`'s
 * execution continues. */
void exclusion_take_over(struct target *t, const struct target *before);

enum exclusion_phase {
    EXCLUSION_STATEMENT, /* At the end of a statement. Deferred checks are handed to the session. */
    EXCLUSION_DEFERRED,  /* When the deferred checks are due. */
    EXCLUSION_BUILD,     /* While the index is built. No other transaction writes the table. */
};
/* Checks all rows that were recorded as written against the target's exclusion constraints and
 * deferrable keys. Fails with exclusion_violation (23P01) or unique_violation (23505). */
int exclusion_check_written(struct target *t, enum exclusion_phase phase,
                            struct err *err) MUST_CHECK;
/* Makes that check for one index, which must have such a constraint. */
int exclusion_check_index(struct target *t, uint32_t index, enum exclusion_phase phase,
                          struct err *err) MUST_CHECK;
int exclusion_end_statement(struct target *t, struct err *err) MUST_CHECK;
/* Sets *conflicts if the single row in `row`, which has not been written yet, would conflict with
 * an existing row in the given index. ON CONFLICT uses this function. */
int exclusion_probe(struct target *t, uint32_t index, struct batch *row, bool *conflicts,
                    struct err *err) MUST_CHECK;

/* Takes the locks that serialize the writers of rows that conflict with those in `in` (see
 * exclusion_lock.c). No key column of these rows may be null. */
int exclusion_lock(struct target *t, uint32_t index, const struct index_input *in,
                   struct arena *arena, struct err *err) MUST_CHECK;

#endif
