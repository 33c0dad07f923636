/* bound_sql.h: bound text (catalog.h) back to SQL with today's names: what pg_get_expr and
 * pg_get_viewdef build on. The text is parsed, and its marks are replaced by names.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_BOUND_SQL_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_BOUND_SQL_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"

/* Constants that name a relation: a cast to regclass, the argument of nextval and its like. */
bool bound_is_regclass(const struct ast_type_name *type);
bool bound_is_sequence_call(const struct ast_list *name);
/* Types whose constants mean something else under another TimeZone, DateStyle, search_path. */
bool bound_is_setting_type(uint32_t type);
struct ast_type_name *bound_type_name(struct arena *arena, uint32_t type);
/* table: whose columns, or the view whose query it is; 0 = none. */
int bound_view_to_sql(const struct catalog_view *view, const struct cat_object *obj, bool pretty,
                      struct arena *arena, const char **sql,
                      struct err *err) MUST_CHECK; /* on several lines */
int bound_to_sql(const struct catalog_view *view, const char *bound, uint32_t table_oid,
                 bool is_query, struct arena *arena, const char **sql, struct err *err) MUST_CHECK;

#endif
