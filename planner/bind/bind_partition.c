/* bind_partition.c: maps columns between the tables of a partition or inheritance tree, and binds
 * partition keys and constraints. */
#include "planner/bind/bind_partition.h"

#include <string.h>

#include "planner/bind/binder.h"
#include "planner/bind/collate_int.h"
#include "planner/bind/datetime_path.h"
#include "planner/catalog/deparse/inherit.h"

static bool is_alike(const struct rel_column *a, const struct cat_column *c)
{
    return c && a->type == c->type_oid && a->typmod == c->typmod && strcmp(a->name, c->name) == 0;
}

static void add_column(struct binder *b, struct rel *rel, const struct cat_column *c,
                       int32_t attnum, uint32_t *capacity)
{
    rel->columns = bind_grow(b, rel->columns, rel->n_columns, capacity, sizeof *rel->columns);
    rel->columns[rel->n_columns++] = (struct rel_column){.name = c->name,
                                                         .type = c->type_oid,
                                                         .typmod = c->typmod,
                                                         .collation = c->collation,
                                                         .attnum = attnum};
}

/* Appends the columns of a child table that `rel` does not have yet, because the child's indexes
 * and primary key may use them. */
static void add_own_columns(struct binder *b, struct rel *rel)
{
    const struct cat_relation *r = rel->object->relation;
    uint32_t n = rel->n_columns, capacity = n;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        bool is_there = r->columns[i].dropped;
        for (uint32_t k = 0; k < n && !is_there; k++)
            is_there = rel->columns[k].attnum == r->columns[i].attnum;
        if (!is_there)
            add_column(b, rel, &r->columns[i], r->columns[i].attnum, &capacity);
    }
}

void bind_partition_target(struct binder *b, struct rel *rel, bool inserts)
{
    const struct cat_object **family;
    if (!rel->partitioned || is_partitioned(rel->object))
        return;
    if (inserts) {
        bind_table_columns(b, rel, rel->object, true);
        return;
    }
    uint32_t n = inherit_family(b->view, rel->object, b->arena, &family);
    uint32_t capacity = rel->n_columns, first = --rel->n_columns;
    struct rel_column key = rel->columns[first]; /* The row key must remain the last column. */
    for (uint32_t t = 1; t < n; t++) {
        const struct cat_relation *r = family[t]->relation;
        for (const struct cat_column *c = r->columns; c && c < r->columns + r->n_columns; c++) {
            bool is_there = c->dropped || cat_column_named(rel->object->relation, c->name);
            for (uint32_t k = first; k < rel->n_columns && !is_there; k++)
                is_there = is_alike(&rel->columns[k], c);
            if (!is_there)
                add_column(b, rel, c, REL_OF_HEIRS, &capacity);
        }
    }
    rel->columns = bind_grow(b, rel->columns, rel->n_columns, &capacity, sizeof key);
    rel->columns[rel->n_columns++] = key;
}

struct rel *bind_partition_rel(struct binder *b, const struct rel *rel,
                               const struct cat_object *table)
{
    struct rel *other = arena_memdup(b->arena, rel, sizeof *rel);
    other->object = table;
    other->partitioned = false;
    other->columns = arena_memdup(b->arena, rel->columns, rel->n_columns * sizeof *rel->columns);
    for (struct rel_column *c = other->columns; c < other->columns + other->n_columns; c++) {
        if (cat_is_hidden_column(c->attnum) && row_position(table->relation, c->attnum) < 0)
            c->attnum = REL_TABLEOID;
        if (c->attnum == REL_OF_HEIRS) {
            const struct cat_column *own = cat_column_named(table->relation, c->name);
            c->attnum = is_alike(c, own) ? own->attnum : REL_TABLEOID;
            continue;
        }
        if (c->attnum < 0 || cat_is_hidden_column(c->attnum))
            continue;
        const struct cat_column *own = cat_column_named(
            table->relation, cat_column_at(rel->object->relation, c->attnum)->name);
        /* While a DDL statement is altering the tree, a column may exist in one table but not yet
         * in another. */
        c->attnum = own && own->type_oid == c->type && own->typmod == c->typmod ? own->attnum
                                                                                : REL_TABLEOID;
    }
    if (inherit_is_child(table))
        add_own_columns(b, other);
    return other;
}

static int bind_over(struct binder *b, struct rel *as, const char *bound, struct expr **out,
                     struct err *err)
{
    struct rel *before = b->rels[as->number];
    b->rels[as->number] = as;
    int rc = bind_stored(b, as->object, as->number, bound, out, err);
    b->rels[as->number] = before;
    if (!rc)
        rc = datetime_path_check(b, *out, err);
    return rc ? rc : expr_fold(b->arena, *out, b->opt->env, false, out, err);
}

/* A partition's condition compares a computed name with literals, whose collation "C" wins over the
 * default one unless the stored key states that. Pruning must assume the same order. */
static void match_condition_order(struct expr *part)
{
    if (part->op != EXPR_COLUMN && collate_of_type(part->type) == COLLATION_C &&
        collate_is_yielding((struct collate_state){part->collation, part->derivation}))
        collate_set_state(part, (struct collate_state){COLLATION_C, COLLATE_WEAK});
}

int bind_partition_key(struct binder *b, const struct rel *rel, const struct cat_object *table,
                       struct expr *parts[PARTITION_KEYS_MAX], struct err *err)
{
    const struct cat_texts *key = &table->relation->partition_key;
    struct rel *as = bind_partition_rel(b, rel, table);
    for (uint32_t i = 0; i < partition_count(key); i++) {
        if (bind_over(b, as, partition_item(key, i), &parts[i], err))
            return err->code;
        match_condition_order(parts[i]);
    }
    return 0;
}

int bind_partition_stored(struct binder *b, const struct rel *rel, const struct cat_object *table,
                          const char *bound, struct expr **out, struct err *err)
{
    return bind_over(b, bind_partition_rel(b, rel, table), bound, out, err);
}

int bind_partition_condition(struct binder *b, const struct rel *rel,
                             const struct cat_object *partition, struct expr **out, struct err *err)
{
    const struct cat_object *parent = partition_parent(b->view, partition);
    struct buf text = {0};
    if (bug_if(!parent, err))
        return err->code;
    partition_put_condition(b->view, parent, &partition->relation->partition_bound, &text);
    int rc = bind_over(b, bind_partition_rel(b, rel, parent), buf_text(&text), out, err);
    buf_done(&text);
    return rc;
}

int bind_partition_types(const struct planner_options *options, const struct cat_object *table,
                         struct arena *arena, struct expr *parts[PARTITION_KEYS_MAX],
                         struct err *err)
{
    struct binder b;
    bind_init(&b, options, arena);
    return bind_partition_key(&b, bind_object_rel(&b, table), table, parts, err);
}
