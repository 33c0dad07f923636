/* process_clock.h: the CPU time of the whole process. */
#ifndef CAIRN_BASE_OS_PROCESS_CLOCK_H
#define CAIRN_BASE_OS_PROCESS_CLOCK_H

#include "base/runtime/env.h"

/* Returns the CPU time that all threads have used, or 0 if the env has no such clock. */
uint64_t env_process_cpu_ns(const struct env *env);
/* Returns the CPU time that the process can get, in thousandths of a CPU, or 0 if the env has no
 * such clock. The quota of its control group is read again, because it can change at any time. */
uint32_t env_process_millicores(const struct env *env);

#endif
