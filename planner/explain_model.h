/* explain_model.h: prints the lines that EXPLAIN (COST MODEL) adds to a plan. */
#ifndef CAIRN_PLANNER_EXPLAIN_MODEL_H
#define CAIRN_PLANNER_EXPLAIN_MODEL_H

#include "planner/cost/choice.h"
#include "planner/cost/pipeline.h"
#include "planner/cost/scales.h"

/* Appends the predicted CPU time of each pipeline to `out`, and which model chose the plan.
 * `actual` holds the measurements of each operator, or is NULL if the plan has not run. `scales` is
 * NULL if the session uses no trained model. */
void plan_explain_model(const struct plan *plan, const struct plan_actual *actual,
                        const struct cost_scales *scales, bool is_trained_choice, struct buf *out);
/* Appends the chosen join tree and its runner-up, if the planner had a choice. */
void plan_explain_joins(const struct join_choice *choice, struct buf *out);

#endif
