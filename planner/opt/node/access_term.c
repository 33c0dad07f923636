/* access_term.c: derives index bounds from conditions.
 *
 * A condition `subject op value` fixes or bounds an index key column if the value can be computed
 * before the scan, and has the subject's type or can be converted to it (access_value.c). A row
 * comparison and a LIKE with a fixed prefix give loose bounds, which must be rechecked.
 */
#include "planner/opt/node/access_term.h"

#include <string.h>

#include "base/config/optimization.h"
#include "base/utf8.h"
#include "planner/bind/collate.h"
#include "planner/catalog/index_kind.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/like_prefix.h"
#include "types/type/user_type.h"

enum { ROW_PARTS_MAX = 8, QUERIES_MAX = 8 };

static bool is_planned_for_each_use(const struct expr *e)
{
    return e->op == EXPR_SUBQUERY && ((e->sub & EXPR_SUB_VARIES) || !subquery_passes_on(e));
}

/* Returns whether `e` can be computed before a scan starts, so that it can bound an index. That
 * includes a subquery that does not read the current row. Such a subquery also stays in the scan's
 * filter. Unless both uses share a subplan, it is planned twice at each level of nesting, so it then
 * qualifies only in statements with few subqueries. */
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
};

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
    bool is_time = e->type == TYPE_DATE || e->type == TYPE_TIMESTAMP || e->type == TYPE_TIMESTAMPTZ;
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
    if (term->sub || !read_subject(r, term->args[0], out))
        return false;
    out->n_values = term->n_args - 1;
    out->values = arena_array(r->p->arena, struct expr *, out->n_values + 1);
    for (uint32_t i = 0; i < out->n_values; i++)
        if (!(out->values[i] = read_value(r, term->args[i + 1], out)))
            return false;
    return true;
}

/* Reads `subject = ANY (array)` as a bound. The array's elements must have the same equality
 * semantics as the subject. */
static bool read_any(const struct reader *r, const struct expr *term, struct bound *out)
{
    if (term->sub || !term->oper || oper_strategy(term->oper) != STRATEGY_EQ ||
        !read_subject(r, term->args[0], out) || !is_value(r, term->args[1]))
        return false;
    out->value = term->args[1];
    out->each = true;
    out->may_fail = expr_traits(out->value) & (EXPR_FALLIBLE | EXPR_HAS_SUBQUERY);
    /* A numeric element may need rounding or be too large for the key. */
    out->may_fail |= out->subject->type == TYPE_NUMERIC;
    return !out->collation &&
           type_is_equal_alike(out->subject->type, array_element_type(term->args[1]->type));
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
        if (!read_pair(r, subjects[i], i + 1 == n ? op : inclusive, values[i], b))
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
    case EXPR_IS_NULL: /* Records are excluded because a row of NULLs also satisfies IS NULL. */
        return !term->sub && !r->left && read_subject(r, term->args[0], out) &&
               !type_is_record(out->subject->type);
    case EXPR_ROW_COMPARE:
        op = (enum opclass_strategy)term->sub;
        return read_rows(r, term->args, op, term->args + half, half, out) ||
               read_rows(r, term->args + half, flip_strategy(op), term->args, half, out);
    case EXPR_FUNC:
        op = term->oper && term->n_args == 2 ? oper_strategy(term->oper) : STRATEGY_NONE;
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
    enum opclass_strategy op = term->op == EXPR_FUNC && term->oper && term->n_args == 2
                                   ? oper_strategy(term->oper)
                                   : STRATEGY_NONE;
    uint32_t n = 0;
    for (int side = 0; op != STRATEGY_NONE && side < 2 && n == 0; side++, op = flip_strategy(op)) {
        struct bound b = {.loose = true};
        struct expr *value = term->args[1 - side];
        if (!read_subject(r, term->args[side], &b) || b.collation || !is_value(r, value))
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

/* ---- string prefixes ---- */

enum plan_bound_form find_pattern_form(const struct expr *term)
{
    if (term->op != EXPR_FUNC || (term->func != FN_TEXTLIKE && term->func != FN_STARTS_WITH))
        return PLAN_BOUND_VALUE;
    return term->func == FN_TEXTLIKE ? PLAN_BOUND_LIKE_PATTERN : PLAN_BOUND_PREFIX;
}

static struct expr *text_const(struct planner *p, const struct buf *text)
{
    struct datum d =
        datum_bytes(arena_memdup(p->arena, text->data, text->len), (uint32_t)text->len);
    return expr_const(p->arena, TYPE_TEXT, -1, &d);
}

/* A prefix corresponds to one contiguous range of an index, because text keys are stored in
 * bytewise order. */
uint32_t find_text_range(struct planner *p, const struct expr *term, struct expr *ends[2])
{
    if (find_pattern_form(term) == PLAN_BOUND_VALUE)
        return 0;
    const struct expr *pattern = expr_bare(term->args[1]);
    struct buf text = {0};
    uint32_t n = 0;
    if (pattern->op != EXPR_CONST || pattern->value.null)
        return 0;
    struct datum range[2];
    like_prefix_range(&pattern->value.u.bytes, term->func == FN_TEXTLIKE, p->arena, range);
    buf_put(&text, view_data(&range[0].u.bytes), range[0].u.bytes.len);
    if (text.len)
        ends[n++] = text_const(p, &text);
    /* Drop trailing characters whose last byte cannot be incremented within valid UTF-8. */
    while (text.len && (text.data[text.len - 1] == 0x7f || text.data[text.len - 1] == 0xbf))
        text.len = utf8_cut(text.data, text.len, text.len - 1);
    if (text.len) {
        text.data[text.len - 1]++;
        ends[n++] = text_const(p, &text);
    }
    buf_done(&text);
    return n;
}

/* Reads a LIKE or starts_with whose prefix only the execution knows. */
static uint32_t read_pattern_bounds(const struct reader *r, const struct expr *term,
                                    struct bound out[2])
{
    out[0] =
        (struct bound){.op = STRATEGY_GE, .loose = true, .form = (uint8_t)find_pattern_form(term)};
    if (out->form == PLAN_BOUND_VALUE || !OPTIMIZATION(pattern_spans) ||
        expr_bare(term->args[1])->op == EXPR_CONST || !is_known_before(r->p, term->args[1]) ||
        !read_subject(r, term->args[0], out) || out->collation ||
        (out->subject->type != TYPE_TEXT && out->subject->type != TYPE_VARCHAR))
        return 0;
    out[0].value = term->args[1];
    out[0].may_fail = may_fail(r->p, out->value);
    out[1] = out[0];
    out[1].op = STRATEGY_LE;
    return 2;
}

static uint32_t read_prefix_bounds(const struct reader *r, const struct expr *term,
                                   struct bound out[2])
{
    struct expr *ends[2];
    uint32_t n = find_text_range(r->p, term, ends);
    if (!n)
        return read_pattern_bounds(r, term, out);
    out[0] = (struct bound){.op = STRATEGY_GE, .loose = true};
    if (!read_subject(r, term->args[0], out) ||
        (out->subject->type != TYPE_TEXT && out->subject->type != TYPE_VARCHAR))
        return 0;
    out[0].value = ends[0];
    if (n == 2) {
        out[1] = out[0];
        out[1].op = STRATEGY_LT;
        out[1].value = ends[1];
    }
    return n;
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

static void read_terms(struct planner *p, struct search *s, const struct relset *left)
{
    const struct cat_relation *table = s->rel->object->relation;
    struct reader r = {.p = p, .s = s, .left = left, .has_expressions = p->opt->advice != NULL};
    for (uint32_t i = 0; i < table->n_indexes; i++)
        r.has_expressions |= index_has_expressions(&table->indexes[i]);
    s->bounds = arena_array(p->arena, struct bound, 2 * s->n_terms + 1);
    for (uint32_t t = 0; t < s->n_terms; t++) {
        struct bound *b = &s->bounds[s->n_bounds];
        bool is_one = read_bound(&r, s->terms[t], b) || read_or_bound(&r, s->terms[t], b);
        uint32_t n = is_one ? 1 : read_prefix_bounds(&r, s->terms[t], b);
        if (n == 0 && !left)
            n = read_near(&r, s->terms[t], b);
        if (left && (b->op != STRATEGY_EQ || b->values || b->each))
            continue;
        for (uint32_t i = 0; i < n; i++)
            s->bounds[s->n_bounds++].term = t;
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
