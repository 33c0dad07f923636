/* bind_value.h: expressions that have no operands and name no column. */
#ifndef CAIRN_PLANNER_BIND_BIND_VALUE_H
#define CAIRN_PLANNER_BIND_BIND_VALUE_H

#include "planner/bind/binder.h"

/* Binds a constant. A string or NULL has the type unknown until it is coerced. */
int bind_const(struct binder *b, const struct ast_a_const *c, struct expr **out,
               struct err *err) MUST_CHECK;
/* Binds $n. Fails with undefined_parameter (42P02) if the statement cannot have that parameter. */
int bind_param(struct binder *b, const struct ast_param_ref *p, struct expr **out,
               struct err *err) MUST_CHECK;
/* Binds a keyword such as CURRENT_DATE or SESSION_USER as the call that it stands for. */
int bind_value_function(struct binder *b, const struct ast_sql_value_function *f, struct expr **out,
                        struct err *err) MUST_CHECK;

#endif
