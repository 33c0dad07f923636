/* key_hints.h: lets comparisons that are not leakproof bound the index scan of a table with row
 * security.
 *
 * A condition such as `owner = current_member()` cannot move below a policy that has a subquery,
 * because its failure would reveal that a hidden row exists (bind/leakproof.h). It stays above the
 * policy, and a copy becomes a *key hint*. A hint may supply the bounds of an index scan, but it is
 * never evaluated for a row. The scan computes its bounds before it reads anything, and reads the
 * whole index if they fail.
 */
#ifndef CAIRN_PLANNER_OPT_KEY_HINTS_H
#define CAIRN_PLANNER_OPT_KEY_HINTS_H

#include "planner/opt/node/access_term.h"

/* Returns the table behind the subquery `rel` with its hints as terms, or NULL if there are none.
 * The caller must evaluate all of `terms` on the rows of `rel`. */
const struct search *key_hints_find(struct planner *p, const struct rel *rel,
                                    struct expr *const *terms, uint32_t n_terms);
/* Returns the hints for the table that an UPDATE or DELETE writes, or NULL if there are none.
 * `terms` are the conditions of the statement's WHERE clause. */
const struct search *key_hints_for_write(struct planner *p, struct rel *target,
                                         struct expr *const *terms, uint32_t n_terms);

#endif
