/* slots.h: writes the recheck of an operator that locks rows, as a list of struct
 * plan_recheck. `rows` is the operator's child, and *out is 0 if there is no step. */
#ifndef CAIRN_PLANNER_OPT_EMIT_SLOTS_H
#define CAIRN_PLANNER_OPT_EMIT_SLOTS_H

#include "planner/rewrite/recheck.h"

/* Writes a recheck that only tests `terms`. */
MUST_CHECK int emit_recheck_terms(struct planner *p, const struct pnode *rows,
                                  struct expr *const *terms, uint32_t count, plan_off *out,
                                  struct err *err);
/* Writes the steps of `recheck`. Further steps renew the expressions that `rows` has computed, such
 * as sort keys and join keys. */
MUST_CHECK int emit_recheck(struct planner *p, const struct pnode *rows,
                            const struct recheck *recheck, plan_off *out, struct err *err);

/* Makes the operator `op` the owner (plan_subplan.h) of the subplans from `first_subplan` on that
 * still need one. */
void emit_subplan_owner(struct planner *p, uint32_t first_subplan, plan_off op);

struct grouped_plan;
/* Adds `plan` (subquery_group.h) to the statement's subplans, and sets *many to its number plus 1.
 * Does nothing if `plan` is NULL. Returns 0 or an error code. */
int emit_grouped(struct planner *p, const struct grouped_plan *plan, uint32_t *many,
                 struct err *err) MUST_CHECK;

#endif
