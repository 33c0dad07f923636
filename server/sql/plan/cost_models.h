/* cost_models.h: a node's trained cost models (planner/cost/model.h) and their records of plan
 * trials. In a trial, the plan that a model chooses and the plan that the cost formulas choose are
 * both run and timed.
 *
 * A node has up to four models. These are the shipped model, a locally trained model that replaces
 * it, the previous local model, and a candidate that is not used for planning. Models are not
 * replicated, because they describe this node's machine. The current local model is saved in the
 * store's file `cost_model`, which is read when a model is first needed. The machine's calibration
 * (calibration.h) is saved in `cost_machine`.
 *
 * Invariants:
 * 1. Any core may call these functions. A model is reference-counted and immutable, except for its
 *    counts of trials.
 * 2. The file is written before the current model changes, and by only one caller at a time.
 */
#ifndef CAIRN_SERVER_SQL_PLAN_COST_MODELS_H
#define CAIRN_SERVER_SQL_PLAN_COST_MODELS_H

#include "planner/cost/choice.h"
#include "planner/learn/plan_learning.h"
#include "server/sql/plan/planning.h"

enum model_place { MODEL_SHIPPED, MODEL_LOCAL, MODEL_FORMER, MODEL_CANDIDATE, MODEL_PLACES };

struct held_model {
    _Atomic uint32_t refs;
    struct cost_model model;
    _Atomic uint32_t won_count, lost_count;
};
struct held_model *held_model_create(void);  /* Returns an empty model with one reference. */
void held_model_unref(struct held_model *m); /* Drops a reference. `m` may be NULL. */

/* Frees a node's models. `models` may be NULL. */
void cost_models_destroy(struct cost_models *models);

/* Returns a new reference to the cost model at `place`, or NULL if there is none. Where the model
 * and the cost formulas choose different plans, both plans are timed. *kept is the number of such
 * trials that kept the model's plan, and *pinned the number that switched to the formulas' plan. */
struct held_model *cost_models_get(struct task *task, struct sql_node *node, enum model_place place,
                                   uint32_t *kept, uint32_t *pinned);
void cost_models_propose(struct sql_node *node, struct held_model *take_candidate);
/* Saves `candidate` and makes it the local model. The previous local model is kept for a rollback.
 */
int cost_models_promote(struct task *task, struct sql_node *node, struct held_model *candidate,
                        struct err *err) MUST_CHECK;
/* Replaces the local model with the previous local model, or with the shipped one if there is none.
 * Fails if the node has no local model. */
int cost_models_roll_back(struct task *task, struct sql_node *node, const char *why,
                          struct err *err) MUST_CHECK;

struct plan_machine cost_models_machine(struct task *task, struct sql_node *node);
/* Saves and applies new measurements of this machine's speed (calibration.h). Fails with
 * object_not_in_prerequisite_state (55000) while a locally trained cost model is installed. */
int cost_models_set_machine(struct task *task, struct sql_node *node,
                            const struct plan_machine *machine, struct err *err) MUST_CHECK;

/* ---- planning and running ---- */

struct session_judge {
    struct cost_judge judge;
    struct session *session;
    struct held_model *held; /* The model in use, set when the planner first asks for one. */
    uint64_t stamp;
    struct plan_learning learning;
};
/* Call session_judge_open before session_plan, to let the planner use the node's cost model, and
 * session_judge_close after it. `plan` is the resulting plan, or NULL if there is none. */
void session_judge_open(struct task *task, struct session *s, struct session_judge *j,
                        struct planner_options *options);
void session_judge_close(struct session_judge *j, struct cached_plan *plan);
/* Makes the planner choose as under `cost_model = analytic`. The plan still teaches row counts. */
void session_judge_use_formulas(struct session_judge *j);
/* Returns true if the plan is still valid for the node's current cost models and calibration. */
bool cost_models_plan_is_current(const struct sql_node *node, const struct cached_plan *plan);
/* Counts a decided trial of a plan that the session's model chose. Rolls a local model back if it
 * loses most of its trials. */
void cost_models_note_trial(struct task *task, struct session *s, bool has_won);

#endif
