/* estimate.c: how many rows, how many values, how wide: expressions over the relations' statistics.
 *
 * Conditions on different columns are independent unless the sample says otherwise; two bounds on
 * one column are one range. A predicate over one column that no formula knows (LIKE, a function) is
 * tried on the column's most common values and the bounds of its histogram.
 */
#include "planner/opt/node/estimate.h"

#include <math.h>
#include <string.h>

#include "planner/bind/collate.h"
#include "planner/catalog/database.h"
#include "planner/catalog/declared_size.h"
#include "planner/catalog/routine.h"
#include "planner/opt/node/access_term.h"
#include "planner/opt/node/box_terms.h"
#include "planner/opt/node/param_probe.h"
#include "types/expr/imply.h"
#include "types/func/func_oid.h"
#include "types/func/func_trait.h"
#include "types/type/array.h"
#include "types/type/collator_order.h"

/* A foreign table is assumed to be large, because looking up a small one wastes little. */
enum { ROWS_UNKNOWN = 1000, FOREIGN_ROWS_UNKNOWN = 100000, TRIED_VALUES_MAX = 32 };

/* ---- relations and columns ---- */

const struct known *rel_known(struct planner *p, const struct rel *rel)
{
    struct known *k = &p->known[rel->number];
    if (k->asked)
        return k;
    k->asked = true;
    k->rows = ROWS_UNKNOWN;
    const struct kv_schema *schema = rel->object ? rel->object->relation->schema : NULL;
    if (!schema)
        return k;
    if (rel->object->relation->is_foreign) {
        k->stats = rel->object->relation->statistics;
        k->rows = k->stats ? fmax((double)k->stats->rows, 1) : FOREIGN_ROWS_UNKNOWN;
        return k;
    }
    if (p->opt->size_est) {
        uint64_t rows = 0, bytes = 0;
        p->opt->size_est(p->opt->ctx, schema, &rows, &bytes);
        declared_size_apply(rel->object, &rows, &bytes);
        k->rows = rows ? (double)rows : 1;
        k->bytes = (double)bytes;
    }
    if (p->opt->stats)
        k->stats = p->opt->stats(p->opt->ctx, rel->object);
    return k;
}

static const struct expr *strip(const struct expr *e)
{
    for (e = expr_bare(e); e->op == EXPR_COERCE_LENGTH && !e->sub;)
        e = expr_bare(e->args[0]);
    return e;
}

/* The table column that an expression is, through subqueries; NULL = it is none. The first arm of
 * a set operation stands for all of them. */
static const struct rel_column *trace_column(struct planner *p, const struct expr *e,
                                             bool takes_expressions, const struct rel **rel,
                                             bool *is_grouped)
{
    for (int depth = 0; depth < 16; depth++) {
        if (takes_expressions && strip(e)->op != EXPR_COLUMN)
            return expression_column(p, e, rel);
        e = strip(e);
        if (e->op != EXPR_COLUMN || e->rel >= p->b->n_rels)
            return NULL;
        const struct rel *r = p->b->rels[e->rel];
        *rel = r;
        if (r->kind == REL_TABLE && e->index < r->n_columns)
            return &r->columns[e->index];
        const struct query *q = r->kind == REL_CTE ? r->cte->query : r->query;
        while (q && q->set && q->n_arms)
            q = q->arms[0];
        if (!q || q->command != PLAN_SELECT || e->index >= q->n_targets)
            return NULL;
        if (is_grouped)
            *is_grouped |= (q->distinct && q->n_targets == 1) ||
                           (q->n_group == 1 && expr_equal(*q->group, q->targets[e->index].expr));
        e = q->targets[e->index].expr;
    }
    return NULL;
}

static const struct rel_column *base_column(struct planner *p, const struct expr *e,
                                            const struct rel **rel)
{
    return trace_column(p, e, false, rel, NULL);
}

/* Returns the column or pseudo column whose statistics describe `e`, or NULL. */
static const struct rel_column *described_column(struct planner *p, const struct expr *e,
                                                 const struct rel **rel)
{
    return trace_column(p, e, true, rel, NULL);
}

static bool is_unique(const struct cat_relation *r, int32_t attnum)
{
    if (attnum == REL_KEY)
        return true;
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if ((r->indexes[i].primary || r->indexes[i].unique) && r->indexes[i].valid &&
            !r->indexes[i].predicate && r->indexes[i].n_keys == 1 &&
            r->indexes[i].keys[0].attnum == attnum)
            return true;
    return false;
}

static const struct stat_column *column_stats(struct planner *p, const struct rel *rel,
                                              const struct rel_column *c, struct stat_column *room)
{
    const struct known *k = rel_known(p, rel);
    const struct stat_column *s = stat_column_of(k->stats, c->attnum);
    if (s && s->type != c->type)
        s = NULL; /* the column's type changed since */
    if (!is_unique(rel->object->relation, c->attnum))
        return s;
    *room = s ? *s : (struct stat_column){.attnum = c->attnum, .type = c->type};
    room->distinct = -(1 - room->null_frac);
    return room;
}

static bool fill_facts(struct planner *p, const struct rel_column *c, struct column_facts *out)
{
    if (!c || out->rel->object->relation->system)
        return false;
    struct stat_column room;
    const struct stat_column *s = column_stats(p, out->rel, c, &room);
    out->stats = s ? *s : (struct stat_column){.attnum = c->attnum, .type = c->type};
    out->rows = rel_known(p, out->rel)->rows;
    out->kept = 1;
    out->distinct = stat_distinct(s, out->rows, out->rows);
    return true;
}

bool column_facts_of(struct planner *p, const struct expr *e, struct column_facts *out)
{
    out->is_grouped = false;
    return fill_facts(p, trace_column(p, e, false, &out->rel, &out->is_grouped), out);
}

bool value_facts_of(struct planner *p, const struct expr *e, struct column_facts *out)
{
    out->is_grouped = false;
    return fill_facts(p, trace_column(p, e, true, &out->rel, &out->is_grouped), out);
}

/* The number of arms of a set operation that has a constant in this column in its first arm: such a
 * column usually tells the arms apart. 0: it is another kind of column. */
static uint32_t count_tagged_arms(const struct planner *p, const struct expr *column)
{
    const struct rel *r = bind_rel(p->b, column->rel);
    const struct query *q = !r ? NULL : r->kind == REL_CTE ? r->cte->query : r->query;
    uint32_t n = 1;
    for (; q && q->set && q->n_arms; q = q->arms[0])
        n += q->n_arms - 1;
    return n > 1 && column->index < q->n_targets &&
                   !(expr_traits(q->targets[column->index].expr) & ~(uint32_t)EXPR_FALLIBLE)
               ? n
               : 0;
}

struct distinct_of {
    struct planner *p;
    double rows, n;
    const struct expr *root;
};

static bool multiply_distinct(const struct expr *e, void *arg, bool *stop)
{
    struct distinct_of *d = arg;
    const struct rel *rel;
    struct stat_column room;
    if (e->op == EXPR_AGG || e->op == EXPR_WINDOW || e->op == EXPR_SUBQUERY) {
        d->n = d->rows;
        *stop = true;
        return false;
    }
    bool is_column = e->op == EXPR_COLUMN;
    const struct rel_column *c = is_column || e == d->root ? described_column(d->p, e, &rel) : NULL;
    if (!c && !is_column)
        return true;
    if (!c || rel->object->relation->system) {
        uint32_t n_arms = count_tagged_arms(d->p, e);
        d->n *= n_arms ? n_arms : STAT_DEFAULT_DISTINCT;
        return true;
    }
    double all = rel_known(d->p, rel)->rows;
    d->n *= stat_distinct(column_stats(d->p, rel, c, &room), all, d->rows < all ? d->rows : all);
    return false;
}

double exprs_distinct(struct planner *p, struct expr *const *es, uint32_t n, double rows)
{
    struct distinct_of d = {.p = p, .rows = rows, .n = 1};
    for (uint32_t i = 0; i < n && d.n < rows; i++) {
        d.root = es[i];
        expr_walk(es[i], multiply_distinct, &d);
    }
    double together = columns_distinct(p, es, n);
    d.n = together > 0 && together < d.n ? together : d.n;
    return d.n < 1 ? 1 : d.n > rows && rows >= 1 ? rows : d.n;
}

double function_rows(uint32_t func, struct expr *const *args, double otherwise)
{
    if ((func == FN_UNNEST_ANYARRAY || func == FN_GENERATE_SUBSCRIPTS_ANYARRAY_INT4) &&
        (expr_traits(args[0]) & (EXPR_HAS_COLUMN | EXPR_HAS_OUTER)))
        return fmax(count_items(args[0]), 1);
    enum { JSON_ROWS = 100 }; /* As in PostgreSQL. */
    if (func_has_trait(func, TRAIT_EXPANDS_JSON))
        return JSON_ROWS;
    if (func != FN_UNNEST_ANYARRAY)
        return otherwise;
    /* A large transition table has at least the rows of its first page. */
    if (args[0]->op == EXPR_FUNC && routine_is_caller(args[0]->func) &&
        !args[0]->args[0]->value.u.bytes.len)
        args = args[0]->args + 1;
    return args[0]->op == EXPR_CONST || args[0]->op == EXPR_ARRAY
               ? fmax(count_items(args[0]), 1)
               : param_probe_size_of(args[0], otherwise);
}

/* ---- widths ---- */

double expr_width(struct planner *p, const struct expr *e)
{
    enum { BYTES_UNKNOWN = 32 };
    struct type_storage st = type_storage(e->type, e->typmod);
    if (st.kind && st.kind != PHYS_BYTES && st.kind < PHYS_KIND_COUNT)
        return phys_width[st.kind];
    const struct rel *rel;
    const struct rel_column *c = base_column(p, e, &rel);
    const struct stat_column *s = c && !rel->object->relation->system
                                      ? stat_column_of(rel_known(p, rel)->stats, c->attnum)
                                      : NULL;
    if (s && s->width > 0)
        return s->width;
    const struct type_info *t = type_info(e->type);
    if (t && t->len > 0)
        return t->len;
    bool limited = (e->type == TYPE_VARCHAR || e->type == TYPE_BPCHAR) && e->typmod > 4;
    return limited && e->typmod < BYTES_UNKNOWN ? e->typmod : BYTES_UNKNOWN;
}

/* ---- one condition ---- */

const struct datum *known_value(struct planner *p, const struct expr *e, uint32_t type)
{
    e = strip(e);
    if (e->op != EXPR_CONST && !(expr_traits(e) & (EXPR_HAS_COLUMN | EXPR_HAS_PARAM))) {
        struct expr *now = (struct expr *)e; /* what now() - interval '1 day' is today */
        struct err ignored;
        if (!expr_fold(p->arena, now, p->opt->env, true, &now, &ignored))
            e = now;
    }
    if (e->op != EXPR_CONST)
        return NULL;
    if (e->value.null || e->type == type)
        return &e->value;
    struct expr subject = {.type = type, .typmod = -1};
    struct expr *fitted = fit_exactly(p, (struct expr *)e, &subject, false);
    struct err ignored;
    if (!fitted)
        fitted = fit_loosely(p, (struct expr *)e, &subject, false);
    if (!fitted || expr_fold(p->arena, fitted, p->opt->env, true, &fitted, &ignored))
        return NULL;
    return fitted->op == EXPR_CONST ? &fitted->value : NULL;
}

bool read_comparison(struct planner *p, const struct expr *e, struct comparison *out)
{
    if (e->op != EXPR_FUNC || !e->oper || e->n_args != 2)
        return false;
    *out = (struct comparison){.op = comparison_strategy(e)};
    const struct oper_info *o = oper_info(e->oper);
    if (out->op == STRATEGY_NONE && o && o->negator && oper_strategy(o->negator) == STRATEGY_EQ) {
        out->op = STRATEGY_EQ;
        out->negated = true;
    }
    if (out->op == STRATEGY_NONE)
        return false;
    for (int side = 0; side < 2; side++) {
        const struct expr *value = e->args[1 - side];
        const struct expr *subject = collate_peel_locale(e->args[side]);
        const struct rel_column *c = described_column(p, subject, &out->rel);
        if (!c || out->rel->object->relation->system || (expr_traits(value) & EXPR_HAS_COLUMN))
            continue;
        out->is_by_locale = subject != e->args[side];
        if (out->is_by_locale && !(value = collate_original(p->b, e->args[1 - side], subject)))
            continue;
        out->column = c;
        out->value = value;
        out->known = known_value(p, value, c->type);
        if (side == 1)
            out->op = flip_strategy(out->op);
        return true;
    }
    return false;
}

/* Returns how much more common than average a parameter or setting is in the compared column. */
static double param_frequency(struct planner *p, const struct comparison *c,
                              const struct stat_column *s, double rows)
{
    struct expr subject = {.type = c->column->type, .typmod = -1};
    if (!p->opt->probes || c->known || !s || !s->n_common || !param_probe_may_estimate(c->value))
        return 1;
    struct expr *value = fit_exactly(p, (struct expr *)c->value, &subject, true);
    if (!value || !type_compares_alike(value->type, s->type))
        return 1;

    const struct cat_object *table = c->rel->object;
    struct param_probe probe = {PROBE_FREQUENCY, value, s, rows};
    probe.table_oid = table->relation->partition_bound.n ? 0 : table->oid;
    return param_probe_frequency(p->opt->probes, probe);
}

/* Returns 1 if only the locale puts `item` below `value`, -1 if only their bytes do, or 0. */
static int crossing(const struct collator *c, const struct datum *item, const struct datum *value)
{
    return (collator_order_guess(c, &item->u.bytes, &value->u.bytes) < 0) -
           (view_compare(&item->u.bytes, &value->u.bytes) < 0);
}

/* Statistics are sorted bytewise. Under a locale, the estimate is corrected for each most common
 * value and histogram bound that compares differently with the constant. */
static double share_below(struct planner *p, const struct comparison *c,
                          const struct stat_column *s, bool or_equal)
{
    double share = stat_less(s, c->known, or_equal);
    struct collator collator;
    struct err ignored;
    if (!c->is_by_locale || !s || !c->known || c->known->null || !collator_takes(s->type) ||
        collator_open(&collator, database_locale_of(p->b->view).rules.order, &ignored))
        return share;
    double rest = 1 - s->null_frac;
    for (uint32_t i = 0; i < s->n_common; i++) {
        share += crossing(&collator, &s->common[i], c->known) * (double)s->common_frac[i];
        rest -= (double)s->common_frac[i];
    }
    for (uint32_t i = 0; i < s->n_bounds; i++)
        share += crossing(&collator, &s->bounds[i], c->known) * rest / s->n_bounds;
    collator_close(&collator);
    return fmin(fmax(share, 0), 1 - s->null_frac);
}

static double comparison_share(struct planner *p, const struct comparison *c)
{
    struct stat_column room;
    const struct stat_column *s = column_stats(p, c->rel, c->column, &room);
    double rows = rel_known(p, c->rel)->rows, nulls = s ? s->null_frac : 0, share;
    if (c->op != STRATEGY_EQ && !c->known && (share = param_range_share(p, c, NULL)) > 0)
        return share;
    switch (c->op) {
    case STRATEGY_EQ:
        share = fmin(stat_equal(s, rows, c->known) * param_frequency(p, c, s, rows), 1 - nulls);
        if (!s && share * rows < 1)
            share = 1 / rows;
        return c->negated ? 1 - nulls - share : share;
    case STRATEGY_LT:
    case STRATEGY_LE:
        return share_below(p, c, s, c->op == STRATEGY_LE);
    default:
        if (!s || !c->known || c->known->null)
            return c->known && c->known->null ? 0 : STAT_DEFAULT_RANGE;
        return 1 - nulls - share_below(p, c, s, c->op == STRATEGY_GT);
    }
}

/* ---- predicates no formula knows ---- */

/* Of a term that no bound of the histogram fulfils: a quarter of a bucket. Texts with one beginning
 * lie within a bucket. Its bytes say how wide that range is, but too little, for most of them never
 * occur; so the middle of the two is taken. */
static double unseen_share(struct planner *p, const struct expr *e, const struct stat_column *s,
                           double rest, double rows)
{
    struct pattern_range ends;
    double quarter = rest / s->n_bounds / 4;
    if ((s->type != TYPE_TEXT && s->type != TYPE_VARCHAR) || !find_pattern_range(p, e, &ends) ||
        !ends.high || strip(e->args[0])->op != EXPR_COLUMN)
        return quarter;
    double range = stat_less(s, &ends.high->value, false) - stat_less(s, &ends.low->value, false);
    return fmin(sqrt(quarter * fmax(range, 1 / stat_distinct(s, rows, rows))), quarter);
}

/* Share of the rows for which the term is true, by its column's statistics; < 0 = cannot tell. */
static double probe_share(struct planner *p, struct expr *e)
{
    struct column_facts f;
    const struct expr *column = find_only_column(e);
    const struct column_trial *trial =
        column && column_facts_of(p, column, &f) ? try_column(p, e, column, &f) : NULL;
    if (!trial)
        return -1;
    const struct stat_column *s = &f.stats;
    double share = 0, rest = 1 - s->null_frac;
    for (uint32_t i = 0; i < s->n_common; i++) {
        rest -= (double)s->common_frac[i];
        share += trial->common >> i & 1 ? (double)s->common_frac[i] : 0;
    }
    if (s->n_bounds && rest > 0)
        share += trial->bound_count ? rest * trial->bound_count / s->n_bounds
                                    : unseen_share(p, e, s, rest, f.rows);
    return share;
}

/* ---- terms ---- */

static double either_share(struct planner *p, const struct expr *e)
{
    double none = 1;
    for (uint32_t i = 0; i < e->n_args; i++)
        none *= 1 - term_selectivity(p, e->args[i]);
    return 1 - none;
}

static double in_share(struct planner *p, struct expr *e)
{
    const struct rel *rel;
    const struct rel_column *c = described_column(p, peel_widening(e->args[0]), &rel);
    double share = 0, nulls = 0;
    if (!c || rel->object->relation->system) {
        share = e->n_args <= TRIED_VALUES_MAX ? probe_share(p, e) : -1;
        if (share >= 0)
            return share;
        share = STAT_DEFAULT_EQUAL * (e->n_args - 1);
    } else {
        struct stat_column room;
        const struct stat_column *s = column_stats(p, rel, c, &room);
        nulls = s ? s->null_frac : 0;
        for (uint32_t i = 1; i < e->n_args; i++) {
            enum { PROBED_ITEMS_MAX = 3 }; /* Each item multiplies the possible plan variants. */
            struct comparison item = {.rel = rel, .column = c, .value = e->args[i]};
            item.known = known_value(p, item.value, c->type);
            double rows = rel_known(p, rel)->rows;
            share += stat_equal(s, rows, item.known) *
                     (e->n_args - 1 <= PROBED_ITEMS_MAX ? param_frequency(p, &item, s, rows) : 1);
        }
    }
    share = share < 1 - nulls ? share : 1 - nulls;
    return e->sub ? 1 - nulls - share : share;
}

static double any_share(struct planner *p, struct expr *e)
{
    enum { ITEMS_ASKED_MAX = 200 };
    const struct rel *rel;
    const struct rel_column *c = described_column(p, e->args[0], &rel);
    bool is_equal = !e->sub && e->oper && oper_strategy(e->oper) == STRATEGY_EQ;
    double share = 0, n = count_items(e->args[1]);
    if (!is_equal || !c || rel->object->relation->system) {
        share = probe_share(p, e);
        return share >= 0 ? share : is_equal ? STAT_DEFAULT_EQUAL * n : 0.5;
    }
    struct stat_column room;
    const struct stat_column *s = column_stats(p, rel, c, &room);
    const struct expr *array = e->args[1];
    double rows = rel_known(p, rel)->rows;
    struct array items;
    struct datum item;
    if (array->op != EXPR_CONST || array->value.null || n > ITEMS_ASKED_MAX ||
        !array_open(&array->value.u.bytes, &items))
        return n * stat_equal(s, rows, NULL);
    while (array_next(&items, &item))
        share += stat_equal(s, rows,
                            known_value(p, expr_const(p->arena, items.elem, -1, &item), c->type));
    return share;
}

static double null_share(struct planner *p, const struct expr *e)
{
    const struct rel *rel;
    const struct rel_column *c = described_column(p, e->args[0], &rel);
    const struct stat_column *s = c && !rel->object->relation->system
                                      ? stat_column_of(rel_known(p, rel)->stats, c->attnum)
                                      : NULL;
    double nulls = s ? s->null_frac : STAT_DEFAULT_EQUAL;
    return e->sub ? 1 - nulls : nulls;
}

static double box_share(struct planner *p, const struct box_term *term)
{
    struct column_facts facts[2];
    for (int i = 0; i < 2; i++)
        if (!value_facts_of(p, term->shapes[i], &facts[i]))
            facts[i].rel = NULL;
    return box_term_share(p, term, facts,
                          term->distance ? known_value(p, term->distance, TYPE_FLOAT8) : NULL);
}

static double function_share(struct planner *p, struct expr *e)
{
    struct comparison c;
    struct box_term box;
    if (box_term_read(e, &box))
        return box_share(p, &box);
    if (read_comparison(p, e, &c))
        return comparison_share(p, &c);
    double share = probe_share(p, e);
    if (share >= 0 || (share = param_prefix_share(p, e)) > 0)
        return share;
    enum opclass_strategy s = e->oper ? oper_strategy(e->oper) : STRATEGY_NONE;
    const struct oper_info *o = e->oper ? oper_info(e->oper) : NULL;
    bool differs = o && o->negator && oper_strategy(o->negator) == STRATEGY_EQ;
    if (s == STRATEGY_EQ || differs) { /* of two columns, or of computed values */
        double distinct = 1;
        for (uint32_t i = 0; i < e->n_args; i++) {
            double d = exprs_distinct(p, &e->args[i], 1, HUGE_VAL);
            distinct = d > distinct ? d : distinct;
        }
        return differs ? 1 - 1 / (distinct + 1) : 1 / distinct;
    }
    return s == STRATEGY_NONE && e->oper ? STAT_DEFAULT_MATCH * 10 : STAT_DEFAULT_RANGE;
}

/* A comparison of rows passes at most the rows that the inclusive one of their first fields
 * does. */
static double row_comparison_share(struct planner *p, const struct expr *e)
{
    struct expr *first;
    struct comparison c;
    struct err ignored;
    const char *name = e->sub < STRATEGY_EQ ? "<=" : ">=";
    bool is_known = !resolve_oper_name(p->b, name, peel_widening(e->args[0]),
                                       e->args[e->n_args / 2], NULL, &first, &ignored) &&
                    read_comparison(p, first, &c) && c.known;
    return is_known ? fmin(comparison_share(p, &c), 0.5) : 0.5;
}

/* Returns the share of a condition that has its own statistics, as an index key does, or else
 * -1. */
static double analyzed_share(struct planner *p, const struct expr *e)
{
    bool is_test = e->op == EXPR_BOOL_TEST && (e->sub == EXPR_IS_TRUE || e->sub == EXPR_IS_FALSE);
    const struct rel *rel;
    const struct rel_column *c = expression_column(p, is_test ? e->args[0] : e, &rel);
    if (!c)
        return -1;

    struct stat_column room;
    const struct expr *wanted = expr_const_bool(p->arena, !is_test || e->sub == EXPR_IS_TRUE);
    return stat_equal(column_stats(p, rel, c, &room), rel_known(p, rel)->rows, &wanted->value);
}

double term_selectivity(struct planner *p, struct expr *e)
{
    double share = analyzed_share(p, e);
    if (share >= 0)
        return share;

    struct expr *comparison = unwrap_comparison(p, e);
    e = comparison ? comparison : e;
    switch (e->op) {
    case EXPR_CONST:
        return !e->value.null && e->value.u.b ? 1 : 0;
    case EXPR_AND:
        return terms_selectivity(p, e->args, e->n_args);
    case EXPR_OR:
        share = either_share(p, e);
        break;
    case EXPR_NOT:
        share = 1 - term_selectivity(p, e->args[0]);
        break;
    case EXPR_IS_NULL:
        share = null_share(p, e);
        break;
    case EXPR_IN:
        share = in_share(p, e);
        break;
    case EXPR_ANY_ARRAY:
        share = any_share(p, e);
        break;
    case EXPR_ROW_COMPARE:
        share = row_comparison_share(p, e);
        break;
    case EXPR_FUNC:
        share = function_share(p, e);
        break;
    default:
        share = probe_share(p, e);
        share = share < 0 ? 0.5 : share;
        break;
    }
    return share > 0 ? share < 1 ? share : 1 : 0;
}

/* A lower and an upper bound of one column are one range: what both keep is their sum less one. */
static bool take_range(struct planner *p, struct expr *const *terms, uint32_t n, uint32_t at,
                       bool *taken, double *share)
{
    struct comparison a, b;
    if (!read_comparison(p, terms[at], &a) || a.op == STRATEGY_EQ)
        return false;
    bool upper = a.op == STRATEGY_LT || a.op == STRATEGY_LE;
    for (uint32_t i = at + 1; i < n; i++) {
        if (taken[i] || !read_comparison(p, terms[i], &b) || b.op == STRATEGY_EQ ||
            b.column != a.column || upper == (b.op == STRATEGY_LT || b.op == STRATEGY_LE))
            continue;
        taken[i] = true;
        if (!a.known || !b.known) {
            *share = param_range_share(p, &a, &b);
            *share = *share > 0 ? *share : STAT_DEFAULT_BETWEEN;
            return true;
        }
        struct stat_column room;
        const struct stat_column *s = column_stats(p, a.rel, a.column, &room);
        double both =
            comparison_share(p, &a) + comparison_share(p, &b) - 1 + (s ? s->null_frac : 0);
        double least = 1 / (rel_known(p, a.rel)->rows + 1);
        *share = !s ? STAT_DEFAULT_BETWEEN : both > least ? both : least;
        return true;
    }
    return false;
}

double terms_selectivity(struct planner *p, struct expr *const *terms, uint32_t n)
{
    bool *taken = arena_array(p->arena, bool, n + 1);
    double share = 1, least = 1, one;
    for (uint32_t i = 0; i < n; i++) {
        if (taken[i])
            continue;
        if (!take_range(p, terms, n, i, taken, &one))
            one = term_selectivity(p, terms[i]);
        one = derived_selectivity(p, terms[i], one);
        share *= one;
        least = one < least ? one : least;
    }
    return n > 1 ? fmin(share * terms_dependence(p, terms, n), least) : share;
}
