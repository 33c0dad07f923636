/* routine_def.h: prints the names and SQL definitions of routines and triggers, using current
 * object names.
 *
 * regprocedure, pg_get_functiondef, pg_get_triggerdef and related functions are built on this.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_ROUTINE_DEF_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_ROUTINE_DEF_H

#include "planner/catalog/routine.h"

/* Appends the routine's name, with its schema if `qualify` is set or the search path would not find
 * it. */
void routine_put_name(const struct catalog_view *view, const struct cat_object *routine,
                      bool qualify, struct buf *out);
/* Returns the routine's name and input types as regprocedure prints them, such as
 * "f(integer,text)". */
const char *routine_identity(const struct catalog_view *view, const struct cat_object *routine,
                             struct arena *arena);

bool routine_type_is_polymorphic(uint32_t type);
bool routine_is_polymorphic(const struct cat_function *function);
/* Describes a call of the routine with its declared types. Polymorphic types are not resolved. */
struct routine_call routine_call_declared(const struct cat_object *routine, struct arena *arena);

/* Appends the parameter list without parentheses, including default values if `defaults` is set. */
int routine_def_arguments(const struct catalog_view *view, const struct cat_function *function,
                          bool defaults, struct buf *out, struct err *err) MUST_CHECK;
/* Appends the result type as it appears after RETURNS. */
void routine_def_result(const struct catalog_view *view, const struct cat_function *function,
                        struct buf *out);
/* Appends the body as RETURN ... or BEGIN ATOMIC ... END. The function must have
 * cat_function.sql_body set. */
int routine_def_sql_body(const struct catalog_view *view, const struct cat_object *routine,
                         struct buf *out, struct err *err) MUST_CHECK;
/* Appends the CREATE OR REPLACE statement of a function or procedure. Fails for an aggregate or
 * operator. */
int routine_def(const struct catalog_view *view, const struct cat_object *routine, struct buf *out,
                struct err *err) MUST_CHECK;
/* Appends the CREATE TRIGGER statement of a trigger. */
int trigger_def(const struct catalog_view *view, const struct cat_object *trigger, bool qualify,
                struct buf *out, struct err *err) MUST_CHECK;

#endif
