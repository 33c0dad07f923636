/* coerce_parent.h: converts the row of a table to the row type of one of its ancestors, or to the
 * composite type of a typed table. The conversion is implicit, and matches fields by name. */
#ifndef CAIRN_PLANNER_BIND_COERCE_PARENT_H
#define CAIRN_PLANNER_BIND_COERCE_PARENT_H

#include "planner/bind/coerce_user.h"

bool coerce_parent_applies(const struct binder *b, uint32_t from, uint32_t to);
/* Returns `row` as a value of `type`, for which coerce_parent_applies must hold. */
struct expr *coerce_parent_row(struct binder *b, struct expr *row, uint32_t type);

#endif
