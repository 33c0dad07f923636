/* cost_model.h: the statements TRAIN COST MODEL, PROMOTE COST MODEL, ROLLBACK COST MODEL and SHOW
 * COST MODELS. They require a superuser, and use the pipelines of the session's node. A promotion
 * or rollback applies to the whole cluster (cost-model.md). */
#ifndef CAIRN_SERVER_COMMAND_COST_MODEL_H
#define CAIRN_SERVER_COMMAND_COST_MODEL_H

#include "server/command/command.h"

/* Describes the statement's result columns. Leaves *shape unchanged for a statement that returns no
 * rows. */
void cost_model_shape(const struct ast_cost_model_stmt *stmt, struct arena *arena,
                      struct result_shape *shape);
int cost_model_run(struct task *task, struct utility_run *u, const struct ast_cost_model_stmt *stmt,
                   struct err *err) MUST_CHECK;

#endif
