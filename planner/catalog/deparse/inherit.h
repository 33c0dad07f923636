/* inherit.h: tables that stand below others: partitions (partition.h) and heirs.
 *
 * An heir lists the tables it INHERITS from in cat_relation.parents. Unlike a partition it may have
 * several, and more columns than they have; its parents have rows of their own, and no row moves
 * between them. Whoever reads or alters a table without ONLY means all that is below it too.
 *
 * Which column or check of an heir stands for a parent's is not stored: it is the one of that name.
 * Stored is only whether the heir has it for its parents' sake alone (`inherited`), so that it goes
 * with the last of theirs.
 *
 * Invariants (server/sql/ddl/partition/ddl_inherit.h keeps them)
 * 1. An heir has every column of its parents, by name and type, and their checks but those that are
 *    NO INHERIT.
 * 2. No table is above itself, and no chain is longer than PARTITION_DEPTH_MAX.
 * 3. Partitions and partitioned tables neither inherit nor have heirs.
 * 4. A table that gets an heir gets a new version, with had_heirs.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_INHERIT_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_INHERIT_H

#include "planner/catalog/deparse/partition.h"

static inline bool is_heir(const struct cat_object *obj)
{
    return obj && obj->relation && obj->relation->n_parents;
}

bool inherits_from(const struct cat_object *table, uint32_t parent_oid);
bool has_heirs(const struct catalog_view *v, const struct cat_object *table);

/* The tables right below one, partitions or heirs, in OID order; *at starts at 0. */
const struct cat_object *inherit_next(const struct catalog_view *v, const struct cat_object *table,
                                      uint64_t *at);
/* The i-th table right above one; NULL: there are no more. */
const struct cat_object *inherit_parent(const struct catalog_view *v,
                                        const struct cat_object *table, uint32_t i);
/* The table, then all below it level by level, each once. Returns how many. */
uint32_t inherit_family(const struct catalog_view *v, const struct cat_object *table,
                        struct arena *arena, const struct cat_object ***out);

/* Is it a constraint that heirs have too? */
static inline bool inherit_passes(const struct cat_constraint *c)
{
    return c->kind == 'c' && !c->no_inherit;
}

/* How many of the tables right above have it. */
uint32_t inherit_count_column(const struct catalog_view *v, const struct cat_object *table,
                              const char *name);
uint32_t inherit_count_constraint(const struct catalog_view *v, const struct cat_object *table,
                                  const struct cat_constraint *c);

#endif
