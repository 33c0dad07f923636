/* cost_fit.h: fits the constants of the cost formulas to measured pipelines.
 *
 * The result is a scale for each constant of cost.def. Scaled constants are as cheap to evaluate as
 * the original ones, so the plan search uses them for all of its decisions.
 */
#ifndef CAIRN_PLANNER_LEARN_COST_FIT_H
#define CAIRN_PLANNER_LEARN_COST_FIT_H

#include "planner/cost/actual.h"
#include "planner/cost/scales.h"
#include "planner/learn/learned_store.h"

/* Returns the scales that are built into the program. */
const struct cost_scales *cost_fit_shipped(void);

/* Returns the CPU time of a pipeline in microseconds. */
double cost_fit_predict(const struct cost_example *example, const struct cost_scales *scales);
/* Minimizes the logarithmic error of the examples. A scale with little evidence stays near that in
 * `prior`. This does not yield, so call it on a worker thread. */
void cost_fit(const struct cost_example *examples, uint32_t count, const struct cost_scales *prior,
              struct cost_scales *out);
/* Returns the mean absolute logarithmic error of at least one example. */
double cost_fit_error(const struct cost_example *examples, uint32_t count,
                      const struct cost_scales *scales);
/* Fits new scales, and replaces *scales if they are clearly better on plan shapes held out
 * of the fit. Returns whether it did. It reorders the examples. */
bool cost_fit_improve(struct cost_example *examples, uint32_t count, struct cost_scales *scales);

/* Compares the waits of scans and lookups for other nodes with their predictions. The result
 * reflects both the speed of the network and the share of reads that use it. */
struct network_waits {
    uint32_t count;
    double log_sum; /* Of one plus each ratio, which allows zeros and damps outliers. */
};
void cost_fit_add_wait(struct network_waits *waits, double predicted_us, double measured_us);
/* Replaces the network's scale if it is off by a factor of two. Returns whether it did. */
bool cost_fit_improve_network(const struct network_waits *waits, struct cost_scales *scales);

/* The time of pipelines that the scaled constants do not explain, by its main cause. */
struct live_times {
    struct network_waits of[LIVE_COSTS];
};
void cost_fit_add_live(struct live_times *times, const struct cost_actual *row,
                       const struct cost_scales *scales);
/* Replaces each scale of live_cost.h that is off by a factor of two. Returns whether one was. */
bool cost_fit_improve_live(const struct live_times *times, struct cost_scales *scales);

/* ---- the cluster's own models, which are kept in its store ---- */

struct fitted_model {
    struct cost_scales scales;
    uint32_t example_count; /* It is 0 if an earlier version made the model. */
    bool is_promoted;       /* PROMOTE COST MODEL has chosen it, and not an automatic fit. */
};

/* The model that prices plans, and the one that it replaced. The numbers are part of the keys. */
enum fitted_place { FITTED_CURRENT, FITTED_FORMER };

struct fitted_model cost_fit_shipped_model(void);
/* Returns whether the store has such a model. If not, *out is the shipped model. */
bool cost_fit_find(struct learned_store *store, enum fitted_place place, struct fitted_model *out);
/* Reads the current scales, or the shipped ones if there are none. */
void cost_fit_load(struct learned_store *store, struct cost_scales *out);
/* Makes `model` the current one, and keeps its predecessor for a rollback. */
void cost_fit_adopt(struct learned_store *store, const struct fitted_model *model, uint64_t now_us);
/* Returns to the former model, or else to the shipped one. Returns false if that is current. */
bool cost_fit_roll_back(struct learned_store *store, uint64_t now_us);

#endif
