/* join_parameterized.h: nested loop joins that scan an index range for each outer row. */
#ifndef CAIRN_PLANNER_OPT_JOIN_PARAMETERIZED_H
#define CAIRN_PLANNER_OPT_JOIN_PARAMETERIZED_H

#include "planner/opt/join_int.h"

/* Builds a nested loop join whose inner side is planned with the values of the left row as
 * parameters. Returns NULL if that is impossible or not worthwhile. */
struct pnode *range_join(struct planner *p, const struct unit *l, const struct unit *r,
                         const struct join_request *ask, double rows);
/* Returns whether the join is a semi-join or anti-join of a few left rows with a table, on a single
 * inequality between columns. A scan for each left row is then cheap, because it stops at the first
 * match and skips blocks that cannot contain one. */
bool wants_first_match(const struct unit *l, const struct unit *r, const struct join_request *ask);
/* Returns whether a join condition gives the ctid of `rel`, which may be NULL. */
bool joins_by_ctid(const struct planner *p, const struct rel *rel, const struct join_request *ask);
bool joins_by_boxes(const struct join_request *ask);
/* Returns an upper bound on the rows of `n` that holds however selective its conditions are, or
 * HUGE_VAL if there is none. */
double count_at_most(struct planner *p, const struct pnode *n);

#endif
