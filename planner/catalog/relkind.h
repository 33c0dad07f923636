/* relkind.h: computes the kind of a relation as SQL sees it (pg_class.relkind).
 *
 * A materialized view is stored as a table (cat_relation.kind 'r') that also has a view query.
 * Storage, indexes, ANALYZE and backups treat it like any other table. foreign.h describes how a
 * foreign table is stored.
 */
#ifndef CAIRN_PLANNER_CATALOG_RELKIND_H
#define CAIRN_PLANNER_CATALOG_RELKIND_H

#include "planner/catalog/catalog.h"

/* The values of pg_class.relkind. Only the first four occur in cat_relation.kind. */
enum {
    RELKIND_TABLE = 'r',
    RELKIND_VIEW = 'v',
    RELKIND_SEQUENCE = 'S',
    RELKIND_COMPOSITE = 'c',
    RELKIND_MATVIEW = 'm',
    RELKIND_FOREIGN = 'f',
    RELKIND_PARTITIONED = 'p',
};

/* Returns true for a table, a partitioned table, a materialized view and a foreign table. */
static inline bool cat_is_table_like(const struct cat_relation *r)
{
    return r->kind == RELKIND_TABLE;
}

static inline char cat_relkind(const struct cat_relation *r)
{
    if (r->is_foreign)
        return RELKIND_FOREIGN;
    if (cat_is_table_like(r) && r->view_query && !r->system)
        return RELKIND_MATVIEW;
    return r->kind;
}

/* Returns what messages call a relation of this kind. */
static inline const char *relkind_noun(char relkind)
{
    return relkind == RELKIND_VIEW        ? "view"
           : relkind == RELKIND_MATVIEW   ? "materialized view"
           : relkind == RELKIND_COMPOSITE ? "composite type"
           : relkind == RELKIND_FOREIGN   ? "foreign table"
           : relkind == RELKIND_SEQUENCE  ? "sequence"
                                          : "table";
}

#endif
