/* explain_advice.h: the lines that EXPLAIN (ADVISE) adds. Each suggests an index that would make
 * the statement cheaper, best first. Programs parse these lines, so their format must not change:
 *
 *     Advice: 12.345 ms -> 0.067 ms with CREATE INDEX ON schema.table (a, b)
 */
#ifndef CAIRN_SERVER_SQL_COMMAND_EXPLAIN_ADVICE_H
#define CAIRN_SERVER_SQL_COMMAND_EXPLAIN_ADVICE_H

#include "server/sql/session/session.h"

int explain_advice(struct task *task, struct session *s, const struct ast_node *query,
                   const struct planner_options *options, struct buf *out,
                   struct err *err) MUST_CHECK;
/* Fills in the best index for a statement, whose parameters stay unknown. Nothing is executed. */
int explain_advice_answer(struct task *task, struct session *s, struct index_question *question,
                          struct err *err) MUST_CHECK;

#endif
