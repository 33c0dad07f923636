/* relkind.h: the kind of a relation as SQL sees it.
 *
 * A materialized view is a table (cat_relation.kind 'r') that also has a view's query: storage,
 * indexes, ANALYZE and backups know no difference.
 */
#ifndef CAIRN_PLANNER_CATALOG_RELKIND_H
#define CAIRN_PLANNER_CATALOG_RELKIND_H

#include "planner/catalog/catalog.h"

static inline char cat_relkind(const struct cat_relation *r)
{
    return r->kind == 'r' && r->view_query && !r->system ? 'm' : r->kind;
}

#endif
