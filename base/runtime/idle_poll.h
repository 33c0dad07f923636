/* idle_poll.h: decides whether a core that has run out of work polls for more or goes to sleep.
 *
 * Waking a thread on an idle CPU takes longer than a point query, and several times as long on a
 * virtual machine. A client that sends one statement after another would pay this cost for each
 * statement, and again for each WAL sync. A core therefore keeps polling for a short time, and
 * yields its CPU to the operating system between polls.
 *
 * Invariants:
 * 1. A core polls for at most IDLE_POLL_NS, and only while most of its recent idle periods were
 *    shorter than that. A node with few requests therefore sleeps between them.
 * 2. If another thread ran when the core yielded, CPUs are scarce. The core then does not poll for
 *    IDLE_POLL_SHORT_TIMES times the duration of that yield, up to one second.
 *
 * The module has no side effects, and the caller supplies all times. A zeroed struct describes a
 * core that has not done any work yet.
 *
 * The design follows Linux's haltpoll governor.
 */
#ifndef CAIRN_BASE_RUNTIME_IDLE_POLL_H
#define CAIRN_BASE_RUNTIME_IDLE_POLL_H

#include <stdint.h>

#include "base/runtime/task.h"

enum { IDLE_POLL_NS = 200 * 1000, IDLE_POLL_SHORT_TIMES = 50 };

struct idle_poll {
    mono_ns idle_since;
    mono_ns not_before;
    /* A score that must be high for the core to poll. A short idle period adds 1, and a long one
     * subtracts 2. */
    uint32_t credit;
};

/* Records that the core did work from `began` to `ended`. */
void idle_poll_note_work(struct idle_poll *idle, mono_ns began, mono_ns ended);
/* Records that the thread yielded its CPU at time `offered` and ran again at time `back`. */
void idle_poll_note_offer(struct idle_poll *idle, mono_ns offered, mono_ns back);
bool idle_poll_is_worthwhile(const struct idle_poll *idle, mono_ns now);

#endif
