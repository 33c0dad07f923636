/* cascade_order.c: walks the foreign keys that a DELETE can reach, to decide whether their actions
 * may run in any order. */
#include "server/query/constraint/cascade_order.h"

#include "base/hashmap.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/routine.h"
#include "server/query/constraint/foreign.h"
#include "types/type/array.h"
#include "types/type/user_type.h"

struct walk {
    const struct catalog_view *view;
    struct arena arena;
    struct intmap deleted; /* Tables that lose rows, by OID, in the order they were found. */
    struct intmap reached; /* The first foreign key that reached each table, by the table's OID. */
};

static bool is_observed(struct walk *walk, const struct cat_object *table, uint32_t event)
{
    const struct cat_object **objects;
    for (uint32_t n = catalog_view_list_attached(walk->view, CLASS_TRIGGER, table->oid,
                                                 &walk->arena, &objects);
         n-- > 0;)
        if ((objects[n]->trigger->type & event) && objects[n]->trigger->enabled != 'D')
            return true;
    return catalog_view_list_attached(walk->view, CLASS_RULE, table->oid, &walk->arena, &objects) >
           0;
}

static bool fits_arrays(const struct cat_object *parent, const struct cat_object *child,
                        const struct cat_constraint *key)
{
    for (uint32_t i = 0; i < key->n_columns; i++) {
        uint32_t type = cat_column_at(parent->relation, key->ref_columns[i])->type_oid;
        uint32_t child_type = cat_column_at(child->relation, key->columns[i])->type_oid;
        if (!array_type_of(type) || array_element_type(type) || type_is_record(type) ||
            *foreign_cast(child_type, type))
            return false;
    }
    return true;
}

/* Returns true if a foreign key references this column of the table. A referenced generated column
 * also counts, because it may depend on the column that is set to null. */
static bool is_referenced(const struct walk *walk, const struct cat_object *table, int32_t attnum)
{
    for (uint32_t i = 0; i < table->relation->n_referenced_by; i++) {
        const struct cat_object *child =
            catalog_view_object(walk->view, table->relation->referenced_by[i]);
        for (uint32_t k = 0; child && k < child->relation->n_constraints; k++) {
            const struct cat_constraint *key = &child->relation->constraints[k];
            if (key->kind != 'f' || key->ref_table != table->oid)
                continue;
            for (uint32_t c = 0; c < key->n_columns; c++)
                if (key->ref_columns[c] == attnum ||
                    cat_column_at(table->relation, key->ref_columns[c])->generated_expr)
                    return true;
        }
    }
    return false;
}

static char action_kind(const struct cat_constraint *key)
{
    return key->on_delete == 'r' ? 'a' : key->on_delete;
}

static bool visit_key(struct walk *walk, const struct cat_object *parent,
                      const struct cat_object *child, const struct cat_constraint *key)
{
    const struct cat_constraint *first = intmap_get(&walk->reached, child->oid);
    if (first && action_kind(first) != action_kind(key))
        return false;
    intmap_put(&walk->reached, child->oid, (void *)key);
    switch (action_kind(key)) {
    case 'a':
        return true;
    case 'c':
        intmap_put(&walk->deleted, child->oid, (void *)child);
        return fits_arrays(parent, child, key);
    case 'n':
        return key->n_columns == 1 && !is_partitioned(child) && !is_partition(child) &&
               !is_observed(walk, child, TRIGGER_UPDATE) &&
               !is_referenced(walk, child, key->columns[0]) && fits_arrays(parent, child, key);
    default:
        return false;
    }
}

static bool visit_keys_to(struct walk *walk, const struct cat_object *parent)
{
    for (uint32_t i = 0; i < parent->relation->n_referenced_by; i++) {
        const struct cat_object *child =
            catalog_view_object(walk->view, parent->relation->referenced_by[i]);
        for (uint32_t k = 0; child && k < child->relation->n_constraints; k++) {
            const struct cat_constraint *key = &child->relation->constraints[k];
            if (key->kind == 'f' && key->ref_table == parent->oid &&
                !visit_key(walk, parent, child, key))
                return false;
        }
    }
    return true;
}

static bool visit_table(struct walk *walk, const struct cat_object *table)
{
    const struct cat_object *below;
    for (uint64_t at = 0;
         is_partitioned(table) && (below = partition_next(walk->view, table, &at));)
        intmap_put(&walk->deleted, below->oid, (void *)below);
    for (const struct cat_object *above = table; above; above = partition_parent(walk->view, above))
        if (!visit_keys_to(walk, above))
            return false;
    return !is_observed(walk, table, TRIGGER_DELETE);
}

bool cascade_is_order_free(void *session, const uint32_t *table_oids, uint32_t count)
{
    struct session *s = session;
    struct walk walk = {.view = &s->view};
    bool is_free = true;
    arena_init(&walk.arena, &s->account);
    intmap_init(&walk.deleted);
    intmap_init(&walk.reached);
    for (uint32_t i = 0; is_free && i < count; i++) {
        const struct cat_object *table = catalog_view_object(walk.view, table_oids[i]);
        is_free = table != NULL;
        if (table)
            intmap_put(&walk.deleted, table->oid, (void *)table);
    }
    for (size_t i = 0; is_free && i < walk.deleted.entry_count; i++)
        is_free = visit_table(&walk, walk.deleted.entries[i].value);
    intmap_done(&walk.reached);
    intmap_done(&walk.deleted);
    arena_done(&walk.arena);
    return is_free;
}

static bool may_update_together(struct walk *walk, const struct cat_object *parent,
                                const struct cat_object *child)
{
    uint32_t key_count = 0;
    for (uint32_t k = 0; k < child->relation->n_constraints; k++) {
        const struct cat_constraint *key = &child->relation->constraints[k];
        if (key->kind != 'f' || key->ref_table != parent->oid)
            continue;
        if (key_count++ || key->on_update == 'd' || !fits_arrays(parent, child, key))
            return false;
        for (uint32_t c = 0; c < key->n_columns; c++)
            if (is_referenced(walk, child, key->columns[c]))
                return false;
    }
    return child->oid != parent->oid && !is_partitioned(child) && !is_partition(child) &&
           !is_observed(walk, child, TRIGGER_UPDATE);
}

bool cascade_is_update_order_free(struct session *s, const struct cat_object *parent)
{
    struct walk walk = {.view = &s->view};
    bool is_free = !is_partitioned(parent) && !is_partition(parent);
    arena_init(&walk.arena, &s->account);
    for (uint32_t i = 0; is_free && i < parent->relation->n_referenced_by; i++) {
        const struct cat_object *child =
            catalog_view_object(walk.view, parent->relation->referenced_by[i]);
        is_free = !child || may_update_together(&walk, parent, child);
    }
    arena_done(&walk.arena);
    return is_free;
}
