/* mem_trim.h: returns freed memory to the system before the process reaches its memory limit.
 *
 * jemalloc keeps freed pages for some seconds, because using them again is much cheaper than
 * getting new ones. A container counts those pages, and a series of large statements leaves many of
 * them. Large allocations therefore report here. After every few megabytes the resident size is
 * read, and the freed pages are purged if it is near the limit.
 */
#ifndef CAIRN_BASE_OS_MEM_TRIM_H
#define CAIRN_BASE_OS_MEM_TRIM_H

#include <stddef.h>
#include <stdint.h>

/* Allocations smaller than this need not be reported to mem_trim_before. */
enum { MEM_TRIM_BYTES_MIN = 64 * 1024 };

/* Sets the memory limit of the process. Without this call nothing is purged. */
void mem_trim_open(uint64_t limit_bytes);
/* Announces an allocation. It may be called from any thread, and it does not allocate. */
void mem_trim_before(size_t bytes);

#endif
