/* join_method.c: costs the methods for joining two join inputs (struct unit) and picks the best
 * one.
 *
 * The cost of a lookup join grows with the number of outer rows, while the cost of a hash join
 * depends on the table sizes. With skewed keys, a lookup join may get far more outer rows than
 * estimated. It is therefore chosen only if it wins by a larger factor at the estimated row count
 * than it loses by at the upper bound. This is the same as costing it at the geometric mean of the
 * two row counts.
 */
#include <math.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "planner/catalog/system_table.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/join_int.h"
#include "planner/opt/join_nodes.h"
#include "planner/opt/join_partitions.h"
#include "planner/opt/join_ranking.h"
#include "planner/opt/node/access_term.h"
#include "planner/opt/node/box_terms.h"
#include "planner/opt/node/guided_search.h"
#include "planner/opt/node/row_hints.h"
#include "planner/opt/parameterized_path.h"
#include "planner/opt/semi_reduction.h"
#include "planner/opt/subquery_cache.h"

enum { EXCESS_MAX = 10000, SHAPE_FETCH_US = 5 };

bool is_lateral(const struct unit *u)
{
    for (uint32_t i = 0; i < u->n_params; i++) {
        struct relset s = relset_of(u->params[i].from);
        if (!relset_empty(&s))
            return true;
    }
    return false;
}

/* Divides the lateral parameters of the join input `r`. Returns a copy of `r` with only the
 * parameters that `l` supplies. The remaining parameters of both inputs go to `out`, for a later
 * join to supply. */
static struct unit split_params(struct planner *p, const struct unit *l, const struct unit *r,
                                struct unit *out)
{
    struct unit fed = *r;
    fed.params = arena_array(p->arena, struct query_param, r->n_params + 1);
    fed.n_params = 0;
    out->params = arena_array(p->arena, struct query_param, l->n_params + r->n_params + 1);
    out->n_params = 0;
    for (uint32_t i = 0; i < l->n_params; i++)
        out->params[out->n_params++] = l->params[i];
    for (uint32_t i = 0; i < r->n_params; i++) {
        struct relset s = relset_of(r->params[i].from);
        if (relset_subset(&s, &l->rels))
            fed.params[fed.n_params++] = r->params[i];
        else
            out->params[out->n_params++] = r->params[i];
    }
    return fed;
}

static bool reads_relation(struct expr *const *terms, uint32_t n)
{
    bool any = false;
    for (uint32_t i = 0; i < n; i++) {
        struct relset s = relset_of(terms[i]);
        any |= !relset_empty(&s);
    }
    return any;
}

/* ---- an index range scan for each outer row ---- */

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

static bool joins_by_ctid(const struct planner *p, const struct rel *rel,
                          const struct join_request *ask)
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

/* Returns whether the join is a semi-join or anti-join of a few left rows with a table, on a single
 * inequality between columns. A scan for each left row is then cheap, because it stops at the first
 * match and skips blocks that cannot contain one. */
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
static bool wants_first_match(const struct unit *l, const struct unit *r,
                              const struct join_request *ask)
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

/* Returns an upper bound on the rows of `n` that holds however selective its conditions are, or
 * HUGE_VAL if there is none. */
static double count_at_most(struct planner *p, const struct pnode *n)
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

static bool joins_by_boxes(const struct join_request *ask)
{
    for (uint32_t i = 0; i < ask->n_terms; i++)
        if (box_term_read(ask->terms[i], &(struct box_term){0}))
            return true;
    return false;
}

/* Builds a nested loop join whose inner side is planned with the values of the left row as
 * parameters. Returns NULL if that is impossible or not worthwhile. */
static struct pnode *range_join(struct planner *p, const struct unit *l, const struct unit *r,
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

/* Plans a IN (SELECT b ...) in reverse: removes duplicates from b, then looks up the rows of the
 * left relation for each value. Returns NULL if that is not possible. */
static struct pnode *lookup_members(struct planner *p, const struct unit *l, const struct unit *r,
                                    struct expr **terms, const struct join_terms *t)
{
    struct expr **values = arena_array(p->arena, struct expr *, t->n_hash);
    bool has_only_columns = true;
    for (uint32_t i = 0; i < t->n_hash; i++) {
        if (!type_is_equal_alike(terms[i]->args[0]->type, terms[i]->args[1]->type))
            return NULL;
        struct expr *value = terms[i]->args[reads_only(terms[i]->args[0], &r->rels) ? 0 : 1];
        struct expr *key = find_ctid_key(p, value);
        values[i] = key ? key : value;
        has_only_columns &= values[i]->op == EXPR_COLUMN;
    }
    struct unit members = {.rels = r->rels};
    members.node = node_new(p, PLAN_OP_DISTINCT, node_project(p, r->node, values, t->n_hash), NULL);
    members.node->n_order = 0;
    members.node->rows = exprs_distinct(p, values, t->n_hash, r->node->rows);
    node_price(p, members.node);
    struct join_request inner = {.terms = terms, .n_terms = t->n_hash, .type = PLAN_JOIN_INNER};
    struct pnode *n = lookup_join(p, &members, l, terms, t->n_hash, t->rows, PLAN_JOIN_INNER);
    if (!n && has_only_columns)
        n = range_join(p, &members, l, &inner, t->rows);
    uint32_t n_left = n ? n->child[0]->n_outs : 0;
    return n ? node_project(p, n, n->outs + n_left, n->n_outs - n_left) : NULL;
}

/* ---- choosing the method ---- */

struct choice {
    struct planner *p;
    const struct join_request *ask;
    /* The best plan so far. The fields that do not depend on the join method are set in advance. */
    struct unit *best;
    const struct unit *left, *right;
    uint32_t n_offered;
    bool in_order;
};

/* Returns how many rows of the inner table a lookup join or a parameterized nested loop reads. */
static double rows_looked_up(const struct pnode *n)
{
    while (n->kind == PLAN_OP_PROJECT)
        n = n->child[0];
    return n->kind == PLAN_OP_APPLY ? n->child[0]->rows * rows_covered(n->child[1]) : n->scanned;
}

/* Returns the fraction of the work of `n` that a LIMIT saves. A hash join fetches whole batches
 * regardless of the LIMIT, so everything that results from the first batch of its source is
 * computed. */
double share_unread(const struct planner *p, const struct pnode *n)
{
    bool by_batches = false;
    if (p->unread <= 0)
        return 0;
    for (; n->child[0]; n = n->child[0])
        by_batches |= n->kind == PLAN_OP_HASH_JOIN;
    return by_batches ? fmin(p->unread, 1 - BATCH_ROWS / fmax(n->scanned, BATCH_ROWS)) : p->unread;
}

/* Considers the join plan `n`, which may be NULL, and keeps it if it is the best so far. `l` and
 * `r` are the join inputs whose plans run below it. `r` is NULL if its table is read by index
 * lookups instead. */
static void offer(struct choice *c, struct pnode *n, const struct unit *l, const struct unit *r)
{
    c->n_offered++;
    if (!n)
        return;
    struct unit u = *c->best;
    double own = fmax(n->cost - l->node->cost - (r ? r->node->cost : 0), 0);
    n->null_aware = c->ask->null_aware;
    n->set = u.set;
    u.node = drop_computed_columns(c->p, n);
    u.unread = c->in_order ? c->p->unread_in_order : share_unread(c->p, n);
    u.risk = l->risk + (r ? r->risk : own * (sqrt(1 + l->excess) - 1));
    u.risk += r ? 0 : price_marks(c->p, rows_looked_up(n));
    uint64_t way = hash_combine(hash_combine(l->rels.w[0], u.rels.w[0]), c->n_offered);
    u.risk += own * (price_noise(c->p, way) - 1);
    /* Cancel the cost of the lookups, so that the forced lookup join wins. */
    if (!r && OPTIMIZATION_IS_FORCED(lookup_join))
        u.risk = l->risk - own;
    const struct unit *inner = l == c->left ? c->right : c->left;
    if (!r && inner->again && !join_partitions_are_selected(c->p, l, inner, c->ask))
        u.risk += join_partitions_penalty(inner->again);
    u.risk += guided_search_penalty(c->p, n);
    if (c->ask->ranking)
        join_ranking_add(c->ask->ranking, &u);
    if (!c->best->node || unit_score(&u) < unit_score(c->best))
        *c->best = u;
}

/* Returns whether a semi-join or anti-join may build its hash table from the left side and mark the
 * rows that match. That method evaluates the remaining conditions for all pairs with equal keys, so
 * they must not be able to raise an error. */
static bool may_build_left(const struct join_request *ask, const struct unit *r,
                           const struct join_terms *t)
{
    uint32_t traits = 0;
    for (uint32_t i = 0; i < t->n_rest; i++)
        traits |= expr_traits(t->rest[i]);
    return (ask->type == PLAN_JOIN_SEMI || ask->type == PLAN_JOIN_ANTI) && !ask->null_aware &&
           r->node->rows >= OPTIMIZATION(right_semi_join_rows) &&
           !(traits & (EXPR_FALLIBLE | EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY));
}

static struct join_terms swap_sides(const struct join_terms *t)
{
    struct join_terms swapped = *t;
    swapped.hash_left = t->hash_right;
    swapped.hash_right = t->hash_left;
    return swapped;
}

/* Considers a LEFT JOIN that hashes only the right rows with a partner (semi_reduction.h). */
static void offer_reduced_join(struct choice *c, const struct unit *l, const struct unit *r,
                               const struct join_terms *t)
{
    struct join_terms keys = swap_sides(t);
    keys.n_rest = 0;
    keys.rows = unit_rows(c->p, r, l, &keys, PLAN_JOIN_SEMI);
    if (!OPTIMIZATION_CHOOSES(semi_reduction, keys.rows < r->node->rows / 4))
        return;
    struct unit reduced = *r, again = *l;
    again.node = copy_repeatable_plan(c->p, node_project(c->p, l->node, t->hash_left, t->n_hash));
    if (!again.node)
        return;
    reduced.node = hash_join(c->p, r, &again, &keys, PLAN_JOIN_SEMI);
    if (OPTIMIZATION_IS_FORCED(semi_reduction))
        c->best->node = NULL;
    offer(c, hash_join(c->p, l, &reduced, t, PLAN_JOIN_LEFT), l, &reduced);
}

static void offer_hash_joins(struct choice *c, const struct unit *l, const struct unit *r,
                             const struct join_terms *t)
{
    struct join_terms swapped = swap_sides(t);
    offer(c, hash_join(c->p, l, r, t, c->ask->type), l, r);
    if (c->ask->type == PLAN_JOIN_INNER)
        offer(c, hash_join(c->p, r, l, &swapped, PLAN_JOIN_INNER), r, l);
    else if (c->ask->type == PLAN_JOIN_LEFT && r->node->rows >= OPTIMIZATION(semi_reduction_rows))
        offer_reduced_join(c, l, r, t);
    else if (may_build_left(c->ask, r, t))
        offer(
            c,
            hash_join(c->p, r, l, &swapped,
                      c->ask->type == PLAN_JOIN_SEMI ? PLAN_JOIN_RIGHT_SEMI : PLAN_JOIN_RIGHT_ANTI),
            r, l);
}

/* Considers a hash join that evaluates the right side's subquery conditions as part of the join, so
 * that they run only for rows whose keys match. */
static void offer_deferred_subqueries(struct choice *c, const struct unit *l, const struct unit *r,
                                      const struct join_terms *t)
{
    const struct pnode *filter = r->node;
    struct unit unasked = {.node = filter->child[0], .rels = r->rels, .risk = r->risk};
    struct join_terms all = *t;
    all.n_rest += filter->n_terms;
    all.rest = arena_array(c->p->arena, struct expr *, all.n_rest);
    for (uint32_t i = 0; i < all.n_rest; i++)
        all.rest[i] = i < t->n_rest ? t->rest[i] : filter->terms[i - t->n_rest];
    offer(c, hash_join(c->p, l, &unasked, &all, c->ask->type), l, &unasked);
}

static void offer_lookups(struct choice *c, const struct unit *l, const struct unit *r,
                          const struct join_terms *t)
{
    const struct join_request *a = c->ask;
    offer(c, lookup_join(c->p, l, r, a->terms, a->n_terms, t->rows, a->type), l, NULL);
    if (t->n_rest || r->again || r->tree || wants_first_match(l, r, a) ||
        joins_by_ctid(c->p, r->rel, a))
        offer(c, range_join(c->p, l, r, a, t->rows), l, NULL);
    if (a->type == PLAN_JOIN_INNER)
        offer(c, lookup_join(c->p, r, l, a->terms, a->n_terms, t->rows, a->type), r, NULL);
    if (a->type == PLAN_JOIN_INNER &&
        (t->n_rest || l->again || l->tree || joins_by_ctid(c->p, l->rel, a)))
        offer(c, range_join(c->p, r, l, a, t->rows), r, NULL);
    if (a->type == PLAN_JOIN_SEMI && (l->rel || l->again || l->tree) && t->n_hash && !t->n_rest)
        offer(c, lookup_members(c->p, l, r, a->terms, t), r, NULL);
}

/* Returns by how much the join's row count may exceed its estimate (see unit.excess). In the worst
 * case, the few rows of the smaller side hold the most frequent keys of the larger side. */
static double find_excess(struct planner *p, const struct unit *l, const struct unit *r,
                          const struct join_terms *t, uint8_t type)
{
    if (type == PLAN_JOIN_SEMI || type == PLAN_JOIN_ANTI)
        return l->excess;
    bool few_left = l->node->rows < r->node->rows;
    double skew = t->n_hash == 1 ? key_skew(p, few_left ? *t->hash_right : *t->hash_left,
                                            fmin(l->node->rows, r->node->rows))
                                 : 1;
    return fmin((1 + l->excess) * (1 + r->excess) * skew - 1, EXCESS_MAX);
}

/* Returns whether the rows of `n` are expected to fit in memory even at their upper bound. This
 * matters for an order-preserving join, which must read its whole left side before it returns a row
 * if it spills to disk. */
static bool should_fit(struct planner *p, const struct pnode *n)
{
    enum { BYTES_MAX = 64 << 20, ROW_BYTES = 32, SHARE_OF_LIMIT = 16 };
    const struct mem_account *a = p->arena->account;
    double most = a && a->limit_bytes ? (double)a->limit_bytes / SHARE_OF_LIMIT : BYTES_MAX;
    return count_at_most(p, n) * ((double)n->work.width + ROW_BYTES) < fmin(most, BYTES_MAX);
}

static void offer_order_preserving(struct choice *c, const struct unit *l, const struct unit *r,
                                   const struct join_terms *t)
{
    const struct join_request *a = c->ask;
    if (!a->null_aware)
        offer(c, lookup_join(c->p, l, r, a->terms, a->n_terms, t->rows, a->type), l, NULL);
    if (!a->null_aware && (r->again || r->tree || !t->n_hash) && OPTIMIZATION(lookup_join))
        offer(c, range_join(c->p, l, r, a, t->rows), l, NULL);
    /* A left join with non-key conditions emits its null-extended rows late, which breaks the
     * order. */
    bool pads_late = a->type == PLAN_JOIN_LEFT && (!t->n_hash || t->n_rest);
    if (pads_late || a->type == PLAN_JOIN_FULL || a->type == PLAN_JOIN_SINGLE ||
        !should_fit(c->p, r->node))
        return;
    struct pnode *n = t->n_hash ? hash_join(c->p, l, r, t, a->type)
                                : nested_join(c->p, l, r, a->terms, a->n_terms, t, a->type);
    n->ordered = true;
    n->n_order = l->node->n_order;
    offer(c, n, l, r);
}

/* Considers the join methods that preserve the order of an input that is already sorted for ORDER
 * BY ... LIMIT. */
static void offer_in_order(struct choice *c, const struct unit *l, const struct unit *r,
                           const struct join_terms *t)
{
    struct join_terms swapped = swap_sides(t);
    c->in_order = true;
    if (l->leads)
        offer_order_preserving(c, l, r, t);
    else if (r->leads && c->ask->type == PLAN_JOIN_INNER)
        offer_order_preserving(c, r, l, &swapped);
    c->in_order = false;
    c->best->leads = c->best->node != NULL;
}

/* Sets *out to the right side to use for the join. A semi-join or anti-join whose only condition is
 * an inequality such as `right < left` needs only the minimum or maximum row of `r`. In all other
 * cases, *out is a copy of `r`. */
static int reduce_to_extreme_row(struct planner *p, const struct unit *l, const struct unit *r,
                                 const struct join_request *ask, struct unit *out, struct err *err)
{
    struct expr *term = ask->n_terms == 1 && !ask->null_aware ? ask->terms[0] : NULL;
    struct pnode *by_index = NULL;
    struct expr_order by;
    *out = *r;
    if (!OPTIMIZATION(semi_join_minmax) ||
        (ask->type != PLAN_JOIN_SEMI && ask->type != PLAN_JOIN_ANTI) || !term ||
        term->n_args != 2 || r->can_defer_subqueries)
        return 0;
    int side = reads_only(term->args[0], &l->rels);
    if (!reads_only(term->args[side], &r->rels) || !reads_only(term->args[!side], &l->rels) ||
        !is_decided_by_extreme(term, side, &by))
        return 0;
    out->node = plan_first_of(p, r->node, by);
    int rc = r->rel ? plan_first_by_index(p, r->rel, r->terms, r->n_terms, by, &by_index, err) : 0;
    if (by_index && by_index->cost < out->node->cost)
        out->node = by_index;
    out->node->startup = out->node->cost;
    return rc;
}

/* Offers the joins without hash keys. `deciding` is `r`, or its one row that decides the join. */
static int offer_nested_loops(struct choice *c, const struct unit *l, const struct unit *r,
                              const struct unit *deciding, const struct join_terms *t,
                              struct err *err)
{
    const struct join_request *ask = c->ask;
    /* The nested loop operator could run this join, but it is rejected as in PostgreSQL. */
    if (ask->type == PLAN_JOIN_FULL && reads_relation(ask->terms, ask->n_terms))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "FULL JOIN is only supported with merge-joinable or hash-joinable join "
                       "conditions");

    offer(c, nested_join(c->p, l, deciding, ask->terms, ask->n_terms, t, ask->type), l, deciding);
    if (ask->type == PLAN_JOIN_INNER && joins_by_boxes(ask))
        offer(c, nested_join(c->p, r, l, ask->terms, ask->n_terms, t, ask->type), r, l);
    return 0;
}

int join_units(struct planner *p, const struct unit *l, const struct unit *r,
               const struct join_request *ask, struct unit *out, struct err *err)
{
    struct join_terms t;
    struct choice c = {.p = p, .ask = ask, .best = out, .left = l, .right = r};
    int rc = compute_check(100, err);
    if (!rc)
        rc = mem_check(p->arena->account, err);
    if (rc)
        return rc;

    *out = (struct unit){.rels = l->rels, .members = l->members | r->members};
    out->set = l->set && r->set ? l->set | r->set : 0;
    if (ask->type != PLAN_JOIN_SEMI && ask->type != PLAN_JOIN_ANTI)
        relset_join(&out->rels, &r->rels);

    struct unit fed = split_params(p, l, r, out);
    if (is_lateral(&fed)) {
        out->node =
            drop_computed_columns(p, apply_join(p, l, &fed, ask->terms, ask->n_terms, ask->type));
        out->leads = l->leads && out->node->n_order;
        out->unread = out->leads ? p->unread_in_order : 0;
        return 0;
    }

    classify_terms(p, ask->terms, ask->n_terms, &l->rels, &r->rels, &t);
    t.rows = ask->rows > 0 ? ask->rows : unit_rows(p, l, r, &t, ask->type);
    double given = row_hints_rows_or(p, out->set, 0);
    t.rows = given > 0 ? given : t.rows;
    out->excess = given > 0 ? 0 : find_excess(p, l, r, &t, ask->type);

    struct unit deciding;
    if ((rc = reduce_to_extreme_row(p, l, r, ask, &deciding, err)))
        return rc;
    offer_in_order(&c, l, &deciding, &t);
    if (out->leads)
        return 0;

    if (t.n_hash) {
        offer_hash_joins(&c, l, r, &t);
        if (r->can_defer_subqueries)
            offer_deferred_subqueries(&c, l, r, &t);
    } else if ((rc = offer_nested_loops(&c, l, r, &deciding, &t, err))) {
        return rc;
    }

    if (!ask->null_aware && OPTIMIZATION(lookup_join))
        offer_lookups(&c, l, r, &t);
    return 0;
}
