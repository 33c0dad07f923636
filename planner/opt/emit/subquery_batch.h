/* subquery_batch.h: a second plan for a subquery that wants one row of an index for each outer row,
 * which answers a batch of them at once (PLAN_SUB_MANY):
 *
 *     ... WHERE a = $outer ORDER BY b DESC LIMIT 1      the latest row
 *     max(b) ... WHERE a = $outer AND b <= $outer       or its value
 *     EXISTS (... WHERE a = $outer), WHERE key = $outer
 *
 * It takes the first entry of each outer row's span and looks its row up. Where that fails the rest
 * of WHERE, the answer is left open and the plan for one row goes on searching.
 *
 * Where spans are short they may be read whole: for a LATERAL subquery's first few rows, of which
 * each is asked for by a copy of the outer row, for an order by what the entries hold, and to go on
 * to further entries for all open answers together.
 */
#ifndef CAIRN_PLANNER_OPT_EMIT_SUBQUERY_BATCH_H
#define CAIRN_PLANNER_OPT_EMIT_SUBQUERY_BATCH_H

#include "planner/opt/node/opt.h"

/* *many: 1 + the subplan's number; 0: the query is none such, or too few rows ask it.
 * *repeats: plan_apply's; NULL: the caller cannot repeat. */
int emit_many(struct planner *p, const struct query *q, bool is_exists, double asked,
              uint32_t *many, uint32_t *repeats, struct err *err) MUST_CHECK;
/* The query of an APPLY that is a LATERAL subquery and nothing else; else NULL. */
const struct query *lateral_query(const struct planner *p, const struct pnode *apply);

#endif
