/* access_term.c: derives index bounds from conditions.
 *
 * A condition `subject op value` fixes or bounds an index key column if the value can be computed
 * before the scan, and has the subject's type or can be converted to it (access_value.c). A row
 * comparison, a pattern with a fixed prefix (access_pattern.c) and other conditions that only imply
 * a comparison give loose bounds, which must be rechecked.
 */
#include "planner/opt/node/access_term.h"

#include "base/config/optimization.h"
#include "planner/bind/collate.h"
#include "planner/catalog/index_kind.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/user_type.h"

enum { ROW_PARTS_MAX = 8, QUERIES_MAX = 8, DEPTH_MAX = 6 };

static bool is_planned_for_each_use(const struct expr *e)
{
    return e->op == EXPR_SUBQUERY && ((e->sub & EXPR_SUB_VARIES) || !subquery_passes_on(e));
}

/* Returns whether `e` can be computed before a scan starts, so that it can bound an index. That
 * includes a subquery that does not read the current row. Such a subquery also stays in the scan's
 * filter. Unless both uses share a subplan, it is planned twice at each level of nesting, so it
 * then qualifies only in statements with few subqueries. */
bool is_known_before(const struct planner *p, const struct expr *e)
{
    bool is_costly = p->b->n_queries > QUERIES_MAX && expr_contains(e, is_planned_for_each_use);
    return !(expr_traits(e) &
             (EXPR_HAS_COLUMN | EXPR_HAS_VOLATILE | EXPR_HAS_AGG | EXPR_HAS_WINDOW | EXPR_HAS_SRF |
              EXPR_HAS_SUBPLAN | (is_costly ? EXPR_HAS_SUBQUERY : 0)));
}

bool is_scan_key(const struct planner *p, const struct expr *e)
{
    return is_known_before(p, e) || ((expr_traits(e) & EXPR_HAS_VOLATILE) && is_row_independent(e));
}

enum opclass_strategy flip_strategy(enum opclass_strategy s)
{
    switch (s) {
    case STRATEGY_LT:
        return STRATEGY_GT;
    case STRATEGY_LE:
        return STRATEGY_GE;
    case STRATEGY_GE:
        return STRATEGY_LE;
    case STRATEGY_GT:
        return STRATEGY_LT;
    default:
        return s;
    }
}

struct reader {
    struct planner *p;
    struct search *s;
    const struct relset *left; /* The relations whose columns a value may read, or NULL for none. */
    bool has_expressions;      /* Whether the table has an expression index. */
    bool has_boolean_key;      /* Whether one of those expressions is a condition. */
    uint32_t term, capacity;   /* The term that is being read, and the room in s->bounds. */
};

/* The pattern operators compare bytewise, as the ordinary ones do unless the binder has wrapped
 * their operands in a collation. */
enum opclass_strategy comparison_strategy(const struct expr *call)
{
    switch (call->func) {
    case FN_TEXT_PATTERN_LT:
    case FN_BPCHAR_PATTERN_LT:
        return STRATEGY_LT;
    case FN_TEXT_PATTERN_LE:
    case FN_BPCHAR_PATTERN_LE:
        return STRATEGY_LE;
    case FN_TEXT_PATTERN_GE:
    case FN_BPCHAR_PATTERN_GE:
        return STRATEGY_GE;
    case FN_TEXT_PATTERN_GT:
    case FN_BPCHAR_PATTERN_GT:
        return STRATEGY_GT;
    default:
        return call->oper && call->n_args == 2 ? oper_strategy(call->oper) : STRATEGY_NONE;
    }
}

static bool is_time_type(uint32_t type)
{
    return type == TYPE_DATE || type == TYPE_TIMESTAMP || type == TYPE_TIMESTAMPTZ;
}

struct expr *peel_widening(struct expr *e)
{
    if (e->op != EXPR_FUNC || e->form != EXPR_FORM_IMPLICIT_CAST || e->n_args != 1 ||
        e->args[0]->op != EXPR_COLUMN)
        return e;

    uint32_t from = e->args[0]->type, to = e->type;
    bool are_comparable = (type_is_integer(from) && type_is_integer(to)) ||
                          (is_time_type(from) && is_time_type(to)) ||
                          (from == TYPE_FLOAT4 && to == TYPE_FLOAT8) ||
                          (from == TYPE_NAME && to == TYPE_TEXT);
    /* An assignment cast, as on the result of an inlined function, has the same form. */
    return are_comparable && coerce_possible(from, to, COERCE_IMPLICIT) ? e->args[0] : e;
}

static bool is_value(const struct reader *r, const struct expr *e)
{
    if (!r->left)
        return is_scan_key(r->p, e);
    struct relset rels = relset_of(e);
    /* A join key that can raise an error is allowed. It is computed for every left row, as in a
     * hash join. */
    uint32_t may_not_fail = relset_empty(&rels) ? EXPR_FALLIBLE | EXPR_HAS_SUBQUERY : 0;
    return relset_subset(&rels, r->left) && !(expr_traits(e) & (EXPR_HAS_VOLATILE | may_not_fail));
}

static bool read_subject(const struct reader *r, const struct expr *e, struct bound *out)
{
    const struct rel *rel = r->s->rel;
    e = expr_bare(collate_peel(e, &out->collation));
    out->subject = e;
    out->column = e->op == EXPR_COLUMN && e->rel == rel->number ? &rel->columns[e->index] : NULL;
    return out->column || (r->has_expressions && e->n_args);
}

static bool find_other_input(const struct expr *e, void *found, bool *stop)
{
    bool is_time = is_time_type(e->type);
    bool is_built_in = e->op == EXPR_FUNC && !(func_info(e->func)->flags & FUNC_WAITS);
    *stop = e->op != EXPR_CONST &&
            !(is_time && (is_built_in || e->op == EXPR_LEAST || e->op == EXPR_GREATEST));
    *(bool *)found |= *stop;
    return true;
}

/* Returns whether computing a bound can fail. A time that depends only on constants and the clock,
 * such as now() - interval '1 day', can only overflow, which is ruled out by computing it now. */
static bool may_fail(struct planner *p, struct expr *value)
{
    enum { SAFE_DAYS = 2000 * 365 }; /* The distance from the year 2000. */
    const int64_t safe_us = SAFE_DAYS * INT64_C(86400000000);
    bool has_other_input = false;
    struct err ignored;
    if (!(expr_traits(value) & (EXPR_FALLIBLE | EXPR_HAS_SUBQUERY)))
        return false;
    expr_walk(value, find_other_input, &has_other_input);
    if (has_other_input || !OPTIMIZATION(storage_filters) ||
        expr_fold(p->arena, value, p->opt->env, true, &value, &ignored) ||
        value->op != EXPR_CONST || value->value.null)
        return true;
    return value->type == TYPE_DATE
               ? value->value.u.i32 < -SAFE_DAYS || value->value.u.i32 > SAFE_DAYS
               : value->value.u.i64 < -safe_us || value->value.u.i64 > safe_us;
}

static struct expr *read_value(const struct reader *r, struct expr *e, struct bound *b)
{
    if (!is_value(r, e))
        return NULL;
    if (b->collation == COLLATION_DATABASE)
        e = collate_original(r->p->b, e, b->subject);
    else if (b->collation) /* The collation key is rebuilt from the original text. */
        e = collate_text_of(r->p->b, e, b->subject);
    if (!e)
        return NULL;
    /* A lookup join has no filter to fall back on if a conversion fails, so it gets only
     * conversions that cannot fail. */
    bool converts = !r->left || type_is_equal_alike(e->type, b->subject->type);
    e = converts ? fit_exactly(r->p, e, b->subject, b->op == STRATEGY_EQ)
                 : fit_value(r->p, e, b->subject->type);
    b->may_fail |= e && may_fail(r->p, e);
    return e;
}

static bool read_in(const struct reader *r, const struct expr *term, struct bound *out)
{
    if (term->sub || !read_subject(r, peel_widening(term->args[0]), out))
        return false;
    out->n_values = term->n_args - 1;
    out->values = arena_array(r->p->arena, struct expr *, out->n_values + 1);
    for (uint32_t i = 0; i < out->n_values; i++) {
        struct expr *item = term->args[i + 1];
        out->values[i] = read_value(r, item, out);
        /* A number that is rounded to the column's scale finds the rows that equal it, and more. */
        if (!out->values[i] && item->type == TYPE_NUMERIC && is_value(r, item)) {
            out->values[i] = fit_loosely(r->p, item, out->subject, false);
            out->loose = out->may_fail = true;
        }
        if (!out->values[i])
            return false;
    }
    return true;
}

/* Reads `subject = ANY (array)` as a bound. */
static bool read_any(const struct reader *r, const struct expr *term, struct bound *out)
{
    if (term->sub || !term->oper || oper_strategy(term->oper) != STRATEGY_EQ ||
        !read_subject(r, term->args[0], out) || !is_value(r, term->args[1]) || out->collation)
        return false;

    out->loose = !type_is_equal_alike(out->subject->type, array_element_type(term->args[1]->type));
    out->value = out->loose ? fit_array(r->p, term->args[1], out->subject) : term->args[1];
    if (!out->value)
        return false;

    out->each = true;
    out->may_fail = expr_traits(out->value) & (EXPR_FALLIBLE | EXPR_HAS_SUBQUERY);
    /* A numeric element may need rounding or be too large for the key. */
    out->may_fail |= out->subject->type == TYPE_NUMERIC;
    return true;
}

static bool read_pair(const struct reader *r, const struct expr *subject, enum opclass_strategy op,
                      struct expr *value, struct bound *out)
{
    *out = (struct bound){.op = op};
    return op != STRATEGY_NONE && read_subject(r, subject, out) &&
           (out->value = read_value(r, value, out)) != NULL;
}

/* Reads a row comparison as a chain of index bounds, one for each pair of fields that can be read.
 * The bounds are loose, which means that the condition must be rechecked. Every bound is inclusive
 * except the one for the last field of the rows, which uses `op`. */
static bool read_rows(const struct reader *r, struct expr *const *subjects,
                      enum opclass_strategy op, struct expr *const *values, uint32_t n,
                      struct bound *out)
{
    bool below = op == STRATEGY_LT || op == STRATEGY_LE;
    enum opclass_strategy inclusive = below ? STRATEGY_LE : STRATEGY_GE;
    struct bound *last = NULL;
    for (uint32_t i = 0; i < n && i < ROW_PARTS_MAX; i++) {
        struct bound *b = last ? arena_new(r->p->arena, struct bound) : out;
        if (!read_pair(r, peel_widening(subjects[i]), i + 1 == n ? op : inclusive, values[i], b))
            break;
        out->may_fail |= b->may_fail;
        if (last)
            last->then = b;
        last = b;
    }
    out->loose = true;
    return last != NULL;
}

static bool read_truth(const struct reader *r, const struct expr *e, bool truth, struct bound *out)
{
    *out = (struct bound){.op = STRATEGY_EQ};
    if (!read_subject(r, e, out) || !out->column)
        return false;
    out->value = expr_const_bool(r->p->arena, truth);
    return true;
}

struct expr *unwrap_comparison(struct planner *p, const struct expr *term)
{
    bool compares = term->op == EXPR_FUNC && term->func == FN_BOOLEQ &&
                    term->args[1]->op == EXPR_CONST && !term->args[1]->value.null;
    if (!(compares || term->op == EXPR_NOT) || !OPTIMIZATION(boolean_bounds))
        return NULL;
    struct expr *e = term->args[0];
    const struct oper_info *oper = e->op == EXPR_FUNC && e->oper ? oper_info(e->oper) : NULL;
    if (!oper || e->n_args != 2 || e->func != oper->func)
        return NULL;
    if (compares && term->args[1]->value.u.b)
        return oper_strategy(e->oper) != STRATEGY_NONE ? e : NULL;
    if (oper_strategy(oper->negator) == STRATEGY_NONE)
        return NULL;
    e = expr_clone(p->arena, e);
    e->oper = oper->negator;
    e->func = oper_info(e->oper)->func;
    return e;
}

static bool is_indexed(const struct rel *rel, const struct rel_column *column)
{
    const struct cat_relation *table = rel->object->relation;
    for (uint32_t i = 0; column && i < table->n_indexes; i++)
        for (uint32_t k = 0; k < table->indexes[i].n_keys; k++)
            if (table->indexes[i].keys[k].attnum == column->attnum)
                return true;
    return false;
}

/* In (a = 1) = true, the comparison can itself be the key of an expression index. */
static bool read_wrapped(const struct reader *r, const struct expr *term, struct bound *out)
{
    const struct expr *e = unwrap_comparison(r->p, term);
    if (!e)
        return false;
    enum opclass_strategy op = oper_strategy(e->oper);
    return (read_pair(r, e->args[0], op, e->args[1], out) ||
            read_pair(r, e->args[1], flip_strategy(op), e->args[0], out)) &&
           (term->op == EXPR_NOT || !r->has_expressions || is_indexed(r->s->rel, out->column));
}

static bool read_bound(const struct reader *r, const struct expr *term, struct bound *out)
{
    uint32_t half = term->n_args / 2;
    enum opclass_strategy op = STRATEGY_NONE;
    *out = (struct bound){.op = STRATEGY_EQ};
    switch (term->op) {
    case EXPR_IN:
        return read_in(r, term, out);
    case EXPR_ANY_ARRAY:
        return read_any(r, term, out);
    case EXPR_COLUMN:
        return read_truth(r, term, true, out);
    case EXPR_NOT:
        return read_truth(r, term->args[0], false, out) || read_wrapped(r, term, out);
    case EXPR_BOOL_TEST:
        return (term->sub == EXPR_IS_TRUE || term->sub == EXPR_IS_FALSE) &&
               read_truth(r, term->args[0], term->sub == EXPR_IS_TRUE, out);
    case EXPR_IS_NULL: /* Records are excluded because a row of NULLs also satisfies IS NULL. */
        return !term->sub && !r->left && read_subject(r, term->args[0], out) &&
               !type_is_record(out->subject->type);
    case EXPR_ROW_COMPARE:
        op = (enum opclass_strategy)term->sub;
        return read_rows(r, term->args, op, term->args + half, half, out) ||
               read_rows(r, term->args + half, flip_strategy(op), term->args, half, out);
    case EXPR_FUNC:
        op = comparison_strategy(term);
        return op != STRATEGY_NONE &&
               (read_wrapped(r, term, out) || read_pair(r, term->args[0], op, term->args[1], out) ||
                read_pair(r, term->args[1], flip_strategy(op), term->args[0], out));
    default:
        return false;
    }
}

/* Derives index bounds from a comparison whose value converts only approximately to the type of the
 * indexed column or expression. An equality becomes a range around the value. Returns the number of
 * bounds stored in `out`. They may admit extra rows, so the condition must be rechecked. */
static uint32_t read_near(const struct reader *r, const struct expr *term, struct bound out[2])
{
    enum opclass_strategy op = term->op == EXPR_FUNC          ? comparison_strategy(term)
                               : term->op == EXPR_ROW_COMPARE ? (enum opclass_strategy)term->sub
                                                              : STRATEGY_NONE;
    uint32_t n = 0, half = term->n_args / 2; /* Of rows, only the first fields are read. */
    for (int side = 0; op != STRATEGY_NONE && side < 2 && n == 0; side++, op = flip_strategy(op)) {
        struct bound b = {.loose = true};
        struct expr *value = term->args[side ? 0 : half];
        if (!read_subject(r, peel_widening(term->args[side ? half : 0]), &b) || b.collation ||
            !is_value(r, value))
            continue;
        for (int high = 0; high < 2; high++) {
            b.op = high ? STRATEGY_LE : STRATEGY_GE;
            bool has_side = high ? op <= STRATEGY_EQ : op >= STRATEGY_EQ;
            if (!has_side || !(b.value = fit_loosely(r->p, value, b.subject, high)))
                continue;
            b.may_fail = value->type == TYPE_NUMERIC || may_fail(r->p, b.value);
            out[n++] = b;
        }
    }
    return n;
}

/* ---- OR ---- */

/* Returns whether the OR arm `arm` implies the inclusive form of the bound `side`. The arm must
 * compare the same subject with the same value, by equality or in the same direction. */
static bool stays_within(const struct reader *r, struct expr *arm, const struct bound *side)
{
    struct expr **terms = arm->op == EXPR_AND ? arm->args : &arm;
    for (uint32_t i = 0; i < (arm->op == EXPR_AND ? arm->n_args : 1); i++) {
        struct bound b;
        if (terms[i]->op == EXPR_FUNC && read_bound(r, terms[i], &b) &&
            (b.op == STRATEGY_EQ || (b.op < STRATEGY_EQ) == (side->op < STRATEGY_EQ)) &&
            (b.collation == side->collation ||
             (!b.collation && b.op == STRATEGY_EQ && side->collation == COLLATION_DATABASE)) &&
            expr_equal(b.subject, side->subject) && expr_equal(b.value, side->value))
            return true;
    }
    return false;
}

/* Derives from an OR condition an index bound that all its arms imply. For example, a < x OR (a = x
 * AND b > y) implies a <= x. Keyset pagination with mixed sort directions produces such conditions.
 */
static bool read_or_bound(const struct reader *r, const struct expr *term, struct bound *out)
{
    uint32_t n = term->op == EXPR_OR && term->n_args <= ROW_PARTS_MAX ? term->n_args : 0;
    for (uint32_t i = 0; i < n; i++) {
        bool all = term->args[i]->op == EXPR_FUNC && read_bound(r, term->args[i], out) &&
                   out->op != STRATEGY_EQ;
        for (uint32_t k = 0; all && k < n; k++)
            all = stays_within(r, term->args[k], out);
        if (!all)
            continue;
        out->op = out->op < STRATEGY_EQ ? STRATEGY_LE : STRATEGY_GE;
        return out->loose = true;
    }
    return false;
}

/* ---- conditions that imply a range ---- */

/* Reads a pattern whose prefix only the execution knows. */
static uint32_t read_unknown_pattern(const struct reader *r, const struct expr *term,
                                     struct bound out[2])
{
    out[0] =
        (struct bound){.op = STRATEGY_GE, .loose = true, .form = (uint8_t)find_pattern_form(term)};
    if (out->form == PLAN_BOUND_VALUE || !OPTIMIZATION(pattern_spans) ||
        expr_bare(term->args[1])->op == EXPR_CONST || !is_known_before(r->p, term->args[1]) ||
        !read_subject(r, term->args[0], out) || out->collation)
        return 0;

    uint32_t type = out->subject->type;
    out[0].value = term->args[1];
    out[0].may_fail = may_fail(r->p, out->value);
    out[1] = out[0];
    out[1].op = STRATEGY_LE;
    return type == TYPE_TEXT || type == TYPE_VARCHAR || type == TYPE_NAME ? 2 : 0;
}

static uint32_t read_range(const struct reader *r, const struct pattern_range *range,
                           struct bound out[2])
{
    out[0] = (struct bound){
        .op = range->is_whole ? STRATEGY_EQ : STRATEGY_GE, .value = range->low, .loose = true};
    if (!read_subject(r, range->subject, out))
        return 0;

    out[1] = out[0];
    out[1].op = STRATEGY_LT;
    out[1].value = range->high;
    return range->is_whole || !range->high ? 1 : 2;
}

static uint32_t read_pattern(const struct reader *r, const struct expr *term, struct bound out[2])
{
    struct pattern_range range;
    return find_pattern_range(r->p, term, &range) ? read_range(r, &range, out)
                                                  : read_unknown_pattern(r, term, out);
}

/* The addresses in a network sort between the network itself and its last host. */
static uint32_t read_subnet(const struct reader *r, const struct expr *term, struct bound out[2])
{
    struct arena *arena = r->p->arena;
    bool is_commuted = term->func == FN_NETWORK_SUP || term->func == FN_NETWORK_SUPEQ;
    bool is_subnet = is_commuted || term->func == FN_NETWORK_SUB || term->func == FN_NETWORK_SUBEQ;
    if (term->op != EXPR_FUNC || !is_subnet || !is_known_before(r->p, term->args[!is_commuted]))
        return 0;

    struct expr *network = term->args[!is_commuted];
    struct expr *last_host[] = {expr_call(arena, FN_BROADCAST, TYPE_INET, &network, 1),
                                expr_const_int(arena, TYPE_INT4, -1)};
    struct expr *ends[] = {expr_call(arena, FN_NETWORK, TYPE_CIDR, &network, 1),
                           expr_call(arena, FN_SET_MASKLEN_INET_INT4, TYPE_INET, last_host, 2)};
    for (int i = 0; i < 2; i++) {
        struct err ignored;
        if (expr_fold(arena, ends[i], r->p->opt->env, false, &ends[i], &ignored) ||
            !read_pair(r, term->args[is_commuted], i ? STRATEGY_LE : STRATEGY_GE, ends[i], &out[i]))
            return 0;
        out[i].loose = true;
    }
    return 2;
}

/* Reads `subject < ANY (constant)` as a comparison with the greatest element, `subject < ALL
 * (constant)` as one with the least, and so on. */
static uint32_t read_any_inequality(const struct reader *r, const struct expr *term,
                                    struct bound out[2])
{
    enum opclass_strategy op =
        term->op == EXPR_ANY_ARRAY ? comparison_strategy(term) : STRATEGY_NONE;
    const struct expr *array = op == STRATEGY_NONE || op == STRATEGY_EQ ? NULL : term->args[1];
    struct array items;
    if (!array || array->op != EXPR_CONST || array->value.null ||
        !array_open(&array->value.u.bytes, &items))
        return 0;

    struct datum item, extreme = {.null = true};
    bool is_all = term->sub;
    int sign = (op < STRATEGY_EQ) != is_all ? 1 : -1;
    while (array_next(&items, &item))
        if (!item.null && (extreme.null || sign * type_compare(items.elem, &item, &extreme) > 0))
            extreme = item;

    bool is_read =
        !extreme.null && items.elem != TYPE_COLLATED &&
        read_pair(r, term->args[0], op, expr_const(r->p->arena, items.elem, -1, &extreme), out);
    out->loose = true;
    return is_read;
}

/* IS NOT NULL is worth a bound only if most values are null. */
static uint32_t read_not_null(const struct reader *r, const struct expr *term, struct bound out[2])
{
    *out = (struct bound){.op = STRATEGY_GE, .loose = true, .form = PLAN_BOUND_NOT_NULL};
    return term->op == EXPR_IS_NULL && term->sub && read_subject(r, term->args[0], out) &&
           !type_is_unsigned(out->subject->type) &&
           OPTIMIZATION_CHOOSES(derived_bounds, term_selectivity(r->p, (struct expr *)term) < 0.5);
}

/* Reads a condition that may itself be the key of an expression index. */
static uint32_t read_boolean_key(const struct reader *r, const struct expr *term,
                                 struct bound out[2])
{
    bool is_test = term->op == EXPR_BOOL_TEST;
    bool is_false = term->op == EXPR_NOT || (is_test && term->sub == EXPR_IS_FALSE);
    bool is_wrapped = is_false || (is_test && term->sub == EXPR_IS_TRUE);
    *out = (struct bound){
        .op = STRATEGY_EQ, .value = expr_const_bool(r->p->arena, !is_false), .loose = true};
    return read_subject(r, is_wrapped ? term->args[0] : term, out) && !out->column;
}

/* ---- negations ---- */

/* Returns `NOT e` without the NOT, or NULL if there is no such form. */
static struct expr *negate(struct planner *p, struct expr *e)
{
    if (e->op == EXPR_NOT)
        return e->args[0];

    struct expr *out = expr_clone(p->arena, e);
    if (e->op == EXPR_AND || e->op == EXPR_OR) {
        out->op = e->op == EXPR_AND ? EXPR_OR : EXPR_AND;
        for (uint32_t i = 0; i < e->n_args; i++)
            out->args[i] = expr_not(p->arena, e->args[i]);
        return out;
    }
    if (e->op == EXPR_IN || (e->op == EXPR_IS_NULL && !type_is_record(e->args[0]->type))) {
        out->sub = !e->sub;
        return out;
    }

    bool is_call = (e->op == EXPR_FUNC || e->op == EXPR_ANY_ARRAY) && e->oper;
    const struct oper_info *oper = is_call ? oper_info(e->oper) : NULL;
    const struct oper_info *negator =
        oper && e->func == oper->func ? oper_info(oper->negator) : NULL;
    if (!negator)
        return NULL;
    out->oper = negator->oid;
    out->func = negator->func;
    out->sub = e->op == EXPR_ANY_ARRAY ? !e->sub : e->sub;
    return out;
}

/* Returns a condition that is simpler to read and passes the same rows as `term`, or NULL. */
static struct expr *simplify(struct planner *p, const struct expr *term)
{
    if (term->op == EXPR_NOT)
        return negate(p, term->args[0]);

    bool differs_from_constant = term->op == EXPR_FUNC && term->func == FN_BOOLNE &&
                                 term->args[1]->op == EXPR_CONST && !term->args[1]->value.null;
    if (!differs_from_constant)
        return NULL;
    return term->args[1]->value.u.b ? expr_not(p->arena, term->args[0]) : term->args[0];
}

/* ---- ctid ---- */

struct expr *find_ctid_key(const struct planner *p, const struct expr *e)
{
    if (e->op != EXPR_RELABEL || e->type != TYPE_TID || e->args[0]->n_args != 2)
        return NULL;
    struct expr *key = e->args[0]->args[1];
    const struct rel *rel = key->op == EXPR_COLUMN ? bind_rel(p->b, key->rel) : NULL;
    return rel && rel->columns[key->index].attnum == REL_KEY ? key : NULL;
}

int find_ctid_side(const struct planner *p, const struct rel *rel, const struct expr *term)
{
    if (term->func != FN_TIDEQ || term->sub || !OPTIMIZATION(ctid_lookup))
        return -1;
    int side_count = term->op == EXPR_FUNC ? 2 : term->op == EXPR_IN || term->op == EXPR_ANY_ARRAY;
    for (int side = 0; side < side_count; side++) {
        const struct expr *key = find_ctid_key(p, term->args[side]);
        if (key && key->rel == rel->number)
            return side;
    }
    return -1;
}

/* ---- all terms ---- */

static void add_bounds(struct reader *r, struct expr *condition, const struct bound *found,
                       uint32_t count)
{
    struct search *s = r->s;
    for (uint32_t i = 0; i < count; i++) {
        s->bounds = bind_grow(r->p->b, s->bounds, s->n_bounds, &r->capacity, sizeof *s->bounds);
        struct bound *b = &s->bounds[s->n_bounds++];
        *b = found[i];
        b->term = r->term;
        b->condition = condition;
        b->loose |= condition != s->terms[r->term];
    }
}

/* Returns the number of bounds that it stores in `out`. */
static uint32_t read_condition(const struct reader *r, const struct expr *e, struct bound out[2])
{
    if (read_bound(r, e, out) || read_or_bound(r, e, out))
        return 1;

    uint32_t count = read_pattern(r, e, out);
    count = count ? count : read_near(r, e, out);
    if (count || !OPTIMIZATION(derived_bounds))
        return count;

    count = read_subnet(r, e, out);
    count = count ? count : read_any_inequality(r, e, out);
    return count ? count : read_not_null(r, e, out);
}

/* Adds the bounds of `e`, which is the current term or is implied by it. */
static void add_condition(struct reader *r, struct expr *e, uint32_t depth)
{
    struct bound found[2];
    struct pattern_range range;
    uint32_t count = read_condition(r, e, found);
    add_bounds(r, e, found, count);
    if (find_caseless_range(r->p, e, &range))
        add_bounds(r, e, found, read_range(r, &range, found));
    if (r->has_boolean_key)
        add_bounds(r, e, found, read_boolean_key(r, e, found));
    if (count || depth == DEPTH_MAX || !OPTIMIZATION(derived_bounds))
        return;

    struct expr *simpler = simplify(r->p, e);
    if (simpler)
        add_condition(r, simpler, depth + 1);
    for (uint32_t i = 0; e->op == EXPR_AND && i < e->n_args; i++)
        add_condition(r, e->args[i], depth + 1);
}

static void read_terms(struct planner *p, struct search *s, const struct relset *left)
{
    const struct cat_relation *table = s->rel->object->relation;
    struct reader r = {.p = p, .s = s, .left = left, .has_expressions = p->opt->advice != NULL};
    for (const struct cat_index *x = table->indexes; x < table->indexes + table->n_indexes; x++) {
        r.has_expressions |= index_has_expressions(x);
        for (uint32_t k = 0; OPTIMIZATION(derived_bounds) && k < x->n_keys; k++)
            r.has_boolean_key |= !x->keys[k].attnum && x->keys[k].type_oid == TYPE_BOOL;
    }

    r.capacity = s->n_terms + 1;
    s->bounds = arena_array(p->arena, struct bound, r.capacity);
    for (; r.term < s->n_terms; r.term++) {
        struct expr *term = s->terms[r.term];
        struct bound b;
        if (!left)
            add_condition(&r, term, 0);
        else if (read_bound(&r, term, &b) && b.op == STRATEGY_EQ && !b.values && !b.each)
            add_bounds(&r, term, &b, 1);
    }
}

void read_bounds(struct planner *p, struct search *s)
{
    read_terms(p, s, NULL);
}

void read_join_bounds(struct planner *p, struct search *s, const struct relset *left)
{
    read_terms(p, s, left);
}
