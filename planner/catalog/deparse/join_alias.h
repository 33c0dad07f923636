/* join_alias.h: adjusts the column list of a join's alias in a stored query after DROP COLUMN.
 *
 * In (a JOIN b) j (p, q, r), the names apply by position. A stored query lists the columns that
 * each of its tables had, so the positions of columns that have been dropped since can be computed.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_JOIN_ALIAS_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_JOIN_ALIAS_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"

/* Returns the alias of the join without the names of dropped columns. Positions after a function or
 * a set operation in the join are not known, so their names are kept
 * (planner/bind/stored/realign.h). */
struct ast_alias *join_alias_current(const struct catalog_view *view, struct arena *arena,
                                     const struct ast_join_expr *join);
/* Returns the number of leading positions that are known, or UINT32_MAX if all are. */
uint32_t join_alias_count_known(const struct catalog_view *view, struct arena *arena,
                                const struct ast_join_expr *join);
/* Returns the alias of a table in a stored query without its dropped columns. */
struct ast_alias *join_alias_of_table(const struct catalog_view *view, struct arena *arena,
                                      const struct ast_range_var *table);
/* Returns the names that a column of a table may have outside `join`, which must have an alias. The
 * list is empty if the column's position is not known. */
struct ast_list *join_alias_names_of(const struct catalog_view *view, struct arena *arena,
                                     const struct ast_join_expr *join, uint32_t table_oid,
                                     int32_t attnum);

#endif
