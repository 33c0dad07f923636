/* constant_propagation.h: derives s.y = 5 from a.x = 5 and a.x = s.y.
 *
 * The derived condition is added only if s is a subquery or a partitioned table, because a lookup
 * join cannot read those by key. The subquery can then read a single group, and the partitioned
 * table a single partition.
 */
#ifndef CAIRN_PLANNER_REWRITE_CONSTANT_PROPAGATION_H
#define CAIRN_PLANNER_REWRITE_CONSTANT_PROPAGATION_H

#include "planner/opt/node/opt.h"

/* Adds the derived conditions to the WHERE and ON clauses of `q`. Call it after outer joins have
 * been reduced to inner joins. */
void propagate_constants(struct planner *p, struct query *q);
/* Derives conditions more thoroughly, if the statement has a table with partitions in several
 * tablespaces. It follows chains of equalities, and uses ON clauses, lists, stable functions and
 * uncorrelated subqueries. Call it after conditions have been pushed into `q`. Nodes of q->from
 * are copied before they change, because other copies of the query share them. */
void propagate_partition_keys(struct planner *p, struct query *q);

#endif
