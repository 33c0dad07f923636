/* explain_advice.h: the options ADVISE and ASSUME of EXPLAIN.
 *
 * Programs parse the lines that these options add, so their formats must not change. ADVISE
 * suggests the indexes that would make the statement cheaper, best first:
 *
 *     Advice: 12.345 ms -> 0.067 ms with CREATE INDEX ON schema.table (a, b)
 *
 * ADVISE CANDIDATES lists all indexes that might help, without pricing them, and what the statement
 * writes. The indexes of one set help only together. planner/opt/node/advice.h has the fields.
 *
 *     Advice: candidate set=1 table=16384 lead=123 keys=2 entries=1 CREATE INDEX ON ...
 *     Advice: writes table=16384 entries=200
 *
 * With ADVISE CANDIDATES or ASSUME, the last line gives the time of the plan and its subqueries:
 *
 *     Predicted Time: 0.067 ms
 */
#ifndef CAIRN_SERVER_COMMAND_EXPLAIN_ADVICE_H
#define CAIRN_SERVER_COMMAND_EXPLAIN_ADVICE_H

#include "planner/opt/index_advisor.h"
#include "server/session/session.h"

/* Adds the indexes of `sql`, a list of CREATE INDEX statements, to advice->assumed. */
int explain_advice_assume(struct task *task, struct session *s, const char *sql,
                          const struct planner_options *options, struct arena *arena,
                          struct advice *advice, struct err *err) MUST_CHECK;
/* Appends the lines of ADVISE to the plan in `out`. */
int explain_advice(struct task *task, struct session *s, const struct ast_node *query,
                   const struct planner_options *options, struct buf *out,
                   struct err *err) MUST_CHECK;
/* Appends the lines of ADVISE CANDIDATES and ASSUME to the plan in `out`. */
void explain_advice_put_results(const struct advice *advice, struct buf *out);

#endif
