/* bind_type.h: type names within what a binder binds; planner.h has those of DDL. */
#ifndef CAIRN_PLANNER_BIND_BIND_TYPE_H
#define CAIRN_PLANNER_BIND_BIND_TYPE_H

#include "planner/bind/binder.h"

/* For bind_declared_type. In bound text a built-in type's bare name is that type on every path. */
const struct ast_type_name *bind_type_meant(const struct binder *b,
                                            const struct ast_type_name *name);

#endif
