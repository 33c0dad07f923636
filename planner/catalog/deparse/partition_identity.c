/* partition_identity.c: finds the identity that a partition shares with its ancestors. */
#include "planner/catalog/deparse/partition_identity.h"

#include "planner/catalog/deparse/partition.h"

const struct cat_column *partition_identity_source(const struct catalog_view *view,
                                                   const struct cat_object *table,
                                                   const struct cat_column *c)
{
    if (view->pg_version < PG_18 || !c->not_null || c->identity || c->default_expr)
        return c;
    while (is_partition(table) && (table = partition_parent(view, table))) {
        const struct cat_column *above = cat_column_named(table->relation, c->name);
        if (above && above->identity)
            return above;
    }
    return c;
}
