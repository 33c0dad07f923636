/* mem_trim.h: measures the resident memory for the node's budget, and returns freed memory to the
 * system before the process reaches its limit.
 *
 * Every allocation reports here, and a thread measures again whenever it has allocated a 256th of
 * the limit. The budget thus notices growth however fast it is, and an idle process measures
 * nothing.
 *
 * A large block becomes resident only while it is filled, which needs no further allocation. Near
 * the limit, blocks that are allocated but not yet filled therefore count as resident.
 *
 * jemalloc keeps freed pages for some seconds, because using them again is much cheaper than
 * getting new ones. A container counts those pages, so they are purged near the limit.
 */
#ifndef CAIRN_BASE_OS_MEM_TRIM_H
#define CAIRN_BASE_OS_MEM_TRIM_H

#include <stddef.h>
#include <stdint.h>

#include "base/mem_budget.h"

#define MEM_CANCEL_MESSAGE "canceling statement because the node is out of memory"

/* Gives the budget its limit and starts measuring. Without jemalloc, as under a sanitizer, nothing
 * is measured. It must be called before the process has several threads that allocate. */
void mem_trim_open(uint64_t limit_bytes);
/* Changes the limit of a running process. */
void mem_trim_set_limit(uint64_t limit_bytes);
/* Measures before an allocation of `bytes`. Returns how much the calling thread may allocate until
 * its next call. At the brink it cancels the calling statement. It does not allocate. */
int64_t mem_trim_before(size_t bytes);
/* Sets the function that exempts the running statement from that cancellation. It must not
 * allocate. */
struct task;
void mem_trim_set_exemption(bool (*is_exempt)(struct task *task));
/* Reads the file statm of a process. Returns its resident memory that is not backed by files, or 0
 * if that cannot be read. */
uint64_t mem_trim_read_resident(int statm_fd);
/* Notes a change in the memory of child processes, which share the limit of the node. */
void mem_trim_count_children(int64_t change_bytes);

struct mem_usage {
    uint64_t resident_bytes;
    uint64_t bytes[BUDGET_ACCOUNT_COUNT];
};
/* Returns the accounts of the budget, and measures those of the stacks and the allocator. All is
 * zero without a limit. It takes a system call for each stack. */
struct mem_usage mem_trim_usage(void);

#endif
