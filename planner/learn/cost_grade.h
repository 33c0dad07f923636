/* cost_grade.h: measures how well a set of cost constants predicts pipelines. */
#ifndef CAIRN_PLANNER_LEARN_COST_GRADE_H
#define CAIRN_PLANNER_LEARN_COST_GRADE_H

#include "planner/cost/example.h"
#include "planner/cost/scales.h"

/* Measures the quality of a model. The ranking metrics use pairs of pipelines with similar analytic
 * times, because those are the ones that a model has to tell apart. */
struct cost_grade {
    uint32_t n_examples, n_pairs;
    double errors[3]; /* The q-error at the 50th, 90th and 99th percentile. */
    double ranked;    /* The fraction of pairs in which the model identifies the faster pipeline. */
    /* The geometric mean, over all pairs, of the time of the pipeline that the model picks divided
     * by the time of the faster one. */
    double regret;
};
/* Grades `scales`, or the formulas alone if it is NULL. */
void cost_grade_measure(const struct cost_scales *scales, const struct cost_example *examples,
                        uint32_t n, struct cost_grade *out);
/* Returns the reason why a candidate model must not replace the current one, whose grade is `now`.
 * Returns NULL if it may replace it. */
const char *cost_grade_objection(const struct cost_grade *candidate, const struct cost_grade *now);

#endif
