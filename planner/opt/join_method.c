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
#include <string.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/join_int.h"
#include "planner/opt/join_parameterized.h"
#include "planner/opt/join_partitions.h"
#include "planner/opt/join_ranking.h"
#include "planner/opt/node/access_term.h"
#include "planner/opt/node/guided_search.h"
#include "planner/opt/node/range_terms.h"
#include "planner/opt/node/row_hints.h"
#include "planner/opt/semi_reduction.h"
#include "types/expr/imply.h"

enum { EXCESS_MAX = 10000 };

static void set_join_outs(struct planner *p, struct pnode *n, struct pnode *l, struct pnode *r)
{
    bool built = n->join_type >= PLAN_JOIN_RIGHT_SEMI;
    bool semi = built || n->join_type == PLAN_JOIN_SEMI || n->join_type == PLAN_JOIN_ANTI;
    l = built ? r : l;
    uint32_t count = l->n_outs + (semi ? 0 : r->n_outs);
    n->outs = arena_array(p->arena, struct expr *, count + 1);
    memcpy(n->outs, l->outs, l->n_outs * sizeof(struct expr *));
    if (!semi)
        memcpy(n->outs + l->n_outs, r->outs, r->n_outs * sizeof(struct expr *));
    n->n_outs = count;
}

static struct pnode *hash_join(struct planner *p, const struct unit *l, const struct unit *r,
                               const struct join_terms *t, uint8_t type)
{
    struct pnode *left = node_with(p, l->node, t->hash_left, t->n_hash);
    struct pnode *right = node_with(p, r->node, t->hash_right, t->n_hash);
    struct join_size size = {.left = left->rows,
                             .right = right->rows,
                             .left_keys = t->hash_left,
                             .right_keys = t->hash_right,
                             .n_keys = t->n_hash,
                             .terms = t->rest,
                             .n_terms = t->n_rest};
    if (type == PLAN_JOIN_INNER || type == PLAN_JOIN_SEMI || type >= PLAN_JOIN_RIGHT_SEMI)
        left = filter_by_keys(p, left, &size, t->rows);
    struct pnode *n = node_new(p, PLAN_OP_HASH_JOIN, left, right);
    n->join_type = type;
    n->left_keys = t->hash_left;
    n->right_keys = t->hash_right;
    n->n_keys = t->n_hash;
    n->terms = t->rest;
    n->n_terms = t->n_rest;
    n->n_order = 0; /* Rows that spill to disk come back in a different order. */
    set_join_outs(p, n, left, right);
    n->rows = t->rows;
    range_join_price(p, n);
    return n;
}

static struct pnode *nested_join(struct planner *p, const struct unit *l, const struct unit *r,
                                 struct expr **terms, uint32_t n_terms, const struct join_terms *t,
                                 uint8_t type)
{
    struct pnode *n = node_new(p, PLAN_OP_NESTED_JOIN, l->node, r->node);
    n->join_type = type;
    n->terms = terms;
    n->n_terms = n_terms;
    set_join_outs(p, n, l->node, r->node);
    n->rows = t->rows;
    /* Rows without a match come after the pairs of their batch. */
    if (type == PLAN_JOIN_FULL || (n_terms && (type == PLAN_JOIN_LEFT || type == PLAN_JOIN_SINGLE)))
        n->n_order = 0;
    range_join_price(p, n);
    return n;
}

/* Estimates how many rows `left` index lookups find by their key columns, before the remaining join
 * conditions are applied. */
static double rows_found(struct planner *p, const struct rel *rel, const struct cat_index *index,
                         uint32_t n_keys, bool unique, double left)
{
    double rows = rel_known(p, rel)->rows;
    struct expr **keys = arena_array(p->arena, struct expr *, n_keys + 1);
    uint32_t n = 0;
    for (uint32_t k = 0; k < n_keys && k < index->n_keys; k++) {
        rows *= index->keys[k].attnum ? 1 : STAT_DEFAULT_EQUAL;
        for (uint32_t i = 0; i < rel->n_columns; i++)
            if (rel->columns[i].attnum == index->keys[k].attnum)
                keys[n++] = expr_column(p->arena, rel->number, i, rel->columns[i].type,
                                        rel->columns[i].typmod);
    }
    return unique ? left : left * rows / exprs_distinct(p, keys, n, rows);
}

static bool has_fixed_part(const struct lookup_way *w)
{
    for (uint32_t k = 0; k < w->n_keys; k++)
        if (!(expr_traits(w->keys[k]) & EXPR_HAS_COLUMN))
            return true;
    return false;
}

/* Estimates the rows of one lookup whose keys are the same for all outer rows. Such a key may be
 * far more frequent than the average. Returns 0 if a key comes from the outer row. */
static double rows_of_fixed_key(struct planner *p, const struct unit *r, const struct lookup_way *w)
{
    for (uint32_t k = 0; k < w->n_keys; k++)
        if (expr_traits(w->keys[k]) & EXPR_HAS_COLUMN)
            return 0;

    struct expr **used = arena_array(p->arena, struct expr *, r->n_terms + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < r->n_terms; i++)
        if (w->consumed[i])
            used[count++] = r->terms[i];
    return count == w->n_keys ? rel_known(p, r->rel)->rows * terms_selectivity(p, used, count) : 0;
}

static struct pnode *lookup_join(struct planner *p, const struct unit *l, const struct unit *r,
                                 struct expr **terms, uint32_t n_terms, double rows, uint8_t type)
{
    if (!r->rel || (type != PLAN_JOIN_INNER && type != PLAN_JOIN_LEFT && type != PLAN_JOIN_SEMI &&
                    type != PLAN_JOIN_ANTI))
        return NULL;
    uint32_t n = n_terms + r->n_terms;
    struct expr **all = arena_array(p->arena, struct expr *, n + 1);
    struct lookup_way ways[LOOKUP_WAYS];
    struct pnode *best = NULL;
    memcpy(all, r->terms, r->n_terms * sizeof(struct expr *));
    memcpy(all + r->n_terms, terms, n_terms * sizeof(struct expr *));
    find_lookups(p, r->rel, all, n, &l->rels, ways);
    for (const struct lookup_way *w = ways; w < ways + LOOKUP_WAYS; w++) {
        if (!w->index)
            continue;
        struct pnode *node =
            make_lookup(p, l->node, r->rel, w->index, w->keys, w->n_keys, w->unique, type);
        node->terms = arena_array(p->arena, struct expr *, n + 1);
        for (uint32_t i = 0; i < n; i++)
            if (!w->consumed[i])
                node->terms[node->n_terms++] = all[i];
        node->scanned = rows_found(p, r->rel, w->index, w->n_keys, w->unique, l->node->rows);
        /* An expression has no statistics, so the size of the join is the better guide. */
        if (!w->index->keys[0].attnum && type <= PLAN_JOIN_LEFT)
            node->scanned = fmin(node->scanned, fmax(rows, l->node->rows));
        if (type == PLAN_JOIN_INNER && !w->unique)
            node->scanned = fmax(node->scanned, rows * rel_known(p, r->rel)->rows / r->node->rows *
                                                    !has_fixed_part(w));
        if (!w->unique)
            node->scanned = fmax(node->scanned, l->node->rows * rows_of_fixed_key(p, r, w));
        /* A LEFT JOIN that multiplies its rows must have found at least the additional ones. */
        if (type == PLAN_JOIN_LEFT && !w->unique)
            node->scanned = fmax(node->scanned, rows - l->node->rows);
        node->rows = rows;
        node_price(p, node);
        best = !best || node->cost < best->cost ? node : best;
    }
    return best;
}

struct pnode *apply_join(struct planner *p, const struct unit *l, const struct unit *r,
                         struct expr **terms, uint32_t n_terms, uint8_t type)
{
    struct expr **from = arena_array(p->arena, struct expr *, r->n_params + 1);
    for (uint32_t i = 0; i < r->n_params; i++)
        from[i] = r->params[i].from;
    struct pnode *left = node_with(p, l->node, from, r->n_params);
    struct pnode *n = node_new(p, PLAN_OP_APPLY, left, r->node);
    n->join_type = type;
    n->params = r->params;
    n->n_params = r->n_params;
    n->terms = terms;
    n->n_terms = n_terms;
    set_join_outs(p, n, left, r->node);
    n->rows =
        type == PLAN_JOIN_INNER || type == PLAN_JOIN_LEFT ? left->rows * r->node->rows : left->rows;
    n->rows *= terms_selectivity(p, terms, n_terms);
    n->rows = n->rows < 1 ? 1 : n->rows;
    node_price(p, n);
    return n;
}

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

/* Returns whether `e` is NULL in a null-extended row of an outer join, as a plain column is. A
 * constant, for example, is not. A call is a partial result (eager_aggregation.h). */
static bool turns_null(const struct expr *e)
{
    struct relset s = relset_of(e);
    bool null = e->op == EXPR_COLUMN || e->op == EXPR_AGG;
    for (uint32_t i = relset_next(&s, 0); i < REL_MAX && !null; i = relset_next(&s, i + 1))
        null = e->type != TYPE_BOOL && expr_strict_in(e, i);
    return null;
}

/* Removes the computed columns of an outer join's nullable side, such as hash keys, that would be
 * wrong above the join. In a null-extended row, a column computed as coalesce(x, 0) below the join
 * is NULL, whereas the same expression above the join must be 0. */
static struct pnode *drop_computed_columns(struct planner *p, struct pnode *join)
{
    uint32_t first = join->join_type == PLAN_JOIN_FULL ? 0 : join->child[0]->n_outs, n = 0;
    if (join->join_type != PLAN_JOIN_LEFT && join->join_type != PLAN_JOIN_FULL)
        return join;
    struct expr **outs = arena_array(p->arena, struct expr *, join->n_outs + 1);
    for (uint32_t i = 0; i < join->n_outs; i++)
        if (i < first || turns_null(join->outs[i]))
            outs[n++] = join->outs[i];
    return n < join->n_outs ? node_project(p, join, outs, n) : join;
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
