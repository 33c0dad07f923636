/* starvation.h: decides from run queue wait times whether a node is starved of CPU.
 *
 * A starved node is slow to answer although it is alive, and a failover would only abort its
 * transactions. Such a node asks the others for a grace period (`patience_ms`) before they declare
 * it dead. A node that is not starved asks for none, so its failure is detected without delay.
 *
 * A node is starved if one of its cores waited for a CPU for most of half a second, or had a single
 * long wait (starved_cpu_wait_percent and starved_cpu_wait_ms in optimization.def). The grace
 * period grows with the longest wait and stays in effect for STARVATION_MEMORY_MS. The functions do
 * no I/O.
 */
#ifndef CAIRN_STORAGE_TABLET_STARVATION_H
#define CAIRN_STORAGE_TABLET_STARVATION_H

#include <stdint.h>

enum {
    STARVATION_PATIENCE_MS_MIN = 3000,
    STARVATION_PATIENCE_MS_MAX = 10000,
    STARVATION_MEMORY_MS = 15000,
};

/* The starvation detector of one core. A zeroed struct is the initial state. */
struct starvation {
    uint64_t waited_us; /* The core's total CPU wait time at the last sample. */
    /* The start of the current interval over which CPU waits are measured, or 0 before the first
     * sample. */
    uint64_t window_start_us;
    uint64_t window_waited_us; /* The core's total CPU wait time at `window_start_us`. */
    uint64_t starved_until_us;
    uint64_t peak_until_us;
    uint32_t patience_ms;
};

/* Records a sample of the core's total CPU wait time. Returns the extra time in milliseconds that
 * the other nodes should wait before they declare this node dead, or 0 if the core is not starved
 * of CPU. */
uint32_t starvation_sample(struct starvation *s, uint64_t now_us, uint64_t waited_us);

#endif
