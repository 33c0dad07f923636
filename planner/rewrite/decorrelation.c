/* decorrelation.c: turns a correlated aggregate in WHERE into a join with a grouped subquery. */
#include "planner/rewrite/decorrelation.h"

#include "base/config/optimization.h"
#include "planner/opt/node/speculation.h"
#include "types/expr/imply.h"

enum { COLUMNS_MAX = 16, RELS_MAX = 60 };

struct decorrelation {
    struct planner *p;
    const struct expr *subquery;
    const struct query *inner;
    struct expr **local; /* The conditions of the subquery that do not read the outer row. */
    uint32_t n_local, cap_local;
    struct expr *columns[COLUMNS_MAX]; /* The output of the grouped subquery: keys, then calls. */
    uint32_t n_columns, n_keys;
    struct expr *conditions[COLUMNS_MAX + 1]; /* The join's equalities, and the original term. */
    bool has_count, is_refused;
};

static bool find_subquery(const struct expr *e, void *arg, bool *stop)
{
    struct decorrelation *d = arg;
    if (e->op == EXPR_SUBQUERY) {
        d->is_refused |= d->subquery != NULL;
        d->subquery = e;
    }
    return true;
}

static bool is_one_aggregate_row(const struct query *q)
{
    return q->has_agg && q->from && q->n_targets == 1 && !q->n_group && !q->n_sets && !q->having &&
           !q->set && !q->has_window && !q->has_srf && !q->limit && !q->offset && !q->n_ctes &&
           !q->reads_varying;
}

/* Returns whether the condition `e` may be tested for rows that the subquery would not read. */
static bool may_test_early(const struct planner *p, const struct expr *e)
{
    if (p->statement_traits & (EXPR_SETS_SETTING | EXPR_SEES_WRITES))
        return may_speculate(e);
    if (e->op != EXPR_AND)
        return may_speculate(e) || compares_with_setting(e);
    for (uint32_t i = 0; i < e->n_args; i++)
        if (!may_speculate(e->args[i]) && !compares_with_setting(e->args[i]))
            return false;
    return true;
}

/* Returns whether `j` joins only stored tables, without reading the outer row. */
static bool is_independent(const struct planner *p, const struct join_node *j)
{
    if (!j)
        return true;
    const struct rel *rel = j->is_leaf ? p->b->rels[j->rel] : NULL;
    if (rel)
        return rel->kind == REL_TABLE && !rel->partitioned && !rel->object->relation->system &&
               rel->object->relation->schema;
    return (!j->on || (may_test_early(p, j->on) && !(expr_traits(j->on) & EXPR_HAS_OUTER))) &&
           is_independent(p, j->left) && is_independent(p, j->right);
}

/* Adds `e` to the output of the grouped subquery, which will be the next relation. */
static struct expr *add_column(struct decorrelation *d, struct expr *e)
{
    d->is_refused |= d->n_columns == COLUMNS_MAX;
    if (d->is_refused)
        return e;
    d->columns[d->n_columns] = e;
    return expr_column(d->p->arena, d->p->b->n_rels, d->n_columns++, e->type, e->typmod);
}

static struct expr *replace_outer(struct expr *e, void *arg, struct err *err)
{
    const struct decorrelation *d = arg;
    for (uint32_t i = 0; e->op == EXPR_OUTER && i < d->inner->n_params; i++)
        if (d->inner->params[i].slot == e->index)
            return d->subquery->args[i];
    return e;
}

static int read_term(struct decorrelation *d, struct expr *term, struct err *err)
{
    d->is_refused |= !may_test_early(d->p, term);
    if (!(expr_traits(term) & EXPR_HAS_OUTER)) {
        split_terms(d->p->arena, term, &d->local, &d->n_local, &d->cap_local);
        return 0;
    }
    d->is_refused |= term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
                     oper_strategy(term->oper) != STRATEGY_EQ;
    if (d->is_refused)
        return 0;
    int side = expr_bare(term->args[1])->op == EXPR_COLUMN;
    struct expr *key = term->args[side], *value = term->args[!side];
    d->is_refused = expr_bare(key)->op != EXPR_COLUMN || (expr_traits(value) & EXPR_HAS_COLUMN) ||
                    (key->type != value->type && !type_is_equal_alike(key->type, value->type));
    struct expr *equality = expr_clone(d->p->arena, term);
    equality->args[side] = add_column(d, key);
    if (d->is_refused)
        return 0;
    return expr_rewrite(d->p->arena, equality, replace_outer, d, &d->conditions[d->n_keys++], err);
}

/* If every arm of the OR `either` has the conjunct `term`, returns the OR without it. Otherwise
 * returns NULL. */
static struct expr *remove_common(struct arena *arena, const struct expr *either,
                                  const struct expr *term)
{
    struct expr *rest = expr_clone(arena, either);
    for (uint32_t a = 0; a < either->n_args; a++) {
        struct expr **terms = NULL;
        uint32_t n = 0, cap = 0, kept = 0;
        split_terms(arena, either->args[a], &terms, &n, &cap);
        for (uint32_t i = 0; i < n; i++)
            if (!expr_equal(terms[i], term))
                terms[kept++] = terms[i];
        if (kept == n)
            return NULL;
        rest->args[a] = expr_and(arena, terms, kept);
    }
    return rest;
}

/* Reads an OR, whose arms may all repeat the equalities with the outer row. */
static int read_or(struct decorrelation *d, struct expr *either, struct err *err)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    split_terms(d->p->arena, either->args[0], &terms, &n, &cap);
    for (uint32_t i = 0; i < n && !d->is_refused; i++) {
        if (!(expr_traits(terms[i]) & EXPR_HAS_OUTER))
            continue;
        either = remove_common(d->p->arena, either, terms[i]);
        if (!either) {
            d->is_refused = true;
            return 0;
        }
        if (read_term(d, terms[i], err))
            return err->code;
    }
    return read_term(d, either, err);
}

static int read_where(struct decorrelation *d, struct err *err)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    int rc = 0;
    split_terms(d->p->arena, d->inner->where, &terms, &n, &cap);
    for (uint32_t i = 0; !rc && !d->is_refused && i < n; i++)
        rc = terms[i]->op == EXPR_OR ? read_or(d, terms[i], err) : read_term(d, terms[i], err);
    return rc;
}

static bool is_column(const struct expr *e, const struct rel *rel, int32_t attnum)
{
    e = expr_bare(e);
    return e->op == EXPR_COLUMN && e->rel == rel->number && rel->columns[e->index].attnum == attnum;
}

/* Returns whether a local condition compares the column with something. */
static bool is_compared(const struct decorrelation *d, const struct rel *rel, int32_t attnum)
{
    for (uint32_t i = 0; i < d->n_local; i++)
        for (uint32_t k = 0; k < d->local[i]->n_args; k++)
            if (is_column(d->local[i]->args[k], rel, attnum))
                return true;
    return false;
}

static bool has_index(const struct decorrelation *d, const struct rel *rel, const struct expr *key)
{
    const struct cat_relation *r = rel->object->relation;
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        for (uint32_t k = 0; k < x->n_keys; k++) {
            if (is_column(key, rel, x->keys[k].attnum))
                return true;
            if (!is_compared(d, rel, x->keys[k].attnum))
                break;
        }
    }
    return false;
}

static bool has_indexed_key(const struct decorrelation *d)
{
    for (uint32_t i = 0; i < d->n_keys; i++)
        if (has_index(d, d->p->b->rels[expr_bare(d->columns[i])->rel], d->columns[i]))
            return true;
    return false;
}

static bool has_large_table(const struct decorrelation *d, int64_t rows_min)
{
    const struct planner_options *opt = d->p->opt;
    for (uint32_t i = 0; opt->size_est && i < d->n_keys; i++) {
        const struct rel *rel = d->p->b->rels[expr_bare(d->columns[i])->rel];
        uint64_t rows = 0, bytes = 0;
        opt->size_est(opt->ctx, rel->object->relation->schema, &rows, &bytes);
        if (rows >= (uint64_t)rows_min)
            return true;
    }
    return false;
}

/* Returns whether each run of the subquery would scan a large table. */
static bool scans_for_each_key(const struct decorrelation *d)
{
    return !has_indexed_key(d) && has_large_table(d, OPTIMIZATION(decorrelation_rows));
}

/* Returns whether the join may be cheaper. An index is kept if a LIMIT or an EXISTS may stop `q`
 * early, which is unlikely if its first sort key is not in the table that the subquery refers to.
 */
static bool is_worth_costing(const struct decorrelation *d, const struct query *q)
{
    if (!has_indexed_key(d))
        return scans_for_each_key(d);
    struct relset outer = relset_of(d->subquery);
    struct relset sorted = q->n_sort ? relset_of(q->targets[q->sort->target].expr) : outer;
    bool may_stop = (q->limit || q->is_in_exists) && !q->has_agg && relset_subset(&sorted, &outer);
    return !may_stop && !q->n_params &&
           has_large_table(d, OPTIMIZATION(indexed_decorrelation_rows));
}

static struct expr *replace_subquery(struct expr *e, void *value, struct err *err)
{
    return e->op == EXPR_SUBQUERY ? value : e;
}

static struct expr *replace_call(struct expr *e, void *arg, struct err *err)
{
    struct decorrelation *d = arg;
    if (e->op != EXPR_AGG)
        return e;
    d->has_count |= classify_aggregate(e) == PLAIN_COUNT;
    return add_column(d, e);
}

static struct expr *replace_by_empty_result(struct expr *e, void *arena, struct err *err)
{
    if (e->op != EXPR_AGG)
        return e;
    return classify_aggregate(e) == PLAIN_COUNT ? expr_const_int(arena, TYPE_INT8, 0)
                                                : expr_const_null(arena, e->type, e->typmod);
}

/* Expresses `term` in the columns of the grouped subquery. It is refused unless it rejects an outer
 * row that has no group, as the join will. */
static int convert_term(struct decorrelation *d, struct expr *term, struct err *err)
{
    struct planner *p = d->p;
    struct expr *value = d->inner->targets[0].expr, *empty, **joined = &d->conditions[d->n_keys];
    if (expr_rewrite(p->arena, term, replace_subquery, value, &term, err) ||
        expr_fold(p->arena, term, p->opt->env, false, &term, err))
        return err->code;
    d->is_refused |= (expr_traits(value) & EXPR_HAS_OUTER) || !may_speculate(term);
    if (d->is_refused)
        return 0;
    if (expr_rewrite(p->arena, term, replace_call, d, joined, err) ||
        expr_rewrite(p->arena, term, replace_by_empty_result, p->arena, &empty, err) ||
        expr_fold(p->arena, empty, p->opt->env, false, &empty, err))
        return err->code;
    bool is_false = empty->op == EXPR_CONST && (empty->value.null || !empty->value.u.b);
    d->is_refused |= !is_false && (d->has_count || !expr_strict_in(*joined, p->b->n_rels));
    for (uint32_t i = 0; i < d->n_keys; i++)
        d->is_refused |= !may_speculate(d->conditions[i]);
    return 0;
}

static void join_groups(const struct decorrelation *d, struct query *q)
{
    struct arena *arena = d->p->arena;
    struct rel *rel = bind_new_rel(d->p->b, REL_SUBQUERY, "subquery");
    struct query grouped = {.command = PLAN_SELECT,
                            .from = d->inner->from,
                            .where = d->n_local ? expr_and(arena, d->local, d->n_local) : NULL,
                            .n_targets = d->n_columns,
                            .targets = arena_array(arena, struct target, d->n_columns),
                            .n_group = d->n_keys,
                            .group = arena_memdup(arena, d->columns, sizeof d->columns),
                            .has_agg = true,
                            .rewritten = true};
    rel->n_columns = rel->n_visible = d->n_columns;
    rel->columns = arena_array(arena, struct rel_column, d->n_columns);
    for (uint32_t i = 0; i < d->n_columns; i++) {
        struct expr *e = d->columns[i];
        const struct expr *key = expr_bare(e);
        const char *name = i < d->n_keys ? d->p->b->rels[key->rel]->columns[key->index].name
                                         : func_info(e->func)->name;
        grouped.targets[i] = (struct target){.expr = e, .name = name};
        rel->columns[i] = (struct rel_column){.name = name, .type = e->type, .typmod = e->typmod};
    }
    rel->query = arena_memdup(arena, &grouped, sizeof grouped);
    struct join_node join = {.type = PLAN_JOIN_INNER,
                             .left = q->from,
                             .right = bind_leaf(d->p->b, rel),
                             .on = expr_and(arena, d->conditions, d->n_keys + 1)};
    q->from = arena_memdup(arena, &join, sizeof join);
}

/* Sets *is_joined if `term` has become a join in the FROM of `q`. */
static int decorrelate_term(struct planner *p, struct query *q, struct expr *condition,
                            struct expr *term, bool *is_joined, struct err *err)
{
    struct decorrelation d = {.p = p};
    expr_walk(term, find_subquery, &d);
    if (!d.subquery || d.is_refused || p->b->n_rels >= RELS_MAX)
        return 0;
    const struct sub_link *link = d.subquery->extra;
    d.inner = link->query;
    if (link->kind != PLAN_SUB_SCALAR || d.inner->n_params != d.subquery->n_args ||
        !is_one_aggregate_row(d.inner) || !is_independent(p, d.inner->from))
        return 0;
    int rc = read_where(&d, err);
    if (rc || d.is_refused || !d.n_keys ||
        !OPTIMIZATION_CHOOSES(decorrelation, is_worth_costing(&d, q)))
        return rc;
    /* Under SERIALIZABLE, no more rows may count as read than in one run of the subquery. */
    if (p->opt->serializable && !(d.inner->from->is_leaf && scans_for_each_key(&d)))
        return 0;
    rc = convert_term(&d, term, err);
    if (!rc && !d.is_refused && !OPTIMIZATION_IS_FORCED(decorrelation))
        rc = p->judge_decorrelation(p,
                                    &(struct decorrelation_offer){d.subquery, condition, d.local,
                                                                  d.n_local, has_indexed_key(&d)},
                                    &d.is_refused, err);
    if (rc || d.is_refused)
        return rc;
    join_groups(&d, q);
    *is_joined = true;
    return 0;
}

/* Returns whether a join would evaluate a part of `condition` that can fail. With inner joins, a
 * term that reads one relation runs in its scan, and subqueries keep their order. */
static bool may_fail_in_join(struct planner *p, struct expr *condition, bool is_inner)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    split_terms(p->arena, condition, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++) {
        bool is_in_join = !is_inner || (__builtin_popcountll(relset_of(terms[i]).w[0]) > 1 &&
                                        !(expr_traits(terms[i]) & EXPR_HAS_SUBQUERY));
        if (is_in_join && !may_speculate(terms[i]))
            return true;
    }
    return false;
}

/* A subquery in a scan's filter keeps rows away from the joins above it. Once it is a join itself,
 * those joins may come first, so they must not be able to fail. */
static bool has_fallible_join(struct planner *p, const struct join_node *j)
{
    if (!j)
        return false;
    if (j->is_leaf)
        return p->b->rels[j->rel]->lateral;
    return may_fail_in_join(p, j->on, j->type == PLAN_JOIN_INNER) ||
           has_fallible_join(p, j->left) || has_fallible_join(p, j->right);
}

/* A statement that locks rows evaluates its subqueries again after a wait. Row security is no
 * obstacle, because nothing that the rewrite moves can fail or have an effect. */
static bool may_decorrelate(struct planner *p, const struct query *q)
{
    if (q->command != PLAN_SELECT || !p->opt->unnest)
        return false;
    for (uint32_t i = 0; i < p->b->n_rels; i++)
        if (p->b->rels[i]->lock)
            return false;
    return !may_fail_in_join(p, q->where, true) && !has_fallible_join(p, q->from);
}

/* Removes the terms that become joins from *condition, which filters all rows of `q`. */
static int decorrelate_condition(struct planner *p, struct query *q, struct expr **condition,
                                 struct err *err)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, kept = 0;
    split_terms(p->arena, *condition, &terms, &n, &cap);
    /* Subqueries run in the order written, so one may protect a later one from an error. */
    for (uint32_t i = n; i > 0; i--) {
        bool is_joined = false;
        if (decorrelate_term(p, q, *condition, terms[i - 1], &is_joined, err))
            return err->code;
        if (is_joined)
            terms[i - 1] = NULL;
        else if (expr_traits(terms[i - 1]) & EXPR_HAS_SUBQUERY)
            break;
    }
    for (uint32_t i = 0; i < n; i++)
        if (terms[i])
            terms[kept++] = terms[i];
    if (kept < n)
        *condition = kept ? expr_and(p->arena, terms, kept) : NULL;
    return 0;
}

/* Returns the traits of a condition, which may be NULL, that keep those below it in place. */
static uint32_t blocking_traits(const struct expr *e)
{
    return e ? expr_traits(e) & (EXPR_HAS_SUBQUERY | EXPR_HAS_OUTER | EXPR_HAS_VOLATILE) : 0;
}

/* Rewrites *condition, and then the conditions of the inner joins in its inputs. These include the
 * WHERE of each subquery that was pulled up. */
static int decorrelate_tree(struct planner *p, struct query *q, struct expr **condition,
                            struct join_node *left, struct join_node *right, struct err *err)
{
    if (blocking_traits(*condition) == EXPR_HAS_SUBQUERY && may_decorrelate(p, q) &&
        decorrelate_condition(p, q, condition, err))
        return err->code;
    if (blocking_traits(*condition))
        return 0;
    for (int side = 0; side < 2; side++) {
        struct join_node *j = side ? right : left;
        while (j && !j->is_leaf && j->type != PLAN_JOIN_INNER)
            j = j->type == PLAN_JOIN_FULL ? NULL : j->left;
        if (j && !j->is_leaf && decorrelate_tree(p, q, &j->on, j->left, j->right, err))
            return err->code;
    }
    return 0;
}

int decorrelate_aggregates(struct planner *p, struct query *q, struct err *err)
{
    if (p->b->n_rels < 2 || p->b->n_rels >= RELS_MAX || !q->from)
        return 0;
    return decorrelate_tree(p, q, &q->where, q->from, NULL, err);
}
