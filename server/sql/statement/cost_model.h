/* cost_model.h: TRAIN, PROMOTE and ROLLBACK COST MODEL, SHOW COST MODELS: for superusers, about the
 * node that the session is on (cost-model.md). */
#ifndef CAIRN_SERVER_SQL_STATEMENT_COST_MODEL_H
#define CAIRN_SERVER_SQL_STATEMENT_COST_MODEL_H

#include "server/sql/statement/statement.h"

const char *cost_model_tag(const struct ast_cost_model_stmt *stmt);
/* Leaves the shape of a statement without rows as it is. */
void cost_model_shape(const struct ast_cost_model_stmt *stmt, struct arena *arena,
                      struct result_shape *shape);
int cost_model_run(struct task *task, struct utility_run *u, struct err *err) MUST_CHECK;

#endif
