/* access_tests.c: turns the conditions of a scan into tests that the storage layer evaluates. */
#include "base/config/optimization.h"
#include "planner/opt/access/access_int.h"

/* Returns the value that storage compares the column with, or NULL if it cannot. A numeric of up to
 * 18 digits is stored as an integer. */
static struct expr *tested_value(struct planner *p, const struct bound *b)
{
    const struct rel_column *c = b->column;
    struct datum d;
    struct err ignored;
    if (type_is_tested(c->type, c->typmod, b->op != STRATEGY_EQ))
        return b->value;
    if (c->type != TYPE_NUMERIC || b->value->op != EXPR_CONST || b->value->value.null ||
        type_storage(c->type, c->typmod).kind != PHYS_INT64 ||
        type_store(c->type, c->typmod, &b->value->value, p->arena, &d, &ignored))
        return NULL;
    d = datum_i64(d.u.i64);
    return expr_const(p->arena, TYPE_INT8, -1, &d);
}

/* A loose bound on such a column usually comes from a comparison with now(). It is worth a test of
 * its own, which can skip blocks. */
static bool is_time(uint32_t type)
{
    return type == TYPE_DATE || type == TYPE_TIMESTAMP;
}

/* Returns whether the bound's value fails only if its term does. A conversion can fail alone. */
static bool is_operand(struct planner *p, const struct expr *term, const struct bound *b)
{
    uint32_t type = b->column ? b->column->type : b->subject->type;
    for (uint32_t i = 0; !b->loose && term->op == EXPR_FUNC && i < term->n_args; i++) {
        const struct expr *widened = fit_value(p, term->args[i], type);
        if (widened && expr_equal(widened, b->value))
            return true;
    }
    return false;
}

bool bound_reads_session(struct planner *p, const struct search *s, const struct bound *b)
{
    uint32_t traits = b->value ? expr_traits(b->value) : 0;
    bool is_stable =
        traits & EXPR_HAS_STABLE && (traits & EXPR_HAS_HOST || !(traits & EXPR_HAS_PARAM));
    if (!is_stable || traits & (EXPR_HAS_SUBQUERY | EXPR_HAS_OUTER | EXPR_HAS_COLUMN))
        return false;

    if (b->each) /* A numeric element may also fail to fit the key. */
        return !b->loose && b->subject->type != TYPE_NUMERIC;
    return is_operand(p, s->terms[b->term], b);
}

/* Sets the mode and the guard for a bound that can fail. Returns false if it cannot be a test. A
 * scan of spans is often short or is batched (emit/subquery_batch.h), and would gain nothing. */
static bool defer_test(struct planner *p, const struct pnode *scan, const struct search *s,
                       const struct bound *b, const bool *consumed, struct ptest *test)
{
    uint32_t traits = expr_traits(b->value), count = 0;
    struct expr **earlier = arena_array(p->arena, struct expr *, b->term + 1);
    if (scan->scanned < (double)OPTIMIZATION(deferred_test_rows) || (scan->n_spans && p->limit) ||
        (traits & (EXPR_HAS_VOLATILE | EXPR_WAITS)) ||
        (p->statement_traits & (EXPR_SETS_SETTING | EXPR_SEES_WRITES)))
        return false;
    for (uint32_t t = 0; t < s->n_terms; t++) {
        bool is_earlier = t < b->term && !consumed[t];
        if (expr_traits(s->terms[t]) & ((scan->n_spans ? EXPR_HAS_OUTER : 0U) |
                                        (is_earlier ? EXPR_HAS_SUBQUERY | EXPR_WAITS : 0U)))
            return false;
        if (is_earlier)
            earlier[count++] = s->terms[t];
    }
    if (!is_operand(p, s->terms[b->term], b)) {
        test->mode = PLAN_TEST_OPTIONAL;
        return !(traits & EXPR_HAS_SUBQUERY);
    }
    test->mode = traits & EXPR_HAS_SUBQUERY ? PLAN_TEST_LAZY : PLAN_TEST_FALLIBLE;
    test->guard = count ? expr_and(p->arena, earlier, count) : NULL;
    return true;
}

static bool read_test(struct planner *p, const struct pnode *scan, const struct bound *b,
                      struct ptest *out)
{
    static const uint8_t ops[] = {[STRATEGY_LT] = PLAN_TEST_LT,
                                  [STRATEGY_LE] = PLAN_TEST_LE,
                                  [STRATEGY_EQ] = PLAN_TEST_EQ,
                                  [STRATEGY_GE] = PLAN_TEST_GE,
                                  [STRATEGY_GT] = PLAN_TEST_GT};
    if (!b->column || !b->value || b->each || (b->loose && !is_time(b->column->type)) ||
        b->collation)
        return false;
    if (b->column->attnum < 0) /* The scan computes system columns and the row's key. */
        return false;
    *out = (struct ptest){.op = ops[b->op], .value = tested_value(p, b), .written = b->value};
    return out->value && phys_column(scan->rel->object->relation, scan->index, b->column->attnum,
                                     &out->column_id);
}

void push_tests(struct planner *p, struct pnode *scan, const struct search *s, bool has_all_columns,
                bool *consumed)
{
    const struct bound *b = s->bounds, *end = b + s->n_bounds;
    scan->tests = arena_array(p->arena, struct ptest, s->n_terms + 1);
    for (uint32_t t = 0; OPTIMIZATION(storage_filters) && t < s->n_terms; t++) {
        struct ptest test;
        while (b < end && b->term < t)
            b++;
        if (!consumed[t] && b < end && b->term == t && read_test(p, scan, b, &test) &&
            (!b->may_fail || (has_all_columns && defer_test(p, scan, s, b, consumed, &test)))) {
            scan->tests[scan->n_tests++] = test;
            consumed[t] = !b->loose && test.mode != PLAN_TEST_OPTIONAL;
        }
        /* A test may not overtake a term that can fail for rows that the test would drop. */
        if (!consumed[t] && (expr_traits(s->terms[t]) & (EXPR_FALLIBLE | EXPR_HAS_VOLATILE)))
            break;
    }
}
