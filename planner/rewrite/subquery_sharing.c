/* subquery_sharing.c: pairs the subqueries of a condition with their copies in the recheck. */
#include "planner/rewrite/subquery_sharing.h"

#include <string.h>

#include "parser/ast_print.h"

struct sharing {
    struct planner *p;
    struct query *q;
    const struct expr *term; /* The current term of the condition. */
    struct expr **copies;    /* The recheck's subqueries. An entry is NULL once it is paired. */
    uint32_t copy_count;
    uint32_t copy_capacity;
};

static bool add_copy(const struct expr *e, void *arg, bool *stop)
{
    struct sharing *s = arg;
    if (e->op != EXPR_SUBQUERY)
        return true;
    s->copies =
        bind_grow(s->p->b, s->copies, s->copy_count, &s->copy_capacity, sizeof(struct expr *));
    s->copies[s->copy_count++] = (struct expr *)e;
    return true;
}

/* The text of a view or a policy is parsed again for each copy. */
static bool is_same_text(struct arena *arena, const struct ast_node *a, const struct ast_node *b)
{
    return a && b && a->start == b->start && a->end == b->end &&
           (a == b || strcmp(ast_print(arena, a), ast_print(arena, b)) == 0);
}

/* Returns the copy of a subquery, or NULL. Equal texts have the same order in both conditions. */
static struct expr *take_copy(struct sharing *s, const struct expr *e)
{
    const struct sub_link *link = e->extra;
    for (uint32_t i = 0; i < s->copy_count; i++) {
        struct expr *copy = s->copies[i];
        if (copy && copy->type == e->type && copy->n_args == e->n_args &&
            is_same_text(s->p->arena, link->source, ((struct sub_link *)copy->extra)->source)) {
            s->copies[i] = NULL;
            return copy;
        }
    }
    return NULL;
}

static bool is_volatile(const struct sharing *s, const struct query *q)
{
    return query_traits(s->p->b, q) & EXPR_HAS_VOLATILE;
}

static void read_from(struct rel *rel, struct cte *cte)
{
    rel->kind = REL_CTE;
    rel->cte = cte;
    rel->query = NULL;
}

/* Adds `cte` to the WITH queries of the condition's query, as the source of both relations. */
static void lift_cte(struct sharing *s, struct cte *cte, struct rel *rel, struct rel *copy)
{
    struct cte **all = arena_array(s->p->arena, struct cte *, s->q->n_ctes + 1);
    for (uint32_t i = 0; i < s->q->n_ctes; i++)
        all[i] = s->q->ctes[i];
    all[s->q->n_ctes++] = cte;
    s->q->ctes = all;
    cte->n_refs = rel == copy ? 1 : 2;
    read_from(rel, cte);
    read_from(copy, cte);
}

static void lift_rows(struct sharing *s, struct query *sub, struct query *copy);

static void lift_from_join(struct sharing *s, const struct join_node *j,
                           const struct join_node *copy)
{
    if (!j)
        return;
    if (!j->is_leaf) {
        lift_from_join(s, j->left, copy->left);
        lift_from_join(s, j->right, copy->right);
        return;
    }
    struct binder *b = s->p->b;
    struct rel *rel = b->rels[j->rel];
    if (rel->kind != REL_SUBQUERY || !rel->query || !is_volatile(s, rel->query))
        return;
    if (rel->query->n_params) {
        lift_rows(s, rel->query, b->rels[copy->rel]->query);
    } else if (!rel->query->may_lock && rel->n_columns == rel->n_visible) {
        struct cte cte = {.name = "",
                          .slot = b->n_ctes++,
                          .query = rel->query,
                          .materialize = true,
                          .n_columns = rel->n_columns,
                          .columns = rel->columns};
        lift_cte(s, arena_memdup(b->arena, &cte, sizeof cte), rel, b->rels[copy->rel]);
    }
}

/* Moves the volatile, uncorrelated relations of a subquery into the condition's query. `copy` has
 * the same shape as `sub`, and is `sub` itself if there is no recheck. */
static void lift_rows(struct sharing *s, struct query *sub, struct query *copy)
{
    struct rel **rels = s->p->b->rels;
    /* The binder has put the rows of an uncorrelated IN into a WITH query without a name. */
    if (sub->n_ctes == 1 && !*sub->ctes[0]->name) {
        lift_cte(s, sub->ctes[0], rels[sub->from->rel], rels[copy->from->rel]);
        sub->n_ctes = 0;
        copy->n_ctes = 0;
        sub->reads_varying = copy->reads_varying = cte_varies(sub->ctes[0]);
    } else if (!sub->n_ctes && copy != sub) {
        lift_from_join(s, sub->from, copy->from);
    }
}

/* A query that is locked from outside has no recheck, and relies on its condition staying whole. */
static bool may_become_join(const struct sharing *s, const struct expr *e)
{
    const struct sub_link *link = e->extra;
    if (s->q->merge || (s->q->may_lock && !s->q->recheck) || link->query->rewritten ||
        is_row_independent(e))
        return false;
    if (link->kind == PLAN_SUB_EXISTS)
        return e == (s->term->op == EXPR_NOT ? s->term->args[0] : s->term);
    return e == s->term && link->kind == PLAN_SUB_ANY && link->is_in;
}

static bool share_subquery(const struct expr *e, void *arg, bool *stop)
{
    struct sharing *s = arg;
    if (e->op != EXPR_SUBQUERY)
        return true;
    struct sub_link *link = e->extra;
    struct expr *copy = take_copy(s, e);
    if ((e->sub & EXPR_SUB_VOLATILE) && (copy || !s->q->recheck) && may_become_join(s, e))
        lift_rows(s, link->query, copy ? ((struct sub_link *)copy->extra)->query : link->query);
    if (copy && (!e->n_args || copy->extra == link || is_volatile(s, link->query))) {
        copy->extra = link;
        link->is_shared = true;
    }
    return true;
}

void share_subqueries(struct planner *p, struct query *q)
{
    struct expr *condition = q->merge ? q->from->on : q->where;
    if (!condition || !(expr_traits(condition) & EXPR_HAS_SUBQUERY))
        return;
    struct sharing s = {.p = p, .q = q};
    if (q->recheck)
        expr_walk(q->recheck, add_copy, &s);
    bool is_conjunction = condition->op == EXPR_AND;
    for (uint32_t i = 0; i < (is_conjunction ? condition->n_args : 1); i++) {
        s.term = is_conjunction ? condition->args[i] : condition;
        expr_walk(s.term, share_subquery, &s);
    }
}
