/* row_counts.h: decides what the counters of a finished execution say about true row counts.
 *
 * An operator's count is only a lower bound if its consumer may have stopped early, or if the
 * runtime filter of a join above it may have removed rows. It is unknown if the operator ran once
 * for each row of another one.
 */
#ifndef CAIRN_PLANNER_LEARN_ROW_COUNTS_H
#define CAIRN_PLANNER_LEARN_ROW_COUNTS_H

#include "planner/cost/pipeline.h"
#include "planner/learn/row_model.h"

/* Sets of relations, with one bit for each relation number. */
struct op_relations {
    uint64_t read;     /* Those that the operator and its inputs read. */
    uint64_t filtered; /* Those that the runtime filters of a hash join can reach. */
};

/* Returns the counts of an execution that ran to its end. All arrays are indexed by operator ID. */
struct row_count *row_counts_of(const struct plan *plan, const struct op_relations *relations,
                                const struct plan_actual *actual, struct arena *arena);
/* Returns the rows that all operators read and returned, which measures work without a clock. */
uint64_t row_counts_total(const struct plan *plan, const struct plan_actual *actual);

#endif
