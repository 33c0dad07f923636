/* row_model.h: learns corrections to row estimates from the row counts of executed plans.
 *
 * The error of an estimate is modeled as a product of factors. Each factor belongs to a small part
 * of a statement, such as one table's conditions, or a join with the conditions on one of its
 * sides. It applies to every set of tables that contains the part, in any join order and statement.
 * All values are natural logarithms, so factors add up.
 *
 * The counts of an execution are explained from the smallest set to the largest. What remains of a
 * count's error is divided among factors that no smaller set has settled, in proportion to their
 * variances, as in a Kalman filter.
 */
#ifndef CAIRN_PLANNER_LEARN_ROW_MODEL_H
#define CAIRN_PLANNER_LEARN_ROW_MODEL_H

#include "base/arena.h"
#include "planner/learn/learned_store.h"

enum { ROW_FACTORS_MAX = 512 };

/* A factor is stored under several keys. The first one that is present gives its value. */
enum row_key {
    ROW_KEY_CONSTANTS, /* The same constants. The value is the last one observed. */
    ROW_KEY_MAGNITUDE, /* Constants of about the same selectivity. The value is a moving average. */
    ROW_KEY_SHAPE,     /* Any constants. The value is a moving average. */
    ROW_KEYS
};

struct row_belief {
    double value, variance;
    uint32_t count; /* The number of observations, up to a limit. 0 means that there are none. */
};

struct row_factor {
    uint64_t keys[ROW_KEYS]; /* A key of 0 is not used. */
    double prior_variance;
    struct row_belief planned; /* What the planner applied. */
};

/* The estimate of one operator's rows, before any runtime filter or LIMIT. */
struct row_estimate {
    uint32_t op_id;
    double log_rows; /* It includes the planned values of the factors. */
    uint32_t factor_count;
    const uint16_t *factors;
};

/* The factors and estimates of one plan. */
struct row_model {
    uint32_t factor_count, estimate_count;
    struct row_factor *factors;
    struct row_estimate *estimates;
};

enum row_count_kind { ROW_COUNT_UNKNOWN, ROW_COUNT_LOWER_BOUND, ROW_COUNT_EXACT };

struct plan_op;

struct row_count {
    enum row_count_kind kind;
    double rows;
    double rows_max; /* If it is not 0, a lower bound comes with this upper bound. */
    const struct plan_op *op;
};

/* The estimates that counts contradict by more than a factor of two. */
struct row_errors {
    const struct row_estimate *worst; /* It is NULL if there are none. */
    double rows;                      /* The nearest value to `worst` that its count allows. */
};

struct row_belief row_model_predict(struct learned_store *store, const struct row_factor *factor);
/* Updates the store with an execution's counts, which are indexed by operator ID. */
void row_model_learn(struct learned_store *store, const struct row_model *model,
                     const struct row_count *counts, uint64_t now_us, struct arena *arena);
/* Compares the counts with the estimates as they were planned. */
struct row_errors row_model_find_errors(const struct row_model *model,
                                        const struct row_count *counts);
/* Returns whether the store now puts some estimate at more than twice or less than half its planned
 * value. */
bool row_model_has_moved(struct learned_store *store, const struct row_model *model);
/* Works like row_model_has_moved, but uses only what was observed with the same constants. */
bool row_model_is_refuted(struct learned_store *store, const struct row_model *model);
/* Returns for each estimate what the store now adds to its planned value. */
double *row_model_find_changes(struct learned_store *store, const struct row_model *model,
                               struct arena *arena);
struct row_model row_model_copy(const struct row_model *model, struct arena *arena);

#endif
