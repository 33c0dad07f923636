/* access_switch.c: keeps the index plan for a condition that a switch can turn off.
 *
 * A switch is a part of a condition that has one value for a whole scan, such as the second arm of
 *
 *     tenant = current_tenant() OR current_setting('app.staff') = 'yes'
 *
 * No index serves the whole condition. The scan therefore gets a second plan for the case that the
 * switch is off, and an EITHER node tests the switch each time it starts. The first plan has the
 * original condition and is always right, so it also runs if the switch raises an error.
 *
 * A switch that reads only the statement's parameters is left to the plan variants (param_probe.h).
 */
#include "base/config/optimization.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/node/param_probe.h"
#include "types/type/user_type.h"

enum {
    GAIN_MIN = 4, /* The second plan must read this many times fewer rows. */
    TRIES_MAX = 4,
    QUERIES_MAX = 4,
};

/* While `on` is not true, a condition passes the same rows as `rest`. */
struct reduction {
    struct expr *on, *rest;
};

static bool is_switch(const struct expr *e)
{
    return e->op != EXPR_CONST && is_row_independent(e) && !param_probe_accepts(e) &&
           !(expr_traits(e) & EXPR_HAS_VOLATILE);
}

/* Returns the conjuncts of `arm` that are switches, or NULL if it has none. */
static struct expr *find_conjunct_switches(struct planner *p, const struct expr *arm)
{
    struct expr *all = NULL;
    for (uint32_t i = 0; arm->op == EXPR_AND && i < arm->n_args; i++)
        if (is_switch(arm->args[i]))
            all = expr_both(p->arena, all, arm->args[i]);
    return all;
}

/* Drops the arms that are switches. With `drops_mixed_arms`, it also drops those that need a
 * switch, and succeeds only if there is such an arm. */
static bool reduce_or(struct planner *p, const struct expr *term, bool drops_mixed_arms,
                      struct reduction *out)
{
    struct expr **switches = arena_array(p->arena, struct expr *, term->n_args);
    struct expr **rest = arena_array(p->arena, struct expr *, term->n_args);
    uint32_t switch_count = 0, rest_count = 0;
    bool has_mixed_arm = false;
    for (uint32_t i = 0; i < term->n_args; i++) {
        struct expr *arm = term->args[i], *on = is_switch(arm) ? arm : NULL;
        if (!on && drops_mixed_arms)
            on = find_conjunct_switches(p, arm);
        has_mixed_arm |= on && on != arm;
        if (on)
            switches[switch_count++] = on;
        else
            rest[rest_count++] = arm;
    }

    if (!switch_count || !rest_count || has_mixed_arm != drops_mixed_arms)
        return false;
    *out = (struct reduction){expr_or(p->arena, switches, switch_count),
                              expr_or(p->arena, rest, rest_count)};
    return true;
}

/* Keeps the first branch of a CASE that reads the row. */
static bool reduce_case(struct planner *p, const struct expr *term, struct reduction *out)
{
    struct expr **switches = arena_array(p->arena, struct expr *, term->n_args);
    uint32_t count = 0, at = 0;
    for (; at + 1 < term->n_args; at += 2) {
        if (!is_switch(term->args[at]))
            return false;
        if (!is_row_independent(term->args[at + 1]))
            break;
        switches[count++] = term->args[at];
    }
    if (at == term->n_args)
        return false;

    if (at + 1 < term->n_args) {
        struct expr *is_skipped = switches[count++] =
            expr_new(p->arena, EXPR_BOOL_TEST, TYPE_BOOL, -1, 1);
        is_skipped->sub = EXPR_IS_NOT_TRUE;
        is_skipped->args[0] = term->args[at++];
    }
    *out = (struct reduction){expr_or(p->arena, switches, count), term->args[at]};
    return true;
}

/* Reduces `a = coalesce(value, a)` to `a = value`. */
static bool reduce_coalesce(struct planner *p, const struct expr *term, struct reduction *out)
{
    for (uint32_t side = 0; term->oper && term->n_args == 2 && side < 2; side++) {
        const struct expr *e = term->args[side];
        if (e->op != EXPR_COALESCE || is_row_independent(e) || !is_switch(e->args[0]) ||
            e->args[0]->type != e->type || type_is_record(e->type))
            continue;

        *out = (struct reduction){expr_null_test(p->arena, e->args[0], false),
                                  expr_clone(p->arena, term)};
        out->rest->args[side] = e->args[0];
        return true;
    }
    return false;
}

static bool reduce(struct planner *p, const struct expr *term, bool drops_mixed_arms,
                   struct reduction *out)
{
    if (term->op == EXPR_OR)
        return reduce_or(p, term, drops_mixed_arms, out);
    if (drops_mixed_arms)
        return false;
    if (term->op == EXPR_CASE)
        return !term->sub && reduce_case(p, term, out);
    return term->op == EXPR_FUNC && reduce_coalesce(p, term, out);
}

/* Both plans get a copy of the conditions, and with it of each subquery that reads the row. */
static bool may_plan_again(const struct planner *p, const struct search *s)
{
    for (uint32_t t = 0; p->b->n_queries > QUERIES_MAX && t < s->n_terms; t++)
        if (!may_copy_expr(s->terms[t]))
            return false;
    return !(p->statement_traits & EXPR_SETS_SETTING);
}

/* Returns whether the plan would test a term that can fail before one that precedes it in `s`. */
static bool may_fail_early(struct planner *p, const struct search *s)
{
    enum { UNSAFE_TRAITS = EXPR_FALLIBLE | EXPR_HAS_SUBQUERY | EXPR_HAS_VOLATILE };
    struct expr **ordered = order_terms(p, s->terms, s->n_terms);
    uint32_t latest = 0;
    bool follows_row_term = false;
    for (uint32_t t = 0; t < s->n_terms; t++) {
        uint32_t position = 0;
        while (ordered[position] != s->terms[t])
            position++;

        bool is_one_time = is_row_independent(s->terms[t]);
        bool overtakes = position < latest || (is_one_time && follows_row_term);
        if (overtakes && (expr_traits(s->terms[t]) & UNSAFE_TRAITS))
            return true;

        latest = position > latest ? position : latest;
        follows_row_term |= !is_one_time;
    }
    return false;
}

/* Plans the search with `rest` in the place of `term`, which several policies may have added. The
 * terms keep their order, because an earlier one may protect a later one from an error, or be a
 * policy. */
static struct pnode *plan_reduced(struct planner *p, const struct search *s,
                                  const struct expr *term, struct expr *rest)
{
    struct search reduced = {.rel = s->rel, .n_order = s->n_order, .order = s->order};
    uint32_t capacity = 0;
    for (uint32_t t = 0; t < s->n_terms; t++)
        split_terms(p->arena, expr_equal(s->terms[t], term) ? rest : s->terms[t], &reduced.terms,
                    &reduced.n_terms, &capacity);

    /* A filter sorts its terms by cost, but not the conjuncts of one term. */
    if (may_fail_early(p, &reduced)) {
        struct expr *all = expr_and(p->arena, reduced.terms, reduced.n_terms);
        reduced.terms = arena_memdup(p->arena, &all, sizeof(struct expr *));
        reduced.n_terms = 1;
    }
    return choose_path(p, &reduced);
}

/* Compares the plans while the switch is off. Both then return the same rows. */
static bool is_better(struct planner *p, const struct search *s, struct pnode *off,
                      const struct pnode *general)
{
    struct pnode *other = arena_memdup(p->arena, general, sizeof *general);
    other->rows = off->rows;
    return rows_covered(off) * GAIN_MIN < rows_covered(other) &&
           cost_in_order(p, off, s->order, s->n_order) <
               cost_in_order(p, other, s->order, s->n_order);
}

/* The estimates are those of `off`. Most executions use it, or the index would not exist. */
static struct pnode *make_choice(struct planner *p, const struct search *s, struct expr *on,
                                 struct pnode *general, struct pnode *off)
{
    struct pnode columns = {0};
    choose_table_columns(p, &columns, s->rel);
    bool is_ordered = s->n_order && (general->n_order || (off->n_order && p->limit));
    if (is_ordered) {
        general = node_sort(p, general, s->order, s->n_order, NULL, NULL);
        off = node_sort(p, off, s->order, s->n_order, NULL, NULL);
    }

    /* Rows from several nodes are merged by their sort columns. */
    struct expr **outs = arena_array(p->arena, struct expr *, columns.n_outs + s->n_order);
    for (uint32_t i = 0; i < columns.n_outs; i++)
        outs[i] = columns.outs[i];
    columns.outs = outs;
    for (uint32_t i = 0; is_ordered && i < s->n_order; i++)
        if (node_find(&columns, s->order[i].expr) < 0)
            outs[columns.n_outs++] = s->order[i].expr;

    struct pnode *n = node_new(p, PLAN_OP_EITHER, node_project(p, general, outs, columns.n_outs),
                               node_project(p, off, outs, columns.n_outs));
    n->n_order = is_ordered ? n->n_order : 0;
    n->rows = off->rows;
    node_price(p, n);
    n->terms = arena_memdup(p->arena, &on, sizeof(struct expr *));
    n->n_terms = 1;
    n->cost = off->cost;
    n->startup = off->startup;
    return n;
}

struct pnode *add_switch_plans(struct planner *p, const struct search *s, struct pnode *general)
{
    if (!OPTIMIZATION(switch_plans) || general->cost < (double)OPTIMIZATION(adaptive_scan_cost))
        return general;

    struct pnode *best = general;
    for (uint32_t t = 0, tries = 0; t < s->n_terms; t++) {
        for (int drops_mixed_arms = 0; drops_mixed_arms < 2 && tries < TRIES_MAX;
             drops_mixed_arms++) {
            struct reduction r = {0};
            if (!reduce(p, s->terms[t], drops_mixed_arms, &r) || !may_plan_again(p, s) ||
                expr_is_listed(s->terms, t, s->terms[t]))
                continue;

            tries++;
            struct pnode *off = plan_reduced(p, s, s->terms[t], r.rest);
            if (OPTIMIZATION_CHOOSES(switch_plans, is_better(p, s, off, general))) {
                best = make_choice(p, s, r.on, best, off);
                break;
            }
        }
    }
    return best;
}
