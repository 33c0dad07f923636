/* explain.c: a plan as EXPLAIN's lines. */
#include <string.h>

#include "base/buf.h"
#include "base/runtime/stack.h"
#include "planner/explain_filter.h"
#include "planner/plan/plan_op.h"
#include "planner/plan/plan_write.h"
#include "planner/planner.h"

struct explain {
    const struct plan *plan;
    const struct plan_actual *actual;
    bool costs, timing;
    struct buf *out;
    plan_off at;
    uint32_t depth;
    bool first, feeds_sort;
};

static void put_indent(struct explain *x, uint32_t depth, bool arrow)
{
    if (depth == 0)
        return;
    for (uint32_t i = 0; i + 1 < depth; i++)
        buf_put_text(x->out, "      ");
    buf_put_text(x->out, arrow ? "  ->  " : "      ");
}

static void put_detail_indent(struct explain *x, uint32_t depth)
{
    for (uint32_t i = 0; i < depth; i++)
        buf_put_text(x->out, "      ");
    buf_put_text(x->out, "  ");
}

static void put_details(struct explain *x, const char *text)
{
    while (*text) {
        size_t len = strcspn(text, "\n");
        put_detail_indent(x, x->depth);
        buf_put(x->out, text, len);
        buf_put_text(x->out, "\n");
        text += len + (text[len] == '\n');
    }
}

static void put_counters(struct explain *x, const struct plan_op *op, const struct plan_actual *a)
{
    if (op->kind == PLAN_OP_SCAN || op->kind == PLAN_OP_LOOKUP_JOIN) {
        put_detail_indent(x, x->depth);
        buf_printf(x->out,
                   "Storage: tablets=%llu blocks read=%llu pruned=%llu columns decoded=%llu values "
                   "decoded=%llu remote requests=%llu\n",
                   (unsigned long long)a->tablets, (unsigned long long)a->blocks_read,
                   (unsigned long long)a->blocks_pruned, (unsigned long long)a->columns_decoded,
                   (unsigned long long)a->values_decoded, (unsigned long long)a->remote_requests);
    }
    if (op->kind == PLAN_OP_VECTOR_SCAN) {
        put_detail_indent(x, x->depth);
        buf_printf(x->out,
                   "Search: partitions=%llu entries=%llu rows fetched=%llu blocks read=%llu "
                   "remote requests=%llu\n",
                   (unsigned long long)a->partitions, (unsigned long long)a->scanned,
                   (unsigned long long)a->asked, (unsigned long long)a->blocks_read,
                   (unsigned long long)a->remote_requests);
    }
    if (a->key_filtered) {
        put_detail_indent(x, x->depth);
        buf_printf(x->out, "%s: %llu\n", explain_filter_label(x->feeds_sort),
                   (unsigned long long)a->key_filtered);
    }
    if (explain_tests_pairs(op) && a->asked) {
        put_detail_indent(x, x->depth);
        buf_printf(x->out, "Pairs Tested: %llu\n", (unsigned long long)a->asked);
    }
    if (explain_tests_pairs(op) && a->values_decoded) {
        put_detail_indent(x, x->depth);
        buf_printf(x->out, "Operands Kept: %llu\n", (unsigned long long)a->values_decoded);
    }
    if (op->kind == PLAN_OP_LOOKUP_JOIN && a->memory_bytes) {
        put_detail_indent(x, x->depth);
        buf_printf(x->out, "Method: hashed the whole table after %llu look-ups\n",
                   (unsigned long long)a->asked);
    }
    if (a->lanes) {
        put_detail_indent(x, x->depth);
        buf_printf(x->out, "Lanes: %u\n", a->lanes);
    }
    if (a->network_bytes) {
        put_detail_indent(x, x->depth);
        buf_printf(x->out, "Network: %llu bytes\n", (unsigned long long)a->network_bytes);
    }
    if (a->memory_bytes) {
        put_detail_indent(x, x->depth);
        buf_printf(x->out, "Memory: %llukB\n", (unsigned long long)(a->memory_bytes + 1023) / 1024);
    }
    if (a->spilled_bytes) {
        put_detail_indent(x, x->depth);
        buf_printf(x->out, "Spilled: %llukB\n",
                   (unsigned long long)(a->spilled_bytes + 1023) / 1024);
    }
}

static int explain_op(void *arg)
{
    struct explain *x = arg;
    const struct plan_op *op = plan_at(x->plan, x->at, struct plan_op);
    const struct plan_actual *a = x->actual ? &x->actual[op->id] : NULL;
    put_indent(x, x->depth, true);
    buf_put_text(x->out, plan_str(x->plan, op->title));
    if (x->costs)
        buf_printf(x->out, "  (cost=%.2f..%.2f rows=%.0f width=%.0f)", (double)op->start_est,
                   (double)op->cost_est, (double)op->rows_est, (double)op->work.width);
    if (a && a->executed && x->timing)
        buf_printf(x->out, " (actual time=%.3f rows=%llu loops=%llu)", (double)a->time_ns / 1e6,
                   (unsigned long long)a->rows, (unsigned long long)a->loops);
    else if (a && a->executed)
        buf_printf(x->out, " (actual rows=%llu loops=%llu)", (unsigned long long)a->rows,
                   (unsigned long long)a->loops);
    else if (a)
        buf_put_text(x->out, " (never executed)");
    buf_put_text(x->out, "\n");
    put_details(x, plan_str(x->plan, op->details));
    if (a && a->executed)
        put_counters(x, op, a);
    plan_off children[3] = {op->children[0], op->children[1], 0};
    if (op->kind == PLAN_OP_EXCHANGE) {
        uint16_t fragment = ((const struct plan_exchange *)op)->fragment;
        children[0] =
            plan_at(x->plan, plan_list_get(x->plan, plan_head(x->plan)->fragments, fragment),
                    struct plan_fragment)
                ->root;
        children[1] = 0;
    }
    for (int i = 0; children[i]; i++) {
        struct explain child = *x;
        child.at = children[i];
        child.depth = x->depth + 1;
        child.feeds_sort = explain_input_feeds_sort(op, x->feeds_sort);
        if (stack_call(explain_op, &child, NULL) != 0)
            return 0;
    }
    return 0;
}

/* predicted: at the planner's rows; at actual rows: what the model says when told the truth. */
static void put_pipeline(const struct cost_shape *s, uint32_t pipeline,
                         const struct cost_rows *planned, const struct cost_rows *counted,
                         const struct plan_actual *actual, struct buf *out)
{
    struct cost_time before, after, measured;
    if (!cost_measured(s, pipeline, actual, &measured))
        return;
    struct buf name = {0};
    cost_pipeline_name(s, pipeline, &name);
    cost_pipeline(s, pipeline, planned, &before);
    cost_pipeline(s, pipeline, counted, &after);
    buf_printf(out, "Pipeline %u (%s): predicted=%.3f ms, at actual rows=%.3f ms, actual=%.3f ms",
               pipeline, buf_text(&name), cost_sum(&before) / 1e3, cost_sum(&after) / 1e3,
               cost_sum(&measured) / 1e3);
    if (measured.storage + measured.network > 0)
        buf_printf(out, " (storage=%.3f network=%.3f)", measured.storage / 1e3,
                   measured.network / 1e3);
    buf_put_text(out, "\n");
    buf_done(&name);
}

static void put_pipelines(const struct plan *plan, const struct plan_actual *actual,
                          struct buf *out)
{
    struct arena arena;
    struct cost_shape s;
    arena_init(&arena, NULL);
    cost_shape_init(plan, &arena, &s);
    struct cost_rows *planned = arena_array(&arena, struct cost_rows, s.n_ops + 1),
                     *counted = arena_array(&arena, struct cost_rows, s.n_ops + 1);
    cost_rows_planned(&s, planned);
    cost_rows_actual(&s, actual, counted);
    for (uint32_t i = 0; i < s.n_pipelines; i++)
        put_pipeline(&s, i, planned, counted, actual, out);
    arena_done(&arena);
}

static void put_restart(const struct explain_restart *r, bool timing, struct buf *out)
{
    buf_put_text(out, "Planned Again: ");
    if (timing)
        buf_printf(out, "after %.3f ms, predicted=%.3f ms, extrapolated=%.3f ms\n", r->used_ms,
                   r->predicted_ms, r->total_ms);
    else
        buf_put_text(out, "the plan overran its predicted time\n");
    if (r->operation)
        buf_printf(out, "  Cause: %s (estimated rows=%.0f, extrapolated rows=%.0f)\n", r->operation,
                   r->estimated_rows, r->found_rows);
}

static void put_summary(const struct explain_summary *s, bool timing, struct buf *out)
{
    for (uint32_t i = 0; i < s->restart_count; i++)
        put_restart(&s->restarts[i], timing, out);
    unsigned long long planning_kb = (s->planning_bytes + 1023) / 1024;
    if (planning_kb)
        buf_printf(out, "Planning:\n  Memory: allocated=%llukB\n", planning_kb);
    if (s->planning)
        buf_printf(out, "Planning Time: %.3f ms\n", s->planning_ms);
    if (s->serialize) {
        buf_put_text(out, "Serialization: ");
        if (timing)
            buf_printf(out, "time=%.3f ms  ", s->serialize_ms);
        buf_printf(out, "output=%llukB  format=%s\n",
                   (unsigned long long)(s->output_bytes + 1023) / 1024, s->serialize);
    }
    if (s->read_strategy)
        buf_printf(out, "Read Strategy: %s\n", s->read_strategy);
    if (!s->execution)
        return;
    buf_printf(out, "Peak Memory: %llu kB\n", (unsigned long long)s->peak_kb);
    if (s->round_trips)
        buf_printf(out, "Round Trips: %u\n", s->round_trips);
    if (s->predicted_ms > 0)
        buf_printf(out, "Predicted Time: %.3f ms\n", s->predicted_ms);
    buf_printf(out, "Execution Time: %.3f ms\n", s->execution_ms);
}

void plan_explain(const struct plan *plan, const struct plan_actual *actual,
                  const struct explain_options *options, const struct explain_summary *summary,
                  struct buf *out)
{
    if (options->format != EXPLAIN_TEXT) {
        plan_explain_tree(plan, actual, options, summary, out);
        return;
    }
    const struct plan_header *h = plan_head(plan);
    struct explain x = {.plan = plan,
                        .actual = actual,
                        .costs = options->costs,
                        .timing = options->timing,
                        .out = out};
    x.at = plan_at(plan, plan_list_get(plan, h->fragments, 0), struct plan_fragment)->root;
    explain_op(&x);
    for (uint32_t i = 0; i < h->subplans.n; i++) {
        struct explain sub = x;
        buf_printf(out, "  SubPlan %u\n", i + 1);
        sub.at = plan_at(plan, plan_list_get(plan, h->subplans, i), struct plan_subplan)->root;
        sub.depth = 1;
        explain_op(&sub);
    }
    if (actual && options->costs && options->timing)
        put_pipelines(plan, actual, out);
    put_summary(summary, options->timing, out);
}
