/* bind_call.c: function calls: plain, aggregate, window, set-returning. */
#include <stdio.h>
#include <string.h>

#include "parser/parser.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/binder.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/extension_call.h"
#include "planner/bind/schema_helper.h"
#include "planner/bind/sort_by.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/catalog_type.h"
#include "types/func/func_oid.h"
#include "types/func/func_trait.h"
#include "types/stored/stored_name.h"
#include "types/type/array.h"
#include "types/type/extension.h"

static const char *clause_name(enum clause c)
{
    static const char *const names[] = {
        [CLAUSE_WHERE] = "WHERE",
        [CLAUSE_ON] = "JOIN conditions",
        [CLAUSE_GROUP] = "GROUP BY",
        [CLAUSE_LIMIT] = "LIMIT",
        [CLAUSE_VALUES] = "VALUES",
        [CLAUSE_RETURNING] = "RETURNING",
        [CLAUSE_SET] = "UPDATE",
        [CLAUSE_DEFAULT] = "DEFAULT expressions",
        [CLAUSE_CHECK] = "check constraints",
        [CLAUSE_INDEX] = "index expressions",
        [CLAUSE_STATISTICS] = "statistics expressions",
        [CLAUSE_PREDICATE] = "index predicates",
        [CLAUSE_FROM_FUNCTION] = "functions in FROM",
        [CLAUSE_FILTER] = "FILTER",
        [CLAUSE_GENERATED] = "column generation expressions",
        [CLAUSE_CALL] = "CALL arguments",
        [CLAUSE_WHEN] = "trigger WHEN conditions",
        [CLAUSE_TRANSFORM] = "transform expressions",
        [CLAUSE_HAVING] = "HAVING",
        [CLAUSE_WINDOW] = "window definitions",
    };
    return c < sizeof names / sizeof *names && names[c] ? names[c] : "this clause";
}

static bool allows_aggregates(enum clause c)
{
    return c == CLAUSE_SELECT || c == CLAUSE_HAVING || c == CLAUSE_ORDER ||
           c == CLAUSE_DISTINCT_ON || c == CLAUSE_WINDOW;
}

static bool allows_windows(enum clause c)
{
    return c == CLAUSE_SELECT || c == CLAUSE_ORDER || c == CLAUSE_DISTINCT_ON;
}

/* The place that JDBC's {? = call f(...)} has for the result among the arguments. */
static bool is_out_param(const struct expr *e)
{
    return e->op == EXPR_PARAM && e->type == TYPE_VOID;
}

static int bind_args(struct binder *b, struct scope *s, const struct ast_func_call *call,
                     struct call_args *args, struct err *err)
{
    uint32_t n = ast_count(call->args);
    *args = (struct call_args){.variadic = call->variadic};
    args->items = arena_array(b->arena, struct expr *, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        const struct ast_node *arg = call->args->items[i];
        if (ast_is(named_arg, arg)) {
            if (!args->names)
                args->names = arena_array(b->arena, const char *, n);
            args->names[args->n] = ast_to(named_arg, arg)->name;
            arg = ast_to(named_arg, arg)->arg;
        }
        int rc = bind_expr(b, s, arg, &args->items[args->n], err);
        if (rc)
            return rc;
        args->n += !is_out_param(args->items[args->n]);
    }
    return 0;
}

static int refuse_call(struct binder *b, const struct ast_func_call *call, enum err_code code,
                       const char *fmt, const char *a, struct err *err)
{
    err_set(err, code, fmt, a);
    return bind_error(b, &call->node, err);
}

static const char *call_name(const struct ast_func_call *call)
{
    return ast_string_at(call->name, ast_count(call->name) - 1);
}

static int bind_agg_order(struct binder *b, struct scope *s, const struct ast_func_call *call,
                          struct expr_agg *agg, struct err *err)
{
    agg->n_order = ast_count(call->order_by);
    agg->order = arena_array(b->arena, struct expr_order, agg->n_order + 1);
    for (uint32_t i = 0; i < agg->n_order; i++) {
        const struct ast_sort_by *item = ast_to(sort_by, call->order_by->items[i]);
        struct expr_order *o = &agg->order[i];
        int rc = bind_expr(b, s, item->expr, &o->expr, err);
        if (rc == 0)
            rc = coerce_unknown_text(b, o->expr, &o->expr, err);
        if (rc == 0)
            rc = sort_by_bind_order(b, item, o, err);
        if (rc)
            return rc;
    }
    return 0;
}

/* ---- aggregates of an outer query ---- */

/* sum(o.x) in a subquery, o being a table outside, is that query's aggregate. */
static bool belongs_outside(const struct expr *agg)
{
    uint32_t traits = agg->agg->filter ? expr_traits(agg->agg->filter) : 0;
    for (uint32_t i = 0; i < agg->n_args; i++)
        traits |= expr_traits(agg->args[i]);
    for (uint32_t i = 0; i < agg->agg->n_order; i++)
        traits |= expr_traits(agg->agg->order[i].expr);
    return (traits & EXPR_HAS_OUTER) && !(traits & EXPR_HAS_COLUMN);
}

/* Parameters each query from `s` outwards has: what binding adds can be taken back. */
static uint32_t *count_params(struct binder *b, const struct scope *s)
{
    uint32_t n = 0, levels = 0;
    for (const struct scope *l = s; l; l = l->parent)
        levels++;
    uint32_t *counts = arena_array(b->arena, uint32_t, levels + 1);
    for (const struct scope *l = s; l; l = l->parent)
        counts[n++] = l->query ? l->query->n_params : 0;
    return counts;
}

/* Takes back the parameters and gives the query around. */
static struct scope *leave_query(struct scope *s, const uint32_t *params)
{
    uint32_t n = 0;
    for (struct scope *l = s; l; l = l->parent, n++)
        if (l->query)
            l->query->n_params = params[n];
    struct scope *up = s;
    while (up->parent && up->query == s->query)
        up = up->parent;
    return up;
}

/* GROUPING(o.x), too, belongs to the query whose columns it names. */
int bind_grouping(struct binder *b, struct scope *s, const struct ast_grouping_func *g,
                  struct expr **out, struct err *err)
{
    const uint32_t *params = count_params(b, s);
    uint32_t n = ast_count(g->args), traits = 0;
    struct expr *e = expr_new(b->arena, EXPR_GROUPING, TYPE_INT4, -1, n);
    for (uint32_t i = 0; i < n; i++) {
        int rc = bind_expr(b, s, g->args->items[i], &e->args[i], err);
        if (rc)
            return rc;
        traits |= expr_traits(e->args[i]);
    }
    *out = e;
    if ((traits & EXPR_HAS_OUTER) && !(traits & EXPR_HAS_COLUMN)) {
        struct scope *up = leave_query(s, params);
        int rc = bind_grouping(b, up, g, out, err);
        if (rc == 0)
            *out = scope_outer(b, s, up, *out);
        return rc;
    }
    s->has_agg = true;
    if (!s->in_agg && allows_aggregates(s->clause))
        return 0;
    if (s->in_agg)
        err_set(err, ERR_GROUPING_ERROR, "aggregate function calls cannot be nested");
    else
        err_set(err, ERR_GROUPING_ERROR, "grouping operations are not allowed in %s",
                clause_name(s->clause));
    return bind_error(b, &g->node, err);
}

static int bind_outside(struct binder *b, struct scope *s, const struct ast_func_call *call,
                        const uint32_t *params, struct expr **out, struct err *err)
{
    struct scope *up = leave_query(s, params);
    int rc = bind_call(b, up, call, out, err);
    if (rc == 0)
        *out = scope_outer(b, s, up, *out);
    return rc;
}

static int check_agg_place(struct binder *b, struct scope *s, const struct ast_func_call *call,
                           struct err *err)
{
    if (s->in_agg)
        return refuse_call(b, call, ERR_GROUPING_ERROR,
                           "aggregate function calls cannot be nested%s", "", err);
    if (!allows_aggregates(s->clause))
        return refuse_call(b, call, ERR_GROUPING_ERROR, "aggregate functions are not allowed in %s",
                           clause_name(s->clause), err);
    for (uint32_t i = 0; i < s->n_rels; i++)
        if (s->rels[i].rel->kind == REL_CTE && s->rels[i].rel->cte->in_recursion)
            return refuse_call(
                b, call, ERR_INVALID_RECURSION,
                "aggregate functions are not allowed in a recursive query's recursive term%s", "",
                err);
    return 0;
}

/* A call whose function is known. */
struct resolved {
    const struct ast_func_call *call;
    const struct func_info *func;
    uint32_t type; /* of its result */
    uint32_t n;
    struct expr **args;
};

static struct expr *make_expr(struct binder *b, enum expr_op op, const struct resolved *r)
{
    struct expr *e = expr_new(b->arena, op, r->type, -1, r->n);
    if (r->n)
        memcpy(e->args, r->args, r->n * sizeof *r->args);
    e->func = r->func->oid;
    return e;
}

static struct expr *make_agg(struct binder *b, enum expr_op op, const struct resolved *r)
{
    struct expr *e = make_expr(b, op, r);
    e->position = (int32_t)r->call->node.at + 1;
    e->agg = arena_new(b->arena, struct expr_agg);
    e->agg->distinct = r->call->distinct;
    e->agg->star = r->call->star;
    return e;
}

static int bind_filter(struct binder *b, struct scope *s, const struct ast_func_call *call,
                       struct expr_agg *agg, struct err *err)
{
    if (!call->filter)
        return 0;
    return bind_bool(b, s, call->filter, CLAUSE_FILTER, "FILTER", &agg->filter, err);
}

static bool is_implicit_cast(const struct expr *e)
{
    return e->op == EXPR_RELABEL || (e->op == EXPR_FUNC && e->form == EXPR_FORM_IMPLICIT_CAST);
}

/* An argument that took the aggregate's type is still what ORDER BY means by its text. */
static void find_arguments(const struct expr *e)
{
    for (uint32_t i = 0; i < e->agg->n_order; i++)
        for (uint32_t k = 0; k < e->n_args; k++)
            if (is_implicit_cast(e->args[k]) &&
                expr_equal(e->args[k]->args[0], e->agg->order[i].expr))
                e->agg->order[i].expr = e->args[k];
}

/* The arguments of a user's aggregate are gathered as one row. */
static bool is_gathered(const struct expr *key, const struct expr *arg)
{
    bool found = expr_equal(key, arg);
    for (uint32_t i = 0; arg->op == EXPR_ROW && !arg->position && i < arg->n_args; i++)
        found |= expr_equal(key, arg->args[i]);
    return found;
}

static int check_distinct_agg(struct binder *b, const struct ast_func_call *call,
                              const struct expr *e, struct err *err)
{
    find_arguments(e);
    uint32_t func;
    int rc = resolve_equal(b, e->args[0]->type, &func, NULL, &call->node, err);
    for (uint32_t i = 0; rc == 0 && i < e->agg->n_order; i++) {
        bool found = false;
        for (uint32_t k = 0; k < e->n_args; k++)
            found |= is_gathered(e->agg->order[i].expr, e->args[k]);
        if (!found)
            return refuse_call(b, call, ERR_INVALID_COLUMN_REFERENCE,
                               "in an aggregate with DISTINCT, ORDER BY expressions must appear in "
                               "argument list%s",
                               "", err);
    }
    return rc;
}

/* string_agg(DISTINCT x, ','): PostgreSQL finds equal values by sorting, and the result shows it.
 */
static void order_distinct(struct binder *b, struct expr *e)
{
    if (!agg_info(e->func)->order_matters)
        return;
    struct expr_order *all = arena_array(b->arena, struct expr_order, e->agg->n_order + e->n_args);
    if (e->agg->n_order)
        memcpy(all, e->agg->order, e->agg->n_order * sizeof *all);
    e->agg->order = all;
    for (uint32_t i = 0; i < e->n_args; i++) {
        bool known = e->args[i]->op == EXPR_CONST;
        for (uint32_t k = 0; k < e->agg->n_order; k++)
            known |= expr_equal(all[k].expr, e->args[i]);
        if (!known)
            all[e->agg->n_order++] = (struct expr_order){.expr = e->args[i]};
    }
}

/* Arguments, FILTER and ORDER BY. */
/* min and max of rows need an order for every field. */
static int check_row_extreme(struct binder *b, const struct expr *e, struct err *err)
{
    struct target *fields = NULL;
    if (e->func != FN_MAX_RECORD && e->func != FN_MIN_RECORD)
        return 0;
    for (uint32_t i = 0, n = bind_record_fields(b, e->args[0], &fields); i < n; i++)
        if (!catalog_type_is_ordered(b->view, fields[i].expr->type))
            return err_set(err, ERR_UNDEFINED_FUNCTION,
                           "could not identify a comparison function for type %s",
                           type_name(fields[i].expr->type, b->arena));
    return 0;
}

static int check_agg_parts(struct binder *b, const struct ast_func_call *call, const struct expr *e,
                           struct err *err)
{
    if (check_row_extreme(b, e, err))
        return err->code;
    uint32_t traits = expr_traits(e);
    if (traits & EXPR_HAS_WINDOW)
        return refuse_call(b, call, ERR_GROUPING_ERROR,
                           "aggregate function calls cannot contain window function calls%s", "",
                           err);
    if (traits & EXPR_HAS_SRF)
        return refuse_call(b, call, ERR_FEATURE_NOT_SUPPORTED,
                           "aggregate function calls cannot contain set-returning function calls%s",
                           "", err);
    return 0;
}

/* `params`: count_params before the arguments were bound. */
static int bind_aggregate(struct binder *b, struct scope *s, const struct resolved *r,
                          const uint32_t *params, struct expr **out, struct err *err)
{
    const struct ast_func_call *call = r->call;
    struct expr *e = make_agg(b, EXPR_AGG, r);
    bool before = s->in_agg;
    s->in_agg = true;
    int rc = bind_agg_order(b, s, call, e->agg, err);
    s->in_agg = before;
    if (rc == 0)
        rc = bind_filter(b, s, call, e->agg, err);
    if (rc == 0)
        rc = check_agg_parts(b, call, e, err);
    if (rc == 0 && belongs_outside(e))
        return bind_outside(b, s, call, params, out, err);
    if (rc == 0)
        rc = check_agg_place(b, s, call, err);
    if (rc)
        return rc;
    if (call->within_group)
        return refuse_call(b, call, ERR_FEATURE_NOT_SUPPORTED,
                           "ordered-set aggregate %s is not supported", call_name(call), err);
    if (!agg_info(r->func->oid))
        return refuse_call(b, call, ERR_FEATURE_NOT_SUPPORTED, "aggregate %s is not supported",
                           call_name(call), err);
    s->has_agg = true;
    *out = e;
    if (e->agg->distinct && r->n)
        rc = check_distinct_agg(b, call, e, err);
    if (rc == 0 && e->agg->distinct && r->n)
        order_distinct(b, e);
    return rc;
}

/* ---- windows ---- */

/* What is named twice orders once. */
static int bind_window_order(struct binder *b, struct scope *s, const struct ast_list *list,
                             struct window_spec *w, struct err *err)
{
    w->n_order = 0;
    w->order = arena_array(b->arena, struct expr_order, ast_count(list));
    for (uint32_t i = 0; i < ast_count(list); i++) {
        const struct ast_sort_by *item = ast_to(sort_by, list->items[i]);
        struct expr_order o = {0};
        int rc = bind_expr(b, s, item->expr, &o.expr, err);
        if (rc == 0)
            rc = coerce_unknown_text(b, o.expr, &o.expr, err);
        if (rc == 0)
            rc = sort_by_bind_order(b, item, &o, err);
        if (rc)
            return rc;
        bool known = false;
        for (uint32_t k = 0; k < w->n_order; k++)
            known |= expr_equal(w->order[k].expr, o.expr);
        if (!known)
            w->order[w->n_order++] = o;
    }
    return 0;
}

static int bind_window_exprs(struct binder *b, struct scope *s, const struct ast_list *partition_by,
                             const struct ast_list *order_by, struct window_spec *w,
                             struct err *err)
{
    int rc = 0;
    w->n_partition = ast_count(partition_by);
    w->partition = arena_array(b->arena, struct expr *, w->n_partition + 1);
    for (uint32_t i = 0; rc == 0 && i < w->n_partition; i++) {
        rc = bind_expr(b, s, partition_by->items[i], &w->partition[i], err);
        if (rc == 0)
            rc = coerce_unknown_text(b, w->partition[i], &w->partition[i], err);
    }
    return rc ? rc : bind_window_order(b, s, order_by, w, err);
}

/* RANGE n PRECEDING: what n is, by the one column the window is ordered by. */
static int range_offset_type(struct binder *b, const struct window_spec *w, uint32_t *type,
                             struct err *err)
{
    if (w->n_order != 1)
        return err_set(
            err, ERR_WINDOWING_ERROR,
            "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column");
    switch (w->order[0].expr->type) {
    case TYPE_INT2:
    case TYPE_INT4:
    case TYPE_INT8:
        *type = TYPE_INT8;
        return 0;
    case TYPE_FLOAT4:
    case TYPE_FLOAT8:
        *type = TYPE_FLOAT8;
        return 0;
    case TYPE_NUMERIC:
        *type = TYPE_NUMERIC;
        return 0;
    case TYPE_DATE:
    case TYPE_TIMESTAMP:
    case TYPE_TIMESTAMPTZ:
    case TYPE_TIME:
    case TYPE_TIMETZ:
    case TYPE_INTERVAL:
        *type = TYPE_INTERVAL;
        return 0;
    default:
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "RANGE with offset PRECEDING/FOLLOWING is not supported for column type %s",
                       type_name(w->order[0].expr->type, b->arena));
    }
}

static int bind_frame_offset(struct binder *b, struct scope *s, const struct ast_node *node,
                             const struct window_spec *w, uint32_t type, struct expr **out,
                             struct err *err)
{
    if (!node)
        return 0;
    static const char *const modes[] = {"ROWS", "RANGE", "GROUPS"};
    int rc = bind_expr(b, s, node, out, err);
    if (rc)
        return rc;
    if (expr_traits(*out) & EXPR_HAS_COLUMN) {
        err_set(err, ERR_INVALID_COLUMN_REFERENCE, "argument of %s must not contain variables",
                modes[w->frame_mode]);
        return bind_error(b, node, err);
    }
    if (w->frame_mode != 1)
        return coerce_to(b, *out, type, -1, COERCE_ASSIGNMENT, out, err);
    if (!coerce_possible((*out)->type, type, COERCE_IMPLICIT)) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "RANGE with offset PRECEDING/FOLLOWING is not supported for column type %s and "
                "offset type %s",
                type_name(w->order[0].expr->type, b->arena), type_name((*out)->type, b->arena));
        err_hint(err, "Cast the offset value to an appropriate type.");
        return bind_error(b, node, err);
    }
    return coerce_to(b, *out, type, -1, COERCE_IMPLICIT, out, err);
}

static int bind_frame(struct binder *b, struct scope *s, const struct ast_window_def *def,
                      struct window_spec *w, struct err *err)
{
    static const uint8_t bounds[] = {[AST_BOUND_UNBOUNDED_PRECEDING] = 0,
                                     [AST_BOUND_PRECEDING] = 1,
                                     [AST_BOUND_CURRENT_ROW] = 2,
                                     [AST_BOUND_FOLLOWING] = 3,
                                     [AST_BOUND_UNBOUNDED_FOLLOWING] = 4};
    if (def->frame == AST_FRAME_DEFAULT) {
        w->frame_mode = 1;
        w->start_kind = 0;
        w->end_kind = 2;
        return 0;
    }
    w->frame_mode = def->frame == AST_FRAME_ROWS ? 0 : def->frame == AST_FRAME_RANGE ? 1 : 2;
    w->start_kind = bounds[def->start_bound];
    w->end_kind = bounds[def->end_bound];
    w->exclude = (uint8_t)def->exclude;
    if (w->frame_mode == 2 && !w->n_order) {
        err_set(err, ERR_WINDOWING_ERROR, "GROUPS mode requires an ORDER BY clause");
        return bind_error(b, &def->node, err);
    }
    uint32_t type = TYPE_INT8;
    int rc = w->frame_mode == 1 && (def->start_offset || def->end_offset)
                 ? range_offset_type(b, w, &type, err)
                 : 0;
    if (rc == 0)
        rc = bind_frame_offset(b, s, def->start_offset, w, type, &w->start_offset, err);
    return rc ? rc : bind_frame_offset(b, s, def->end_offset, w, type, &w->end_offset, err);
}

/* Among the first `n` of the WINDOW clause, from the last one on: a chain of them is followed in
 * one pass. -1: none. */
static int32_t find_window_def(const struct scope *s, const char *name, uint32_t n)
{
    int32_t i = (int32_t)n - 1;
    while (i >= 0 && strcmp(ast_to(window_def, s->window_defs->items[i])->name, name) != 0)
        i--;
    return i;
}

static int refuse_window(struct binder *b, const struct ast_window_def *def, const char *fmt,
                         const char *name, struct err *err)
{
    err_set(err, ERR_WINDOWING_ERROR, fmt, name);
    return bind_error(b, &def->node, err);
}

/* (base ORDER BY ... frame): partitions as its base does, orders as that unless it orders itself,
 * and has a frame of its own. A base stands before who names it: `n` are to choose from. */
static int bind_window_spec(struct binder *b, struct scope *s, const struct ast_window_def *def,
                            uint32_t n, struct window_spec *w, struct err *err)
{
    const struct ast_window_def *at = def, *ordered = def->order_by ? def : NULL;
    while (at->base) {
        int32_t found = find_window_def(s, at->base, n);
        if (found < 0) {
            err_set(err, ERR_UNDEFINED_OBJECT, "window \"%s\" does not exist", at->base);
            return bind_error(b, &at->node, err);
        }
        const struct ast_window_def *base = ast_to(window_def, s->window_defs->items[found]);
        if (at->partition_by)
            return refuse_window(b, at, "cannot override PARTITION BY clause of window \"%s\"",
                                 at->base, err);
        if (ordered && base->order_by)
            return refuse_window(b, ordered, "cannot override ORDER BY clause of window \"%s\"",
                                 ordered->base, err);
        if (base->frame != AST_FRAME_DEFAULT)
            return refuse_window(b, at, "cannot copy window \"%s\" because it has a frame clause",
                                 at->base, err);
        ordered = base->order_by ? base : ordered;
        at = base;
        n = (uint32_t)found;
    }
    int rc = bind_window_exprs(b, s, at->partition_by, ordered ? ordered->order_by : NULL, w, err);
    return rc ? rc : bind_frame(b, s, def, w, err);
}

/* OVER name, or OVER (...). */
static int bind_over(struct binder *b, struct scope *s, const struct ast_window_def *over,
                     struct window_spec *w, struct err *err)
{
    uint32_t n = ast_count(s->window_defs);
    if (!over->name)
        return bind_window_spec(b, s, over, n, w, err);
    int32_t found = find_window_def(s, over->name, n);
    if (found < 0) {
        err_set(err, ERR_UNDEFINED_OBJECT, "window \"%s\" does not exist", over->name);
        return bind_error(b, &over->node, err);
    }
    return bind_window_spec(b, s, ast_to(window_def, s->window_defs->items[found]), (uint32_t)found,
                            w, err);
}

int bind_window_defs(struct binder *b, struct scope *s, struct err *err)
{
    enum clause before = s->clause;
    int rc = 0;
    s->clause = CLAUSE_WINDOW;
    for (uint32_t i = 0; rc == 0 && i < ast_count(s->window_defs); i++) {
        const struct ast_window_def *def = ast_to(window_def, s->window_defs->items[i]);
        struct window_spec unused = {0};
        rc = find_window_def(s, def->name, i) < 0
                 ? bind_window_spec(b, s, def, i, &unused, err)
                 : refuse_window(b, def, "window \"%s\" is already defined", def->name, err);
    }
    s->clause = before;
    return rc;
}

static bool same_offset(const struct expr *a, const struct expr *b)
{
    return a && b ? expr_equal(a, b) : a == b;
}

bool bind_same_window(const struct window_spec *a, const struct window_spec *w)
{
    if (a->n_partition != w->n_partition || a->n_order != w->n_order ||
        a->frame_mode != w->frame_mode || a->start_kind != w->start_kind ||
        a->end_kind != w->end_kind || a->exclude != w->exclude ||
        !same_offset(a->start_offset, w->start_offset) ||
        !same_offset(a->end_offset, w->end_offset))
        return false;
    for (uint32_t i = 0; i < a->n_partition; i++)
        if (!expr_equal(a->partition[i], w->partition[i]))
            return false;
    for (uint32_t i = 0; i < a->n_order; i++)
        if (!expr_equal(a->order[i].expr, w->order[i].expr) ||
            a->order[i].desc != w->order[i].desc ||
            a->order[i].nulls_first != w->order[i].nulls_first)
            return false;
    return true;
}

static uint32_t add_window(struct binder *b, struct query *q, const struct window_spec *w)
{
    for (uint32_t i = 0; i < q->n_windows; i++)
        if (bind_same_window(&q->windows[i], w))
            return i;
    struct window_spec *all = arena_array(b->arena, struct window_spec, q->n_windows + 1);
    if (q->n_windows)
        memcpy(all, q->windows, q->n_windows * sizeof *all);
    all[q->n_windows] = *w;
    q->windows = all;
    return q->n_windows++;
}

static int bind_window_call(struct binder *b, struct scope *s, const struct resolved *r,
                            struct expr **out, struct err *err)
{
    const struct ast_func_call *call = r->call;
    if (!allows_windows(s->clause))
        return refuse_call(b, call, ERR_WINDOWING_ERROR, "window functions are not allowed in %s",
                           clause_name(s->clause), err);
    if (r->func->kind != 'a' && r->func->kind != 'w')
        return refuse_call(
            b, call, ERR_WRONG_OBJECT_TYPE,
            "OVER specified, but %s is not a window function nor an aggregate function",
            call_name(call), err);
    if (call->distinct)
        return refuse_call(b, call, ERR_FEATURE_NOT_SUPPORTED,
                           "DISTINCT is not implemented for window functions%s", "", err);
    if (ast_count(call->order_by))
        return refuse_call(b, call, ERR_FEATURE_NOT_SUPPORTED,
                           "aggregate ORDER BY is not implemented for window functions%s", "", err);
    /* A view of an earlier release may have such a filter, and must still open. */
    if (call->filter && r->func->kind == 'w' && !b->view_depth)
        return refuse_call(b, call, ERR_FEATURE_NOT_SUPPORTED,
                           "FILTER is not implemented for non-aggregate window functions%s", "",
                           err);
    uint32_t traits = 0;
    for (uint32_t i = 0; i < r->n; i++)
        traits |= expr_traits(r->args[i]);
    if (traits & EXPR_HAS_WINDOW)
        return refuse_call(b, call, ERR_WINDOWING_ERROR, "window function calls cannot be nested%s",
                           "", err);
    if (traits & EXPR_HAS_SRF)
        return refuse_call(b, call, ERR_FEATURE_NOT_SUPPORTED,
                           "window function calls cannot contain set-returning function calls%s",
                           "", err);
    struct expr *e = make_agg(b, EXPR_WINDOW, r);
    enum clause before = s->clause;
    s->clause = CLAUSE_WINDOW;
    struct window_spec w = {0};
    int rc = bind_filter(b, s, call, e->agg, err);
    if (rc == 0)
        rc = bind_over(b, s, call->over, &w, err);
    s->clause = before;
    if (rc)
        return rc;
    e->index = add_window(b, s->query, &w);
    s->has_window = true;
    *out = e;
    return 0;
}

/* ---- dispatch ---- */

static int check_plain(struct binder *b, const struct ast_func_call *call, struct err *err)
{
    const char *name = call_name(call);
    if (call->star || call->distinct || call->within_group || ast_count(call->order_by) ||
        call->filter) {
        const char *what =
            call->star       ? "%s(*) specified, but %s is not an aggregate function"
            : call->distinct ? "DISTINCT specified, but %s is not an aggregate function"
            : call->filter   ? "FILTER specified, but %s is not an aggregate function"
                             : "ORDER BY specified, but %s is not an aggregate function";
        if (call->star) {
            err_set(err, ERR_WRONG_OBJECT_TYPE,
                    "%s(*) specified, but %s is not an aggregate function", name, name);
            return bind_error(b, &call->node, err);
        }
        return refuse_call(b, call, ERR_WRONG_OBJECT_TYPE, what, name, err);
    }
    return 0;
}

/* string_to_table(...) is unnest(string_to_array(...)). */
static void unnest_string(struct binder *b, struct expr *e)
{
    enum { UNNEST = 2331, TEXT_TO_ARRAY = 394, TEXT_TO_ARRAY_NULL = 376 };
    e->args[0] = expr_call(b->arena, e->n_args == 3 ? TEXT_TO_ARRAY_NULL : TEXT_TO_ARRAY,
                           TYPE_TEXT_ARRAY, e->args, e->n_args);
    e->n_args = 1;
    e->func = UNNEST;
}

/* json_populate_recordset is unnest of a function that may be given a null. */
static int unnest_populated(struct binder *b, struct expr *e, struct err *err)
{
    uint32_t rows = e->args[1]->type == TYPE_JSON ? FN_CAIRN_POPULATE_ROWS_ANYELEMENT_JSON
                                                  : FN_CAIRN_POPULATE_ROWS_ANYELEMENT_JSONB;
    uint32_t domain = bind_domain_of(b, e->args[0]);
    e->args[0] = expr_call(b->arena, rows, array_type_of(e->type), e->args, 2);
    e->n_args = 1;
    e->func = FN_UNNEST_ANYARRAY;
    return domain ? b->check_domain(b, &e->args[0], domain | USER_TYPE_ARRAY, err) : 0;
}

/* What json_populate_record makes of a domain's row is of that domain. */
static int check_populated(struct binder *b, struct expr **e, struct err *err)
{
    uint32_t domain = bind_domain_of(b, (*e)->args[0]);
    return domain ? b->check_domain(b, e, domain, err) : 0;
}

/* Returns true for a call of a type's output function, or of an input function that takes only the
 * text. Such a call is a conversion to or from cstring. */
static bool is_type_io(const struct resolved *r)
{
    if (r->n != 1)
        return false;
    const struct type_info *from = type_info(r->args[0]->type), *to = type_info(r->type);
    if (r->type == TYPE_CSTRING)
        return from && from->out == r->func->oid;
    return to && to->in == r->func->oid && !(to->flags & TYPE_PSEUDO);
}

/* Removes the conversion of a call's argument to record, so that the function sees the type of a
 * NULL row. */
static void expose_row_type(struct expr *call)
{
    struct expr *row = call->args[0];
    while (row->op == EXPR_RELABEL && row->type == TYPE_RECORD)
        row = row->args[0];
    if (row->op != EXPR_ROW) /* A constructed row is never NULL, so its index stays usable. */
        call->args[0] = row;
}

static int bind_plain(struct binder *b, struct scope *s, const struct resolved *r,
                      struct expr **out, struct err *err)
{
    const struct ast_func_call *call = r->call;
    const struct func_info *func = r->func;
    const struct stored_func *stored = bind_stored_func(func);
    int rc = check_plain(b, call, err);
    if (rc)
        return rc;
    if (func->kind != 'f')
        return refuse_call(b, call, ERR_WRONG_OBJECT_TYPE,
                           func->kind == 'w' ? "window function %s requires an OVER clause"
                                             : "%s is a procedure",
                           call_name(call), err);
    if (func->flags & FUNC_RETSET) {
        /* INSERT's VALUES of one row are like a select list. */
        bool row = s->clause == CLAUSE_VALUES && s->query->command == PLAN_INSERT;
        if (s->clause != CLAUSE_SELECT && s->clause != CLAUSE_FROM_FUNCTION &&
            s->clause != CLAUSE_ORDER && s->clause != CLAUSE_GROUP && !row)
            return refuse_call(b, call, ERR_FEATURE_NOT_SUPPORTED,
                               "set-returning functions are not allowed in %s",
                               clause_name(s->clause), err);
        s->has_srf = true;
        if (stored)
            return bind_routine_call(b, stored, call, r->args, out, err);
        *out = make_expr(b, EXPR_SRF, r);
        extension_call_adjust(b, *out);
        if (func->oid == FN_STRING_TO_TABLE_TEXT_TEXT ||
            func->oid == FN_STRING_TO_TABLE_TEXT_TEXT_TEXT)
            unnest_string(b, *out);
        return func->traits & TRAIT_POPULATES ? unnest_populated(b, *out, err) : 0;
    }
    if (stored) {
        rc = bind_routine_call(b, stored, call, r->args, out, err);
        bool may = !rc && b->inline_call && s->clause != CLAUSE_FROM_FUNCTION;
        return may ? b->inline_call(b, stored->object, out, err) : rc;
    }
    if (!func->kernel && is_type_io(r)) {
        bind_version_use_cast(b, r->args[0]->type, r->type);
        *out = expr_new(b->arena, EXPR_CAST_IO, r->type, -1, 1);
        (*out)->args[0] = r->args[0];
        return 0;
    }
    if (!func->kernel)
        return refuse_call(b, call, ERR_FEATURE_NOT_SUPPORTED, "function %s is not supported",
                           call_name(call), err);
    *out = expr_call(b->arena, func->oid, r->type, r->args, r->n);
    extension_call_adjust(b, *out);
    if (call->form == AST_FORM_SQL)
        (*out)->form = EXPR_FORM_SQL_SYNTAX;
    bool takes_row = func->n_args == 1 && func->args[0] == TYPE_RECORD;
    if (takes_row && !(func->flags & FUNC_STRICT))
        expose_row_type(*out);
    return func->traits & TRAIT_POPULATES ? check_populated(b, out, err) : 0;
}

/* information_schema._pg_expandarray(a) gives pairs: x, an element, and n, its place. JDBC asks for
 * the columns of keys that way. */
static int bind_expand_array(struct binder *b, struct scope *s, const struct ast_func_call *call,
                             struct expr **out, struct err *err)
{
    static const char sql[] = "(pg_catalog.generate_subscripts($1, 1) - "
                              "pg_catalog.array_lower($1, 1) + 1)::int8 * 65536 + "
                              "($1)[pg_catalog.generate_subscripts($1, 1)]";
    struct ast_node *tree;
    int rc = parse_expression(sql, sizeof sql - 1, b->arena, &tree, err);
    if (rc == 0)
        rc = bind_expr(b, s, ast_fill(b->arena, tree, call->args->items), out, err);
    if (rc)
        return rc;
    *out = expr_clone(b->arena, *out);
    (*out)->typmod = TYPMOD_ARRAY_ITEM;
    return 0;
}

struct call_numbering {
    struct binder *b;
    uint32_t base;
};

/* The rewritten form of an ordered-set aggregate repeats its argument. Copies of one volatile call
 * get the same number, so that the call is evaluated once for each row. */
static bool number_by_position(const struct expr *e, void *arg, bool *stop)
{
    const struct call_numbering *numbering = arg;
    if (e->op != EXPR_FUNC || e->index || !e->position || func_info(e->func)->volatility != 'v')
        return true;
    ((struct expr *)e)->index = numbering->base + (uint32_t)e->position;
    if (e->index > numbering->b->n_calls)
        numbering->b->n_calls = e->index;
    return true;
}

static int bind_ordered(struct binder *b, struct scope *s, const struct ast_func_call *call,
                        const struct ast_node *argument, struct expr **out, struct err *err)
{
    bool had_agg = s->has_agg;
    struct ast_node *tree;
    struct expr *share = NULL;
    int rc = bind_expr(b, s, argument, out, err);
    if (rc == 0 && ast_count(call->args))
        rc = bind_expr(b, s, call->args->items[0], &share, err);
    s->has_agg = had_agg;
    if (rc == 0)
        rc = ordered_tree(b, call, (*out)->type, share, &tree, err);
    if (rc == 0)
        rc = bind_expr(b, s, tree, out, err);
    if (rc == 0)
        expr_walk(*out, number_by_position, &(struct call_numbering){b, b->n_calls});
    return rc;
}

/* f(VARIADIC array) where f takes any types: the elements are its arguments, known only when it
 * runs. */
static int mark_spread(struct binder *b, const struct ast_func_call *call, struct expr *e,
                       struct err *err)
{
    if (!array_element_type(e->args[e->n_args - 1]->type))
        return refuse_call(b, call, ERR_DATATYPE_MISMATCH, "VARIADIC argument must be an array%s",
                           "", err);
    e->sub = 1;
    return 0;
}

static int bind_stored_aggregate(struct binder *b, struct scope *s, const struct resolved *r,
                                 const uint32_t *params, struct expr **out, struct err *err)
{
    struct resolved rows = {r->call, NULL, array_type_of(TYPE_RECORD), 1,
                            arena_array(b->arena, struct expr *, 1)};
    rows.func = bind_collecting_aggregate(b, r->args, r->n, rows.args);
    int rc = r->call->over ? bind_window_call(b, s, &rows, out, err)
                           : bind_aggregate(b, s, &rows, params, out, err);
    if (rc || ((*out)->op != EXPR_AGG && (*out)->op != EXPR_WINDOW)) /* an outer query's */
        return rc;
    uint32_t final = bind_stored_func(r->func)->object->function->final;
    rc = bind_fold(b, bind_stored_func(r->func), r->call, r->args, out, err);
    struct call_args state = {.items = arena_memdup(b->arena, out, sizeof(struct expr *)), .n = 1};
    return rc || !final ? rc : bind_function_by_oid(b, final, &state, &r->call->node, out, err);
}

/* JDBC has a parameter of type void in the place of each output. */
static void drop_outputs(struct call_args *args)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < args->n; i++)
        if (args->names || args->items[i]->op != EXPR_PARAM || args->items[i]->type != TYPE_VOID)
            args->items[n++] = args->items[i];
    args->n = n;
}

/* Reads name(row) as (row).name. Keeps the error in `err` if the row has no such field. */
static int bind_as_field(struct binder *b, const struct ast_func_call *call,
                         const struct call_args *args, struct expr **out, struct err *err)
{
    struct err no_field;
    if (args->n != 1 || ast_count(call->name) != 1 || call->variadic || call->over ||
        ast_is(named_arg, call->args->items[0]) || check_plain(b, call, &no_field) ||
        bind_record_field(b, args->items[0], call_name(call), &call->node, out, &no_field))
        return err->code;
    if (!bind_stores(b))
        return 0;
    return refuse_call(
        b, call, ERR_FEATURE_NOT_SUPPORTED,
        "functional notation for field \"%s\" is not supported in a stored expression",
        call_name(call), err);
}

/* Binds type(value). For an extension's type it is stored as a cast, which needs no search path.
 * An unqualified call in a table's expression stays, because partitions are matched by texts.
 * So does a call in FROM, which gives its name to the relation. */
static int bind_cast_call(struct binder *b, const struct scope *s, const struct ast_func_call *call,
                          struct expr *value, uint32_t type, struct expr **out, struct err *err)
{
    bool is_matched = s->clause == CLAUSE_CHECK || s->clause == CLAUSE_INDEX ||
                      s->clause == CLAUSE_PREDICATE || s->clause == CLAUSE_GENERATED;
    if (bind_stores(b) && extension_has(type) && s->clause != CLAUSE_FROM_FUNCTION &&
        (call->name->count > 1 || !is_matched)) {
        struct ast_type_cast *cast = ast_new(b->arena, type_cast);
        cast->arg = call->args->items[0];
        cast->type = ast_new(b->arena, type_name);
        cast->type->names = ast_name_list(b->arena, NULL, stored_name_of_object(b->arena, type));
        b->replaced = ast_list_add(b->arena, b->replaced, (void *)call);
        b->replaced = ast_list_add(b->arena, b->replaced, cast);
    }
    return coerce_to(b, value, type, -1, COERCE_EXPLICIT, out, err);
}

int bind_call(struct binder *b, struct scope *s, const struct ast_func_call *call,
              struct expr **out, struct err *err)
{
    struct call_args args;
    uint32_t result;
    if (ast_count(call->args) == 1 && strcmp(call_name(call), "_pg_expandarray") == 0)
        return bind_expand_array(b, s, call, out, err);
    struct ast_node *helper;
    if (schema_helper_expand(b, call, &helper, err))
        return err->code;
    if (helper)
        return bind_expr(b, s, helper, out, err);
    const struct ast_node *ordered;
    int rc = ordered_argument(b, call, &ordered, err);
    if (rc || ordered)
        return rc ? rc : bind_ordered(b, s, call, ordered, out, err);
    bool before = s->in_agg;
    /* Arguments are bound before it is known whether this is an aggregate: a nested one shows as a
     * new EXPR_AGG. */
    bool had_agg = s->has_agg;
    s->has_agg = false;
    const uint32_t *params = count_params(b, s);
    rc = bind_args(b, s, call, &args, err);
    bool nested = s->has_agg;
    s->has_agg = had_agg || nested;
    s->in_agg = before;
    if (rc)
        return rc;
    if (call->star && args.n == 0 && strcmp(call_name(call), "count") != 0 &&
        !bind_find_routines(b, ast_count(call->name) > 1 ? ast_string_at(call->name, 0) : NULL,
                            call_name(call)))
        return check_plain(b, call, err);
    const struct func_info *func;
    drop_outputs(&args);
    rc = resolve_func(b, call->name, &args, &call->node, &func, &result, err);
    b->unresolved = rc ? call->args : NULL;
    b->unresolved_args = args.items;
    if (rc)
        return rc == ERR_UNDEFINED_FUNCTION ? bind_as_field(b, call, &args, out, err) : rc;
    if (!func)
        return bind_cast_call(b, s, call, args.items[0], result, out, err);
    if (func->kind == 'a' && args.n == 0 && !call->star) {
        err_set(err, ERR_WRONG_OBJECT_TYPE,
                "%s(*) must be used to call a parameterless aggregate function", call_name(call));
        return bind_error(b, &call->node, err);
    }
    const struct resolved found = {call, func, result, args.n, args.items};
    if (func->kind == 'a' && nested && !call->over)
        return refuse_call(b, call, ERR_GROUPING_ERROR,
                           "aggregate function calls cannot be nested%s", "", err);
    if (func->kind == 'a' && bind_stored_func(func))
        return bind_stored_aggregate(b, s, &found, params, out, err);
    if (call->over)
        return bind_window_call(b, s, &found, out, err);
    if (func->kind == 'a')
        return bind_aggregate(b, s, &found, params, out, err);
    rc = bind_plain(b, s, &found, out, err);
    if (rc == 0)
        *out = bind_domain_typeof(b, *out);
    if (rc == 0 && call->variadic && func->variadic == TYPE_ANY)
        rc = mark_spread(b, call, *out, err);
    return rc;
}
