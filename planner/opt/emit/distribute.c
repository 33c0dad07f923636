/* distribute.c: walks a plan from the bottom up and chooses where its operators run. */
#include "planner/opt/emit/distribute_int.h"

#include <math.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/opt/emit/birth_order.h"
#include "planner/opt/emit/portable.h"
#include "types/func/func_oid.h"

enum {
    DEPTH_MAX = 100, /* Deeper operators are left to distribute_scan. */
    FEW_ROWS = 64,   /* So few rows of a key range are fetched without a fragment. */
};

static bool reads_few_rows(const struct pnode *scan)
{
    /* A fragment would start on all nodes of a sharded table, although one tablet has the rows. */
    bool is_one_request = scan->work.tablets == 1 && scan->schema->n_shards > 1 &&
                          scan->fetched < (double)OPTIMIZATION(one_tablet_fragment_rows);
    return scan->n_spans && (is_one_request || scan->rows <= FEW_ROWS * (1 - scan->sifted));
}

/* ---- the rule for single scans ---- */

/* Returns whether the scan is a key range that one request to each group reads faster than
 * fragments do (transactions.md, R34). Many tablets would need too many requests. */
static bool is_short_range(const struct pnode *scan)
{
    enum { SHARDS_MAX = 16 };
    bool has_few_shards = scan->schema->n_shards > 1 && scan->schema->n_shards <= SHARDS_MAX;
    return scan->n_spans && has_few_shards && !scan->with_key &&
           scan->scanned < (double)OPTIMIZATION(short_range_rows);
}

/* Returns the scan below a chain of filters and projections that a fragment can run, or NULL. */
static const struct pnode *find_chain_scan(const struct planner *p, const struct pnode *top)
{
    const struct pnode *scan = top;
    while (scan->kind == PLAN_OP_FILTER || scan->kind == PLAN_OP_PROJECT)
        scan = scan->child[0];
    if (scan->kind != PLAN_OP_SCAN || scan->reads_all_shards || birth_order_is_chosen(p, scan))
        return NULL;

    /* Expensive expressions gain from the processors of other nodes even for a short range. */
    bool is_cheap = top->cost < (double)OPTIMIZATION(local_plan_cost_us);
    if (reads_few_rows(scan) || (is_cheap && is_short_range(scan)))
        return NULL;
    for (const struct pnode *n = top; n; n = n->child[0])
        if (!portable_node(p, n, scan->cost >= (double)OPTIMIZATION(distributed_plan_cost)))
            return NULL;
    return scan;
}

/* A gather keeps an order by merging, so all keys of the order must be among the columns sent. */
static bool sends_order(const struct pnode *n, const struct pnode *scan)
{
    if (scan->ordered && n->n_order < scan->n_order)
        return false;
    for (uint32_t i = 0; i < n->n_order; i++)
        if (node_find(n, n->order[i].expr) < 0)
            return false;
    return true;
}

static bool is_small_count(const struct expr *e)
{
    return e->op == EXPR_CONST && !e->value.null && (uint64_t)e->value.u.i64 <= INT32_MAX;
}

/* Returns the number of rows that a LIMIT needs from each instance, or NULL if it is unknown. */
static struct expr *count_rows_needed(struct planner *p, const struct pnode *n)
{
    if (n->kind != PLAN_OP_LIMIT || n->with_ties || !n->limit)
        return NULL;
    if (!n->offset)
        return n->limit;
    if (!is_small_count(n->limit) || !is_small_count(n->offset))
        return NULL;
    return expr_const_int(p->arena, TYPE_INT8, n->limit->value.u.i64 + n->offset->value.u.i64);
}

/* Returns whether an aggregation rounds, so that its result shows the order of its input. */
static bool adds_floats(const struct pnode *n)
{
    for (uint32_t i = 0; i < n->n_calls; i++)
        if (n->calls[i]->type == TYPE_FLOAT4 || n->calls[i]->type == TYPE_FLOAT8)
            return true;
    return false;
}

struct pnode *distribute_scan(struct planner *p, struct pnode *n)
{
    struct expr *limit = OPTIMIZATION(distributed_operators) ? count_rows_needed(p, n) : NULL;
    bool splits = distribute_may_split(n) && !n->n_sets && !n->grouping;
    struct pnode *chain = limit || splits ? n->child[0] : n;
    struct pexchange gather = {.kind = PLAN_EXCHANGE_GATHER, .table = find_chain_scan(p, chain)};
    if (!gather.table || !(splits || sends_order(chain, gather.table)))
        return n;
    /* The first rows, in key order or under a LIMIT, need few of the tablets. */
    bool is_long = n->cost >= (double)OPTIMIZATION(distributed_plan_cost);
    if (is_long && !gather.table->ordered && way_divides_keys(p, gather.table))
        gather.division = KV_DIVIDE_BY_KEY;
    if (chain == n)
        return distribute_exchange(p, n, gather);
    if (!portable_node(p, n, false) ||
        (splits && gather.table->ordered && gather.table->schema->n_shards > 1 && adds_floats(n)))
        return n;
    struct pnode *lower;
    if (splits) {
        lower = way_copy_node(p, n, chain, NULL);
        lower->agg_mode = PLAN_AGG_PARTIAL;
        lower->n_order = 0;
        lower->learned = NULL;
    } else {
        lower = node_new(p, PLAN_OP_LIMIT, chain, NULL);
        lower->limit = limit;
        lower->rows = n->rows;
        lower->work = n->work;
        lower->startup = n->startup;
        lower->cost = n->cost;
    }
    struct pnode *upper = way_copy_node(p, n, distribute_exchange(p, lower, gather), NULL);
    upper->agg_mode = splits ? PLAN_AGG_FINAL : PLAN_AGG_COMPLETE;
    return upper;
}

/* ---- the search ---- */

static void add_scan(struct planner *p, struct pnode *n, struct ways *out)
{
    struct way way = way_of_table(p, n);
    out->replicated.node = way_copy_node(p, n, NULL, NULL);
    out->replicated.node->reads_all_shards = true;
    out->replicated.cost = n->cost + way.fetch_cost;
    way.node = n;
    way.cost = n->cost * way_weight(p, &way);
    if (way.has_ranges && way_is_single(&way))
        way.cost += way.fetch_cost * way_weight(p, &way);
    if (n->ordered && way.division == KV_DIVIDE_BY_FIRST_COLUMN)
        out->sorted = way;
    if (n->ordered || reads_few_rows(n))
        return;
    /* SERIALIZABLE reads only from leaders, so its scans always become fragments. */
    if (!p->opt->serializable && OPTIMIZATION(whole_table_reads))
        out->gateway.node->reads_all_shards = true;
    ways_offer_partitioned(out, way);
}

/* Returns whether `e` only converts its argument to a wider type with the same equality. */
static bool is_widening(const struct expr *e)
{
    if (e->op == EXPR_RELABEL)
        return e->type == TYPE_TEXT && e->args[0]->type == TYPE_VARCHAR;
    return e->op == EXPR_FUNC &&
           (e->func == FN_INT4_INT2 || e->func == FN_INT8_INT4 || e->func == FN_INT8_INT2);
}

static struct way project(struct planner *p, const struct pnode *n, const struct way *below)
{
    struct way way = way_extend(p, below, n);
    way.keys = 0;
    for (uint32_t i = 0; below->keys && i < n->n_outs && column_bit(i); i++) {
        int32_t column = node_find(n->child[0], n->defs[i]);
        if (column < 0 && is_widening(n->defs[i]))
            column = node_find(n->child[0], n->defs[i]->args[0]);
        if (below->keys & column_bit(column))
            way.keys |= column_bit(i);
    }
    return way;
}

/* Under a LIMIT, each instance sends only its first rows, and the gateway sorts those again. */
static struct way gather_and_sort(struct planner *p, const struct pnode *n, const struct way *below)
{
    struct way lower = *below;
    if (n->limit) {
        lower = way_extend(p, below, n);
        lower.node->outs = below->node->outs; /* A subquery may have renamed those of `n`. */
        lower.node->n_outs = below->node->n_outs;
        lower.node->learned = NULL;
        lower.node->rows = fmin(n->rows * way_instance_count(p, below), below->node->rows);
    }
    struct way way = way_gather(p, &lower);
    way.node = way_copy_node(p, n, way.node, NULL);
    way.cost +=
        way_own_cost(n) * way_gateway_weight(p) * lower.node->rows / fmax(below->node->rows, 1);
    return way;
}

static void add_append(struct planner *p, const struct pnode *n, const struct way *first,
                       const struct ways *rest, struct ways *out)
{
    /* The first arm's error must come first, even if only one instance has the failing row. */
    if (out->input->may_fail && rest->may_fail)
        return;
    for (uint32_t i = 0; i < rest->count; i++) {
        const struct way *second = &rest->partitioned[i];
        if (!way_is_aligned(first, second))
            continue;
        struct way way = way_merge(first, second);
        way.node = way_copy_node(p, n, first->node, second->node);
        way.keys = first->keys & second->keys;
        way.loses_order = true;
        ways_offer_partitioned(out, way);
    }
}

/* Broadcasts and shuffles run before their reader, so a one-time filter of the reader does not stop
 * them. Returns a copy of `n` in which each of them starts with that filter. */
static struct pnode *guard_inputs(struct planner *p, const struct pnode *filter,
                                  const struct pnode *n, bool is_input)
{
    if (!n)
        return NULL;
    struct pnode *copy = arena_memdup(p->arena, n, sizeof *n);
    if (n->kind == PLAN_OP_EXCHANGE && n->exchange->kind == PLAN_EXCHANGE_BROADCAST) {
        copy->child[0] = node_filter(p, n->child[0], filter->terms, filter->n_terms);
    } else {
        /* The states of a partial aggregation must go straight to their exchange. */
        bool is_partial = n->kind == PLAN_OP_AGGREGATE && n->agg_mode == PLAN_AGG_PARTIAL;
        is_input &= !is_partial;
        for (int i = 0; i < 2; i++)
            copy->child[i] =
                guard_inputs(p, filter, n->child[i], is_partial || n->kind == PLAN_OP_EXCHANGE);
    }
    return is_input ? node_filter(p, copy, filter->terms, filter->n_terms) : copy;
}

static struct way add_filter(struct planner *p, const struct pnode *n, const struct way *below)
{
    struct way way = way_extend(p, below, n);
    if (is_one_time_filter(n))
        way.node->child[0] = guard_inputs(p, n, way.node->child[0], false);
    return way;
}

static void add_above(struct planner *p, const struct pnode *n, const struct way *below,
                      const struct ways *right, struct ways *out)
{
    if (n->kind == PLAN_OP_SORT)
        ways_offer_gateway(out, gather_and_sort(p, n, below));
    if (n->n_sort || n->ordered || (n->n_order && !below->loses_order))
        return;
    if (n->kind == PLAN_OP_FILTER)
        ways_offer_partitioned(out, add_filter(p, n, below));
    else if (n->kind == PLAN_OP_PROJECT)
        ways_offer_partitioned(out, project(p, n, below));
    else if (n->kind == PLAN_OP_AGGREGATE || n->kind == PLAN_OP_DISTINCT)
        distribute_group(p, n, below, out);
    else if (n->kind == PLAN_OP_LOOKUP_JOIN && !p->opt->serializable)
        distribute_lookup(p, n, below, out);
    else if (n->kind == PLAN_OP_APPEND && right && !p->opt->serializable)
        add_append(p, n, below, right, out);
}

static void add_above_sorted(struct planner *p, const struct pnode *n, const struct way *below,
                             struct ways *out)
{
    if (n->kind == PLAN_OP_FILTER)
        out->sorted = way_extend(p, below, n);
    else if (n->kind == PLAN_OP_PROJECT)
        out->sorted = project(p, n, below);
    else if (n->kind == PLAN_OP_AGGREGATE && n->n_sort)
        distribute_sorted_group(p, n, below, out);
}

static bool is_join(const struct pnode *n)
{
    return n->kind == PLAN_OP_HASH_JOIN || n->kind == PLAN_OP_NESTED_JOIN;
}

static bool reads_table(const struct pnode *n)
{
    return n->kind == PLAN_OP_SCAN || n->kind == PLAN_OP_LOOKUP_JOIN;
}

/* Returns the cost of `n` alone on an arbitrary node. */
static double find_cost_anywhere(const struct planner *p, const struct pnode *n)
{
    return way_own_cost(n) + (reads_table(n) ? way_fetch_cost(p, n) : 0);
}

/* Only operators whose rows do not depend on the order of their input may be repeated on each node.
 * The nodes could otherwise disagree about the rows. */
static void add_replicated(struct planner *p, const struct pnode *n, struct ways *const below[2],
                           struct ways *out)
{
    struct way left = below[0]->replicated;
    struct way right = below[1] ? below[1]->replicated : (struct way){0};
    if (!left.node || (below[1] && !right.node) ||
        !(is_join(n) || reads_table(n) || n->kind == PLAN_OP_FILTER || n->kind == PLAN_OP_PROJECT))
        return;
    out->replicated.node = way_copy_node(p, n, left.node, right.node);
    out->replicated.cost = left.cost + right.cost + find_cost_anywhere(p, n);
}

static void add_distributed(struct planner *p, struct pnode *n, struct ways *const below[2],
                            struct ways *out)
{
    if (!portable_node(p, n, true) ||
        (reads_table(n) &&
         (n->with_key || temp_is_schema(p->opt->view, n->rel->object->namespace_oid))))
        return;
    if (!below[0]) {
        add_scan(p, n, out);
    } else {
        add_replicated(p, n, below, out);
        if (below[0]->sorted.node)
            add_above_sorted(p, n, &below[0]->sorted, out);
        for (uint32_t i = 0; i < below[0]->count; i++)
            add_above(p, n, &below[0]->partitioned[i], below[1], out);
    }
    if (n->kind == PLAN_OP_WINDOW && n->child[0]->kind == PLAN_OP_SORT && !n->child[0]->limit)
        for (uint32_t i = 0; below[0]->input && i < below[0]->input->count; i++)
            distribute_window(p, n, &below[0]->input->partitioned[i], out);
    if (is_join(n) && !n->ordered && !n->n_order && !p->opt->serializable)
        distribute_join(p, n, below, out);
    for (uint32_t i = 0; i < out->count; i++)
        if (!out->partitioned[i].loses_order)
            ways_offer_gateway(out, way_gather(p, &out->partitioned[i]));
}

/* Returns whether `n` reads all rows of a child before it returns its first row. */
static bool drains_child(const struct pnode *n, int child)
{
    if (n->kind == PLAN_OP_SORT || n->kind == PLAN_OP_KEPT)
        return !n->n_partition;
    if (n->kind == PLAN_OP_AGGREGATE)
        return !n->n_sort;
    return child == 1 && (is_join(n) || n->kind == PLAN_OP_SETOP);
}

/* Returns whether a child runs many times, or is driven by `n` in a way that an exchange hides. */
static bool controls_child(const struct pnode *n, int child)
{
    if (n->kind == PLAN_OP_APPLY || n->kind == PLAN_OP_KEPT || n->kind == PLAN_OP_RECURSIVE)
        return child == 1;
    if (n->kind == PLAN_OP_EITHER)
        return n->trial_share <= 0;
    return n->kind == PLAN_OP_KEY_SCAN || n->kind == PLAN_OP_FILL || n->kind == PLAN_OP_VECTOR_SCAN;
}

static bool may_fail(const struct pnode *n)
{
    uint32_t traits = 0;
    for (uint32_t i = 0; i < n->n_terms; i++)
        traits |= expr_traits(n->terms[i]);
    for (uint32_t i = 0; i < n->n_tests; i++)
        traits |= n->tests[i].mode == PLAN_TEST_SAFE ? 0 : expr_traits(n->tests[i].value);
    for (uint32_t i = 0; n->kind == PLAN_OP_PROJECT && i < n->n_outs; i++)
        traits |= expr_traits(n->defs[i]);
    return traits & EXPR_FALLIBLE;
}

static struct ways *find_ways(struct planner *p, struct pnode *n, bool is_drained, uint32_t depth)
{
    struct ways *out = arena_new(p->arena, struct ways);
    struct ways *below[2] = {NULL, NULL};
    out->growth = n->kind == PLAN_OP_SCAN ? 1 / fmax(1 - n->sifted, 1e-9) : 1;
    out->gateway.node = way_copy_node(p, n, n->child[0], n->child[1]);
    out->gateway.cost = find_cost_anywhere(p, n) * way_gateway_weight(p);
    if (depth == DEPTH_MAX || compute_over(20))
        return out;
    for (int i = 0; i < 2 && n->child[i] && !controls_child(n, i); i++) {
        bool drains = drains_child(n, i) || (is_drained && n->kind != PLAN_OP_LIMIT);
        below[i] = find_ways(p, n->child[i], drains, depth + 1);
        out->gateway.node->child[i] = below[i]->gateway.node;
        out->gateway.cost += below[i]->gateway.cost;
        out->growth = fmax(out->growth, below[i]->growth);
        out->may_fail |= below[i]->may_fail;
    }
    out->may_fail = out->may_fail || may_fail(n);
    out->input = below[0];
    if (n->kind == PLAN_OP_HASH_JOIN)
        out->growth = distribute_join_growth(p, n, below);
    /* An instance runs to its end before its rows are used, which a LIMIT would make wasteful. */
    if (is_drained || drains_child(n, 0))
        add_distributed(p, n, below, out);
    return out;
}

struct pnode *distribute_plan(struct planner *p, struct pnode *root, bool is_drained)
{
    if (!p->opt->remote || p->in_fragment || !OPTIMIZATION(remote_fragments) ||
        !OPTIMIZATION(distributed_operators) ||
        root->cost < (double)OPTIMIZATION(distributed_plan_cost))
        return root;
    return find_ways(p, root, is_drained, 0)->gateway.node;
}
