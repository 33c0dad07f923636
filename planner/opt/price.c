/* price.c: what a node does to a row (struct plan_work) and, from that and its rows, its cost.
 *
 * The formulas are planner/cost's; here is only what the search must know to ask them. A node is
 * priced once its rows and everything it computes are set; again when something changed.
 */
#include <math.h>

#include "planner/cost/cost.h"
#include "planner/opt/opt.h"

enum {
    SUBQUERY_TERMS = 200 /* an expression subquery, in simple operations, when nothing is known */
};

static bool count_node(const struct expr *e, void *arg, bool *stop)
{
    uint32_t *n = arg;
    switch (e->op) {
    case EXPR_CONST:
    case EXPR_COLUMN:
    case EXPR_PARAM:
    case EXPR_OUTER:
    case EXPR_RELABEL:
        return true;
    case EXPR_AGG:
    case EXPR_WINDOW:
        return false; /* computed below, here a column */
    case EXPR_IN:
        *n += e->n_args - 1;
        return true;
    case EXPR_SUBQUERY:
    case EXPR_SUBPLAN:
        *n += SUBQUERY_TERMS;
        return true;
    default:
        *n += 1;
        return true;
    }
}

static double count_spans(const struct pnode *n)
{
    bool each = n->n_spans && n->spans->each;
    return n->n_spans * (each ? count_items(n->spans->eq[n->spans->each - 1]) : 1);
}

static uint16_t limited(double x)
{
    return (uint16_t)(x < UINT16_MAX ? x : UINT16_MAX);
}

static uint32_t count_nodes(struct expr *const *es, uint32_t n)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < n; i++)
        expr_walk(es[i], count_node, &count);
    return count;
}

/* What is computed anew: an output the child has already is only passed on. */
static uint32_t count_computed(const struct pnode *n)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < n->n_outs; i++)
        if (n->defs[i]->op != EXPR_COLUMN && node_find(n->child[0], n->defs[i]) < 0)
            expr_walk(n->defs[i], count_node, &count);
    return count;
}

static float outs_width(struct planner *p, const struct pnode *n)
{
    const struct pnode *l = n->child[0], *r = n->child[1];
    if (l && r && n->n_outs == l->n_outs + r->n_outs)
        return l->work.width + r->work.width;
    if (l && n->outs == l->outs && n->n_outs == l->n_outs)
        return l->work.width;
    double width = 0;
    for (uint32_t i = 0; i < n->n_outs; i++)
        width += expr_width(p, n->outs[i]);
    return (float)width;
}

/* The storages an insert or update of the relation writes. */
static uint16_t count_storages(const struct rel *rel)
{
    uint32_t n = 1;
    for (uint32_t i = 0; rel && i < rel->object->relation->n_indexes; i++)
        n += !rel->object->relation->indexes[i].primary;
    return limited(n);
}

static void fill_storage(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    w->columns = limited(n->n_ids);
    w->tests = limited(n->n_tests);
    w->spans = limited(count_spans(n));
    w->tablets = n->schema ? n->schema->n_shards : 1;
    if (!n->rel->object->relation->system)
        w->cold = (float)cost_cold_bytes(rel_known(p, n->rel)->bytes, rel_known(p, n->rel)->rows);
    w->flags |= p->opt->remote && n->schema ? PLAN_WORK_REMOTE : 0;
}

static void fill_work(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    *w = (struct plan_work){.width = outs_width(p, n),
                            .scanned = (float)n->scanned,
                            .terms = limited(count_nodes(n->terms, n->n_terms))};
    switch (n->kind) {
    case PLAN_OP_SCAN:
    case PLAN_OP_KEY_SCAN:
    case PLAN_OP_CATALOG_SCAN:
        fill_storage(p, n, w);
        break;
    case PLAN_OP_LOOKUP_JOIN:
        fill_storage(p, n, w);
        w->keys = limited(n->n_keys);
        w->calls = n->through;
        break;
    case PLAN_OP_PROJECT:
        w->terms = limited(count_computed(n));
        break;
    case PLAN_OP_SORT:
        w->keys = limited(n->n_sort);
        w->flags = n->limit ? PLAN_WORK_TOP_N : 0;
        break;
    case PLAN_OP_HASH_JOIN:
        w->keys = limited(n->n_keys);
        break;
    case PLAN_OP_AGGREGATE:
    case PLAN_OP_WINDOW:
        w->keys = limited(n->kind == PLAN_OP_WINDOW ? n->n_sort : n->n_group);
        w->calls = limited(n->n_calls);
        break;
    case PLAN_OP_DISTINCT:
    case PLAN_OP_SETOP:
        w->keys = limited(n->n_group ? n->n_group : n->n_outs);
        break;
    case PLAN_OP_INSERT:
    case PLAN_OP_MODIFY:
        w->keys = count_storages(n->rel);
        break;
    default:
        break;
    }
}

void node_price(struct planner *p, struct pnode *n)
{
    const struct pnode *l = n->child[0], *r = n->child[1];
    struct cost_time run, build;
    struct cost_rows rows = {
        .in = {l ? l->rows : 0, r ? r->rows : 0},
        .in_width = {l ? (double)l->work.width : 0, r ? (double)r->work.width : 0},
        .scanned = n->scanned,
        .out = n->rows};
    fill_work(p, n, &n->work);
    cost_op(n->kind, &n->work, &rows, &run, &build);
    n->startup = cost_sum(&build);
    n->cost = n->startup + cost_sum(&run);
    for (int i = 0; i < 2 && n->child[i]; i++) {
        double times = n->kind == PLAN_OP_APPLY && i == 1 ? l->rows : 1;
        n->cost += times * n->child[i]->cost;
        n->startup += cost_is_breaker(n->kind, i) ? n->child[i]->cost : n->child[i]->startup;
    }
}

/* Only the first rows are asked for: what comes before the first is paid in full. */
double cost_of_part(const struct pnode *n, double rows)
{
    double share = n->rows > rows ? rows / n->rows : 1;
    return n->startup + (n->cost - n->startup) * share;
}
