/* plan_guide.h: the decisions that make up a plan, in a form from which it can be planned again.
 *
 * A step is a hash of one scan with its index, or of one join with its method and the relations on
 * each side. It contains no constant. A guide only changes which valid plan the search prefers, so
 * an outdated guide cannot change a result. */
#ifndef CAIRN_PLANNER_COST_PLAN_GUIDE_H
#define CAIRN_PLANNER_COST_PLAN_GUIDE_H

#include <stdint.h>

enum { GUIDE_STEPS_MAX = 64 };

struct plan_guide {
    uint64_t id; /* A hash of all steps, including those that did not fit. It is 0 without steps. */
    uint8_t step_count;
    uint32_t steps[GUIDE_STEPS_MAX];
};

bool plan_guide_has_step(const struct plan_guide *guide, uint32_t step);
/* Returns whether all steps of `taken` are in `guide`. Partition pruning can leave some unused. */
bool plan_guide_allows(const struct plan_guide *guide, const struct plan_guide *taken);

#endif
