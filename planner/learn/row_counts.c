/* row_counts.c: walks an executed plan and classifies the row count of each operator. */
#include "planner/learn/row_counts.h"

#include <math.h>

#include "base/column.h"
#include "planner/plan/plan_op.h"
#include "planner/plan/plan_write.h"

enum { DEPTH_MAX = 64 };

/* A source of unknown size is taken to have as many rows left as it has returned. */
#define GUESSED_SHARE 0.5

struct walk {
    const struct plan *plan;
    const struct op_relations *relations;
    const struct plan_actual *actual;
    const struct op_progress *progress;
    bool is_complete;
    struct row_counts counts;
};

/* What the operators above have done to an operator. */
struct demand {
    bool is_incremental; /* The operator is a sort that reads only as far as it is read. */
    uint32_t depth;
    bool is_drained;
    bool is_thinned;     /* The operator may end without having returned all of its rows. */
    bool is_taken_whole; /* Its consumer finishes each batch in one step. */
    bool is_limited;     /* Its rows stream into a LIMIT. */
    uint64_t filtered;
};

/* What an operator has given to its consumer. */
struct supply {
    bool is_replicated; /* Every instance of the operator's fragment computes all of its rows. */
    bool is_measured;   /* The share is more than a guess. */
    double share; /* The share of its pipeline's source that is done, or 0 before it starts. */
    double source_share; /* The share that the source has read. */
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

/* Returns whether the operator makes its input drop rows, so that its end proves nothing. */
static bool thins_child(const struct walk *w, const struct plan_op *op)
{
    return (op->kind == PLAN_OP_SORT || op->kind == PLAN_OP_EITHER ||
            op->kind == PLAN_OP_VECTOR_SCAN) &&
           !drains_child(w, op, 0, true);
}

static struct demand pass_demand(const struct walk *w, const struct plan_op *op, int child,
                                 struct demand demand)
{
    struct demand below = demand;
    /* In an unfinished execution, only an operator's first row proves that its build is over. */
    bool has_built = w->is_complete || demand.is_drained || w->actual[op->id].rows;
    below.is_drained = demand.is_incremental
                           ? demand.is_drained
                           : has_built && drains_child(w, op, child, demand.is_drained);
    below.is_incremental =
        op->kind == PLAN_OP_LOCK_ROWS && ((const struct plan_lock_rows *)op)->presorted_keys;
    below.filtered |= child == 0 ? w->relations[op->id].filtered : 0;
    below.filtered |= child == 1 && w->actual[op->id].filters_right ? UINT64_MAX : 0;
    bool is_built = cost_is_breaker(op->kind, child);
    below.is_thinned = thins_child(w, op) || (demand.is_thinned && !is_built);
    below.is_limited = op->kind == PLAN_OP_LIMIT || (demand.is_limited && !is_built);
    below.is_taken_whole =
        op->kind == PLAN_OP_PROJECT || op->kind == PLAN_OP_FILTER || op->kind == PLAN_OP_LIMIT;
    return below;
}

/* Returns whether the rows of the operator grow in step with those of its first input. */
static bool streams(const struct plan_op *op)
{
    if (op->kind == PLAN_OP_HASH_JOIN)
        return ((const struct plan_hash_join *)op)->join_type < PLAN_JOIN_RIGHT_SEMI;
    return op->kind == PLAN_OP_FILTER || op->kind == PLAN_OP_PROJECT ||
           op->kind == PLAN_OP_LOOKUP_JOIN || op->kind == PLAN_OP_NESTED_JOIN ||
           op->kind == PLAN_OP_APPLY || op->kind == PLAN_OP_EXCHANGE || op->kind == PLAN_OP_LIMIT;
}

/* Sets the share of an operator that does not stream, or that has ended. */
static void measure_source(const struct walk *w, const struct plan_op *op, struct supply *supply)
{
    const struct op_progress *progress = &w->progress[op->id];
    double share = progress->has_ended ? 1 : progress->read_share;
    supply->is_measured = share > 0;
    supply->share = share > 0 ? share : w->actual[op->id].rows ? GUESSED_SHARE : 0;
    supply->source_share = supply->share;
}

/* A LIMIT ends at its count, however much of its input is left. Its estimate is that count. */
static void measure_limit(const struct walk *w, const struct plan_limit *limit,
                          struct supply *supply)
{
    double rows = (double)w->actual[limit->op.id].rows;
    double share = fmin(rows / fmax((double)limit->op.rows_est, 1), 1);
    if (!limit->limit || limit->with_ties || share <= supply->share)
        return;
    supply->share = supply->source_share = share;
    supply->is_measured = false;
}

static void extrapolate(struct row_count *count, struct supply supply, bool may_reduce)
{
    /* A LIMIT makes an estimate that is too high expensive. The margin covers rows that a sample of
     * this size misses by chance. */
    enum { MARGIN_ROWS = 3, MARGIN_FACTOR = 2 };
    if (may_reduce && supply.is_measured)
        count->rows_max = (MARGIN_FACTOR * count->rows + MARGIN_ROWS) / supply.share;
    count->rows /= supply.share;
}

static struct supply visit(struct walk *w, const struct plan_op *op, struct demand demand);

/* Visits the inputs, and returns the supply of the first one. */
static struct supply visit_inputs(struct walk *w, const struct plan_op *op, struct demand demand)
{
    if (op->kind == PLAN_OP_EXCHANGE) {
        const struct plan_exchange *exchange = (const struct plan_exchange *)op;
        struct supply supply = visit(w, fragment_root(w->plan, exchange->fragment), demand);
        supply.is_replicated = exchange->exchange == PLAN_EXCHANGE_BROADCAST;
        return supply;
    }
    struct supply first = {0};
    bool is_replicated = op->n_children > 0;
    for (int i = 0; i < op->n_children; i++) {
        if (is_repeated(op, i))
            continue;
        struct supply supply = visit(w, child_of(w, op, i), pass_demand(w, op, i, demand));
        is_replicated &= supply.is_replicated;
        first = i == 0 ? supply : first;
    }
    first.is_replicated =
        op->kind == PLAN_OP_SCAN ? ((const struct plan_scan *)op)->reads_all_shards : is_replicated;
    return first;
}

static struct supply visit(struct walk *w, const struct plan_op *op, struct demand demand)
{
    const struct plan_actual *actual = &w->actual[op->id];
    if (++demand.depth > DEPTH_MAX)
        return (struct supply){0};
    bool has_ended = w->progress[op->id].has_ended;
    demand.is_drained |= has_ended && !demand.is_thinned;
    struct supply supply = visit_inputs(w, op, demand);
    bool is_source = !streams(op) || has_ended;
    if (is_source)
        measure_source(w, op, &supply);
    if (op->kind == PLAN_OP_LIMIT)
        measure_limit(w, (const struct plan_limit *)op, &supply);
    bool is_running = !w->is_complete && !demand.is_drained && supply.share > 0;
    if (is_running)
        w->counts.done_share = fmin(w->counts.done_share, supply.share);
    /* The join of an empty input says nothing about the join's selectivity. */
    if ((actual->executed || is_running) && !has_empty_input(w, op)) {
        bool is_whole = !(demand.filtered & w->relations[op->id].read);
        bool has_copies = supply.is_replicated && actual->elsewhere;
        struct row_count *count = &w->counts.ops[op->id];
        count->op = op;
        count->kind = demand.is_drained && is_whole ? ROW_COUNT_EXACT : ROW_COUNT_LOWER_BOUND;
        count->rows = (double)actual->rows / (has_copies ? fmax((double)actual->loops, 1) : 1);
        if (is_running)
            extrapolate(count, supply, demand.is_limited && is_whole && !demand.is_thinned);
    }
    /* The consumer is taken to be halfway through its last batch, which may join short ones. */
    double last_half = demand.is_taken_whole ? 0 : 0.5 / fmax((double)actual->rows / BATCH_ROWS, 1);
    supply.share = fmin(supply.share, supply.source_share * (1 - last_half));
    /* A join may still be at the first row of its only batch, so its count gives no upper bound. */
    supply.is_measured &= !is_source || actual->rows > BATCH_ROWS;
    return supply;
}

struct row_counts row_counts_of(const struct plan *plan, const struct op_relations *relations,
                                const struct plan_progress *progress, bool is_complete,
                                struct arena *arena)
{
    const struct plan_header *head = plan_head(plan);
    struct walk w = {.plan = plan,
                     .relations = relations,
                     .actual = progress->actual,
                     .progress = progress->ops,
                     .is_complete = is_complete,
                     .counts = {arena_array(arena, struct row_count, head->n_ops), 1}};
    visit(&w, fragment_root(plan, 0), (struct demand){.is_drained = is_complete});
    for (uint32_t i = 0; i < head->subplans.n; i++) {
        const struct plan_subplan *sub =
            plan_at(plan, plan_list_get(plan, head->subplans, i), struct plan_subplan);
        const struct plan_op *root = plan_at(plan, sub->root, struct plan_op);
        bool is_drained = sub->kind == PLAN_SUB_IN || sub->kind == PLAN_SUB_ARRAY;
        if (!sub->outer.n && sub->kind != PLAN_SUB_MANY && w.actual[root->id].loops <= 1)
            visit(&w, root, (struct demand){.is_drained = is_drained && is_complete});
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
