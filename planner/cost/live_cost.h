/* live_cost.h: the costs that depend on the state of the data and on the memory of the node.
 *
 * These are blocks that are not cached, outdated row versions, temporary files, and rows that move
 * between nodes. Only trained costs include them. They are not in cost.def, because stored models
 * are valid only for the constants of that file. */
#ifndef CAIRN_PLANNER_COST_LIVE_COST_H
#define CAIRN_PLANNER_COST_LIVE_COST_H

#include "planner/cost/pipeline.h"
#include "planner/cost/scales.h"

struct live_state {
    double cache_bytes;
    double memory_bytes;  /* The statement's limit. */
    double changed_share; /* Of the row versions in the scanned table, those that are outdated. */
};

/* Returns the untrained time of one unit, in microseconds. */
double live_cost_unit_us(enum live_cost cost);
/* Adds these costs to the results of cost_op_scaled, and replaces its estimate of disk waits. */
void live_cost_add(const struct live_state *state, const struct cost_scales *scales, uint16_t kind,
                   const struct plan_work *work, const struct cost_rows *rows,
                   struct cost_time *run, struct cost_time *build);
/* Returns the factor for the cost of gathering, broadcasting or shuffling. `scales` may be NULL. */
double live_cost_transfer_scale(const struct cost_scales *scales);
/* Adds the units that an executed pipeline has used to `amounts`. */
void live_cost_count(const struct cost_shape *shape, uint32_t pipeline,
                     const struct plan_actual *actual, float amounts[LIVE_COSTS]);

#endif
