/* group_answers.h: the results of a correlated subquery for a batch of outer rows, which its KEPT
 * operator computes in one run (op/subquery/subquery_group.h). */
#ifndef CAIRN_EXECUTOR_GROUP_ANSWERS_H
#define CAIRN_EXECUTOR_GROUP_ANSWERS_H

#include "executor/exec_int.h"
#include "executor/rows/row_store.h"

/* The results for consecutive outer rows. A zeroed struct is empty. */
struct group_answers {
    uint32_t count; /* The number of outer rows, answered or not. */
    bool *is_known; /* The caller runs the ordinary plan for an outer row that has false here. */
    /* The result of outer row i consists of the rows order[starts[i]] to order[starts[i + 1] - 1].
     * It has at most BATCH_ROWS rows. */
    uint32_t *starts, *order;
    struct row_store rows;
    struct arena arena;
};

/* What the caller of a subquery is going to ask for. */
struct group_demand {
    uint32_t many; /* The field of plan_subplan or plan_apply. */
    /* If most arguments have occurred before, the caller's own cache is cheaper from this average
     * number of rows for an outer row. */
    uint32_t memo_rows;
    bool needs_all_rows; /* Unless one fails, it will need a result for each row of its batch. */
};

/* Returns the operator whose run_group should get the next outer rows, or NULL. `inner` is the root
 * of the ordinary plan. */
static inline struct op *group_answers_source(struct op *inner, const struct group_demand *demand)
{
    const struct exec *x = inner->x;
    if (!demand->many || demand->many > x->plan->head->subplans.n ||
        x->subplans[demand->many - 1].plan->kind != PLAN_SUB_GROUPED)
        return NULL;
    while (inner && !inner->vt->may_group)
        inner = inner->child[0];
    return inner && inner->vt->may_group(inner, demand) ? inner : NULL;
}

/* Frees the results and leaves the struct empty. */
static inline void group_answers_clear(struct group_answers *answers)
{
    if (!answers->count)
        return;
    row_store_clear(&answers->rows);
    arena_done(&answers->arena);
    *answers = (struct group_answers){0};
}

#endif
