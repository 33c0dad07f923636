/* explain_model.h: prints the lines that EXPLAIN (COST MODEL) adds to a plan. */
#ifndef CAIRN_PLANNER_EXPLAIN_MODEL_H
#define CAIRN_PLANNER_EXPLAIN_MODEL_H

#include "planner/cost/choice.h"

/* Appends the predicted CPU time of each pipeline, and how the join plan was chosen, to `out`.
 * `actual` holds the measurements of each operator, or is NULL if the plan has not run. `model` is
 * NULL if there is no trained model. */
void plan_explain_model(const struct plan *plan, const struct plan_actual *actual,
                        const struct cost_model *model, const struct cost_choice *choice,
                        struct buf *out);

#endif
