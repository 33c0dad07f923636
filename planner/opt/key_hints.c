/* key_hints.c: finds the conditions above a table's policies that may bound its indexes. */
#include "planner/opt/key_hints.h"

#include "base/config/optimization.h"

/* Returns the table if `rel` is the barrier that applies its policies, and otherwise NULL. */
static struct rel *find_guarded_table(const struct planner *p, const struct rel *rel)
{
    const struct query *q = rel->query;
    const struct join_node *from = q->from;
    if (!q->is_barrier || q->limit)
        return NULL;
    while (from && !from->is_leaf)
        from = from->left;
    struct rel *table = from ? p->b->rels[from->rel] : NULL;
    return table && table->kind == REL_TABLE && table->object == rel->object ? table : NULL;
}

/* Returns a copy of `term` that reads the table's column, or NULL unless `term` compares a column
 * with values that are the same throughout the statement. */
static struct expr *make_hint(struct planner *p, const struct rel *rel, const struct expr *term)
{
    if ((term->op != EXPR_FUNC && term->op != EXPR_ANY_ARRAY && term->op != EXPR_IN) ||
        !may_copy_expr(term) || (expr_traits(term) & EXPR_HAS_OUTER))
        return NULL;
    struct expr *hint = expr_clone(p->arena, term);
    uint32_t column_count = 0;
    for (uint32_t i = 0; i < term->n_args; i++) {
        const struct expr *arg = expr_bare(term->args[i]);
        if (is_scan_key(p, arg))
            continue;
        if (arg->op != EXPR_COLUMN || arg->rel != rel->number)
            return NULL;
        if (rel->kind == REL_SUBQUERY)
            hint->args[i] = rel->query->targets[arg->index].expr;
        column_count++;
    }
    return column_count == 1 ? hint : NULL;
}

static const struct search *make_hints(struct planner *p, const struct rel *rel, struct rel *table,
                                       struct expr *const *terms, uint32_t n_terms)
{
    struct search hints = {.rel = table};
    if (!hints.rel || !OPTIMIZATION(policy_key_hints) || (p->statement_traits & EXPR_SETS_SETTING))
        return NULL;
    hints.terms = arena_array(p->arena, struct expr *, n_terms + 1);
    for (uint32_t i = 0; i < n_terms; i++) {
        struct expr *hint = make_hint(p, rel, terms[i]);
        if (hint)
            hints.terms[hints.n_terms++] = hint;
    }
    return hints.n_terms ? arena_memdup(p->arena, &hints, sizeof hints) : NULL;
}

const struct search *key_hints_find(struct planner *p, const struct rel *rel,
                                    struct expr *const *terms, uint32_t n_terms)
{
    return make_hints(p, rel, find_guarded_table(p, rel), terms, n_terms);
}

const struct search *key_hints_for_write(struct planner *p, struct rel *target,
                                         struct expr *const *terms, uint32_t n_terms)
{
    struct expr **guarded = NULL;
    uint32_t count = 0, capacity = 0;
    /* bind_behind_guard puts the conditions that are not leakproof into a CASE without ELSE. */
    for (uint32_t i = 0; p->b->has_guards && target->kind == REL_TABLE && i < n_terms; i++)
        if (terms[i]->op == EXPR_CASE && terms[i]->n_args == 2)
            split_terms(p->arena, terms[i]->args[1], &guarded, &count, &capacity);
    return count ? make_hints(p, target, target, guarded, count) : NULL;
}
