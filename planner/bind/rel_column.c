/* rel_column.c: makes references to the columns of a relation. */
#include "planner/bind/collate.h"

struct expr *rel_column_expr(struct binder *b, struct rel *rel, uint32_t at)
{
    const struct rel_column *c = &rel->columns[at];
    struct expr *e = expr_column(b->arena, rel->number, at, c->type, c->typmod);
    bool has_own_collation = c->collation && c->collation != e->collation;
    if (e->collation && (b->collates || has_own_collation || collate_is_c_relation(rel)))
        collate_column(b, rel, e);
    return e;
}

struct expr *rel_attnum_expr(struct binder *b, struct rel *rel, int32_t attnum)
{
    for (uint32_t i = 0; i < rel->n_columns; i++)
        if (rel->columns[i].attnum == attnum)
            return rel_column_expr(b, rel, i);
    return NULL;
}
