/* exec_progress.c: collects the counters of an execution that may be unfinished. */
#include <math.h>

#include "executor/exec_int.h"
#include "executor/exec_progress.h"
#include "executor/op/scan.h"
#include "executor/parallel.h"

/* A scan that has exceeded its estimate by this factor has an input of unknown size. */
#define SIZE_TOLERANCE 1.1

static double find_read_share(const struct op *scan, const struct plan_actual *actual)
{
    double rows = (double)actual->scanned, total = (double)scan->plan->work.scanned;
    if (total <= 0 || rows > SIZE_TOLERANCE * total)
        return 0;
    if (actual->blocks_read)
        rows *= 1 + (double)actual->blocks_pruned / (double)actual->blocks_read;
    return fmin(rows / total, 1);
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
    return progress;
}
