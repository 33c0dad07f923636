/* subquery_sharing.h: makes a condition and its recheck use the same runs of their subqueries.
 *
 * The binder gives a recheck its own copy of the condition, because the original's subqueries may
 * become joins. A second run of a volatile or locking subquery would give another answer.
 *
 * - The volatile, uncorrelated rows below IN or EXISTS become a WITH query that both copies read.
 *   The original can then become a semi join, and look those rows up in an index.
 * - Any other subquery that is volatile or uncorrelated replaces its copy.
 */
#ifndef CAIRN_PLANNER_REWRITE_SUBQUERY_SHARING_H
#define CAIRN_PLANNER_REWRITE_SUBQUERY_SHARING_H

#include "planner/opt/node/opt.h"

/* Changes `q` in place. The subqueries of its condition must not have been rewritten yet. */
void share_subqueries(struct planner *p, struct query *q);

#endif
