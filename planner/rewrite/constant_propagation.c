/* constant_propagation.c: propagates constants across join equalities. */
#include "planner/rewrite/constant_propagation.h"

#include "base/config/optimization.h"
#include "types/expr/imply.h"

enum { FACTS_MAX = 16 };

struct fact {
    const struct expr *term;
    uint32_t side; /* Which argument of `term` is the column. */
};

struct facts {
    struct planner *p;
    uint32_t n;
    struct fact items[FACTS_MAX];
};

static bool is_equality(const struct expr *e)
{
    return e->op == EXPR_FUNC && e->oper && e->n_args == 2 && oper_strategy(e->oper) == STRATEGY_EQ;
}

static bool is_value(const struct expr *e)
{
    return !(expr_traits(e) & ~(uint32_t)(EXPR_HAS_PARAM | EXPR_HAS_OUTER | EXPR_HAS_STABLE));
}

static void note_fact(struct facts *f, const struct expr *term)
{
    for (uint32_t side = 0; is_equality(term) && side < 2 && f->n < FACTS_MAX; side++) {
        const struct expr *column = expr_bare(term->args[side]);
        if (column->op == EXPR_COLUMN && is_value(term->args[1 - side]) &&
            !(expr_traits(term) & EXPR_FALLIBLE))
            f->items[f->n++] = (struct fact){term, side};
    }
}

static bool gains(const struct planner *p, const struct expr *e)
{
    const struct rel *rel =
        e->op == EXPR_COLUMN && e->rel < p->b->n_rels ? p->b->rels[e->rel] : NULL;
    return rel && (rel->kind == REL_SUBQUERY || rel->partitioned);
}

/* Returns the condition that follows from the equality `term` and one of the known `column = value`
 * facts, or NULL if none follows. */
static struct expr *derive(const struct facts *f, const struct expr *term)
{
    if (!is_equality(term) || term->args[0]->type != term->args[1]->type)
        return NULL;
    for (uint32_t i = 0; i < 2 * f->n; i++) {
        const struct fact *fact = &f->items[i / 2];
        struct expr *known = term->args[i % 2], *other = term->args[1 - i % 2];
        if (!expr_equal(known, fact->term->args[fact->side]) || !gains(f->p, expr_bare(other)) ||
            term->collation != fact->term->collation)
            continue;
        struct expr *derived = expr_clone(f->p->arena, fact->term);
        derived->args[fact->side] = other;
        return derived;
    }
    return NULL;
}

static void add_derived(const struct facts *f, struct expr **condition)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    split_terms(f->p->arena, *condition, &terms, &n, &cap);
    uint32_t n_written = n;
    for (uint32_t i = 0; i < n_written; i++) {
        struct expr *derived = derive(f, terms[i]);
        for (uint32_t k = 0; derived && k < n; k++)
            derived = expr_equal(derived, terms[k]) ? NULL : derived;
        split_terms(f->p->arena, derived, &terms, &n, &cap);
    }
    if (n > n_written)
        *condition = expr_and(f->p->arena, terms, n);
}

/* Adds derived conditions to the ON clauses within `j`. This is safe because WHERE later drops any
 * row for which a fact is not true, regardless of what it was joined with. */
static void propagate_into_joins(const struct facts *f, struct join_node *j)
{
    if (!j || j->is_leaf || j->type == PLAN_JOIN_FULL)
        return;
    if (!j->null_aware)
        add_derived(f, &j->on);
    propagate_into_joins(f, j->left);
    if (j->type == PLAN_JOIN_INNER)
        propagate_into_joins(f, j->right);
}

void propagate_constants(struct planner *p, struct query *q)
{
    struct facts f = {.p = p};
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    if (!OPTIMIZATION(constant_propagation) || !q->from || q->from->is_leaf || q->merge)
        return;
    split_terms(p->arena, q->where, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++)
        note_fact(&f, terms[i]);
    if (!f.n)
        return;
    add_derived(&f, &q->where);
    propagate_into_joins(&f, q->from);
}
