/* push.c: conditions on a subquery's columns move into it, where PostgreSQL moves them: a view over
 * groups is then read by its key, and no row is computed that the condition drops.
 *
 * A condition goes in when it has the same answer there: it reads only columns that are the same
 * for all rows it could tell apart (a group's keys, a window's partition, what DISTINCT ON goes
 * by), and nothing counts the rows behind it (LIMIT). PostgreSQL moves nothing into EXCEPT, so a
 * condition goes in there only if that cannot show.
 */

#include "base/config/optimization.h"
#include "planner/bind/collate.h"
#include "planner/bind/leakproof.h"
#include "planner/opt/node/opt.h"
#include "planner/opt/node/speculation.h"
#include "types/func/func_oid.h"
#include "types/func/func_trait.h"

static bool column_goes_in(const struct query *q, uint32_t at)
{
    const struct expr *e = q->targets[at].expr;
    if (expr_traits(e) & (EXPR_HAS_VOLATILE | EXPR_HAS_SRF | EXPR_HAS_SUBQUERY | EXPR_HAS_WINDOW))
        return false;
    /* Without a column in it the condition would not see the nulls of a grouping set. */
    if (q->n_sets && !(expr_traits(e) & (EXPR_HAS_COLUMN | EXPR_HAS_AGG)))
        return false;
    bool listed = !q->n_distinct_on;
    for (uint32_t i = 0; i < q->n_distinct_on; i++)
        listed |= q->distinct_on[i] == at;
    for (uint32_t w = 0; w < q->n_windows; w++)
        listed &= expr_is_listed(q->windows[w].partition, q->windows[w].n_partition, e);
    return listed;
}

struct columns {
    const struct query *q;
    uint32_t rel;
    bool go_in;
    bool is_hidden; /* behind a barrier */
};

static bool check_column(const struct expr *e, void *arg, bool *stop)
{
    struct columns *c = arg;
    if (e->op == EXPR_COLUMN && e->rel == c->rel)
        c->go_in &= e->index < c->q->n_targets && column_goes_in(c->q, e->index) &&
                    (!c->is_hidden || term_is_leakproof(c->q->targets[e->index].expr));
    return c->go_in;
}

static bool is_image_comparison(const struct expr *e)
{
    return e->op == EXPR_FUNC && func_has_trait(e->func, TRAIT_COMPARES_IMAGES);
}

/* Operators such as *= tell values apart that the query treats as one, like 1.0 and 1.00. */
static bool splits_groups(const struct query *q, const struct expr *term)
{
    bool compares_rows = q->distinct || q->n_distinct_on || q->n_windows || q->n_group ||
                         (q->set && q->set != SET_UNION_ALL);
    return compares_rows && expr_contains(term, is_image_comparison);
}

static bool lacks_exact_equality(const struct expr *e)
{
    return e->op == EXPR_COLUMN && !has_exact_equality(e);
}

/* As in PostgreSQL, a condition that is pushed down keeps rows away from expressions that would
 * fail on them. Such a pushdown is not optional, and none is allowed into EXCEPT. */
static bool is_pushdown_visible(const struct planner *p, const struct query *q)
{
    return query_traits(p->b, q) & (EXPR_FALLIBLE | EXPR_HAS_VOLATILE);
}

static bool is_except(const struct query *q)
{
    return q->set == SET_EXCEPT || q->set == SET_EXCEPT_ALL;
}

/* The condition then sees rows that EXCEPT removes, and the first arm computes fewer rows. */
static bool may_enter_except(const struct planner *p, const struct query *q,
                             const struct expr *term)
{
    enum { VISIBLE_TRAITS = EXPR_FALLIBLE | EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY };
    return OPTIMIZATION(except_pushdown) && !(expr_traits(term) & VISIBLE_TRAITS) &&
           !is_pushdown_visible(p, q->arms[0]) && !expr_contains(term, lacks_exact_equality);
}

/* The later arms of an EXCEPT only remove rows, so they can do without the condition. */
static bool arm_gets_terms(const struct planner *p, const struct query *q, uint32_t arm)
{
    return !arm || !is_except(q) || !is_pushdown_visible(p, q->arms[arm]);
}

static bool term_goes_in(const struct planner *p, const struct query *q, uint32_t rel,
                         const struct expr *term, bool is_hidden)
{
    is_hidden |= q->is_barrier;
    if (is_hidden && !term_is_leakproof(term))
        return false;
    if (q->command != PLAN_SELECT || q->limit || q->offset || splits_groups(q, term))
        return false;
    if (is_except(q) && !may_enter_except(p, q, term))
        return false;
    for (uint32_t i = 0; i < q->n_arms; i++)
        if (arm_gets_terms(p, q, i) && !term_goes_in(p, q->arms[i], rel, term, is_hidden))
            return false;
    struct columns columns = {q, rel, true, is_hidden};
    if (!q->set)
        expr_walk(term, check_column, &columns);
    return columns.go_in;
}

static struct expr *take_target(struct expr *e, void *arg, struct err *err)
{
    const struct columns *c = arg;
    return e->op == EXPR_COLUMN && e->rel == c->rel ? c->q->targets[e->index].expr : e;
}

static int push_term(struct planner *p, struct query *q, uint32_t rel, struct expr *term,
                     struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < q->n_arms; i++)
        if (arm_gets_terms(p, q, i))
            rc = push_term(p, q->arms[i], rel, term, err);
    if (rc || q->set)
        return rc;
    struct columns columns = {q, rel, true};
    struct expr *inside;
    rc = expr_rewrite(p->arena, term, take_target, &columns, &inside, err);
    if (!rc && !(expr_traits(inside) & (EXPR_HAS_COLUMN | EXPR_HAS_AGG)))
        rc = expr_fold(p->arena, inside, p->opt->env, false, &inside, err);
    if (rc || (inside->op == EXPR_CONST && !inside->value.null && inside->value.u.b))
        return rc;
    /* An AND that is a key of grouping sets has no parts after the grouping. */
    if (q->n_sets && inside->op == EXPR_AND) {
        struct expr *whole = expr_new(p->arena, EXPR_BOOL_TEST, TYPE_BOOL, -1, 1);
        whole->sub = EXPR_IS_TRUE;
        whole->args[0] = inside;
        inside = whole;
    }
    struct expr **place = q->has_agg ? &q->having : &q->where;
    struct expr *both[2] = {*place, inside};
    *place = *place ? expr_and(p->arena, both, 2) : inside;
    if (q->recheck)
        q->recheck = expr_and(p->arena, (struct expr *[]){q->recheck, inside}, 2);
    return 0;
}

struct spelling_search {
    const struct catalog_view *view;
    bool is_found;
};

static bool is_text_of_key(const struct expr *e)
{
    return e->op == EXPR_FUNC && e->func == FN_CAIRN_COLLATED_TEXT;
}

static bool find_spelling(const struct expr *e, void *arg, bool *stop)
{
    struct spelling_search *search = arg;
    if (e->op == EXPR_FUNC && e->func == FN_CAIRN_COLLATED && is_text_of_key(e->args[0]) &&
        e->args[0]->collation == e->index)
        return false;
    search->is_found |=
        is_text_of_key(e) && collation_is_nondeterministic(search->view, e->collation);
    return !search->is_found;
}

/* Returns whether the condition can tell apart strings that a nondeterministic collation has put
 * into one group. Below the grouping, it would remove a part of the group. */
static bool reads_spelling(const struct planner *p, const struct expr *term)
{
    struct spelling_search search = {p->b->view};
    if (p->b->collates)
        expr_walk(term, find_spelling, &search);
    return search.is_found;
}

int push_terms(struct planner *p, const struct rel *rel, struct expr ***terms, uint32_t *n,
               struct err *err)
{
    struct expr **kept = arena_array(p->arena, struct expr *, *n + 1);
    uint32_t n_kept = 0;
    bool is_enabled = OPTIMIZATION(condition_pushdown) || is_pushdown_visible(p, rel->query);
    for (uint32_t i = 0; i < *n; i++) {
        struct expr *term = (*terms)[i];
        struct relset s = relset_of(term);
        bool moves = is_enabled && !relset_empty(&s) && !(expr_traits(term) & EXPR_HAS_VOLATILE) &&
                     may_copy_expr(term) && !reads_spelling(p, term) &&
                     term_goes_in(p, rel->query, rel->number, term, false);
        int rc = moves ? push_term(p, rel->query, rel->number, term, err) : 0;
        if (rc)
            return rc;
        if (!moves)
            kept[n_kept++] = term;
    }
    *terms = kept;
    *n = n_kept;
    return 0;
}

void lower_having(struct planner *p, struct query *q)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, kept = 0;
    if (!q->having || !q->n_group || q->n_sets)
        return;
    split_terms(p->arena, q->having, &terms, &n, &cap);
    struct expr **moved = arena_array(p->arena, struct expr *, n + 1);
    uint32_t n_moved = 0;
    if (q->where)
        moved[n_moved++] = q->where;
    for (uint32_t i = 0; i < n; i++) {
        bool stays = (expr_traits(terms[i]) & (EXPR_HAS_AGG | EXPR_HAS_SRF)) ||
                     !may_copy_expr(terms[i]) || reads_spelling(p, terms[i]);
        if (stays)
            terms[kept++] = terms[i];
        else
            moved[n_moved++] = terms[i];
    }
    q->having = kept ? expr_and(p->arena, terms, kept) : NULL;
    q->where = n_moved ? expr_and(p->arena, moved, n_moved) : NULL;
}
