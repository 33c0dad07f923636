/* plan_learning.h: what the planner is given to apply learned values, and what it returns so that
 * the plan's executions can be learned from. */
#ifndef CAIRN_PLANNER_LEARN_PLAN_LEARNING_H
#define CAIRN_PLANNER_LEARN_PLAN_LEARNING_H

#include "planner/learn/row_counts.h"

/* The planner resets this for each statement. Its arrays are in the planner's arena. */
struct learning_result {
    bool has_large_table; /* Without one, nothing learned is applied. */
    bool learns_rows;
    bool is_corrected; /* Some estimate in the search differs from that of the statistics. */
    const struct cost_scales *scales; /* The trained costs that were used, or NULL. */
    struct row_model model;
    uint32_t op_count;
    struct op_relations *relations;
    uint32_t factor_capacity, estimate_capacity, op_capacity;
};

struct plan_learning {
    struct learned_store *store; /* If it is NULL, only the shipped costs are used. */
    bool only_observes;          /* Nothing learned is applied, but the plan can be learned from. */
    /* If this is set, a statement that joins a large table takes only_observes from it. */
    bool (*prefers_formulas)(void *ctx);
    void *ctx;
    struct learning_result result;
};

#endif
