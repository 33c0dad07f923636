/* distribution.c: finds the members of a family of co-located tables, and infers families from
 * foreign keys. */
#include "planner/catalog/distribution.h"

#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/physical.h"
#include "planner/catalog/relation_part.h"
#include "types/type/type.h"

/* ---- families ---- */

uint32_t distribution_family(const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    if (!r || !r->distribution_column)
        return 0;
    return r->colocated_with ? r->colocated_with : table->oid;
}

bool distribution_is_declared(const struct cat_relation *r)
{
    return r->distribution_column && !r->distribution_inferred;
}

void distribution_leave_family(struct cat_relation *r)
{
    r->distribution_column = 0;
    r->colocated_with = 0;
    r->distribution_inferred = false;
}

static bool is_other_member(const struct cat_object *table, const struct cat_object *other)
{
    return other->oid != table->oid && distribution_family(other) == distribution_family(table) &&
           other->relation->schema && other->relation->tablespace == table->relation->tablespace &&
           other->relation->distribution_inferred == table->relation->distribution_inferred;
}

const struct cat_object *distribution_next_member(const struct catalog_view *view,
                                                  const struct cat_object *table, uint64_t *at)
{
    const struct cat_object *other;
    uint32_t family = distribution_family(table);
    if (!family)
        return NULL;
    while ((other = catalog_view_next_with_trait(view, TRAIT_FAMILY, family, at)) &&
           !is_other_member(table, other))
        compute_tick(1);
    return other;
}

const struct cat_object *distribution_root(const struct catalog_view *view,
                                           const struct cat_object *table)
{
    uint32_t family = distribution_family(table);
    if (!family || family == table->oid)
        return table;
    const struct cat_object *first = catalog_view_object(view, family);
    if (first && is_other_member(table, first))
        return first;
    uint64_t at = 0;
    first = distribution_next_member(view, table, &at);
    return first && first->oid < table->oid ? first : table;
}

const struct cat_object *distribution_model(const struct catalog_view *view,
                                            const struct cat_object *table)
{
    const struct cat_object *root = distribution_root(view, table);
    if (root != table || !distribution_family(table))
        return root;
    const struct cat_object *stored = catalog_view_object(view, table->oid);
    if (stored && distribution_family(stored) == distribution_family(table) &&
        stored->relation->tablespace == table->relation->tablespace &&
        stored->relation->distribution_inferred == table->relation->distribution_inferred)
        return table;
    uint64_t at = 0;
    root = distribution_next_member(view, table, &at);
    return root ? root : table;
}

bool distribution_is_aligned(const struct kv_schema *a, const struct kv_schema *b)
{
    return a->n_shards == b->n_shards &&
           memcmp(a->groups, b->groups, a->n_shards * sizeof *a->groups) == 0;
}

/* ---- columns ---- */

const char *distribution_refusal(const struct cat_relation *r, const struct cat_column *column)
{
    const struct cat_index *primary = phys_primary(r);
    bool is_in_key = !primary, has_collated_fields = false;
    for (uint32_t k = 0; primary && k < primary->n_keys; k++) {
        if (primary->keys[k].attnum != column->attnum)
            continue;
        is_in_key = true;
        has_collated_fields = collation_of_sort_keys(&primary->keys[k]) == COLLATION_FIELDS;
    }
    if (!is_in_key)
        return "it is not part of the primary key";
    /* A row gets its hidden row ID before its generated columns are computed. */
    if (column->generated_expr)
        return "it is a generated column";
    /* Sort keys differ between versions of ICU. */
    if (collation_is_icu(column->collation) || has_collated_fields)
        return "it has an ICU collation";
    if (type_storage(column->type_oid, column->typmod).key_form == TYPE_KEY_NONE)
        return "its type cannot be part of a key";
    return NULL;
}

static bool is_text(uint32_t type)
{
    return type == TYPE_TEXT || type == TYPE_VARCHAR;
}

static uint64_t hash_type_of(const struct cat_column *column)
{
    uint32_t type = column->type_oid;
    if (type == TYPE_NUMERIC)
        return (uint64_t)(uint32_t)column->typmod << 32 | type;
    return type_is_integer(type) ? TYPE_INT8 : is_text(type) ? TYPE_TEXT : type;
}

bool distribution_hashes_alike(const struct cat_column *a, const struct cat_column *b)
{
    return hash_type_of(a) == hash_type_of(b);
}

/* ---- inference ---- */

/* Returns whether `table` is an ordinary table for which its owner has chosen no distribution. */
static bool is_left_to_cluster(const struct cat_object *table)
{
    const struct cat_relation *r = table ? table->relation : NULL;
    if (!r || !r->schema || r->view_query || r->partition_key.n || distribution_is_declared(r))
        return false;
    for (uint32_t i = 0; i < r->n_options; i++)
        if (strncmp(r->options[i], "tablets=", strlen("tablets=")) == 0)
            return false;
    return true;
}

/* Returns the first column of the primary key if the table can be distributed by it, or NULL. */
static const struct cat_column *first_key_column(const struct cat_relation *r)
{
    const struct cat_index *primary = phys_primary(r);
    const struct cat_column *column = primary ? cat_column_at(r, primary->keys[0].attnum) : NULL;
    if (!column || (r->distribution_column && r->distribution_column != column->attnum))
        return NULL;
    return distribution_refusal(r, column) ? NULL : column;
}

uint64_t distribution_key_type(const struct cat_relation *r)
{
    const struct cat_column *column = r->partition_key.n ? NULL : first_key_column(r);
    return column ? hash_type_of(column) : 0;
}

/* Returns the column of `table` that the constraint `c` ties to the first key column of another
 * table, or 0 if `table` cannot be co-located through `c`. */
static int32_t shared_column(const struct catalog_view *view, const struct cat_object *table,
                             const struct cat_constraint *c)
{
    const struct cat_relation *r = table->relation;
    if (c->kind != CONTYPE_FOREIGN || c->ref_table == table->oid)
        return 0;
    const struct cat_object *parent = catalog_view_object(view, c->ref_table);
    const struct cat_column *key =
        is_left_to_cluster(parent) && parent->relation->tablespace == r->tablespace
            ? first_key_column(parent->relation)
            : NULL;
    for (uint32_t i = 0; key && i < c->n_columns; i++) {
        const struct cat_column *own = cat_column_at(r, c->columns[i]);
        if (c->ref_columns[i] == key->attnum && distribution_hashes_alike(own, key) &&
            (phys_primary(r) ? own == first_key_column(r) : !distribution_refusal(r, own)))
            return own->attnum;
    }
    return 0;
}

/* Returns whether `table` shares its first key column with `parent`, or with any parent if that is
 * 0. */
static bool shares_key_with_parent(const struct catalog_view *view, const struct cat_object *table,
                                   uint32_t parent)
{
    if (!is_left_to_cluster(table) || !phys_primary(table->relation))
        return false;
    const struct cat_relation *r = table->relation;
    for (const struct cat_constraint *c = r->constraints; c < r->constraints + r->n_constraints;
         c++)
        if ((!parent || c->ref_table == parent) && shared_column(view, table, c))
            return true;
    return false;
}

static bool shares_key_with_child(const struct catalog_view *view, const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    for (uint32_t i = 0; i < r->n_referenced_by; i++) {
        compute_tick(1);
        if (shares_key_with_parent(view, catalog_view_object(view, r->referenced_by[i]),
                                   table->oid))
            return true;
    }
    return false;
}

const struct cat_object *distribution_inferred_parent(const struct catalog_view *view,
                                                      const struct cat_object *table,
                                                      int32_t *column)
{
    const struct cat_object *best = NULL;
    uint32_t fewest = UINT32_MAX;
    if (!is_left_to_cluster(table))
        return NULL;
    const struct cat_relation *r = table->relation;
    for (uint32_t i = 0; i < r->n_constraints; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        int32_t shared = c->n_columns < fewest ? shared_column(view, table, c) : 0;
        const struct cat_object *parent = shared ? catalog_view_object(view, c->ref_table) : NULL;
        /* A table without a primary key follows only a key that other tables share as well. A
         * reference to a small lookup table would confine its rows to a few tablets. */
        if (!parent || !(phys_primary(r) || shares_key_with_parent(view, parent, 0) ||
                         shares_key_with_child(view, parent)))
            continue;
        best = parent;
        fewest = c->n_columns;
        *column = shared;
    }
    return best;
}

const struct cat_object *distribution_infer(const struct catalog_view *view,
                                            const struct cat_object *table, int32_t *column)
{
    const struct cat_object *top = distribution_inferred_parent(view, table, column);
    if (!top) {
        if (!shares_key_with_child(view, table))
            return NULL;
        *column = phys_primary(table->relation)->keys[0].attnum;
        return table;
    }
    for (uint32_t depth = 0; depth < DISTRIBUTION_DEPTH_MAX; depth++) {
        int32_t ignored;
        const struct cat_object *above =
            distribution_family(top) ? NULL : distribution_inferred_parent(view, top, &ignored);
        if (!above)
            return top;
        top = above;
    }
    return NULL;
}

uint32_t distribution_range_family(const struct catalog_view *view, const struct cat_object *table,
                                   int32_t *column)
{
    *column = table->relation->distribution_column;
    if (*column)
        return distribution_family(table);

    const struct cat_object *top =
        OPTIMIZATION(inferred_colocation) ? distribution_infer(view, table, column) : NULL;
    if (top)
        return distribution_family(top) ? distribution_family(top) : top->oid;

    const struct cat_index *primary = phys_primary(table->relation);
    *column = primary ? primary->keys[0].attnum : 0;
    return table->oid;
}
