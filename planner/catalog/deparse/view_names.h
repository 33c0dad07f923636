/* view_names.h: a view's query with the names its columns have today.
 *
 * The stored query says what columns there are, the view's object what they are called: by CREATE
 * VIEW v (a, b) or ALTER VIEW ... RENAME COLUMN. SQL that makes the view anew must say both.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_VIEW_NAMES_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_VIEW_NAMES_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"

/* query: without marks (bound_sql.c), to be changed. Returns it, or another around it. */
struct ast_node *view_name_columns(struct arena *arena, struct ast_node *query,
                                   const struct cat_object *view);

#endif
