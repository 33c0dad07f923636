/* declared_size.c: stores each size as an attribute of the table, in the form "STORAGE VALUE" with
 * two decimal integers. */
#include "planner/catalog/declared_size.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "planner/catalog/collation.h"

enum { BYTES_PER_PAGE = 8192 };
static const double size_max = 1e18;

double declared_size_get(const struct cat_object *table, const char *column)
{
    const char *text = cat_attribute(table, column);
    char *value;
    if (!text || strtoull(text, &value, 10) != table->relation->storage)
        return -1;
    return (double)strtoull(value, NULL, 10);
}

void declared_size_set(struct cat_object *table, const char *column, double value)
{
    const char *text = NULL;
    if (value >= 0)
        text = arena_printf(table->arena, "%" PRIu64 " %.0f", (uint64_t)table->relation->storage,
                            fmin(fabs(value), size_max));
    cat_set_attribute(table, column, text);
}

void declared_size_clear(struct cat_object *table)
{
    declared_size_set(table, "reltuples", -1);
    declared_size_set(table, "relpages", -1);
}

void declared_size_keep(const struct cat_object *old, struct cat_object *moved)
{
    declared_size_set(moved, "reltuples", declared_size_get(old, "reltuples"));
    declared_size_set(moved, "relpages", declared_size_get(old, "relpages"));
}

void declared_size_apply(const struct cat_object *table, uint64_t *rows, uint64_t *bytes)
{
    double tuples = declared_size_get(table, "reltuples");
    double pages = declared_size_get(table, "relpages");
    if (pages >= 0)
        *bytes = (uint64_t)pages * BYTES_PER_PAGE;
    else if (tuples >= 0 && *rows)
        *bytes = (uint64_t)fmin((double)*bytes / (double)*rows * tuples, size_max);
    if (tuples >= 0)
        *rows = (uint64_t)tuples;
}
