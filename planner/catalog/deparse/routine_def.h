/* routine_def.h: routines and triggers by name and as SQL text: what regprocedure,
 * pg_get_functiondef, pg_get_triggerdef and their like answer, with today's names. */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_ROUTINE_DEF_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_ROUTINE_DEF_H

#include "planner/catalog/routine.h"

void routine_put_name(const struct catalog_view *view, const struct cat_object *routine,
                      bool qualify, struct buf *out);
/* "f(integer,text)" */
const char *routine_identity(const struct catalog_view *view, const struct cat_object *routine,
                             struct arena *arena);

bool routine_type_is_polymorphic(uint32_t type);
bool routine_is_polymorphic(const struct cat_function *function);
/* A call with the types that it was declared with. */
struct routine_call routine_call_declared(const struct cat_object *routine, struct arena *arena);

int routine_def_arguments(const struct catalog_view *view, const struct cat_function *function,
                          bool defaults, struct buf *out, struct err *err) MUST_CHECK;
void routine_def_result(const struct catalog_view *view, const struct cat_function *function,
                        struct buf *out);
/* RETURN ... or BEGIN ATOMIC ... END, of one that has cat_function.sql_body. */
void routine_def_sql_body(const struct cat_function *function, struct buf *out);
int routine_def(const struct catalog_view *view, const struct cat_object *routine, struct buf *out,
                struct err *err) MUST_CHECK;
int trigger_def(const struct catalog_view *view, const struct cat_object *trigger, bool qualify,
                struct buf *out, struct err *err) MUST_CHECK;

#endif
