/* system_user.h: SYSTEM_USER is not reserved, so it is a call only where nothing has that name. */
#ifndef CAIRN_PLANNER_BIND_SYSTEM_USER_H
#define CAIRN_PLANNER_BIND_SYSTEM_USER_H

#include "planner/bind/binder.h"

bool bind_is_system_user(const struct ast_column_ref *ref);
/* Returns true for the keyword in a dump, which no column may capture. A dump defines its objects
 * with an empty search path, and writes only the keyword in capitals. */
bool bind_is_dumped_system_user(const struct binder *b, const struct ast_column_ref *ref);
/* Returns the call that the name stands for. A definition stores the call instead of the name. */
const struct ast_node *bind_system_user_call(struct binder *b, const struct ast_column_ref *ref);

#endif
