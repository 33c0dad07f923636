/* statistics_expression.h: the expressions of a table for which ANALYZE gathers statistics.
 *
 * They come from CREATE STATISTICS and from valid indexes without a predicate. Their statistics are
 * stored among those of the table's columns, under a negative attribute number. That number is a
 * hash of the stored text and of the types of its columns, so a changed expression has none. */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_STATISTICS_EXPRESSION_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_STATISTICS_EXPRESSION_H

#include "planner/catalog/catalog.h"
#include "planner/stat/stat.h"

struct statistics_expression {
    struct statistics_expression *next;
    const char *bound;
    int32_t attnum;
};

/* Returns a list without duplicates, which is entirely in `arena`. */
struct statistics_expression *statistics_expression_list(const struct catalog_view *view,
                                                         const struct cat_object *table,
                                                         struct arena *arena);
/* Returns the stored statistics of an expression, or NULL. */
const struct stat_column *statistics_expression_find(const struct cat_relation *r,
                                                     const char *bound);
/* Returns true if `statistics`, which may be NULL, describe any expression. */
bool statistics_expression_any(const struct stat_table *statistics);

#endif
