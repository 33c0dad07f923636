/* schema_helper.h: the helper functions of information_schema, such as _pg_truetypid. Each is an
 * SQL expression that takes the place of its call. Its domains are likewise replaced by their base
 * types. */
#ifndef CAIRN_PLANNER_BIND_SCHEMA_HELPER_H
#define CAIRN_PLANNER_BIND_SCHEMA_HELPER_H

#include "planner/bind/binder.h"

/* Sets *out to the expression that stands for `call`, or to NULL if it calls no helper. */
int schema_helper_expand(struct binder *b, const struct ast_func_call *call, struct ast_node **out,
                         struct err *err) MUST_CHECK;
/* Returns the base type if the name is that of a domain qualified with the schema, or else 0. */
uint32_t schema_helper_find_type(const struct ast_list *name);
/* Returns whether the name is that of a domain over a string. Such a domain has the collation
 * "C". */
bool schema_helper_has_collation(const struct ast_list *name);
/* Gives *cast the collation of `type`, if that is such a domain or an array of it. */
int schema_helper_collate(struct binder *b, const struct ast_type_name *type, struct expr **cast,
                          struct err *err) MUST_CHECK;

#endif
