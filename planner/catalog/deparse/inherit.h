/* inherit.h: navigates table hierarchies, both inheritance and partitioning (partition.h).
 *
 * A child table lists the tables that it INHERITS from in cat_relation.parents. Unlike a partition,
 * a child table can have several parents and more columns than they have. Its parents have rows of
 * their own, and rows never move between parent and child. A statement that reads or alters a table
 * without ONLY also applies to all of its descendants.
 *
 * The catalog does not store which column or check constraint of a child corresponds to one of its
 * parent. They are matched by name. It only stores whether the child has the item solely by
 * inheritance (`inherited`), in which case the item is dropped when the last parent drops it.
 *
 * Invariants (maintained by server/schema/partition/ddl_inherit.h):
 * 1. A child table has every column of its parents, with the same name and type, and all their
 *    check constraints except those marked NO INHERIT.
 * 2. No table is its own ancestor, and no chain is longer than PARTITION_DEPTH_MAX.
 * 3. Partitions and partitioned tables are neither inheritance children nor inheritance parents.
 * 4. When a table gets a child table, it gets a new catalog version with had_heirs set.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_INHERIT_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_INHERIT_H

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/relation_part.h"

static inline bool inherit_is_child(const struct cat_object *obj)
{
    return obj && obj->relation && obj->relation->n_parents;
}

bool inherits_from(const struct cat_object *table, uint32_t parent_oid);
bool inherit_has_children(const struct catalog_view *v, const struct cat_object *table);

/* Iterates over the direct partitions or child tables of `table` in OID order, and returns NULL at
 * the end. Set *at to 0 before the first call. */
const struct cat_object *inherit_next(const struct catalog_view *v, const struct cat_object *table,
                                      uint64_t *at);
/* Returns direct parent number `i` of a child table or partition, or NULL if it has no more
 * parents. */
const struct cat_object *inherit_parent(const struct catalog_view *v,
                                        const struct cat_object *table, uint32_t i);
/* Stores in *out the table and all its descendants, in breadth-first order and without duplicates.
 * Returns their number. */
uint32_t inherit_family(const struct catalog_view *v, const struct cat_object *table,
                        struct arena *arena, const struct cat_object ***out);

/* Returns true if child tables inherit the constraint. */
static inline bool inherit_passes(const struct cat_constraint *c)
{
    return c->kind == CONTYPE_CHECK && !c->no_inherit;
}

/* Returns the number of direct parents of `table` that have a column called `name`. */
uint32_t inherit_count_column(const struct catalog_view *v, const struct cat_object *table,
                              const char *name);
/* Returns the number of direct parents from which `table` inherits the constraint `c`. */
uint32_t inherit_count_constraint(const struct catalog_view *v, const struct cat_object *table,
                                  const struct cat_constraint *c);

#endif
