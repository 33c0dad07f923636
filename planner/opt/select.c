/* select.c: everything of a SELECT above its FROM: grouping, windows, set-returning targets,
 * DISTINCT, ORDER BY, LIMIT, sets, CTEs. */
#include <string.h>

#include "planner/bind/collate.h"
#include "planner/bind/stored_context.h"
#include "planner/opt/access/access_nearest.h"
#include "planner/opt/eager_aggregation.h"
#include "planner/opt/limit_pushdown.h"
#include "planner/opt/long_texts.h"
#include "planner/opt/node/estimate.h"
#include "planner/opt/node/learned_rows.h"
#include "planner/opt/node/order_key.h"
#include "planner/opt/partitioned.h"
#include "planner/opt/subquery_aggregate.h"
#include "planner/opt/sum_offsets.h"
#include "planner/opt/window_order.h"
#include "planner/rewrite/constant_propagation.h"
#include "planner/rewrite/recheck.h"
#include "types/func/func_oid.h"

/* ---- collecting sub-expressions ---- */

struct collect {
    struct planner *p;
    enum expr_op op;
    uint32_t window;           /* WINDOW: only calls of this one */
    const struct pnode *below; /* SRF: its columns need not be computed */
    struct expr **items;
    uint32_t n, cap;
};

struct inner_search {
    const struct pnode *below;
    const struct expr *call;
    bool found;
};

static bool find_inner(const struct expr *e, void *arg, bool *stop)
{
    struct inner_search *s = arg;
    if (e != s->call && node_find(s->below, e) >= 0)
        return false;
    s->found |= *stop = e->op == EXPR_SRF && e != s->call;
    return true;
}

/* Does a set-returning call take rows of another one that must be there first? */
static bool has_inner_set(const struct expr *call, const struct pnode *below)
{
    struct inner_search search = {.below = below, .call = call};
    expr_walk(call, find_inner, &search);
    return search.found;
}

static bool collect_op(const struct expr *e, void *arg, bool *stop)
{
    struct collect *c = arg;
    if (c->below && node_find(c->below, e) >= 0)
        return false;
    if (e->op != c->op || (e->op == EXPR_SRF && has_inner_set(e, c->below)))
        return true;
    if (e->op == EXPR_WINDOW && e->index != c->window)
        return true;
    for (uint32_t i = 0; i < c->n; i++)
        if (expr_equal(c->items[i], e))
            return false;
    c->items = bind_grow(c->p->b, c->items, c->n, &c->cap, sizeof *c->items);
    c->items[c->n++] = (struct expr *)e;
    return false;
}

static void collect_all(struct query *q, struct collect *c)
{
    for (uint32_t i = 0; i < q->n_targets; i++)
        expr_walk(q->targets[i].expr, collect_op, c);
    if (q->having)
        expr_walk(q->having, collect_op, c);
    for (uint32_t w = 0; w < q->n_windows; w++) {
        for (uint32_t i = 0; i < q->windows[w].n_partition; i++)
            expr_walk(q->windows[w].partition[i], collect_op, c);
        for (uint32_t i = 0; i < q->windows[w].n_order; i++)
            expr_walk(q->windows[w].order[i].expr, collect_op, c);
    }
    if (c->op == EXPR_AGG && q->n_windows) {
        struct collect windows = {.p = c->p, .op = EXPR_WINDOW};
        for (uint32_t w = 0; w < q->n_windows; w++) {
            windows.window = w;
            for (uint32_t i = 0; i < q->n_targets; i++)
                expr_walk(q->targets[i].expr, collect_op, &windows);
        }
        for (uint32_t i = 0; i < windows.n; i++)
            for (uint32_t k = 0; k < windows.items[i]->n_args; k++)
                expr_walk(windows.items[i]->args[k], collect_op, c);
    }
}

/* ---- aggregation ---- */

/* FILTER comes before the arguments: what could fail or be missed there is computed only for rows
 * that pass. The calls by new names; parents go on knowing them by the old ones. */
static struct expr **guard_calls(struct planner *p, struct expr **calls, uint32_t n,
                                 struct pnode **child)
{
    struct expr **out = arena_memdup(p->arena, calls, n * sizeof *calls);
    for (uint32_t i = 0; i < n; i++) {
        struct expr_agg *agg = calls[i]->agg;
        uint32_t traits = 0;
        for (uint32_t k = 0; k < calls[i]->n_args; k++)
            traits |= expr_traits(calls[i]->args[k]);
        for (uint32_t k = 0; k < agg->n_order; k++)
            traits |= expr_traits(agg->order[k].expr);
        if (!agg->filter || !(traits & (EXPR_FALLIBLE | EXPR_HAS_VOLATILE)))
            continue;
        *child = node_with(p, *child, &agg->filter, 1);
        out[i] = expr_clone(p->arena, calls[i]);
        for (uint32_t k = 0; k < out[i]->n_args; k++)
            if (out[i]->args[k]->op != EXPR_CONST)
                out[i]->args[k] = make_case(p, agg->filter, out[i]->args[k], NULL);
        for (uint32_t k = 0; k < agg->n_order; k++)
            out[i]->agg->order[k].expr = make_case(p, agg->filter, agg->order[k].expr, NULL);
    }
    return out;
}

/* shown: how parents name the calls. */
static struct pnode *make_aggregate(struct planner *p, struct query *q, struct pnode *child,
                                    struct collect *calls, struct expr **shown)
{
    uint32_t n_in = q->n_group, cap = q->n_group;
    struct expr **inputs = NULL;
    inputs = arena_array(p->arena, struct expr *, cap + 1);
    memcpy(inputs, q->group, q->n_group * sizeof *inputs);
    for (uint32_t i = 0; i < calls->n; i++) {
        const struct expr *e = calls->items[i];
        uint32_t more = e->n_args + (e->agg->filter ? 1 : 0) + e->agg->n_order;
        struct expr **bigger = arena_array(p->arena, struct expr *, n_in + more + 1);
        memcpy(bigger, inputs, n_in * sizeof *bigger);
        inputs = bigger;
        for (uint32_t k = 0; k < e->n_args; k++)
            inputs[n_in++] = e->args[k];
        for (uint32_t k = 0; k < e->agg->n_order; k++)
            inputs[n_in++] = e->agg->order[k].expr;
    }
    /* Below: exactly the columns aggregation reads, and those FILTER conditions read. */
    child = node_with(p, child, inputs, n_in);
    struct pnode *a = node_new(p, PLAN_OP_AGGREGATE, child, NULL);
    a->group = q->group;
    a->n_group = q->n_group;
    a->calls = calls->items;
    a->n_calls = calls->n;
    a->sets = q->sets;
    a->n_sets = q->n_sets;
    a->n_order = 0;
    struct expr **outs = arena_array(p->arena, struct expr *, q->n_group + calls->n + 1);
    memcpy(outs, q->group, q->n_group * sizeof *outs);
    memcpy(outs + q->n_group, shown, calls->n * sizeof *outs);
    a->outs = outs;
    a->n_outs = q->n_group + calls->n;
    a->rows = q->n_group ? estimate_groups(p, q->group, q->n_group, child->rows) : 1;
    if (q->n_sets > 1)
        a->rows *= q->n_sets;
    learned_correct_groups(p, a, child);
    node_price(p, a);
    return a;
}

static struct expr *grouping_bitmap(struct planner *p)
{
    struct expr *e = expr_new(p->arena, EXPR_COLUMN, TYPE_INT8, -1, 0);
    e->rel = UINT32_MAX - 1;
    return e;
}

struct grouping_args {
    struct planner *p;
    struct query *q;
    struct expr *bitmap;
};

static int call_oper(struct planner *p, const char *name, struct expr *a, struct expr *b,
                     struct expr **out, struct err *err)
{
    return resolve_oper_name(p->b, name, a, b, NULL, out, err);
}

/* The bitmap has 63. */
static struct expr *refuse_grouping(struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "GROUPING of a column after the first 63 columns of GROUP BY is not supported");
    return NULL;
}

/* The position of the key, or n_group. The binder relabels constants that are keys. */
static uint32_t find_group_key(const struct query *q, const struct expr *e)
{
    for (uint32_t i = 0; i < q->n_group; i++) {
        const struct expr *key = q->group[i];
        bool is_constant = e->op == EXPR_CONST || e->op == EXPR_PARAM;
        if (expr_equal(key, e) ||
            (is_constant && key->op == EXPR_RELABEL && expr_equal(key->args[0], e)))
            return i;
    }
    return q->n_group;
}

/* GROUPING(a, b) = 2 * absent(a) + absent(b), from the bitmap of absent group columns. */
static struct expr *change_grouping(struct expr *e, void *arg, struct err *err)
{
    struct grouping_args *g = arg;
    if (e->op != EXPR_GROUPING)
        return e;
    struct expr *sum = expr_const_int(g->p->arena, TYPE_INT8, 0);
    for (uint32_t i = 0; i < e->n_args; i++) {
        uint32_t at = find_group_key(g->q, e->args[i]);
        if (at == g->q->n_group) {
            err_set(
                err, ERR_GROUPING_ERROR,
                "arguments to GROUPING must be grouping expressions of the associated query level");
            return NULL;
        }
        if (g->bitmap && at >= 63)
            return refuse_grouping(err);
        struct expr *bit, *twice;
        struct datum shift = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)at};
        if (!g->bitmap)
            continue;
        if (call_oper(g->p, ">>", g->bitmap, expr_const(g->p->arena, TYPE_INT4, -1, &shift), &bit,
                      err) ||
            call_oper(g->p, "&", bit, expr_const_int(g->p->arena, TYPE_INT8, 1), &bit, err) ||
            call_oper(g->p, "*", sum, expr_const_int(g->p->arena, TYPE_INT8, 2), &twice, err) ||
            call_oper(g->p, "+", twice, bit, &sum, err))
            return NULL;
    }
    struct expr *out;
    return coerce_to(g->p->b, sum, TYPE_INT4, -1, COERCE_ASSIGNMENT, &out, err) ? NULL : out;
}

static int replace_grouping(struct planner *p, struct query *q, struct expr *bitmap,
                            struct err *err)
{
    struct grouping_args args = {p, q, bitmap};
    for (uint32_t i = 0; i < q->n_targets; i++) {
        if (!(expr_traits(q->targets[i].expr) & EXPR_HAS_AGG) &&
            q->targets[i].expr->op != EXPR_GROUPING && !bitmap)
            continue;
        int rc = expr_rewrite(p->arena, q->targets[i].expr, change_grouping, &args,
                              &q->targets[i].expr, err);
        if (rc)
            return rc;
    }
    for (uint32_t w = 0; w < q->n_windows; w++) {
        struct window_spec *spec = &q->windows[w];
        int rc = 0;
        for (uint32_t i = 0; rc == 0 && i < spec->n_partition; i++)
            rc = expr_rewrite(p->arena, spec->partition[i], change_grouping, &args,
                              &spec->partition[i], err);
        for (uint32_t i = 0; rc == 0 && i < spec->n_order; i++)
            rc = expr_rewrite(p->arena, spec->order[i].expr, change_grouping, &args,
                              &spec->order[i].expr, err);
        if (rc)
            return rc;
    }
    return q->having ? expr_rewrite(p->arena, q->having, change_grouping, &args, &q->having, err)
                     : 0;
}

static struct pnode *aggregate_rows(struct planner *p, struct query *q, struct collect calls,
                                    struct expr *bitmap, struct pnode *rows)
{
    struct expr **shown = calls.items;
    calls.items = guard_calls(p, shown, calls.n, &rows);
    calls.items = long_texts_replace_extremes(p, calls.items, calls.n, rows);
    uint32_t n_sorted = count_streaming_keys(p, q, rows);
    if (n_sorted)
        rows = node_with_keys(p, rows, sort_keys(p, q), n_sorted);
    struct pnode *a = make_aggregate(p, q, rows, &calls, shown);
    if (n_sorted) {
        a->order = a->sort = sort_keys(p, q);
        a->n_order = a->n_sort = n_sorted;
        a->startup = a->child[0]->startup;
    }
    a->own_order = true;
    if (bitmap) {
        a->grouping = bitmap;
        a->outs[a->n_outs++] = bitmap;
    }
    return a;
}

static struct pnode *filter_groups(struct planner *p, struct query *q, struct pnode *groups)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    if (!q->having)
        return groups;

    split_terms(p->arena, q->having, &terms, &n, &cap);
    if (n > 1 && node_find(groups, q->having) >= 0) { /* The AND is a key, and its parts are not. */
        terms[0] = q->having;
        n = 1;
    }
    return limit_groups(p, q, node_filter(p, groups, terms, n), groups->n_sort);
}

static int plan_grouping(struct planner *p, struct query *q, const struct limit_fallback *fallback,
                         struct pnode **node, struct err *err)
{
    struct expr *bitmap = q->n_sets ? grouping_bitmap(p) : NULL;
    int rc = replace_grouping(p, q, bitmap, err);
    if (!rc)
        rc = factor_sum_offsets(p, q, err);
    if (rc)
        return rc;
    struct collect calls = {.p = p, .op = EXPR_AGG};
    collect_all(q, &calls);
    struct pnode *all_rows = *node;
    if (!q->has_srf &&
        (rc = plan_extremes(p, q, calls.items, calls.n, plan_partitioned_scan, node, err)))
        return rc;
    if (*node != all_rows && !q->n_params)
        *node = limit_try_extremes(p, *node, all_rows);
    struct pnode *groups = aggregate_rows(p, q, calls, bitmap, *node);

    /* Even the first groups can be huge if several joins multiply their rows. */
    if (fallback->rows && (fallback->is_required || eager_may_fan_out(p, q))) {
        struct pnode *plain = aggregate_rows(p, q, calls, bitmap, fallback->rows), *all = plain;
        if (plan_eager_aggregation(p, q, &all, err))
            return err->code;
        *node = filter_groups(p, q, groups);
        if (fallback->is_required || all != plain)
            *node = limit_choose_plan(p, q, *node, filter_groups(p, q, all), fallback);
        return 0;
    }

    if (plan_eager_aggregation(p, q, &groups, err))
        return err->code;
    *node = filter_groups(p, q, subquery_aggregate_push_down(p, groups));
    return 0;
}

/* ---- windows ---- */

/* The type a window's ordering value and its frame's bounds are computed in: none overflows or
 * wraps around. */
static uint32_t range_type(uint32_t type)
{
    switch (type) {
    case TYPE_INT2:
    case TYPE_INT4:
    case TYPE_INT8:
        return TYPE_NUMERIC;
    case TYPE_FLOAT4:
        return TYPE_FLOAT8;
    case TYPE_DATE:
        return TYPE_TIMESTAMP;
    case TYPE_TIME:
        return TYPE_INTERVAL;
    default:
        return type;
    }
}

static int make_literal(struct planner *p, uint32_t type, const char *text, struct expr **out,
                        struct err *err)
{
    struct datum d = datum_bytes(text, (uint32_t)strlen(text));
    return coerce_to(p->b, expr_const(p->arena, TYPE_UNKNOWN, -1, &d), type, -1, COERCE_IMPLICIT,
                     out, err);
}

/* `by` op 'text' */
static int compare_text(struct planner *p, const char *op, struct expr *by, const char *text,
                        struct expr **out, struct err *err)
{
    struct expr *value;
    int rc = make_literal(p, by->type, text, &value, err);
    return rc ? rc : call_oper(p, op, by, value, out, err);
}

/* Infinity less infinity is no number: all numbers are within such a bound. */
static int guard_infinity(struct planner *p, const struct window_spec *w, struct expr *by,
                          bool less, bool end, struct expr **bound, struct err *err)
{
    struct expr *both[2], *e = expr_new(p->arena, EXPR_CASE, (*bound)->type, -1, 3);
    if (compare_text(p, "=", by, "Infinity", &both[0], err) ||
        compare_text(p, "=", w->range_key, less ? "Infinity" : "-Infinity", &both[1], err) ||
        make_literal(p, e->type, end != w->order[0].desc ? "Infinity" : "-Infinity", &e->args[1],
                     err))
        return err->code;
    both[0] = expr_and(p->arena, (struct expr *[]){both[0], both[1]}, 2);
    if (compare_text(p, "=", by, "-Infinity", &both[1], err)) /* The window refuses it later. */
        return err->code;
    e->args[0] = expr_or(p->arena, both, 2);
    e->args[2] = *bound;
    *bound = e;
    return 0;
}

/* Times of day are apart by hours: months and days of the offset do not count. */
static int drop_days(struct planner *p, struct expr *by, struct expr **out, struct err *err)
{
    struct datum day = datum_bytes("day", 3);
    struct expr *args[2] = {expr_const(p->arena, TYPE_TEXT, -1, &day), by};
    struct expr *days = expr_call(p->arena, FN_DATE_TRUNC_TEXT_INTERVAL, TYPE_INTERVAL, args, 2);
    struct expr *choice = *out = expr_new(p->arena, EXPR_CASE, TYPE_INTERVAL, -1, 3);
    choice->args[0] = expr_call(p->arena, FN_ISFINITE_INTERVAL, TYPE_BOOL, &by, 1);
    choice->args[2] = by;
    return call_oper(p, "-", by, days, &choice->args[1], err);
}

static struct expr *extract_field(struct planner *p, const char *field, struct expr *from)
{
    struct datum name = datum_bytes(field, (uint32_t)strlen(field));
    struct expr *args[2] = {expr_const(p->arena, TYPE_TEXT, -1, &name), from};
    return expr_call(p->arena,
                     from->type == TYPE_TIMETZ ? FN_EXTRACT_TEXT_TIMETZ : FN_EXTRACT_TEXT_INTERVAL,
                     TYPE_NUMERIC, args, 2);
}

/* A timetz as seconds at Greenwich. Its zone, which orders equal ones, lies below a microsecond. */
static int count_seconds(struct planner *p, struct expr *time, struct expr **out, struct err *err)
{
    struct expr *scale, *zone;
    if (make_literal(p, TYPE_NUMERIC, "1e-12", &scale, err) ||
        call_oper(p, "*", extract_field(p, "timezone", time), scale, &zone, err))
        return err->code;
    return call_oper(p, "-", extract_field(p, "epoch", time), zone, out, err);
}

/* `*offset` PRECEDING or FOLLOWING as a value per row; then `*offset` says whether it is negative
 * or no number. */
static int make_bound(struct planner *p, const struct window_spec *w, bool end,
                      struct expr **offset, struct expr **out, struct err *err)
{
    if (!*offset)
        return 0;
    struct expr *by = *offset, *wrong[2];
    bool less = ((end ? w->end_kind : w->start_kind) == 1) != w->order[0].desc;
    bool has_nan = by->type == TYPE_NUMERIC || by->type == TYPE_FLOAT8;
    uint32_t type = w->order[0].expr->type;
    int rc = type == TYPE_TIME || type == TYPE_TIMETZ ? drop_days(p, by, &by, err) : 0;
    if (rc == 0 && type == TYPE_TIMETZ)
        by = extract_field(p, "epoch", by);
    if (rc == 0)
        rc = compare_text(p, "<", by, "0", &wrong[0], err);
    if (rc == 0 && has_nan)
        rc = compare_text(p, "=", by, "NaN", &wrong[1], err);
    if (rc == 0)
        *offset = expr_or(p->arena, wrong, 1 + has_nan);
    if (rc == 0 && by->type == TYPE_INT8)
        rc = coerce_to(p->b, by, TYPE_NUMERIC, -1, COERCE_IMPLICIT, &by, err);
    if (rc == 0)
        rc = call_oper(p, less ? "-" : "+", w->range_key, by, out, err);
    bool has_infinity = has_nan || by->type == TYPE_INTERVAL;
    if (rc || !has_infinity)
        return rc;
    const char *casts = bind_enter_stored(p->b, NULL); /* Version 15 refuses the guard's input. */
    rc = guard_infinity(p, w, by, less, end, out, err);
    bind_leave_stored(p->b, casts);
    return rc;
}

static int make_range(struct planner *p, struct window_spec *w, struct err *err)
{
    if (w->frame_mode != 1 || (!w->start_offset && !w->end_offset) || w->range_key)
        return 0;
    struct expr *key = w->order[0].expr;
    int rc = key->type == TYPE_TIMETZ ? count_seconds(p, key, &w->range_key, err)
                                      : coerce_to(p->b, key, range_type(key->type), -1,
                                                  COERCE_EXPLICIT, &w->range_key, err);
    if (rc == 0)
        rc = make_bound(p, w, false, &w->start_offset, &w->range_start, err);
    return rc ? rc : make_bound(p, w, true, &w->end_offset, &w->range_end, err);
}

static struct pnode *plan_window(struct planner *p, struct query *q, uint32_t w,
                                 struct pnode *child)
{
    struct window_spec *spec = &q->windows[w];
    struct collect calls = {.p = p, .op = EXPR_WINDOW, .window = w};
    collect_all(q, &calls);
    if (calls.n == 0)
        return child;
    uint32_t n_keys = spec->n_partition + spec->n_order, n_in = 0;
    struct expr_order *keys = arena_array(p->arena, struct expr_order, n_keys + 1);
    for (uint32_t i = 0; i < spec->n_partition; i++)
        keys[i] = (struct expr_order){.expr = spec->partition[i]};
    memcpy(keys + spec->n_partition, spec->order, spec->n_order * sizeof *keys);
    struct expr **inputs = arena_array(p->arena, struct expr *, n_keys + calls.n * 8 + 8);
    for (uint32_t i = 0; i < n_keys; i++)
        inputs[n_in++] = keys[i].expr;
    struct expr **shown = calls.items;
    calls.items = guard_calls(p, shown, calls.n, &child);
    for (uint32_t i = 0; i < calls.n; i++)
        for (uint32_t k = 0; k < calls.items[i]->n_args && k < 8; k++)
            inputs[n_in++] = calls.items[i]->args[k];
    struct expr *range[3] = {spec->range_key, spec->range_start, spec->range_end};
    for (int i = 0; i < 3; i++)
        if (range[i])
            inputs[n_in++] = range[i];
    child = node_with(p, child, inputs, n_in);
    child = node_sort(p, child, keys, n_keys, NULL, NULL);
    struct pnode *n = node_new(p, PLAN_OP_WINDOW, child, NULL);
    n->window = spec;
    n->sort = keys;
    n->n_sort = n_keys;
    n->n_partition = spec->n_partition;
    n->calls = calls.items;
    n->n_calls = calls.n;
    struct expr **outs = arena_array(p->arena, struct expr *, child->n_outs + calls.n);
    memcpy(outs, child->outs, child->n_outs * sizeof *outs);
    memcpy(outs + child->n_outs, shown, calls.n * sizeof *outs);
    n->outs = outs;
    n->n_outs = child->n_outs + calls.n;
    node_price(p, n);
    return n;
}

/* ---- set-returning targets ---- */

static struct pnode *plan_sets(struct planner *p, const struct collect *calls, struct pnode *child)
{
    struct pnode *n = node_new(p, PLAN_OP_PROJECT_SET, child, NULL);
    struct expr **outs = arena_array(p->arena, struct expr *, child->n_outs + calls->n);
    memcpy(outs, child->outs, child->n_outs * sizeof *outs);
    memcpy(outs + child->n_outs, calls->items, calls->n * sizeof *outs);
    n->outs = outs;
    n->n_outs = child->n_outs + calls->n;
    n->defs = outs;
    n->rows = child->rows * function_rows(calls->items[0]->func, calls->items[0]->args, 100);
    n->n_order = 0;
    node_price(p, n);
    return n;
}

/* Calls within calls first: each level goes through the rows of the one below. */
struct pnode *plan_srf(struct planner *p, struct expr *const *exprs, uint32_t n_exprs,
                       struct pnode *child)
{
    for (;;) {
        struct collect calls = {.p = p, .op = EXPR_SRF, .below = child};
        for (uint32_t i = 0; i < n_exprs; i++)
            expr_walk(exprs[i], collect_op, &calls);
        if (calls.n == 0)
            return child;
        child = plan_sets(p, &calls, child);
    }
}

/* ---- set operations ---- */

static struct pnode *make_distinct(struct planner *p, struct pnode *child, double rows)
{
    struct pnode *d = node_new(p, PLAN_OP_DISTINCT, child, NULL);
    d->rows = rows;
    d->n_order = 0;
    node_price(p, d);
    return d;
}

static struct pnode *rename_outs(struct planner *p, struct pnode *n, struct expr **outs,
                                 uint32_t n_outs)
{
    if (n->n_terms) { /* its conditions know the columns by their old names */
        struct pnode *project = node_new(p, PLAN_OP_PROJECT, n, NULL);
        project->defs = n->outs;
        project->n_outs = n_outs;
        node_price(p, project); /* by the old names: the new ones belong to no relation */
        node_rename(p, project, outs, n_outs);
        return project;
    }
    struct pnode *copy = arena_new(p->arena, struct pnode);
    *copy = *n;
    node_rename(p, copy, outs, n_outs);
    return copy;
}

static int plan_set(struct planner *p, struct query *q, struct pnode **out, struct err *err)
{
    uint32_t n_outs = query_output_count(q);
    struct expr **outs = arena_array(p->arena, struct expr *, n_outs + 1);
    for (uint32_t i = 0; i < n_outs; i++)
        outs[i] = q->targets[i].expr;
    struct pnode *left = NULL;
    for (uint32_t i = 0; i < q->n_arms; i++) {
        struct pnode *arm;
        int rc = plan_query(p, q->arms[i], false, &arm, err);
        if (!rc && !q->arms[i]->distinct && !q->arms[i]->limit && !q->arms[i]->offset &&
            (q->set == SET_UNION || q->set == SET_INTERSECT || q->set == SET_EXCEPT))
            rc = plan_eager_distinct(p, q->arms[i], &arm, err);
        if (rc)
            return rc;
        arm = rename_outs(p, arm, outs, n_outs);
        if (!left) {
            left = arm;
            continue;
        }
        bool append = q->set == SET_UNION || q->set == SET_UNION_ALL;
        struct pnode *n = node_new(p, append ? PLAN_OP_APPEND : PLAN_OP_SETOP, left, arm);
        n->setop = q->set == SET_INTERSECT       ? PLAN_INTERSECT
                   : q->set == SET_INTERSECT_ALL ? PLAN_INTERSECT_ALL
                   : q->set == SET_EXCEPT        ? PLAN_EXCEPT
                                                 : PLAN_EXCEPT_ALL;
        n->outs = outs;
        n->n_outs = n_outs;
        n->n_order = 0;
        n->rows = append ? left->rows + arm->rows : left->rows;
        if (q->set == SET_INTERSECT && arm->rows < n->rows)
            n->rows = arm->rows;
        node_price(p, n);
        left = n;
    }
    if (!left)
        return err_set(err, ERR_INTERNAL_ERROR, "a set operation has no inputs");
    *out = q->set == SET_UNION ? make_distinct(p, left, left->rows) : left;
    return 0;
}

static int plan_recursive(struct planner *p, struct cte *cte, struct pnode **out, struct err *err)
{
    struct query *q = cte->query;
    struct pnode *first, *next;
    int rc = plan_cte_bodies(p, q, err);
    if (rc == 0)
        rc = plan_query(p, q->arms[0], false, &first, err);
    if (rc == 0)
        rc = plan_query(p, q->arms[1], false, &next, err);
    if (rc)
        return rc;
    struct pnode *n = node_new(p, PLAN_OP_RECURSIVE, first, next);
    n->slot = cte->slot;
    n->distinct = q->set == SET_UNION;
    n->rows = first->rows * 10;
    n->n_order = 0;
    node_price(p, n);
    *out = n;
    plan_ctes_of(p, q, out);
    return 0;
}

/* Before the query that reads them, which wants to know their rows. A later one may read earlier
 * ones. */
int plan_cte_bodies(struct planner *p, struct query *q, struct err *err)
{
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        struct cte *cte = q->ctes[i];
        if (!cte->materialize || cte->n_refs == 0)
            continue;
        int rc = cte->query->in_with ? plan_dml(p, cte->query, &cte->body, err)
                 : cte->recursive    ? plan_recursive(p, cte, &cte->body, err)
                                     : plan_query(p, cte->query, false, &cte->body, err);
        if (rc)
            return rc;
        cte->rows = cte->body->rows;
    }
    return 0;
}

struct pnode *plan_spool(struct planner *p, uint32_t slot, struct pnode *body, struct query *writer,
                         struct pnode *reader)
{
    struct pnode *w = node_new(p, PLAN_OP_WITH, body, reader);
    w->slot = slot;
    w->query = writer;
    w->outs = reader->outs;
    w->n_outs = reader->n_outs;
    w->order = reader->order;
    w->n_order = reader->n_order;
    w->rows = reader->rows;
    node_price(p, w);
    return w;
}

void plan_ctes_of(struct planner *p, struct query *q, struct pnode **node)
{
    /* The last one defined may read the earlier ones: it is the innermost. */
    for (uint32_t i = q->n_ctes; i-- > 0;) {
        struct cte *cte = q->ctes[i];
        if (!cte->materialize || cte->n_refs == 0)
            continue;
        *node = plan_spool(p, cte->slot, cte->body, cte->query->in_with ? cte->query : NULL, *node);
        (*node)->varies = cte_varies(cte);
        (*node)->keeps_rows = cte->is_list || (query_traits(p->b, cte->query) & EXPR_HAS_VOLATILE);
    }
}

/* ---- locking ---- */

static struct pnode *plan_locks(struct planner *p, struct query *q, const struct recheck *recheck,
                                struct pnode *rows)
{
    struct pnode *n = node_new(p, PLAN_OP_LOCK_ROWS, recheck_add_inputs(p, recheck, rows), NULL);
    n->locks = q;
    n->recheck = recheck;
    n->n_order = 0; /* A row may get other sort keys during a wait. */
    node_price(p, n);
    p->writes = true;
    return n;
}

/* ---- ORDER BY, DISTINCT, LIMIT ---- */

struct expr_order *sort_keys(struct planner *p, const struct query *q)
{
    struct expr_order *keys = arena_array(p->arena, struct expr_order, q->n_sort + 1);
    for (uint32_t i = 0; i < q->n_sort; i++)
        keys[i] = (struct expr_order){.expr = q->targets[q->sort[i].target].expr,
                                      .desc = q->sort[i].desc,
                                      .nulls_first = q->sort[i].nulls_first};
    return keys;
}

static struct pnode *plan_distinct(struct planner *p, struct query *q, struct pnode *node,
                                   const struct expr_order *keys)
{
    if (!q->n_distinct_on)
        return make_distinct(p, node, estimate_groups(p, node->outs, node->n_outs, node->rows));
    /* DISTINCT ON: first rows per value in the order asked; sort by ORDER BY, then by what of ON it
     * leaves out. */
    struct expr_order *all =
        arena_array(p->arena, struct expr_order, q->n_sort + q->n_distinct_on + 1);
    uint32_t n = q->n_sort;
    memcpy(all, keys, q->n_sort * sizeof *all);
    for (uint32_t i = 0; i < q->n_distinct_on; i++) {
        struct expr *e = q->targets[q->distinct_on[i]].expr;
        bool there = false;
        for (uint32_t k = 0; k < n; k++)
            there |= expr_equal(all[k].expr, e);
        if (!there)
            all[n++] = (struct expr_order){.expr = e};
    }
    node = node_sort(p, node, all, n, NULL, NULL);
    struct pnode *d = node_new(p, PLAN_OP_DISTINCT, node, NULL);
    d->group = arena_array(p->arena, struct expr *, q->n_distinct_on);
    d->n_group = q->n_distinct_on;
    for (uint32_t i = 0; i < q->n_distinct_on; i++)
        d->group[i] = q->targets[q->distinct_on[i]].expr;
    d->ordered = true;
    d->rows = exprs_distinct(p, d->group, d->n_group, node->rows);
    node_price(p, d);
    return d;
}

/* Lets *node, which returns the targets, remove their duplicates before its joins. */
static int remove_duplicates_early(struct planner *p, struct query *q,
                                   const struct limit_fallback *fallback, struct pnode **node,
                                   struct err *err)
{
    if (!fallback->rows || q->has_agg || q->has_window || !eager_may_fan_out(p, q)) {
        struct pnode *rows = *node;
        if (plan_eager_distinct(p, q, node, err))
            return err->code;

        /* The new plan reads all rows, but the ordinary one may end after the first few. */
        if (*node != rows && q->limit) {
            const struct expr_order *keys = sort_keys(p, q);
            *node = limit_choose_distinct(p, q, plan_distinct(p, q, rows, keys), *node, keys);
        }
        return 0;
    }

    struct pnode *plain = node_project(p, fallback->rows, (*node)->outs, (*node)->n_outs);
    struct pnode *all = plain;
    if (plan_eager_distinct(p, q, &all, err))
        return err->code;
    if (all != plain)
        *node = limit_choose_plan(p, q, *node, all, fallback);
    return 0;
}

/* DISTINCT ON looks at the rows before their sets are spread, unless it or ORDER BY asks for one,
 * or there is no ORDER BY. */
static bool sets_come_late(const struct query *q)
{
    uint32_t traits = 0;
    for (uint32_t i = 0; i < q->n_distinct_on; i++)
        traits |= expr_traits(q->targets[q->distinct_on[i]].expr);
    for (uint32_t i = 0; i < q->n_sort; i++)
        traits |= expr_traits(q->targets[q->sort[i].target].expr);
    return q->n_distinct_on && q->n_sort && !(traits & EXPR_HAS_SRF);
}

/* Rows that OFFSET passes over are computed all the same: it shows where that fails or has effects.
 */
static bool shows_skipped(const struct query *q, uint32_t n_visible)
{
    uint32_t traits = 0;
    for (uint32_t i = 0; q->offset && !q->with_ties && i < n_visible; i++)
        traits |= expr_traits(q->targets[i].expr);
    return traits & (EXPR_HAS_VOLATILE | EXPR_FALLIBLE);
}

struct turns {
    bool plain, within; /* volatile calls of the row; such as take turns, in subqueries */
};

static bool find_turns(const struct expr *e, void *arg, bool *stop)
{
    struct turns *t = arg;
    if (e->op == EXPR_SUBQUERY && !e->n_args) {
        t->within |= (e->sub & EXPR_SUB_IN_TURN) != 0;
        return false;
    }
    const struct func_info *f = e->op == EXPR_FUNC ? func_info(e->func) : NULL;
    t->plain |= f ? f->volatility == 'v' : e->op == EXPR_SUBQUERY && (e->sub & EXPR_SUB_VOLATILE);
    return true;
}

/* ORDER BY (SELECT nextval(...)) takes its turn behind the columns before it: such subqueries are
 * values to PostgreSQL, which it does not put off until after sorting as it does volatile calls. */
static bool sorts_in_turn(const struct query *q)
{
    struct turns keys = {0}, all = {0};
    for (uint32_t i = 0; i < q->n_sort; i++)
        expr_walk(q->targets[q->sort[i].target].expr, find_turns, &keys);
    for (uint32_t i = 0; keys.within && i < q->n_targets; i++)
        expr_walk(q->targets[i].expr, find_turns, &all);
    return keys.within && !all.plain;
}

static struct pnode *plan_limit(struct planner *p, const struct query *q, struct pnode *rows,
                                struct expr_order *keys)
{
    if (!q->with_ties && follows_entries(rows) &&
        (q->offset || rows->child[0]->kind == PLAN_OP_SORT)) {
        struct pnode *entries = rows->child[0];
        if (entries->kind == PLAN_OP_SORT)
            entries = node_sort(p, entries->child[0], entries->sort, entries->n_sort, q->limit,
                                q->offset);
        struct pnode *lookup = arena_memdup(p->arena, rows, sizeof *rows);
        lookup->child[0] = plan_limit(p, q, entries, keys);
        lookup->rows = lookup->scanned = lookup->child[0]->rows;
        node_price(p, lookup);
        return lookup;
    }
    if (q->with_ties)
        rows = node_with_keys(p, rows, keys, q->n_sort);
    struct pnode *l = node_new(p, PLAN_OP_LIMIT, rows, NULL);
    l->limit = q->limit;
    l->offset = q->offset;
    l->with_ties = q->with_ties;
    l->sort = keys;
    l->n_sort = q->with_ties ? q->n_sort : 0;
    double given = limit_value(q->limit, NULL), taken = limit_value(q->limit, q->offset);
    l->rows = given > 0 && given < l->rows ? given : l->rows;
    node_price(p, l);
    if (taken > 0)
        l->cost = cost_of_part(rows, taken);
    return l;
}

/* Computes the texts of collation keys that must be evaluated only once, so that a key and the
 * target that shows its text agree. */
static struct pnode *add_sorted_texts(struct planner *p, const struct query *q, struct pnode *node)
{
    for (uint32_t i = 0; p->b->collates && i < q->n_sort + q->n_distinct_on; i++) {
        struct expr *key =
            q->targets[i < q->n_sort ? q->sort[i].target : q->distinct_on[i - q->n_sort]].expr;
        if (key->op == EXPR_FUNC && key->func == FN_CAIRN_COLLATED && node_find(node, key) < 0 &&
            !(expr_traits(key) & EXPR_HAS_SRF) &&
            (expr_traits(key) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)))
            node = node_with(p, node, key->args, 1);
    }
    return node;
}

/* Returns how many targets DISTINCT needs. The collation keys of its columns are computed later,
 * for the rows that remain. */
static uint32_t count_distinct_columns(const struct query *q, uint32_t n_visible)
{
    uint32_t n = q->n_targets;
    for (bool follows = !q->n_distinct_on; follows && n > n_visible; n -= follows) {
        follows = false;
        for (uint32_t i = 0; i < n_visible; i++)
            follows |= order_key_follows(q->targets[n - 1].expr, q->targets[i].expr);
    }
    return n;
}

/* Targets that may fail or are volatile are computed after sorting and only for rows that are
 * taken, unless sorting needs them. */
static int plan_output(struct planner *p, struct query *q, struct pnode *node, bool keep_junk,
                       const struct recheck *recheck, const struct limit_fallback *fallback,
                       struct pnode **out, struct err *err)
{
    struct expr_order *keys = sort_keys(p, q);
    uint32_t n_visible = 0;
    struct expr **all = arena_array(p->arena, struct expr *, q->n_targets + 1);
    for (uint32_t i = 0; i < q->n_targets; i++)
        all[i] = q->targets[i].expr;
    while (n_visible < q->n_targets && !q->targets[n_visible].junk)
        n_visible++;
    bool early = q->has_srf && !sets_come_late(q);
    bool stays_ordered = may_order_before_sets(q) && node_ordered_by(node, keys, q->n_sort);
    if (early)
        node = plan_srf(p, all, q->n_targets, node);
    if (stays_ordered) {
        node->order = keys;
        node->n_order = q->n_sort;
    }
    node = add_sorted_texts(p, q, node);
    if (q->distinct) {
        if (early || !q->has_srf)
            node = node_project(p, node, all, count_distinct_columns(q, n_visible));
        int rc = remove_duplicates_early(p, q, fallback, &node, err);
        if (rc)
            return rc;
        node = plan_distinct(p, q, node, keys);
    }
    if (q->has_srf && !early)
        node = plan_srf(p, all, q->n_targets, node);
    if (!q->distinct && !q->has_srf && sorts_in_turn(q))
        node = node_project(p, node, all, q->n_targets);
    /* Of rows that are locked after sorting some may be passed over: all are wanted in order. */
    bool top = !q->with_ties && !q->locks;
    bool limits_first = recheck_may_limit_first(p, q);
    if (!limits_first && !node_ordered_by(node, keys, q->n_sort))
        node = node_sort(p, node, keys, q->n_sort, top ? q->limit : NULL, top ? q->offset : NULL);
    uint32_t n_shown = keep_junk ? q->n_targets : n_visible;
    bool sorts_again = limits_first || (q->n_sort && nearest_is_approximate(node));
    if (recheck && recheck->table_count)
        node = plan_locks(p, q, recheck, node);
    if (shows_skipped(q, n_visible))
        node = node_project(p, node, all, sorts_again ? q->n_targets : n_shown);
    if (q->limit || q->offset)
        node = plan_limit(p, q, node, keys);
    if (sorts_again) {
        node->n_order = 0;
        node = node_sort(p, node, keys, q->n_sort, NULL, NULL);
    }
    *out = node_project(p, node, all, n_shown);
    if ((*out)->kind == PLAN_OP_PROJECT && (*out)->child[0] == node) {
        (*out)->order = node->order;
        (*out)->n_order = node->n_order;
    }
    return 0;
}

/* ---- a query ---- */

static int plan_body(struct planner *p, struct query *q, struct limit_fallback *fallback,
                     struct pnode **out, struct err *err)
{
    if (q->set) {
        limit_arms(p, q, sort_keys(p, q));
        return plan_set(p, q, out, err);
    }
    struct expr **terms = NULL;
    uint32_t n_terms = 0, cap = 0;
    lower_having(p, q);
    propagate_partition_keys(p, q);
    split_terms(p->arena, q->where, &terms, &n_terms, &cap);
    int rc = plan_rows_needed(p, q, terms, n_terms, sort_keys(p, q), out, fallback, err);
    if (rc == 0 && q->has_agg && q->has_srf)
        *out = plan_srf(p, q->group, q->n_group, *out);
    if (rc == 0 && q->has_agg)
        rc = plan_grouping(p, q, fallback, out, err);
    const uint32_t *order = q->n_windows ? window_order(q, p->arena) : NULL;
    for (uint32_t i = 0; rc == 0 && i < q->n_windows; i++) {
        rc = make_range(p, &q->windows[order[i]], err);
        if (rc == 0)
            *out = plan_window(p, q, order[i], *out);
    }
    return rc;
}

static int plan_clauses(struct planner *p, struct query *q, bool keep_junk, struct pnode **out,
                        struct err *err)
{
    struct pnode *node;
    struct recheck *recheck = NULL;
    struct limit_fallback fallback = {0};
    if (q->locks && recheck_plan(p, q, &recheck, err))
        return err->code;
    int rc = plan_cte_bodies(p, q, err);
    if (rc == 0)
        rc = plan_body(p, q, &fallback, &node, err);
    if (rc == 0)
        rc = plan_output(p, q, node, keep_junk, recheck, &fallback, out, err);
    if (rc == 0)
        plan_ctes_of(p, q, out);
    return rc;
}

int plan_query(struct planner *p, struct query *q, bool keep_junk, struct pnode **out,
               struct err *err)
{
    bool may_outer_run_again = p->may_run_again;
    p->may_run_again |= q->n_params || q->reads_varying;
    int rc = plan_clauses(p, q, keep_junk, out, err);
    p->may_run_again = may_outer_run_again;
    return rc;
}
