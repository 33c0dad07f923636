/* idle_flush.h: holds the sends and syncs of a busy core until it has nothing else to do.
 *
 * While output is held, core_turn asks its loop to poll without sleeping. The output is flushed
 * when a poll finds no work, when the core is no longer busy (core_load.h), or when its bound has
 * passed. A fiber cannot be preempted, so the bound can be exceeded by one slice.
 *
 * A core never sleeps or ends while it holds output.
 */
#ifndef CAIRN_BASE_RUNTIME_IDLE_FLUSH_H
#define CAIRN_BASE_RUNTIME_IDLE_FLUSH_H

#include "base/runtime/task.h"

struct core_defer;

enum idle_flush_kind { IDLE_FLUSH_SEND, IDLE_FLUSH_SYNC, IDLE_FLUSH_KIND_COUNT };

struct idle_flush_queue {
    struct core_defer *first, *last;
    mono_ns due_at;
};

struct idle_flush {
    struct idle_flush_queue queues[IDLE_FLUSH_KIND_COUNT];
};

/* Returns whether new output should be passed to idle_flush_hold. */
bool idle_flush_is_wanted(const struct core *core);
/* Calls `fn` when the core flushes this kind of output. `defer` must not be queued. */
void idle_flush_hold(struct core *core, enum idle_flush_kind kind, struct core_defer *defer,
                     void (*fn)(struct core *core, struct core_defer *defer));
/* Flushes the output that is due, or all output if `flushes_all` is true. */
void idle_flush_run(struct core *core, bool flushes_all);
/* Returns the earlier of `limit` and the time at which held output is due. */
mono_ns idle_flush_deadline(const struct idle_flush *flush, mono_ns limit);

static inline bool idle_flush_is_pending(const struct idle_flush *flush)
{
    return flush->queues[IDLE_FLUSH_SEND].first || flush->queues[IDLE_FLUSH_SYNC].first;
}

#endif
