/* exec_limit.h: bounds the CPU time of an execution with a budget, whose owner decides whether an
 * execution that has used it up continues.
 *
 * Operators count CPU time between batches, including that of parallel workers, so other load does
 * not bring the limit closer. */
#ifndef CAIRN_EXECUTOR_EXEC_LIMIT_H
#define CAIRN_EXECUTOR_EXEC_LIMIT_H

#include "executor/exec.h"

#define EXEC_LIMIT_STOP UINT64_C(0)
#define EXEC_LIMIT_NEVER UINT64_MAX

struct exec_budget {
    uint64_t cpu_ns;
    uint64_t check_count; /* If it is not 0, the review is due at this check instead. */
    /* Runs on the statement's fiber while all workers pause, and may wait. Returns the total CPU
     * time at which the next review is due, or one of the two values above. */
    uint64_t (*review)(struct task *task, void *ctx, uint64_t used_ns);
    void *ctx;
};

/* A budget outlasts the first rows, until exec_limit_lift. */
void exec_limit_set_budget(struct exec *x, struct exec_budget budget);
/* Charges the gateway's own instance of a fragment to the statement's budget, if there is one. Its
 * time counts once for each instance of the fragment. */
void exec_limit_share_budget(struct exec *instance, const struct exec *gateway);
/* Return the parts of the statement's budget that are used and left, or 0 if it has none. */
uint64_t exec_limit_used_ns(const struct exec *x);
uint64_t exec_limit_left_ns(const struct exec *x);
/* Notes that at least `used_ns` of the budget are used, and starts a review if one is due. */
int exec_limit_raise_used(struct exec *x, uint64_t used_ns, struct err *err) MUST_CHECK;
void exec_limit_lift(struct exec *x);
/* Lifts the budget before work that must not be repeated. Fails if a review has stopped it. */
int exec_limit_forbid_restart(struct exec *x, struct err *err) MUST_CHECK;
/* Returns whether a review has stopped the execution. */
bool exec_limit_is_exceeded(const struct exec *x);

/* exec.c calls these if x->limit is set. They fail with query_canceled (57014). */
int exec_limit_check(struct exec *x, struct err *err) MUST_CHECK;
/* Counts the time of a parallel worker at the end of its round. */
void exec_limit_pause(struct exec *x);
/* Ends a step of the execution. Returns `rc`, the result of the step, unless that is 0. */
int exec_limit_end(struct exec *x, int rc, struct err *err) MUST_CHECK;

#endif
