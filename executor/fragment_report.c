/* fragment_report.c: sends and receives the counters of instances that overrun their budget. */
#include "executor/fragment_report.h"

#include "base/rpc/rpc.h"
#include "executor/exec_limit.h"
#include "executor/fragment_codec.h"

/* If the stream has failed, the instance notices that with its next message. */
static uint64_t send_report(struct task *task, void *context, uint64_t used_ns)
{
    struct fragment_reporter *reporter = context;
    struct buf out = {0};
    struct arena arena;
    struct err err;
    arena_init(&arena, NULL);
    struct fragment_report report = {used_ns, reporter->measure(reporter->instance, &arena)};
    fragment_report_encode(&report, reporter->instance->n_ops, &out);
    int rc = rpc_stream_send(task, reporter->gateway, "R", 1, out.data, out.len, &err);
    arena_done(&arena);
    buf_done(&out);
    return rc ? EXEC_LIMIT_NEVER : 2 * used_ns;
}

void fragment_report_start(struct fragment_reporter *reporter, uint64_t budget_ns)
{
    struct exec_budget budget = {.cpu_ns = budget_ns, .review = send_report, .ctx = reporter};
    if (budget_ns)
        exec_limit_set_budget(reporter->instance, budget);
}

static void keep_report(struct exec *x, const struct plan_progress *report)
{
    if (!x->reported) {
        x->reported = op_alloc(x, sizeof *x->reported);
        x->reported->actual = op_alloc(x, x->n_ops * sizeof *x->reported->actual);
        x->reported->ops = op_alloc(x, x->n_ops * sizeof *x->reported->ops);
    }
    for (uint32_t id = 0; id < x->n_ops; id++) {
        if (!report->actual[id].elsewhere)
            continue;
        x->reported->actual[id] = report->actual[id];
        x->reported->ops[id] = report->ops[id];
    }
}

int fragment_report_receive(struct exec *x, uint64_t start_ns, struct buf_reader in,
                            struct err *err)
{
    struct fragment_report report;
    struct arena arena;
    arena_init(&arena, NULL);
    int rc = fragment_report_decode(in, x->n_ops, &arena, &report, err);
    if (!rc)
        keep_report(x, &report.progress);
    arena_done(&arena);
    return rc ? rc : exec_limit_raise_used(x, start_ns + report.used_ns, err);
}
