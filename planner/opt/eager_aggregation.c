/* eager_aggregation.c: tries to aggregate some inputs of a join before the others are joined. */
#include "planner/opt/eager_aggregation.h"

#include <math.h>

#include "base/config/optimization.h"
#include "planner/opt/join_int.h"
#include "planner/opt/node/guided_search.h"
#include "planner/opt/node/learned_rows.h"
#include "planner/opt/node/speculation.h"
#include "planner/opt/parameterized_path.h"

enum { INPUTS_MAX = 7, CALLS_MAX = 64, KEYS_MAX = 16 };
enum {
    FUNC_SUM_INT8 = 2107,
    FUNC_SUM_INT4 = 2108,
    FUNC_SUM_INT2 = 2109,
    FUNC_SUM_NUMERIC = 2114,
    FUNC_COUNT_ANY = 2147
};

/* Group counts are uncertain, so the first aggregation must be expected to keep at most this
 * fraction of its rows, and the plan to cost at most this fraction of the ordinary one. */
#define GROUPS_SHARE_MAX 0.4
#define COST_SHARE_MAX 0.85

struct expr_list {
    struct expr **items;
    uint32_t n, cap;
};

struct search {
    struct planner *p;
    const struct pnode *whole; /* The ordinary aggregation. */
    struct expr **calls;       /* Its calls, with constants folded. */
    struct join_node *inputs[INPUTS_MAX];
    uint32_t n_inputs;
    struct expr_list terms;
    const struct join_node *left_join; /* The LEFT JOIN of the two inputs, or NULL. */
    uint32_t on_count;                 /* The number of leading terms that are its condition. */
};

/* One division of the inputs. */
struct division {
    struct planner *p;
    struct relset early;
    struct expr_list early_terms, late_terms;
    struct expr_list on_terms;       /* The remaining condition of a LEFT JOIN. */
    bool is_nullable;                /* The early input is its right side. */
    struct expr_list keys, partials; /* The first aggregation. */
    struct expr_list finals;         /* The calls of the second aggregation. */
    struct expr **results;           /* The original output, computed from that of the second. */
    bool is_refused;
};

static struct expr *add_once(struct planner *p, struct expr_list *list, struct expr *e)
{
    for (uint32_t i = 0; i < list->n; i++)
        if (expr_equal(list->items[i], e))
            return list->items[i];
    list->items = bind_grow(p->b, list->items, list->n, &list->cap, sizeof(struct expr *));
    list->items[list->n++] = e;
    return e;
}

static void add_condition(struct search *s, struct expr *condition)
{
    struct expr_list own = {0}, *all = &s->terms;
    split_terms(s->p->arena, condition, &own.items, &own.n, &own.cap);
    for (uint32_t i = 0; i < own.n; i++) {
        if (own.items[i]->op == EXPR_OR)
            factor_or(s->p, own.items[i], &all->items, &all->n, &all->cap);
        else
            split_terms(s->p->arena, own.items[i], &all->items, &all->n, &all->cap);
    }
}

/* Collects the inputs and conditions of the inner joins in `j`. Returns false if there are too many
 * inputs. */
static bool add_inputs(struct search *s, struct join_node *j)
{
    if (!j)
        return true;
    if (j->is_leaf || j->type != PLAN_JOIN_INNER) {
        if (s->n_inputs == INPUTS_MAX)
            return false;
        s->inputs[s->n_inputs++] = j;
        return true;
    }
    if (!add_inputs(s, j->left) || !add_inputs(s, j->right))
        return false;
    add_condition(s, j->on);
    return true;
}

/* Makes the two sides of a LEFT JOIN the inputs, if it is the only input so far. */
static void open_left_join(struct search *s)
{
    const struct join_node *j = s->inputs[0];
    if (s->n_inputs != 1 || s->terms.n || j->is_leaf || j->type != PLAN_JOIN_LEFT || !j->left ||
        !j->right || !j->on || (expr_traits(j->on) & EXPR_HAS_SUBQUERY))
        return;
    s->left_join = j;
    s->inputs[0] = j->left;
    s->inputs[s->n_inputs++] = j->right;
    add_condition(s, j->on);
    s->on_count = s->terms.n;
}

/* Returns whether the input `j` may be planned repeatedly. A subquery must be simple, and have no
 * condition of its own, which would be pushed into it each time. */
static bool may_plan_again(const struct search *s, const struct join_node *j)
{
    const struct rel *rel = j->is_leaf ? s->p->b->rels[j->rel] : NULL;
    struct relset own = {0};
    uint32_t n_nodes = 0;
    if (!rel || rel->kind != REL_SUBQUERY)
        return (rel && rel->kind == REL_CTE) || has_tables_only(s->p, j, &n_nodes);
    relset_add(&own, j->rel);
    for (uint32_t i = 0; i < s->terms.n; i++)
        if (reads_only(s->terms.items[i], &own))
            return false;
    return !(query_traits(s->p->b, rel->query) & (EXPR_HAS_AGG | EXPR_HAS_WINDOW)) &&
           count_parameterized_tables(s->p, rel) > 0;
}

/* ---- dividing the calls ---- */

/* Makes the early columns that an expression reads keys of the first aggregation. */
static bool note_key(const struct expr *e, void *arg, bool *stop)
{
    struct division *d = arg;
    if (e->op == EXPR_COLUMN && reads_only(e, &d->early)) {
        add_once(d->p, &d->keys, (struct expr *)e);
        d->is_refused |= !has_exact_equality(e) || d->keys.n > KEYS_MAX;
    }
    *stop = d->is_refused;
    return true;
}

static struct expr *make_call(struct planner *p, uint32_t func, uint32_t type, struct expr *arg,
                              struct expr *filter)
{
    struct expr *call = expr_new(p->arena, EXPR_AGG, type, -1, arg != NULL);
    call->func = func;
    call->agg = arena_new(p->arena, struct expr_agg);
    call->agg->star = !arg;
    call->agg->filter = filter;
    if (arg)
        call->args[0] = arg;
    return call;
}

static struct expr *make_sum(struct planner *p, struct expr *arg, struct expr *filter)
{
    if (arg->type == TYPE_INT2 || arg->type == TYPE_INT4)
        return make_call(p, arg->type == TYPE_INT2 ? FUNC_SUM_INT2 : FUNC_SUM_INT4, TYPE_INT8, arg,
                         filter);
    return make_call(p, arg->type == TYPE_INT8 ? FUNC_SUM_INT8 : FUNC_SUM_NUMERIC, TYPE_NUMERIC,
                     arg, filter);
}

/* Returns the partial result of `call` for the argument `arg`, which is NULL for count(*). */
static struct expr *add_partial(struct division *d, const struct expr *call, struct expr *arg,
                                struct expr *filter)
{
    if (arg && arg->op == EXPR_CONST && arg->value.null)
        return expr_const_null(d->p->arena, call->type, -1);
    struct expr *partial = make_call(d->p, call->func, call->type, arg, filter);
    d->is_refused |= !reads_only(partial, &d->early) || !may_speculate(partial);
    return add_once(d->p, &d->partials, partial);
}

static struct expr *replace_null_count(struct planner *p, struct expr *count, int64_t value)
{
    struct datum constant = datum_i64(value);
    struct expr *e = expr_new(p->arena, EXPR_COALESCE, TYPE_INT8, -1, 2);
    e->args[0] = count;
    e->args[1] = expr_const(p->arena, TYPE_INT8, -1, &constant);
    return e;
}

/* Divides a sum, count, minimum or maximum, and returns the second call. A FILTER or the conditions
 * of a CASE may read late inputs. They then choose among partial results. */
static struct expr *divide_call(struct division *d, const struct expr *call)
{
    struct planner *p = d->p;
    struct expr *arg = call->n_args ? call->args[0] : NULL, *partial;
    struct expr *early = call->agg->filter, *late = NULL;
    d->is_refused |= d->is_nullable && (arg ? arg->op != EXPR_COLUMN : early != NULL);
    if (early && !reads_only(early, &d->early)) {
        late = early;
        early = NULL;
        expr_walk(late, note_key, d);
    }
    if (arg && arg->op == EXPR_CASE && !arg->sub && !call->agg->filter &&
        !reads_only(arg, &d->early)) {
        partial = expr_new(p->arena, EXPR_CASE, call->type, -1, arg->n_args);
        for (uint32_t i = 0; i < arg->n_args; i++) {
            bool is_condition = i % 2 == 0 && i + 1 < arg->n_args;
            if (is_condition)
                expr_walk(arg->args[i], note_key, d);
            partial->args[i] =
                is_condition ? arg->args[i] : add_partial(d, call, arg->args[i], NULL);
        }
    } else {
        partial = add_partial(d, call, arg, early);
    }
    if (d->is_nullable && !arg)
        partial = replace_null_count(p, partial, 1);
    return add_once(p, &d->finals,
                    classify_aggregate(call) == PLAIN_EXTREME
                        ? make_call(p, call->func, call->type, partial, late)
                        : make_sum(p, partial, late));
}

/* Sets *out to the value of `call` in terms of the second aggregation. */
static int make_result(struct division *d, const struct expr *call, struct expr **out,
                       struct err *err)
{
    struct planner *p = d->p;
    enum plain_aggregate kind = classify_aggregate(call);
    if (kind == PLAIN_AVG) {
        struct expr *arg = call->args[0], *filter = call->agg->filter;
        struct expr *sum = divide_call(d, make_sum(p, arg, filter));
        struct expr *count = divide_call(d, make_call(p, FUNC_COUNT_ANY, TYPE_INT8, arg, filter));
        return resolve_oper_name(p->b, "/", sum, count, NULL, out, err);
    }
    int rc = coerce_to(p->b, divide_call(d, call), call->type, -1, COERCE_ASSIGNMENT, out, err);
    if (rc || kind != PLAIN_COUNT)
        return rc;
    *out = replace_null_count(p, *out, 0);
    return 0;
}

static int divide(const struct search *s, struct division *d, struct err *err)
{
    const struct pnode *whole = s->whole;
    int rc = 0;
    d->results = arena_memdup(s->p->arena, whole->outs, whole->n_outs * sizeof(struct expr *));
    for (uint32_t i = 0; !rc && !d->is_refused && i < whole->n_calls; i++)
        rc = make_result(d, s->calls[i], &d->results[whole->n_group + i], err);
    for (uint32_t i = 0; !d->is_refused && i < s->terms.n; i++) {
        struct expr *term = s->terms.items[i];
        bool is_early = reads_only(term, &d->early) && (!s->left_join || i < s->on_count);
        struct expr_list *list = is_early          ? &d->early_terms
                                 : i < s->on_count ? &d->on_terms
                                                   : &d->late_terms;
        split_terms(s->p->arena, term, &list->items, &list->n, &list->cap);
        if (!is_early)
            expr_walk(term, note_key, d);
    }
    for (uint32_t i = 0; i < whole->n_group; i++)
        expr_walk(whole->group[i], note_key, d);
    /* Without keys, the first aggregation would make a row out of none. */
    d->is_refused |= !d->keys.n || (s->left_join && !d->on_terms.n);
    return rc;
}

/* ---- planning a division ---- */

/* Returns `tree`, which may be NULL, joined with the inputs in the bitmap `set`. */
static struct join_node *join_inputs(const struct search *s, struct join_node *tree, uint32_t set)
{
    for (uint32_t i = 0; i < s->n_inputs; i++) {
        struct join_node j = {.type = PLAN_JOIN_INNER, .left = tree, .right = s->inputs[i]};
        if (set >> i & 1)
            tree = tree ? arena_memdup(s->p->arena, &j, sizeof j) : j.right;
    }
    return tree;
}

/* Completes the aggregation `a`, whose keys and row count are set. */
static void finish_aggregate(struct planner *p, struct pnode *a, struct pnode *rows,
                             const struct expr_list *calls)
{
    struct expr_list inputs = {0};
    a->outs = arena_array(p->arena, struct expr *, a->n_group + calls->n + 1);
    a->n_outs = 0;
    for (uint32_t i = 0; i < a->n_group; i++)
        a->outs[a->n_outs++] = add_once(p, &inputs, a->group[i]);
    for (uint32_t i = 0; i < calls->n; i++) {
        a->outs[a->n_outs++] = calls->items[i];
        if (calls->items[i]->n_args)
            add_once(p, &inputs, calls->items[i]->args[0]);
    }
    if (a->grouping)
        a->outs[a->n_outs++] = a->grouping;
    a->child[0] = node_with(p, rows, inputs.items, inputs.n);
    a->calls = calls->items;
    a->n_calls = calls->n;
    node_price(p, a);
}

/* Plans the division whose late inputs are the bitmap `late`. *out stays NULL if it is invalid or
 * does not reduce the rows enough. */
static int plan_division(const struct search *s, uint32_t late, struct pnode **out, struct err *err)
{
    struct planner *p = s->p;
    struct division d = {.p = p, .is_nullable = s->left_join != NULL};
    struct join_node *early = join_inputs(s, NULL, ~late);
    struct pnode *rows;
    relset_add_join(&d.early, early);
    int rc = divide(s, &d, err);
    if (rc || d.is_refused)
        return rc;
    if (plan_from(p, early, d.early_terms.items, d.early_terms.n, NULL, 0, &rows, err))
        return err->code;
    struct pnode *first = node_new(p, PLAN_OP_AGGREGATE, NULL, NULL);
    first->group = d.keys.items;
    first->n_group = d.keys.n;
    first->rows = estimate_groups(p, d.keys.items, d.keys.n, rows->rows);
    learned_correct_groups(p, first, rows);
    if (!OPTIMIZATION_CHOOSES(eager_aggregation, first->rows <= GROUPS_SHARE_MAX * rows->rows))
        return 0;
    finish_aggregate(p, first, rows, &d.partials);
    struct planned_join outer = p->planned;
    p->planned = (struct planned_join){early, first};
    struct join_node *all = join_inputs(s, early, late);
    if (s->left_join) {
        *all = *s->left_join;
        all->on = expr_and(p->arena, d.on_terms.items, d.on_terms.n);
    }
    rc = plan_from(p, all, d.late_terms.items, d.late_terms.n, NULL, 0, &rows, err);
    p->planned = outer;
    if (rc)
        return rc;
    struct pnode *second = arena_memdup(p->arena, s->whole, sizeof *second);
    finish_aggregate(p, second, rows, &d.finals);
    *out = node_new(p, PLAN_OP_PROJECT, second, NULL);
    node_outs(p, *out, s->whole->outs, s->whole->n_outs);
    (*out)->defs = d.results;
    node_price(p, *out);
    return 0;
}

/* Tries the divisions that have at most two inputs on one of their sides. */
static int try_divisions(const struct search *s, struct pnode **best, struct err *err)
{
    double least =
        OPTIMIZATION_IS_FORCED(eager_aggregation) ? HUGE_VAL : COST_SHARE_MAX * s->whole->cost;
    least += guided_search_tree_penalty(s->p, s->whole);
    for (uint32_t late = 1; late + 1 < 1u << s->n_inputs; late++) {
        uint32_t n_late = (uint32_t)__builtin_popcount(late);
        struct pnode *plan = NULL;
        if ((n_late > 2 && s->n_inputs - n_late > 2) || (s->left_join && late != 1))
            continue;
        if (plan_division(s, late, &plan, err))
            return err->code;
        double cost = plan ? plan->cost + guided_search_tree_penalty(s->p, plan) : HUGE_VAL;
        if (cost < least) {
            least = cost;
            *best = plan;
        }
    }
    return 0;
}

static bool fold_calls(struct search *s)
{
    struct planner *p = s->p;
    struct err ignored;
    s->calls = arena_array(p->arena, struct expr *, s->whole->n_calls + 1);
    for (uint32_t i = 0; i < s->whole->n_calls; i++) {
        struct expr *call = s->calls[i] = expr_clone(p->arena, s->whole->calls[i]);
        if (call->agg->distinct || classify_aggregate(call) == PLAIN_NONE ||
            (call->n_args &&
             expr_fold(p->arena, call->args[0], p->opt->env, false, call->args, &ignored)))
            return false;
    }
    return true;
}

int plan_eager_aggregation(struct planner *p, const struct query *q, struct pnode **node,
                           struct err *err)
{
    struct search s = {.p = p, .whole = *node};
    if (learned_rows_for_search(p, s.whole->child[0]) < OPTIMIZATION(eager_aggregation_rows) ||
        !q->from || q->from->is_leaf || q->n_params || q->has_srf || s.whole->n_sort ||
        s.whole->n_calls > CALLS_MAX || p->b->has_guards ||
        (query_traits(p->b, q) & EXPR_HAS_VOLATILE) || !fold_calls(&s) || !add_inputs(&s, q->from))
        return 0;
    open_left_join(&s);
    add_condition(&s, q->where);
    for (uint32_t i = 0; i < s.n_inputs; i++)
        if (!may_plan_again(&s, s.inputs[i]))
            return 0;
    struct expr *limit = p->limit, *offset = p->offset;
    p->limit = p->offset = NULL;
    int rc = try_divisions(&s, node, err);
    p->limit = limit;
    p->offset = offset;
    return rc;
}

int plan_eager_distinct(struct planner *p, const struct query *q, struct pnode **node,
                        struct err *err)
{
    struct pnode *rows = *node;
    if (rows->rows < OPTIMIZATION(eager_aggregation_rows) || !rows->n_outs || q->has_agg ||
        q->has_window || q->n_distinct_on || q->limit || q->offset || rows->kind == PLAN_OP_WITH)
        return 0;
    for (uint32_t i = 0; i < rows->n_outs; i++)
        if (rows->outs[i]->op != EXPR_COLUMN || !has_exact_equality(rows->outs[i]))
            return 0;
    struct pnode *whole = node_new(p, PLAN_OP_AGGREGATE, NULL, NULL), *best = whole;
    whole->group = rows->outs;
    whole->n_group = rows->n_outs;
    whole->rows = estimate_groups(p, rows->outs, rows->n_outs, rows->rows);
    finish_aggregate(p, whole, rows, &(struct expr_list){0});
    int rc = plan_eager_aggregation(p, q, &best, err);
    if (!rc && best != whole)
        *node = best;
    return rc;
}
