/* model.h: the trained cost model, a forest of regression trees (forest.h) that corrects the
 * analytic CPU time of a pipeline.
 *
 * The model learns ln(measured time / analytic time). Its inputs are the pipeline's features and
 * the fraction that each constant of cost.def contributes to the analytic time. The trees predict a
 * ratio instead of an absolute time, so they need not extrapolate, and a model without trees equals
 * the analytic model. A model may extend a base model, in which case it has the base model's trees
 * followed by its own.
 *
 * Invariants:
 * 1. All functions are pure, and a model is immutable once it is built.
 * 2. A model is valid only for the constants and features that it was trained with. A build with
 *    different ones refuses to decode it.
 * 3. A correction is at most a factor of e^3 in either direction.
 */
#ifndef CAIRN_PLANNER_COST_MODEL_H
#define CAIRN_PLANNER_COST_MODEL_H

#include "planner/cost/forest.h"
#include "planner/cost/pipeline.h"

enum {
    MODEL_INPUTS = COST_FEATURE_COUNT + COST_COUNT + 1,
    MODEL_TREES_MAX = 160,
    MODEL_LEAST_US =
        /* Pipelines with a shorter analytic time, in microseconds, are neither used for training
         * nor corrected. */
    50,
};

struct cost_model {
    uint32_t n_trees, n_examples;
    /* The range of each input among the training examples. */
    float low[MODEL_INPUTS], high[MODEL_INPUTS];
    struct forest_tree trees[MODEL_TREES_MAX];
};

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
/* Computes the inputs of the trees for example `e`. Returns its analytic CPU time in microseconds.
 */
double cost_inputs(const struct cost_example *e, float out[MODEL_INPUTS]);
/* Returns the predicted CPU time in microseconds, or the analytic time if `m` is NULL. If
 * `in_range` is not NULL, *in_range is cleared when the pipeline is unlike all training examples.
 */
double cost_model_predict(const struct cost_model *m, const struct cost_example *e, bool *in_range);

/* Returns whether the example ran long enough to be used for training. */
bool cost_example_counts(const struct cost_example *e);
/* Trains a model that consists of the trees of `base`, which may be NULL, and `n_trees` new ones.
 * The total must not exceed MODEL_TREES_MAX. There must be at least one example, and all must pass
 * cost_example_counts. This does not yield, so call it on a worker thread. */
void cost_model_train(const struct cost_model *base, const struct cost_example *examples,
                      uint32_t n, uint32_t n_trees, uint32_t n_leaves, struct cost_model *out);

/* ---- evaluating a model ---- */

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
void cost_model_grade(const struct cost_model *m, const struct cost_example *examples, uint32_t n,
                      struct cost_grade *out);
/* Returns the reason why a candidate model must not replace the current one, whose grade is `now`.
 * Returns NULL if it may replace it. */
const char *cost_grade_objection(const struct cost_grade *candidate, const struct cost_grade *now);

/* ---- serialization (model_codec.c) ---- */

void cost_model_encode(const struct cost_model *m, struct buf *out);
/* Returns false if the data is malformed, or was encoded for different constants or features. */
bool cost_model_decode(const uint8_t *data, size_t len, struct cost_model *out);
/* Decodes the default model that is built into the program. Returns false if that model was not
 * retrained after the constants or features changed. */
bool cost_model_shipped(struct cost_model *out);

/* The largest factor by which a machine can count as faster or slower than the reference machine of
 * cost.def. */
enum { MACHINE_FACTOR_MAX = 8 };
void cost_machine_encode(const struct plan_machine *machine, struct buf *out);
bool cost_machine_decode(const uint8_t *data, size_t len, struct plan_machine *out);

#endif
