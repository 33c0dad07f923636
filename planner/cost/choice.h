/* choice.h: how the planner's caller influences the choice of a plan, and learns what was chosen.
 *
 * The planner requests the trained model from a struct cost_judge only if a statement's joins are
 * expected to take at least CHOICE_LEAST_US. The model overrules the analytic one for at most one
 * group of joins in a statement. Plan memory (plan_memory.h) then checks whether that paid off.
 */
#ifndef CAIRN_PLANNER_COST_CHOICE_H
#define CAIRN_PLANNER_COST_CHOICE_H

#include "planner/cost/model.h"
#include "planner/cost/plan_guide.h"

enum { CHOICE_LEAST_US = 1000 };

enum choice_reason {
    CHOICE_NONE,         /* No plans were compared. */
    CHOICE_ANALYTIC,     /* There is no trained model. */
    CHOICE_AGREED,       /* The trained model prefers no other plan by the required margin. */
    CHOICE_OUT_OF_RANGE, /* The plan has pipelines unlike those that the model was trained on. */
    CHOICE_LEARNED,
    /* The trained model prefers another plan, but plan memory selects the analytic plan. */
    CHOICE_REMEMBERED,
};

/* Describes how the plan for the most expensive group of joins in a statement was chosen. */
struct cost_choice {
    uint8_t reason;   /* enum choice_reason */
    uint64_t dispute; /* A hash of both plans if the two models disagree, and otherwise 0. */
    uint32_t n_plans;
    double rows, rows_bound;
    /* The predicted times in microseconds, according to the model that compared the plans. */
    double chosen_us, runner_up_us;
    /* The two join trees as text, allocated in the planner's arena. Set only for EXPLAIN. */
    const char *chosen, *runner_up;
};

struct cat_object;
struct stat_keys;

struct cost_judge {
    /* Returns the rows with the given keys (stat/stat_keyed.h), or NULL if they are not available.
     * `ctx` is planner_options.ctx. The result stays valid until planning ends. */
    const struct stat_keyed *(*keyed)(void *ctx, const struct stat_keys *keys);
    /* Returns the trained model, or NULL if there is none. The result stays valid until planning
     * ends. */
    const struct cost_model *(*model)(struct cost_judge *j);
    /* Returns a column's statistics with a long list of most common values and no histogram, or
     * NULL if they are not available. It is called like `keyed`. */
    const struct stat_column *(*frequent)(void *ctx, const struct cat_object *table,
                                          int32_t attnum);
    const struct plan_guide *guide; /* The steps that the plan should have, or NULL. */
    /* Row count hints (opt/node/row_hints.h), or NULL if all row counts are estimated. */
    const struct row_hints *given;
    /* Learned row counts and costs (learn/plan_learning.h), or NULL if none are used or taught. */
    struct plan_learning *learning;
    /* The planner sets the remaining fields. */
    struct cost_choice choice;
    struct plan_guide taken;
    bool is_point_query; /* The plan's only step reads one row of a unique index. */
};

#endif
