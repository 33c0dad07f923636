/* decorrelation.h: turns a correlated aggregate in WHERE into a join.
 *
 *     WHERE o.x < (SELECT 2 * avg(i.x) FROM i WHERE i.k = o.k)
 *     JOIN (SELECT k, avg(x) FROM i GROUP BY k) g ON g.k = o.k AND o.x < 2 * g.avg
 *
 * The inner table is then read once, and the key filter of a hash join restricts it to the keys
 * that the outer rows have. The rewrite requires that the condition rejects an outer row without
 * inner rows, and that nothing in the subquery, the condition or the query's joins can fail
 * (speculation.h). It must also be estimated to cost less than a run for each outer row. Other
 * subqueries are left to subquery_cache.h.
 */
#ifndef CAIRN_PLANNER_REWRITE_DECORRELATION_H
#define CAIRN_PLANNER_REWRITE_DECORRELATION_H

#include "planner/opt/node/opt.h"

/* A possible rewrite, which the optimizer judges through planner.judge_decorrelation. */
struct decorrelation_offer {
    const struct expr *subquery;
    struct expr *condition; /* The WHERE or ON that contains the subquery. */
    struct expr **local;    /* The subquery's conditions that do not read the outer row. */
    uint32_t n_local;
    bool has_index; /* An index finds the rows of one key. */
};

/* Rewrites the conditions of `q` after its subqueries. A subquery in FROM that will be pulled up is
 * left to the call for its parent. Returns 0 or an error code. */
int decorrelate_aggregates(struct planner *p, struct query *q, struct err *err) MUST_CHECK;

#endif
