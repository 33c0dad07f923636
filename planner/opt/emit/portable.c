/* portable.c: finds the dependencies of expressions on the session. */
#include "planner/opt/emit/portable.h"

#include "base/config/optimization.h"
#include "types/func/func_oid.h"
#include "types/type/datetime/datetime.h"

enum {
    SESSION_TRAITS = EXPR_HAS_SUBQUERY | EXPR_HAS_SUBPLAN | EXPR_HAS_OUTER | EXPR_WAITS |
                     EXPR_HAS_HOST | EXPR_HAS_VOLATILE | EXPR_HAS_STABLE | EXPR_HAS_SETTING,
    VALUE_TRAITS = EXPR_HAS_SUBQUERY | EXPR_HAS_HOST | EXPR_HAS_STABLE | EXPR_HAS_SETTING |
                   EXPR_HAS_PARAM | EXPR_FALLIBLE,
    SETTING_TRAITS = EXPR_HAS_STABLE | EXPR_HAS_SETTING,
    /* The search for gateway values takes quadratic time, so it skips larger expressions. */
    EXPR_NODES_MAX = 1000,
};

struct search {
    const struct planner *p;
    bool with_gateway_values;
    bool is_refused;
};

bool portable_needs_session(const struct expr *e)
{
    return e && (expr_traits(e) & SESSION_TRAITS);
}

static bool find_varying_part(const struct expr *e, void *arg, bool *stop)
{
    struct search *s = arg;
    s->is_refused |= e->op == EXPR_BOUND;
    if (e->op == EXPR_SUBQUERY) {
        const struct query *q = ((const struct sub_link *)e->extra)->query;
        s->is_refused |= e->sub || q->reads_varying || q->reads_volatile ||
                         (query_traits(s->p->b, q) & (EXPR_HAS_VOLATILE | EXPR_WAITS));
    }
    *stop = s->is_refused;
    return true;
}

bool portable_is_gateway_value(const struct planner *p, const struct expr *e)
{
    uint32_t traits = expr_traits(e);
    if (!(traits & SESSION_TRAITS) || (traits & ~(uint32_t)VALUE_TRAITS) || e->op == EXPR_ROW)
        return false;
    struct search s = {.p = p};
    expr_walk(e, find_varying_part, &s);
    return !s.is_refused;
}

static bool is_datetime(uint32_t type)
{
    return type == TYPE_DATE || type == TYPE_TIMESTAMP || type == TYPE_TIMESTAMPTZ;
}

static bool is_datetime_operand(uint32_t type)
{
    return is_datetime(type) || type == TYPE_INTERVAL || type == TYPE_TEXT;
}

/* Returns whether `e` is a call that is stable only because of the time zone or the date style. */
static bool is_datetime_call(const struct expr *e)
{
    const struct func_info *f = e->op == EXPR_FUNC ? func_info(e->func) : NULL;
    if (!f || f->volatility != 's' || (f->flags & (FUNC_HOST | FUNC_WAITS)))
        return false;
    /* A polymorphic function may print an interval, which depends on another setting. */
    bool prints_interval = false;
    bool has_datetime = false;
    for (uint32_t i = 0; i < e->n_args; i++) {
        if (!is_datetime_operand(e->args[i]->type))
            return false;
        has_datetime |= is_datetime(e->args[i]->type);
        prints_interval |= e->args[i]->type == TYPE_INTERVAL && !is_datetime(e->type);
    }
    return has_datetime && !prints_interval;
}

/* Returns the traits that `e` would have if its arguments that need the session were columns. */
static uint32_t find_own_traits(const struct planner *p, const struct expr *e)
{
    struct expr *alone = expr_clone(p->arena, e);
    for (uint32_t i = 0; i < e->n_args; i++)
        if (portable_needs_session(e->args[i]))
            alone->args[i] = expr_column(p->arena, 0, i, e->args[i]->type, e->args[i]->typmod);
    return expr_traits(alone);
}

static bool find_session_part(const struct expr *e, void *arg, bool *stop)
{
    struct search *s = arg;
    if (!portable_needs_session(e) || portable_is_gateway_value(s->p, e))
        return false;
    s->is_refused |= (find_own_traits(s->p, e) & SESSION_TRAITS) && !is_datetime_call(e);
    *stop = s->is_refused;
    return true;
}

static bool count_node(const struct expr *e, void *count, bool *stop)
{
    *stop = ++*(uint32_t *)count > EXPR_NODES_MAX;
    return true;
}

/* Returns whether `e` is a call that is declared stable although no setting affects its result. */
static bool ignores_settings(const struct expr *e)
{
    if (e->op != EXPR_FUNC)
        return false;
    if (e->func != FN_TIMESTAMPTZ_PL_INTERVAL && e->func != FN_TIMESTAMPTZ_MI_INTERVAL)
        return e->func == FN_NOW || e->func == FN_TRANSACTION_TIMESTAMP;

    /* Only days and months are added in the session's time zone. */
    const struct expr *shift = e->args[1];
    if (shift->op != EXPR_CONST || shift->value.null)
        return false;
    struct interval interval = interval_load(&shift->value.u.bytes);
    return !interval.days && !interval.months;
}

static bool find_setting_reader(const struct expr *e, void *arg, bool *stop)
{
    struct search *s = arg;
    if (!(expr_traits(e) & SETTING_TRAITS))
        return false;

    /* To follow the time zone in current_date, a cursor would have to fetch the whole table. */
    bool is_fixed =
        ignores_settings(e) || (is_datetime_call(e) && portable_is_gateway_value(s->p, e));
    s->is_refused |= !is_fixed && (find_own_traits(s->p, e) & SETTING_TRAITS);
    *stop = s->is_refused;
    return true;
}

bool portable_reads_settings(const struct planner *p, const struct expr *e)
{
    if (!(expr_traits(e) & SETTING_TRAITS))
        return false;

    uint32_t count = 0;
    expr_walk(e, count_node, &count);
    struct search s = {.p = p, .is_refused = count > EXPR_NODES_MAX};
    if (!s.is_refused)
        expr_walk(e, find_setting_reader, &s);
    return s.is_refused;
}

static void check_expr(struct search *s, const struct expr *e)
{
    uint32_t count = 0;
    if (s->is_refused || !portable_needs_session(e))
        return;
    expr_walk(e, count_node, &count);
    s->is_refused = !s->with_gateway_values || count > EXPR_NODES_MAX;
    if (!s->is_refused)
        expr_walk(e, find_session_part, s);
}

static void check_exprs(struct search *s, struct expr *const *exprs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        check_expr(s, exprs[i]);
}

static void check_scan(struct search *s, const struct pnode *n)
{
    for (const struct pspan *span = n->spans; n->n_spans && span < n->spans + n->n_spans; span++) {
        check_exprs(s, span->eq, span->n_eq);
        check_expr(s, span->low);
        check_expr(s, span->high);
    }
    for (uint32_t i = 0; i < n->n_tests; i++)
        check_expr(s, n->tests[i].value);
    s->is_refused |= n->lock || n->limit;
}

/* An aggregate whose result shows the order of its input stays at the gateway. */
static void check_calls(struct search *s, const struct pnode *n)
{
    for (uint32_t i = 0; i < n->n_calls; i++) {
        const struct agg_info *info = agg_info(n->calls[i]->func);
        s->is_refused |= !info || info->order_matters || n->calls[i]->agg->n_order;
        check_expr(s, n->calls[i]->agg->filter);
    }
}

static void check_window(struct search *s, const struct pnode *n)
{
    for (uint32_t i = 0; i < n->n_calls; i++) {
        const struct agg_info *info = agg_info(n->calls[i]->func);
        s->is_refused |=
            info ? info->order_matters : func_info(n->calls[i]->func)->kind == PROKIND_AGGREGATE;
        check_expr(s, n->calls[i]->agg->filter);
    }
    check_expr(s, n->window->start_offset);
    check_expr(s, n->window->end_offset);
    check_expr(s, n->limit);
}

bool portable_node(const struct planner *p, const struct pnode *n, bool with_gateway_values)
{
    bool may_change_settings = p->statement_traits & (EXPR_SETS_SETTING | EXPR_SEES_WRITES);
    struct search s = {.p = p,
                       .with_gateway_values = with_gateway_values && !may_change_settings &&
                                              OPTIMIZATION(fragment_values)};
    switch (n->kind) {
    case PLAN_OP_SCAN:
        check_scan(&s, n);
        break;
    case PLAN_OP_PROJECT:
        check_exprs(&s, n->defs, n->n_outs);
        break;
    case PLAN_OP_LOOKUP_JOIN:
        check_exprs(&s, n->left_keys, n->n_keys);
        break;
    case PLAN_OP_AGGREGATE:
        check_calls(&s, n);
        break;
    case PLAN_OP_WINDOW:
        check_window(&s, n);
        break;
    case PLAN_OP_SORT:
    case PLAN_OP_LIMIT:
        return !n->n_partition && !portable_needs_session(n->limit) &&
               !portable_needs_session(n->offset);
    case PLAN_OP_FILTER:
    case PLAN_OP_HASH_JOIN:
    case PLAN_OP_NESTED_JOIN:
    case PLAN_OP_DISTINCT:
    case PLAN_OP_APPEND:
        break;
    default:
        return false;
    }
    check_exprs(&s, n->terms, n->n_terms);
    return !s.is_refused;
}
