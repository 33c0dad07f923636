/* access_index.c: decides whether a query can use an index, given the index's expressions and
 * predicate.
 *
 * A partial index is usable if the query's conditions imply its predicate. A plan is made before
 * its parameter values are known. If the implication depends on them, as with `status = $1`, the
 * plan contains both access paths and chooses one at run time.
 */
#include "base/config/optimization.h"
#include "planner/catalog/index_kind.h"
#include "planner/opt/access/access_int.h"
#include "types/func/library_version.h"

/* Returns whether a key or the predicate of the index depends on session settings. The query might
 * then compute a different value than the one stored in the index. */
static bool depends_on_settings(const struct cat_index *x, const struct bound_index *trees)
{
    uint32_t traits = trees->predicate ? expr_traits(trees->predicate) : 0;
    for (uint32_t k = 0; k < x->n_keys; k++)
        traits |= expr_traits(trees->keys[k]);
    return traits & EXPR_HAS_SETTING;
}

const struct bound_index *index_trees(struct planner *p, const struct rel *rel,
                                      const struct cat_index *x)
{
    const struct cat_relation *r = rel->object->relation;
    struct known *known = &p->known[rel->number];
    /* A binding error only disables the index here. Statements that write the table report it. */
    struct err ignored;
    if (!known->indexes)
        known->indexes = arena_array(p->arena, struct bound_index, r->n_indexes);
    struct bound_index *trees = &known->indexes[x - r->indexes];
    if (!trees->keys && (index_library_fit(x, p->arena) != LIBRARY_FIT_CURRENT ||
                         bind_index(p->b, rel, x, trees, &ignored)))
        return NULL;
    return depends_on_settings(x, trees) ? NULL : trees;
}

static bool is_readable(struct planner *p, const struct rel *rel, const struct cat_index *x)
{
    return x->valid && (x->primary || !p->opt->tables_only) &&
           ((!x->predicate && !index_has_expressions(x)) || index_trees(p, rel, x));
}

/* Returns the bound predicate of `x`. The index must have passed is_readable. */
static struct expr *predicate_of(const struct planner *p, const struct rel *rel,
                                 const struct cat_index *x)
{
    return p->known[rel->number].indexes[x - rel->object->relation->indexes].predicate;
}

bool index_serves(struct planner *p, const struct rel *rel, const struct cat_index *x,
                  struct expr *const *terms, uint32_t n_terms)
{
    if (x->predicate && n_terms == 0)
        return false;
    return is_readable(p, rel, x) &&
           (!x->predicate || expr_implies(terms, n_terms, predicate_of(p, rel, x)));
}

bool index_guarantees(const struct planner *p, const struct rel *rel, const struct cat_index *x,
                      const struct expr *term)
{
    if (!x || !x->predicate || !OPTIMIZATION(index_predicate_use) ||
        (expr_traits(term) & ~(uint32_t)EXPR_FALLIBLE) != EXPR_HAS_COLUMN)
        return false;
    struct expr *predicate = predicate_of(p, rel, x);
    return expr_implies(&predicate, 1, term);
}

struct expr *index_fixed_value(struct planner *p, struct rel *rel, const struct cat_index *x,
                               const struct rel_column *column)
{
    struct search s = {.rel = rel};
    uint32_t capacity = 0;
    if (!x->predicate || !OPTIMIZATION(index_predicate_use))
        return NULL;
    split_terms(p->arena, predicate_of(p, rel, x), &s.terms, &s.n_terms, &capacity);
    read_bounds(p, &s);
    for (const struct bound *b = s.bounds; b < s.bounds + s.n_bounds; b++) {
        if (b->column != column || b->op != STRATEGY_EQ || b->values || b->each || b->loose ||
            b->collation)
            continue;
        if (!b->value)
            return expr_const_null(p->arena, column->type, column->typmod);
        const struct expr *value = expr_bare(b->value);
        bool has_signed_zero = column->type == TYPE_FLOAT4 || column->type == TYPE_FLOAT8;
        if (value->op == EXPR_CONST && !has_signed_zero &&
            type_compares_alike(value->type, column->type) &&
            type_is_tested(column->type, column->typmod, false))
            return expr_const(p->arena, column->type, column->typmod, &value->value);
    }
    return NULL;
}

double index_share(struct planner *p, const struct rel *rel, const struct cat_index *x,
                   struct expr *const *said, uint32_t n_said)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, kept = 0;
    uint64_t rows = 0, bytes = 0;
    if (!x || !x->predicate)
        return 1;
    split_terms(p->arena, predicate_of(p, rel, x), &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++)
        if (!expr_implies(said, n_said, terms[i]))
            terms[kept++] = terms[i];
    double share = terms_selectivity(p, terms, kept);
    if (kept < n || !p->opt->size_est || !index_paths_of(x)->has_key_order)
        return share;
    p->opt->size_est(p->opt->ctx, x->schema, &rows, &bytes);
    double counted = (double)rows / rel_known(p, rel)->rows;
    return counted < share ? counted : share;
}

/* ---- predicates that depend on parameters ---- */

struct fixing {
    const struct search *s;
};

/* A callback for expr_rewrite. It replaces a column by the non-constant value that a condition
 * equates it with. This is done only for types whose equal values are identical. */
static struct expr *put_fixed(struct expr *e, void *arg, struct err *err)
{
    const struct search *s = ((const struct fixing *)arg)->s;
    if (e->op != EXPR_COLUMN || !type_is_tested(e->type, e->typmod, false))
        return e;
    for (uint32_t i = 0; i < s->n_bounds; i++) {
        const struct bound *b = &s->bounds[i];
        if (b->op == STRATEGY_EQ && b->value && !b->each && !b->may_fail &&
            b->value->op != EXPR_CONST && expr_equal(b->subject, e))
            return b->value;
    }
    return e;
}

struct expr *index_guard(struct planner *p, const struct search *s, const struct cat_index *x)
{
    struct expr **terms = NULL;
    struct fixing fixing = {s};
    struct err ignored;
    uint32_t n = 0, cap = 0, kept = 0;
    if (!x->predicate || s->n_bounds == 0 || !is_readable(p, s->rel, x))
        return NULL;
    split_terms(p->arena, predicate_of(p, s->rel, x), &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++) {
        if (expr_implies(s->terms, s->n_terms, terms[i]))
            continue;
        struct expr *fixed;
        if (expr_rewrite(p->arena, terms[i], put_fixed, &fixing, &fixed, &ignored) ||
            !is_for_all(fixed) || (expr_traits(fixed) & EXPR_FALLIBLE) || fixed->op == EXPR_CONST)
            return NULL;
        terms[kept++] = fixed;
    }
    return kept ? expr_and(p->arena, terms, kept) : NULL;
}

static struct pnode *only_if(struct planner *p, struct expr *condition, struct pnode *n,
                             const struct pnode *like)
{
    struct expr **terms = arena_new(p->arena, struct expr *);
    *terms = condition;
    return node_filter(p, node_project(p, n, like->outs, like->n_outs), terms, 1);
}

struct pnode *node_either(struct planner *p, const struct search *s, struct expr *guard,
                          struct pnode *when, struct pnode *otherwise)
{
    struct pnode columns = {0};
    struct expr *unless = expr_new(p->arena, EXPR_BOOL_TEST, TYPE_BOOL, -1, 1);
    unless->sub = EXPR_IS_NOT_TRUE;
    unless->args[0] = guard;
    choose_table_columns(p, &columns, s->rel);
    /* Keep the sort columns in the output, because rows from several nodes are merged by them. */
    for (uint32_t i = 0; i < when->n_order; i++)
        if (node_find(&columns, when->order[i].expr) < 0)
            columns.outs[columns.n_outs++] = when->order[i].expr;
    if (when->n_order && !otherwise->n_order)
        otherwise = node_sort(p, otherwise, s->order, s->n_order, NULL, NULL);
    struct pnode *n = node_new(p, PLAN_OP_APPEND, only_if(p, guard, when, &columns),
                               only_if(p, unless, otherwise, &columns));
    n->order = when->order;
    n->n_order = when->n_order;
    n->rows = when->rows;
    node_price(p, n);
    n->cost = when->cost;
    n->startup = when->startup;
    return n;
}
