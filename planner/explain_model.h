/* explain_model.h: the lines that EXPLAIN (COST MODEL) adds. */
#ifndef CAIRN_PLANNER_EXPLAIN_MODEL_H
#define CAIRN_PLANNER_EXPLAIN_MODEL_H

#include "planner/cost/choice.h"

/* actual: by operator, NULL if the plan has not run. model: NULL = there is no trained one. */
void plan_explain_model(const struct plan *plan, const struct plan_actual *actual,
                        const struct cost_model *model, const struct cost_choice *choice,
                        struct buf *out);

#endif
