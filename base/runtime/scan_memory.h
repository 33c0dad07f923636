/* scan_memory.h: the memory for the long values that scans and row locks fetch.
 *
 * A value is charged to BUDGET_SCANS before it is fetched, and stays charged as long as its batch
 * exists. Batches shrink as the account fills, down to one row, and then their readers wait.
 *
 * The holders may themselves be waiting, for a lock, a client or more memory. If no reader makes
 * progress, one waiter at a time therefore exceeds the account's share while the process has room.
 */
#ifndef CAIRN_BASE_RUNTIME_SCAN_MEMORY_H
#define CAIRN_BASE_RUNTIME_SCAN_MEMORY_H

#include "base/mem_budget.h"

struct batch;
struct task;

/* No allowance is smaller. */
enum { SCAN_MEMORY_BYTES_MIN = 64 * 1024 };

/* Returns the size of long values at which a batch should end. `peer_count` other scans of the same
 * reader hold a batch at the same time. */
uint64_t scan_memory_allowance(uint32_t peer_count);
/* Waits until `bytes` fit, charges them, and adds them to *charged_bytes. Fails if the task is
 * canceled, or with out_of_memory (53200) if the process has had no room for ten seconds. */
MUST_CHECK int scan_memory_reserve(struct task *task, uint64_t bytes, uint64_t *charged_bytes,
                                   struct err *err);
/* Changes a charge to `bytes` without waiting. */
static inline void scan_memory_set(uint64_t *charged_bytes, uint64_t bytes)
{
    mem_budget_track(BUDGET_SCANS, charged_bytes, bytes);
}
/* Charges a batch of copied rows until it is destroyed. The batch may be NULL. */
void scan_memory_charge_batch(struct batch *batch);

#endif
