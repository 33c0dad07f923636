/* bound_sql.h: converts stored expressions and queries ("bound text", see catalog.h) back to SQL
 * with current names.
 *
 * The stored text is parsed, and its OID and column number markers are replaced by names.
 * pg_get_expr and pg_get_viewdef are built on this.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_BOUND_SQL_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_BOUND_SQL_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"

/* Returns true if the type name is regclass, so that a constant cast to it names a relation. */
bool bound_is_regclass(const struct ast_type_name *type);
/* Returns true if the function is nextval, currval or setval, whose first argument names a
 * relation. */
bool bound_is_sequence_call(const struct ast_list *name);
/* Returns true if the meaning of a literal of this type depends on settings such as TimeZone,
 * DateStyle or search_path. */
bool bound_is_setting_type(uint32_t type);
/* Builds the type name node with which stored text refers to `type`. */
struct ast_type_name *bound_type_name(struct arena *arena, uint32_t type);
/* Converts the stored query of the view `obj` to SQL, formatted on several lines. */
int bound_view_to_sql(const struct catalog_view *view, const struct cat_object *obj, bool pretty,
                      struct arena *arena, const char **sql, struct err *err) MUST_CHECK;
/* Converts a stored expression, or a stored query if `is_query` is set, to SQL on one line.
 * `table_oid` is the table whose columns the text refers to, or the view that the query defines, or
 * 0 if there is neither. */
int bound_to_sql(const struct catalog_view *view, const char *bound, uint32_t table_oid,
                 bool is_query, struct arena *arena, const char **sql, struct err *err) MUST_CHECK;

#endif
