/* scan_memory.c: sizes batches by the free memory, and lets readers wait for it. */
#include "base/runtime/scan_memory.h"

#include <stdatomic.h>

#include "base/column.h"
#include "base/config/optimization.h"
#include "base/metric.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/task.h"

enum {
    /* The smallest batch of rows without long values never waits. */
    WAITING_BYTES_MIN = SCAN_MEMORY_BYTES_MIN + 4096,
    POLL_MS = 10,
    MEASURE_MS = 250,
    STALLED_MS = 250,
    FAILED_MS = 10000,
    COPIES = 3, /* A reader's expressions and messages need about this multiple of its values. */
};

/* Returns the number of grants so far of about this size or more. The counters belong to the
 * process, like the budget. */
static _Atomic uint64_t *get_grant_count(uint64_t bytes)
{
    static _Atomic uint64_t counts[64];
    return &counts[__builtin_clzll(bytes)];
}

uint64_t scan_memory_allowance(uint32_t peer_count)
{
    enum { FREE_SHARE = 16 };
    uint64_t bytes = (uint64_t)OPTIMIZATION(batch_value_bytes);
    uint64_t share = mem_budget_share(BUDGET_SCANS), used = mem_budget_used(BUDGET_SCANS);
    if (used > share || mem_budget_pressure() != MEM_PRESSURE_NONE)
        return SCAN_MEMORY_BYTES_MIN;
    if (bytes > (share - used) / FREE_SHARE)
        bytes = (share - used) / FREE_SHARE;
    bytes /= peer_count + 1;
    return bytes > SCAN_MEMORY_BYTES_MIN ? bytes : SCAN_MEMORY_BYTES_MIN;
}

/* A measurement is expensive, so most polls rely on those of other tasks. */
static bool fits_process(uint64_t bytes, uint32_t idle_ms)
{
    if (idle_ms % MEASURE_MS == 0)
        return mem_budget_stays_below(MEM_PRESSURE_REFUSE, bytes);
    return mem_budget_resident() + bytes < mem_budget_threshold(MEM_PRESSURE_REFUSE);
}

/* Values that are charged may not be resident yet, and their copies certainly are not. */
static bool has_room(uint64_t bytes, uint32_t idle_ms)
{
    uint64_t used = mem_budget_used(BUDGET_SCANS);
    if (idle_ms >= STALLED_MS || used < bytes / 2)
        return fits_process(bytes, idle_ms);
    if (used + bytes <= mem_budget_share(BUDGET_SCANS))
        return fits_process(COPIES * bytes, idle_ms);
    /* Paused readers may fill the share for a long time. That must not slow down small batches. */
    uint64_t expected = COPIES * (used + bytes), small = 64 * bytes;
    return mem_budget_resident() + (small < expected ? small : expected) <
           mem_budget_threshold(MEM_PRESSURE_SHRINK);
}

/* Statements that are queued for memory keep their batches, so the one statement that they wait for
 * must not wait for those batches in turn. */
static bool may_overtake(struct task *task, uint64_t bytes)
{
    return task->ticket && task->ticket->has_entered && task->ticket->peak_bytes >= bytes &&
           admit_room_bytes(task) == UINT64_MAX &&
           metric_total(task->core->runtime->metrics, METRIC_sql_statements_queued) > 0 &&
           mem_budget_stays_below(MEM_PRESSURE_CANCEL, bytes);
}

static int wait_for_room(struct task *task, uint64_t bytes, struct err *err)
{
    _Atomic uint64_t *grant_count = get_grant_count(bytes);
    /* A statement would otherwise hold a very long value while it waits for admission. */
    if (bytes > mem_budget_share(BUDGET_SCANS) / 8 && admit_check(task, 2 * bytes, err))
        return err->code;
    for (uint32_t idle_ms = 0; !has_room(bytes, idle_ms) && !may_overtake(task, bytes);) {
        if (idle_ms >= FAILED_MS)
            return mem_budget_check(BUDGET_SCANS, bytes, "a long value", err);
        uint64_t seen = atomic_load(grant_count);
        if (task_sleep(task, POLL_MS * UINT64_C(1000000), err))
            return err->code;
        idle_ms = seen == atomic_load(grant_count) ? idle_ms + POLL_MS : 0;
    }
    for (; bytes >= SCAN_MEMORY_BYTES_MIN; bytes /= 2)
        atomic_fetch_add(get_grant_count(bytes), 1);
    return 0;
}

int scan_memory_reserve(struct task *task, uint64_t bytes, uint64_t *charged_bytes, struct err *err)
{
    if (bytes >= WAITING_BYTES_MIN && task->core && mem_budget_limit() &&
        wait_for_room(task, bytes, err))
        return err->code;
    scan_memory_set(charged_bytes, *charged_bytes + bytes);
    return 0;
}

/* The charge follows the arena, which grows when the reader decodes columns. */
void scan_memory_charge_batch(struct batch *batch)
{
    if (!batch || batch->arena->account)
        return;
    batch->arena->account = mem_budget_for_arena(BUDGET_SCANS);
    mem_charge_always(batch->arena->account, batch->arena->total_bytes);
}
