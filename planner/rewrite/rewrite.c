/* rewrite.c: query to equivalent query: folding, CTE inlining, pull-up, unnesting, outer-join
 * reduction.
 *
 * Each is done only where results, errors for consumed rows and the number of calls of volatile
 * functions stay what they were.
 */
#include <string.h>

#include "base/config/optimization.h"
#include "planner/bind/bind_returning.h"
#include "planner/bind/stored/bind_virtual.h"
#include "planner/bind/write_view.h"
#include "planner/rewrite/constant_propagation.h"
#include "planner/rewrite/decorrelation.h"
#include "planner/rewrite/join_width.h"
#include "planner/rewrite/null_rules.h"
#include "planner/rewrite/outer_join_reorder.h"
#include "planner/rewrite/param_conditions.h"
#include "planner/rewrite/quantifier.h"
#include "planner/rewrite/recheck.h"
#include "planner/rewrite/single_row_pullup.h"
#include "planner/rewrite/subquery_sharing.h"

/* ---- terms ---- */

void split_terms(struct arena *arena, struct expr *e, struct expr ***terms, uint32_t *n,
                 uint32_t *cap)
{
    if (!e)
        return;
    uint32_t count = e->op == EXPR_AND ? e->n_args : 1;
    if (*n + count > *cap) {
        uint32_t wanted = (*n + count) * 2;
        struct expr **more = arena_array(arena, struct expr *, wanted);
        if (*n)
            memcpy(more, *terms, *n * sizeof *more);
        *terms = more;
        *cap = wanted;
    }
    for (uint32_t i = 0; i < count; i++)
        (*terms)[(*n)++] = e->op == EXPR_AND ? e->args[i] : e;
}

/* ---- replacing columns and slots ---- */

struct slot_args {
    const struct query_param *params;
    uint32_t n;
};

static struct expr *change_slot(struct expr *e, void *arg, struct err *err)
{
    const struct slot_args *a = arg;
    if (e->op == EXPR_OUTER)
        for (uint32_t i = 0; i < a->n; i++)
            if (a->params[i].slot == e->index)
                return a->params[i].from;
    return e;
}

struct expr *replace_slots(struct planner *p, struct expr *e, const struct query_param *params,
                           uint32_t n, struct err *err)
{
    struct slot_args args = {params, n};
    struct expr *out = e;
    if (e && n && expr_rewrite(p->arena, e, change_slot, &args, &out, err) != 0)
        return NULL;
    return out;
}

/* Applies one change to every expression of a query, subqueries' inputs included. */
struct change_all {
    struct planner *p;
    expr_change change;
    void *ctx;
    struct err *err;
    int rc;
    bool bodies; /* and to the bodies of subqueries in expressions */
};

static void change_query(struct change_all *c, struct query *q);

static struct expr *change_with_subqueries(struct expr *e, void *arg, struct err *err)
{
    struct change_all *c = arg;
    struct expr *out = c->change(e, c->ctx, err);
    if (out && out->op == EXPR_SUBQUERY) {
        /* The subquery's body speaks of its parameters only; what feeds them is here, in the args.
         */
        struct query *q = ((struct sub_link *)out->extra)->query;
        for (uint32_t i = 0; i < q->n_params && i < out->n_args; i++)
            q->params[i].from = out->args[i];
        if (c->bodies)
            change_query(c, q);
    }
    return c->rc ? NULL : out;
}

static void change_one(void *arg, struct expr **e)
{
    struct change_all *c = arg;
    if (*e && c->rc == 0)
        c->rc = expr_rewrite(c->p->arena, *e, change_with_subqueries, c, e, c->err);
}

typedef void visit_expr(void *arg, struct expr **e); /* *e may be NULL */

static void visit_join(struct planner *p, struct join_node *j, visit_expr *visit, void *arg)
{
    if (!j)
        return;
    visit(arg, &j->on);
    if (j->is_leaf) {
        struct rel *rel = p->b->rels[j->rel];
        for (uint32_t i = 0; i < rel->n_args; i++)
            visit(arg, &rel->args[i]);
        for (uint32_t i = 0; i < rel->n_rows * rel->n_columns; i++)
            visit(arg, &rel->rows[i]);
    }
    visit_join(p, j->left, visit, arg);
    visit_join(p, j->right, visit, arg);
}

static void visit_conflict(struct planner *p, struct query *q, visit_expr *visit, void *arg)
{
    visit(arg, &q->conflict->where);
    for (uint32_t i = 0; q->conflict->set && i < p->b->rels[q->target_rel]->n_visible; i++)
        visit(arg, &q->conflict->set[i]);
}

/* Every place of the query that holds an expression; those of its subqueries are theirs. */
static void visit_query(struct planner *p, struct query *q, visit_expr *visit, void *arg)
{
    visit_join(p, q->from, visit, arg);
    visit(arg, &q->where);
    visit(arg, &q->recheck);
    visit(arg, &q->having);
    visit(arg, &q->limit);
    visit(arg, &q->offset);
    for (uint32_t i = 0; i < q->n_targets; i++)
        visit(arg, &q->targets[i].expr);
    for (uint32_t i = 0; i < q->n_group; i++)
        visit(arg, &q->group[i]);
    for (uint32_t i = 0; i < q->n_returning; i++)
        visit(arg, &q->returning[i].expr);
    for (uint32_t w = 0; w < q->n_windows; w++) {
        for (uint32_t i = 0; i < q->windows[w].n_partition; i++)
            visit(arg, &q->windows[w].partition[i]);
        for (uint32_t i = 0; i < q->windows[w].n_order; i++)
            visit(arg, &q->windows[w].order[i].expr);
        visit(arg, &q->windows[w].start_offset);
        visit(arg, &q->windows[w].end_offset);
    }
    for (uint32_t i = 0; q->set_exprs && i < p->b->rels[q->target_rel]->n_visible; i++)
        visit(arg, &q->set_exprs[i]);
    if (q->conflict)
        visit_conflict(p, q, visit, arg);
    if (q->merge)
        visit(arg, &q->merge->choice);
    struct write_view *view = q->command == PLAN_SELECT ? NULL : p->b->rels[q->target_rel]->through;
    for (struct view_check *check = view ? view->checks : NULL; check; check = check->next)
        visit(arg, &check->condition);
}

static void change_from(struct change_all *c, struct join_node *j)
{
    if (!j)
        return;
    if (j->is_leaf) {
        struct rel *rel = c->p->b->rels[j->rel];
        if (rel->kind == REL_SUBQUERY && rel->query)
            change_query(c, rel->query);
    }
    change_from(c, j->left);
    change_from(c, j->right);
}

static void change_query(struct change_all *c, struct query *q)
{
    visit_query(c->p, q, change_one, c);
    change_from(c, q->from);
    for (uint32_t i = 0; i < q->n_ctes; i++)
        if (q->ctes[i]->materialize)
            change_query(c, q->ctes[i]->query);
    for (uint32_t i = 0; i < q->n_params; i++)
        change_one(c, &q->params[i].from);
    for (uint32_t i = 0; i < q->n_arms; i++)
        change_query(c, q->arms[i]);
}

/* ---- folding ---- */

static int fold_one(struct planner *p, struct expr **e, struct err *err)
{
    return *e ? expr_fold(p->arena, *e, p->opt->env, false, e, err) : 0;
}

/* ---- CTEs ---- */

/* A CTE read once runs where it is read, as if written there; others are spooled. */
static void choose_ctes(struct planner *p, struct query *q)
{
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        struct cte *cte = q->ctes[i];
        if (cte->materialize)
            continue;
        bool is_volatile = query_traits(p->b, cte->query) & EXPR_HAS_VOLATILE;
        cte->materialize = cte->n_refs != 1 || is_volatile;
        if (cte->n_refs > 1 && !is_volatile && cte->slot < 64)
            p->shared_ctes |= UINT64_C(1) << cte->slot;
    }
}

/* ---- pull-up ---- */

static bool is_simple(const struct query *q)
{
    return q->command == PLAN_SELECT && !q->set && !q->has_agg && !q->having && !q->has_window &&
           !q->has_srf && !q->distinct && !q->limit && !q->offset && !q->n_ctes && !q->locks &&
           q->from && !q->n_group && !q->is_barrier;
}

struct column_reads {
    uint32_t rel, index, count;
};

static struct expr *count_read(struct expr *e, void *arg, struct err *err)
{
    struct column_reads *reads = arg;
    reads->count += e->op == EXPR_COLUMN && e->rel == reads->rel && e->index == reads->index;
    return e;
}

/* Returns whether a column of the subquery `rel` can be computed after the joins of `q` without
 * being copied. That is so if `q` does nothing with the column but return it, at most once. */
static bool may_move_target(struct planner *p, struct query *q, const struct rel *rel,
                            uint32_t index, struct err *err)
{
    if (q->command != PLAN_SELECT || q->locks || q->may_lock || q->has_agg || q->from->is_leaf ||
        rel->query->n_params)
        return false;
    struct column_reads all = {rel->number, index}, returned = all;
    struct change_all c = {p, count_read, &all, err, 0, false};
    change_query(&c, q);
    for (uint32_t i = 0; i < q->n_targets; i++)
        count_read(q->targets[i].expr, &returned, err);
    return !c.rc && all.count <= 1 && all.count == returned.count;
}

static bool targets_allow(struct planner *p, struct query *q, const struct rel *rel,
                          bool plain_columns, struct err *err)
{
    for (uint32_t i = 0; i < rel->query->n_targets; i++) {
        const struct expr *e = rel->query->targets[i].expr;
        if ((expr_traits(e) & (EXPR_HAS_VOLATILE | EXPR_HAS_SRF)) ||
            (plain_columns && e->op != EXPR_COLUMN))
            return false;
        if (!may_copy_expr(e) && !may_move_target(p, q, rel, i, err))
            return false;
    }
    return true;
}

/* A function that reads the query around, or whose calls can be counted. */
static bool reads_function(struct planner *p, const struct join_node *j)
{
    if (!j)
        return false;
    if (!j->is_leaf)
        return reads_function(p, j->left) || reads_function(p, j->right);
    const struct rel *rel = p->b->rels[j->rel];
    const struct func_info *f = rel->kind == REL_FUNCTION ? func_info(rel->func) : NULL;
    uint32_t traits = f && f->volatility != 'v' ? 0 : EXPR_HAS_VOLATILE;
    for (uint32_t i = 0; i < rel->n_args; i++)
        traits |= expr_traits(rel->args[i]);
    return rel->kind == REL_FUNCTION &&
           (traits & (EXPR_HAS_OUTER | EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY | EXPR_HAS_HOST));
}

/* VALUES whose rows read the query around: they have no place but a subquery of their own. */
static bool has_outer_rows(struct planner *p, const struct join_node *j)
{
    if (!j)
        return false;
    if (!j->is_leaf)
        return has_outer_rows(p, j->left) || has_outer_rows(p, j->right);
    const struct rel *rel = p->b->rels[j->rel];
    uint32_t traits = 0;
    for (uint32_t i = 0; i < rel->n_rows * rel->n_columns; i++)
        traits |= expr_traits(rel->rows[i]);
    return traits & EXPR_HAS_OUTER;
}

static bool has_lateral(struct planner *p, const struct join_node *j)
{
    if (!j)
        return false;
    if (j->is_leaf) {
        const struct rel *rel = p->b->rels[j->rel];
        return rel->kind == REL_SUBQUERY && rel->query && rel->query->n_params;
    }
    return has_lateral(p, j->left) || has_lateral(p, j->right);
}

struct pull_args {
    uint32_t rel;
    struct query *sub;
};

static struct expr *change_pulled(struct expr *e, void *arg, struct err *err)
{
    const struct pull_args *a = arg;
    if (e->op == EXPR_COLUMN && e->rel == a->rel)
        return a->sub->targets[e->index].expr;
    return e;
}

/* Replaces the leaf by the subquery's own FROM, filtered by its WHERE. */
static int pull_up(struct planner *p, struct query *q, struct join_node *leaf, struct err *err)
{
    struct rel *rel = p->b->rels[leaf->rel];
    struct query *sub = rel->query;
    if (sub->n_params) {
        struct slot_args slots = {sub->params, sub->n_params};
        struct change_all c = {p, change_slot, &slots, err, 0, false};
        sub->n_params = 0;
        change_query(&c, sub);
        if (c.rc)
            return c.rc;
    }
    struct pull_args args = {leaf->rel, sub};
    struct change_all c = {p, change_pulled, &args, err, 0, false};
    change_query(&c, q);
    if (c.rc)
        return c.rc;
    struct join_node *inner = sub->from;
    if (sub->where) {
        *leaf = (struct join_node){.type = PLAN_JOIN_INNER, .left = inner, .on = sub->where};
        return 0;
    }
    *leaf = *inner;
    return 0;
}

/* The columns of a view that is written through, of OLD and NEW: what they stand for takes their
 * place. */
static int see_through(struct planner *p, struct query *q, const struct view_level *level,
                       struct err *err)
{
    struct pull_args args;
    struct change_all c = {p, change_pulled, &args, err, 0, false};
    for (; level; level = level->next) {
        args = (struct pull_args){level->rel, level->query};
        change_query(&c, q);
    }
    return c.rc;
}

static int expand_row(struct planner *p, struct query *q, struct rel *table, struct rel *row,
                      struct err *err)
{
    struct view_level level = {.rel = row->number};
    int rc = bind_virtual_values(p->b, table, row, &level.query, err);
    return rc || !level.query ? rc : see_through(p, q, &level, err);
}

static int expand_from(struct planner *p, struct query *q, const struct join_node *j,
                       struct err *err)
{
    if (!j)
        return 0;
    if (!j->is_leaf)
        return expand_from(p, q, j->left, err) ? err->code : expand_from(p, q, j->right, err);
    struct rel *rel = p->b->rels[j->rel];
    if (!q->n_sets)
        return expand_row(p, q, rel, rel, err);
    bind_virtual_enclose(p->b, rel);
    return bind_check_rels(p->b, err);
}

/* Replaces all columns that only stand for expressions. Virtual columns come last, because the
 * others may stand for them. */
static int expand_columns(struct planner *p, struct query *q, struct err *err)
{
    struct rel *target = q->command == PLAN_SELECT ? NULL : p->b->rels[q->target_rel];
    if ((q->returned && see_through(p, q, q->returned->first_levels, err)) ||
        see_through(p, q, q->levels, err) ||
        (target && target->through && see_through(p, q, target->through->levels, err)) ||
        (q->returned && see_through(p, q, q->returned->last_levels, err)))
        return err->code;
    struct rel *rows[] = {q->command == PLAN_INSERT ? target : NULL, bind_returning_before(q),
                          q->conflict && q->conflict->set ? p->b->rels[q->conflict->excluded_rel]
                                                          : NULL};
    for (size_t i = 0; target && i < sizeof rows / sizeof(struct rel *); i++)
        if (rows[i] && expand_row(p, q, target, rows[i], err))
            return err->code;
    return expand_from(p, q, q->from, err);
}

int settle_params(struct planner *p, struct query *q, struct err *err)
{
    struct query_param *settled = arena_array(p->arena, struct query_param, q->n_params + 1);
    uint32_t n = 0, kept = 0;
    for (uint32_t i = 0; i < q->n_params; i++) {
        const struct expr *from = q->params[i].from;
        if (!(expr_traits(from) & EXPR_HAS_COLUMN) && from->op != EXPR_OUTER)
            settled[n++] = q->params[i];
        else
            q->params[kept++] = q->params[i];
    }
    q->n_params = kept;
    struct slot_args slots = {settled, n};
    /* Nobody sets the slot any more: what a WITH reads of it may stand in any expression's subquery
     * by now. */
    struct change_all c = {p, change_slot, &slots, err, 0, .bodies = true};
    if (n)
        change_query(&c, q);
    return c.rc;
}

/* Does a join condition read the outer query where it cannot be moved out of the join? */
static bool binds_outer(const struct join_node *j, bool fixed)
{
    if (!j || j->is_leaf)
        return false;
    fixed |= j->type != PLAN_JOIN_INNER;
    return (fixed && j->on && (expr_traits(j->on) & EXPR_HAS_OUTER)) ||
           binds_outer(j->left, fixed) || binds_outer(j->right, fixed);
}

/* With grouping sets an output column is null in the rows of some sets: each must stay one that no
 * other looks like. */
static bool are_distinct(const struct query *q)
{
    for (uint32_t i = 0; i < q->n_targets; i++)
        for (uint32_t k = 0; k < i; k++)
            if (expr_equal(q->targets[i].expr, q->targets[k].expr))
                return false;
    return true;
}

/* ---- FOR UPDATE ---- */

/* The strongest lock asked of a table, or of one that a subquery reads. */
static uint8_t lock_of(const struct planner *p, const struct join_node *j)
{
    if (!j)
        return 0;
    if (j->is_leaf) {
        const struct rel *rel = p->b->rels[j->rel];
        return rel->kind == REL_SUBQUERY && rel->query->may_lock ? lock_of(p, rel->query->from)
                                                                 : rel->lock;
    }
    uint8_t left = lock_of(p, j->left), right = lock_of(p, j->right);
    return left > right ? left : right;
}

/* There is nothing to lock in a row of nulls: PostgreSQL refuses it, whatever the rows are. */
static int check_locked(const struct planner *p, const struct join_node *j, struct err *err)
{
    static const char *const names[] = {[KV_LOCK_KEY_SHARE] = "KEY SHARE",
                                        [KV_LOCK_SHARE] = "SHARE",
                                        [KV_LOCK_NO_KEY_UPDATE] = "NO KEY UPDATE",
                                        [KV_LOCK_UPDATE] = "UPDATE"};
    if (!j || j->is_leaf)
        return 0;
    uint8_t lock =
        j->type == PLAN_JOIN_LEFT || j->type == PLAN_JOIN_FULL ? lock_of(p, j->right) : 0;
    if (!lock && j->type == PLAN_JOIN_FULL)
        lock = lock_of(p, j->left);
    if (lock)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "FOR %s cannot be applied to the nullable side of an outer join",
                       names[lock]);
    int rc = check_locked(p, j->left, err);
    return rc ? rc : check_locked(p, j->right, err);
}

/* Does a subquery read columns that `side` lacks? */
static bool reads_beyond(const struct query *sub, const struct join_node *side)
{
    struct relset rels = {0};
    bool beyond = false;
    relset_add_join(&rels, side);
    for (uint32_t i = 0; i < sub->n_params; i++) {
        struct relset read = relset_of(sub->params[i].from);
        beyond |= !relset_subset(&read, &rels);
    }
    return beyond;
}

/* Pulling up is not optional where it shows: it decides which rows an expression can fail on, and
 * which rows are locked and checked again. */
static bool is_pullup_enabled(struct planner *p, const struct query *q, struct query *sub)
{
    return OPTIMIZATION(subquery_pullup) || q->command != PLAN_SELECT || q->locks || q->may_lock ||
           (query_traits(p->b, sub) & EXPR_FALLIBLE);
}

static int simplify_query(struct planner *p, struct query *q, struct err *err);

/* side: what the innermost outer join around `j` joins, and `j` is part of; else all of FROM. */
static int pull_up_all(struct planner *p, struct query *q, struct join_node *j,
                       const struct join_node *side, bool nullable, struct err *err)
{
    if (!j)
        return 0;
    if (j->is_leaf) {
        struct rel *rel = p->b->rels[j->rel];
        if (rel->kind == REL_CTE && !rel->cte->materialize) {
            rel->kind = REL_SUBQUERY;
            rel->query = rel->cte->query;
        }
        if (rel->kind != REL_SUBQUERY || !rel->query)
            return 0;
        int rc = simplify_query(p, rel->query, err);
        if (rc || (rc = join_width_check(p->b, q, err)))
            return rc;
        struct query *sub = rel->query;
        /* Its ORDER BY is what an array_agg or string_agg above sees, as in PostgreSQL. The terms
         * of one that reads its neighbours need a place below the outer join that has them all. */
        if (!is_pullup_enabled(p, q, sub) || !is_simple(sub) || sub->n_sort || rel->takes_writes ||
            !targets_allow(p, q, rel, nullable || q->n_sets, err) ||
            (q->n_sets && !are_distinct(sub)) ||
            (sub->n_params && (nullable || reads_beyond(sub, side) ||
                               reads_function(p, sub->from) || has_outer_rows(p, sub->from) ||
                               has_lateral(p, sub->from) || binds_outer(sub->from, false)))) {
            sub->locks |=
                sub->may_lock && !((q->locks || q->may_lock) && recheck_is_transparent(rel));
            return sub->locks || sub->may_lock ? check_locked(p, sub->from, err)
                                               : decorrelate_aggregates(p, sub, err);
        }
        return pull_up(p, q, j, err);
    }
    bool outer = j->type == PLAN_JOIN_LEFT, full = j->type == PLAN_JOIN_FULL;
    const struct join_node *left = outer || full ? j->left : side,
                           *right = outer || full ? j->right : side;
    int rc = pull_up_all(p, q, j->left, left, nullable || full, err);
    return rc ? rc : pull_up_all(p, q, j->right, right, nullable || outer || full, err);
}

/* ---- unnesting EXISTS and IN ---- */

static struct join_node *wrap_join(struct planner *p, struct join_node *left,
                                   struct join_node *right, uint8_t type, struct expr *on)
{
    struct join_node *j = arena_new(p->arena, struct join_node);
    j->type = type;
    j->left = left;
    j->right = right;
    j->on = on;
    return j;
}

/* The conditions of inner joins that read the outer query become part of WHERE. */
static void lift_outer(struct planner *p, struct query *sub, struct join_node *j)
{
    if (!j || j->is_leaf || j->type != PLAN_JOIN_INNER)
        return;
    lift_outer(p, sub, j->left);
    lift_outer(p, sub, j->right);
    if (!j->on || !(expr_traits(j->on) & EXPR_HAS_OUTER))
        return;
    sub->where = expr_both(p->arena, j->on, sub->where);
    j->on = NULL;
    if (!j->right)
        *j = *j->left;
}

/* Returns whether `q` only passes on the outer value in `slot`, which comes from further out. */
static bool passes_on(const struct query *q, uint32_t slot)
{
    for (uint32_t i = 0; i < q->n_params; i++)
        if (q->params[i].slot == slot)
            return query_param_is_passed_on(&q->params[i]);
    return false;
}

/* Returns whether a subquery in `j`, the FROM clause of `sub`, reads one of its neighbors or the
 * row that `sub` tests. Any other subquery has the same result for all rows of the join. */
static bool has_row_dependent_input(struct planner *p, const struct query *sub,
                                    const struct join_node *j)
{
    if (!j)
        return false;
    if (!j->is_leaf)
        return has_row_dependent_input(p, sub, j->left) ||
               has_row_dependent_input(p, sub, j->right);

    const struct rel *rel = p->b->rels[j->rel];
    const struct query *input = rel->kind == REL_SUBQUERY ? rel->query : NULL;
    for (uint32_t i = 0; input && i < input->n_params; i++)
        if (!passes_on(sub, input->params[i].slot))
            return true;
    return false;
}

static bool can_unnest(struct planner *p, const struct query *sub)
{
    if (binds_outer(sub->from, false))
        return false;
    if (!is_simple(sub) || reads_function(p, sub->from) || has_outer_rows(p, sub->from) ||
        has_row_dependent_input(p, sub, sub->from))
        return false;
    for (uint32_t i = 0; i < sub->n_params; i++)
        if (expr_traits(sub->params[i].from) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY))
            return false;
    return !sub->where || !(expr_traits(sub->where) & EXPR_HAS_VOLATILE);
}

/* Params may be used below the top level of the subquery (in a nested subquery): only WHERE and
 * targets are rewritten here. */
static int substitute_params(struct planner *p, struct query *sub, struct err *err)
{
    struct slot_args slots = {sub->params, sub->n_params};
    struct change_all c = {p, change_slot, &slots, err, 0, false};
    sub->n_params = 0;
    change_query(&c, sub);
    return c.rc;
}

/* Whether there is a row does not depend on a LIMIT that lets one through. */
static int rewrite_link(struct planner *p, const struct sub_link *link, struct err *err)
{
    struct query *q = link->query;
    q->is_in_exists = link->kind == PLAN_SUB_EXISTS;
    int rc = rewrite_query(p, q, err);
    if (!rc && q->is_in_exists && q->limit && !q->offset && !q->locks &&
        is_known_positive(p, q->limit))
        q->limit = NULL;
    return rc;
}

static bool is_rechecked(const struct query *q)
{
    return q->locks || q->may_lock || q->command == PLAN_UPDATE || q->command == PLAN_DELETE;
}

static bool reads_both_queries(const struct expr *e)
{
    uint32_t traits = expr_traits(e);
    return (traits & EXPR_HAS_OUTER) && (traits & EXPR_HAS_COLUMN);
}

/* Returns whether a recheck would miss the subquery if it became a join. Without a copy in
 * q->recheck, a recheck knows only the equalities of a semi-join (recheck.h). */
static bool is_needed_by_recheck(struct planner *p, const struct query *q,
                                 const struct sub_link *link, bool is_negated)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    if (q->recheck || !is_rechecked(q))
        return false;
    if (link->is_run_anew || is_negated)
        return link->is_run_anew || link->kind != PLAN_SUB_EXISTS;
    split_terms(p->arena, link->query->where, &terms, &n, &cap);
    if (link->kind != PLAN_SUB_EXISTS)
        split_terms(p->arena, link->query->targets[0].expr, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++)
        if (reads_both_queries(terms[i]) &&
            (!recheck_is_equality(terms[i]) || reads_both_queries(terms[i]->args[0]) ||
             reads_both_queries(terms[i]->args[1])))
            return true;
    return false;
}

static int unnest_term(struct planner *p, struct query *q, struct expr *term, bool *done,
                       struct err *err)
{
    *done = false;
    bool negated = term->op == EXPR_NOT;
    const struct expr *e = negated ? term->args[0] : term;
    if (e->op != EXPR_SUBQUERY || !q->from)
        return 0;
    struct sub_link *link = e->extra;
    bool exists = link->kind == PLAN_SUB_EXISTS;
    if (!exists && !(link->kind == PLAN_SUB_ANY && link->is_in))
        return 0;
    struct query *sub = link->query;
    int rc = rewrite_link(p, link, err);
    if (rc || !can_unnest(p, sub) || !join_width_allows(p->b, q, sub))
        return rc;
    if (link->is_shared || is_row_independent(e)) /* The latter is a one-time filter. */
        return 0;
    lift_outer(p, sub, sub->from);
    if (is_needed_by_recheck(p, q, link, negated))
        return 0;
    struct expr *match = exists ? NULL : sub->targets[0].expr;
    if (negated && !exists) {
        /* NOT IN needs SQL's null rule: only a single equality, whose two sides are known apart, is
         * done by the join. */
        if (match->op != EXPR_FUNC || match->n_args != 2 || sub->n_params > 1)
            return 0;
        if (sub->where && (expr_traits(sub->where) & EXPR_HAS_OUTER))
            return 0;
    }
    rc = substitute_params(p, sub, err);
    if (rc)
        return rc;
    if (!exists)
        match = sub->targets[0].expr;
    struct join_node *right = sub->from;
    struct expr *on = match;
    if (sub->where) {
        if (negated && !exists)
            right = wrap_join(p, right, NULL, PLAN_JOIN_INNER, sub->where);
        else
            on = expr_both(p->arena, match, sub->where);
    }
    q->from = wrap_join(p, q->from, right, negated ? PLAN_JOIN_ANTI : PLAN_JOIN_SEMI, on);
    q->from->null_aware = negated && !exists;
    q->from->is_run_anew = link->is_run_anew;
    *done = true;
    return 0;
}

/* What a semi-join asks of its left rows alone is asked before it: it may guard the rest. */
static void ask_before(struct planner *p, struct query *q)
{
    struct join_node *semi = q->from;
    struct relset right = {0};
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, kept = 0;
    if (semi->type != PLAN_JOIN_SEMI || !semi->on)
        return;
    relset_add_join(&right, semi->right);
    split_terms(p->arena, semi->on, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++) {
        struct relset reads = relset_of(terms[i]);
        if (!is_row_independent(terms[i]) &&
            (relset_overlap(&reads, &right) ||
             (expr_traits(terms[i]) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY))))
            terms[kept++] = terms[i];
        else
            q->where = expr_both(p->arena, q->where, terms[i]);
    }
    semi->on = kept ? expr_and(p->arena, terms, kept) : NULL;
}

/* A row that found no partner keeps it that way after a wait, as in PostgreSQL: NOT EXISTS is not
 * asked again once it is a join. */
static void drop_recheck(struct planner *p, struct query *q, const bool *anti, uint32_t n_where)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, kept = 0;
    split_terms(p->arena, q->recheck, &terms, &n, &cap);
    if (n != n_where)
        return;
    for (uint32_t i = 0; i < n; i++)
        if (!anti[i])
            terms[kept++] = terms[i];
    q->recheck = expr_and(p->arena, terms, kept);
}

static bool has_full_join(const struct join_node *j)
{
    return j && !j->is_leaf &&
           (j->type == PLAN_JOIN_FULL || has_full_join(j->left) || has_full_join(j->right));
}

/* Moves EXISTS and IN from the conditions of the topmost inner joins to WHERE. */
static void lift_subqueries(struct planner *p, struct query *q, struct join_node *j)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, kept = 0;
    if (!j || j->is_leaf || j->type != PLAN_JOIN_INNER || !j->right)
        return;
    lift_subqueries(p, q, j->left);
    if (!j->on ||
        (expr_traits(j->on) & (EXPR_HAS_SUBQUERY | EXPR_HAS_VOLATILE)) != EXPR_HAS_SUBQUERY)
        return;
    split_terms(p->arena, j->on, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++) {
        if (terms[i]->op == EXPR_SUBQUERY)
            q->where = expr_both(p->arena, terms[i], q->where);
        else
            terms[kept++] = terms[i];
    }
    j->on = kept ? expr_and(p->arena, terms, kept) : NULL;
}

static int unnest(struct planner *p, struct query *q, struct err *err)
{
    /* Unnesting decides what is checked again after a wait, and can reduce a FULL JOIN. It also
     * decides how often a volatile input of a subquery runs. */
    bool is_volatile = q->where && (expr_traits(q->where) & EXPR_HAS_VOLATILE);
    bool is_enabled = OPTIMIZATION(subquery_unnesting) || is_volatile || is_rechecked(q) ||
                      has_full_join(q->from);
    if (is_enabled && q->command == PLAN_SELECT && !q->locks && !q->may_lock && !q->recheck &&
        !p->b->has_guards)
        lift_subqueries(p, q, q->from);
    if (!q->where || !p->opt->unnest || !is_enabled)
        return 0;
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, kept = 0;
    split_terms(p->arena, q->where, &terms, &n, &cap);
    bool *anti = arena_array(p->arena, bool, n + 1);
    q->where = NULL;
    for (uint32_t i = 0; i < n; i++) {
        bool done;
        bool is_plain_read = q->command == PLAN_SELECT && !is_rechecked(q) && !q->recheck;
        if ((is_plain_read && !p->b->has_guards && rewrite_quantifier(p, &terms[i], err)) ||
            unnest_term(p, q, terms[i], &done, err))
            return err->code;
        if (done)
            ask_before(p, q);
        anti[i] = done && q->from->type == PLAN_JOIN_ANTI && !q->from->null_aware &&
                  !q->from->is_run_anew;
        if (!done)
            terms[kept++] = terms[i];
    }
    if (kept)
        q->where = expr_both(p->arena, expr_and(p->arena, terms, kept), q->where);
    if (q->recheck)
        drop_recheck(p, q, anti, n);
    return 0;
}

/* ---- outer joins that a condition above makes inner ---- */

/* Adds the relations whose nulls no row that passes the condition has. */
static void add_needed(struct planner *p, struct expr *condition, struct relset *needed)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    split_terms(p->arena, condition, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++) {
        struct relset read = relset_of(terms[i]);
        for (uint32_t rel = relset_next(&read, 0); rel < REL_MAX; rel = relset_next(&read, rel + 1))
            if (!relset_has(needed, rel) && expr_strict_in(terms[i], rel))
                relset_add(needed, rel);
    }
}

static bool is_needed(const struct relset *needed, const struct join_node *j)
{
    struct relset given = {0};
    relset_add_join(&given, j);
    return relset_overlap(needed, &given);
}

/* An outer join whose side of nulls is needed keeps no row of it. */
static void reduce_type(struct join_node *j, const struct relset *needed)
{
    if (j->type == PLAN_JOIN_FULL && is_needed(needed, j->left)) {
        j->type = PLAN_JOIN_LEFT;
    } else if (j->type == PLAN_JOIN_FULL && is_needed(needed, j->right)) {
        struct join_node *kept = j->right;
        j->right = j->left;
        j->left = kept;
        j->type = PLAN_JOIN_LEFT;
    }
    if (j->type == PLAN_JOIN_LEFT && is_needed(needed, j->right))
        j->type = PLAN_JOIN_INNER;
}

/* What is needed above a join is needed of the side whose rows it does not make up; what its own
 * condition needs, of the side that gives only rows that met it. */
static void reduce_outer(struct planner *p, struct join_node *j, const struct relset *needed)
{
    if (!j || j->is_leaf)
        return;
    reduce_type(j, needed);
    struct relset none = {0}, met = {0};
    if (j->type == PLAN_JOIN_FULL) {
        reduce_outer(p, j->left, &none);
        reduce_outer(p, j->right, &none);
        return;
    }
    if (!j->null_aware)
        add_needed(p, j->on, &met);
    bool all_met = j->type == PLAN_JOIN_INNER || j->type == PLAN_JOIN_SEMI;
    if (all_met)
        relset_join(&met, needed);
    reduce_outer(p, j->left, all_met ? &met : needed);
    reduce_outer(p, j->right, &met);
}

/* ---- all of it ---- */

static int fold_join(struct planner *p, struct join_node *j, struct err *err)
{
    if (!j || j->is_leaf)
        return 0;
    int rc = fold_one(p, &j->on, err);
    if (rc == 0 && j->on && j->on->op == EXPR_CONST && !j->on->value.null && j->on->value.u.b)
        j->on = NULL;
    if (rc == 0)
        rc = fold_join(p, j->left, err);
    return rc ? rc : fold_join(p, j->right, err);
}

static int fold_query(struct planner *p, struct query *q, struct err *err)
{
    int rc = fold_join(p, q->from, err);
    if (rc == 0)
        rc = fold_one(p, &q->where, err);
    if (rc == 0)
        rc = fold_one(p, &q->recheck, err);
    if (rc == 0)
        rc = fold_one(p, &q->limit, err);
    if (rc == 0)
        rc = fold_one(p, &q->offset, err);
    /* With grouping, what follows it is found again by being equal to what was grouped: all of it
     * stays as written. */
    bool keep = q->has_agg || q->has_window || q->has_srf;
    for (uint32_t i = 0; rc == 0 && !keep && i < q->n_targets; i++)
        rc = fold_one(p, &q->targets[i].expr, err);
    for (uint32_t i = 0; rc == 0 && q->set_exprs && i < p->b->rels[q->target_rel]->n_visible; i++)
        rc = fold_one(p, &q->set_exprs[i], err);
    return rc;
}

static bool rewrite_subqueries(const struct expr *e, void *arg, bool *stop)
{
    struct change_all *c = arg;
    if (e->op == EXPR_SUBQUERY && c->rc == 0) {
        c->rc = rewrite_link(c->p, e->extra, c->err);
        *stop = c->rc != 0;
    }
    return true;
}

static void rewrite_within(void *arg, struct expr **e)
{
    struct change_all *c = arg;
    if (*e && c->rc == 0)
        expr_walk(*e, rewrite_subqueries, c);
}

static int rewrite_inner(struct planner *p, struct query *q, struct err *err)
{
    struct change_all c = {p, NULL, NULL, err, 0, false};
    visit_query(p, q, rewrite_within, &c);
    return c.rc;
}

static int simplify_query(struct planner *p, struct query *q, struct err *err)
{
    if (q->rewritten)
        return 0;
    q->rewritten = true;
    choose_ctes(p, q);
    share_subqueries(p, q);
    int rc = expand_columns(p, q, err);
    if (rc == 0)
        rc = join_width_check(p->b, q, err);
    for (uint32_t i = 0; rc == 0 && i < q->n_ctes; i++)
        if (q->ctes[i]->materialize)
            rc = rewrite_query(p, q->ctes[i]->query, err);
    for (uint32_t i = 0; rc == 0 && i < q->n_arms; i++)
        rc = rewrite_query(p, q->arms[i], err);
    if (rc == 0)
        rc = pull_up_all(p, q, q->from, q->from, false, err);
    if (rc == 0)
        rc = pull_up_single_row_values(p, q, err);
    if (rc == 0)
        rc = probe_query(p, q, err);
    if (rc == 0)
        rc = fold_query(p, q, err);
    if (rc == 0)
        rc = unnest(p, q, err);
    if (rc == 0)
        rc = rewrite_inner(p, q, err);
    if (rc == 0) {
        struct relset needed = {0};
        add_needed(p, q->where, &needed);
        /* Whether a FULL JOIN or a locking clause is accepted depends on the reduction. */
        if (OPTIMIZATION(outer_join_reduction) || q->locks || q->may_lock || has_full_join(q->from))
            reduce_outer(p, q->from, &needed);
        rewrite_null_equalities(p, q);
        propagate_constants(p, q);
        put_left_joins_last(p, q);
        rc = rewrite_key_counts(p, q, err);
    }
    return rc || !q->locks ? rc : check_locked(p, q->from, err);
}

int rewrite_query(struct planner *p, struct query *q, struct err *err)
{
    if (q->rewritten)
        return 0;
    int rc = simplify_query(p, q, err);
    return rc ? rc : decorrelate_aggregates(p, q, err);
}
