/* wake_relay.c: collects wake-ups, and passes them from core to core. */
#include "base/runtime/wake_relay.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/core_int.h"

enum {
    FAN_OUT = 4,           /* A relay wakes at most this many cores itself. */
    SERVING_CORES_MIN = 4, /* With fewer cores, a relay would have almost nothing to do. */
};

struct relay_message {
    struct core_msg msg;
    uint32_t count;
    struct core *targets[WAKE_RELAY_CORES_MAX];
};

bool wake_relay_is_wanted(const struct core *core)
{
    bool is_worthwhile = core->load.is_busy && core->runtime->serving_count >= SERVING_CORES_MIN;
    return OPTIMIZATION_CHOOSES(relayed_wakeups, is_worthwhile) &&
           !atomic_load(&core->runtime->stopping);
}

/* Returns false if the core is awake, or if another thread is waking it. */
static bool wake_now(struct core *target)
{
    if (!atomic_exchange(&target->sleeping, false))
        return false;
    target->env->ops->core_wake(target->env, target);
    return true;
}

static void pass_on(struct core *core, struct core_msg *msg);

/* Wakes the first of the cores that still needs it, and leaves the later ones to that core. */
static void wake_first(struct core *const *targets, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct core *relay = targets[i];
        if (!atomic_load(&relay->sleeping) || !atomic_load(&relay->inbox))
            continue;

        if (i + 1 < count) {
            struct relay_message *message = mem_alloc(sizeof *message);
            message->count = count - i - 1;
            memcpy(message->targets, targets + i + 1, message->count * sizeof(struct core *));
            core_push(relay, &message->msg, pass_on);
        }

        /* A core that has woken meanwhile may be in a long fiber, so the next one is asked too. */
        if (wake_now(relay))
            return;
    }
}

static void pass_on(struct core *core, struct core_msg *msg)
{
    struct relay_message *message = container_of(msg, struct relay_message, msg);
    for (uint32_t branch = 0; branch < FAN_OUT; branch++) {
        uint32_t from = message->count * branch / FAN_OUT;
        uint32_t to = message->count * (branch + 1) / FAN_OUT;
        wake_first(message->targets + from, to - from);
    }
    free(message);
}

void wake_relay_flush(struct core *core)
{
    wake_first(core->wakes.targets, core->wakes.count);
    core->wakes.count = 0;
}

void wake_relay_wake(struct core *target)
{
    struct core *core = core_running();
    if (!core || !core->wakes.is_collecting || core->runtime != target->runtime) {
        (void)wake_now(target);
        return;
    }

    struct wake_relay *wakes = &core->wakes;
    for (uint32_t i = 0; i < wakes->count; i++)
        if (wakes->targets[i] == target)
            return;

    if (!wakes->count)
        wakes->due_at = core->now + (uint64_t)OPTIMIZATION(held_wakeup_us) * 1000;
    wakes->targets[wakes->count++] = target;
    if (wakes->count == WAKE_RELAY_CORES_MAX)
        wake_relay_flush(core);
}
