/* shared_cte.c: pushes conditions into a WITH query with several readers, or copies it to them. */
#include "planner/opt/shared_cte.h"

#include "base/config/optimization.h"
#include "planner/opt/join_int.h"
#include "planner/opt/node/speculation.h"
#include "planner/rewrite/used.h"

enum { READERS_MAX = 16, COPIES_MAX = 3, TERMS_MAX = 256 };

/* A condition with one of these traits stays at its reader. */
enum { TRAITS_KEPT = EXPR_FALLIBLE | EXPR_HAS_VOLATILE | EXPR_HAS_OUTER | EXPR_WAITS };

struct reader {
    struct rel *rel;
    struct expr **terms; /* Conditions that every row it contributes to its query must pass. */
    uint32_t n_terms, cap_terms;
};

struct shared {
    struct planner *p;
    struct cte *cte;
    struct reader readers[READERS_MAX];
    uint32_t n_readers;
};

/* Returns whether all readers of the spool `slot` were found. */
static bool find_readers(struct shared *s, uint32_t slot)
{
    for (uint32_t r = 0; r < s->p->b->n_rels; r++) {
        struct rel *rel = s->p->b->rels[r];
        if (rel->kind != REL_CTE || rel->cte->slot != slot)
            continue;
        if (s->n_readers == READERS_MAX || !s->p->known[r].is_in_from ||
            rel->n_columns != rel->cte->n_columns)
            return false;
        s->cte = rel->cte;
        s->readers[s->n_readers++].rel = rel;
    }
    return s->cte && s->cte->n_refs == s->n_readers;
}

struct renumbering {
    struct arena *arena;
    uint32_t from, to;
};

static struct expr *renumber(struct expr *e, void *arg, struct err *err)
{
    const struct renumbering *r = arg;
    if (e->op != EXPR_COLUMN || e->rel != r->from)
        return e;
    e = expr_clone(r->arena, e);
    e->rel = r->to;
    return e;
}

/* ---- conditions ---- */

/* Collects the join conditions in `j` that filter the reader. Returns whether conditions above `j`
 * filter it too, which they do not if an outer join can replace its rows by nulls. */
static bool collect_terms(struct planner *p, struct reader *r, const struct join_node *j)
{
    if (!j || j->is_leaf)
        return j && j->rel == r->rel->number;
    bool is_left = collect_terms(p, r, j->left), is_right = collect_terms(p, r, j->right);
    bool is_inner = j->type == PLAN_JOIN_INNER;
    if (j->type == PLAN_JOIN_FULL)
        return false;
    if ((is_left && is_inner) || (is_right && !j->null_aware))
        split_terms(p->arena, j->on, &r->terms, &r->n_terms, &r->cap_terms);
    return is_left || (is_right && is_inner);
}

/* Returns whether `term` has one result for all equal values of `column`. Otherwise it would split
 * the query's groups, as scale(n) = 1 does with 1.0 and 1.00. */
static bool respects_equality(const struct expr *term, const struct expr *column)
{
    return has_exact_equality(column) ||
           (term->op == EXPR_FUNC && term->oper && oper_strategy(term->oper) != STRATEGY_NONE &&
            term->n_args == 2 && term->args[0] == column && term->args[1]->op == EXPR_CONST);
}

/* Returns what the reader demands of one column alone, or NULL. */
static struct expr *find_restriction(struct planner *p, const struct reader *r, uint32_t column)
{
    struct expr **own = NULL;
    uint32_t n = 0, cap = 0;
    for (uint32_t i = 0; i < r->n_terms && i < TERMS_MAX; i++) {
        const struct expr *read = find_only_column(r->terms[i]);
        if (read && read->rel == r->rel->number && read->index == column &&
            !(expr_traits(r->terms[i]) & TRAITS_KEPT) && respects_equality(r->terms[i], read))
            split_terms(p->arena, r->terms[i], &own, &n, &cap);
    }
    return n ? expr_and(p->arena, own, n) : NULL;
}

/* Returns whether a target is a constant or a column at every level. A condition on it then makes
 * the query compute nothing for additional rows. */
static bool is_passed_through(const struct planner *p, const struct query *q, uint32_t target)
{
    for (uint32_t i = 0; i < q->n_arms; i++)
        if (!is_passed_through(p, q->arms[i], target))
            return false;
    if (q->set || target >= q->n_targets)
        return q->set != SET_NONE;
    const struct expr *e = q->targets[target].expr;
    const struct rel *rel = e->op == EXPR_COLUMN ? bind_rel(p->b, e->rel) : NULL;
    if (!rel)
        return e->op == EXPR_CONST;
    return rel->kind != REL_SUBQUERY || is_passed_through(p, rel->query, e->index);
}

static int restrict_column(const struct shared *s, uint32_t column, struct err *err)
{
    struct planner *p = s->p;
    struct rel body = {.number = s->readers[0].rel->number, .query = s->cte->query};
    struct expr *arms[READERS_MAX];
    uint32_t n_arms = 0, n_terms = 0, cap = 0;
    for (const struct reader *r = s->readers; r < s->readers + s->n_readers; r++) {
        struct renumbering first = {p->arena, r->rel->number, body.number};
        struct expr *arm = find_restriction(p, r, column);
        if (!arm)
            return 0;
        if (expr_rewrite(p->arena, arm, renumber, &first, &arm, err))
            return err->code;
        uint32_t at = 0;
        while (at < n_arms && !expr_equal(arms[at], arm))
            at++;
        if (at == n_arms)
            arms[n_arms++] = arm;
    }
    struct expr **terms = NULL;
    split_terms(p->arena, expr_or(p->arena, arms, n_arms), &terms, &n_terms, &cap);
    return push_terms(p, &body, &terms, &n_terms, err);
}

static int restrict_body(struct shared *s, struct err *err)
{
    struct planner *p = s->p;
    int rc = 0;
    for (struct reader *r = s->readers; r < s->readers + s->n_readers; r++) {
        const struct query *q = p->known[r->rel->number].query;
        if (q->command == PLAN_SELECT && collect_terms(p, r, q->from))
            split_terms(p->arena, q->where, &r->terms, &r->n_terms, &r->cap_terms);
    }
    for (uint32_t c = 0; !rc && c < s->cte->n_columns; c++) {
        bool is_used = false;
        for (uint32_t i = 0; i < s->n_readers; i++)
            is_used |= p->used[s->readers[i].rel->number][c / 64] >> (c % 64) & 1;
        if (!is_used)
            drop_unused_target(p, s->cte->query, c);
        else if (is_passed_through(p, s->cte->query, c))
            rc = restrict_column(s, c, err);
    }
    return rc;
}

/* ---- copies ---- */

struct plain_join {
    struct rel *tables[DP_MAX];
    uint32_t n_tables;
    struct expr **terms;
    uint32_t n_terms, cap_terms;
};

/* Returns whether `j` is an inner join of a few ordinary tables. */
static bool read_join(struct planner *p, const struct join_node *j, struct plain_join *out)
{
    if (!j)
        return true;
    if (!j->is_leaf) {
        split_terms(p->arena, j->on, &out->terms, &out->n_terms, &out->cap_terms);
        return j->type == PLAN_JOIN_INNER && read_join(p, j->left, out) &&
               read_join(p, j->right, out);
    }
    struct rel *rel = p->b->rels[j->rel];
    if (out->n_tables == DP_MAX || rel->kind != REL_TABLE || rel->partitioned ||
        rel->object->relation->system)
        return false;
    out->tables[out->n_tables++] = rel;
    return true;
}

/* Returns whether the query only joins whole tables, so that its spool would be as large as they
 * are. Its readers must be in the statement's own FROM, where each runs once. */
static bool should_copy(const struct shared *s, const struct query *top, struct plain_join *join)
{
    struct planner *p = s->p;
    const struct query *q = s->cte->query;
    if (top->command != PLAN_SELECT || top->shares || top->locks || s->n_readers > COPIES_MAX ||
        (p->statement_traits & EXPR_HAS_VOLATILE) || !q->from || q->set || q->has_agg ||
        q->n_windows || q->distinct || q->n_sort || q->limit || q->offset || q->n_ctes ||
        (query_traits(p->b, q) & TRAITS_KEPT) || !read_join(p, q->from, join) ||
        p->b->n_rels + s->n_readers * join->n_tables > SEARCH_MAX)
        return false;
    for (uint32_t i = 0; i < s->n_readers; i++)
        if (p->known[s->readers[i].rel->number].query != top)
            return false;
    bool is_filtered = false;
    split_terms(p->arena, q->where, &join->terms, &join->n_terms, &join->cap_terms);
    for (uint32_t i = 0; i < join->n_terms; i++)
        is_filtered |= __builtin_popcountll(relset_of(join->terms[i]).w[0]) < 2;
    return OPTIMIZATION_CHOOSES(cte_inlining, !is_filtered);
}

/* Makes `reader` a subquery. It is a barrier, so that a condition of the reader that can fail still
 * sees only joined rows. */
static int copy_body(struct planner *p, const struct plain_join *join, struct rel *reader,
                     struct err *err)
{
    struct query *q = arena_memdup(p->arena, reader->cte->query, sizeof *q);
    int rc = 0;
    q->targets = arena_memdup(p->arena, q->targets, q->n_targets * sizeof *q->targets);
    q->where = join->n_terms ? expr_and(p->arena, join->terms, join->n_terms) : NULL;
    q->from = NULL;
    q->is_barrier = true;
    for (uint32_t t = 0; !rc && t < join->n_tables; t++) {
        struct rel *table = bind_new_rel(p->b, REL_TABLE, NULL);
        struct renumbering r = {p->arena, join->tables[t]->number, table->number};
        *table = *join->tables[t];
        table->number = r.to;
        struct join_node j = {
            .type = PLAN_JOIN_INNER, .left = q->from, .right = bind_leaf(p->b, table)};
        q->from = j.left ? arena_memdup(p->arena, &j, sizeof j) : j.right;
        rc = q->where ? expr_rewrite(p->arena, q->where, renumber, &r, &q->where, err) : 0;
        for (uint32_t i = 0; !rc && i < q->n_targets; i++)
            rc = expr_rewrite(p->arena, q->targets[i].expr, renumber, &r, &q->targets[i].expr, err);
    }
    reader->kind = REL_SUBQUERY;
    reader->query = q;
    reader->cte->n_refs--;
    return rc;
}

int reduce_shared_cte(struct planner *p, const struct query *top, struct err *err)
{
    uint32_t slot = 63 - (uint32_t)__builtin_clzll(p->shared_ctes);
    struct shared s = {.p = p};
    struct plain_join join = {0};
    int rc = 0;
    p->shared_ctes &= ~(UINT64_C(1) << slot);
    if (!find_readers(&s, slot) || cte_varies(s.cte))
        return 0;
    if (should_copy(&s, top, &join)) {
        for (uint32_t i = 0; !rc && i < s.n_readers; i++)
            rc = copy_body(p, &join, s.readers[i].rel, err);
        return rc;
    }
    /* A query that can fail is computed whole, as in PostgreSQL, unless it aggregates. */
    uint32_t traits = query_traits(p->b, s.cte->query) & (EXPR_FALLIBLE | EXPR_HAS_AGG);
    return OPTIMIZATION(cte_pushdown) && traits != EXPR_FALLIBLE ? restrict_body(&s, err) : 0;
}
