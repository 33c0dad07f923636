/* emit_join.h: writes the parts of a condition that a join or a subquery cache computes apart. */
#ifndef CAIRN_PLANNER_OPT_EMIT_EMIT_JOIN_H
#define CAIRN_PLANNER_OPT_EMIT_EMIT_JOIN_H

#include "planner/opt/node/opt.h"

/* Fills in the zeroed *out if the node can search its rows by bounds (range_terms.h). */
MUST_CHECK int emit_join_range(struct planner *p, const struct pnode *join,
                               struct plan_join_range *out, struct err *err);
/* Fills in the zeroed *out if the join has operands that are worth keeping (join_operands.h). */
MUST_CHECK int emit_join_operands(struct planner *p, const struct pnode *join,
                                  struct plan_join_operands *out, struct err *err);

#endif
