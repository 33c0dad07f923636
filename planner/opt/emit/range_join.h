/* range_join.h: writes the bounds by which a nested loop searches its right side. */
#ifndef CAIRN_PLANNER_OPT_EMIT_RANGE_JOIN_H
#define CAIRN_PLANNER_OPT_EMIT_RANGE_JOIN_H

#include "planner/opt/node/range_terms.h"

/* Fills in out->bounds if the node is a range join. */
MUST_CHECK int range_join_emit(struct planner *p, const struct pnode *join,
                               struct plan_nested_join *out, struct err *err);

#endif
