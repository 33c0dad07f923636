/* plan_guide.c: compares the steps of plans. */
#include "planner/cost/plan_guide.h"

bool plan_guide_has_step(const struct plan_guide *guide, uint32_t step)
{
    for (uint32_t i = 0; i < guide->step_count; i++)
        if (guide->steps[i] == step)
            return true;
    return false;
}

bool plan_guide_allows(const struct plan_guide *guide, const struct plan_guide *taken)
{
    if (taken->id == guide->id)
        return true;
    for (uint32_t i = 0; i < taken->step_count; i++)
        if (!plan_guide_has_step(guide, taken->steps[i]))
            return false;
    return taken->step_count < GUIDE_STEPS_MAX;
}
