/* example.h: a pipeline in the form from which its time is predicted, and to which the cost
 * constants are fitted (planner/learn/cost_fit.h). */
#ifndef CAIRN_PLANNER_COST_EXAMPLE_H
#define CAIRN_PLANNER_COST_EXAMPLE_H

#include "planner/cost/pipeline.h"

/* Pipelines with a shorter analytic time, in microseconds, are not used for training. */
enum { MODEL_LEAST_US = 50 };

struct cost_example {
    uint64_t template; /* Examples with the same template are held out from training together. */
    float cpu_us;      /* The measured CPU time in microseconds. */
    float features[COST_FEATURE_COUNT];
    float amounts[COST_COUNT];
    /* The machine whose speed is used to convert `amounts` into time. */
    struct plan_machine machine;
};

/* Fills in *out for one pipeline of a plan, except for the fields `template` and `cpu_us`. */
void cost_example_of(const struct cost_shape *s, uint32_t pipeline, const struct cost_rows *rows,
                     struct cost_example *out);
/* Returns the CPU time in microseconds that the formulas predict with their own constants. */
double cost_example_analytic_us(const struct cost_example *e);
/* Returns whether the example ran long enough to be used for training. */
bool cost_example_counts(const struct cost_example *e);

#endif
