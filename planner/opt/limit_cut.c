/* limit_cut.c: decides how many rows a LIMIT needs, and where a query's input may be cut off. */
#include <math.h>

#include "base/config/optimization.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/opt/access/access_nearest.h"
#include "planner/opt/limit_int.h"
#include "planner/opt/node/estimate.h"
#include "planner/opt/node/order_key.h"
#include "planner/opt/node/param_probe.h"
#include "types/func/func_oid.h"

struct expr *limit_constant(struct planner *p, int64_t value)
{
    return expr_const_int(p->arena, TYPE_INT8, value);
}

struct expr *limit_capped(struct planner *p, struct expr *count)
{
    struct expr *e = expr_new(p->arena, EXPR_LEAST, TYPE_INT8, -1, 2);
    e->args[0] = count;
    e->args[1] = limit_constant(p, INT64_MAX / 2);
    return e;
}

struct expr *limit_count_taken(struct planner *p, const struct query *q)
{
    struct expr *sum;
    struct err ignored;
    if (!OPTIMIZATION(limit_pushdown) || limit_value(q->limit, NULL) <= 0 || q->locks ||
        q->has_srf || q->command != PLAN_SELECT || !is_for_all(q->limit) ||
        (q->offset && !is_for_all(q->offset)) || (query_traits(p->b, q) & EXPR_HAS_VOLATILE))
        return NULL;
    if (!q->offset)
        return q->limit;
    struct expr *offset = expr_int8_or(p->arena, q->offset, 0);
    if (resolve_oper_name(p->b, "+", limit_capped(p, q->limit), limit_capped(p, offset), NULL, &sum,
                          &ignored) ||
        expr_fold(p->arena, sum, p->opt->env, false, &sum, &ignored))
        return NULL;
    param_probe_set_size(sum, limit_value(q->limit, q->offset), p->arena);
    return sum;
}

bool limit_is_plain(const struct query *q)
{
    return !q->has_agg && !q->has_window && !q->distinct && !q->has_srf;
}

struct pnode *limit_add_node(struct limited *l, struct pnode *rows, double n_rows)
{
    struct pnode *n = node_new(l->p, PLAN_OP_LIMIT, rows, NULL);
    n->limit = l->taken;
    n->rows = fmin(n->rows, n_rows);
    node_price(l->p, n);
    n->cost = cost_of_part(rows, n_rows);
    return n;
}

struct pnode *limit_add_cut(struct limited *l, struct pnode *rows, uint32_t n_keys, bool by_runs,
                            double n_rows)
{
    struct pnode *n = limit_add_node(l, node_with_keys(l->p, rows, l->order, n_keys), n_rows);
    n->with_ties = true;
    n->by_runs = by_runs;
    n->sort = arena_memdup(l->p->arena, l->order, n_keys * sizeof *l->order);
    n->n_sort = n_keys;
    return n;
}

void limit_set_order(struct planner *p, struct query *q, const struct expr_order *keys,
                     uint32_t n_keys)
{
    struct target *targets = arena_array(p->arena, struct target, q->n_targets + n_keys);
    for (uint32_t i = 0; i < q->n_targets; i++)
        targets[i] = q->targets[i];
    q->targets = targets;
    q->sort = arena_array(p->arena, struct sort_item, n_keys + 1);
    for (uint32_t i = 0; i < n_keys; i++) {
        q->sort[q->n_sort++] = (struct sort_item){q->n_targets, keys[i].desc, keys[i].nulls_first};
        targets[q->n_targets++] = (struct target){.expr = keys[i].expr, .junk = true};
    }
}

/* ---- the keys at which the input may end ---- */

static bool is_grouped_by(const struct query *q, const struct expr *key)
{
    for (uint32_t i = 0; i < q->n_group; i++)
        if (order_key_follows(key, q->group[i]))
            return true;
    return false;
}

static bool is_distinct_on(const struct query *q, uint32_t target)
{
    for (uint32_t i = 0; i < q->n_distinct_on; i++)
        if (q->distinct_on[i] == target)
            return true;
    return !q->n_distinct_on;
}

struct window_sight {
    const struct query *q;
    uint32_t window;
    bool looks_ahead;   /* A call reads an unknown number of later rows. */
    int64_t rows_ahead; /* The most later rows that any other call reads. */
};

static void note_shift(struct window_sight *s, const struct expr *call)
{
    const struct expr *offset = call->n_args > 1 ? call->args[1] : NULL;
    if (offset && (offset->op != EXPR_CONST || offset->value.null)) {
        s->looks_ahead = true;
        return;
    }
    int64_t rows = offset ? offset->value.u.i32 : 1;
    rows = call->func < FN_LEAD_ANYELEMENT ? -rows : rows;
    if (rows > s->rows_ahead)
        s->rows_ahead = rows;
    s->looks_ahead |= rows > 0 && s->q->windows[s->window].n_partition;
}

static bool find_look_ahead(const struct expr *e, void *arg, bool *stop)
{
    enum { CURRENT_ROW = 2 };
    struct window_sight *s = arg;
    if (e->op != EXPR_WINDOW || e->index != s->window)
        return true;
    if (func_info(e->func)->kind == PROKIND_AGGREGATE)
        s->looks_ahead |= s->q->windows[s->window].end_kind > CURRENT_ROW;
    else if (e->func >= FN_LAG_ANYELEMENT && e->func <= FN_LEAD_ANYCOMPATIBLE_INT4_ANYCOMPATIBLE)
        note_shift(s, e);
    else
        s->looks_ahead |= e->func < FN_ROW_NUMBER || e->func > FN_DENSE_RANK;
    return true;
}

int64_t limit_count_rows_ahead(const struct query *q)
{
    struct window_sight sight = {.q = q};
    for (; sight.window < q->n_windows; sight.window++)
        for (uint32_t i = 0; !q->windows[sight.window].n_partition && i < q->n_targets; i++)
            expr_walk(q->targets[i].expr, find_look_ahead, &sight);
    return sight.rows_ahead;
}

/* Returns whether the functions over `window` depend on no rows that sort later by ORDER BY key
 * number `at`, apart from those that limit_count_rows_ahead counts. */
static bool window_ends_with(const struct limited *l, uint32_t window, uint32_t at)
{
    const struct window_spec *w = &l->q->windows[window];
    const struct expr_order *key = &l->order[at];
    struct window_sight sight = {.q = l->q, .window = window};
    for (uint32_t i = 0; i < w->n_partition; i++)
        if (order_key_follows(key->expr, w->partition[i]))
            return true;
    if (at || !w->n_order || !expr_equal(w->order->expr, key->expr) ||
        w->order->desc != key->desc || w->order->nulls_first != key->nulls_first)
        return false;
    for (uint32_t i = 0; i < l->q->n_targets; i++)
        expr_walk(l->q->targets[i].expr, find_look_ahead, &sight);
    return !sight.looks_ahead;
}

bool limit_may_cut_by(const struct limited *l, uint32_t at)
{
    const struct query *q = l->q;
    bool is_search = nearest_distance(&l->order[at]) && may_copy_expr(l->order[at].expr);
    uint32_t refused = EXPR_HAS_AGG | EXPR_HAS_WINDOW | (is_search ? 0 : EXPR_HAS_SUBQUERY);
    bool may = !(expr_traits(l->order[at].expr) & refused) &&
               (!q->has_agg || is_grouped_by(q, l->order[at].expr)) &&
               is_distinct_on(q, q->sort[at].target);
    for (uint32_t w = 0; may && w < q->n_windows; w++)
        may = window_ends_with(l, w, at);
    return may;
}

double limit_count_run(const struct limited *l, uint32_t n_keys, double rows)
{
    struct expr **values = arena_array(l->p->arena, struct expr *, n_keys);
    for (uint32_t i = 0; i < n_keys; i++)
        values[i] = order_key_value(l->order[i].expr);
    return rows / estimate_groups(l->p, values, n_keys, rows);
}

uint32_t limit_count_group_keys(const struct query *q)
{
    uint32_t n = 0;
    if (!q->having || !q->limit || q->n_sets || q->has_window || q->distinct || q->has_srf)
        return 0;
    while (n < q->n_sort && is_grouped_by(q, q->targets[q->sort[n].target].expr))
        n++;
    return n;
}

/* ---- rows that no group combines ---- */

static bool is_group_column(const struct query *q, const struct rel *rel, int32_t attnum)
{
    for (uint32_t i = 0; i < q->n_group; i++) {
        const struct expr *e = q->group[i];
        if (e->op == EXPR_COLUMN && e->rel == rel->number &&
            rel->columns[e->index].attnum == attnum)
            return true;
    }
    return false;
}

/* The key of a table with children does not cover their rows. A deferrable key, which can have
 * duplicates during a transaction, has no primary index. */
static bool groups_by_primary_key(const struct query *q, const struct rel *rel)
{
    if (rel->kind != REL_TABLE || rel->object->relation->system ||
        (rel->partitioned && !is_partitioned(rel->object)))
        return false;
    const struct cat_relation *table = rel->object->relation;
    for (const struct cat_index *x = table->indexes; x < table->indexes + table->n_indexes; x++) {
        bool is_grouped = x->primary;
        for (uint32_t k = 0; is_grouped && k < x->n_keys; k++)
            is_grouped = is_group_column(q, rel, x->keys[k].attnum);
        if (is_grouped)
            return true;
    }
    return false;
}

bool limit_keeps_apart(const struct limited *l, const struct join_node *j)
{
    if (l->q->distinct)
        return false;
    if (j->is_leaf)
        return groups_by_primary_key(l->q, l->p->b->rels[j->rel]);
    bool only_filters = !j->right || j->type == PLAN_JOIN_SEMI || j->type == PLAN_JOIN_ANTI;
    return j->left && j->type != PLAN_JOIN_FULL && limit_keeps_apart(l, j->left) &&
           (only_filters || limit_keeps_apart(l, j->right));
}
