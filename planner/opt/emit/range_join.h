/* range_join.h: writes the bounds by which a join or a subquery cache searches its rows. */
#ifndef CAIRN_PLANNER_OPT_EMIT_RANGE_JOIN_H
#define CAIRN_PLANNER_OPT_EMIT_RANGE_JOIN_H

#include "planner/opt/node/range_terms.h"

/* Fills in the zeroed *out if the node has such bounds. */
MUST_CHECK int range_join_emit(struct planner *p, const struct pnode *join,
                               struct plan_join_range *out, struct err *err);

#endif
