/* idle_flush.c: the queues of the output that a busy core holds. */
#include "base/runtime/idle_flush.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "base/runtime/core.h"

bool idle_flush_is_wanted(const struct core *core)
{
    return OPTIMIZATION_CHOOSES(idle_flush, core->load.is_busy);
}

static uint64_t get_bound_ns(enum idle_flush_kind kind)
{
    int64_t us = kind == IDLE_FLUSH_SEND ? OPTIMIZATION(held_send_us) : OPTIMIZATION(held_sync_us);
    return (uint64_t)us * 1000;
}

void idle_flush_hold(struct core *core, enum idle_flush_kind kind, struct core_defer *defer,
                     core_defer_fn *fn)
{
    assert(!defer->queued);
    *defer = (struct core_defer){.fn = fn, .queued = true};

    struct idle_flush_queue *queue = &core->flush.queues[kind];
    if (queue->first) {
        queue->last->next = defer;
    } else {
        queue->first = defer;
        queue->due_at = core->now + get_bound_ns(kind);
    }
    queue->last = defer;
}

void idle_flush_run(struct core *core, bool flushes_all)
{
    for (int kind = 0; kind < IDLE_FLUSH_KIND_COUNT; kind++) {
        struct idle_flush_queue *queue = &core->flush.queues[kind];
        while (queue->first && (flushes_all || core->now >= queue->due_at)) {
            struct core_defer *defer = queue->first;
            queue->first = defer->next;
            defer->queued = false;
            defer->fn(core, defer);
        }
    }
}

mono_ns idle_flush_deadline(const struct idle_flush *flush, mono_ns limit)
{
    for (int kind = 0; kind < IDLE_FLUSH_KIND_COUNT; kind++) {
        const struct idle_flush_queue *queue = &flush->queues[kind];
        if (queue->first && queue->due_at < limit)
            limit = queue->due_at;
    }
    return limit;
}
