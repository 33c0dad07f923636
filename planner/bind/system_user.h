/* system_user.h: SYSTEM_USER is not reserved, so it is a call only where nothing has that name. */
#ifndef CAIRN_PLANNER_BIND_SYSTEM_USER_H
#define CAIRN_PLANNER_BIND_SYSTEM_USER_H

#include "planner/bind/binder.h"

bool bind_is_system_user(const struct ast_column_ref *ref);
/* Binds the call after the lookup of the name has failed. A definition stores the call. */
int bind_system_user(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
                     struct expr **out, struct err *err) MUST_CHECK;

#endif
