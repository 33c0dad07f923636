/* cost_models.h: manages the trained cost models, which are sets of scales for the cost constants
 * (planner/learn/cost_fit.h), and hands them to the planner.
 *
 * There are up to four models. These are the shipped model, the local model that replaces it, the
 * previous local model, and a candidate that is not used for planning. The local models are in the
 * learned store, which all nodes share. The candidate and the counts of trials are only in this
 * node's memory. The machine's calibration (calibration.h) is saved in the file `cost_machine`.
 *
 * Any core may call these functions.
 */
#ifndef CAIRN_SERVER_QUERY_PLAN_COST_MODELS_H
#define CAIRN_SERVER_QUERY_PLAN_COST_MODELS_H

#include "planner/cost/choice.h"
#include "planner/learn/cost_fit.h"
#include "planner/learn/plan_learning.h"
#include "server/query/plan/planning.h"

enum model_place { MODEL_SHIPPED, MODEL_LOCAL, MODEL_FORMER, MODEL_CANDIDATE, MODEL_PLACES };

struct model_state {
    bool exists;
    struct fitted_model model;
    /* The trials on this node that kept the model's plan, and those that kept the first. */
    uint32_t won_count, lost_count;
};

/* Frees a node's models. `models` may be NULL. */
void cost_models_destroy(struct cost_models *models);

struct model_state cost_models_get(struct task *task, struct sql_node *node,
                                   enum model_place place);
void cost_models_propose(struct sql_node *node, const struct fitted_model *candidate);
/* Makes `candidate` the local model, and saves it. The previous one is kept for a rollback. */
int cost_models_promote(struct task *task, struct sql_node *node,
                        const struct fitted_model *candidate, struct err *err) MUST_CHECK;
/* Replaces the local model with the previous local model, or with the shipped one if there is none.
 * Fails if there is no local model. */
int cost_models_roll_back(struct task *task, struct sql_node *node, const char *why,
                          struct err *err) MUST_CHECK;

struct plan_machine cost_models_machine(struct task *task, struct sql_node *node);
/* Saves and applies new measurements of this machine's speed (calibration.h). Fails with
 * object_not_in_prerequisite_state (55000) while a promoted cost model is in force. */
int cost_models_set_machine(struct task *task, struct sql_node *node,
                            const struct plan_machine *machine, struct err *err) MUST_CHECK;

/* ---- planning and running ---- */

struct session_judge {
    struct cost_judge judge;
    struct session *session;
    uint64_t stamp;
    struct plan_learning learning;
};
/* Call session_judge_open before session_plan, to let the planner use the node's cost model, and
 * session_judge_close after it. `plan` is the resulting plan, or NULL if there is none. */
void session_judge_open(struct task *task, struct session *s, struct session_judge *j,
                        struct planner_options *options);
void session_judge_close(struct session_judge *j, struct cached_plan *plan);
/* Appends the lines of EXPLAIN (COST MODEL) for the judge's plan (planner/explain_model.h). */
void session_judge_explain(const struct session_judge *j, const struct plan *plan,
                           const struct plan_actual *actual, struct buf *out);
/* Returns true if the plan is still valid for the node's current cost models and calibration. */
bool cost_models_plan_is_current(const struct sql_node *node, const struct cached_plan *plan);
/* Counts a decided trial of a plan that the session's model chose. Rolls a promoted model back if
 * it loses most of its trials. */
void cost_models_note_trial(struct task *task, struct session *s, bool has_won);

#endif
