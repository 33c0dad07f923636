/* constant_propagation.c: propagates constants across join equalities. */
#include "planner/rewrite/constant_propagation.h"

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "planner/catalog/deparse/partition_index.h"
#include "types/expr/imply.h"
#include "types/type/user_type.h"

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
    return rel && (rel->kind == REL_SUBQUERY || rel->kind == REL_CTE || rel->partitioned);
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

/* ---- partitions in several tablespaces ---- */

/* A row that violates one of these conditions cannot contribute to the result. They are all strict,
 * so a row that an outer join fills with nulls in its place cannot contribute either. */
struct premise {
    const struct premise *next;
    struct expr *term;
    uint32_t side; /* Which argument of `term` is the column. */
};

struct premises {
    struct planner *p;
    bool has_distant_table;
    const struct premise *facts; /* They compare a column with values. */
    const struct premise *links; /* They equate two columns, and appear once for each side. */
};

static void add_premise(struct planner *p, const struct premise **list, struct expr *term,
                        uint32_t side)
{
    struct premise premise = {*list, term, side};
    *list = arena_memdup(p->arena, &premise, sizeof premise);
}

/* A value that can fail is copied only where that may save a visit to another region. */
static bool compares_with_values(const struct premises *s, const struct expr *term, uint32_t side)
{
    for (uint32_t i = 0; i < term->n_args; i++) {
        const struct expr *e = term->args[i];
        bool is_stable =
            is_row_independent(e) && may_copy_expr(e) && !(expr_traits(e) & EXPR_HAS_VOLATILE);
        if (i != side && !(s->has_distant_table ? is_stable : is_value(e)))
            return false;
    }
    return true;
}

static void note_premises(struct premises *s, struct expr *e)
{
    if (!e)
        return;
    for (uint32_t i = 0; e->op == EXPR_AND && i < e->n_args; i++)
        note_premises(s, e->args[i]);

    bool is_any = e->op == EXPR_ANY_ARRAY && oper_strategy(e->oper) == STRATEGY_EQ;
    bool is_list = (e->op == EXPR_IN || is_any) && !e->sub;
    uint32_t side_count = is_equality(e) ? 2 : is_list;
    for (uint32_t side = 0; side < side_count; side++, compute_tick(1)) {
        const struct expr *column = e->args[side], *other = e->args[!side];
        /* Records have two kinds of equality, = and *=. */
        if (expr_bare(column)->op != EXPR_COLUMN || type_is_record(column->type))
            continue;
        if (!is_list && expr_bare(other)->op == EXPR_COLUMN && other->type == column->type)
            add_premise(s->p, &s->links, e, side);
        else if (compares_with_values(s, e, side))
            add_premise(s->p, &s->facts, e, side);
    }
}

static bool needs_partner(const struct join_node *j)
{
    return j->type == PLAN_JOIN_INNER || j->type == PLAN_JOIN_SEMI;
}

/* Notes the conditions that hold for every row of `j`. */
static void note_join_premises(struct premises *s, const struct join_node *j)
{
    for (; j && !j->is_leaf && j->type != PLAN_JOIN_FULL; j = j->left) {
        if (needs_partner(j)) {
            note_premises(s, j->on);
            note_join_premises(s, j->right);
        }
    }
}

/* Returns a fact about the column of `link`, or NULL if the other column has one as precise. */
static const struct premise *follow_link(const struct premises *s, const struct premise *link)
{
    const struct premise *found = NULL;
    bool has_list = false;
    for (const struct premise *fact = s->facts; fact; fact = fact->next, compute_tick(1)) {
        const struct expr *column = fact->term->args[fact->side];
        bool is_known = expr_equal(column, link->term->args[!link->side]);
        if (is_known && is_equality(fact->term))
            return NULL;
        has_list |= is_known;
        if (expr_equal(column, link->term->args[link->side]) &&
            fact->term->collation == link->term->collation && (!found || is_equality(fact->term)))
            found = fact;
    }
    return found && has_list && !is_equality(found->term) ? NULL : found;
}

/* Adds the relations that have a row in every row of `j`. */
static void add_preserved(const struct join_node *j, struct relset *rels)
{
    for (; j && !j->is_leaf && j->type != PLAN_JOIN_FULL; j = j->left)
        if (j->type == PLAN_JOIN_INNER)
            add_preserved(j->right, rels);
    if (j && j->is_leaf)
        relset_add(rels, j->rel);
}

/* Returns `condition`, which filters the rows of `j`, with what follows for their columns. */
static struct expr *add_conclusions(struct premises s, const struct join_node *j,
                                    struct expr *condition)
{
    struct relset preserved = {0};
    add_preserved(j, &preserved);

    for (const struct premise *known = NULL; known != s.facts;) {
        known = s.facts;
        for (const struct premise *link = s.links; link; link = link->next) {
            const struct premise *fact = follow_link(&s, link);
            if (!fact)
                continue;

            struct expr *derived = expr_clone(s.p->arena, fact->term);
            derived->args[fact->side] = link->term->args[!link->side];
            add_premise(s.p, &s.facts, derived, fact->side);

            const struct expr *column = expr_bare(derived->args[fact->side]);
            if (gains(s.p, column) && relset_has(&preserved, column->rel))
                condition = expr_both(s.p->arena, condition, derived);
        }
    }
    return condition;
}

/* Returns `j` with conditions for the right sides of its left joins, semi-joins and anti-joins. */
static struct join_node *restrict_partners(struct premises s, struct join_node *j)
{
    if (!j || j->is_leaf || j->type == PLAN_JOIN_FULL || j == s.p->planned.join)
        return j;

    struct join_node copy = *j;
    copy.left = restrict_partners(s, j->left);
    if (!j->null_aware && j->type != PLAN_JOIN_SINGLE) {
        if (!needs_partner(j)) {
            note_premises(&s, j->on);
            note_join_premises(&s, j->right);
        }
        if (j->type != PLAN_JOIN_INNER)
            copy.on = add_conclusions(s, j->right, j->on);
        copy.right = restrict_partners(s, j->right);
    }

    bool is_same = copy.left == j->left && copy.right == j->right && copy.on == j->on;
    return is_same ? j : arena_memdup(s.p->arena, &copy, sizeof copy);
}

void propagate_partition_keys(struct planner *p, struct query *q)
{
    if (!q->from || q->from->is_leaf || q->merge || (p->statement_traits & EXPR_SETS_SETTING))
        return;

    struct premises s = {.p = p};
    bool has_partitions = false;
    for (uint32_t i = 0; i < p->b->n_rels && !s.has_distant_table; i++) {
        const struct rel *rel = p->b->rels[i];
        if (!rel || !rel->partitioned || !is_partitioned(rel->object))
            continue;
        has_partitions = true;
        s.has_distant_table = partition_spans_tablespaces(p->b->view, rel->object);
    }
    if (!has_partitions || !OPTIMIZATION_CHOOSES(partition_key_propagation, s.has_distant_table))
        return;

    note_premises(&s, q->where);
    note_join_premises(&s, q->from);
    q->where = add_conclusions(s, q->from, q->where);
    q->from = restrict_partners(s, q->from);
}
