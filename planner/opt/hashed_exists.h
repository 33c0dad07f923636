/* hashed_exists.h: evaluates a correlated EXISTS for many outer rows by building a hash set of its
 * keys once. */
#ifndef CAIRN_PLANNER_OPT_HASHED_EXISTS_H
#define CAIRN_PLANNER_OPT_HASHED_EXISTS_H

#include "planner/opt/node/opt.h"

/* Returns whether it may pay to evaluate `q` once for all outer rows. The estimated number of outer
 * rows, `asked`, must be large enough, and `q` must consist only of tables and conditions. */
bool subquery_may_run_once(const struct planner *p, const struct query *q, double asked);
/* Returns the cost in microseconds of running the subquery plan `each` for one outer row. */
double subquery_cost_per_row(const struct pnode *each);

/* Converts an EXISTS into an IN subquery that returns the set of its correlation keys, and sets
 * *tests to the outer expressions to look up in that set. Returns NULL if that is impossible, or if
 * it is cheaper to run the subquery for each outer row. `asked` is the estimated number of outer
 * rows. */
struct sub_link *exists_as_set(struct planner *p, const struct sub_link *link, double asked,
                               struct expr ***tests);
/* Returns the value of the EXISTS in terms of `in`, the IN test on its key set. The result is
 * false, not NULL, if a key is NULL. */
struct expr *exists_answer(struct planner *p, struct expr *in);
/* Returns whether the EXISTS has conditions that its key set does not cover. It must then still be
 * evaluated for the outer rows whose keys are in the set. */
bool exists_needs_recheck(struct planner *p, const struct sub_link *link);

#endif
