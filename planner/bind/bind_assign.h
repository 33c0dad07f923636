/* bind_assign.h: binds assignments to part of a value, such as a[i], a[i:j], r.field, j['key'] and
 * chains of these.
 *
 * The result is an expression for the whole value after the assignment. It has the base type. If
 * the column is of a domain, the caller converts the value to the domain after the last assignment,
 * so that the domain's constraints are checked only once.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_ASSIGN_H
#define CAIRN_PLANNER_BIND_BIND_ASSIGN_H

#include "planner/bind/coerce_user.h"

/* Finds the name and declared type of the part that `steps` selects and stores them in *part.
 * `whole` gives the name and declared type of the assignment target. `steps` is a list of string
 * nodes (fields) and a_indices nodes (subscripts). */
int bind_part_type(struct binder *b, const struct cat_column *whole, const struct ast_list *steps,
                   struct cat_column *part, struct err *err) MUST_CHECK;
/* Builds an expression that equals `old` with the part selected by `steps` replaced by `value`.
 * Subscripts are bound in scope `s`. */
int bind_assign_part(struct binder *b, struct scope *s, const struct cat_column *whole,
                     const struct ast_list *steps, struct expr *old, struct expr *value,
                     struct expr **out, struct err *err) MUST_CHECK;

#endif
