/* ddl_routine.h: commands about functions and procedures (ddl_function.c, ddl_function_option.c)
 * and about triggers (ddl_trigger.c). */
#ifndef CAIRN_SERVER_SQL_DDL_ROUTINE_DDL_ROUTINE_H
#define CAIRN_SERVER_SQL_DDL_ROUTINE_DDL_ROUTINE_H

#include "planner/catalog/deparse/routine_def.h"
#include "server/sql/ddl/common/ddl_class.h"
#include "server/sql/ddl/table/ddl_trigger.h"

static inline bool ddl_routine_handles(const struct ast_node *stmt)
{
    return ast_is(create_function_stmt, stmt) || ast_is(alter_function_stmt, stmt) ||
           ast_is(create_trigger_stmt, stmt);
}

int ddl_routine_run(struct ddl *d, const struct ast_node *stmt, struct err *err) MUST_CHECK;

int ddl_alter_function(struct ddl *d, const struct ast_alter_function_stmt *stmt,
                       struct err *err) MUST_CHECK;
/* What CREATE and ALTER both may say, into the routine that is being built. AS and LANGUAGE are
 * left to the caller. */
int ddl_function_options(struct ddl *d, const struct ast_list *options, struct cat_object *routine,
                         struct err *err) MUST_CHECK;
/* PostgreSQL binds a RETURN or BEGIN ATOMIC body at once, so its author names no search path. Here
 * it is text: one that runs as its owner gets today's path, lest a caller choose what it calls. */
void ddl_function_keep_path(struct ddl *d, struct cat_object *routine);

/* Of an aggregate or operator (ddl_aggregate_operator.c): its parameters, and when those are read
 * the rest. */
int ddl_defined_params(struct ddl *d, const struct ast_create_function_stmt *stmt,
                       struct ast_list **out, struct err *err) MUST_CHECK;
int ddl_defined_body(struct ddl *d, const struct ast_create_function_stmt *stmt,
                     struct cat_object *obj, struct err *err) MUST_CHECK;
const char *ddl_function_tag(const struct ast_create_function_stmt *stmt);

#endif
