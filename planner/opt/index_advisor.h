/* index_advisor.h: plans with indexes that do not exist, and proposes indexes for a statement.
 *
 * If planner_options.advice is set (node/advice.h), the planner acts as if its assumed indexes
 * existed. It can also list candidates, which are indexes on the values by which the statement
 * filters, joins or sorts rows. A candidate is only a guess. The caller finds out whether it helps
 * by planning again with that index assumed.
 */
#ifndef CAIRN_PLANNER_OPT_INDEX_ADVISOR_H
#define CAIRN_PLANNER_OPT_INDEX_ADVISOR_H

#include "planner/bind/planner_options.h"
#include "planner/opt/node/advice.h"

/* Adds the index of a CREATE INDEX statement to the list *assumed. Fails if the statement is
 * invalid, and with feature_not_supported (0A000) if such an index cannot be assumed. */
int advice_add_assumed(const struct planner_options *options, const struct ast_node *statement,
                       struct arena *arena, const struct assumed_index **assumed,
                       struct err *err) MUST_CHECK;

/* ---- internal to the planner ---- */

struct query;
/* Adds the assumed indexes to the statement's tables, before the plan search. */
int advice_assume(struct planner *p, struct err *err) MUST_CHECK;
/* Returns a partition or child of `parent`, with the assumed indexes that it would have. */
const struct cat_object *advice_assume_partition(struct planner *p, const struct cat_object *parent,
                                                 const struct cat_object *partition);
/* Fills in the results of the advice. `root` is the plan of `q`, which was emitted as `plan`. */
void advice_collect(struct planner *p, const struct query *q, const struct pnode *root,
                    const struct plan *plan);
/* Sets advice.candidates (index_candidates.c). */
void advice_list_candidates(struct planner *p, const struct pnode *root);

#endif
