/* estimate_expression.c: finds the statistics that ANALYZE has gathered for an expression. */
#include "planner/bind/stored/bind_statistics.h"
#include "planner/catalog/deparse/statistics_expression.h"
#include "planner/opt/node/estimate.h"
#include "types/expr/imply.h"

struct known_expression {
    struct known_expression *next;
    const struct expr *tree;
    struct rel_column column;
};

struct known_expressions {
    const struct cat_object *table;
    struct known_expression *first;
};

static bool place_column(const void *ctx, int32_t attnum, struct expr *column)
{
    const struct rel *rel = ctx;
    column->rel = rel->number;
    for (column->index = 0; column->index < rel->n_columns; column->index++)
        if (rel->columns[column->index].attnum == attnum)
            return true;
    return false;
}

static struct known_expressions *bind_expressions(struct planner *p, const struct rel *rel)
{
    struct statistics_binding binding = {.options = p->opt,
                                         .table = rel->object,
                                         .arena = p->arena,
                                         .place_column = place_column,
                                         .ctx = rel};
    struct known_expressions *all = arena_new(p->arena, struct known_expressions);
    all->table = rel->object;
    const struct statistics_expression *x =
        statistics_expression_list(p->b->view, rel->object, p->arena);
    for (; x; x = x->next) {
        const struct stat_column *s = stat_column_of(rel_known(p, rel)->stats, x->attnum);
        struct expr *tree;
        struct err ignored; /* ANALYZE reports an expression that cannot be bound. */
        if (!s || bind_statistics_expression(&binding, x->bound, &tree, &ignored) ||
            tree->type != s->type)
            continue;
        struct known_expression one = {
            all->first,
            expr_bare(tree),
            {.name = "expr", .type = s->type, .typmod = -1, .attnum = x->attnum}};
        all->first = arena_memdup(p->arena, &one, sizeof one);
    }
    return all;
}

static bool find_rel(const struct expr *e, void *number, bool *stop)
{
    *stop = e->op == EXPR_COLUMN;
    if (*stop)
        *(uint32_t *)number = e->rel;
    return true;
}

const struct rel_column *expression_column(struct planner *p, const struct expr *e,
                                           const struct rel **rel)
{
    uint32_t number = UINT32_MAX;
    expr_walk(e, find_rel, &number);
    const struct rel *r = number < p->b->n_rels ? p->b->rels[number] : NULL;
    if (!r || r->kind != REL_TABLE || !statistics_expression_any(r->object->relation->statistics) ||
        !statistics_expression_any(rel_known(p, r)->stats))
        return NULL;
    struct known *known = &p->known[number];
    if (!known->expressions || known->expressions->table != r->object)
        known->expressions = bind_expressions(p, r);
    *rel = r;
    for (const struct known_expression *x = known->expressions->first; x; x = x->next)
        if (expr_equal(x->tree, expr_bare(e)))
            return &x->column;
    return NULL;
}
