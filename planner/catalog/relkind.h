/* relkind.h: computes the kind of a relation as SQL sees it (pg_class.relkind).
 *
 * A materialized view is stored as a table (cat_relation.kind 'r') that also has a view query.
 * Storage, indexes, ANALYZE and backups treat it like any other table. foreign.h describes how a
 * foreign table is stored.
 */
#ifndef CAIRN_PLANNER_CATALOG_RELKIND_H
#define CAIRN_PLANNER_CATALOG_RELKIND_H

#include "planner/catalog/catalog.h"

static inline char cat_relkind(const struct cat_relation *r)
{
    if (r->is_foreign)
        return 'f';
    return r->kind == 'r' && r->view_query && !r->system ? 'm' : r->kind;
}

#endif
