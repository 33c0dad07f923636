/* admit_queue.h: admission control. Statements wait for CPU and memory instead of failing.
 *
 * A node has one queue, and each session has one ticket, which all nested statements, routines and
 * cursors of the session share. A statement starts without any contact with the queue. It enters
 * the queue when its plan is expected to be expensive, when it has used some CPU time, or when its
 * memory has grown beyond a small allowance. compute_check (compute.h) makes these tests, so a
 * statement waits only where it could also be descheduled or canceled.
 *
 * CPU. An expensive statement needs one of its tenant's slots to start. It gives the slot back when
 * it ends, when it waits for something else, or after a quantum of CPU time. After the quantum it
 * continues in a lower scheduling class.
 *
 * Memory. The need of a statement is not known in advance, so memory is granted as it grows. One
 * statement, the primary, may grow to its limit. All others share a budget, and each of them may
 * hold at most as much as is left of that budget. A small statement therefore finds room beside
 * large ones. A statement that outgrows its share spills to disk if it can (admit_should_spill).
 * Otherwise it waits until it fits or becomes the primary. While there is a primary, what the
 * others hold is exempt from the pool's limit, up to a quarter of that limit. What blocked
 * statements hold beyond that, and what plan fragments hold, is not available to the primary.
 *
 * A role or database with a memory limit has a queue of its own, which grants only memory. Its
 * statements have a further ticket for that queue, and need the grants of all their tickets.
 *
 * Order. Waiters are served by their arrival time plus a bounded delay that grows with their cost.
 * Short statements go first, and no statement is overtaken for longer than that bound.
 *
 * Invariants
 * 1. If a statement waits for memory, there is a primary. The primary never waits for memory.
 * 2. A slot or the role of the primary is not kept by a statement that is blocked, for whatever
 *    reason: a lock, a slow client, another node. The queue therefore causes no deadlock, and it
 *    needs to know nothing of locks.
 * 3. A ticket belongs to the core of its fiber. The fields marked as shared are protected by the
 *    queue's lock.
 */
#ifndef CAIRN_BASE_RUNTIME_ADMIT_QUEUE_H
#define CAIRN_BASE_RUNTIME_ADMIT_QUEUE_H

#include "base/arena.h"
#include "base/runtime/core.h"

struct admit_queue;

/* Smaller buffers need not be announced with admit_buffer. */
enum { ADMIT_BUFFER_BYTES_MIN = 256 * 1024 };

enum admit_wait { ADMIT_WAIT_NONE, ADMIT_WAIT_CPU, ADMIT_WAIT_MEMORY };

/* A session's state in the admission queue, where statements wait for CPU and memory. A zeroed
 * ticket is not in use. */
struct admit_ticket {
    struct admit_queue *queue;
    struct admit_ticket *next; /* The statement's ticket for another queue, or NULL. */
    struct task *task;         /* The fiber that runs the statement, or NULL between statements. */
    const struct mem_account *account;
    uint64_t base_bytes; /* The memory account's usage when the statement started. */
    /* The admission queue is consulted when the memory account's usage exceeds this. */
    uint64_t check_bytes;
    uint64_t base_ran_ns;
    /* The admission queue is consulted when the fiber's run time exceeds this. */
    uint64_t check_ran_ns;
    uint8_t base_class;
    bool has_entered;
    bool is_woken;
    bool made_progress; /* The statement has passed an admission check since the last timer tick. */
    bool is_delegating; /* The statement's fiber is waiting for its own parallel workers. */
    uint64_t peak_bytes;
    mono_ns wait_counted_at; /* The current wait is in the tenant's statistics up to this time. */
    mono_ns grown_at, progressed_at;
    struct core_timer timer;
    struct core_msg wake_msg;
    struct core *core;

    /* The remaining fields are shared between cores and protected by the queue's lock. */
    struct list_node link; /* The link in the queue's list of waiters. */
    /* The sort key in the list of waiters, which is the arrival time plus a delay that grows with
     * the statement's cost. */
    mono_ns due;
    uint64_t granted_bytes, wanted_bytes, limit_bytes;
    bool in_transaction; /* Earlier statements of the same transaction may hold locks. */
    bool is_expensive;
    uint32_t *used_slots;
    bool needs_slot, has_slot;
    _Atomic uint8_t wait; /* What the statement is waiting for, as an enum admit_wait. */
};

/* Creates an admission queue, which lets `slot_count` expensive statements of each tenant start at
 * a time. The memory pool must outlive the queue. */
struct admit_queue *admit_queue_create(struct mem_pool *pool, uint32_t slot_count);
/* Frees the queue, in which no ticket may be in use. Does nothing if `queue` is NULL. */
void admit_queue_destroy(struct admit_queue *queue);

struct admit_statement {
    /* Any growth of this memory account after admit_begin counts as memory that the statement uses.
     */
    const struct mem_account *account;
    uint64_t limit_bytes; /* The statement's memory limit. */
    bool in_transaction;
    /* The number of slots that the statement's tenant holds, which only the queue may access. The
     * statements for which it is NULL count as one tenant. */
    uint32_t *used_slots;
};

/* Puts the running fiber's statement under admission control until admit_end, by attaching the
 * session's `ticket` to the fiber. Does nothing if the ticket is already in use. The statement does
 * not enter the queue yet. */
void admit_begin(struct task *task, struct admit_queue *queue, struct admit_ticket *ticket,
                 const struct admit_statement *statement);
/* Makes the statement that has just begun also obtain its memory from `queue`. */
void admit_add_queue(struct task *task, struct admit_queue *queue, struct admit_ticket *ticket);
/* Returns what the statement with this first ticket waits for, in any of its queues. */
enum admit_wait admit_waits_for(const struct admit_ticket *ticket);
/* Ends admission control for a statement, and releases the CPU slot and the memory that were
 * granted to it. Does nothing if `ticket` is not in use. */
void admit_end(struct admit_ticket *ticket);

/* The following functions do nothing for a task that has not called admit_begin, such as a parallel
 * worker. Those that wait fail when the task is canceled or passes its deadline. */

/* Tells admission control that the statement's plan is expected to take cost_us of CPU time. If
 * that is expensive, waits for a CPU slot. */
MUST_CHECK int admit_expect(struct task *task, double cost_us, struct err *err);
/* Waits until the statement may use its current memory plus more_bytes. Cancels the statement with
 * out_of_memory (53200) if allocations that could not be refused have taken the node far beyond its
 * memory limit. */
MUST_CHECK int admit_check(struct task *task, uint64_t more_bytes, struct err *err);
/* Asks permission to allocate a buffer that is charged to no memory account, such as the text of a
 * row. Waits like admit_check, and fails with out_of_memory (53200) if the process has no room for
 * the buffer. `what` names the contents for the error. */
MUST_CHECK int admit_buffer(struct task *task, uint64_t bytes, const char *what, struct err *err);
/* Records whether the fiber is waiting for its parallel workers, which does not count as being
 * blocked. */
void admit_set_delegating(struct task *task, bool is_delegating);
/* Returns true if an operator that can spill should do so rather than take more_bytes. */
bool admit_should_spill(struct task *task, uint64_t more_bytes);
/* Returns how many more bytes of memory the statement can use without waiting, or UINT64_MAX if
 * there is no bound. */
uint64_t admit_room_bytes(struct task *task);

#endif
