/* cost_models.h: the trained cost models of a node (planner/cost/model.h), and their plan memory.
 *
 * A node has the shipped model, perhaps a local one that is in force in its place, the local one
 * before that, and a candidate that chooses no plan. They are the node's own, as its machine is.
 * The one in force is kept in the store, in the file `cost_model`, read when a model is first
 * needed. So is what the node has found out about its machine (calibration.h), in `cost_machine`.
 *
 * Invariants
 * 1. Any core may call. A model is counted, and immutable but for its memory, which the lock
 * guards.
 * 2. The file is written before the model in force changes, by one caller at a time.
 */
#ifndef CAIRN_SERVER_SQL_RUN_COST_MODELS_H
#define CAIRN_SERVER_SQL_RUN_COST_MODELS_H

#include "planner/cost/choice.h"
#include "server/sql/run/run.h"

enum model_place { MODEL_SHIPPED, MODEL_LOCAL, MODEL_FORMER, MODEL_CANDIDATE, MODEL_PLACES };

struct held_model {
    _Atomic uint32_t refs;
    struct cost_model model;
    struct plan_memory memory;
};
struct held_model *held_model_create(void);  /* empty, with one reference */
void held_model_unref(struct held_model *m); /* NULL is fine */

void cost_models_destroy(struct cost_models *models); /* NULL is fine */

/* A reference, or NULL. kept, pinned: how its disputes ended. */
struct held_model *cost_models_get(struct task *task, struct sql_node *node, enum model_place place,
                                   uint32_t *kept, uint32_t *pinned);
void cost_models_propose(struct sql_node *node, struct held_model *take_candidate);
int cost_models_promote(struct task *task, struct sql_node *node, struct held_model *candidate,
                        struct err *err) MUST_CHECK;
/* The former local model comes back, or the shipped one. */
int cost_models_roll_back(struct task *task, struct sql_node *node, const char *why,
                          struct err *err) MUST_CHECK;

struct plan_machine cost_models_machine(struct task *task, struct sql_node *node);
/* 55000 while a local model is in force. */
int cost_models_set_machine(struct task *task, struct sql_node *node,
                            const struct plan_machine *machine, struct err *err) MUST_CHECK;

/* ---- planning and running ---- */

struct session_judge {
    struct cost_judge judge;
    struct session *session;
    struct held_model *held; /* once the planner has asked */
    uint64_t stamp;
};
/* Around session_plan. close: `plan`, if any, is what came of it. */
void session_judge_open(struct task *task, struct session *s, struct session_judge *j,
                        struct planner_options *options);
void session_judge_close(struct session_judge *j, struct cached_plan *plan);
/* Was it judged by the models as they are now? */
bool cost_models_hold(const struct sql_node *node, const struct cached_plan *plan);
/* A plan with a dispute has run. It is marked as outgrown if the other one's turn has come. */
void cost_models_note(struct task *task, struct session *s, struct cached_plan *plan,
                      struct exec *x);

#endif
