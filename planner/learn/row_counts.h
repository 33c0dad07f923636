/* row_counts.h: decides what the counters of an execution say about true row counts.
 *
 * An operator's count is only a lower bound if its consumer may have stopped early, or if the
 * runtime filter of a join above it may have removed rows. It is unknown if the operator ran once
 * for each row of another one. If the execution is unfinished, the counts of a running pipeline are
 * extrapolated by the share of its source that has been read.
 */
#ifndef CAIRN_PLANNER_LEARN_ROW_COUNTS_H
#define CAIRN_PLANNER_LEARN_ROW_COUNTS_H

#include "planner/cost/pipeline.h"
#include "planner/learn/row_model.h"
#include "planner/plan/plan_progress.h"

/* Sets of relations, with one bit for each relation number. */
struct op_relations {
    uint64_t read;     /* Those that the operator and its inputs read. */
    uint64_t filtered; /* Those that the runtime filters of a hash join can reach. */
};

struct row_counts {
    struct row_count *ops; /* It is indexed by operator ID. */
    double done_share;     /* The progress of the running pipeline that is furthest from its end. */
};

/* Classifies the counts of an execution. `is_complete` tells whether it has returned all rows. */
struct row_counts row_counts_of(const struct plan *plan, const struct op_relations *relations,
                                const struct plan_progress *progress, bool is_complete,
                                struct arena *arena);
/* Returns the rows that all operators read and returned, which measures work without a clock. */
uint64_t row_counts_total(const struct plan *plan, const struct plan_actual *actual);

#endif
