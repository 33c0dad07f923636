/* agg_summary.c: decides whether an aggregation may use summaries, and corrects its counts. */
#include "executor/op/agg_summary.h"

#include <stdatomic.h>
#include <string.h>

#include "base/config/optimization.h"
#include "executor/op/scan.h"
#include "types/type/type.h"

static bool is_count_of_rows(const struct agg_info *info, uint32_t argument_count)
{
    return argument_count == 0 && strcmp(info->trans_func, "int8inc") == 0;
}

/* Returns whether values of the type that are stored as integers compare like those integers. */
static bool has_physical_order(uint32_t type)
{
    return type == TYPE_INT2 || type == TYPE_INT4 || type == TYPE_INT8 || type == TYPE_NUMERIC ||
           type == TYPE_DATE || type == TYPE_TIME || type == TYPE_TIMESTAMP ||
           type == TYPE_TIMESTAMPTZ;
}

static bool suits_summaries(struct op *op, const struct plan_agg_call *call, const struct op *scan)
{
    const struct agg_info *info = agg_info(call->agg_oid);
    if (!info || call->filter || call->distinct || call->order.n)
        return false;
    if (is_count_of_rows(info, call->args.n))
        return true;
    if (!info->sort_oper || call->args.n != 1 || !has_physical_order(call->type_oid))
        return false;

    uint32_t column = plan_list_get(&op->x->plan->plan, call->args, 0);
    return key_filter_target(op->child[0], &column) == scan;
}

void agg_summary_open(struct agg_summary *summary, struct op *op)
{
    const struct plan *bytes = &op->x->plan->plan;
    const struct plan_aggregate *plan = (const struct plan_aggregate *)op->plan;
    if (plan->groups.n || plan->sets.n || plan->mode == PLAN_AGG_FINAL ||
        !OPTIMIZATION(block_summaries))
        return;

    struct op *scan = op->child[0];
    while (scan && scan->plan->kind == PLAN_OP_PROJECT && scan->pure && !scan->in_turn)
        scan = scan->child[0];
    if (!scan || scan->plan->kind != PLAN_OP_SCAN)
        return;

    for (uint32_t i = 0; i < plan->calls.n; i++) {
        plan_off call = plan_list_get(bytes, plan->calls, i);
        if (!suits_summaries(op, plan_at(bytes, call, struct plan_agg_call), scan))
            return;
    }
    scan_allow_summaries(scan, &summary->omitted_rows);
}

int agg_summary_finish(struct agg_summary *summary, struct hash_agg *agg, struct err *err)
{
    uint64_t rows = atomic_exchange(&summary->omitted_rows, 0);
    if (!rows)
        return 0;

    /* The row counts must be true for EXPLAIN and for later plans, but the cost model must not
     * take this execution's time for the time of so many rows. */
    for (struct op *input = agg->op->child[0]; input; input = input->child[0])
        input->actual.rows += rows;
    agg->op->x->recorded = false;

    struct group_table *table = &agg->local.table;
    const struct agg_functions *functions = agg->spec.functions;
    group_table_add_total(table);
    for (uint32_t i = 0; i < functions->count; i++) {
        const struct agg_function *function = &functions->items[i];
        const struct agg_call *call = &function->call;
        if (function->state_owner || !is_count_of_rows(call->agg, call->n_args))
            continue;

        for (uint64_t left = rows; left;) {
            uint32_t count = left < UINT32_MAX ? (uint32_t)left : UINT32_MAX;
            if (call->agg->step(call, NULL, NULL, count, NULL, 0, table->states + function->offset,
                                err))
                return err->code;
            left -= count;
        }
    }
    return 0;
}
