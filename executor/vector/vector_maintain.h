/* vector_maintain.h: splits and merges the partitions of a vector index (vector-indexes.md).
 *
 * Maintenance keeps no state of its own. It derives its work from the directory and from the sizes
 * of the partitions, so it can stop anywhere, and any node can run it at any time.
 */
#ifndef CAIRN_EXECUTOR_VECTOR_VECTOR_MAINTAIN_H
#define CAIRN_EXECUTOR_VECTOR_VECTOR_MAINTAIN_H

#include "executor/vector/vector_step.h"

struct vector_host {
    struct task *task;
    struct mem_account *account;
    /* Calls vector_step_run in a new transaction and commits it. It may repeat an aborted one. */
    int (*transact)(struct vector_host *host, bool writes, vector_step_fn *fn, void *arg,
                    struct err *err);
};

struct vector_report {
    uint64_t split_count, merge_count, move_count;
    uint64_t partition_count, entry_count, largest_size; /* As of the last count. */
    bool is_unfinished;                                  /* Another run is needed. */
};

/* Works until nothing more can be done now, or for a limited number of rounds. *report is also set
 * after an error. */
int vector_maintain(struct vector_host *host, struct vector_report *report,
                    struct err *err) MUST_CHECK;

#endif
