/* parameterized_path.h: plans a relation a second time, with the join keys of one outer row as
 * parameters.
 *
 * This serves relations that a lookup join cannot read: partitioned tables, and subqueries whose
 * arms each read a few tables (UNION ALL, a view with GROUP BY, or a table behind its policies).
 * It also serves a join of a few tables that is an input of another join.
 * A join with a few outer rows can then use the relation's indexes instead of reading all of it.
 */
#ifndef CAIRN_PLANNER_OPT_PARAMETERIZED_PATH_H
#define CAIRN_PLANNER_OPT_PARAMETERIZED_PATH_H

#include "planner/opt/node/opt.h"

/* Returns the number of tables that `rel` reads, or 0 if it cannot have a parameterized plan. `rel`
 * must already have been planned once. */
uint32_t count_parameterized_tables(const struct planner *p, const struct rel *rel);
/* Plans `rel` again with the conditions `terms`, and leaves `rel` unchanged. Returns 0 or an error
 * code. */
int plan_parameterized(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                       struct pnode **out, struct err *err) MUST_CHECK;

/* Returns the number of tables that the join `tree` reads, or 0 if it cannot have a parameterized
 * plan. The join must already have been planned once. */
uint32_t count_parameterized_join(const struct planner *p, const struct join_node *tree);
/* Plans `tree` again with the conditions `terms`, and leaves its relations unchanged. The first
 * `n_own` are those of its ordinary plan. Any other that can fail for a row stays above the join,
 * which may remove that row. Returns 0 or an error code. */
int plan_parameterized_join(struct planner *p, struct join_node *tree, struct expr **terms,
                            uint32_t n_terms, uint32_t n_own, struct pnode **out,
                            struct err *err) MUST_CHECK;

#endif
