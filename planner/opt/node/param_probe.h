/* param_probe.h: lets a plan depend on coarse facts about its parameter values.
 *
 * A probe is a question about an expression over parameters, and its answer is a small number, the
 * class. Planning without classes gives the generic plan, and records the probes. Before an
 * execution, the caller classifies the values, and can plan the statement again with the classes.
 * That plan is a variant. It still reads its parameters at run time.
 *
 * In a probe for the values of a column, a call of current_setting counts as a parameter. The
 * other kinds do not accept it, because a statement can change a setting while it runs.
 *
 * Invariants:
 * 1. A variant is valid for all values with the same classes. The planner never sees the values.
 * 2. Only PROBE_TRUTH changes expressions. The other kinds change only estimates.
 * 3. Class 0 means that nothing is known, so the generic plan is the variant with all classes 0.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_PARAM_PROBE_H
#define CAIRN_PLANNER_OPT_NODE_PARAM_PROBE_H

#include "planner/stat/stat.h"
#include "types/expr/host.h"
#include "types/expr/tree.h"

enum { PARAM_PROBES_MAX = 32 };

enum param_probe_kind {
    PROBE_TRUTH,     /* The value of a condition, as an enum probe_truth. */
    PROBE_SIZE,      /* The magnitude of a bigint, or of the length of an array. */
    PROBE_FREQUENCY, /* How much more common than average a value is in a column. */
    PROBE_BELOW,     /* The magnitude of the share of a column's values that are below a value. */
    PROBE_ABOVE,     /* The same for those above it, and below `high` if there is one. */
    PROBE_PREFIX,    /* The same for those that start with a text. */
    PROBE_LIKE,      /* The same for those that start with the fixed prefix of a pattern. */
    PROBE_KEY_RANGE, /* PROBE_ABOVE with `high`, for a key that may have outgrown its histogram. */
};

enum probe_truth { PROBE_UNKNOWN, PROBE_TRUE, PROBE_FALSE, PROBE_NULL };

struct param_probe {
    enum param_probe_kind kind;
    struct expr *expr;
    const struct stat_column *column; /* This field and the next are for columns. */
    double table_rows;
    struct expr *high;
    uint32_t table_oid; /* The column's table, or 0 if that is a partition. */
};

struct param_probes {
    struct arena *arena; /* Receives copies of the recorded probes. */
    uint32_t count;
    struct param_probe *items;
    /* If not NULL, a probe is classified by this session's settings as soon as it is recorded. */
    struct expr_host *session;
    bool is_classified;
    int8_t classes[PARAM_PROBES_MAX];
};

/* Returns whether `e` is immutable, and reads parameters and nothing else. */
bool param_probe_accepts(const struct expr *e);
/* Returns whether the value of `e` can select an estimate. It may also read settings. */
bool param_probe_may_estimate(const struct expr *e);

/* These functions record a probe, or look up its class if `all` is classified. `all` may be NULL,
 * and `e` may be any expression. */
enum probe_truth param_probe_truth(struct param_probes *all, struct expr *e);
/* Attaches the result to `e`, for param_probe_size_of. */
void param_probe_size(struct param_probes *all, struct expr *e, struct arena *arena);
/* Returns the factor for the average selectivity of `column = expr`. Both have the same type. */
double param_probe_frequency(struct param_probes *all, struct param_probe probe);
/* Returns the share of the rows that a probe for a range finds, or 0 if it is unknown. The bounds
 * have the column's type. They may read the clock, because they decide only an estimate. */
double param_probe_range(struct param_probes *all, struct param_probe probe);

/* Returns the estimated value or array length of `e`, which is at least 2, or else `otherwise`. */
double param_probe_size_of(const struct expr *e, double otherwise);
/* Attaches an estimate to `e` if its value depends on parameters. */
void param_probe_set_size(struct expr *e, double size, struct arena *arena);

void param_probes_copy(struct param_probes *out, const struct param_probes *from,
                       struct arena *arena);
/* Sets the classes, and returns whether any of them is not 0. An expression that fails has class 0,
 * which leaves the error to the execution. */
bool param_probes_classify(struct param_probes *all, const struct datum *values,
                           uint32_t value_count, struct expr_host *host, struct arena *scratch);

#endif
