/* partition_match.c: matches the indexes and constraints of two tables by comparing their
 * definitions.
 *
 * Columns are compared by name. If a table has several equivalent indexes or constraints, they are
 * paired in order: the first with the first, and so on.
 */
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/relation_part.h"
#include "types/stored/stored_text.h"

struct pair {
    const struct cat_relation *a, *b;
};

static bool is_same_column(struct pair t, int32_t a, int32_t b)
{
    const struct cat_column *x = cat_column_at(t.a, a), *y = cat_column_at(t.b, b);
    return x && y ? strcmp(x->name, y->name) == 0 : !a && !b;
}

static bool are_same_columns(struct pair t, const int32_t *a, const int32_t *b, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if (!is_same_column(t, a[i], b[i]))
            return false;
    return true;
}

static const char *map_column(void *pair, struct stored_ref *ref)
{
    const struct pair *t = pair;
    if (ref->kind != STORED_COLUMN)
        return NULL;
    const struct cat_column *own = cat_column_at(t->a, ref->attnum);
    const struct cat_column *other = own ? cat_column_named(t->b, own->name) : NULL;
    ref->attnum = other ? other->attnum : -1;
    return NULL;
}

static bool is_same_text(struct pair t, const char *a, const char *b)
{
    if (!a || !b)
        return a == b;
    struct arena arena;
    arena_init(&arena, NULL);
    bool is_same = stored_text_equal(stored_text_rewrite(&arena, a, map_column, &t), b);
    arena_done(&arena);
    return is_same;
}

static bool is_same_index(struct pair t, const struct cat_index *a, const struct cat_index *b)
{
    bool same = a->unique == b->unique && a->nulls_not_distinct == b->nulls_not_distinct &&
                a->method == b->method && a->n_keys == b->n_keys && a->n_include == b->n_include &&
                !a->constraint_oid == !b->constraint_oid && a->primary == b->primary &&
                a->without_overlaps == b->without_overlaps &&
                are_same_columns(t, a->include, b->include, a->n_include) &&
                is_same_text(t, a->predicate, b->predicate);
    for (uint32_t k = 0; same && k < a->n_keys; k++) {
        const struct cat_key_part *x = &a->keys[k], *y = &b->keys[k];
        same = x->opclass == y->opclass && x->desc == y->desc && x->nulls_first == y->nulls_first &&
               x->oper == y->oper && is_same_column(t, x->attnum, y->attnum) &&
               is_same_text(t, x->expr, y->expr);
    }
    return same;
}

bool partition_indexes_are_alike(const struct cat_object *a, uint32_t index_a,
                                 const struct cat_object *b, uint32_t index_b)
{
    struct pair both = {a->relation, b->relation};
    return is_same_index(both, &both.a->indexes[index_a], &both.b->indexes[index_b]);
}

const struct cat_index *partition_match_index(const struct cat_object *from,
                                              const struct cat_index *index,
                                              const struct cat_object *to)
{
    struct pair own = {from->relation, from->relation}, both = {from->relation, to->relation};
    uint32_t before = 0;
    for (const struct cat_index *x = own.a->indexes; x->oid != index->oid; x++)
        before += is_same_index(own, index, x);
    for (uint32_t i = 0; i < both.b->n_indexes; i++)
        if (is_same_index(both, index, &both.b->indexes[i]) && before-- == 0)
            return &both.b->indexes[i];
    return NULL;
}

static bool is_same_reference(struct pair t, const struct cat_constraint *a,
                              const struct cat_constraint *b)
{
    return b->kind == CONTYPE_FOREIGN && a->ref_table == b->ref_table &&
           a->n_columns == b->n_columns && a->match == b->match && a->on_update == b->on_update &&
           a->on_delete == b->on_delete && a->has_period == b->has_period &&
           a->deferrable == b->deferrable && a->initially_deferred == b->initially_deferred &&
           are_same_columns(t, a->columns, b->columns, a->n_columns) &&
           !memcmp(a->ref_columns, b->ref_columns, a->n_columns * sizeof *a->ref_columns);
}

/* Returns the OID of the constraint of table `to` whose index corresponds to the index of
 * constraint `c`, or 0 if there is none. */
static uint32_t match_by_index(const struct cat_object *from, const struct cat_constraint *c,
                               const struct cat_object *to)
{
    for (uint32_t i = 0; i < from->relation->n_indexes; i++) {
        const struct cat_index *x = &from->relation->indexes[i];
        if (x->constraint_oid == c->oid && (x = partition_match_index(from, x, to)))
            return x->constraint_oid;
    }
    return 0;
}

const struct cat_constraint *partition_match_constraint(const struct cat_object *from,
                                                        const struct cat_constraint *constraint,
                                                        const struct cat_object *to)
{
    struct pair own = {from->relation, from->relation}, both = {from->relation, to->relation};
    const struct cat_constraint *c = constraint;
    uint32_t before = 0, by_index = match_by_index(from, c, to);
    for (const struct cat_constraint *k = own.a->constraints; k->oid != c->oid; k++)
        before += c->kind == CONTYPE_FOREIGN && is_same_reference(own, c, k);
    for (uint32_t i = 0; i < both.b->n_constraints; i++) {
        const struct cat_constraint *other = &both.b->constraints[i];
        if (c->kind == CONTYPE_FOREIGN ? is_same_reference(both, c, other) && before-- == 0
            : c->kind == CONTYPE_CHECK
                ? other->kind == CONTYPE_CHECK && strcmp(other->name, c->name) == 0 &&
                      is_same_text(both, c->check_expr, other->check_expr)
                : other->oid == by_index)
            return other;
    }
    return NULL;
}

bool partition_index_is_whole(const struct catalog_view *v, const struct cat_object *table,
                              const struct cat_index *index)
{
    const struct cat_object *part;
    bool whole = index->valid;
    for (uint64_t at = 0; whole && (part = partition_next(v, table, &at));) {
        const struct cat_index *own = partition_match_index(table, index, part);
        whole = part->relation->is_foreign || (own && partition_index_is_whole(v, part, own));
    }
    return whole;
}
