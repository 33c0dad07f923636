/* bind_assign.h: assigning to a part of a value: a[i], a[i:j], r.field, j['key'] and their chains.
 *
 * The result is an expression for the whole value afterwards. It is of the base type: who has made
 * all its assignments converts it to the domain, if there is one, and so has it checked once.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_ASSIGN_H
#define CAIRN_PLANNER_BIND_BIND_ASSIGN_H

#include "planner/bind/coerce_user.h"

/* `whole` tells the name and the declared type of what is assigned to. *part becomes the same for
 * the part that `steps` (strings and a_indices) name. */
int bind_part_type(struct binder *b, const struct cat_column *whole, const struct ast_list *steps,
                   struct cat_column *part, struct err *err) MUST_CHECK;
/* `old` with `value` in that part. Subscripts are bound in `s`. */
int bind_assign_part(struct binder *b, struct scope *s, const struct cat_column *whole,
                     const struct ast_list *steps, struct expr *old, struct expr *value,
                     struct expr **out, struct err *err) MUST_CHECK;

#endif
