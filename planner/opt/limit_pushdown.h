/* limit_pushdown.h: what a LIMIT spares the parts of its query that stand below the sort.
 *
 *     ORDER BY a, b LIMIT n, an index on a      the first n rows by a, and those equal to the last
 *     GROUP BY a, DISTINCT a ORDER BY a         the rows of the first n values of a
 *     the same with HAVING                      rows in that order, until n groups have passed
 *     a window that goes by the same order      the first n rows, and their peers or partition
 *     a subquery WHERE its row_number() <= n    the same
 *     t LEFT JOIN ... ORDER BY t.a              the first n rows of t: each gives one at least
 *     a subquery, UNION ALL                     the first n of each
 *
 * The query's own sort and LIMIT stay where they are, and get few rows.
 */
#ifndef CAIRN_PLANNER_OPT_LIMIT_PUSHDOWN_H
#define CAIRN_PLANNER_OPT_LIMIT_PUSHDOWN_H

#include "planner/opt/node/opt.h"

/* plan_from for q, whose ORDER BY is `order`: at least the rows that its result is made of. */
int plan_rows_needed(struct planner *p, struct query *q, struct expr **terms, uint32_t n_terms,
                     const struct expr_order *order, struct pnode **out,
                     struct err *err) MUST_CHECK;
/* By so many of ORDER BY's keys `rows` are sorted, and q's groups should leave as soon as they are
 * complete; 0: all are made first. */
uint32_t count_streaming_keys(struct planner *p, const struct query *q, const struct pnode *rows);
/* Of such groups that have passed HAVING, those that the rest of ORDER BY chooses from. */
struct pnode *limit_groups(struct planner *p, struct query *q, struct pnode *groups,
                           uint32_t n_keys);
/* Of a set operation, before its arms are planned. */
void limit_arms(struct planner *p, struct query *q, const struct expr_order *order);

#endif
