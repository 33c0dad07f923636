/* bind_inline.h: judges an expression by the bodies of the SQL functions that it calls. */
#ifndef CAIRN_PLANNER_BIND_BIND_INLINE_H
#define CAIRN_PLANNER_BIND_BIND_INLINE_H

#include "planner/bind/binder.h"

/* Returns whether `e` is immutable once the SQL functions that PostgreSQL would inline are replaced
 * by their bodies. The answer does not depend on whether inlining is enabled. */
bool bind_inline_is_immutable(struct binder *b, const struct expr *e);
/* Sets b->refusal if the function body `body` may name a schema on which the user lacks USAGE. The
 * function must then stay a call, because the session checks only the text that it plans. */
void bind_inline_check_schemas(struct binder *b, const struct ast_node *body);

#endif
