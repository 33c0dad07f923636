/* mem_trim.h: measures the resident memory for the node's budget, and returns freed memory to the
 * system before the process reaches its limit.
 *
 * Every allocation reports here, and a thread measures again whenever it has allocated a 256th of
 * the limit. The budget thus notices growth however fast it is, and an idle process measures
 * nothing.
 *
 * jemalloc keeps freed pages for some seconds, because using them again is much cheaper than
 * getting new ones. A container counts those pages, so they are purged near the limit.
 */
#ifndef CAIRN_BASE_OS_MEM_TRIM_H
#define CAIRN_BASE_OS_MEM_TRIM_H

#include <stddef.h>
#include <stdint.h>

/* Gives the budget its limit and starts measuring. Without jemalloc, as under a sanitizer, nothing
 * is measured. It must be called before the process has several threads that allocate. */
void mem_trim_open(uint64_t limit_bytes);
/* Measures before an allocation of `bytes`. Returns how much the calling thread may allocate until
 * its next call. It does not allocate. */
int64_t mem_trim_before(size_t bytes);

#endif
