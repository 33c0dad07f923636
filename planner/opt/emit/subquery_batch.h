/* subquery_batch.h: batched evaluation of a correlated subquery that needs one index entry for each
 * outer row. The subquery gets a second plan (PLAN_SUB_MANY) that handles a whole batch of outer
 * rows at once. It applies to these forms:
 *
 *     ... WHERE a = $outer ORDER BY b DESC LIMIT 1      the latest row
 *     max(b) ... WHERE a = $outer AND b <= $outer       the latest value
 *     EXISTS (... WHERE a = $outer), WHERE key = $outer
 *
 * The batched plan takes the first entry of each outer row's index range (span) and looks up its
 * table row. If that row fails the rest of WHERE, the result stays undecided, and the ordinary
 * per-row plan continues the search.
 *
 * Short spans may be read in full. This is done in three cases:
 * - A LATERAL subquery needs its first few rows. A copy of the outer row requests each of them.
 * - The subquery is ordered by columns that the entries contain, but not in index order.
 * - The search continues to further entries for all undecided outer rows together.
 */
#ifndef CAIRN_PLANNER_OPT_EMIT_SUBQUERY_BATCH_H
#define CAIRN_PLANNER_OPT_EMIT_SUBQUERY_BATCH_H

#include "planner/opt/node/opt.h"

/* Emits the batched plan for `q` and sets *many to its subplan number plus 1. Sets *many to 0 if
 * `q` does not qualify or the number of outer rows, `asked`, is too small. *repeats receives the
 * value for plan_apply.repeats. Pass NULL for `repeats` if the caller cannot repeat outer rows.
 * Returns 0 or an error code. */
int emit_subquery_batch(struct planner *p, const struct query *q, bool is_exists, double asked,
                        uint32_t *many, uint32_t *repeats, struct err *err) MUST_CHECK;
/* If `n` is an APPLY whose inner side filters the result of a subquery with a LIMIT, returns a copy
 * that tests these conditions itself, so that the subquery can be batched. Otherwise returns
 * `n`. */
struct pnode *lift_lateral_filter(struct planner *p, struct pnode *n);
/* Returns the LATERAL subquery that is the whole inner side of the APPLY node `apply`, or NULL if
 * the inner side is anything else. */
const struct query *lateral_query(const struct planner *p, const struct pnode *apply);

#endif
