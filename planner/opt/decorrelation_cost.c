/* decorrelation_cost.c: plans a correlated aggregate for one key and for all keys. */
#include "planner/opt/decorrelation_cost.h"

#include <math.h>

#include "planner/rewrite/used.h"

#define INDEXED_RUNS_MIN 100
/* Unlike the runs, a scan with a selective key filter uses all cores and decodes one column. */
#define FILTERED_SCAN_SHARE 0.5

/* Plans `from` with those terms of `where` that have no subquery and read only `from`. */
static int plan_trial(struct planner *trial, struct join_node *from, struct expr *where,
                      struct pnode **out, struct err *err)
{
    struct relset rels = {0};
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, kept = 0;
    relset_add_join(&rels, from);
    split_terms(trial->arena, where, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++) {
        struct relset read = relset_of(terms[i]);
        if (relset_subset(&read, &rels) && !(expr_traits(terms[i]) & EXPR_HAS_SUBQUERY))
            terms[kept++] = terms[i];
    }
    return plan_from(trial, from, terms, kept, NULL, 0, out, err);
}

/* Estimates for how many outer values the subquery would run in the scans of the tables that it
 * refers to. */
static int estimate_runs(struct planner *trial, const struct decorrelation_offer *d, double *out,
                         struct err *err)
{
    struct relset outer = relset_of(d->subquery);
    double rows = 1;
    for (uint32_t i = 0; i < trial->b->n_rels; i++) {
        struct pnode *scan = NULL;
        if (!relset_has(&outer, i))
            continue;
        struct rel *rel = trial->b->rels[i];
        if (rel->kind == REL_TABLE && !rel->partitioned && rel->object->relation->schema &&
            plan_trial(trial, bind_leaf(trial->b, rel), d->condition, &scan, err))
            return err->code;
        rows *= scan ? scan->rows : STAT_DEFAULT_DISTINCT;
    }
    *out = exprs_distinct(trial, d->subquery->args, d->subquery->n_args, rows);
    return 0;
}

int judge_decorrelation(struct planner *p, const struct decorrelation_offer *d, bool *is_refused,
                        struct err *err)
{
    struct query *inner = ((const struct sub_link *)d->subquery->extra)->query;
    const double grouped_row_us = 0.02;
    struct arena *arena = p->arena;
    struct planner_options options = *p->opt;
    options.judge = NULL;
    options.advice = NULL;
    options.seed = 0;
    struct planner trial = {.b = p->b, .opt = &options, .arena = arena};
    reset_used(&trial);
    mark_used(&trial, inner);
    struct pnode *one, *all;
    double runs = 0;
    if (estimate_runs(&trial, d, &runs, err))
        return err->code;
    /* Other joins may leave far fewer runs than this. The grouped subquery is then joined by its
     * index too (parameterized_path.h). */
    *is_refused = d->has_index && runs < INDEXED_RUNS_MIN;
    if (*is_refused)
        return 0;
    if (plan_trial(&trial, inner->from, inner->where, &one, err) ||
        plan_from(&trial, inner->from, d->local, d->n_local, NULL, 0, &all, err))
        return err->code;
    /* The join's key filter spares a single table all work but its scan. */
    double joined = inner->from->is_leaf ? fmin(all->cost, 2 * one->cost)
                                         : all->cost + all->rows * grouped_row_us;
    if (d->has_index)
        joined = all->cost * FILTERED_SCAN_SHARE;
    *is_refused = runs * (one->cost + one->rows * grouped_row_us) < joined;
    return 0;
}
