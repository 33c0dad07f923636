/* append_prefetch.h: starts the short scans of distant tables below an APPEND or a MERGE_APPEND
 * before their turn, so that their round trips overlap (transactions.md, R36).
 *
 * Only expressions without effects are computed early. An error is raised when the operator's turn
 * comes, unless it calls for a retry of the statement. */
#ifndef CAIRN_EXECUTOR_OP_APPEND_PREFETCH_H
#define CAIRN_EXECUTOR_OP_APPEND_PREFETCH_H

#include "executor/exec_int.h"
#include "storage/kv_regions.h"

/* Starts the first of the scans below `op`, which has not been asked for rows yet. */
void append_prefetch_start(struct op *op);

/* Calls append_prefetch_start at the gateway of a cluster with regions. */
static inline void append_prefetch(struct op *op)
{
    const struct exec_env *env = &op->x->env;
    if (env->txn && !env->lane_of && kv_may_prefetch(env->txn))
        append_prefetch_start(op);
}

/* Returns whether the program has no effects, and gives the same result before its turn. */
bool append_prefetch_may_run(const struct exec *x, const struct program *program);

#endif
