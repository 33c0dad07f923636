/* fragment_report.h: charges the instances of fragments on other nodes to a statement's budget.
 *
 * An instance starts with the part of the budget (exec_limit.h) that is left. When it has used that
 * up, and whenever its time has doubled, it sends its counters and continues. The gateway reviews
 * the statement as if every instance had these counters. A report changes no rows, so a late or
 * lost one can only delay a restart.
 */
#ifndef CAIRN_EXECUTOR_FRAGMENT_REPORT_H
#define CAIRN_EXECUTOR_FRAGMENT_REPORT_H

#include "executor/exec_progress.h"

struct rpc_stream;

struct fragment_reporter {
    struct exec *instance;
    struct rpc_stream *gateway;
    /* This is exec_progress_of_fragment, on whose folder this one must not depend. */
    struct plan_progress (*measure)(struct exec *instance, struct arena *arena);
};

/* Sets the instance's budget, unless `budget_ns` is 0. `reporter` must outlive the execution. */
void fragment_report_start(struct fragment_reporter *reporter, uint64_t budget_ns);
/* Keeps a report, and reviews the statement if it shows an overrun. `start_ns` is what the
 * statement had used when it started the instance. Fails with query_canceled (57014) if the
 * statement must restart. */
int fragment_report_receive(struct exec *x, uint64_t start_ns, struct buf_reader in,
                            struct err *err) MUST_CHECK;

#endif
