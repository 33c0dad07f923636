/* plan_learning.h: what the planner is given to apply learned values, and what it returns so that
 * the plan's executions can be learned from. */
#ifndef CAIRN_PLANNER_LEARN_PLAN_LEARNING_H
#define CAIRN_PLANNER_LEARN_PLAN_LEARNING_H

#include "planner/learn/row_counts.h"

struct kv_schema;

/* The planner resets this for each statement. Its arrays are in the planner's arena. */
struct learning_result {
    /* The statement reads a large table or is slow. Otherwise nothing applies. */
    bool is_qualified;
    /* Where its row counts are learned, or NULL if it neither uses nor teaches any. */
    struct learned_store *rows_store;
    bool is_corrected; /* Some estimate in the search differs from that of the statistics. */
    const struct cost_scales *scales; /* The trained costs that were used, or NULL. */
    struct row_model model;
    uint32_t op_count;
    struct op_relations *relations;
    uint32_t factor_capacity, estimate_capacity, op_capacity;
};

struct plan_learning {
    struct learned_store *store; /* If it is NULL, only the shipped costs are used. */
    /* If the role may not read all rows, counts are learned only in this store, which must last no
     * longer than one execution. Another session could otherwise read them. It may be NULL. */
    struct learned_store *own_store;
    /* No learned row counts and no promoted model are applied, but the plan can be learned from. */
    bool only_observes;
    bool ignores_scales;                /* The constants of the formulas are not scaled. */
    bool is_slow;                       /* The statement has overrun its budget, now or earlier. */
    uint64_t cache_bytes, memory_bytes; /* The block cache, and the statement's memory limit. */
    /* Returns the share of outdated row versions. `ctx` is planner_options.ctx. It may be NULL. */
    float (*changed_share)(void *ctx, const struct kv_schema *schema);
    struct learning_result result;
};

#endif
