/* ddl_routine.h: the commands that create and alter functions, procedures, aggregates and
 * operators. */
#ifndef CAIRN_SERVER_SCHEMA_ROUTINE_DDL_ROUTINE_H
#define CAIRN_SERVER_SCHEMA_ROUTINE_DDL_ROUTINE_H

#include "planner/catalog/deparse/routine_def.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/table/ddl_trigger.h"

/* Applies the options that CREATE FUNCTION and ALTER FUNCTION share to `routine`, which is being
 * built. The caller handles AS and LANGUAGE. */
int ddl_function_options(struct ddl *d, const struct ast_list *options, struct cat_object *routine,
                         struct err *err) MUST_CHECK;
/* Pins the current search path on a SECURITY DEFINER routine with a RETURN or BEGIN ATOMIC body,
 * unless it sets its own. PostgreSQL binds such a body at creation, so authors do not specify a
 * search path. Cairn stores the body as text, and without a fixed path a caller could choose which
 * functions it calls. */
void ddl_function_keep_path(struct ddl *d, struct cat_object *routine);
/* Sets d->redefined_oid if `new` may return other values to an index than `old` did. */
void ddl_function_note_change(struct ddl *d, const struct cat_object *old,
                              const struct cat_object *new);

/* Sets *out to the parameter list of a CREATE AGGREGATE or CREATE OPERATOR, including argument
 * types that are given as attributes. */
int ddl_aggregate_operator_params(struct ddl *d, const struct ast_create_function_stmt *stmt,
                                  struct ast_list **out, struct err *err) MUST_CHECK;
/* Applies the remaining attributes of a CREATE AGGREGATE or CREATE OPERATOR to `obj`, whose
 * parameters must already be set. */
int ddl_aggregate_operator_body(struct ddl *d, const struct ast_create_function_stmt *stmt,
                                struct cat_object *obj, struct err *err) MUST_CHECK;
/* Runs ALTER OPERATOR ... SET. Fails for an attribute that it would not record. */
int ddl_operator_alter(struct ddl *d, const struct cat_object *oper,
                       const struct ast_list *attributes, struct err *err) MUST_CHECK;
/* Records the COMMUTATOR, NEGATOR, HASHES and MERGES among `attributes` in the operator `oid`,
 * which is stored and locked. They have no effect. */
int ddl_operator_set_hints(struct ddl *d, uint32_t oid, const struct ast_list *attributes,
                           struct err *err) MUST_CHECK;

#endif
