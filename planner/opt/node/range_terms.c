/* range_terms.c: chooses the bounds of a range join. */
#include "planner/opt/node/range_terms.h"

#include <math.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "planner/opt/node/alternative_terms.h"
#include "planner/opt/node/box_terms.h"
#include "planner/opt/node/join_side.h"

/* Returns the type in whose order values of the two types can be ranked, or 0. */
static uint32_t find_common_order(uint32_t a, uint32_t b)
{
    switch (a) {
    case TYPE_DATE:
        return b == TYPE_DATE || b == TYPE_TIMESTAMP ? b : 0;
    case TYPE_TIMESTAMP:
        return b == TYPE_DATE || b == TYPE_TIMESTAMP ? a : 0;
    case TYPE_TIME:
    case TYPE_TIMESTAMPTZ:
    case TYPE_FLOAT4:
    case TYPE_FLOAT8:
    case TYPE_NUMERIC:
    case TYPE_TEXT:
    case TYPE_INET:
        return a == b ? a : 0;
    default:
        return type_is_integer(a) && type_is_integer(b) ? a : 0;
    }
}

/* Like an index search, a join by boxes evaluates no condition for shapes that are far apart. */
static bool take_boxes(const struct pnode *join, struct expr *term, struct range_join *out)
{
    struct box_term box;
    if (!box_term_read(term, &box) || (expr_traits(term) & (JOIN_SIDE_OBSERVABLE & ~EXPR_WAITS)))
        return false;
    int right = !join_side_computes(join, 1, box.shapes[0]);
    int side = box.distance && !join_side_suffices(join, 0, box.distance);
    if (!join_side_computes(join, 1, box.shapes[right]) ||
        !join_side_computes(join, 0, box.shapes[!right]) ||
        (side && !join_side_suffices(join, 1, box.distance)))
        return false;
    *out = (struct range_join){.terms = {term},
                               .operands = {{box.shapes[!right], box.shapes[right]}},
                               .types = {box.shapes[!right]->type},
                               .is_by_boxes = true};
    out->operands[1][side] = box.distance;
    return true;
}

/* Returns the comparison that the term implies for the two `operands`, or STRATEGY_NONE. */
static enum opclass_strategy read_comparison(const struct expr *term, struct expr **operands)
{
    bool is_operator = term->op == EXPR_FUNC && term->oper && term->n_args == 2;
    if (!is_operator && (term->op != EXPR_ROW_COMPARE || (expr_traits(term) & EXPR_FALLIBLE)))
        return STRATEGY_NONE;
    operands[0] = term->args[0];
    operands[1] = term->args[term->n_args / 2];
    if (is_operator)
        return oper_strategy(term->oper);
    return term->sub == STRATEGY_LT || term->sub == STRATEGY_LE ? STRATEGY_LE : STRATEGY_GE;
}

/* Takes the term if it is a bound that `out` still lacks. */
static bool take_bound(const struct pnode *join, struct expr *term, struct range_join *out)
{
    struct expr *operands[2];
    enum opclass_strategy strategy = read_comparison(term, operands);
    if (strategy == STRATEGY_NONE || strategy == STRATEGY_EQ)
        return false;
    uint32_t type = find_common_order(operands[0]->type, operands[1]->type);
    int right = !join_side_computes(join, 1, operands[0]);
    int bound = (strategy == STRATEGY_GE || strategy == STRATEGY_GT) != right;
    if (!type || out->terms[bound] || !join_side_computes(join, 1, operands[right]) ||
        !join_side_computes(join, 0, operands[!right]))
        return false;

    out->terms[bound] = term;
    out->operands[bound][0] = operands[!right];
    out->operands[bound][1] = operands[right];
    out->types[bound] = type;
    out->is_strict[bound] = strategy == STRATEGY_LT || strategy == STRATEGY_GT;
    return true;
}

/* Returns whether the plan reads an index between bounds. */
static bool scans_range(const struct pnode *n)
{
    while (n->child[0])
        n = n->child[0];
    return n->kind == PLAN_OP_SCAN && n->n_spans && (n->spans->low || n->spans->high);
}

/* The terms before a bound will not see the skipped pairs, which must hide no error or effect. A
 * subquery may skip them anyway if its plan for one key does so. */
static void take_bounds(struct planner *p, const struct pnode *join, struct range_join *out)
{
    struct expr **terms = order_terms(p, join->terms, join->n_terms);
    bool may_skip_all = join->kind == PLAN_OP_KEPT && scans_range(join->child[1]);
    for (uint32_t i = 0; i < join->n_terms && !(out->terms[0] && out->terms[1]); i++) {
        uint32_t traits = expr_traits(terms[i]);
        if (!(traits & JOIN_SIDE_OBSERVABLE) && take_bound(join, terms[i], out))
            continue;
        if ((traits & (JOIN_SIDE_OBSERVABLE | EXPR_FALLIBLE)) && !may_skip_all)
            return;
    }
}

/* As with a bound, the earlier terms must not be able to fail. */
static bool take_alternatives(struct planner *p, const struct pnode *join, struct range_join *out)
{
    struct expr **terms = order_terms(p, join->terms, join->n_terms);
    for (uint32_t i = 0; OPTIMIZATION(join_alternatives) && i < join->n_terms; i++) {
        struct alternative_keys *keys = alternative_terms_read(p, join, terms[i]);
        if (keys) {
            *out = (struct range_join){.terms = {terms[i]}, .alternatives = keys};
            return true;
        }
        if (expr_traits(terms[i]) & (JOIN_SIDE_OBSERVABLE | EXPR_FALLIBLE))
            break;
    }
    return false;
}

bool range_join_find(struct planner *p, const struct pnode *join, struct range_join *out)
{
    *out = (struct range_join){0};
    if (!join->n_terms || join->null_aware || (p->statement_traits & EXPR_SETS_SETTING) ||
        OPTIMIZATION(range_join_rows) == OPTIMIZATION_NEVER)
        return false;
    if (join->kind == PLAN_OP_HASH_JOIN || join->kind == PLAN_OP_KEPT) {
        if (OPTIMIZATION(range_join_key_rows) != OPTIMIZATION_NEVER)
            take_bounds(p, join, out);
        return out->terms[0] || out->terms[1];
    }

    if (join->kind != PLAN_OP_NESTED_JOIN || join->join_type == PLAN_JOIN_FULL)
        return false;
    for (uint32_t i = 0; i < join->n_terms; i++)
        if (take_boxes(join, join->terms[i], out))
            return true;
    if (join->n_terms >= 2)
        take_bounds(p, join, out);
    return (out->terms[0] && out->terms[1]) || take_alternatives(p, join, out);
}

/* Returns whether the right side is expected to fit into memory with the index of its keys, which
 * may be the elements of arrays. Otherwise the join would read it again for each left batch. */
static bool keys_should_fit(const struct planner *p, const struct pnode *right,
                            const struct alternative_keys *keys)
{
    enum { KEY_BYTES = 32, WIDTH_FACTOR = 4, SHARE_OF_LIMIT = 2 };
    const struct mem_account *account = p->arena->account;
    double row_bytes = WIDTH_FACTOR * (double)right->work.width + KEY_BYTES * keys->count;
    return !account || !account->limit_bytes ||
           right->rows * row_bytes * SHARE_OF_LIMIT < (double)account->limit_bytes;
}

/* An index range scan for each outer row is estimated to find the share STAT_DEFAULT_BETWEEN. A
 * join that searches by the same bounds must be priced with the same share, or it would lose. */
void range_join_price(struct planner *p, struct pnode *join)
{
    struct range_join range;
    double left = join->child[0]->rows, right = join->child[1]->rows, rows = join->rows;
    bool is_large = fmin(left, right) >= (double)OPTIMIZATION(range_join_rows);
    bool searches =
        join->kind == PLAN_OP_NESTED_JOIN && is_large && range_join_find(p, join, &range);
    if (searches &&
        (!range.alternatives || keys_should_fit(p, join->child[1], range.alternatives))) {
        double share = range.terms[1] ? STAT_DEFAULT_BETWEEN : term_selectivity(p, range.terms[0]);
        join->scanned = fmax(left * right * share, left);
        rows = join->rows = fmin(rows, join->scanned);
    }

    bool multiplies = join->kind == PLAN_OP_HASH_JOIN && rows > fmax(left, right);
    if (multiplies && is_large && range_join_find(p, join, &range) && range.terms[0] &&
        range.terms[1]) {
        double share = fmin(STAT_DEFAULT_BETWEEN / terms_selectivity(p, range.terms, 2), 1);
        join->rows = fmax(rows * share, fmax(left, right));
    }
    node_price(p, join);
    join->rows = rows;
}
