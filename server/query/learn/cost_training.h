/* cost_training.h: fits the cost constants to the pipelines that this node has recorded. */
#ifndef CAIRN_SERVER_QUERY_LEARN_COST_TRAINING_H
#define CAIRN_SERVER_QUERY_LEARN_COST_TRAINING_H

#include "planner/learn/learned_store.h"
#include "server/session/session.h"

/* Replaces the scales in `store` if a new fit is clearly better (planner/learn/cost_fit.h). It does
 * nothing if threads have no CPU clock, as in the simulator. */
void cost_training_run(struct task *task, struct sql_node *node, struct learned_store *store);

#endif
