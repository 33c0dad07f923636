/* stall.h: how long somebody may keep a core, for the whole process.
 *
 * A core serves everybody in turn; whoever computes on it without giving way (task_tick, compute.h)
 * keeps all others waiting. That is a fault by itself. It is logged (core_stall), and tests may let
 * it end the process, measured by what the core's thread has computed: time in which the thread was
 * not scheduled does not count, so a busy machine is no stall.
 */
#ifndef CAIRN_BASE_RUNTIME_STALL_H
#define CAIRN_BASE_RUNTIME_STALL_H

#include <stdint.h>

/* A fiber that holds its core for longer than log_ns is logged (0: 10 ms). What keeps a core's
 * thread computing for longer than abort_ns ends the process with its backtrace and SIGABRT (0:
 * nothing does). From any thread. */
void stall_limits_set(uint64_t log_ns, uint64_t abort_ns);
uint64_t stall_log_ns(void);
uint64_t stall_abort_ns(void);

#endif
