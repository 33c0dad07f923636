/* bare_columns.h: omits the table's name from columns where PostgreSQL 16 and later omit it. */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_BARE_COLUMNS_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_BARE_COLUMNS_H

#include "parser/ast.h"

/* Changes the outermost query of a view if it has a single FROM item. Subqueries keep their
 * qualifiers, and so do sort keys that would otherwise mean an output column. */
void bare_columns_apply(struct arena *arena, struct ast_node *query);

#endif
