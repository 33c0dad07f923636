/* scales.h: the cost formulas with trained constants (planner/learn/cost_fit.h). */
#ifndef CAIRN_PLANNER_COST_SCALES_H
#define CAIRN_PLANNER_COST_SCALES_H

#include "planner/cost/cost.h"

/* The work that only some executions have (live_cost.h). The numbers are stored. */
enum live_cost { LIVE_DISK_READ, LIVE_SPILLED_BYTE, LIVE_RECEIVED_BYTE, LIVE_COSTS };

struct cost_scales {
    float of[COST_COUNT]; /* Each constant of cost.def is multiplied by its scale. */
    float network;        /* The scale of the time that scans and lookups wait for other nodes. */
    float live[LIVE_COSTS];
};

/* Works like cost_op. If `scales` is NULL, the constants are not scaled. */
void cost_op_scaled(const struct plan_machine *machine, const struct cost_scales *scales,
                    uint16_t kind, const struct plan_work *work, const struct cost_rows *rows,
                    struct cost_time *run, struct cost_time *build);

#endif
