/* subplan_shape.h: the pipelines of an expression subquery (pipeline.h). */
#ifndef CAIRN_PLANNER_COST_SUBPLAN_SHAPE_H
#define CAIRN_PLANNER_COST_SUBPLAN_SHAPE_H

#include "planner/cost/pipeline.h"

/* Works like cost_shape_init for the operators from `root` down. */
void cost_shape_init_at(const struct plan *plan, plan_off root, struct arena *arena,
                        struct cost_shape *out);

#endif
