/* limit_subquery.c: gives subqueries and the arms of a UNION ALL a LIMIT of their own. */
#include <string.h>

#include "base/config/optimization.h"
#include "planner/opt/limit_int.h"
#include "planner/opt/limit_pushdown.h"
#include "planner/opt/node/order_key.h"
#include "types/func/func_oid.h"

static bool has_own_order(const struct query *q)
{
    return q->limit || q->offset || q->n_sort;
}

/* Returns whether `value`, a target of `sub`, runs no subquery twice if it also has a collation
 * key. Only the query's own sort takes the key from the computed value. */
static bool may_add_key(const struct planner *p, const struct query *sub, const struct expr *value)
{
    const struct rel *rel = sub->from && sub->from->is_leaf ? p->b->rels[sub->from->rel] : NULL;
    return may_copy_expr(value) ||
           (rel && rel->kind == REL_TABLE && !rel->partitioned && !sub->distinct);
}

/* Gives the subquery `sub`, or each arm of a UNION ALL, the ORDER BY and LIMIT of the outer query
 * where that is safe. columns[i] is the position of sort key i in the target list of `sub`. */
static void limit_query(struct limited *l, struct query *sub, const uint32_t *columns)
{
    struct planner *p = l->p;
    uint32_t n_keys = l->q->n_sort, n_targets = sub->n_targets;
    if (has_own_order(sub) || sub->n_distinct_on || sub->has_srf || sub->locks ||
        sub->command != PLAN_SELECT)
        return;
    for (uint32_t i = 0; sub->set == SET_UNION_ALL && i < sub->n_arms; i++)
        limit_query(l, sub->arms[i], columns);
    if (sub->set)
        return;
    struct sort_item *sort = arena_array(p->arena, struct sort_item, n_keys);
    struct target *targets = arena_array(p->arena, struct target, n_targets + n_keys);
    memcpy(targets, sub->targets, n_targets * sizeof *targets);
    for (uint32_t i = 0; i < n_keys; i++) {
        struct expr *value = targets[columns[i]].expr;
        struct expr *key =
            order_key_move(p, l->order[i].expr, value, sub->has_agg || sub->distinct);
        sort[i] = (struct sort_item){columns[i], l->order[i].desc, l->order[i].nulls_first};
        if (key == value)
            continue;
        if (!may_add_key(p, sub, value))
            return;
        sort[i].target = n_targets;
        targets[n_targets++] = (struct target){.expr = key, .junk = true};
    }
    sub->limit = l->taken;
    sub->sort = sort;
    sub->n_sort = n_keys;
    sub->targets = targets;
    sub->n_targets = n_targets;
}

/* Returns the position of each ORDER BY key among the columns of the subquery `rel`, or NULL if a
 * key is not one of its columns. */
static uint32_t *find_columns(struct limited *l, const struct rel *rel)
{
    uint32_t *columns = arena_array(l->p->arena, uint32_t, l->q->n_sort + 1);
    for (uint32_t i = 0; i < l->q->n_sort; i++) {
        const struct expr *e = order_key_column(l->order[i].expr);
        if (!e || e->rel != rel->number || e->index >= rel->query->n_targets)
            return NULL;
        columns[i] = e->index;
    }
    return columns;
}

void limit_expose_subquery(struct limited *l)
{
    struct join_node *j = l->q->from;
    struct expr *where = l->q->where;
    uint32_t capacity = 0;
    for (; !j->is_leaf && j->type == PLAN_JOIN_INNER && j->left && !j->right; j = j->left)
        if (j->on)
            where = expr_both(l->p->arena, j->on, where);
    if (j == l->q->from || !j->is_leaf || l->p->b->rels[j->rel]->kind != REL_SUBQUERY ||
        l->q->n_params)
        return;
    l->q->from = j;
    l->q->where = where;
    l->terms = NULL;
    l->n_terms = 0;
    split_terms(l->p->arena, where, &l->terms, &l->n_terms, &capacity);
}

/* Returns whether the first rows of `sub`, as it is written, are also the first of the query. */
static bool takes_first_rows(const struct limited *l, const struct query *sub,
                             const uint32_t *columns)
{
    if (sub->limit || sub->offset || sub->locks || sub->may_lock || sub->command != PLAN_SELECT ||
        l->q->n_params || l->q->n_sort > sub->n_sort || !(sub->n_sort || sub->n_group))
        return false;
    for (uint32_t i = 0; i < l->q->n_sort; i++)
        if (!order_key_is_moved(sub->targets[sub->sort[i].target].expr, l->order[i].expr,
                                sub->targets[columns[i]].expr) ||
            sub->sort[i].desc != l->order[i].desc ||
            sub->sort[i].nulls_first != l->order[i].nulls_first)
            return false;
    return true;
}

int limit_subquery(struct limited *l, struct err *err)
{
    const struct rel *rel = l->q->from->is_leaf ? l->p->b->rels[l->q->from->rel] : NULL;
    if (!rel || rel->kind != REL_SUBQUERY || (expr_traits(l->taken) & EXPR_HAS_OUTER))
        return 0;
    uint32_t *columns = find_columns(l, rel);
    bool keeps_order = columns && takes_first_rows(l, rel->query, columns);
    if (!columns || !(keeps_order || l->q->n_sort))
        return 0;
    int rc = push_terms(l->p, rel, &l->terms, &l->n_terms, err);
    if (rc || l->n_terms)
        return rc;
    if (keeps_order)
        rel->query->limit = l->taken;
    else
        limit_query(l, rel->query, columns);
    return 0;
}

/* If `term` compares a row_number() or rank() column of the subquery `rel` with a value n using <=,
 * < or =, returns the row limit GREATEST(1, n). Otherwise returns NULL. */
static struct expr *read_last_number(struct planner *p, const struct rel *rel,
                                     const struct expr *term)
{
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2)
        return NULL;
    const struct expr *column = term->args[0];
    enum opclass_strategy op = oper_strategy(term->oper);
    if (op == STRATEGY_NONE || op > STRATEGY_EQ || column->op != EXPR_COLUMN ||
        column->rel != rel->number || column->index >= rel->query->n_targets ||
        !is_for_all(term->args[1]) ||
        (expr_traits(term->args[1]) & (EXPR_HAS_OUTER | EXPR_FALLIBLE)))
        return NULL;
    const struct expr *call = rel->query->targets[column->index].expr;
    struct expr *e = expr_new(p->arena, EXPR_GREATEST, TYPE_INT8, -1, 2);
    struct err ignored;
    e->args[0] = limit_constant(p, 1);
    if (call->op != EXPR_WINDOW || (call->func != FN_ROW_NUMBER && call->func != FN_RANK) ||
        !(e->args[1] = fit_value(p, term->args[1], TYPE_INT8)) ||
        expr_fold(p->arena, e, p->opt->env, false, &e, &ignored))
        return NULL;
    return e;
}

void limit_numbered(struct limited *l)
{
    const struct rel *rel = l->q->from->is_leaf ? l->p->b->rels[l->q->from->rel] : NULL;
    struct query *sub = rel && rel->kind == REL_SUBQUERY ? rel->query : NULL;
    if (!sub || sub->n_windows != 1 || sub->windows->n_partition || !sub->windows->n_order ||
        has_own_order(sub) || sub->distinct || sub->has_srf ||
        (query_traits(l->p->b, sub) & EXPR_HAS_VOLATILE))
        return;
    for (uint32_t i = 0; i < l->n_terms && !sub->limit; i++)
        sub->limit = read_last_number(l->p, rel, l->terms[i]);
    if (!sub->limit)
        return;
    sub->with_ties = true;
    limit_set_order(l->p, sub, sub->windows->order, sub->windows->n_order);
}

/* Returns whether the window only ranks rows, and has a sort by exactly its keys below it. */
static bool ranks_sorted_rows(const struct pnode *window)
{
    const struct pnode *sort = window->child[0];
    if (sort->kind != PLAN_OP_SORT || sort->own || sort->limit || sort->n_sort != window->n_sort)
        return false;
    for (uint32_t i = 0; i < sort->n_sort; i++)
        if (!expr_equal(sort->sort[i].expr, window->sort[i].expr))
            return false;
    for (uint32_t i = 0; i < window->n_calls; i++)
        if (window->calls[i]->func < FN_ROW_NUMBER || window->calls[i]->func > FN_DENSE_RANK)
            return false;
    return true;
}

void limit_ranks(struct planner *p, const struct rel *rel, struct expr *const *terms,
                 uint32_t n_terms, struct pnode *rows)
{
    const struct query *q = rel->query;
    while (rows->kind == PLAN_OP_PROJECT)
        rows = rows->child[0];
    if (!OPTIMIZATION(partition_top_n) || rows->kind != PLAN_OP_WINDOW || !rows->n_partition ||
        rows->n_sort == rows->n_partition || !ranks_sorted_rows(rows) ||
        (query_traits(p->b, q) & EXPR_HAS_VOLATILE))
        return;
    for (uint32_t i = 0; i < n_terms && !rows->limit; i++) {
        struct expr *last = read_last_number(p, rel, terms[i]);
        if (last && rows->window == &q->windows[q->targets[terms[i]->args[0]->index].expr->index])
            rows->limit = last;
    }
}

void limit_arms(struct planner *p, struct query *q, const struct expr_order *order)
{
    struct limited l = {.p = p, .q = q, .order = order, .taken = limit_count_taken(p, q)};
    uint32_t *columns = arena_array(p->arena, uint32_t, q->n_sort + 1);
    if (!l.taken || q->with_ties || q->set != SET_UNION_ALL || !q->n_sort ||
        (expr_traits(l.taken) & EXPR_HAS_OUTER))
        return;
    for (uint32_t i = 0; i < q->n_sort; i++) {
        columns[i] = q->sort[i].target;
        if (q->targets[columns[i]].junk || order[i].expr->op != EXPR_COLUMN)
            return;
    }
    for (uint32_t i = 0; i < q->n_arms; i++)
        limit_query(&l, q->arms[i], columns);
}
