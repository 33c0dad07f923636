/* starvation.h: decides from run queue waits whether a node is starved of CPU.
 *
 * A starved node is slow to answer although it is alive, and a failover would only end its
 * transactions. Such a node asks for patience: extra time before it is taken for dead. A node that
 * is not starved asks for none, so its death is detected as quickly as ever.
 *
 * A node is starved if one of its cores waited for a CPU for most of half a second, or for long at
 * once (starved_cpu_wait_percent and starved_cpu_wait_ms in optimization.def). The patience grows
 * with the longest wait and is kept for STARVATION_MEMORY_MS. The functions are pure.
 */
#ifndef CAIRN_STORAGE_TABLET_STARVATION_H
#define CAIRN_STORAGE_TABLET_STARVATION_H

#include <stdint.h>

enum {
    STARVATION_PATIENCE_MS_MIN = 3000,
    STARVATION_PATIENCE_MS_MAX = 10000,
    STARVATION_MEMORY_MS = 15000,
};

/* The state for one core. All zero is the initial state. */
struct starvation {
    uint64_t waited_us;        /* The total at the last sample. */
    uint64_t window_start_us;  /* 0 before the first sample. */
    uint64_t window_waited_us; /* The total at the start of the window. */
    uint64_t starved_until_us;
    uint64_t peak_until_us;
    uint32_t patience_ms;
};

/* Takes a sample of the core's total wait for a CPU and returns the patience to ask for, or 0. */
uint32_t starvation_sample(struct starvation *s, uint64_t now_us, uint64_t waited_us);

#endif
