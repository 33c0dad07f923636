/* wake_relay.h: lets a busy core wake many sleeping cores with one system call.
 *
 * The core of a hot group answers sessions on all other cores, and limits their throughput. While
 * it is busy (core_load.h), it only notes which cores it has to wake. After a short time, and at
 * the end of each event loop iteration, it wakes one of them. That core is the relay, and wakes the
 * others through a tree.
 *
 * Invariants:
 * 1. Messages are posted at once and keep their order. Only the wake-up waits.
 * 2. A noted core still counts as sleeping, so a message from any other thread wakes it at once.
 * 3. A relay was asleep when it got its list, so it passes the list on before it runs any fiber.
 */
#ifndef CAIRN_BASE_RUNTIME_WAKE_RELAY_H
#define CAIRN_BASE_RUNTIME_WAKE_RELAY_H

#include "base/runtime/task.h"

enum { WAKE_RELAY_CORES_MAX = 32 };

struct wake_relay {
    bool is_collecting;
    uint32_t count;
    mono_ns due_at;
    struct core *targets[WAKE_RELAY_CORES_MAX]; /* A full list is flushed. */
};

/* Returns whether the core should collect the wake-ups of its next iteration. */
bool wake_relay_is_wanted(const struct core *core);
/* Wakes a sleeping core that has a new message, now or through a relay. Any thread may call it. */
void wake_relay_wake(struct core *target);
/* Wakes the cores that `core` has noted. */
void wake_relay_flush(struct core *core);

#endif
