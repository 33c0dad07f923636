/* access_ordered.c: alternatives to an ordered scan for a filter with ORDER BY and LIMIT.
 *
 * A scan in the order of the ORDER BY is cheap only if matching rows come early. If they are rarer
 * than estimated, or lie together at the far end, it reads the whole table. An index on the filter
 * reads only the matching rows, so it is preferred even at a somewhat higher cost.
 */
#include <math.h>

#include "base/config/optimization.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/node/guided_search.h"
#include "planner/opt/node/speculation.h"

enum {
    SELECTIVE_RATIO =
        16,          /* A selective index covers at most one in this many of the scan's rows. */
    PREMIUM_MAX = 4, /* The largest factor that is paid to avoid the risk. */
    LOSS_MIN = 16,   /* From this ratio of worst to expected cost, the entries are counted. */
};

static const struct pnode *find_source(const struct pnode *n)
{
    while (n->child[0] && n->kind != PLAN_OP_KEY_SCAN)
        n = n->child[0];
    return n;
}

bool is_bounded_path(const struct pnode *path)
{
    const struct pnode *n = find_source(path);
    return !n->ordered &&
           (n->kind == PLAN_OP_KEY_SCAN || n->n_spans || (n->index && n->index->predicate));
}

/* A sort filters even the rows that a LIMIT, a cursor or an EXISTS would not have asked for, which
 * must have no visible effect. */
bool may_sort_instead(const struct planner *p, const struct pnode *path)
{
    if (path->kind != PLAN_OP_SCAN || !path->ordered || path->work.tablets < 2 ||
        path->rows * SELECTIVE_RATIO > path->scanned || !OPTIMIZATION(ordered_scan_risk))
        return false;
    for (uint32_t i = 0; i < path->n_terms; i++)
        if (!may_speculate(path->terms[i]))
            return false;
    return true;
}

static struct pnode *insert_sort(struct planner *p, const struct search *s, struct pnode *n)
{
    if (!n->child[0])
        return node_sort(p, n, s->order, s->n_order, NULL, NULL);
    struct pnode *copy = arena_memdup(p->arena, n, sizeof *n);
    copy->child[0] = insert_sort(p, s, n->child[0]);
    copy->order = copy->child[0]->order;
    copy->n_order = copy->child[0]->n_order;
    node_price(p, copy);
    return copy;
}

/* With a filter, the rows are fetched in several requests, which pays only if most are left. */
struct pnode *sort_index_entries(struct planner *p, const struct search *s, struct pnode *path)
{
    double taken = limit_value(p->limit, p->offset), margin = follows_entries(path) ? 2 : 4;
    if (taken <= 0 || !is_bounded_path(path) ||
        !OPTIMIZATION_CHOOSES(sorted_index_entries, taken * margin < path->rows))
        return path;
    for (uint32_t i = 0; i < s->n_order; i++)
        if (node_find(find_source(path), s->order[i].expr) < 0)
            return path;
    return insert_sort(p, s, path);
}

/* Returns the cost of opening a scan, of which cost_of_part counts only a share. */
static double opening_cost(struct planner *p, const struct pnode *scan)
{
    struct pnode empty = *scan;
    empty.rows = empty.fetched = empty.scanned = 0;
    node_price(p, &empty);
    return empty.cost;
}

/* Copies a path that the gateway runs itself. It may stop early, so its counts teach nothing. */
static struct pnode *copy_for_choice(struct planner *p, const struct pnode *n)
{
    struct pnode *copy = arena_memdup(p->arena, n, sizeof *n);
    copy->learned = NULL;
    if (n->child[0])
        copy->child[0] = copy_for_choice(p, n->child[0]);
    else
        copy->limit = p->limit;
    return copy;
}

/* Both paths get a copy of the conditions. A scan whose filter runs in a fragment must stay below
 * its LIMIT. */
static bool may_choose_later(const struct planner *p, const struct search *s,
                             const struct pnode *ordered, const struct pnode *bounded)
{
    for (uint32_t t = 0; t < s->n_terms; t++)
        if (!may_copy_expr(s->terms[t]))
            return false;
    return find_source(bounded)->kind == PLAN_OP_SCAN &&
           !(p->opt->remote && ordered->kind == PLAN_OP_SCAN && !ordered->limit);
}

static struct pnode *choose_later(struct planner *p, const struct search *s, struct pnode *ordered,
                                  struct pnode *bounded)
{
    struct pnode columns = {0};
    choose_table_columns(p, &columns, s->rel);
    for (uint32_t i = 0; i < s->n_order; i++)
        if (node_find(&columns, s->order[i].expr) < 0)
            columns.outs[columns.n_outs++] = s->order[i].expr;
    struct pnode *sorted =
        node_sort(p, copy_for_choice(p, bounded), s->order, s->n_order, NULL, NULL);
    struct pnode *n =
        node_new(p, PLAN_OP_EITHER, node_project(p, sorted, columns.outs, columns.n_outs),
                 node_project(p, ordered, columns.outs, columns.n_outs));
    /* With m entries, the index's cost grows with m, and the ordered scan's with 1 / m. */
    double taken = limit_value(p->limit, p->offset);
    double even =
        rows_covered(bounded) * sqrt(cost_of_part(ordered, taken) / cost_of_part(sorted, taken));
    n->entries_max = (uint32_t)fmin(fmax(even, taken), BATCH_ROWS - 1);
    n->rows = ordered->rows;
    node_price(p, n);
    n->startup = ordered->startup;
    n->cost = ordered->cost;
    return n;
}

struct pnode *limit_ordered_risk(struct planner *p, const struct search *s, struct pnode *best,
                                 struct pnode *bounded, double bounded_cost)
{
    const struct pnode *scan = find_source(best);
    double taken = limit_value(p->limit, p->offset);
    if (!scan->ordered || taken <= 0 || guided_search_penalty(p, bounded) > 0 ||
        !OPTIMIZATION_CHOOSES(ordered_scan_risk,
                              rows_covered(bounded) * SELECTIVE_RATIO < scan->scanned))
        return best;
    double expected = opening_cost(p, scan) + cost_of_part(best, taken);
    if (!OPTIMIZATION_IS_FORCED(ordered_scan_risk)) {
        if (bounded_cost < fmin(sqrt(expected * best->cost), expected * PREMIUM_MAX))
            return bounded;
        if (best->cost < expected * LOSS_MIN)
            return best;
    }
    return may_choose_later(p, s, best, bounded) ? choose_later(p, s, best, bounded) : best;
}
