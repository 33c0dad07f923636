/* row_mask.h: keeps the conditions of a write from reading the hidden rows of its target.
 *
 * To mask a value is to wrap it in CASE WHEN visible THEN ... END, so that it is not computed for a
 * row that a policy or a view hides (leakproof.h). A join key is masked on the target's side only,
 * so that the join can still use it:
 *
 *     ON f(t.a) = s.a AND p    becomes    CASE WHEN visible THEN f(t.a) END = s.a
 *                                         AND CASE WHEN visible THEN p END
 */
#ifndef CAIRN_PLANNER_BIND_ROW_MASK_H
#define CAIRN_PLANNER_BIND_ROW_MASK_H

#include "planner/bind/binder.h"

/* Masks *value with a newly bound copy of the filter, or leaves it if no row is hidden. */
typedef int row_mask_fn(void *ctx, struct expr **value, struct err *err);

/* Returns true if `e` is leakproof even after the planner has replaced the target's virtual columns
 * and the columns of its views by their expressions. */
bool row_mask_is_leakproof(const struct rel *target, const struct expr *e);
/* Returns true if `term` reads both the target and another relation. */
bool row_mask_is_join_term(const struct rel *target, const struct expr *term);
/* Returns the position of the target's operand if `term` is an equality between the target and
 * other relations. Otherwise it returns -1. */
int row_mask_find_key(const struct rel *target, const struct expr *term);
/* Returns CASE WHEN `visible` THEN `value` END. */
struct expr *row_mask_value(struct binder *b, struct expr *visible, struct expr *value);
/* Rewrites the join condition of a MERGE with NOT MATCHED BY SOURCE so that no hidden row matches.
 * That join keeps all rows of the target, so no filter in *on would reach the scan. The function
 * fails only if `mask` does. */
int row_mask_join(struct binder *b, const struct rel *target, row_mask_fn *mask, void *ctx,
                  struct expr **on, struct err *err) MUST_CHECK;

#endif
