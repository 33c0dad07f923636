/* row_counts.c: walks an executed plan and classifies the row count of each operator. */
#include "planner/learn/row_counts.h"

#include <math.h>

#include "planner/plan/plan_op.h"
#include "planner/plan/plan_write.h"

enum { DEPTH_MAX = 64 };

struct walk {
    const struct plan *plan;
    const struct op_relations *relations;
    const struct plan_actual *actual;
    struct row_count *counts;
};

/* What the operators above have done to an operator. */
struct demand {
    bool is_incremental; /* The operator is a sort that reads only as far as it is read. */
    uint32_t depth;
    bool is_drained;
    uint64_t filtered;
};

static const struct plan_op *child_of(const struct walk *w, const struct plan_op *op, int child)
{
    return plan_at(w->plan, op->children[child], struct plan_op);
}

static const struct plan_op *fragment_root(const struct plan *plan, uint32_t number)
{
    plan_off at = plan_list_get(plan, plan_head(plan)->fragments, number);
    return plan_at(plan, plan_at(plan, at, struct plan_fragment)->root, struct plan_op);
}

static bool is_repeated(const struct plan_op *op, int child)
{
    return op->kind == PLAN_OP_KEPT ||
           (child == 1 && (op->kind == PLAN_OP_APPLY || op->kind == PLAN_OP_RECURSIVE));
}

static bool has_empty_input(const struct walk *w, const struct plan_op *op)
{
    bool is_join = op->kind == PLAN_OP_HASH_JOIN || op->kind == PLAN_OP_NESTED_JOIN ||
                   op->kind == PLAN_OP_LOOKUP_JOIN;
    return is_join && !w->actual[child_of(w, op, op->n_children - 1)->id].rows;
}

static bool has_filtered_source(const struct walk *w, const struct plan_op *op)
{
    while (op->n_children)
        op = child_of(w, op, 0);
    return op->kind == PLAN_OP_EXCHANGE || w->actual[op->id].key_filtered;
}

static bool drains_child(const struct walk *w, const struct plan_op *op, int child, bool is_drained)
{
    switch (op->kind) {
    case PLAN_OP_LIMIT:
        return is_drained && !((const struct plan_limit *)op)->limit;
    case PLAN_OP_SORT: /* A top-N sort can pass its bound to a scan. */
        return !((const struct plan_sort *)op)->limit || !has_filtered_source(w, op);
    case PLAN_OP_EITHER:
    case PLAN_OP_VECTOR_SCAN:
        return false;
    case PLAN_OP_WITH: /* Its first child runs only as far as it is read. */
        return is_drained && child == 1;
    case PLAN_OP_AGGREGATE:
        return is_drained || !((const struct plan_aggregate *)op)->order.n;
    case PLAN_OP_HASH_JOIN:
    case PLAN_OP_NESTED_JOIN:
        return child == 1 || (is_drained && !has_empty_input(w, op));
    default:
        return is_drained || cost_is_breaker(op->kind, child);
    }
}

/* Returns whether every instance of the operator's fragment computes all of its rows. */
static bool visit(const struct walk *w, const struct plan_op *op, struct demand demand)
{
    const struct plan_actual *actual = &w->actual[op->id];
    bool is_replicated = op->n_children > 0;
    if (++demand.depth > DEPTH_MAX)
        return false;
    for (int i = 0; i < op->n_children; i++) {
        struct demand below = demand;
        below.is_drained =
            demand.is_incremental ? demand.is_drained : drains_child(w, op, i, demand.is_drained);
        below.is_incremental =
            op->kind == PLAN_OP_LOCK_ROWS && ((const struct plan_lock_rows *)op)->presorted_keys;
        below.filtered |= i == 0 ? w->relations[op->id].filtered : 0;
        if (!is_repeated(op, i))
            is_replicated &= visit(w, child_of(w, op, i), below);
    }
    if (op->kind == PLAN_OP_SCAN)
        is_replicated = ((const struct plan_scan *)op)->reads_all_shards;
    if (op->kind == PLAN_OP_EXCHANGE) {
        const struct plan_exchange *exchange = (const struct plan_exchange *)op;
        visit(w, fragment_root(w->plan, exchange->fragment), demand);
        is_replicated = exchange->exchange == PLAN_EXCHANGE_BROADCAST;
    }
    /* The join of an empty input says nothing about the join's selectivity. */
    if (!actual->executed || has_empty_input(w, op))
        return is_replicated;
    bool is_exact = demand.is_drained && !(demand.filtered & w->relations[op->id].read);
    double copies = is_replicated && actual->elsewhere ? fmax((double)actual->loops, 1) : 1;
    w->counts[op->id] = (struct row_count){is_exact ? ROW_COUNT_EXACT : ROW_COUNT_LOWER_BOUND,
                                           (double)actual->rows / copies};
    return is_replicated;
}

struct row_count *row_counts_of(const struct plan *plan, const struct op_relations *relations,
                                const struct plan_actual *actual, struct arena *arena)
{
    const struct plan_header *head = plan_head(plan);
    struct walk w = {plan, relations, actual, arena_array(arena, struct row_count, head->n_ops)};
    visit(&w, fragment_root(plan, 0), (struct demand){.is_drained = true});
    for (uint32_t i = 0; i < head->subplans.n; i++) {
        const struct plan_subplan *sub =
            plan_at(plan, plan_list_get(plan, head->subplans, i), struct plan_subplan);
        const struct plan_op *root = plan_at(plan, sub->root, struct plan_op);
        bool is_drained = sub->kind == PLAN_SUB_IN || sub->kind == PLAN_SUB_ARRAY;
        /* A subplan is rewound before its first run too, which counts as a loop. */
        if (!sub->outer.n && sub->kind != PLAN_SUB_MANY && actual[root->id].loops <= 2)
            visit(&w, root, (struct demand){.is_drained = is_drained});
    }
    return w.counts;
}

uint64_t row_counts_total(const struct plan *plan, const struct plan_actual *actual)
{
    uint64_t rows = 0;
    for (uint32_t id = 0; id < plan_head(plan)->n_ops; id++)
        rows += actual[id].scanned + actual[id].rows;
    return rows;
}
