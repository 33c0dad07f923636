/* probe.h: measures the current speed of the machine itself.
 *
 * The speed of a cloud machine can vary severalfold within minutes. Timing a fixed workload that
 * does not involve Cairn distinguishes a slow cluster from a slow machine.
 */
#ifndef CAIRN_TESTS_BENCH_ADVERSITY_PROBE_H
#define CAIRN_TESTS_BENCH_ADVERSITY_PROBE_H

#include <stdint.h>

struct probe {
    uint64_t at_us;
    uint64_t work_ns; /* The CPU time of a fixed series of reads. */
    uint64_t sync_ns; /* The time to write and sync one block. */
    /* The ticks of all CPUs since boot, and those that the hypervisor stole. */
    uint64_t ticks, stolen_ticks;
};

/* Takes one sample. `fd` must be a file on the disk that holds the nodes' stores. The caller sets
 * at_us. */
void probe_take(struct probe *probe, int fd);

#endif
