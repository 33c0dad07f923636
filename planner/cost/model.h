/* model.h: the trained cost model: a forest (forest.h) that corrects the analytic CPU time of a
 * pipeline.
 *
 * It learns ln(measured / analytic) from a pipeline's features and the share that each constant of
 * cost.def has in its analytic time. Trees see no absolute time, so they need not extrapolate, and
 * a model without trees is the analytic one. A model may stand on another: it has that one's trees
 * and more.
 *
 * Invariants
 * 1. Pure functions; a model is immutable once made.
 * 2. A model is good only for the constants and features it was trained with: others refuse its
 *    bytes.
 * 3. A correction is within a factor of e^3 either way.
 */
#ifndef CAIRN_PLANNER_COST_MODEL_H
#define CAIRN_PLANNER_COST_MODEL_H

#include "planner/cost/forest.h"
#include "planner/cost/pipeline.h"

enum {
    MODEL_INPUTS = COST_FEATURE_COUNT + COST_COUNT + 1,
    MODEL_TREES_MAX = 160,
    MODEL_LEAST_US =
        50, /* a pipeline that should take less is neither learned from nor corrected */
};

struct cost_model {
    uint32_t n_trees, n_examples;
    float low[MODEL_INPUTS], high[MODEL_INPUTS]; /* what its examples had */
    struct forest_tree trees[MODEL_TREES_MAX];
};

struct cost_example {
    uint64_t template; /* examples of one are held out together */
    float cpu_us;      /* measured */
    float features[COST_FEATURE_COUNT];
    float amounts[COST_COUNT];
    struct plan_machine machine; /* that they are priced for */
};

/* All but template and cpu_us. */
void cost_example_of(const struct cost_shape *s, uint32_t pipeline, const struct cost_rows *rows,
                     struct cost_example *out);
/* What the trees see. The result: analytic CPU microseconds. */
double cost_inputs(const struct cost_example *e, float out[MODEL_INPUTS]);
/* CPU microseconds; m NULL: the analytic ones. *in_range, if given, is cleared for a pipeline
 * unlike all that the model has seen. */
double cost_model_predict(const struct cost_model *m, const struct cost_example *e, bool *in_range);

/* Is it long enough to learn from? */
bool cost_example_counts(const struct cost_example *e);
/* base: may be NULL; its trees and n_trees are MODEL_TREES_MAX at most. n > 0 examples that count.
 * For a worker thread. */
void cost_model_train(const struct cost_model *base, const struct cost_example *examples,
                      uint32_t n, uint32_t n_trees, uint32_t n_leaves, struct cost_model *out);

/* ---- judging ---- */

/* Pairs of pipelines whose analytic times are near are what a model has to tell apart. */
struct cost_grade {
    uint32_t n_examples, n_pairs;
    double errors[3]; /* q-error at the 50th, 90th and 99th percentile */
    double ranked;    /* share of pairs whose faster one it names */
    double regret;    /* time of the one it names over the faster one's, geometric mean */
};
void cost_model_grade(const struct cost_model *m, const struct cost_example *examples, uint32_t n,
                      struct cost_grade *out);
/* Why a candidate may not follow the model in force; NULL: it may. */
const char *cost_grade_objection(const struct cost_grade *candidate, const struct cost_grade *now);

/* ---- bytes (model_codec.c) ---- */

void cost_model_encode(const struct cost_model *m, struct buf *out);
bool cost_model_decode(const uint8_t *data, size_t len, struct cost_model *out);
/* The one that comes with the program. False: it was not trained anew for the constants. */
bool cost_model_shipped(struct cost_model *out);

/* A machine is at most so many times as fast or as slow as that of the constants. */
enum { MACHINE_FACTOR_MAX = 8 };
void cost_machine_encode(const struct plan_machine *machine, struct buf *out);
bool cost_machine_decode(const uint8_t *data, size_t len, struct plan_machine *out);

#endif
