/* exclusion.h: constraints that no two rows conflict, where entries do not collide by themselves:
 * exclusion constraints and deferrable keys.
 *
 * Rows are written first and looked at when the statement ends, or the transaction. For each the
 * writer takes locks that the writer of any conflicting row takes too (exclusion_lock.c), and keeps
 * them until it ends; then it searches the index as it is by now. Of two writers of conflicting
 * rows the second therefore waits for the first, and finds its row if that was committed.
 */
#ifndef CAIRN_EXECUTOR_WRITE_EXCLUSION_H
#define CAIRN_EXECUTOR_WRITE_EXCLUSION_H

#include "executor/write/write_int.h"

/* Rows that another execution of the statement has written are this one's. */
void exclusion_take_over(struct target *t, const struct target *before);

enum exclusion_turn {
    EXCLUSION_STATEMENT, /* what is deferred is left to the session */
    EXCLUSION_DEFERRED,  /* its turn has come */
    EXCLUSION_BUILD,     /* nobody else writes the table */
};
/* Looks at the rows that were noted, in all indexes. */
int exclusion_settle(struct target *t, enum exclusion_turn turn, struct err *err) MUST_CHECK;
int exclusion_end_statement(struct target *t, struct err *err) MUST_CHECK;
/* ON CONFLICT: would this one row conflict with another? */
int exclusion_probe(struct target *t, uint32_t index, struct batch *row, bool *conflicts,
                    struct err *err) MUST_CHECK;

/* exclusion_lock.c. in: rows none of whose keys is null. */
int exclusion_lock(struct target *t, uint32_t index, const struct index_input *in,
                   struct arena *arena, struct err *err) MUST_CHECK;

#endif
