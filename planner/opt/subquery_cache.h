/* subquery_cache.h: adaptive caching of correlated subqueries.
 *
 * This applies to a subquery that is correlated with the outer query by equalities:
 *
 *     SELECT (SELECT sum(amount) FROM line WHERE line.order_id = o.id) FROM orders o
 *
 * The planner builds two plans for the subquery's FROM and WHERE. The first runs once per outer
 * row. The second reads the rows for all keys and stores them by key (struct plan_kept). The
 * executor chooses between them at run time. Both return the same rows, so the operators above them
 * (aggregate, LIMIT, EXISTS) are the same in both cases.
 */
#ifndef CAIRN_PLANNER_OPT_SUBQUERY_CACHE_H
#define CAIRN_PLANNER_OPT_SUBQUERY_CACHE_H

#include "planner/opt/node/opt.h"

/* Returns whether `q` is correlated and may depend on a setting that its statement changes. It must
 * then run for each outer row, and keep nothing from one run to the next. */
bool subquery_sees_changed_setting(const struct planner *p, const struct query *q);

/* A grouped view or subquery that is the whole FROM of a correlated subquery. */
struct cached_view {
    struct rel *rel;     /* NULL if there is none whose rows may be cached. */
    struct query *query; /* Its query, before any condition of the subquery was pushed into it. */
};
/* Must be called before the FROM of `q` is planned, and only if `q` needs all of its rows. */
struct cached_view subquery_cache_save_view(struct planner *p, const struct query *q);

/* Adds the cached alternative to a subquery's plan. On entry, *rows is the per-row plan for the
 * FROM clause of `q` and the conditions `terms`. It is replaced by a node with both plans if
 * caching is possible and worthwhile. Returns 0 or an error code. */
int plan_kept(struct planner *p, const struct query *q, const struct cached_view *view,
              struct expr **terms, uint32_t n_terms, struct pnode **rows,
              struct err *err) MUST_CHECK;
/* Adds the cached alternative to `one`, the plan of a join input from parameterized_path.h.
 * `terms` are the join conditions with parameters in place of the outer columns. `all` is the
 * input's ordinary plan, which must read no outer value. Returns NULL if no term is a key. */
struct pnode *cache_parameterized_plan(struct planner *p, struct pnode *all, struct pnode *one,
                                       struct expr **terms, uint32_t n_terms);

#endif
