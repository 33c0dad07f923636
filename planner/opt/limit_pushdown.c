/* limit_pushdown.c: chooses how a query's LIMIT reduces the rows that its FROM clause gives. */
#include "planner/opt/limit_pushdown.h"

#include <math.h>

#include "base/config/optimization.h"
#include "planner/opt/access/access_nearest.h"
#include "planner/opt/join_int.h"
#include "planner/opt/key_hints.h"
#include "planner/opt/limit_int.h"
#include "planner/opt/node/cost_inputs.h"
#include "planner/opt/node/estimate.h"
#include "planner/opt/node/order_key.h"
#include "planner/opt/node/speculation.h"
#include "planner/opt/parameterized_path.h"
#include "planner/opt/subquery_cache.h"

/* Plans `from` with the query's conditions, for the first `n_order` sort keys and a LIMIT. */
static int plan_under(struct limited *l, struct join_node *from, struct expr *limit,
                      struct expr *offset, uint32_t n_order, struct pnode **out, struct err *err)
{
    struct planner *p = l->p;
    /* Save the LIMIT and OFFSET of the enclosing query. */
    struct expr *outer_limit = p->limit, *outer_offset = p->offset;
    p->limit = limit;
    p->offset = limit ? offset : NULL;
    int rc = plan_from(p, from, l->terms, l->n_terms, l->order, n_order, out, err);
    p->limit = outer_limit;
    p->offset = outer_offset;
    return rc;
}

/* Works like plan_under, but lets a vector index give the order approximately. */
static int plan_nearest(struct limited *l, struct join_node *from, struct expr *limit,
                        struct expr *offset, uint32_t n_order, struct pnode **out, struct err *err)
{
    const struct expr *outer = l->p->nearest;
    l->p->nearest = n_order == 1 ? nearest_distance(l->order) : NULL;
    int rc = plan_under(l, from, limit, offset, n_order, out, err);
    l->p->nearest = outer;
    return rc;
}

/* ---- only the order into a subquery ---- */

struct ordered_read {
    struct planner *p;
    const struct pnode *plain; /* The first plan, whose columns the new plan must have. */
    struct expr_order *order;  /* Its keys sort columns of the subquery. */
    uint32_t n_order;
    const struct rel *searched; /* If set, the order is p->nearest over this subquery instead. */
    bool may_sort;              /* An arm that does not have the order is sorted. */
};

/* Returns the target of `q` that key `i` sorts. */
static struct expr *find_target(const struct ordered_read *r, const struct query *q, uint32_t i)
{
    return q->targets[order_key_column(r->order[i].expr)->index].expr;
}

static bool may_stream(const struct ordered_read *r, const struct query *q)
{
    if (q->has_agg || q->has_window || q->has_srf || q->distinct || q->n_sort > r->n_order ||
        q->locks || (q->set && q->set != SET_UNION_ALL))
        return false;
    for (uint32_t i = 0; i < q->n_sort; i++) /* Another key would decide the order of ties. */
        if (!order_key_is_moved(q->targets[q->sort[i].target].expr, r->order[i].expr,
                                find_target(r, q, i)))
            return false;
    for (uint32_t i = 0; i < q->n_arms; i++)
        if (!may_stream(r, q->arms[i]))
            return false;
    for (uint32_t i = 0; i < r->n_order; i++)
        if (find_target(r, q, i)->op != EXPR_COLUMN)
            return false;
    return true;
}

/* Sets *out to the rows of `q` in order, or to NULL if they would have to be sorted. */
static int plan_arm(const struct ordered_read *r, const struct query *q, struct pnode **out,
                    struct err *err)
{
    struct planner *p = r->p;
    struct expr_order *order = arena_memdup(p->arena, r->order, r->n_order * sizeof *order);
    struct expr **terms = NULL;
    uint32_t n_terms = 0, capacity = 0;
    struct pnode *rows;
    for (uint32_t i = 0; i < r->n_order; i++)
        order[i].expr = order_key_move(p, order[i].expr, find_target(r, q, i), false);
    split_terms(p->arena, q->where, &terms, &n_terms, &capacity);
    *out = NULL;
    int rc = plan_from(p, q->from, terms, n_terms, order, r->n_order, &rows, err);
    if (!rc && r->may_sort && !node_ordered_by(rows, order, r->n_order))
        rows = node_sort(p, rows, order, r->n_order, NULL, NULL);
    if (rc || !node_ordered_by(rows, order, r->n_order))
        return rc;
    struct pnode *n = *out = node_new(p, PLAN_OP_PROJECT, rows, NULL);
    n->n_outs = r->plain->n_outs;
    n->outs = arena_array(p->arena, struct expr *, n->n_outs + r->n_order);
    n->defs = arena_array(p->arena, struct expr *, n->n_outs + r->n_order);
    for (uint32_t i = 0; i < n->n_outs; i++) {
        n->outs[i] = r->plain->outs[i];
        n->defs[i] = q->targets[i].expr;
    }
    for (uint32_t i = 0; i < r->n_order; i++) { /* The arms are merged by their collation keys. */
        if (node_find(n, r->order[i].expr) >= 0)
            continue;
        n->defs[n->n_outs] = order[i].expr;
        n->outs[n->n_outs++] = r->order[i].expr;
    }
    n->order = r->order;
    n->n_order = r->n_order;
    node_price(p, n);
    return 0;
}

/* A callback for expr_rewrite that replaces a subquery's column by its definition. */
static struct expr *replace_column(struct expr *e, void *subquery, struct err *err)
{
    const struct rel *rel = subquery;
    return e->op == EXPR_COLUMN && e->rel == rel->number && e->index < rel->query->n_targets
               ? rel->query->targets[e->index].expr
               : e;
}

/* Works like plan_arm for the distance in p->nearest, which becomes an additional column. */
static int plan_nearest_arm(const struct ordered_read *r, const struct query *arm,
                            struct pnode **out, struct err *err)
{
    struct planner *p = r->p;
    struct query q = *arm;
    struct rel rel = {.number = r->searched->number, .query = &q};
    struct pnode columns = {.n_outs = r->plain->n_outs + 1};
    uint32_t last = r->plain->n_outs;
    q.targets = arena_array(p->arena, struct target, last + 1);
    columns.outs = arena_array(p->arena, struct expr *, last + 1);
    for (uint32_t i = 0; i < last; i++) {
        q.targets[i] = arm->targets[i];
        columns.outs[i] = r->plain->outs[i];
    }
    q.n_targets = last;
    columns.outs[last] = r->order->expr;
    if (expr_rewrite(p->arena, r->order->expr, replace_column, &rel, &q.targets[last].expr, err))
        return err->code;
    struct expr_order key = {.expr = expr_column(p->arena, rel.number, last, TYPE_FLOAT8, -1)};
    p->nearest = q.targets[last].expr;
    struct ordered_read by_column = {p, &columns, &key, 1, .may_sort = r->may_sort};
    int rc = plan_arm(&by_column, &q, out, err);
    p->nearest = r->order->expr;
    if (!rc && *out)
        (*out)->order = r->order;
    return rc;
}

static int plan_arms(const struct ordered_read *r, const struct query *q, struct pnode **out,
                     struct err *err)
{
    int rc = q->set        ? plan_arms(r, q->arms[0], out, err)
             : r->searched ? plan_nearest_arm(r, q, out, err)
                           : plan_arm(r, q, out, err);
    for (uint32_t i = 1; !rc && *out && i < q->n_arms; i++) {
        struct pnode *earlier = *out;
        rc = plan_arms(r, q->arms[i], out, err);
        if (rc || !*out)
            break;
        struct pnode *n = node_new(r->p, PLAN_OP_MERGE_APPEND, earlier, *out);
        n->sort = r->order;
        n->n_sort = r->n_order;
        n->rows += (*out)->rows;
        node_price(r->p, n);
        *out = n;
    }
    return rc;
}

int try_ordered_subquery(struct planner *p, const struct rel *rel, const struct expr_order *order,
                         uint32_t n_order, struct unit *u, struct err *err)
{
    double taken = limit_value(p->limit, p->offset);
    if (!n_order || taken <= 0 || !OPTIMIZATION(ordered_subquery))
        return 0;
    bool is_nearest = order->expr == p->nearest &&
                      (!rel->query->set || (!p->b->has_guards && may_copy_expr(order->expr)));
    for (uint32_t i = 0; !is_nearest && i < n_order; i++)
        if (!order_key_column(order[i].expr) ||
            node_find(u->node, order_key_column(order[i].expr)) < 0)
            return 0;
    struct ordered_read r = {p, u->node, arena_memdup(p->arena, order, n_order * sizeof *order),
                             is_nearest ? 0 : n_order, is_nearest ? rel : NULL};
    if (!count_parameterized_tables(p, rel) || !may_stream(&r, rel->query))
        return 0;
    const struct search *outer_hints = p->key_hints;
    struct pnode *rows = NULL;
    p->key_hints = key_hints_find(p, rel, u->terms, u->n_terms);
    r.n_order = n_order;
    /* A sort would compute the distance of rows that the conditions above it reject. */
    r.may_sort = is_nearest && rel->query->set && !u->n_terms;
    int rc = plan_arms(&r, rel->query, &rows, err);
    p->key_hints = outer_hints;
    if (rc || !rows || (r.may_sort && !nearest_is_approximate(rows)))
        return rc;
    rows = node_filter(p, rows, u->terms, u->n_terms);
    const struct pnode *sorted = node_sort(p, u->node, order, n_order, p->limit, p->offset);
    u->leads = OPTIMIZATION_CHOOSES(ordered_subquery, cost_of_part(rows, taken) < sorted->cost);
    if (u->leads)
        u->node = rows;
    return 0;
}

/* ---- below LEFT JOINs ---- */

static bool decides_alone(const struct limited *l, const struct join_node *j, uint32_t n_keys)
{
    struct relset rels = {0};
    bool alone = true;
    relset_add_join(&rels, j);
    for (uint32_t i = 0; i < n_keys; i++)
        alone &= reads_only(l->order[i].expr, &rels);
    for (uint32_t i = 0; i < l->n_terms; i++)
        alone &= reads_only(l->terms[i], &rels);
    return alone;
}

/* Returns the smallest part of FROM that determines which rows come first. It descends into the
 * left side of LEFT JOINs as long as WHERE and the first `n_keys` sort keys read only that side. */
static struct join_node *find_deciding(const struct limited *l, uint32_t n_keys)
{
    struct join_node *j = l->q->from;
    while (!j->is_leaf && j->type == PLAN_JOIN_LEFT && decides_alone(l, j->left, n_keys))
        j = j->left;
    return j;
}

/* Returns whether `j` can be planned once more. Planning rewrites WITH queries, grouping sets and
 * groups over joins. *count is the number of join nodes so far, and bounds the planning time. */
static bool may_plan_again(const struct planner *p, const struct join_node *j, uint32_t *count)
{
    if (!j)
        return true;
    if (++*count >= 2 * DP_MAX)
        return false;
    if (!j->is_leaf)
        return may_plan_again(p, j->left, count) && may_plan_again(p, j->right, count);
    const struct rel *rel = p->b->rels[j->rel];
    if (rel->kind != REL_SUBQUERY)
        return rel->kind == REL_TABLE;
    const struct query *q = rel->query;
    if (!q->n_params)
        return !q->has_agg && !q->distinct && count_parameterized_tables(p, rel);
    return !q->set && !q->n_ctes && !q->n_sets && !q->locks && !q->reads_varying && q->from &&
           q->from->is_leaf && may_plan_again(p, q->from, count);
}

/* Returns how many leading sort keys can cut off *parents, which it sets to the left side of the
 * query's LEFT JOINs. */
static uint32_t find_parents(const struct limited *l, struct join_node **parents)
{
    const struct query *q = l->q;
    uint32_t n = 0;
    if (!q->n_sort || q->having || q->n_sets || q->n_params || nearest_distance(l->order) ||
        !OPTIMIZATION(limit_parents))
        return 0;
    *parents = find_deciding(l, 1);
    if (*parents == q->from || limit_count_rows_ahead(q) ||
        !may_plan_again(l->p, *parents, &(uint32_t){0}))
        return 0;
    while (n < q->n_sort && limit_may_cut_by(l, n) && decides_alone(l, *parents, n + 1))
        n++;
    return n;
}

/* Replaces *rows, the rows that are needed of `deciding`, by their join with the rest of FROM. */
static int join_rest(struct limited *l, struct join_node *deciding, struct pnode **rows,
                     struct err *err)
{
    struct planner *p = l->p;
    struct planned_join outer = p->planned;
    struct limited joins = {.p = p};
    (*rows)->n_order = 0; /* The join may return unmatched rows last, so the order is lost. */
    p->planned = (struct planned_join){deciding, *rows};
    int rc = plan_under(&joins, l->q->from, NULL, NULL, 0, rows, err);
    p->planned = outer;
    return rc;
}

static struct pnode *take_first_rows(struct limited *l, struct pnode *rows)
{
    rows = node_sort(l->p, rows, l->order, l->q->n_sort, l->taken, NULL);
    return limit_add_node(l, rows, limit_value(l->taken, NULL));
}

/* ---- by a prefix of the ORDER BY keys ---- */

/* Returns the cost of `rows` and the least that the operators above them add. A row costs more if
 * it needs a vector distance as its sort key. */
static double price_with_rest(const struct limited *l, const struct pnode *rows)
{
    enum { DISTANCE_FACTOR = 10 };
    bool has_distance = l->q->n_sort && nearest_distance(l->order);
    return rows->cost + rows->rows * (has_distance ? DISTANCE_FACTOR * ROW_ABOVE : ROW_ABOVE);
}

/* Returns the table in `j` whose rows the query's groups stand for, if the first `n_keys` sort keys
 * read only that table and no outer join pads it. Otherwise returns NULL. */
static struct join_node *find_grouped_table(const struct limited *l, struct join_node *j,
                                            uint32_t n_keys)
{
    if (!j || (!j->is_leaf && j->type == PLAN_JOIN_FULL))
        return NULL;
    if (!j->is_leaf) {
        struct join_node *left = find_grouped_table(l, j->left, n_keys);
        return left || j->type != PLAN_JOIN_INNER ? left : find_grouped_table(l, j->right, n_keys);
    }
    struct relset rels = {0};
    relset_add(&rels, j->rel);
    for (uint32_t i = 0; i < n_keys; i++)
        if (!reads_only(l->order[i].expr, &rels) || !may_speculate(l->order[i].expr))
            return NULL;
    return limit_keeps_apart(l, j) ? j : NULL;
}

/* Returns the factor by which `key_count` keys of a lookup join can have more rows than average. */
static double find_lookup_skew(struct planner *p, const struct pnode *lookup, double key_count)
{
    struct rel *rel = lookup->rel;
    if (!lookup->index || lookup->full_key || lookup->n_keys != 1)
        return 1;
    for (uint32_t i = 0; i < rel->n_columns; i++)
        if (rel->columns[i].attnum == lookup->index->keys[0].attnum)
            return key_skew(p, rel_column_expr(p->b, rel, i), key_count);
    return 1;
}

/* Returns the price of the first `needed` rows of `n`, which joins children to sorted parents. The
 * first parents may have the most children. As in the join search, lookups are therefore priced at
 * the geometric mean of their average and their worst case. */
static double price_sorted_parents(struct planner *p, const struct pnode *n, double needed)
{
    double share = fmin(needed / n->rows, 1), cost = cost_of_part(n, needed);
    for (; n->kind == PLAN_OP_PROJECT || n->kind == PLAN_OP_LOOKUP_JOIN; n = n->child[0])
        if (n->kind == PLAN_OP_LOOKUP_JOIN)
            cost += share * (n->cost - n->child[0]->cost) *
                    (sqrt(find_lookup_skew(p, n, fmax(share * n->child[0]->rows, 1))) - 1);
    return cost;
}

/* Plans `from` for its first `needed` rows in the order of `n_keys` sort keys. If no index gives
 * that order, tries to sort the table that the groups stand for, and to join the others to its rows
 * in turn. That must clearly beat `best_cost`, the price of the best plan so far. *out may still
 * lack the order. */
static int plan_in_order(struct limited *l, struct join_node *from, double needed, uint32_t n_keys,
                         double best_cost, struct pnode **out, struct err *err)
{
    struct planner *p = l->p;
    struct expr *limit = limit_constant(p, (int64_t)needed + 1);
    int rc = plan_under(l, from, limit, NULL, n_keys, out, err);
    if (rc || (*out)->n_order || from->is_leaf || p->b->has_guards ||
        !OPTIMIZATION(limit_sorted_parents))
        return rc;
    struct join_node *table = find_grouped_table(l, from, n_keys), *parents;
    if (!table || (find_parents(l, &parents) && parents == table)) /* try_parents sorts less. */
        return 0;
    struct limited own = {.p = p}, rest = {.p = p, .order = l->order};
    struct relset rels = {0};
    own.terms = arena_array(p->arena, struct expr *, l->n_terms + 1);
    rest.terms = arena_array(p->arena, struct expr *, l->n_terms + 1);
    relset_add(&rels, table->rel);
    for (uint32_t i = 0; i < l->n_terms; i++) { /* A view's conditions stay above the sort. */
        struct expr *term = l->terms[i];
        struct limited *to = reads_only(term, &rels) && may_speculate(term) ? &own : &rest;
        to->terms[to->n_terms++] = term;
    }
    struct planned_join outer = p->planned;
    struct pnode *rows;
    if (plan_under(&own, table, NULL, NULL, 0, &rows, err))
        return err->code;
    p->planned = (struct planned_join){table, node_sort(p, rows, l->order, n_keys, NULL, NULL)};
    rc = plan_under(&rest, from, limit, NULL, n_keys, &rows, err);
    p->planned = outer;
    /* The ordinary plan often gets this much cheaper later, by aggregating before its joins. */
    enum { EAGER_GAIN = 2 };
    if (!rc && OPTIMIZATION_CHOOSES(limit_sorted_parents,
                                    EAGER_GAIN * price_sorted_parents(p, rows, needed) < best_cost))
        *out = rows;
    return rc;
}

/* Tries a plan that reads rows in the order of the first `n_keys` ORDER BY keys and stops early.
 * *best is initially the plan that reads all rows, and is replaced if the new plan is cheaper. */
static int try_prefix(struct limited *l, struct join_node *from, uint32_t n_keys, double all_rows,
                      struct pnode **best, struct err *err)
{
    struct planner *p = l->p;
    struct pnode *rows;
    /* Each further run has at least one of the rows ahead, whatever the order within the runs. */
    int64_t ahead = limit_count_rows_ahead(l->q);
    bool by_runs = l->q->has_agg || l->q->distinct || ahead;
    double run = nearest_distance(l->order) ? 1 : limit_count_run(l, n_keys, all_rows);
    double taken = limit_value(l->taken, NULL) + (double)ahead;
    double needed = by_runs ? taken * run : taken + run;
    if (!OPTIMIZATION_CHOOSES(limit_prefix, needed <= all_rows / 2))
        return 0;
    /* An approximate order can separate the rows of a run, which only DISTINCT tolerates. */
    bool needs_whole_runs = by_runs && (l->q->has_agg || l->q->has_window);
    int rc = needs_whole_runs
                 ? plan_in_order(l, from, needed, n_keys, price_with_rest(l, *best), &rows, err)
                 : plan_nearest(l, from, limit_constant(p, (int64_t)needed + 1), NULL, n_keys,
                                &rows, err);
    if (rc || !node_ordered_by(rows, l->order, n_keys))
        return rc;
    struct pnode *n = limit_add_cut(l, rows, n_keys, by_runs, needed);
    n->n_order = nearest_is_approximate(rows) ? 0 : n->n_order;
    if (ahead && (resolve_oper_name(p->b, "+", limit_capped(p, l->taken), limit_constant(p, ahead),
                                    NULL, &n->limit, err) ||
                  expr_fold(p->arena, n->limit, p->opt->env, false, &n->limit, err)))
        return err->code;
    if (OPTIMIZATION_CHOOSES(limit_prefix, price_with_rest(l, n) < price_with_rest(l, *best)))
        *best = n;
    return 0;
}

/* ---- groups that HAVING may reject ---- */

uint32_t count_streaming_keys(struct planner *p, const struct query *q, const struct pnode *rows)
{
    uint32_t n = limit_count_group_keys(q);
    while (n && !node_ordered_by(rows, sort_keys(p, q), n))
        n--;
    return n;
}

struct pnode *limit_groups(struct planner *p, struct query *q, struct pnode *groups,
                           uint32_t n_keys)
{
    struct limited l = {.p = p, .q = q, .taken = n_keys ? limit_count_taken(p, q) : NULL};
    if (!l.taken || n_keys == q->n_sort)
        return groups;
    l.order = sort_keys(p, q);
    return limit_add_cut(&l, groups, n_keys, false, limit_value(l.taken, NULL));
}

/* Returns whether a lookup join can switch to a hash table of its rows when it runs for long. */
static bool may_switch_to_hashing(const struct pnode *lookup)
{
    const struct cat_index *x = lookup->index;
    bool may = OPTIMIZATION(lookup_join_switch) && !(x && x->predicate);
    for (uint32_t k = 0; may && x && k < lookup->n_keys && k < x->n_keys; k++)
        may = x->keys[k].attnum && is_integer_key(lookup->left_keys[k]);
    return may;
}

/* Returns whether reading all of the ordered plan `n` costs at most `worst`. Its lookup joins may
 * cost more, because stopping early also saves the hash tables of the ordinary plan. Those that can
 * switch to such a table limit their loss, which is enough if an early stop `is_likely`. */
static bool is_risk_acceptable(const struct pnode *n, double worst, bool is_likely)
{
    enum { JOIN_FACTOR = 4 };
    const struct pnode *first = n;
    double cost = n->cost;
    for (; first->kind == PLAN_OP_PROJECT ||
           (first->kind == PLAN_OP_LOOKUP_JOIN && !follows_entries(first));
         first = first->child[0])
        if (is_likely && first->kind == PLAN_OP_LOOKUP_JOIN && may_switch_to_hashing(first))
            cost -= first->cost - first->child[0]->cost;
    return first->cost <= worst && cost <= worst * JOIN_FACTOR;
}

/* Tries a plan that reads rows in group order with a budget, which must suffice if nearly all
 * groups pass HAVING. `all` is the plan that reads all rows, and a group has `group_rows` of them.
 * If *best already streams, the new plan must be cheaper than what precedes its first row. */
static int try_streaming_with_budget(struct limited *l, struct join_node *from,
                                     const struct pnode *all, double group_rows,
                                     struct pnode **best, struct err *err)
{
    double least = TRIAL_COST_SHARE * (*best == all ? price_with_rest(l, all) : (*best)->startup);
    if (!OPTIMIZATION(page_trial) || !OPTIMIZATION(streaming_groups) || l->q->n_params ||
        (*best != all && least < (double)OPTIMIZATION(limit_prefix_cost)))
        return 0;

    for (uint32_t n = 1; n <= limit_count_group_keys(l->q) && n <= PREFIX_MAX; n++) {
        struct pnode *rows;
        double needed = limit_value(l->taken, NULL) * group_rows + limit_count_run(l, n, all->rows);
        if (!OPTIMIZATION_CHOOSES(page_trial, needed <= TRIAL_COST_SHARE * all->rows))
            continue;

        struct expr *limit = limit_constant(l->p, (int64_t)fmin(needed, INT32_MAX) + 1);
        if (plan_under(l, from, limit, NULL, n, &rows, err))
            return err->code;

        double cost = cost_of_part(rows, needed) + needed * ROW_ABOVE;
        if (OPTIMIZATION_CHOOSES(page_trial, cost < least) && node_ordered_by(rows, l->order, n)) {
            l->fallback.least_cost = least = cost;
            l->fallback.is_required = true;
            *best = rows;
        }
    }
    return 0;
}

/* Tries plans that read rows in group order, so that execution can stop once enough groups have
 * passed HAVING. The selectivity of HAVING is only a guess. If it rejects every group, all rows are
 * read in order, which through an index can cost a hundred times as much as a table scan. A plan
 * whose worst case exceeds LOSS_MAX times the ordinary plan's cost therefore needs a budget. A
 * table is sorted for this purpose only if many groups are known to pass. */
static int try_streaming(struct limited *l, struct join_node *from, struct pnode **best,
                         struct err *err)
{
    enum { GROUPS_A_RESULT = 10, LOSS_MAX = 8 };
    struct planner *p = l->p;
    const struct query *q = l->q;
    const struct pnode *all = *best;
    double all_rows = all->rows, least = all->cost + all_rows * ROW_ABOVE;
    double worst = least * LOSS_MAX;
    double group = all_rows / estimate_groups(p, q->group, q->n_group, all_rows);
    for (uint32_t n = 1; n <= limit_count_group_keys(q) && n <= PREFIX_MAX; n++) {
        struct pnode *rows;
        double needed =
            limit_value(l->taken, NULL) * GROUPS_A_RESULT * group + limit_count_run(l, n, all_rows);
        if (!OPTIMIZATION_CHOOSES(streaming_groups, needed <= all_rows / 2))
            continue;
        bool is_likely = OPTIMIZATION_CHOOSES(streaming_groups, limit_having_is_common(l, group));
        int rc = is_likely ? plan_in_order(l, from, needed, n, least, &rows, err)
                           : plan_under(l, from, limit_constant(p, (int64_t)needed + 1), NULL, n,
                                        &rows, err);
        if (rc)
            return rc;
        double cost = cost_of_part(rows, needed) + needed * ROW_ABOVE;
        if (OPTIMIZATION_CHOOSES(streaming_groups,
                                 cost < least && is_risk_acceptable(rows, worst, is_likely)) &&
            node_ordered_by(rows, l->order, n)) {
            least = cost;
            l->fallback.least_cost = cost_of_part(rows, needed / GROUPS_A_RESULT);
            l->fallback.is_required = OPTIMIZATION_IS_FORCED(page_trial) && !q->n_params;
            *best = rows;
        }
    }
    return try_streaming_with_budget(l, from, all, group, best, err);
}

/* ---- choosing among the orders ---- */

/* Returns the rows of `n` without the limits that a partitioned table gives to its partitions. */
static double count_unlimited(const struct pnode *n)
{
    const struct pnode *below = n->child[0];
    if (n->kind == PLAN_OP_APPEND)
        return count_unlimited(below) + count_unlimited(n->child[1]);
    if (n->kind == PLAN_OP_LIMIT || n->kind == PLAN_OP_SORT)
        return count_unlimited(below);
    if (n->kind == PLAN_OP_FILTER || n->kind == PLAN_OP_PROJECT)
        return n->rows * count_unlimited(below) / fmax(below->rows, 1);
    return n->rows;
}

/* Returns whether `from` can be planned again, and its plan `all` costs enough to try that. */
static bool may_try_other_plans(const struct limited *l, const struct join_node *from,
                                const struct pnode *all)
{
    uint32_t n_tables = 0;
    return l->taken && !all->n_order && !l->q->n_sets &&
           price_with_rest(l, all) >= OPTIMIZATION(limit_prefix_cost) &&
           may_plan_again(l->p, from, &n_tables);
}

/* Replaces *rows, the plan that reads all of `from`, if one that stops early is cheaper. */
static int try_prefixes(struct limited *l, struct join_node *from, struct pnode **rows,
                        struct err *err)
{
    const struct query *q = l->q;
    double all_rows = (*rows)->rows;
    uint32_t most = q->n_sort - (limit_is_plain(q) && q->n_sort && !q->with_ties);
    if (!may_try_other_plans(l, from, *rows))
        return 0;
    if (q->having)
        return try_streaming(l, from, rows, err);
    int rc = 0;
    all_rows = fmax(all_rows, count_unlimited(*rows));
    for (uint32_t n = 0; !rc && n < most && n < PREFIX_MAX && limit_may_cut_by(l, n); n++)
        rc = try_prefix(l, from, n + 1, all_rows, rows, err);
    return rc;
}

/* Returns whether try_incremental_sort applies to the query, whose plan so far is `all`. */
static bool may_sort_incrementally(const struct limited *l, const struct pnode *all)
{
    const struct query *q = l->q;
    uint32_t n_tables = 0;
    if (!q->locks)
        return false;
    struct query unlocked = *q;
    unlocked.locks = false; /* The locks themselves count as volatile. */
    return q->n_sort > 1 && !all->n_order && q->command == PLAN_SELECT && limit_is_plain(q) &&
           limit_value(q->limit, q->offset) > 0 &&
           OPTIMIZATION_CHOOSES(incremental_sort, all->cost + all->rows * ROW_ABOVE >=
                                                      OPTIMIZATION(limit_prefix_cost)) &&
           has_tables_only(l->p, q->from, &n_tables) &&
           !(query_traits(l->p->b, &unlocked) & EXPR_HAS_VOLATILE);
}

/* Locking can skip any number of rows, so the input cannot be cut off. Tries to read it in the
 * order of the first sort keys, and to sort only as much of it as is asked for. */
static int try_incremental_sort(struct limited *l, struct pnode **best, struct err *err)
{
    struct planner *p = l->p;
    const struct query *q = l->q;
    double all_rows = (*best)->rows, taken = limit_value(q->limit, q->offset);
    double least = cost_of_part(node_sort(p, *best, l->order, q->n_sort, NULL, NULL), taken);
    for (uint32_t n = 1; n < q->n_sort && n <= PREFIX_MAX && limit_may_cut_by(l, n - 1); n++) {
        struct pnode *rows;
        double needed = fmin(taken + limit_count_run(l, n, all_rows), INT32_MAX);
        if (!OPTIMIZATION_CHOOSES(incremental_sort, needed <= all_rows / 2))
            continue;
        if (plan_under(l, q->from, limit_constant(p, (int64_t)needed + 1), NULL, n, &rows, err))
            return err->code;
        double cost = cost_of_part(rows, needed) + needed * ROW_ABOVE;
        if (!node_ordered_by(rows, l->order, n) ||
            !OPTIMIZATION_CHOOSES(incremental_sort, cost < least))
            continue;
        least = cost;
        *best = node_sort(p, rows, l->order, q->n_sort, NULL, NULL);
        if (*best == rows)
            break;
        (*best)->n_partition = n;
        (*best)->startup = fmin(cost, (*best)->startup);
    }
    return 0;
}

/* Gives a query without ORDER BY the sort keys `keys`, if that lets its LIMIT end a scan. */
static int try_order(struct limited *l, const struct expr_order *keys, uint32_t n_keys,
                     struct pnode **rows, struct err *err)
{
    const struct pnode *all = *rows;
    struct query sorted = *l->q;
    struct limited trial = *l;
    limit_set_order(l->p, &sorted, keys, n_keys);
    trial.q = &sorted;
    trial.order = sort_keys(l->p, &sorted);
    int rc = try_prefixes(&trial, sorted.from, rows, err);
    if (rc || *rows == all)
        return rc;

    *l->q = sorted;
    l->order = trial.order;
    l->fallback = trial.fallback;
    return 0;
}

/* An index may sort the column by its own collation, or bytewise. */
static int try_group_order(struct limited *l, struct expr *column, struct pnode **rows,
                           struct err *err)
{
    const struct pnode *all = *rows;
    struct expr_order key = {.expr = order_key_make(l->p, column)};
    int rc = try_order(l, &key, 1, rows, err);
    if (rc || *rows != all || key.expr == column)
        return rc;
    key.expr = column;
    return try_order(l, &key, 1, rows, err);
}

/* Works like try_prefixes for a query without ORDER BY. Its rows may come in the order of the
 * only window, or of any grouping column. */
static int try_free_orders(struct limited *l, struct pnode **rows, struct err *err)
{
    const struct query *q = l->q;
    const struct pnode *all = *rows;
    if (q->distinct)
        return 0;
    if (q->has_window)
        return q->n_windows == 1 && !q->windows->n_partition && !q->has_agg
                   ? try_order(l, q->windows->order, q->windows->n_order, rows, err)
                   : 0;
    int rc = 0;
    for (uint32_t i = 0; !rc && *rows == all && i < q->n_group && i < PREFIX_MAX; i++)
        if (q->group[i]->op == EXPR_COLUMN)
            rc = try_group_order(l, q->group[i], rows, err);
    return rc;
}

/* ---- parents before their children ---- */

/* Tries to cut off the left side of LEFT JOINs below groups, DISTINCT, windows or more sort keys.
 * Each of its rows gives at least one row of the join, so its first rows decide the result. *best
 * is the plan that joins all rows, or NULL if the join can be planned only once. In that case the
 * cut is made only if it needs no full sort, and *best otherwise stays NULL. */
static int try_parents(struct limited *l, struct pnode **best, struct err *err)
{
    struct planner *p = l->p;
    const struct query *q = l->q;
    struct join_node *parents = NULL;
    struct pnode *rows;
    uint32_t n_keys = find_parents(l, &parents);
    if (!n_keys)
        return 0;
    double taken = fmin(limit_value(l->taken, NULL), INT32_MAX);
    bool by_runs = (q->has_agg || q->distinct) && !limit_keeps_apart(l, parents);
    bool is_exact = !by_runs && n_keys == q->n_sort && !q->with_ties && !q->has_window;
    if (plan_under(l, parents, limit_constant(p, (int64_t)taken + 1), NULL, n_keys, &rows, err))
        return err->code;
    double run = is_exact ? 0 : limit_count_run(l, n_keys, rows->rows);
    double needed = fmin(by_runs ? taken * run : taken + run, INT32_MAX);
    if (!OPTIMIZATION_CHOOSES(limit_parents, needed <= rows->rows / 2))
        return 0;
    if (rows->n_order && needed > 2 * taken && /* The index may not be worth it for so many. */
        plan_under(l, parents, limit_constant(p, (int64_t)needed + 1), NULL, n_keys, &rows, err))
        return err->code;
    if (!*best && !is_exact && !node_ordered_by(rows, l->order, n_keys))
        return 0;
    rows = is_exact ? take_first_rows(l, rows)
                    : limit_add_cut(l, node_sort(p, rows, l->order, n_keys, NULL, NULL), n_keys,
                                    by_runs, needed);
    if (join_rest(l, parents, &rows, err))
        return err->code;
    if (!*best ||
        OPTIMIZATION_CHOOSES(limit_parents, price_with_rest(l, rows) < price_with_rest(l, *best)))
        *best = rows;
    return 0;
}

/* ---- entry point ---- */

/* Returns whether WHERE equates the sort key `key` with a constant or a parameter. */
static bool has_one_value(const struct limited *l, const struct expr *key)
{
    const struct expr *column = order_key_column(key);
    for (uint32_t i = 0; column && i < l->n_terms; i++) {
        const struct expr *term = l->terms[i];
        if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
            oper_strategy(term->oper) != STRATEGY_EQ)
            continue;
        const struct expr *value = expr_bare(term->args[1]);
        if ((value->op == EXPR_CONST || value->op == EXPR_PARAM) &&
            expr_equal(expr_bare(term->args[0]), column) &&
            type_is_equal_alike(column->type, term->args[1]->type))
            return true;
    }
    return false;
}

/* An index can then give the order even if it lacks the dropped columns. */
static void drop_fixed_keys(struct limited *l)
{
    for (; l->q->n_sort > 1 && has_one_value(l, l->order->expr); l->order++) {
        l->q->sort++;
        l->q->n_sort--;
    }
}

bool may_order_before_sets(const struct query *q)
{
    if (!q->has_srf || !q->n_sort || limit_value(q->limit, q->offset) <= 0 || q->with_ties ||
        q->has_agg || q->has_window || q->distinct || q->n_params || !OPTIMIZATION(limit_pushdown))
        return false;
    for (uint32_t i = 0; i < q->n_sort; i++)
        if (!order_key_column(q->targets[q->sort[i].target].expr))
            return false;
    return true;
}

struct only_call {
    const struct expr *call;
    bool has_others;
};

static bool find_only_call(const struct expr *e, void *arg, bool *stop)
{
    struct only_call *found = arg;
    if (e->op == EXPR_AGG) {
        found->has_others |= found->call && !expr_equal(found->call, e);
        found->call = e;
    }
    return true;
}

/* Returns the only aggregate of `q` if it is min or max of a UNION ALL's column, or else NULL. */
static const struct expr *find_union_extreme(struct planner *p, const struct query *q)
{
    const struct rel *rel = q->from && q->from->is_leaf ? p->b->rels[q->from->rel] : NULL;
    struct only_call found = {0};
    if (!q->has_agg || !rel || rel->kind != REL_SUBQUERY || rel->query->set != SET_UNION_ALL ||
        q->n_group || q->n_sets || q->having || q->n_windows || !OPTIMIZATION(minmax_index) ||
        (query_traits(p->b, q) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)))
        return NULL;
    for (uint32_t i = 0; i < q->n_targets; i++)
        expr_walk(q->targets[i].expr, find_only_call, &found);
    const struct expr *call = found.has_others ? NULL : found.call;
    return call && is_extreme(call) && order_key_column(order_key_of_extreme(p, call).expr) ? call
                                                                                            : NULL;
}

/* Reads only the first value that is not NULL, if the arms have indexes for the order of `call`. */
static int plan_union_extreme(struct limited *l, const struct expr *call, struct pnode **out,
                              struct err *err)
{
    struct planner *p = l->p;
    struct expr_order *key = arena_new(p->arena, struct expr_order);
    struct expr **terms = arena_array(p->arena, struct expr *, l->n_terms + 1);
    *key = order_key_of_extreme(p, call);
    key->nulls_first = key->desc;
    struct expr *has_value = expr_null_test(p->arena, key->expr, true);
    for (uint32_t i = 0; i < l->n_terms; i++)
        terms[i] = l->terms[i];
    terms[l->n_terms++] = has_value;
    l->terms = terms;
    l->order = key;
    l->taken = limit_constant(p, 1);
    int rc = plan_under(l, l->q->from, l->taken, NULL, 1, out, err);
    if (!rc && node_ordered_by(*out, key, 1))
        *out = limit_add_node(l, *out, 1);
    return rc;
}

/* Replaces *plan, which is the ordinary plan of `from`, by one that stops earlier if that is
 * cheaper. If `from` is only the part of FROM that decides the first rows, joins the rest to it. */
static int try_reading_less(struct limited *l, struct join_node *from,
                            const struct cached_view *view, struct pnode **plan, struct err *err)
{
    struct pnode *all = *plan;
    int rc = 0;
    if (l->taken)
        rc = l->q->n_sort ? try_prefixes(l, from, plan, err) : try_free_orders(l, plan, err);
    else if (may_sort_incrementally(l, all))
        rc = try_incremental_sort(l, plan, err);
    if (rc)
        return rc;

    if (from != l->q->from) {
        *plan = take_first_rows(l, *plan);
        return join_rest(l, from, plan, err);
    }

    if (*plan == all && may_try_other_plans(l, from, all))
        rc = try_parents(l, plan, err);
    if (rc || nearest_is_approximate(*plan))
        return rc;
    if (*plan == all)
        return plan_kept(l->p, l->q, view, l->terms, l->n_terms, plan, err);

    if (!l->q->having)
        l->fallback.least_cost = price_with_rest(l, *plan);
    if (OPTIMIZATION(page_trial) && !l->q->n_params)
        l->fallback.rows = all;
    l->fallback.order = l->order;
    return 0;
}

int plan_rows_needed(struct planner *p, struct query *q, struct expr **terms, uint32_t n_terms,
                     const struct expr_order *order, struct pnode **out,
                     struct limit_fallback *fallback, struct err *err)
{
    *fallback = (struct limit_fallback){0};
    struct limited l = {p, q, terms, n_terms, order, q->from ? limit_count_taken(p, q) : NULL};
    bool plain = limit_is_plain(q), is_exact = l.taken && plain && !q->with_ties;

    const struct expr *extreme = find_union_extreme(p, q);
    if (extreme)
        return plan_union_extreme(&l, extreme, out, err);
    if (may_order_before_sets(q)) { /* The count is only an estimate, because a set can be empty. */
        double rows = fmin(limit_value(q->limit, q->offset), INT32_MAX);
        return plan_under(&l, q->from, limit_constant(p, (int64_t)rows), NULL, q->n_sort, out, err);
    }

    if (is_exact) {
        limit_expose_subquery(&l);
        drop_fixed_keys(&l);
    }
    struct join_node *from = is_exact && !q->n_params ? find_deciding(&l, q->n_sort) : q->from;
    if (q->from && OPTIMIZATION(row_number_limit))
        limit_numbered(&l);
    int rc = is_exact ? limit_subquery(&l, err) : 0;

    *out = NULL;
    if (!rc && from == q->from && l.taken && !may_plan_again(p, from, &(uint32_t){0}))
        rc = try_parents(&l, out, err);
    if (rc || *out)
        return rc;

    struct cached_view view = l.taken ? (struct cached_view){0} : subquery_cache_save_view(p, q);
    rc = plan_nearest(&l, from, plain && !q->with_ties ? q->limit : NULL, q->offset,
                      plain ? q->n_sort : 0, out, err);
    if (rc || try_reading_less(&l, from, &view, out, err))
        return err->code;

    *fallback = l.fallback;
    return 0;
}
