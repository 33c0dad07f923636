/* join_parameterized.c: nested loop joins whose inner side is planned with the outer row's values. */
#include "planner/opt/join_parameterized.h"

#include <math.h>

#include "base/config/optimization.h"
#include "planner/catalog/system_table.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/join_partitions.h"
#include "planner/opt/node/access_term.h"
#include "planner/opt/node/box_terms.h"
#include "planner/opt/node/range_terms.h"
#include "planner/opt/parameterized_path.h"
#include "planner/opt/subquery_cache.h"
#include "types/expr/imply.h"

enum { SHAPE_FETCH_US = 5 };

struct outer_values {
    struct planner *p;
    const struct relset *inner;
    struct unit *fed;
    uint32_t cap;
};

static struct expr *take_from_outer(struct expr *e, void *arg, struct err *err)
{
    struct outer_values *o = arg;
    struct unit *fed = o->fed;
    if (e->op != EXPR_COLUMN || relset_has(o->inner, e->rel))
        return e;
    uint32_t at = 0;
    while (at < fed->n_params && !expr_equal(fed->params[at].from, e))
        at++;
    if (at == fed->n_params) {
        fed->params = bind_grow(o->p->b, fed->params, at, &o->cap, sizeof *fed->params);
        fed->params[fed->n_params++] = (struct query_param){o->p->b->n_outer++, e};
    }
    struct expr *value = expr_new(o->p->arena, EXPR_OUTER, e->type, e->typmod, 0);
    value->index = fed->params[at].slot;
    value->collation = e->collation;
    return value;
}

static bool is_indexed(const struct rel *rel, const struct expr *e)
{
    const struct cat_relation *r = rel->object->relation;
    e = expr_bare(e);
    for (uint32_t i = 0; e->op == EXPR_COLUMN && e->rel == rel->number && i < r->n_indexes; i++)
        for (uint32_t k = 0; k < r->indexes[i].n_keys; k++)
            if (r->indexes[i].keys[k].attnum == rel->columns[e->index].attnum)
                return true;
    return false;
}

/* Returns whether `e` is a key of an inverted index of `rel`. */
static bool is_searchable(struct planner *p, struct rel *rel, const struct expr *e)
{
    const struct cat_relation *r = rel->object->relation;
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        const struct bound_index *trees =
            index_paths_of(x)->search_key ? index_trees(p, rel, x) : NULL;
        for (uint32_t k = 0; trees && k < x->n_keys; k++)
            if (expr_equal(expr_bare(trees->keys[k]), expr_bare(e)))
                return true;
    }
    return false;
}

struct indexed_search {
    const struct rel *rel;
    bool found;
};

static bool find_indexed(const struct expr *e, void *arg, bool *stop)
{
    struct indexed_search *s = arg;
    s->found |= *stop = is_indexed(s->rel, e);
    return true;
}

bool joins_by_ctid(const struct planner *p, const struct rel *rel, const struct join_request *ask)
{
    for (uint32_t i = 0; rel && i < ask->n_terms; i++)
        if (find_ctid_side(p, rel, ask->terms[i]) >= 0)
            return true;
    return false;
}

/* Returns whether a join condition gives the ctid of `rel`, or refers to an indexed column other
 * than by a plain equality. Returns false if any condition is volatile or has a subquery. */
static bool may_bound_index(struct planner *p, struct rel *rel, const struct join_request *ask)
{
    struct indexed_search within = {.rel = rel};
    bool any = false;
    for (uint32_t i = 0; i < ask->n_terms; i++) {
        const struct expr *e = ask->terms[i];
        if (expr_traits(e) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY))
            return false;
        if (e->op == EXPR_ANY_ARRAY ||
            (e->op == EXPR_FUNC && e->oper && e->n_args == 2 &&
             oper_strategy(e->oper) != STRATEGY_NONE && oper_strategy(e->oper) != STRATEGY_EQ))
            any |= is_indexed(rel, e->args[0]) || is_indexed(rel, e->args[1]);
        if ((e->op == EXPR_FUNC && e->oper && e->n_args == 2) ||
            box_term_read(e, &(struct box_term){0}))
            any |= is_searchable(p, rel, e->args[0]) || is_searchable(p, rel, e->args[1]);
        if (e->op == EXPR_OR || e->op == EXPR_IN || e->op == EXPR_ROW_COMPARE)
            expr_walk(e, find_indexed, &within);
    }
    return any || within.found || joins_by_ctid(p, rel, ask);
}

/* Returns whether to try a parameterized plan for `r`. The left side must have so few rows that
 * opening the tables of `r` for each row costs less than half of the ordinary plan for `r`. */
static bool may_parameterize(const struct planner *p, const struct unit *l, const struct unit *r,
                             const struct join_request *ask)
{
    enum { OPEN_US = 10 };
    uint32_t traits = 0;
    double opened = 2 * l->node->rows * (l->leads ? 1 - p->unread_in_order : 1) * OPEN_US;
    if (r->again && join_partitions_are_selected(p, l, r, ask))
        opened = 0;
    if (!(r->again || r->tree) || !ask->n_terms ||
        !OPTIMIZATION_CHOOSES(parameterized_subquery, opened < r->node->cost))
        return false;
    for (uint32_t i = 0; i < ask->n_terms + r->n_terms; i++)
        traits |= expr_traits(i < r->n_terms ? r->terms[i] : ask->terms[i - r->n_terms]);
    uint32_t n_tables =
        r->tree ? count_parameterized_join(p, r->tree) : count_parameterized_tables(p, r->again);
    return n_tables &&
           OPTIMIZATION_CHOOSES(parameterized_subquery, opened * n_tables < r->node->cost) &&
           !(traits & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY));
}

static bool ends_early(const struct unit *l, const struct unit *r, const struct join_request *ask)
{
    enum { ROWS_MAX = 8 };
    struct expr_order ignored;
    return (ask->type == PLAN_JOIN_SEMI || ask->type == PLAN_JOIN_ANTI) && r->rel && !r->n_terms &&
           l->node->rows <= ROWS_MAX && ask->n_terms == 1 &&
           is_decided_by_extreme(*ask->terms, 0, &ignored) &&
           (*ask->terms)->args[0]->op == EXPR_COLUMN && (*ask->terms)->args[1]->op == EXPR_COLUMN;
}

enum { MANY_MATCHES = 16 };

/* Returns whether the join is a semi-join or anti-join of a few left rows with a table that has
 * many matches for each. A lookup join would fetch all the matches, although one decides. */
bool wants_first_match(const struct unit *l, const struct unit *r, const struct join_request *ask)
{
    enum { ROWS_MAX = 256 };
    uint32_t traits = 0;
    if ((ask->type != PLAN_JOIN_SEMI && ask->type != PLAN_JOIN_ANTI) ||
        !(r->rel || (r->again && r->again->partitioned)))
        return false;
    for (uint32_t i = 0; i < ask->n_terms + r->n_terms; i++)
        traits |= expr_traits(i < r->n_terms ? r->terms[i] : ask->terms[i - r->n_terms]);
    return !(traits & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)) &&
           OPTIMIZATION_CHOOSES(first_match_scan,
                                l->node->rows <= ROWS_MAX &&
                                    r->node->rows >= l->node->rows * MANY_MATCHES);
}

/* Returns the cost of getting to the first index entry of `n`, or HUGE_VAL if it reads no index
 * range. Of two partitions, the second is assumed to be needed half of the time. */
static double price_seek(struct planner *p, const struct pnode *n)
{
    while (n->child[0] && !n->child[1])
        n = n->child[0];
    if (n->kind == PLAN_OP_APPEND && n->child[0])
        return price_seek(p, n->child[0]) + price_seek(p, n->child[1]) / 2;
    if (n->kind != PLAN_OP_SCAN || !n->n_spans)
        return n->rows <= 1 ? n->cost : HUGE_VAL;
    struct pnode seek = *n;
    seek.rows = seek.fetched = seek.scanned = 1;
    node_price(p, &seek);
    return seek.cost;
}

/* Reduces the cost of `n` to that of its first rows, if it reads an index range with many. */
static bool price_first_match(struct planner *p, struct pnode *n)
{
    double seek = price_seek(p, n);
    if (isinf(seek) || !OPTIMIZATION_CHOOSES(first_match_scan, n->rows >= MANY_MATCHES))
        return false;
    n->cost = fmin(n->cost, seek + cost_of_part(n, 2));
    return true;
}

/* Returns whether `n` scans a system table without a key from the outer row. The whole table would
 * then be generated again for each outer row. */
static bool repeats_catalog_scan(const struct pnode *n)
{
    while (n->child[0])
        n = n->child[0];
    if (n->kind != PLAN_OP_CATALOG_SCAN)
        return false;
    for (int key = 0; n->catalog_keys && key < SYSTEM_KEY_COUNT; key++)
        if (n->catalog_keys[key] && (expr_traits(n->catalog_keys[key]) & EXPR_HAS_OUTER))
            return false;
    return true;
}

/* Where each node usually has every replica, repeated scans of `r` become follower reads and need
 * no round trip each. That is assumed only for a few left rows, and only if `r` cannot be looked up
 * in batches. */
static bool expects_local_reads(const struct planner *p, const struct unit *l, const struct unit *r)
{
    enum { REPLICAS = 3, ROWS_MAX = 32 };
    return p->opt->remote && p->opt->node_count <= REPLICAS && !p->opt->serializable && !r->rel &&
           l->node->rows <= ROWS_MAX && OPTIMIZATION(follower_reads);
}

static bool reads_unique_keys(const struct pnode *scan)
{
    const struct cat_index *x = scan->index;
    bool is_unique = x && (x->primary || x->unique) && scan->n_spans;
    for (uint32_t i = 0; is_unique && i < scan->n_spans; i++) {
        is_unique = !scan->spans[i].each && scan->spans[i].n_eq >= x->n_keys;
        for (uint32_t k = 0; is_unique && k < x->n_keys; k++)
            is_unique = scan->spans[i].eq[k] != NULL;
    }
    return is_unique;
}

double count_at_most(struct planner *p, const struct pnode *n)
{
    switch (n->kind) {
    case PLAN_OP_SCAN:
        return reads_unique_keys(n) ? n->n_spans : rel_known(p, n->rel)->rows;
    case PLAN_OP_KEY_SCAN:
    case PLAN_OP_VECTOR_SCAN:
        return rel_known(p, n->rel)->rows;
    case PLAN_OP_VALUES:
        return n->n_rows;
    case PLAN_OP_LIMIT:
        if (n->limit && n->limit->op == EXPR_CONST && !n->with_ties && limit_value(n->limit, NULL))
            return fmin(limit_value(n->limit, NULL), count_at_most(p, n->child[0]));
        return count_at_most(p, n->child[0]);
    case PLAN_OP_LOOKUP_JOIN:
        return n->full_key ? count_at_most(p, n->child[0]) : HUGE_VAL;
    case PLAN_OP_AGGREGATE:
        return n->n_sets ? HUGE_VAL : count_at_most(p, n->child[0]);
    case PLAN_OP_FILTER:
    case PLAN_OP_PROJECT:
    case PLAN_OP_SORT:
    case PLAN_OP_DISTINCT:
    case PLAN_OP_EITHER:
        return count_at_most(p, n->child[0]);
    default:
        return HUGE_VAL;
    }
}

/* A parameterized plan for a join input. Many join orders ask for the same one. */
struct inner_plan {
    struct inner_plan *next;
    struct expr **terms; /* The join conditions. */
    uint32_t n_terms;
    bool is_short, takes_first, is_local;
    const struct unit *fed; /* NULL if the plan is impossible or not worthwhile. */
    struct pnode *cached;   /* The plan of `fed` with a cache (subquery_cache.h), or NULL. */
};

static const struct inner_plan *find_inner_plan(const struct unit *r, const struct inner_plan *key)
{
    if (!r->inner_plans || !OPTIMIZATION(parameterized_plan_reuse))
        return NULL;
    for (const struct inner_plan *plan = *r->inner_plans; plan; plan = plan->next) {
        bool is_same = plan->n_terms == key->n_terms && plan->is_short == key->is_short &&
                       plan->takes_first == key->takes_first && plan->is_local == key->is_local;
        for (uint32_t i = 0; is_same && i < key->n_terms; i++)
            is_same = plan->terms[i] == key->terms[i] || expr_equal(plan->terms[i], key->terms[i]);
        if (is_same)
            return plan;
    }
    return NULL;
}

/* Returns whether `r` is a grouped subquery whose ordinary plan can replace the remaining runs of
 * its parameterized plan. Under SERIALIZABLE, that would make more rows count as read. */
static bool may_cache_inner(const struct planner *p, const struct unit *r)
{
    const struct query *q = r->again && r->again->kind == REL_SUBQUERY ? r->again->query : NULL;
    if (!q || !(q->has_agg || q->distinct || q->has_window) || p->opt->serializable ||
        !OPTIMIZATION(parameterized_cache))
        return false;
    uint32_t traits = query_traits(p->b, q);
    for (uint32_t i = 0; i < r->n_terms; i++)
        traits |= expr_traits(r->terms[i]);
    return !(traits & (EXPR_HAS_OUTER | EXPR_HAS_SUBQUERY | EXPR_HAS_VOLATILE | EXPR_WAITS));
}

/* Returns the value for ask->fed, and sets ask->cached. Unless `is_useful`, only a first-match scan
 * is worthwhile. */
static const struct unit *plan_inner(struct planner *p, const struct unit *r,
                                     struct inner_plan *ask, bool is_useful)
{
    struct unit fed = {0};
    struct outer_values values = {.p = p, .inner = &r->rels, .fed = &fed};
    struct expr **all = arena_array(p->arena, struct expr *, r->n_terms + ask->n_terms);
    struct expr *limit = p->limit, *offset = p->offset;
    struct err ignored;
    uint32_t n = 0, slots = p->b->n_outer;
    int rc = 0;
    for (; n < r->n_terms; n++)
        all[n] = r->terms[n];
    for (uint32_t i = 0; !rc && i < ask->n_terms; i++)
        rc = expr_rewrite(p->arena, ask->terms[i], take_from_outer, &values, &all[n++], &ignored);
    p->limit = p->offset = NULL;
    const struct planner_options *options = p->opt;
    if (ask->is_local) {
        struct planner_options *local = arena_memdup(p->arena, options, sizeof *local);
        local->remote = false;
        p->opt = local;
    }
    rc = rc        ? rc
         : r->rel  ? plan_rel(p, r->rel, all, n, NULL, 0, &fed.node, &ignored)
         : r->tree ? plan_parameterized_join(p, r->tree, all, n, r->n_terms, &fed.node, &ignored)
                   : plan_parameterized(p, r->again, all, n, &fed.node, &ignored);
    p->opt = options;
    p->limit = limit;
    p->offset = offset;
    if (!rc && ask->is_short)
        fed.node->cost = cost_of_part(fed.node, BATCH_ROWS);
    else if (!rc && ask->takes_first)
        is_useful |= price_first_match(p, fed.node);
    if (rc || !is_useful || repeats_catalog_scan(fed.node) ||
        !OPTIMIZATION_CHOOSES(lookup_join, fed.node->cost + price_marks(p, rows_covered(fed.node)) <
                                               unit_score(r))) {
        p->b->n_outer = slots;
        return NULL;
    }
    if (may_cache_inner(p, r))
        ask->cached =
            cache_parameterized_plan(p, r->node, fed.node, all + r->n_terms, ask->n_terms);
    return arena_memdup(p->arena, &fed, sizeof fed);
}

/* Returns the factor by which frequent keys of `l` make the runs of the grouped subquery `r` more
 * expensive. The join's row count does not show this, because each key has one group. */
static double find_run_skew(struct planner *p, const struct unit *l, const struct unit *r,
                            const struct join_request *ask)
{
    const struct query *q = r->again && r->again->kind == REL_SUBQUERY ? r->again->query : NULL;
    if (!q || !(q->has_agg || q->distinct) || ask->n_terms != 1)
        return 1;
    const struct expr *term = ask->terms[0];
    if (term->op != EXPR_FUNC || !term->oper || oper_strategy(term->oper) != STRATEGY_EQ)
        return 1;
    int side = term->args[0]->op == EXPR_COLUMN && term->args[0]->rel == r->again->number;
    struct picked picked = {l->rel, term->args[side], l->terms, l->rel ? l->n_terms : 0,
                            l->node->rows};
    double skew = picked_skew(p, &picked, term->args[!side]);
    if (skew > 0 || !q->from || q->from->is_leaf)
        return fmax(skew, 1);
    /* Unknown keys may be the most frequent ones, and each of their rows needs a lookup. */
    return sqrt(key_skew(p, term->args[!side], l->node->rows));
}

bool joins_by_boxes(const struct join_request *ask)
{
    for (uint32_t i = 0; i < ask->n_terms; i++)
        if (box_term_read(ask->terms[i], &(struct box_term){0}))
            return true;
    return false;
}

struct pnode *range_join(struct planner *p, const struct unit *l, const struct unit *r,
                         const struct join_request *ask, double rows)
{
    struct inner_plan inner = {.terms = ask->terms,
                               .n_terms = ask->n_terms,
                               .is_short = ends_early(l, r, ask),
                               .is_local = expects_local_reads(p, l, r),
                               .takes_first = wants_first_match(l, r, ask) &&
                                              (r->rel || count_parameterized_tables(p, r->again))};
    bool is_useful =
        r->rel ? inner.is_short || may_bound_index(p, r->rel, ask) : may_parameterize(p, l, r, ask);
    if (ask->type == PLAN_JOIN_FULL || !(is_useful || inner.takes_first))
        return NULL;
    const struct inner_plan *known = find_inner_plan(r, &inner);
    if (known)
        inner = *known;
    else
        inner.fed = plan_inner(p, r, &inner, is_useful);
    if (!known && r->inner_plans) {
        inner.next = *r->inner_plans;
        *r->inner_plans = arena_memdup(p->arena, &inner, sizeof inner);
    }
    if (!inner.fed)
        return NULL;
    /* The left side may have far more rows than estimated. The cache then limits the loss. */
    struct unit fed = *inner.fed;
    if (inner.cached &&
        OPTIMIZATION_CHOOSES(parameterized_cache,
                             (count_at_most(p, l->node) - 2) * fed.node->cost > 2 * r->node->cost))
        fed.node = inner.cached;
    struct pnode *join = apply_join(p, l, &fed, NULL, 0, ask->type);
    join->n_order = l->leads ? join->n_order : 0;
    /* Only the estimate of the join knows the size of the left side's shapes. */
    double missed =
        joins_by_boxes(ask) && ask->type <= PLAN_JOIN_LEFT ? fmax(rows - join->rows, 0) : 0;
    join->rows = fmin(join->rows, rows) + missed;
    node_price(p, join);
    join->cost += missed * SHAPE_FETCH_US;
    join->cost += (find_run_skew(p, l, r, ask) - 1) * l->node->rows * inner.fed->node->cost;
    return join;
}
