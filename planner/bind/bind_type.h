/* bind_type.h: resolves type names that appear inside bound statements. The functions for type
 * names in DDL are in planner.h. */
#ifndef CAIRN_PLANNER_BIND_BIND_TYPE_H
#define CAIRN_PLANNER_BIND_BIND_TYPE_H

#include "planner/bind/binder.h"

/* Returns the type name to pass to bind_declared_type. In stored text, the unqualified name of a
 * built-in type always means the built-in type, regardless of the search path. */
const struct ast_type_name *bind_type_meant(const struct binder *b,
                                            const struct ast_type_name *name);

#endif
