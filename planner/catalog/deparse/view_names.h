/* view_names.h: gives the output columns of a view's query their current names.
 *
 * The stored query determines which columns exist. Their names are in the view's catalog object,
 * and may have been set by CREATE VIEW v (a, b) or ALTER VIEW ... RENAME COLUMN. SQL that
 * re-creates the view must reflect both.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_VIEW_NAMES_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_VIEW_NAMES_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"

/* Renames the output columns of `query` in place and returns it, or returns a new query that wraps
 * it. The markers in `query` must already have been replaced by names (bound_sql.c). */
struct ast_node *view_name_columns(struct arena *arena, struct ast_node *query,
                                   const struct cat_object *view);

#endif
