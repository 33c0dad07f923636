/* The prover for implication between predicates. */
#include "types/expr/imply.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "types/type/array.h"

/* The prover gives up when it exceeds one of these limits. */
enum { DEPTH_MAX = 12, STEPS_MAX = 20000, VALUES_MAX = 1000 };

/* ---- an expression compared with constants ---- */

/* Bit flags for how a value compares with a constant. A comparison operator allows a subset of the
 * three. */
enum { BELOW = 1, SAME = 2, ABOVE = 4, ANYWHERE = 7 };

/* A normalized condition. It states that `subject` compares in one of the `allowed` ways with at
 * least one of the values, or with every value if `all` is set. */
struct comparison {
    const struct expr *subject;
    uint8_t allowed;
    bool all;
    uint32_t type, n_values;
    /* The constants. If NULL, the values are the elements of `array`, or else the boolean `truth`.
     */
    struct expr *const *values;
    const struct expr *array;
    bool truth;
};

static uint8_t allowed_by(uint32_t oper)
{
    static const uint8_t ways[] = {[STRATEGY_LT] = BELOW,
                                   [STRATEGY_LE] = BELOW | SAME,
                                   [STRATEGY_EQ] = SAME,
                                   [STRATEGY_GE] = SAME | ABOVE,
                                   [STRATEGY_GT] = ABOVE};
    const struct oper_info *info = oper_info(oper);
    if (info && info->negator && oper_strategy(info->negator) == STRATEGY_EQ)
        return BELOW | ABOVE;
    return ways[oper_strategy(oper)];
}

static uint8_t mirror(uint8_t allowed)
{
    return (uint8_t)((allowed & SAME) | (allowed & BELOW ? ABOVE : 0) |
                     (allowed & ABOVE ? BELOW : 0));
}

static bool are_values(struct expr *const *es, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const struct expr *e = expr_bare(es[i]);
        if (e->op != EXPR_CONST || e->value.null || es[i]->type != es[0]->type)
            return false;
    }
    return n > 0 && n <= VALUES_MAX;
}

static bool read_list(struct expr *const *values, uint32_t n, struct comparison *out)
{
    if (!are_values(values, n))
        return false;
    out->values = values;
    out->n_values = n;
    out->type = values[0]->type;
    return true;
}

static bool read_array(const struct expr *e, struct comparison *out)
{
    struct array a;
    struct datum item;
    e = expr_bare(e);
    if (e->op == EXPR_ARRAY && e->n_args && !array_element_type(e->args[0]->type))
        return read_list(e->args, e->n_args, out);
    if (e->op != EXPR_CONST || e->value.null || !array_open(&e->value.u.bytes, &a) || a.n == 0 ||
        a.n > VALUES_MAX)
        return false;
    while (array_next(&a, &item))
        if (item.null)
            return false;
    out->array = e;
    out->n_values = a.n;
    out->type = array_element_type(e->type);
    return true;
}

static bool read_truth(const struct expr *subject, bool truth, struct comparison *out)
{
    *out = (struct comparison){.subject = expr_bare(subject),
                               .allowed = SAME,
                               .type = TYPE_BOOL,
                               .n_values = 1,
                               .truth = truth};
    return true;
}

static bool read_operator(const struct expr *e, struct comparison *out)
{
    out->allowed = e->oper && e->n_args == 2 ? allowed_by(e->oper) : 0;
    for (int side = 0; side < 2 && out->allowed; side++) {
        if (!read_list(&e->args[1 - side], 1, out))
            continue;
        out->subject = expr_bare(e->args[side]);
        out->allowed = side ? mirror(out->allowed) : out->allowed;
        return true;
    }
    return false;
}

static bool read_plain(const struct expr *e, struct comparison *out)
{
    *out = (struct comparison){.subject = e->n_args ? expr_bare(e->args[0]) : e};
    if (e->op == EXPR_IN) {
        out->all = e->sub;
        out->allowed = e->sub ? BELOW | ABOVE : SAME;
        return read_list(e->args + 1, e->n_args - 1, out);
    }
    if (e->op == EXPR_ANY_ARRAY) {
        out->all = e->sub;
        out->allowed = allowed_by(e->oper);
        return out->allowed && read_array(e->args[1], out);
    }
    return e->op == EXPR_FUNC && read_operator(e, out);
}

/* Converts any condition to a comparison. A condition of no recognized form becomes "e = true". */
static void read_comparison(const struct expr *e, struct comparison *out)
{
    if (e->op == EXPR_NOT && read_plain(e->args[0], out)) {
        out->allowed ^= ANYWHERE;
        out->all = !out->all;
    } else if (e->op == EXPR_NOT) {
        read_truth(e->args[0], false, out);
    } else if (e->op == EXPR_BOOL_TEST && (e->sub == EXPR_IS_TRUE || e->sub == EXPR_IS_FALSE)) {
        read_truth(e->args[0], e->sub == EXPR_IS_TRUE, out);
    } else if (!read_plain(e, out)) {
        read_truth(e, true, out);
    }
}

static struct datum value_at(const struct comparison *c, uint32_t at)
{
    struct datum d = {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = c->truth};
    struct array a;
    if (c->values)
        return expr_bare(c->values[at])->value;
    if (c->array && array_open(&c->array->value.u.bytes, &a))
        for (uint32_t i = 0; i <= at && array_next(&a, &d); i++)
            compute_tick(i % 8 == 7);
    return d;
}

/* Returns BELOW, SAME or ABOVE for how a compares with b, or 0 if their types are not comparable.
 */
static uint8_t compare_constants(uint32_t a_type, struct datum a, uint32_t b_type, struct datum b)
{
    struct datum x, y;
    bool texts = (a_type == TYPE_TEXT || a_type == TYPE_VARCHAR) &&
                 (b_type == TYPE_TEXT || b_type == TYPE_VARCHAR);
    int order;
    if (a_type == b_type || texts)
        order = type_compare(a_type, &a, &b);
    else if (type_resize_integer(a_type, &a, TYPE_INT8, &x) &&
             type_resize_integer(b_type, &b, TYPE_INT8, &y))
        order = datum_compare(&x, &y);
    else
        return 0;
    return order < 0 ? BELOW : order > 0 ? ABOVE : SAME;
}

/* Returns the possible orderings of a value x relative to b, given that its ordering relative to a
 * is in `allowed` and that a relates to b as `a_to_b`. */
static uint8_t possible_orderings(uint8_t allowed, uint8_t a_to_b)
{
    if (a_to_b == SAME)
        return allowed;
    return !a_to_b || (allowed & mirror(a_to_b)) ? ANYWHERE : a_to_b;
}

struct proof {
    uint32_t steps_left;
};

static bool take_step(struct proof *p)
{
    if (p->steps_left == 0 || compute_over(1))
        return false;
    p->steps_left--;
    return true;
}

/* Returns true if the known comparison, restricted to its value number `at`, implies the claimed
 * comparison. */
static bool value_implies(struct proof *p, const struct comparison *known, uint32_t at,
                          const struct comparison *claim)
{
    struct datum value = value_at(known, at);
    for (uint32_t i = 0; i < claim->n_values; i++) {
        if (!take_step(p))
            return false;
        uint8_t place = compare_constants(known->type, value, claim->type, value_at(claim, i));
        bool holds = !(possible_orderings(known->allowed, place) & ~claim->allowed);
        if (holds != claim->all)
            return holds;
    }
    return claim->all;
}

/* Proves an implication between two comparisons that apply to all their values, such as two NOT IN
 * lists. Each value that the claim excludes must be excluded by one of the known values. */
static bool all_imply_all(struct proof *p, const struct comparison *known,
                          const struct comparison *claim)
{
    for (uint32_t i = 0; i < claim->n_values; i++) {
        struct datum value = value_at(claim, i);
        bool holds = false;
        for (uint32_t k = 0; k < known->n_values && !holds && take_step(p); k++) {
            uint8_t place = compare_constants(known->type, value_at(known, k), claim->type, value);
            holds = !(possible_orderings(known->allowed, place) & ~claim->allowed);
        }
        if (!holds)
            return false;
    }
    return true;
}

static bool comparison_implies(struct proof *p, const struct comparison *known,
                               const struct comparison *claim)
{
    if (!expr_equal(known->subject, claim->subject))
        return false;
    if (known->all && claim->all)
        return all_imply_all(p, known, claim);
    for (uint32_t i = 0; i < known->n_values; i++)
        if (value_implies(p, known, i, claim) == known->all)
            return known->all;
    return !known->all;
}

/* ---- nulls ---- */

/* Returns true if `e` is NULL whenever `subject` is NULL. */
static bool is_strict_in(const struct expr *e, const struct expr *subject, uint32_t depth)
{
    e = expr_bare(e);
    if (expr_equal(e, subject))
        return true;
    const struct func_info *func = e->op == EXPR_FUNC && !e->sub ? func_info(e->func) : NULL;
    uint32_t n_strict = func && (func->flags & FUNC_STRICT) ? e->n_args
                        : e->op == EXPR_NOT || e->op == EXPR_CAST_IO || e->op == EXPR_IN ||
                                e->op == EXPR_COERCE_LENGTH
                            ? 1
                            : 0;
    for (uint32_t i = 0; i < n_strict && depth < DEPTH_MAX; i++)
        if (is_strict_in(e->args[i], subject, depth + 1))
            return true;
    return false;
}

static bool implies_value(const struct expr *term, const struct expr *subject)
{
    bool of_first =
        (term->op == EXPR_IS_NULL && term->sub) ||
        (term->op == EXPR_BOOL_TEST && (term->sub == EXPR_IS_TRUE || term->sub == EXPR_IS_FALSE)) ||
        (term->op == EXPR_ANY_ARRAY && !term->sub && allowed_by(term->oper));
    /* Only base types qualify, because IS NOT NULL on a row value requires all its fields to be
     * non-NULL. */
    return type_info(subject->type) && type_info(subject->type)->kind == 'b' &&
           is_strict_in(of_first ? term->args[0] : term, subject, 0);
}

/* ---- conditions ---- */

static bool is_commuted(const struct expr *a, const struct expr *b)
{
    const struct oper_info *oper = a->op == EXPR_FUNC && a->n_args == 2 ? oper_info(a->oper) : NULL;
    return oper && oper->commutator && b->op == EXPR_FUNC && b->oper == oper->commutator &&
           expr_equal(a->args[0], b->args[1]) && expr_equal(a->args[1], b->args[0]);
}

static bool atom_implies(struct proof *p, const struct expr *term, const struct expr *claim)
{
    struct comparison known, claimed;
    if (is_commuted(term, claim))
        return true;
    if (claim->op == EXPR_IS_NULL)
        return claim->sub && implies_value(term, expr_bare(claim->args[0]));
    read_comparison(term, &known);
    if (claim->op == EXPR_BOOL_TEST &&
        (claim->sub == EXPR_IS_NOT_TRUE || claim->sub == EXPR_IS_NOT_FALSE))
        read_truth(claim->args[0], claim->sub == EXPR_IS_NOT_FALSE, &claimed);
    else
        read_comparison(claim, &claimed);
    return comparison_implies(p, &known, &claimed);
}

static bool implies(struct proof *p, const struct expr *term, const struct expr *claim,
                    uint32_t depth)
{
    if (depth > DEPTH_MAX || !take_step(p))
        return false;
    if (expr_equal(term, claim))
        return true;
    if (claim->op == EXPR_AND || term->op == EXPR_OR) {
        const struct expr *each = claim->op == EXPR_AND ? claim : term;
        for (uint32_t i = 0; i < each->n_args; i++)
            if (!(each == claim ? implies(p, term, claim->args[i], depth + 1)
                                : implies(p, term->args[i], claim, depth + 1)))
                return false;
        return true;
    }
    for (uint32_t i = 0; claim->op == EXPR_OR && i < claim->n_args; i++)
        if (implies(p, term, claim->args[i], depth + 1))
            return true;
    for (uint32_t i = 0; term->op == EXPR_AND && i < term->n_args; i++)
        if (implies(p, term->args[i], claim, depth + 1))
            return true;
    return claim->op != EXPR_OR && term->op != EXPR_AND && atom_implies(p, term, claim);
}

bool expr_implies(struct expr *const *terms, uint32_t n_terms, const struct expr *claim)
{
    struct proof p = {.steps_left = STEPS_MAX};
    struct expr all = {
        .op = EXPR_AND, .type = TYPE_BOOL, .n_args = n_terms, .args = (struct expr **)terms};
    if (claim->op == EXPR_CONST)
        return !claim->value.null && claim->value.u.b;
    return implies(&p, &all, claim, 0);
}
