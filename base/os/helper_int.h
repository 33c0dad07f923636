/* helper_int.h: the messages between a node and its helpers, and the pool of helpers.
 *
 * A helper first receives optimization_values. Each later message is a struct helper_header and its
 * body. Both sides are the same build, so the format needs no version.
 */
#ifndef CAIRN_BASE_OS_HELPER_INT_H
#define CAIRN_BASE_OS_HELPER_INT_H

#include "base/os/env_uv_int.h"
#include "base/os/helper_process.h"

#define HELPER_NAME "cairn-helper"

enum {
    HELPER_MEASURE_MS = 5,
    HELPER_MEASURE_NS = HELPER_MEASURE_MS * 1000 * 1000,
    /* A helper may grow by this much without a charge, which suffices to load a library. */
    HELPER_ALLOWANCE_BYTES = 16 << 20,
};

struct helper_header {
    uint64_t body_bytes;
    uint64_t function_offset;        /* Only a request has it. */
    uint64_t resident_bytes, cpu_ns; /* A response has the helper's latest totals. */
};

struct helper {
    struct list_node link; /* It is in the pool's list while it is idle. */
    int pid, fd;
    int status;        /* The result of waitpid, once `pid` is 0. */
    struct core *core; /* NULL if its callers block. */
    uv_poll_t poll;
    int events;
    struct task *waiter;
    struct helper_lane *lane; /* The lane in which its call has a slot, or NULL. */
    uint64_t resident_bytes, cpu_ns;
    mono_ns started_at, idle_since;
    bool has_served, is_demoted;
};

/* ---- helper_pool.c; `fiber` is NULL for a caller that blocks ---- */

/* Waits for the caller's turn, and returns an idle or new helper. Returns NULL on failure. */
struct helper *helper_pool_take(struct task *fiber, struct err *err);
/* Lets another call start beside the helper's call, which has turned out to be long. */
void helper_pool_free_slot(struct helper *helper);
/* Lowers the priority of a helper, so that long calls together weigh about as much as the core. */
void helper_pool_demote(struct helper *helper);
void helper_pool_set_resident(struct helper *helper, uint64_t bytes);
/* Chooses the events of libuv for which helper->waiter is woken. */
void helper_pool_watch(struct helper *helper, int events);
void helper_pool_release(struct helper *take_helper);
/* Kills a helper that was taken, waits for its end, and returns its status from waitpid. */
int helper_pool_discard(struct task *fiber, struct helper *take_helper);
/* Ends the helpers of the calling core, whose fibers have ended. */
void helper_pool_close(void);

/* ---- helper_main.c ---- */

/* Returns the resident memory of a process that is not backed by files, or 0 if it has ended. */
uint64_t helper_read_resident_bytes(int pid);
uint64_t helper_read_clock_ns(clockid_t clock);

#endif
