/* bind_merge_action.h: the function merge_action(). */
#ifndef CAIRN_PLANNER_BIND_BIND_MERGE_ACTION_H
#define CAIRN_PLANNER_BIND_BIND_MERGE_ACTION_H

#include "planner/bind/binder.h"

/* Binds a call of merge_action(), unless the name means a user's function. Fails with syntax_error
 * (42601) outside the RETURNING list of a MERGE. */
int bind_merge_action(struct binder *b, struct scope *s, const struct ast_func_call *call,
                      struct expr **out, struct err *err) MUST_CHECK;

#endif
