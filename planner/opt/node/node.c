/* node.c: building physical nodes. */
#include <string.h>

#include "base/runtime/compute.h"
#include "planner/bind/leakproof.h"
#include "planner/opt/node/opt.h"
#include "planner/opt/node/order_key.h"
#include "planner/opt/node/param_probe.h"
#include "types/type/array.h"

struct pnode *node_new(struct planner *p, enum plan_op_kind kind, struct pnode *a, struct pnode *b)
{
    struct pnode *n = arena_new(p->arena, struct pnode);
    n->kind = (uint16_t)kind;
    n->child[0] = a;
    n->child[1] = b;
    if (a) {
        n->rows = a->rows;
        n->outs = a->outs;
        n->n_outs = a->n_outs;
        n->order = a->order;
        n->n_order = a->n_order;
    }
    return n;
}

void node_outs(struct planner *p, struct pnode *n, struct expr **outs, uint32_t n_outs)
{
    n->outs = arena_memdup(p->arena, outs, n_outs * sizeof *outs);
    n->n_outs = n_outs;
}

uint32_t count_items(const struct expr *array)
{
    struct array a;
    if (array->op == EXPR_ARRAY) {
        bool nested = array->n_args && array_element_type(array->args[0]->type);
        return array->n_args * (nested ? 10 : 1);
    }
    bool known = array->op == EXPR_CONST && !array->value.null && array_element_type(array->type) &&
                 array_open(&array->value.u.bytes, &a);
    return known ? a.n : (uint32_t)param_probe_size_of(array, 10);
}

static bool count_call(const struct expr *e, void *cost, bool *stop)
{
    switch ((enum expr_op)e->op) {
    case EXPR_FUNC:
    case EXPR_NULLIF:
    case EXPR_DISTINCT:
    case EXPR_GREATEST:
    case EXPR_LEAST:
        *(double *)cost += 1;
        return true;
    case EXPR_CAST_IO:
        *(double *)cost += 2;
        return true;
    case EXPR_ROW_COMPARE:
        *(double *)cost += e->n_args / 2;
        return true;
    case EXPR_IN:
        *(double *)cost += (e->n_args - 1) * 0.5;
        return true;
    case EXPR_ANY_ARRAY:
        *(double *)cost += count_items(e->args[1]) * 0.5;
        return true;
    case EXPR_SUBQUERY:
        *(double *)cost += is_row_independent(e) ? 0 : 10000;
        return true;
    default:
        return e->op != EXPR_AGG && e->op != EXPR_WINDOW;
    }
}

struct expr *make_case(struct planner *p, struct expr *when, struct expr *then,
                       struct expr *otherwise)
{
    struct expr *e = expr_new(p->arena, EXPR_CASE, then->type, then->typmod, 3);
    e->args[0] = when;
    e->args[1] = then;
    e->args[2] = otherwise ? otherwise : expr_const_null(p->arena, then->type, then->typmod);
    return e;
}

bool is_for_all(const struct expr *e)
{
    return !(expr_traits(e) &
             (EXPR_HAS_COLUMN | EXPR_HAS_AGG | EXPR_HAS_WINDOW | EXPR_HAS_SRF | EXPR_HAS_VOLATILE |
              EXPR_HAS_SUBQUERY | EXPR_HAS_SUBPLAN | EXPR_WAITS));
}

static bool find_row_dependency(const struct expr *e, void *found, bool *stop)
{
    const struct func_info *f = e->func ? func_info(e->func) : NULL;
    *stop = e->op == EXPR_COLUMN || e->op == EXPR_AGG || e->op == EXPR_GROUPING ||
            e->op == EXPR_WINDOW || e->op == EXPR_SRF || e->op == EXPR_SUBPLAN ||
            (f && f->volatility == 'v');
    *(bool *)found |= *stop;
    return true;
}

bool is_row_independent(const struct expr *e)
{
    bool found = false;
    expr_walk(e, find_row_dependency, &found);
    return !found;
}

static bool is_unshared(const struct expr *e)
{
    const struct func_info *f = e->func ? func_info(e->func) : NULL;
    return e->op == EXPR_SUBQUERY ? e->n_args || (e->sub & EXPR_SUB_VARIES)
                                  : f && f->volatility == 'v';
}

bool may_copy_expr(const struct expr *e)
{
    return !e || !expr_contains(e, is_unshared);
}

/* With grouping sets, a subquery or a call may be a key, which is null in some of the rows. */
static bool is_one_time_term(const struct pnode *child, const struct expr *term)
{
    return child->n_sets && !child->own ? is_for_all(term) : is_row_independent(term);
}

bool is_one_time_filter(const struct pnode *n)
{
    bool is_one_time = n->kind == PLAN_OP_FILTER;
    for (uint32_t i = 0; is_one_time && i < n->n_terms; i++)
        is_one_time = is_one_time_term(n->child[0], n->terms[i]);
    return is_one_time;
}

struct expr **order_terms(struct planner *p, struct expr *const *terms, uint32_t n)
{
    struct expr **out = arena_array(p->arena, struct expr *, n + 1);
    double *costs = arena_array(p->arena, double, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        double cost = 0;
        uint32_t at = i;
        if (n > 1)
            expr_walk(terms[i], count_call, &cost);
        if (n > 1 && is_row_independent(terms[i])) /* These come first, in the order written. */
            cost = term_is_leakproof(terms[i]) ? -2 : -1;
        bool may_overtake = term_may_run_early(p->b, terms[i]);
        for (; may_overtake && at && costs[at - 1] > cost; at--) {
            costs[at] = costs[at - 1];
            out[at] = out[at - 1];
        }
        costs[at] = cost;
        out[at] = terms[i];
    }
    return out;
}

static struct pnode *add_filter(struct planner *p, struct pnode *child, struct expr **terms,
                                uint32_t n)
{
    if (n == 0)
        return child;
    struct pnode *f = node_new(p, PLAN_OP_FILTER, child, NULL);
    f->terms = terms;
    f->n_terms = n;
    f->rows *= terms_selectivity(p, terms, n);
    if (f->rows < 1)
        f->rows = 1;
    node_price(p, f);
    return f;
}

struct pnode *node_filter(struct planner *p, struct pnode *child, struct expr **terms, uint32_t n)
{
    if (n < 2)
        return add_filter(p, child, terms, n);
    struct expr **by_row = arena_array(p->arena, struct expr *, n),
                **one_time = arena_array(p->arena, struct expr *, n);
    uint32_t n_by_row = 0, n_one_time = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (is_one_time_term(child, terms[i]))
            one_time[n_one_time++] = terms[i];
        else
            by_row[n_by_row++] = terms[i];
    }
    return add_filter(p, add_filter(p, child, by_row, n_by_row), one_time, n_one_time);
}

struct pnode *node_project(struct planner *p, struct pnode *child, struct expr **outs, uint32_t n)
{
    bool same = n == child->n_outs;
    for (uint32_t i = 0; same && i < n; i++)
        same = expr_equal(outs[i], child->outs[i]);
    if (same)
        return child;
    struct pnode *proj = node_new(p, PLAN_OP_PROJECT, child, NULL);
    node_outs(p, proj, outs, n);
    proj->defs = proj->outs;
    node_price(p, proj);
    return proj;
}

int32_t node_find(const struct pnode *n, const struct expr *e)
{
    compute_tick(n->n_outs / 32);
    for (uint32_t i = 0; i < n->n_outs; i++)
        if (n->outs[i]->op == e->op && n->outs[i]->index == e->index && expr_equal(n->outs[i], e))
            return (int32_t)i;
    return -1;
}

struct pnode *node_with(struct planner *p, struct pnode *child, struct expr **wanted, uint32_t n)
{
    struct expr **outs = arena_array(p->arena, struct expr *, child->n_outs + n + 1);
    uint32_t count = child->n_outs;
    if (count)
        memcpy(outs, child->outs, count * sizeof *outs);
    for (uint32_t i = 0; i < n; i++) {
        bool there = false;
        for (uint32_t k = 0; k < count && !there; k++)
            there = expr_equal(outs[k], wanted[i]);
        if (!there)
            outs[count++] = wanted[i];
    }
    return node_project(p, child, outs, count);
}

struct pnode *node_with_keys(struct planner *p, struct pnode *child, const struct expr_order *keys,
                             uint32_t n_keys)
{
    struct expr **wanted = arena_array(p->arena, struct expr *, n_keys + 1);
    for (uint32_t i = 0; i < n_keys; i++)
        wanted[i] = keys[i].expr;
    return node_with(p, child, wanted, n_keys);
}

bool node_ordered_by(const struct pnode *n, const struct expr_order *keys, uint32_t n_keys)
{
    if (n->n_order < n_keys)
        return false;
    for (uint32_t i = 0; i < n_keys; i++)
        if (!expr_equal(n->order[i].expr, keys[i].expr) || n->order[i].desc != keys[i].desc ||
            n->order[i].nulls_first != keys[i].nulls_first)
            return false;
    return true;
}

double limit_value(const struct expr *limit, const struct expr *offset)
{
    if (!limit)
        return 0;
    double n = limit->op != EXPR_CONST ? param_probe_size_of(limit, 100)
               : limit->value.null     ? 0
                                       : (double)limit->value.u.i64;
    if (n > 0 && offset)
        n += offset->op == EXPR_CONST && !offset->value.null ? (double)offset->value.u.i64
                                                             : param_probe_size_of(offset, 0);
    return n;
}

/* Returns the sort key `key` of `n` in terms of the new names `outs`, or NULL if they lack it. */
static struct expr *rename_key(struct planner *p, const struct pnode *n, const struct expr *key,
                               struct expr **outs, uint32_t n_outs)
{
    int32_t at = node_find(n, key);
    if (at >= 0 && (uint32_t)at < n_outs)
        return outs[at];
    for (uint32_t i = 0; order_key_value(key) != key && i < n_outs && i < n->n_outs; i++)
        if (order_key_is_moved(key, key, n->outs[i]))
            return order_key_move(p, key, outs[i], false);
    return NULL;
}

void node_rename(struct planner *p, struct pnode *n, struct expr **outs, uint32_t n_outs)
{
    struct expr_order *order = arena_array(p->arena, struct expr_order, n->n_order + 1);
    uint32_t kept = 0;
    for (; kept < n->n_order; kept++) {
        order[kept] = n->order[kept];
        order[kept].expr = rename_key(p, n, order[kept].expr, outs, n_outs);
        if (!order[kept].expr)
            break;
    }
    n->order = order;
    n->n_order = kept;
    n->outs = outs;
    n->n_outs = n_outs;
}

struct pnode *node_sort(struct planner *p, struct pnode *child, const struct expr_order *keys,
                        uint32_t n, struct expr *limit, struct expr *offset)
{
    if (n == 0 || node_ordered_by(child, keys, n))
        return child;
    child = node_with_keys(p, child, keys, n);
    struct pnode *s = node_new(p, PLAN_OP_SORT, child, NULL);
    s->sort = arena_memdup(p->arena, keys, n * sizeof *keys);
    s->n_sort = n;
    s->order = s->sort;
    s->n_order = n;
    if ((limit ? expr_traits(limit) : 0) & EXPR_HAS_VOLATILE ||
        (offset ? expr_traits(offset) : 0) & EXPR_HAS_VOLATILE)
        limit = offset = NULL; /* the LIMIT above would get other numbers */
    s->limit = limit;
    s->offset = offset;
    double kept = limit_value(limit, offset);
    if (kept > 0 && kept < s->rows)
        s->rows = kept;
    node_price(p, s);
    return s;
}
