/* inherit.c: finds the parents and descendants of a table. */
#include "planner/catalog/deparse/inherit.h"

#include <string.h>

#include "base/arena.h"

bool inherits_from(const struct cat_object *table, uint32_t parent_oid)
{
    for (uint32_t i = 0; inherit_is_child(table) && i < table->relation->n_parents; i++)
        if (table->relation->parents[i] == parent_oid)
            return true;
    return false;
}

bool inherit_has_children(const struct catalog_view *v, const struct cat_object *table)
{
    uint64_t at = 0;
    return table && table->relation && table->relation->had_heirs && inherit_next(v, table, &at);
}

const struct cat_object *inherit_next(const struct catalog_view *v, const struct cat_object *table,
                                      uint64_t *at)
{
    const struct cat_object *obj;
    if (!table || !table->relation || !table->relation->had_heirs)
        return partition_next(v, table, at);
    do
        obj = catalog_view_next_user(v, table->oid, at);
    while (obj && !inherits_from(obj, table->oid));
    return obj;
}

const struct cat_object *inherit_parent(const struct catalog_view *v,
                                        const struct cat_object *table, uint32_t i)
{
    if (!inherit_is_child(table))
        return i ? NULL : partition_parent(v, table);
    return i < table->relation->n_parents ? catalog_view_object(v, table->relation->parents[i])
                                          : NULL;
}

static bool is_among(const struct cat_object *const *all, uint32_t n, uint32_t oid)
{
    for (uint32_t i = 0; i < n; i++)
        if (all[i]->oid == oid)
            return true;
    return false;
}

uint32_t inherit_family(const struct catalog_view *v, const struct cat_object *table,
                        struct arena *arena, const struct cat_object ***out)
{
    uint32_t n = 1, capacity = 8;
    const struct cat_object **all = arena_array(arena, const struct cat_object *, capacity), *below;
    all[0] = table;
    for (uint32_t i = 0; i < n; i++) {
        for (uint64_t at = 0; (below = inherit_next(v, all[i], &at));) {
            if (below->relation->n_parents > 1 && is_among(all, n, below->oid))
                continue;
            if (n == capacity) {
                capacity *= 2;
                void *grown = arena_array(arena, const struct cat_object *, capacity);
                all = (const struct cat_object **)memcpy(grown, (const void *)all,
                                                         n * sizeof(const struct cat_object *));
            }
            all[n++] = below;
        }
    }
    *out = all;
    return n;
}

uint32_t inherit_count_column(const struct catalog_view *v, const struct cat_object *table,
                              const char *name)
{
    const struct cat_object *parent;
    uint32_t n = 0;
    for (uint32_t i = 0; (parent = inherit_parent(v, table, i)); i++)
        n += cat_column_named(parent->relation, name) != NULL;
    return n;
}

uint32_t inherit_count_constraint(const struct catalog_view *v, const struct cat_object *table,
                                  const struct cat_constraint *c)
{
    const struct cat_object *parent;
    uint32_t n = 0;
    for (uint32_t i = 0; (parent = inherit_parent(v, table, i)); i++) {
        const struct cat_constraint *above = partition_match_constraint(table, c, parent);
        n += above && (is_partition(table) || inherit_passes(above));
    }
    return n;
}
