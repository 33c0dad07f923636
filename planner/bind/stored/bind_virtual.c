/* bind_virtual.c: binds the expressions of virtual generated columns. */
#include "planner/bind/stored/bind_virtual.h"

static bool has_virtual_column(const struct rel *rel)
{
    const struct cat_relation *r = rel->kind == REL_TABLE ? rel->object->relation : NULL;
    for (uint32_t i = 0; r && i < r->n_columns; i++)
        if (r->columns[i].is_virtual)
            return true;
    return false;
}

static struct query *select_columns(struct binder *b, struct rel *rel)
{
    struct query *q = arena_new(b->arena, struct query);
    q->n_targets = rel->n_columns;
    q->targets = arena_array(b->arena, struct target, rel->n_columns);
    for (uint32_t i = 0; i < rel->n_columns; i++)
        q->targets[i] =
            (struct target){.expr = rel_column_expr(b, rel, i), .name = rel->columns[i].name};
    return q;
}

struct row_version {
    struct binder *b;
    struct rel *table, *row;
};

static struct expr *read_from_row(struct expr *e, void *arg, struct err *err)
{
    const struct row_version *v = arg;
    for (uint32_t i = 0; e->op == EXPR_COLUMN && i < v->row->n_columns; i++)
        if (v->row->columns[i].attnum == v->table->columns[e->index].attnum)
            return rel_column_expr(v->b, v->row, i);
    return e;
}

/* Makes `value` null where an outer join has found no row of `table`. */
static struct expr *null_if_absent(struct binder *b, struct rel *table, struct expr *value)
{
    if (value->type != TYPE_BOOL && expr_strict_in(value, table->number))
        return value;
    uint32_t key = table->n_columns - 1;
    while (key && table->columns[key].attnum != REL_KEY)
        key--;
    struct expr *e = expr_new(b->arena, EXPR_CASE, value->type, value->typmod, 2);
    e->args[0] = expr_null_test(b->arena, rel_column_expr(b, table, key), true);
    e->args[1] = value;
    e->collation = value->collation;
    return e;
}

int bind_virtual_values(struct binder *b, struct rel *table, struct rel *row, struct query **out,
                        struct err *err)
{
    *out = has_virtual_column(table) ? select_columns(b, row) : NULL;
    for (uint32_t i = 0; *out && i < row->n_columns; i++) {
        const struct cat_column *c = cat_column_at(table->object->relation, row->columns[i].attnum);
        struct expr **value = &(*out)->targets[i].expr;
        if (!c || !c->is_virtual)
            continue;
        if (bind_stored_value(b, table->object, table->number, c->generated_expr, c, value, err) ||
            (row != table && expr_rewrite(b->arena, *value, read_from_row,
                                          &(struct row_version){b, table, row}, value, err)))
            return err->code;
        if (row->nullable)
            *value = null_if_absent(b, row, *value);
    }
    return 0;
}

struct expansion {
    struct binder *b;
    const struct rel *table;
};

static struct expr *expand_column(struct expr *e, void *arg, struct err *err)
{
    const struct expansion *x = arg;
    const struct cat_object *table = x->table->object;
    if (e->op != EXPR_COLUMN || e->rel != x->table->number)
        return e;
    const struct cat_column *c = cat_column_at(table->relation, x->table->columns[e->index].attnum);
    if (c && c->is_virtual && bind_stored_value(x->b, table, e->rel, c->generated_expr, c, &e, err))
        return NULL;
    return e;
}

int bind_virtual_expand(struct binder *b, const struct rel *table, struct expr **e, struct err *err)
{
    if (!has_virtual_column(table))
        return 0;
    return expr_rewrite(b->arena, *e, expand_column, &(struct expansion){b, table}, e, err);
}

void bind_virtual_enclose(struct binder *b, struct rel *table)
{
    if (!has_virtual_column(table))
        return;
    struct rel *inner = bind_new_rel(b, REL_TABLE, table->alias);
    uint32_t number = inner->number;
    *inner = *table;
    inner->number = number;
    inner->nullable = table->partitioned = false;
    table->kind = REL_SUBQUERY;
    table->query = select_columns(b, inner);
    table->query->from = bind_leaf(b, inner);
}
