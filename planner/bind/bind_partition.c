#include "planner/bind/bind_partition.h"

#include "planner/bind/binder.h"

struct rel *bind_partition_rel(struct binder *b, const struct rel *rel,
                               const struct cat_object *table)
{
    struct rel *other = arena_memdup(b->arena, rel, sizeof *rel);
    other->object = table;
    other->partitioned = false;
    other->columns = arena_memdup(b->arena, rel->columns, rel->n_columns * sizeof *rel->columns);
    for (struct rel_column *c = other->columns; c < other->columns + other->n_columns; c++) {
        if (c->attnum == CATALOG_ROWID && !table->relation->hidden_rowid)
            c->attnum = REL_TABLEOID;
        if (c->attnum < 0 || c->attnum == CATALOG_ROWID)
            continue;
        const struct cat_column *own = cat_column_named(
            table->relation, cat_column_at(rel->object->relation, c->attnum)->name);
        /* While a statement changes the tree, a column may be in one table and not yet in
         * another. */
        c->attnum = own ? own->attnum : REL_TABLEOID;
    }
    return other;
}

static int bind_over(struct binder *b, struct rel *as, const char *bound, struct expr **out,
                     struct err *err)
{
    struct rel *before = b->rels[as->number];
    b->rels[as->number] = as;
    int rc = bind_stored(b, as->object, as->number, bound, out, err);
    b->rels[as->number] = before;
    return rc ? rc : expr_fold(b->arena, *out, b->opt->env, false, out, err);
}

int bind_partition_key(struct binder *b, const struct rel *rel, const struct cat_object *table,
                       struct expr *parts[PARTITION_KEYS_MAX], struct err *err)
{
    const struct cat_texts *key = &table->relation->partition_key;
    struct rel *as = bind_partition_rel(b, rel, table);
    int rc = 0;
    for (uint32_t i = 0; !rc && i < partition_count(key); i++)
        rc = bind_over(b, as, partition_item(key, i), &parts[i], err);
    return rc;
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
