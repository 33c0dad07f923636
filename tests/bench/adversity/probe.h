/* probe.h: how fast the machine itself is at the moment.
 *
 * A rented machine changes its speed severalfold within minutes. Work that is always the same, and
 * none of Cairn's, tells a slow state from a slow machine.
 */
#ifndef CAIRN_TESTS_BENCH_ADVERSITY_PROBE_H
#define CAIRN_TESTS_BENCH_ADVERSITY_PROBE_H

#include <stdint.h>

struct probe {
    uint64_t at_us;
    uint64_t work_ns;             /* CPU time of some system calls and copying */
    uint64_t sync_ns;             /* writing and syncing one block */
    uint64_t ticks, stolen_ticks; /* of all CPUs since the boot; stolen: by the hypervisor */
};

/* fd: a file on the disk that the nodes' own lie on. Leaves at_us to the caller. */
void probe_take(struct probe *probe, int fd);

#endif
