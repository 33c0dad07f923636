/* declared_size.h: the size of a table as UPDATE pg_class has set it, usually to try out plans.
 *
 * A declared size replaces the measured one in pg_class and in the planner's estimates. It ends
 * when the table is analyzed, truncated or rewritten, but not when it moves to other tablets.
 */
#ifndef CAIRN_PLANNER_CATALOG_DECLARED_SIZE_H
#define CAIRN_PLANNER_CATALOG_DECLARED_SIZE_H

#include "planner/catalog/catalog.h"

/* `column` is "reltuples" or "relpages". Returns -1 if the table has no such declaration. */
double declared_size_get(const struct cat_object *table, const char *column);
/* Changes a table that is still being built. A negative value removes the declaration. */
void declared_size_set(struct cat_object *table, const char *column, double value);
void declared_size_clear(struct cat_object *table);
/* Carries the declarations over to the version of a table that has its rows in new tablets. */
void declared_size_keep(const struct cat_object *old, struct cat_object *moved);
/* Replaces a table's measured size by what is declared. A declared number of rows alone keeps the
 * measured bytes for each row. */
void declared_size_apply(const struct cat_object *table, uint64_t *rows, uint64_t *bytes);

#endif
