/* access_choice.c: compares the paths to one relation's rows, and picks the cheapest. */
#include <math.h>

#include "base/config/optimization.h"
#include "planner/bind/bind_access.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/access/access_nearest.h"
#include "planner/opt/node/advice.h"
#include "planner/opt/node/estimate.h"
#include "planner/opt/node/foreign_scan.h"
#include "planner/opt/node/guided_search.h"
#include "planner/opt/node/learned_rows.h"

bool follows_entries(const struct pnode *n)
{
    const struct pnode *entries = n->child[0];
    if (entries && entries->kind == PLAN_OP_SORT && !entries->limit)
        entries = entries->child[0];
    return n->kind == PLAN_OP_LOOKUP_JOIN && n->join_type == PLAN_JOIN_INNER && !n->n_terms &&
           !n->own && entries->kind == PLAN_OP_SCAN && entries->rel == n->rel;
}

double cost_in_order(struct planner *p, struct pnode *n, const struct expr_order *order,
                     uint32_t n_order)
{
    if (n_order && !n->n_order)
        n = node_sort(p, n, order, n_order, p->limit, p->offset);
    double rows = limit_value(p->limit, p->offset);
    if (rows > 0 && p->offset && follows_entries(n))
        return cost_of_part(n->child[0], rows) + cost_of_part(n, limit_value(p->limit, NULL));
    return rows > 0 ? cost_of_part(n, rows) : n->cost;
}

/* Makes a full scan lose against every usable index when index scans are forced. */
#define FULL_SCAN_PENALTY_US 1e9

static bool is_full_scan(const struct pnode *n)
{
    while (n->child[0] && n->kind != PLAN_OP_KEY_SCAN)
        n = n->child[0];
    return n->kind == PLAN_OP_SCAN && !n->n_spans && !n->ordered;
}

bool offer_path(struct planner *p, const struct search *s, struct pnode *n, double rows_asked,
                struct path_choice *choice)
{
    /* Under a LIMIT, the rows decide how much of an ordered path is read. */
    struct pnode *priced = p->limit ? learned_preview_path(p, n, s->rel, s->terms, s->n_terms) : n;
    double cost = cost_in_order(p, priced, s->order, s->n_order);
    double taken = limit_value(p->limit, p->offset);
    if (taken > 0 && taken < n->rows && (!s->n_order || n->n_order))
        rows_asked *= taken / n->rows;
    cost += rows_asked * choice->row_cost + price_marks(p, rows_covered(n));
    cost *= price_noise(p, (uint64_t)s->rel->number << 32 | choice->n_offered++);
    /* Storage is columnar, so a whole index saves few bytes. The table's own key order usually
     * makes the joins and groups above it cheaper. */
    if (n->index && !n->index->primary && !n->index->predicate && n->n_ids && is_full_scan(n))
        cost *= 2;
    if (OPTIMIZATION_IS_FORCED(index_scan) && is_full_scan(n))
        cost += FULL_SCAN_PENALTY_US;
    cost += guided_search_penalty(p, n);
    if (p->limit && is_bounded_path(n) && (!choice->bounded || cost < choice->bounded_cost)) {
        choice->bounded = n;
        choice->bounded_cost = cost;
    }
    if (choice->best && cost >= choice->cost)
        return false;
    choice->best = n;
    choice->cost = cost;
    return true;
}

bool may_be_batched(const struct planner *p, const struct search *s)
{
    uint32_t traits = 0;
    const struct query *q = p->known[s->rel->number].query;
    for (uint32_t t = 0; (p->limit || (q && q->limit)) && t < s->n_terms; t++)
        traits |= expr_traits(s->terms[t]);
    return traits & EXPR_HAS_OUTER;
}

/* Copies an index path whose first `count` entries are counted. The gateway reads them itself,
 * because a fragment would send whole batches. */
static struct pnode *limit_entries(struct planner *p, const struct pnode *path, uint32_t count)
{
    struct pnode *copy = arena_memdup(p->arena, path, sizeof *path);
    if (path->child[0])
        copy->child[0] = limit_entries(p, path->child[0], count);
    else
        copy->limit = expr_const_int(p->arena, TYPE_INT8, count);
    return copy;
}

/* If a full scan has won by a guess, the execution chooses between it and an index. Each has its
 * own copy of the terms' subqueries. */
static struct pnode *try_either(struct planner *p, const struct path_choice *choice)
{
    enum { QUERIES_MAX = 4, ENTRIES_MAX = 1 << 20 };
    struct pnode *table = choice->best, *index = choice->unsure;
    uint32_t traits = 0;
    /* Advice must rest on the estimates, and not on a guess that an index halves the time. */
    if (guided_search_penalty(p, index) > 0 || (p->opt->advice && !p->opt->is_seen_scanning))
        return table;
    if (!index || table->kind != PLAN_OP_SCAN || table->n_spans || table->ordered ||
        table->cost < OPTIMIZATION(adaptive_scan_cost))
        return table;
    for (uint32_t i = 0; i < table->n_terms; i++)
        traits |= expr_traits(table->terms[i]);
    for (uint32_t i = 0; i < table->n_tests; i++)
        traits |= expr_traits(table->tests[i].value);
    if ((traits & EXPR_HAS_SUBQUERY) && p->b->n_queries > QUERIES_MAX)
        return table;
    struct pnode columns = {0};
    choose_table_columns(p, &columns, table->rel);
    uint32_t most = (uint32_t)fmin(table->cost / index->cost * rows_covered(index), ENTRIES_MAX);
    if (most < BATCH_ROWS)
        index = limit_entries(p, index, most + 1);
    struct pnode *n =
        node_new(p, PLAN_OP_EITHER, node_project(p, index, columns.outs, columns.n_outs),
                 node_project(p, table, columns.outs, columns.n_outs));
    n->entries_max = most;
    n->n_order = 0;
    node_price(p, n);
    n->cost = table->cost / 2;
    n->startup = table->startup;
    return n;
}

/* Adds the best partial index whose use depends on parameters, if it beats the other paths. */
static struct pnode *try_guarded(struct planner *p, const struct search *s,
                                 struct path_choice choice)
{
    const struct cat_relation *r = s->rel->object->relation;
    struct pnode *sure = choice.best;
    struct expr *best_guard = NULL;
    if (p->opt->is_seen_scanning)
        return sure;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        index_offer_fn *offer_rows = index_paths_of(x)->offer_rows;
        struct expr *guard = offer_rows ? index_guard(p, s, x) : NULL;
        if (guard && offer_rows(p, s, x, &choice))
            best_guard = guard;
    }
    return best_guard ? node_either(p, s, best_guard, choice.best, sure) : sure;
}

/* Under SERIALIZABLE, each further index would widen what counts as read. */
static void try_intersection(struct planner *p, const struct search *s,
                             const struct key_scans *by_keys, struct path_choice *choice)
{
    if (s->n_terms < 2 || choice->cost < (double)OPTIMIZATION(index_intersection_cost) ||
        p->opt->serializable || !OPTIMIZATION(index_intersection) || !OPTIMIZATION(index_scan) ||
        !OPTIMIZATION(key_set_scan))
        return;
    struct pnode *n = plan_index_intersection(p, s, by_keys);
    if (n && OPTIMIZATION_IS_FORCED(index_intersection))
        choice->best = NULL;
    if (n)
        offer_path(p, s, n, 0, choice);
}

struct pnode *choose_path(struct planner *p, struct search *s)
{
    const struct cat_relation *r = s->rel->object->relation;
    struct key_scans by_keys;
    read_bounds(p, s);
    advice_note_search(p, s);
    plan_key_scans(p, s, &by_keys);
    struct path_choice choice = {.row_cost = by_keys.row_cost};
    index_paths_ordered.offer_rows(p, s, phys_primary(r), &choice);
    for (uint32_t i = 0; OPTIMIZATION(index_scan) && i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        index_offer_fn *offer_rows = index_paths_of(x)->offer_rows;
        if (!x->primary && offer_rows && index_serves(p, s->rel, x, s->terms, s->n_terms))
            offer_rows(p, s, x, &choice);
    }
    for (uint32_t i = 0; OPTIMIZATION(key_set_scan) && i < by_keys.n; i++)
        offer_path(p, s, by_keys.nodes[i], 0, &choice);
    offer_hinted_paths(p, s, &choice);
    try_intersection(p, s, &by_keys, &choice);
    struct pnode *path = try_guarded(p, s, choice);
    if (path == choice.best && choice.bounded && !may_be_batched(p, s))
        path = limit_ordered_risk(p, s, choice.best, choice.bounded, choice.bounded_cost);
    return path == choice.best ? try_either(p, &choice) : path;
}

int plan_rel(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
             const struct expr_order *order, uint32_t n_order, struct pnode **out, struct err *err)
{
    const struct cat_relation *r = rel->object->relation;
    if (r->system) {
        *out = plan_system_scan(p, rel, terms, n_terms);
        return 0;
    }
    if (r->is_foreign)
        return bind_access_check_kind(p->opt->view, rel->object, err) /* It may be a partition. */
                   ? err->code
                   : foreign_scan_plan(p, rel, terms, n_terms, out, err);
    struct search s = {.rel = rel,
                       .n_terms = n_terms,
                       .terms = order_terms(p, terms, n_terms),
                       .n_order = n_order,
                       .order = order};
    if (n_order == 1 && order->expr == p->nearest) {
        int rc = nearest_plan(p, &s, out, err);
        if (rc || *out)
            return rc;
    }
    *out = add_switch_plans(p, &s, choose_path(p, &s));
    return 0;
}
