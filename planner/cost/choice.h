/* choice.h: how the planner's caller influences the choice of a plan, and learns the result. */
#ifndef CAIRN_PLANNER_COST_CHOICE_H
#define CAIRN_PLANNER_COST_CHOICE_H

#include "planner/cost/plan_guide.h"

struct cat_object;
struct kv_schema;
struct stat_keys;

enum { CHOICE_TEXT_BYTES = 1024 };

/* The two best plans for the most expensive group of joins in a statement. */
struct join_choice {
    uint32_t plan_count; /* The number of plans that were compared, or 0 if there was no choice. */
    double rows, rows_bound;
    double chosen_us, runner_up_us;
    char chosen[CHOICE_TEXT_BYTES], runner_up[CHOICE_TEXT_BYTES]; /* The join trees as text. */
};

struct cost_judge {
    /* Returns the rows with the given keys (stat/stat_keyed.h), or NULL if they are not available.
     * `ctx` is planner_options.ctx. The result stays valid until planning ends. */
    const struct stat_keyed *(*keyed)(void *ctx, const struct stat_keys *keys);
    /* Returns a column's statistics with a long list of most common values and no histogram, or
     * NULL if they are not available. It is called like `keyed`. */
    const struct stat_column *(*frequent)(void *ctx, const struct cat_object *table,
                                          int32_t attnum);
    /* Returns the number of key ranges of a physical table with one shard. It may be NULL. */
    uint32_t (*count_ranges)(void *ctx, const struct kv_schema *schema);
    const struct plan_guide *guide; /* The steps that the plan should have, or NULL. */
    /* Row count hints (opt/node/row_hints.h), or NULL if all row counts are estimated. */
    const struct row_hints *given;
    /* Learned row counts and costs (learn/plan_learning.h), or NULL if none are used or taught. */
    struct plan_learning *learning;
    /* The planner sets the remaining fields. */
    struct plan_guide taken;
    bool is_point_query;       /* The plan's only step reads one row of a unique index. */
    struct join_choice *joins; /* The planner fills it in if the caller provides it. */
};

#endif
