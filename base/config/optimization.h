/* optimization.h: the table of size thresholds, fast paths, plan rewrites and internal retries.
 *
 * An optimization that starts only above some size is not reached by small tests. Every such
 * decision therefore reads its value from optimization.def, and the setting debug_optimizations
 * moves the values so that small inputs take the paths that large inputs take:
 *
 *     if (row_count >= OPTIMIZATION(bulk_insert_rows))
 *         return insert_in_bulk(...);
 *
 *     kind        normal        eager         off           retry
 *     threshold   its default   its minimum   never reached its default
 *     capacity    its default   its minimum   its default   its default
 *     path        1             2 (forced)    0             1
 *     retry       0             0             0             1 (forced)
 *
 * Invariants:
 * 1. No value in this table changes the result of a statement. Only the order of rows that the
 *    statement leaves open, the plan, and the time and memory used may differ.
 * 2. The values belong to the process. They are set before its nodes start and do not change while
 *    a node runs, so all threads read them without synchronization.
 * 3. The nodes of a cluster may have different values.
 */
#ifndef CAIRN_BASE_CONFIG_OPTIMIZATION_H
#define CAIRN_BASE_CONFIG_OPTIMIZATION_H

#include <stdint.h>

#include "base/err.h"

enum optimization {
#define OPTIMIZATION_DEF(name, kind, normal, minimum, doc) OPTIMIZATION_ID_##name,
#include "base/config/optimization.def"
#undef OPTIMIZATION_DEF
    OPTIMIZATION_COUNT
};

enum optimization_kind {
    OPTIMIZATION_KIND_THRESHOLD,
    OPTIMIZATION_KIND_CAPACITY,
    OPTIMIZATION_KIND_PATH,
    OPTIMIZATION_KIND_RETRY,
};

enum {
    /* The value of a PATH entry (an optional fast path or rewrite) that must be used wherever it is
     * valid, whatever its estimated cost. */
    OPTIMIZATION_FORCED = 2,
};

/* The value of a threshold that is switched off. It leaves room for arithmetic on the value, but
 * it does not fit into 32 bits. */
#define OPTIMIZATION_NEVER (INT64_C(1) << 48)

struct optimization_info {
    const char *name;
    enum optimization_kind kind;
    int64_t normal;
    int64_t minimum;
    const char *doc;
};

extern int64_t optimization_values[OPTIMIZATION_COUNT];

/* The current value of an entry of optimization.def. The value of a PATH or RETRY entry can be used
 * as a condition. */
#define OPTIMIZATION(name) (+optimization_values[OPTIMIZATION_ID_##name])
/* Whether a path that the planner normally chooses by cost must be chosen wherever it is valid. */
#define OPTIMIZATION_IS_FORCED(name) (OPTIMIZATION(name) == OPTIMIZATION_FORCED)
/* Whether to take a path that is normally chosen by cost. The path is taken if it is forced, or if
 * it is enabled and `is_cheaper` is true. */
#define OPTIMIZATION_CHOOSES(name, is_cheaper)                                                     \
    (OPTIMIZATION_IS_FORCED(name) || (OPTIMIZATION(name) && (is_cheaper)))

const struct optimization_info *optimization_info(enum optimization which);
const char *optimization_kind_name(enum optimization_kind kind);

/* Returns a size or rate of the storage layer as the item scale=N has divided it. The division
 * stops at `bytes_min`, and never raises the value. */
uint64_t optimization_scale(uint64_t bytes, uint64_t bytes_min);

/* Sets all values from a comma-separated list, which is applied from left to right on top of the
 * normal values. An item is a mode (normal, eager, off or retry) or NAME=VALUE, where the value is
 * a mode or a number. The item seed=N draws a mode for each entry. The item scale=N divides the
 * sizes of stored data by N (tests/sql/README.md). Fails with invalid_parameter_value (22023) and
 * then changes nothing. */
MUST_CHECK int optimization_configure(const char *text, struct err *err);

#endif
