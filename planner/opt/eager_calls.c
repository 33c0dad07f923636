/* eager_calls.c: computes aggregate calls in steps, with joins between the steps.
 *
 * A measure is a sum, a count, a minimum or maximum, or a DISTINCT call. An average is two
 * measures. The first aggregation that has all columns of a measure starts it, and each later one
 * combines its partial results. Until then, its columns are grouping keys. A DISTINCT call starts
 * only where it sees all values of a group of the result, so later aggregations just pass it on.
 *
 * A row of an aggregation stands for as many rows as its count says. A row of a join stands for the
 * product of the counts in it, so a partial sum or count is multiplied by all the other counts.
 * Products are numeric unless they fit in a bigint, and only the result is checked for overflow.
 */
#include <math.h>

#include "planner/opt/eager_int.h"
#include "planner/opt/long_texts.h"
#include "planner/opt/node/learned_rows.h"
#include "planner/opt/node/order_key.h"
#include "planner/opt/node/speculation.h"
#include "types/expr/imply.h"
#include "types/func/builtin_version.h"
#include "types/func/func_oid.h"
#include "types/type/user_type.h"

enum { CALLS_MAX = 64 };

/* If an aggregation is expected to read at most this many rows, it is taken to have no group of
 * 2^31 rows. */
#define SMALL_ROWS_MAX 1e7

struct eager_measure {
    struct expr *call;
    enum plain_aggregate kind;
    uint64_t inputs, columns;
    uint64_t needs; /* The inputs that must be joined before it starts, or 0 if it must be last. */
    /* If the FILTER or the conditions of a CASE read other inputs than the values do, each value
     * can be aggregated earlier than the measure. The conditions then choose among partial results.
     * `arms` has a call for each argument of the CASE that is a value other than NULL, or one call
     * if there is no CASE. */
    struct expr **arms;
    uint32_t arm_count;
    uint64_t arm_inputs, choice_columns;
};

/* The partial results of a measure. At most one of the fields is set. */
struct state {
    struct expr *whole, **arms;
};

struct eager_grouping {
    struct expr *count; /* NULL if nothing reads it. */
    bool has_small_counts;
    struct state *states; /* By measure. */
};

/* A number, which is 1 if `expr` is NULL. The product of two small numbers fits in a bigint. */
struct factor {
    struct expr *expr;
    bool is_small;
};

/* An aggregation that is being built. */
struct step {
    struct eager_query *q;
    struct arena *arena;
    uint64_t set;
    const struct eager_grouping *below[EAGER_INPUTS_MAX]; /* The aggregations that feed it. */
    uint32_t below_count;
    uint32_t number;
    struct eager_list calls;
};

/* ---- expressions ---- */

static bool is_narrow(const struct expr *e)
{
    return e->type == TYPE_INT2 || e->type == TYPE_INT4;
}

static struct expr *make_sum(struct arena *arena, struct expr *arg, struct expr *filter)
{
    if (is_narrow(arg))
        return make_plain_aggregate(arena, arg->type == TYPE_INT2 ? FN_SUM_INT2 : FN_SUM_INT4,
                                    TYPE_INT8, arg, filter);
    return make_plain_aggregate(arena, arg->type == TYPE_INT8 ? FN_SUM_INT8 : FN_SUM_NUMERIC,
                                TYPE_NUMERIC, arg, filter);
}

static struct expr *make_cast(struct arena *arena, uint32_t func, uint32_t type, struct expr *e)
{
    struct expr *cast = expr_call(arena, func, type, &e, 1);
    cast->form = EXPR_FORM_IMPLICIT_CAST;
    return cast;
}

/* Converts an integer or a numeric to `type`, which is bigint or numeric. */
static struct expr *convert(struct arena *arena, struct expr *e, uint32_t type)
{
    if (is_narrow(e))
        e = make_cast(arena, e->type == TYPE_INT2 ? FN_INT8_INT2 : FN_INT8_INT4, TYPE_INT8, e);
    if (e->type == type)
        return e;
    return make_cast(arena, type == TYPE_INT8 ? FN_INT8_NUMERIC : FN_NUMERIC_INT8, type, e);
}

/* Returns the condition under which the count `call` counts a row, or NULL if it counts all. */
static struct expr *make_counted(struct arena *arena, const struct expr *call)
{
    struct expr *terms[2] = {call->agg->filter};
    uint32_t count = terms[0] != NULL;
    if (call->n_args)
        terms[count++] = expr_null_test(arena, call->args[0], true);
    return count ? expr_and(arena, terms, count) : NULL;
}

static struct factor multiply(struct arena *arena, struct factor a, struct factor b)
{
    if (!a.expr || !b.expr)
        return a.expr ? a : b;
    bool fits = a.is_small && b.is_small;
    uint32_t type = fits ? TYPE_INT8 : TYPE_NUMERIC;
    const struct oper_info *oper = oper_info(fits ? OPR_INT8MUL : OPR_NUMERIC_MUL);
    return (struct factor){
        expr_oper(arena, oper, convert(arena, a.expr, type), convert(arena, b.expr, type))};
}

/* ---- measures ---- */

static bool is_distinct(const struct eager_measure *m)
{
    return m->call->agg->distinct;
}

static bool counts_distinct_column(const struct eager_measure *m)
{
    return is_distinct(m) && m->kind == PLAIN_COUNT &&
           expr_bare(m->call->args[0])->op == EXPR_COLUMN;
}

/* Returns the argument of a measure. Under a collation, min and max take the sort key of it. */
static struct expr *get_argument(const struct eager_measure *m)
{
    return order_key_value(m->call->args[0]);
}

static bool has_case(const struct eager_measure *m)
{
    return get_argument(m)->op == EXPR_CASE && !get_argument(m)->sub;
}

static bool is_condition(const struct eager_measure *m, uint32_t arm)
{
    return arm % 2 == 0 && arm + 1 < m->arm_count;
}

static void find_arms(struct eager_query *q, struct eager_measure *m)
{
    const struct expr *call = m->call;
    struct expr *const *values = has_case(m) ? get_argument(m)->args : call->args;
    uint64_t inputs = 0;
    m->arm_count = has_case(m) ? get_argument(m)->n_args : 1;
    m->arms = arena_array(q->p->arena, struct expr *, m->arm_count);
    m->choice_columns = eager_add_columns(q, call->agg->filter);
    for (uint32_t i = 0; i < m->arm_count; i++) {
        if (is_condition(m, i)) {
            m->choice_columns |= eager_add_columns(q, values[i]);
        } else if (values[i]->op != EXPR_CONST || !values[i]->value.null) {
            struct expr *value =
                has_case(m) ? order_key_move(q->p, call->args[0], values[i], true) : values[i];
            m->arms[i] = make_plain_aggregate(q->p->arena, call->func, call->type, value, NULL);
            if (i >= CALLS_MAX || !may_speculate(m->arms[i]))
                return;
            inputs |= eager_inputs_of(q, eager_add_columns(q, values[i]));
        }
    }
    m->arm_inputs = inputs;
}

/* Returns the inputs after whose join no row is discarded. */
static uint64_t find_filtering_inputs(const struct eager_query *q)
{
    uint64_t inputs = 0;
    for (uint32_t i = 0; i < q->input_count; i++)
        if (q->inputs[i].type != PLAN_JOIN_LEFT)
            inputs |= eager_bit(i);
    for (uint32_t i = 0; i < q->term_count; i++)
        inputs |= q->terms[i].inputs;
    return inputs;
}

/* Returns the value for `m->needs` of a DISTINCT call. */
static uint64_t find_distinct_needs(const struct eager_query *q, const struct eager_measure *m)
{
    bool is_safe = may_speculate_distinct(m->call);
    if (is_safe && counts_distinct_column(m))
        return m->inputs;

    bool has_any_value = builtin_version(BUILTIN_FUNC, FN_ANY_VALUE) <= q->p->opt->cluster_version;
    if (!m->inputs || !has_any_value)
        return 0;

    /* The call must see the NULLs that a LEFT JOIN adds, because array_agg keeps them. */
    uint64_t needs = m->inputs | q->inputs[eager_first(m->inputs)].needs;
    return is_safe ? needs : needs | find_filtering_inputs(q);
}

static void note_arguments(struct eager_query *q, const struct eager_measure *m)
{
    const struct expr *call = m->call;
    if (!is_distinct(m) && m->kind != PLAIN_EXTREME) {
        eager_note_computed(q, call);
        return;
    }

    /* The ORDER BY of a DISTINCT call only repeats its arguments. */
    for (uint32_t i = 0; i < call->n_args; i++)
        eager_note_compared(q, call->args[i]);
    eager_note_computed(q, call->agg->filter);
}

static void add_measure(struct eager_query *q, struct expr *call)
{
    struct eager_measure *m = &q->measures[q->measure_count++];
    *m = (struct eager_measure){
        .call = call, .kind = classify_aggregate(call), .columns = eager_add_columns(q, call)};
    m->inputs = eager_inputs_of(q, m->columns);
    note_arguments(q, m);
    if (is_distinct(m)) {
        m->needs = find_distinct_needs(q, m);
        return;
    }

    m->needs = may_speculate(call) ? m->inputs : 0;
    q->needs_counts |= m->kind != PLAIN_EXTREME;
    if (!call->n_args)
        return;
    /* IS NOT NULL of a record tests its fields, which count does not. */
    q->is_refused |= type_is_record(call->args[0]->type);
    find_arms(q, m);
}

static bool is_divided_average(const struct expr *call)
{
    return classify_aggregate(call) == PLAIN_AVG && !call->agg->distinct;
}

/* Returns whether the plan would have two copies of a correlated subquery of `call`. An average has
 * two measures, and an argument that can fail contains a copy of the FILTER. */
static bool repeats_subquery(const struct expr *call)
{
    if (is_divided_average(call))
        return !may_copy_expr(call);

    bool has_subquery = false;
    for (uint32_t i = 0; i < call->n_args; i++)
        has_subquery |= !may_copy_expr(call->args[i]);
    return has_subquery && (call->agg->n_order || !may_copy_expr(call->agg->filter));
}

static bool add_call(struct eager_query *q, const struct expr *written)
{
    struct arena *arena = q->p->arena;
    struct expr *call = expr_clone(arena, written);
    struct err ignored;
    enum plain_aggregate kind = classify_aggregate(call);
    if ((kind == PLAIN_NONE && !call->agg->distinct) || repeats_subquery(call))
        return false;
    if (kind != PLAIN_NONE && call->n_args &&
        expr_fold(arena, call->args[0], q->p->opt->env, false, call->args, &ignored))
        return false;

    call->agg->distinct &= kind != PLAIN_EXTREME;
    if (is_divided_average(call)) {
        add_measure(q, make_sum(arena, call->args[0], call->agg->filter));
        call =
            make_plain_aggregate(arena, FN_COUNT_ANY, TYPE_INT8, call->args[0], call->agg->filter);
    }
    add_measure(q, call);
    return !q->is_refused;
}

/* Counts of the distinct children of several kinds can be early only for each parent. Looks for a
 * column that each counted value determines, as the primary key of a child determines its parent.
 * The groups that this column divides have no counted value in common. */
static void choose_anchor(struct eager_query *q)
{
    uint64_t candidates = UINT64_MAX, counted = 0, keys = q->group_columns;
    for (const struct eager_measure *m = q->measures; m < q->measures + q->measure_count; m++) {
        if (is_distinct(m) && !(counts_distinct_column(m) && m->needs == m->inputs))
            return;
        keys |= m->needs ? 0 : m->columns;
        if (!is_distinct(m))
            continue;
        uint64_t column = eager_add_columns(q, m->call->args[0]);
        if (!has_exact_equality(expr_bare(m->call->args[0])))
            return;
        candidates &= eager_certain_closure(q, column, eager_inputs_of(q, column));
        counted |= eager_inputs_of(q, column);
    }
    if (!(counted & (counted - 1)))
        return;
    candidates &= ~eager_certain_closure(q, q->fixed_columns, 0);
    for (; candidates && !q->anchor; candidates &= candidates - 1) {
        uint64_t anchor = candidates & -candidates;
        const struct eager_column *column = &q->columns[eager_first(anchor)];
        if (column->linked != anchor && q->inputs[column->input].type == PLAN_JOIN_INNER &&
            has_exact_equality(column->expr) && eager_may_group_by(q, keys | anchor) &&
            !(keys & ~eager_certain_closure(q, q->fixed_columns | anchor, 0)))
            q->anchor = anchor;
    }
    q->group_columns |= q->anchor;
    q->fixed_columns |= q->anchor;
}

bool eager_read_calls(struct eager_query *q)
{
    const struct pnode *whole = q->whole;
    if (whole->n_calls > CALLS_MAX)
        return false;
    q->measures = arena_array(q->p->arena, struct eager_measure, 2 * whole->n_calls + 1);
    for (uint32_t i = 0; i < whole->n_calls; i++)
        if (!add_call(q, long_texts_restore_extreme(q->p, whole->calls[i])))
            return false;
    for (uint32_t i = 0; i < whole->n_group; i++) {
        const struct expr *key = whole->group[i];
        uint64_t columns = eager_add_columns(q, key);
        q->group_columns |= columns;
        eager_note_compared(q, key);
        if (!whole->n_sets && key->op == EXPR_COLUMN && has_exact_equality(key))
            q->fixed_columns |= columns;
    }
    eager_note_conditions(q);
    if (q->is_refused)
        return false;
    eager_find_keys(q);
    if (!whole->n_sets)
        choose_anchor(q);
    return true;
}

/* ---- grouping keys ---- */

static void find_below(struct step *s, const struct eager_plan *plan)
{
    if (plan->grouping)
        s->below[s->below_count++] = plan->grouping;
    for (int i = 0; i < 2 && plan->sides[i]; i++)
        find_below(s, plan->sides[i]);
}

/* Returns the aggregation below `s` that has partial results for a measure, or NULL. */
static const struct eager_grouping *find_source(const struct step *s, uint32_t measure)
{
    for (uint32_t i = 0; i < s->below_count; i++)
        if (s->below[i]->states[measure].whole || s->below[i]->states[measure].arms)
            return s->below[i];
    return NULL;
}

static bool may_compute(const struct eager_measure *m, uint64_t set)
{
    return m->needs && !(m->needs & ~set);
}

static bool may_compute_arms(const struct eager_measure *m, uint64_t set)
{
    return m->arm_inputs && !(m->arm_inputs & ~set);
}

/* Returns the columns of `set` that are read above its aggregation, if that computes all measures
 * that it can. */
static uint64_t find_needed(const struct eager_query *q, uint64_t set)
{
    uint64_t columns = q->group_columns | eager_join_columns(q, set);
    for (const struct eager_measure *m = q->measures; m < q->measures + q->measure_count; m++)
        if (!may_compute(m, set))
            columns |= may_compute_arms(m, set) ? m->choice_columns : m->columns;
    return columns & eager_columns_of(q, set);
}

static bool is_padded(const struct eager_query *q, uint64_t set)
{
    return !(set & (set - 1)) && q->inputs[eager_first(set)].type == PLAN_JOIN_LEFT;
}

/* Returns whether each group of the result gets rows from at most one of the groups that `keys`
 * form in `set`. A DISTINCT call over that group then gives the result. */
static bool is_group_final(const struct eager_query *q, uint64_t set, uint64_t keys)
{
    return !(keys & ~eager_certain_closure(q, q->fixed_columns, is_padded(q, set) ? set : 0));
}

bool eager_is_only_tested(const struct eager_query *q, uint64_t part, uint64_t set)
{
    if (q->needs_counts)
        return false;
    for (uint32_t i = 0; i < q->measure_count; i++)
        if (q->measures[i].inputs & part)
            return false;
    return !(find_needed(q, set) & eager_columns_of(q, part));
}

uint64_t eager_grouping_keys(const struct eager_query *q, const struct eager_plan *plan)
{
    struct step s = {.set = plan->unit.members};
    uint64_t keys = find_needed(q, s.set), counted = 0;
    find_below(&s, plan);
    for (uint32_t i = 0; i < q->measure_count; i++) {
        const struct eager_measure *m = &q->measures[i];
        if (is_distinct(m) && may_compute(m, s.set) && !find_source(&s, i))
            counted |= m->columns;
    }
    if (counted && !is_group_final(q, s.set, keys))
        keys |= counted;
    return eager_may_group_by(q, keys) ? keys : 0;
}

/* ---- partial results ---- */

/* Adds a call to the aggregation. Its number tells it from equal calls of other aggregations. */
static struct expr *add_partial(struct step *s, const struct expr *call)
{
    struct expr *own = expr_clone(s->arena, call);
    own->index = s->number;
    return eager_list_add(s->q->p, &s->calls, own);
}

/* Multiplies `value` by the counts of all aggregations below `s` other than `source`. */
static struct expr *weigh(const struct step *s, struct factor value,
                          const struct eager_grouping *source)
{
    struct factor weight = {0};
    for (uint32_t i = 0; i < s->below_count; i++)
        if (s->below[i] != source)
            weight = multiply(s->arena, weight,
                              (struct factor){s->below[i]->count, s->below[i]->has_small_counts});
    return multiply(s->arena, value, weight).expr;
}

/* Returns the first partial result of `call`, whose columns are in the input of `s`. */
static struct expr *start_call(struct step *s, const struct expr *call)
{
    enum plain_aggregate kind = classify_aggregate(call);
    if (!s->below_count || kind == PLAIN_EXTREME || call->agg->distinct)
        return add_partial(s, call);
    if (kind == PLAIN_COUNT)
        return add_partial(s, make_sum(s->arena, weigh(s, (struct factor){0}, NULL),
                                       make_counted(s->arena, call)));
    struct factor value = {call->args[0], is_narrow(call->args[0])};
    return add_partial(s, make_sum(s->arena, weigh(s, value, NULL), call->agg->filter));
}

/* Returns what `partial`, a partial result of `source`, contributes to a row of the join. */
static struct expr *scale(const struct step *s, const struct eager_measure *m, struct expr *partial,
                          const struct eager_grouping *source)
{
    if (m->kind == PLAIN_EXTREME || is_distinct(m))
        return partial;
    bool is_small = m->kind == PLAIN_COUNT && source->has_small_counts;
    return weigh(s, (struct factor){partial, is_small}, source);
}

static struct expr *combine(struct step *s, const struct eager_measure *m, struct expr *value,
                            struct expr *filter)
{
    bool has_disjoint_parts = s->q->anchor && !s->set;
    if (is_distinct(m) && !counts_distinct_column(m))
        return add_partial(
            s, make_plain_aggregate(s->arena, FN_ANY_VALUE, m->call->type, value, filter));
    if (is_distinct(m) && !has_disjoint_parts)
        return add_partial(s,
                           make_plain_aggregate(s->arena, FN_MAX_INT8, TYPE_INT8, value, filter));
    if (m->kind == PLAIN_EXTREME)
        return add_partial(
            s, make_plain_aggregate(s->arena, m->call->func, m->call->type, value, filter));
    return add_partial(s, make_sum(s->arena, value, filter));
}

/* Returns the CASE of the measure with the partial results `arms` in place of its values. */
static struct expr *choose_arm(const struct step *s, const struct eager_measure *m,
                               struct expr **arms, const struct eager_grouping *source)
{
    if (!has_case(m))
        return scale(s, m, arms[0], source);
    struct expr *choice = expr_new(s->arena, EXPR_CASE, 0, -1, m->arm_count);
    for (uint32_t i = 0; i < m->arm_count; i++) {
        if (!arms[i])
            continue;
        choice->args[i] = scale(s, m, arms[i], source);
        choice->type = choice->args[i]->type;
    }
    for (uint32_t i = 0; i < m->arm_count; i++)
        if (!arms[i])
            choice->args[i] = is_condition(m, i) ? get_argument(m)->args[i]
                                                 : expr_const_null(s->arena, choice->type, -1);
    return choice;
}

static struct expr *compute_measure(struct step *s, uint32_t measure)
{
    const struct eager_measure *m = &s->q->measures[measure];
    const struct eager_grouping *source = find_source(s, measure);
    if (!source)
        return start_call(s, m->call);
    const struct state *state = &source->states[measure];
    if (state->whole)
        return combine(s, m, scale(s, m, state->whole, source), NULL);
    return combine(s, m, choose_arm(s, m, state->arms, source), m->call->agg->filter);
}

static struct expr *make_column_null(struct expr *e, void *arena, struct err *err)
{
    return e->op == EXPR_COLUMN ? expr_const_null(arena, e->type, e->typmod) : e;
}

static struct expr *count_rows(struct step *s)
{
    return start_call(s, make_plain_aggregate(s->arena, FN_COUNT, TYPE_INT8, NULL, NULL));
}

/* Returns the partial result of `call` as it is read above the next join. If a LEFT JOIN finds no
 * group, that is the result for one row of NULLs. */
static struct expr *pad(struct step *s, const struct expr *call, struct expr *partial)
{
    struct planner *p = s->q->p;
    struct expr *value, *condition = call->agg->filter, *padding, *folded;
    struct err ignored;
    if (!is_padded(s->q, s->set) || call->agg->distinct)
        return partial;
    if (classify_aggregate(call) == PLAIN_COUNT) {
        value = expr_const_int(s->arena, TYPE_INT8, 1);
        condition = make_counted(s->arena, call);
    } else {
        value = classify_aggregate(call) == PLAIN_SUM ? convert(s->arena, call->args[0], call->type)
                                                      : call->args[0];
    }
    value = condition ? make_case(p, condition, value, NULL) : value;
    if (expr_rewrite(s->arena, value, make_column_null, s->arena, &padding, &ignored)) {
        s->q->is_refused = true;
        return partial;
    }
    if (!expr_fold(s->arena, padding, p->opt->env, false, &folded, &ignored))
        padding = folded;
    if (padding->op == EXPR_CONST && padding->value.null)
        return partial;
    return make_case(p, expr_null_test(s->arena, count_rows(s), true), partial, padding);
}

static struct expr **compute_arms(struct step *s, uint32_t measure)
{
    const struct eager_measure *m = &s->q->measures[measure];
    const struct eager_grouping *source = find_source(s, measure);
    struct expr **arms = arena_array(s->arena, struct expr *, m->arm_count);
    for (uint32_t i = 0; i < m->arm_count; i++) {
        if (m->arms[i] && source)
            arms[i] = combine(s, m, scale(s, m, source->states[measure].arms[i], source), NULL);
        else if (m->arms[i])
            arms[i] = pad(s, m->arms[i], start_call(s, m->arms[i]));
    }
    return arms;
}

/* Returns whether a sum or count that the aggregation of `set` cannot start needs its row count. */
static bool is_count_read(const struct eager_query *q, uint64_t set)
{
    for (const struct eager_measure *m = q->measures; m < q->measures + q->measure_count; m++)
        if (m->kind != PLAIN_EXTREME && !is_distinct(m) && !may_compute(m, set) &&
            !may_compute_arms(m, set))
            return true;
    return false;
}

static const struct eager_grouping *compute_states(struct step *s, double rows)
{
    const struct eager_query *q = s->q;
    struct eager_grouping *g = arena_new(s->arena, struct eager_grouping);
    g->has_small_counts = !s->below_count && rows <= SMALL_ROWS_MAX;
    g->count = is_count_read(q, s->set) ? count_rows(s) : NULL;
    if (g->count && is_padded(q, s->set))
        g->count = expr_int8_or(s->arena, g->count, 1);
    g->states = arena_array(s->arena, struct state, q->measure_count + 1);
    for (uint32_t i = 0; i < q->measure_count; i++) {
        const struct eager_measure *m = &q->measures[i];
        if (is_distinct(m) && !find_source(s, i) &&
            !is_group_final(q, s->set, find_needed(q, s->set)))
            continue;
        if (may_compute(m, s->set))
            g->states[i].whole = pad(s, m->call, compute_measure(s, i));
        else if (may_compute_arms(m, s->set))
            g->states[i].arms = compute_arms(s, i);
    }
    return g;
}

/* ---- nodes ---- */

static void begin_step(struct step *s, struct eager_query *q, const struct eager_plan *plan,
                       uint64_t set)
{
    *s = (struct step){.q = q, .arena = q->p->arena, .set = set, .number = ++q->aggregation_count};
    find_below(s, plan);
}

/* Completes the aggregation `a`, whose keys and row count are set. */
static void finish_step(const struct step *s, struct pnode *a, struct pnode *rows)
{
    struct planner *p = s->q->p;
    struct eager_list inputs = {0};
    a->outs = arena_array(p->arena, struct expr *, a->n_group + s->calls.count + 1);
    a->n_outs = 0;
    for (uint32_t i = 0; i < a->n_group; i++)
        a->outs[a->n_outs++] = eager_list_add(p, &inputs, a->group[i]);
    a->calls = long_texts_replace_extremes(p, s->calls.items, s->calls.count, rows);
    a->n_calls = s->calls.count;
    for (uint32_t i = 0; i < a->n_calls; i++) {
        a->outs[a->n_outs++] = s->calls.items[i];
        for (uint32_t k = 0; k < a->calls[i]->n_args; k++)
            eager_list_add(p, &inputs, a->calls[i]->args[k]);
        for (uint32_t k = 0; k < a->calls[i]->agg->n_order; k++)
            eager_list_add(p, &inputs, a->calls[i]->agg->order[k].expr);
    }
    a->own_order = true;
    if (a->grouping)
        a->outs[a->n_outs++] = a->grouping;
    a->child[0] = node_with(p, rows, inputs.items, inputs.count);
    node_price(p, a);
}

struct eager_plan *eager_group(struct eager_query *q, const struct eager_plan *plan, uint64_t keys,
                               double groups)
{
    struct planner *p = q->p;
    struct pnode *rows = plan->unit.node, *a = node_new(p, PLAN_OP_AGGREGATE, NULL, NULL);
    struct eager_plan *grouped = arena_new(p->arena, struct eager_plan);
    struct step s;
    begin_step(&s, q, plan, plan->unit.members);
    a->group = arena_array(p->arena, struct expr *, (size_t)__builtin_popcountll(keys));
    for (uint64_t rest = keys; rest; rest &= rest - 1)
        a->group[a->n_group++] = q->columns[eager_first(rest)].expr;
    a->rows = groups;
    learned_correct_groups(p, a, rows);
    *grouped = (struct eager_plan){
        .unit = {.node = a, .rels = plan->unit.rels, .members = s.set, .risk = plan->unit.risk},
        .grouping = compute_states(&s, rows->rows),
        .identity.columns = keys,
        .is_reduced = true,
        .doubt = 1};
    finish_step(&s, a, rows);
    return grouped;
}

/* Returns the value of `call`, whose measures start at *measure, and advances *measure. */
static struct expr *make_result(struct step *s, const struct expr *call, uint32_t *measure)
{
    struct arena *arena = s->arena;
    enum plain_aggregate kind = classify_aggregate(call);
    struct expr *result = compute_measure(s, (*measure)++);
    if (is_divided_average(call))
        return expr_oper(arena, oper_info(OPR_NUMERIC_DIV), convert(arena, result, call->type),
                         convert(arena, compute_measure(s, (*measure)++), call->type));
    if (kind != PLAIN_EXTREME && kind != PLAIN_NONE)
        result = convert(arena, result, call->type);
    return kind == PLAIN_COUNT ? expr_int8_or(arena, result, 0) : result;
}

struct pnode *eager_finish(struct eager_query *q, const struct eager_plan *plan)
{
    struct planner *p = q->p;
    const struct pnode *whole = q->whole;
    struct step s;
    if (q->anchor) {
        double parents = q->columns[eager_first(q->anchor)].distinct;
        plan = eager_group(q, plan, find_needed(q, q->all),
                           fmin(fmax(parents, whole->rows), plan->unit.node->rows));
    }
    begin_step(&s, q, plan, 0);
    struct expr **results =
        arena_memdup(p->arena, whole->outs, whole->n_outs * sizeof(struct expr *));
    for (uint32_t i = 0, measure = 0; i < whole->n_calls; i++)
        results[whole->n_group + i] =
            make_result(&s, long_texts_restore_extreme(p, whole->calls[i]), &measure);
    struct pnode *last = arena_memdup(p->arena, whole, sizeof *last);
    finish_step(&s, last, node_filter(p, plan->unit.node, q->one_time.items, q->one_time.count));
    struct pnode *out = node_new(p, PLAN_OP_PROJECT, last, NULL);
    node_outs(p, out, whole->outs, whole->n_outs);
    out->defs = results;
    node_price(p, out);
    return out;
}
