/* limit_trial.c: combines a plan that stops early with one that reads all rows. */
#include <math.h>

#include "base/config/optimization.h"
#include "planner/opt/limit_int.h"
#include "planner/opt/node/speculation.h"

/* The share of the trials that are expected to fail. */
#define FAILURE_SHARE 0.1
/* A page that is expected to cost more than this share of the whole is not worth its risk. */
#define PAGE_COST_SHARE_MAX 0.7
/* A page that is likely to succeed may exceed its estimate by this factor. */
#define PAGE_MARGIN 4.0

static bool may_copy_exprs(struct expr *const *exprs, uint32_t count)
{
    for (uint32_t i = 0; exprs && i < count; i++)
        if (!may_copy_expr(exprs[i]))
            return false;
    return true;
}

/* Returns whether a plan may contain both `n` and another plan with the same expressions. */
static bool may_repeat(const struct pnode *n)
{
    if (!n)
        return true;

    for (uint32_t i = 0; i < n->n_tests; i++)
        if (!may_copy_expr(n->tests[i].value))
            return false;
    return n->kind != PLAN_OP_APPLY && may_copy_exprs(n->terms, n->n_terms) &&
           may_copy_exprs(n->defs, n->n_outs) && may_copy_exprs(n->left_keys, n->n_keys) &&
           may_copy_exprs(n->calls, n->n_calls) && may_repeat(n->child[0]) &&
           may_repeat(n->child[1]);
}

/* Copies the operators that a failed trial interrupts, so that their row counts teach nothing. */
static struct pnode *copy_without_learning(struct planner *p, const struct pnode *n)
{
    struct pnode *copy = arena_memdup(p->arena, n, sizeof *n);
    copy->learned = NULL;
    copy->set = 0;
    if (n->child[0] && n->kind != PLAN_OP_SORT)
        copy->child[0] = copy_without_learning(p, n->child[0]);
    return copy;
}

/* Returns the share of the rows of its scans and joins that `page` can process for `budget`. */
static double find_affordable_share(const struct pnode *page, double budget)
{
    while (page->kind == PLAN_OP_PROJECT || page->kind == PLAN_OP_FILTER ||
           page->kind == PLAN_OP_LIMIT || page->kind == PLAN_OP_AGGREGATE ||
           page->kind == PLAN_OP_DISTINCT)
        page = page->child[0];

    double cost = page->cost - page->startup + page->rows * ROW_ABOVE;
    return fmin(fmax((budget - page->startup) / fmax(cost, ROW_ABOVE), 1e-12), 1e12);
}

/* Makes groups that stream in the query's whole order end after the page. */
static struct pnode *end_groups(struct planner *p, const struct query *q,
                                const struct expr_order *order, struct pnode *groups)
{
    struct limited l = {.p = p, .order = order, .taken = limit_count_taken(p, q)};
    bool has_final_rows = q->having || groups->kind == PLAN_OP_DISTINCT;
    if (!has_final_rows || !node_ordered_by(groups, l.order, q->n_sort))
        return groups;

    double rows = limit_value(l.taken, NULL);
    return q->with_ties ? limit_add_cut(&l, groups, q->n_sort, false, rows)
                        : limit_add_node(&l, groups, rows);
}

struct pnode *limit_choose_plan(struct planner *p, const struct query *q, struct pnode *page,
                                struct pnode *all, const struct limit_fallback *fallback)
{
    double budget = TRIAL_COST_SHARE * all->cost, cost_max = budget;
    if (!fallback->is_required) {
        budget = fmin(fmax(budget, PAGE_MARGIN * fallback->least_cost), all->cost);
        cost_max = PAGE_COST_SHARE_MAX * all->cost;
    }
    if (!OPTIMIZATION_CHOOSES(page_trial, fallback->least_cost < cost_max))
        return all;
    if (!may_repeat(page))
        return fallback->is_required ? all : page;

    page = node_project(p, end_groups(p, q, fallback->order, page), all->outs, all->n_outs);
    struct pnode *trial = node_new(p, PLAN_OP_EITHER, copy_without_learning(p, page), all);
    trial->trial_share = (float)find_affordable_share(page, budget);
    trial->n_order = 0;
    node_price(p, trial);
    trial->startup = trial->cost = fallback->least_cost + FAILURE_SHARE * all->cost;
    return trial;
}

static bool may_search_far(const struct pnode *first)
{
    while (first->kind == PLAN_OP_PROJECT || first->kind == PLAN_OP_LIMIT)
        first = first->child[0];

    /* One of the filter's conditions only excludes the nulls. */
    return first->kind == PLAN_OP_FILTER && first->n_terms > 1 &&
           first->child[0]->kind == PLAN_OP_LOOKUP_JOIN;
}

/* The fallback tests rows beyond the first match, which the search would never have reached. */
static bool may_test_all_rows(const struct pnode *n)
{
    if (!n)
        return true;

    for (uint32_t i = 0; i < n->n_terms; i++)
        if (!may_speculate(n->terms[i]))
            return false;
    return may_test_all_rows(n->child[0]) && may_test_all_rows(n->child[1]);
}

static struct pnode *copy_plan(struct planner *p, const struct pnode *n)
{
    if (!n)
        return NULL;

    struct pnode *copy = arena_memdup(p->arena, n, sizeof *n);
    copy->child[0] = copy_plan(p, n->child[0]);
    copy->child[1] = copy_plan(p, n->child[1]);
    return copy;
}

struct pnode *limit_try_extremes(struct planner *p, struct pnode *firsts, const struct pnode *all)
{
    if (firsts->kind == PLAN_OP_APPEND) {
        for (int i = 0; i < 2; i++)
            firsts->child[i] = limit_try_extremes(p, firsts->child[i], all);
        return firsts;
    }
    if (!OPTIMIZATION(page_trial) || !may_search_far(firsts) || !may_repeat(all) ||
        !may_test_all_rows(all))
        return firsts;

    struct limit_fallback fallback = {.least_cost = firsts->cost};
    struct pnode *rows = node_project(p, copy_plan(p, all), firsts->outs, firsts->n_outs);
    struct pnode *chosen = limit_choose_plan(p, &(struct query){0}, firsts, rows, &fallback);
    return chosen == rows ? firsts : chosen;
}

struct pnode *limit_choose_distinct(struct planner *p, const struct query *q,
                                    struct pnode *distinct, struct pnode *all,
                                    const struct expr_order *order)
{
    double taken = limit_value(q->limit, q->offset);
    if (taken >= distinct->rows || !node_ordered_by(distinct, order, q->n_sort))
        return all;
    if (!limit_count_taken(p, q))
        return distinct;

    /* At best, the first rows all differ. The budget limits the loss if they do not. */
    struct limit_fallback fallback = {.least_cost = cost_of_part(distinct->child[0], taken),
                                      .order = order};
    return limit_choose_plan(p, q, distinct, all, &fallback);
}
