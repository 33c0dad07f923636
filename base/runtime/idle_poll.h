/* idle_poll.h: whether a core that has run out of work stays awake for the next.
 *
 * Waking a thread whose CPU has gone idle takes longer than a point query, on a virtual machine
 * several times as long. A client that sends statement after statement would pay that for each, and
 * again for each sync of the log. So a core goes on polling for a moment, and offers its CPU to the
 * system between two looks.
 *
 * Invariants
 * 1. It polls for IDLE_POLL_NS at most, and only while most of its recent pauses were shorter than
 *    that: a node with few requests sleeps between them.
 * 2. When somebody took the CPU it offered, CPUs are short: it does not poll again for
 *    IDLE_POLL_SHORT_TIMES as long as that took, a second at most.
 *
 * Pure: the caller has the clock. All zeros is a core that has not worked yet.
 *
 * Learned from: Linux's haltpoll governor.
 */
#ifndef CAIRN_BASE_RUNTIME_IDLE_POLL_H
#define CAIRN_BASE_RUNTIME_IDLE_POLL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/runtime/task.h"

enum { IDLE_POLL_NS = 200 * 1000, IDLE_POLL_SHORT_TIMES = 50 };

struct idle_poll {
    mono_ns idle_since;
    mono_ns not_before;
    uint32_t credit; /* short pauses raise it, long ones lower it twice as much */
};

void idle_poll_note_work(struct idle_poll *idle, mono_ns began, mono_ns ended);
/* The thread offered its CPU, and had it back. */
void idle_poll_note_offer(struct idle_poll *idle, mono_ns offered, mono_ns back);
bool idle_poll_is_worthwhile(const struct idle_poll *idle, mono_ns now);

#endif
