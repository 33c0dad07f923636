/* collate_query.c: applies collations to the clauses that sort, group or deduplicate rows. */
#include <string.h>

#include "planner/bind/collate_int.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/variable.h"
#include "types/func/func_oid.h"
#include "types/type/collator_nested.h"

/* ---- wrapping a query in another ---- */

/* Returns a new query that selects all targets of `inner`, including its junk targets. */
static struct query *select_from(struct binder *b, struct query *inner)
{
    struct rel *rel = bind_new_rel(b, REL_SUBQUERY, "*SELECT*");
    struct query *q = arena_new(b->arena, struct query);
    rel->query = inner;
    rel->n_columns = rel->n_visible = q->n_targets = inner->n_targets;
    rel->columns = arena_array(b->arena, struct rel_column, q->n_targets + 1);
    q->from = bind_leaf(b, rel);
    q->params = inner->params;
    q->n_params = inner->n_params;
    q->reads_varying = inner->reads_varying;
    q->reads_volatile = inner->reads_volatile;
    q->shares = inner->shares;
    q->targets = arena_array(b->arena, struct target, q->n_targets + 1);
    for (uint32_t i = 0; i < q->n_targets; i++) {
        const struct expr *e = inner->targets[i].expr;
        struct expr *column = expr_column(b->arena, rel->number, i, e->type, e->typmod);
        rel->columns[i] = (struct rel_column){inner->targets[i].name, e->type, e->typmod};
        column->collation = e->collation;
        column->derivation = e->derivation;
        q->targets[i] = inner->targets[i];
        q->targets[i].expr = column;
        inner->targets[i].junk = false;
    }
    return q;
}

/* Wraps `inner` in a new query and moves ORDER BY, LIMIT and OFFSET to the wrapper. The WITH clause
 * moves too, because data-modifying WITH queries must be at the top level. */
static struct query *order_outside(struct binder *b, struct query *inner)
{
    struct query *q = select_from(b, inner);
    q->sort = inner->sort;
    q->n_sort = inner->n_sort;
    q->limit = inner->limit;
    q->offset = inner->offset;
    q->with_ties = inner->with_ties;
    q->ctes = inner->ctes;
    q->n_ctes = inner->n_ctes;
    inner->n_sort = inner->n_ctes = 0;
    inner->limit = inner->offset = NULL;
    inner->with_ties = false;
    return q;
}

static bool has_nondeterministic_target(const struct binder *b, const struct query *q)
{
    for (uint32_t i = 0; i < q->n_targets; i++)
        if (collate_equality_of(b, q->targets[i].expr))
            return true;
    return false;
}

/* ---- VALUES and set operations, where several expressions feed one column ---- */

static void set_column(struct binder *b, struct expr *column, struct collate_state state)
{
    struct rel *rel = bind_rel(b, column->rel);
    rel->columns[column->index].collation = state.oid;
    collate_column(b, rel, column);
    collate_keep_strength(column, state);
    if (state.derivation > COLLATE_NONE && !state.oid) {
        column->collation = 0;
        column->derivation = COLLATE_UNDECIDED;
    }
}

static int merge_values_collations(struct binder *b, struct query *q, struct err *err)
{
    const struct rel *rel = q->from && q->from->is_leaf ? bind_rel(b, q->from->rel) : NULL;
    for (uint32_t c = 0; rel && rel->kind == REL_VALUES && c < rel->n_columns; c++) {
        struct collate_state state = {0};
        for (uint32_t r = 0; r < rel->n_rows; r++) {
            struct expr *e = rel->rows[r * rel->n_columns + c];
            if (collate_expr(b, e, err) || collate_merge(b, &state, e, err))
                return err->code;
        }
        set_column(b, q->targets[c].expr, state);
    }
    return 0;
}

static int merge_arm_collations(struct binder *b, struct query *q, struct err *err)
{
    for (uint32_t c = 0; c < q->n_targets; c++) {
        struct collate_state state = {0};
        for (uint32_t i = 0; i < q->n_arms; i++) {
            struct expr *e = q->arms[i]->targets[c].expr;
            if (collate_expr(b, e, err) || collate_merge(b, &state, e, err))
                return err->code;
        }
        struct expr all = {.derivation = (uint8_t)state.derivation};
        if (q->set != SET_UNION_ALL && collate_check_key(b, &all, err))
            return err->code;
        set_column(b, q->targets[c].expr, state);
    }
    return 0;
}

/* ---- nondeterministic collations ---- */

static int key_column_of_arms(struct binder *b, struct query *q, uint32_t c, struct err *err)
{
    struct expr *column = q->targets[c].expr,
                **keys = arena_array(b->arena, struct expr *, q->n_arms);
    uint32_t collation = collate_equality_of(b, column);
    for (uint32_t i = 0; i < q->n_arms; i++) {
        struct expr **e = &q->arms[i]->targets[c].expr;
        (*e)->collation = column->collation;
        (*e)->derivation = COLLATE_IMPLICIT;
        if (collate_wrap(b, e, collation, err))
            return err->code;
        keys[i] = *e;
    }
    collate_row_describe(b, keys, q->n_arms, collation);
    bind_rel(b, column->rel)->columns[c] =
        (struct rel_column){q->targets[c].name, TYPE_COLLATED, -1};
    q->targets[c].expr = expr_column(b->arena, column->rel, c, TYPE_COLLATED, -1);
    return 0;
}

/* Makes DISTINCT or a set operation compare TYPE_COLLATED values, and wraps it in a query that
 * converts them back to strings. */
static int deduplicate_by_key(struct binder *b, struct query **query, struct err *err)
{
    struct query *q = *query;
    struct target *was = arena_memdup(b->arena, q->targets, q->n_targets * sizeof *was);
    for (uint32_t i = 0; i < q->n_arms; i++)
        q->arms[i] = select_from(b, q->arms[i]);
    for (uint32_t c = 0; c < q->n_targets; c++)
        if (collate_equality_of(b, was[c].expr) &&
            (q->set ? key_column_of_arms(b, q, c, err)
                    : collate_key(b, &q->targets[c].expr, true, err)))
            return err->code;
    q = *query = order_outside(b, q);
    for (uint32_t c = 0; c < q->n_targets; c++)
        if (q->targets[c].expr->type != was[c].expr->type)
            q->targets[c].expr = collate_text_of(b, q->targets[c].expr, was[c].expr);
    return 0;
}

struct regrouping {
    const struct expr *text;
    struct expr *key, *from_key;
};

static struct expr *read_from_key(struct expr *e, void *ctx, struct err *err)
{
    const struct regrouping *r = ctx;
    for (uint32_t i = 0; e->op == EXPR_GROUPING && i < e->n_args; i++)
        if (e->args[i] == r->from_key)
            e->args[i] = r->key;
    return expr_equal(e, r->text) ? r->from_key : e;
}

/* Applies `change` to the grouping keys and to everything that can refer to them: HAVING, the
 * targets and the windows. */
static int regroup(struct binder *b, struct query *q, expr_change change, void *ctx,
                   struct err *err)
{
    struct arena *arena = b->arena;
    int rc = q->having ? expr_rewrite(arena, q->having, change, ctx, &q->having, err) : 0;
    for (uint32_t i = 0; !rc && i < q->n_targets; i++)
        rc = expr_rewrite(arena, q->targets[i].expr, change, ctx, &q->targets[i].expr, err);
    for (uint32_t i = 0; !rc && i < q->n_group; i++)
        rc = expr_rewrite(arena, q->group[i], change, ctx, &q->group[i], err);
    for (struct window_spec *w = q->windows; w && w < q->windows + q->n_windows; w++) {
        for (uint32_t i = 0; !rc && i < w->n_partition; i++)
            rc = expr_rewrite(arena, w->partition[i], change, ctx, &w->partition[i], err);
        for (uint32_t i = 0; !rc && i < w->n_order; i++)
            rc = expr_rewrite(arena, w->order[i].expr, change, ctx, &w->order[i].expr, err);
    }
    return rc;
}

/* If grouping expression `g` has a nondeterministic collation, groups by its TYPE_COLLATED key
 * instead. Other uses of the expression are rewritten to extract the string from that key. */
static int group_by_key(struct binder *b, struct query *q, uint32_t g, struct err *err)
{
    struct regrouping r = {.text = q->group[g], .key = q->group[g]};
    int rc = collate_key(b, &r.key, true, err);
    if (rc || r.key == r.text)
        return rc;
    r.from_key = collate_text_of(b, r.key, r.text);
    rc = regroup(b, q, read_from_key, &r, err);
    q->group[g] = r.key;
    return rc;
}

struct grouped {
    struct arena *arena;
    const struct query *q;
};

static struct expr *make_key_of_group(struct expr *e, void *ctx, struct err *err)
{
    const struct grouped *g = ctx;
    struct expr *group = NULL;
    if (e->op != EXPR_FUNC || e->func != FN_CAIRN_COLLATED)
        return e;
    for (uint32_t i = 0; i < g->q->n_group; i++) {
        if (expr_equal(g->q->group[i], e->args[0]))
            return e;
        if (expr_equal(collate_bare(g->q->group[i]), e->args[0]) &&
            (!group || g->q->group[i]->collation == e->index))
            group = g->q->group[i];
    }
    if (!group)
        return e;
    e = expr_clone(g->arena, e);
    e->args[0] = group;
    return e;
}

int collate_grouped(struct binder *b, struct query *q, struct err *err)
{
    struct grouped g = {b->arena, q};
    return b->collates && q->n_group ? regroup(b, q, make_key_of_group, &g, err) : 0;
}

/* ---- sorting ---- */

static int order_windows(struct binder *b, struct query *q, struct err *err)
{
    int rc = 0;
    for (struct window_spec *w = q->windows; w && w < q->windows + q->n_windows; w++) {
        for (uint32_t i = 0; !rc && i < w->n_partition; i++)
            rc = collate_key(b, &w->partition[i], true, err);
        for (uint32_t i = 0; !rc && i < w->n_order; i++)
            rc = collate_key(b, &w->order[i].expr, false, err);
    }
    return rc;
}

/* Returns true if sorting by `text` needs a wrapping query. That is the case if the sort key cannot
 * be added as a target (DISTINCT and set operations), or if adding it would evaluate a volatile
 * function, set-returning function or subquery twice. A query must keep its form if it locks rows
 * or may be an updatable view. The planner then computes the text before the key. DISTINCT of a
 * column keeps its form under a LIMIT, which may then stop the scan of an index. */
static bool needs_outside(struct binder *b, const struct query *q, struct expr *text)
{
    bool may_be_updated = b->view_depth && !q->set && !q->distinct && !q->has_srf && !q->has_agg &&
                          !q->has_window && !q->limit;
    if (q->locks || may_be_updated)
        return false;
    return collation_is_icu(collate_order_of(b, text)) && !q->n_distinct_on &&
           (q->set || (q->distinct && !(q->limit && text->op == EXPR_COLUMN)) ||
            (expr_traits(text) & (EXPR_HAS_VOLATILE | EXPR_HAS_SRF | EXPR_HAS_SUBQUERY)));
}

static bool is_bytewise(const struct binder *b, const struct query *q, uint32_t target)
{
    for (uint32_t i = 0; b->has_locale && i < q->n_sort; i++)
        if (q->sort[i].target == target && q->sort[i].is_bytewise)
            return true;
    return false;
}

static int order_by_key(struct binder *b, struct query *q, uint32_t *target, struct err *err)
{
    struct expr *key = q->targets[*target].expr;
    if (is_bytewise(b, q, *target))
        return 0;
    if (collate_key(b, &key, false, err))
        return err->code;
    if (key != q->targets[*target].expr)
        *target = bind_add_target(b, q, key);
    return 0;
}

static int order_rows(struct binder *b, struct query **query, struct err *err)
{
    struct query *q = *query;
    bool outside = false;
    int rc = 0;
    for (uint32_t i = 0; i < q->n_sort; i++)
        outside |= needs_outside(b, q, q->targets[q->sort[i].target].expr);
    if (outside)
        q = *query = order_outside(b, q);
    for (uint32_t i = 0; !rc && i < q->n_sort; i++)
        rc = order_by_key(b, q, &q->sort[i].target, err);
    for (uint32_t i = 0; !rc && i < q->n_distinct_on; i++)
        rc = order_by_key(b, q, &q->distinct_on[i], err);
    return rc;
}

int collate_query(struct binder *b, struct query **query, struct err *err)
{
    struct query *q = *query;
    /* The fields that a star has expanded may be the first expressions with a collation. */
    for (uint32_t i = 0; !b->collates && i < q->n_targets; i++)
        if (collate_expr(b, q->targets[i].expr, err))
            return err->code;
    if (!b->collates)
        return 0;
    bool unique = q->set ? q->set != SET_UNION_ALL : q->distinct && !q->n_distinct_on;
    int rc = q->set ? merge_arm_collations(b, q, err) : merge_values_collations(b, q, err);
    for (uint32_t i = 0; !rc && i < q->n_targets; i++)
        if (!(rc = collate_expr(b, q->targets[i].expr, err)) && unique)
            rc = collate_check_key(b, q->targets[i].expr, err);
    for (uint32_t g = 0; !rc && g < q->n_group; g++)
        rc = group_by_key(b, q, g, err);
    if (!rc)
        rc = order_windows(b, q, err);
    if (!rc && unique && has_nondeterministic_target(b, q))
        rc = deduplicate_by_key(b, query, err);
    if (!rc)
        rc = order_rows(b, query, err);
    return rc ? rc : collate_grouped(b, q, err);
}

int collate_recursion(struct binder *b, const struct cte *cte, const struct query *q,
                      struct err *err)
{
    for (uint32_t c = 0; b->collates && c < cte->n_columns; c++) {
        const struct expr *first = q->arms[0]->targets[c].expr, *next = q->arms[1]->targets[c].expr;
        bool yields =
            collate_is_yielding((struct collate_state){next->collation, next->derivation});
        if (next->derivation > COLLATE_WEAK && !yields && next->collation != first->collation &&
            (!b->view_depth || collation_is_icu(next->collation))) {
            err_set(
                err, ERR_COLLATION_MISMATCH,
                "recursive query \"%s\" column %u has a different collation in its recursive term",
                cte->name, c + 1);
            return err_hint(err, "Use the COLLATE clause to set the collation of the "
                                 "non-recursive term.");
        }
        if (q->set == SET_UNION && collation_is_nondeterministic(b->view, first->collation))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "nondeterministic collations are not supported for a recursive UNION");
    }
    return 0;
}
