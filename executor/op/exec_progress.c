/* exec_progress.c: collects the counters of an execution that may be unfinished. */
#include <math.h>

#include "executor/exec_int.h"
#include "executor/exec_progress.h"
#include "executor/fragment.h"
#include "executor/op/exchange.h"
#include "executor/op/scan.h"
#include "executor/parallel.h"

/* A scan that has exceeded its estimate by this factor has an input of unknown size. */
#define SIZE_TOLERANCE 1.1

static double find_read_share(const struct op *scan, const struct plan_actual *actual)
{
    double rows = (double)actual->scanned, total = (double)scan->plan->work.scanned;
    if (!((const struct plan_scan *)scan->plan)->reads_all_shards)
        total /= fragment_instance_count(scan->x->instance);
    if (total <= 0 || rows > SIZE_TOLERANCE * total)
        return 0;
    if (actual->blocks_read)
        rows *= 1 + (double)actual->blocks_pruned / (double)actual->blocks_read;
    return fmin(rows / total, 1);
}

struct plan_progress exec_progress_of_fragment(struct exec *instance, struct arena *arena)
{
    uint32_t count = fragment_instance_count(instance->instance);
    struct plan_progress progress = exec_progress(instance, arena);
    for (uint32_t id = 0; id < instance->n_ops; id++) {
        struct plan_actual *actual = &progress.actual[id];
        actual->rows *= count;
        actual->scanned *= count;
        actual->loops *= count;
        actual->elsewhere = instance->ops[id] != NULL;
    }
    return progress;
}

/* The real counters replace the extrapolated ones when all instances have ended. */
static void add_fragment(const struct exec *x, struct plan_progress fragment,
                         struct plan_progress *progress)
{
    for (uint32_t id = 0; id < x->n_ops; id++) {
        uint64_t ended_count = x->remote_actuals ? x->remote_actuals[id].loops : 0;
        if (!fragment.actual[id].elsewhere || ended_count >= fragment.actual[id].loops)
            continue;
        progress->actual[id] = fragment.actual[id];
        progress->ops[id] = fragment.ops[id];
    }
}

struct plan_progress exec_progress(struct exec *x, struct arena *arena)
{
    struct plan_progress progress = {
        arena_memdup(arena, exec_actuals(x), (x->n_ops + 1) * sizeof *progress.actual),
        arena_array(arena, struct op_progress, x->n_ops + 1)};
    for (uint32_t id = 0; id < x->n_ops; id++) {
        const struct op *op = x->ops[id];
        if (!op)
            continue;
        progress.ops[id].has_ended = op->has_returned_all;
        if (op->plan->kind != PLAN_OP_SCAN || !op->vt->cut)
            continue;
        scan_add_open_counts(op, &progress.actual[id]);
        progress.ops[id].read_share = find_read_share(op, &progress.actual[id]);
    }
    for (uint32_t id = 0; id < x->n_ops; id++)
        if (x->ops[id] && x->ops[id]->lanes)
            parallel_add_progress(x->ops[id]->lanes, &progress);
    if (x->reported && !x->root->has_returned_all)
        add_fragment(x, *x->reported, &progress);
    for (uint32_t id = 0; id < x->n_ops; id++) {
        const struct op *op = x->ops[id];
        struct exec *instance =
            op && op->plan->kind == PLAN_OP_EXCHANGE ? exchange_running_instance(op) : NULL;
        if (instance)
            add_fragment(x, exec_progress_of_fragment(instance, arena), &progress);
    }
    return progress;
}
