/* admit_queue.c: grants CPU slots and memory to statements, and queues those that must wait. */
#include "base/runtime/admit_queue.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/lock.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/metric.h"
#include "base/runtime/tenant.h"

#define MS UINT64_C(1000000)

/* A statement that has entered the queue is examined at this interval. */
#define TICK_NS (50 * MS)
/* A waiting statement is queued as if it had arrived DELAY_FACTOR times its cost later. */
#define DELAY_FACTOR 10
#define DELAY_NS_MAX (10000 * MS)
/* The primary (the statement that may grow to its memory limit) is replaced when it has been
 * blocked for this long. It gets more time when memory is short, because its successor might then
 * fail. */
#define BLOCKED_NS (1000 * MS)
#define BLOCKED_NS_WHEN_SHORT (10000 * MS)
/* The one statement that may grow to its memory limit (the primary) also loses that role when it
 * runs but has not grown for this long. */
#define STEADY_NS (60000 * MS)

enum {
    /* An estimate of the memory that a scan holds without charging it, such as decoded blocks,
     * prefetched batches and output. */
    UNCHARGED_BYTES = 1024 * 1024,
    STEP_BYTES_MIN = 64 * 1024,
    /* One statement, the primary, may grow to its memory limit. All others share at least
     * 1/SHARED_DIVISOR of the memory pool. */
    SHARED_DIVISOR = 4,
};

struct admit_queue {
    struct mem_pool *pool;
    uint64_t allowance_bytes; /* A statement may use this much memory without entering the queue. */
    struct lock lock;
    struct list waiters; /* The waiting tickets, ordered by admit_ticket.due. */
    struct admit_ticket *primary;
    uint64_t granted_bytes; /* The total memory granted to all statements, including `primary`. */
    /* The granted memory that currently does not count toward the pool's limit. */
    uint64_t exempt_bytes;
    uint32_t
        slot_count; /* The number of slots of each tenant, or 0 if this is not a node's queue. */
    uint32_t used_slots; /* The slots of the statements that have no tenant. */
};

struct admit_queue *admit_queue_create(struct mem_pool *pool, uint32_t slot_count)
{
    struct admit_queue *queue = mem_zalloc_apart(sizeof *queue);
    uint64_t share = pool->limit_bytes / 1024;
    uint64_t most = (uint64_t)OPTIMIZATION(admission_memory_bytes);
    share = share > STEP_BYTES_MIN ? share : STEP_BYTES_MIN;
    queue->pool = pool;
    queue->allowance_bytes = share < most ? share : most;
    queue->slot_count = slot_count;
    lock_init(&queue->lock);
    list_init(&queue->waiters);
    return queue;
}

void admit_queue_destroy(struct admit_queue *queue)
{
    if (!queue)
        return;
    assert(list_is_empty(&queue->waiters) && !queue->primary && !queue->granted_bytes);
    lock_done(&queue->lock);
    free(queue);
}

/* ---- admission decisions, all made while holding the lock ---- */

static uint64_t subtract(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

static uint64_t free_bytes(const struct admit_queue *queue)
{
    uint64_t limit = queue->pool->limit_bytes;
    uint64_t in_pool = subtract(limit - limit / 8, mem_pool_used(queue->pool));
    /* What a statement holds is often copied a few times on its way to the client or the log. */
    uint64_t in_process =
        subtract(mem_budget_threshold(MEM_PRESSURE_REFUSE), mem_budget_resident()) / 4;
    return in_pool < in_process ? in_pool : in_process;
}

/* Returns the most memory that may be granted to the ticket's statement, unless it is
 * queue->primary, the one statement that may grow to its memory limit. */
static uint64_t share_bytes(const struct admit_queue *queue, const struct admit_ticket *ticket)
{
    const struct admit_ticket *primary = queue->primary;
    uint64_t limit = queue->pool->limit_bytes;
    uint64_t budget = subtract(limit, primary ? primary->limit_bytes : ticket->limit_bytes);
    uint64_t others =
        queue->granted_bytes - ticket->granted_bytes - (primary ? primary->granted_bytes : 0);
    budget = budget > limit / SHARED_DIVISOR ? budget : limit / SHARED_DIVISOR;
    /* For an expensive statement that has yet to start, leave half of the shared memory budget to
     * short statements and to the growth of running ones. */
    if (ticket->needs_slot)
        budget /= 2;
    uint64_t share = subtract(budget, others) / 2;
    uint64_t available = ticket->granted_bytes + free_bytes(queue);
    return share < available ? share : available;
}

static void set_granted(struct admit_queue *queue, struct admit_ticket *ticket, uint64_t bytes)
{
    queue->granted_bytes += bytes - ticket->granted_bytes;
    ticket->granted_bytes = bytes;
}

/* Updates the amount of memory that is exempt from the pool's limit and releases the queue's lock.
 * Every critical section that may have changed a memory grant or queue->primary must end with this
 * function. */
static void unlock(struct admit_queue *queue)
{
    uint64_t most = queue->pool->limit_bytes / SHARED_DIVISOR;
    uint64_t exempt = queue->primary ? queue->granted_bytes - queue->primary->granted_bytes : 0;
    exempt = exempt < most ? exempt : most;
    if (exempt != queue->exempt_bytes)
        atomic_fetch_add(&queue->pool->used_bytes, queue->exempt_bytes - exempt);
    queue->exempt_bytes = exempt;
    lock_give(&queue->lock);
}

static void give_slot(struct admit_ticket *ticket)
{
    *ticket->used_slots -= ticket->has_slot;
    ticket->has_slot = false;
}

/* Grants the memory and the CPU slot that the ticket wants and returns ADMIT_WAIT_NONE, or returns
 * the resource that it must wait for. */
static enum admit_wait try_grant(struct admit_queue *queue, struct admit_ticket *ticket)
{
    if (queue->primary != ticket && ticket->wanted_bytes > ticket->granted_bytes &&
        ticket->wanted_bytes > share_bytes(queue, ticket)) {
        if (queue->primary)
            return ADMIT_WAIT_MEMORY;
        queue->primary = ticket;
    }
    if (ticket->needs_slot && *ticket->used_slots < queue->slot_count) {
        ++*ticket->used_slots;
        ticket->has_slot = true;
    } else if (ticket->needs_slot && queue->primary != ticket) {
        return ADMIT_WAIT_CPU;
    }
    ticket->needs_slot = false;
    set_granted(queue, ticket, ticket->wanted_bytes);
    return ADMIT_WAIT_NONE;
}

static void deliver_grant(struct core *core, struct core_msg *msg)
{
    struct admit_ticket *ticket = container_of(msg, struct admit_ticket, wake_msg);
    ticket->is_woken = true;
    task_wake(ticket->task);
}

static void serve_waiters(struct admit_queue *queue)
{
    list_each_safe(struct admit_ticket, ticket, &queue->waiters, link)
    {
        ticket->wait = (uint8_t)try_grant(queue, ticket);
        if (ticket->wait != ADMIT_WAIT_NONE)
            continue;
        list_remove(&ticket->link);
        core_post(ticket->core, &ticket->wake_msg, deliver_grant);
    }
}

static void add_waiter(struct admit_queue *queue, struct admit_ticket *ticket)
{
    list_each(struct admit_ticket, other, &queue->waiters, link)
    {
        if (other->due > ticket->due) {
            list_insert_before(&other->link, &ticket->link);
            return;
        }
    }
    list_push_back(&queue->waiters, &ticket->link);
}

/* Returns the waiting statement that should become the primary (the one statement that may grow to
 * its memory limit), or NULL to keep the current one. A primary that is not growing is replaced at
 * once by a much larger waiter, because that frees memory in the budget that the others share. A
 * blocked primary is preferably replaced by a waiter in an open transaction, which may hold the
 * lock that blocks the primary. */
static struct admit_ticket *find_successor(const struct admit_queue *queue, mono_ns now)
{
    const struct admit_ticket *primary = queue->primary;
    bool is_short = queue->granted_bytes > queue->pool->limit_bytes / 2;
    bool must_yield =
        now - primary->progressed_at >= (is_short ? BLOCKED_NS_WHEN_SHORT : BLOCKED_NS) ||
        now - primary->grown_at >= STEADY_NS;
    struct admit_ticket *first = NULL;
    if (now - primary->grown_at < 2 * TICK_NS)
        return NULL;
    list_each(struct admit_ticket, waiter, &queue->waiters, link)
    {
        if (waiter->wait != ADMIT_WAIT_MEMORY)
            continue;
        if (must_yield ? waiter->in_transaction
                       : waiter->granted_bytes > 2 * primary->granted_bytes)
            return waiter;
        first = first ? first : waiter;
    }
    return must_yield ? first : NULL;
}

/* ---- functions that run on the ticket's own core ---- */

static uint64_t held_bytes(const struct admit_ticket *ticket)
{
    return subtract(ticket->account->used_bytes, ticket->base_bytes);
}

static uint64_t with_uncharged(const struct admit_ticket *ticket, uint64_t bytes)
{
    if (!bytes && ticket->account->used_bytes < ticket->base_bytes)
        return 0; /* The statement is within the memory that it was given in advance. */
    return bytes + (ticket->is_expensive || bytes > UNCHARGED_BYTES ? UNCHARGED_BYTES : bytes);
}

static void set_next_check(struct admit_ticket *ticket, uint64_t bytes)
{
    uint64_t step = bytes / 16, least = ticket->queue->allowance_bytes;
    ticket->check_bytes = ticket->base_bytes + bytes + (step > least ? step : least);
}

static void count_wait(struct admit_ticket *ticket, enum admit_wait wait)
{
    struct tenant *tenant = ticket->task->tenant;
    uint64_t waited_ns = ticket->core->now - ticket->wait_counted_at;
    ticket->wait_counted_at = ticket->core->now;
    if (tenant && wait != ADMIT_WAIT_NONE)
        *(wait == ADMIT_WAIT_CPU ? &tenant->cpu_wait_ns : &tenant->memory_wait_ns) += waited_ns;
}

static void tick(struct core *core, struct core_timer *timer)
{
    struct admit_ticket *ticket = container_of(timer, struct admit_ticket, timer);
    struct admit_queue *queue = ticket->queue;
    bool is_parked = ticket->task->state == TASK_PARKED;
    uint64_t held = held_bytes(ticket);
    const struct admit_ticket *first = ticket->task->ticket;
    count_wait(ticket, ticket->wait);
    if (first->is_delegating || first->wait == ADMIT_WAIT_CPU || ticket->made_progress ||
        !is_parked)
        ticket->progressed_at = core->now;
    ticket->made_progress = false;
    lock_take(&queue->lock);
    if (is_parked)
        give_slot(ticket);
    /* The memory of workers reaches the account only when they return. */
    if (with_uncharged(ticket, held) < ticket->granted_bytes && ticket->is_woken &&
        !ticket->is_delegating) {
        set_granted(queue, ticket, with_uncharged(ticket, held));
        set_next_check(ticket, held);
    }
    if (queue->primary == ticket && ticket->is_woken) {
        struct admit_ticket *successor = find_successor(queue, core->now);
        queue->primary = successor ? successor : ticket;
    }
    serve_waiters(queue);
    unlock(queue);
    core_timer_start(core, timer, core->now + TICK_NS);
}

/* Suspends the fiber until its statement is granted the memory and CPU slot that it waits for.
 * Returns false if the task was canceled first. */
static bool await_grant(struct task *task, struct admit_ticket *ticket)
{
    struct admit_queue *queue = ticket->queue;
    while (!ticket->is_woken && task_park(task, TASK_FOREVER) != PARK_CANCELED)
        continue;
    lock_take(&queue->lock);
    bool is_granted = ticket->wait == ADMIT_WAIT_NONE;
    if (!is_granted) {
        list_remove(&ticket->link);
        ticket->wait = ADMIT_WAIT_NONE;
        ticket->is_woken = true;
    }
    lock_give(&queue->lock);
    /* Wait for the message with the grant, which has already been posted. */
    while (!ticket->is_woken)
        task_park_always(task);
    return is_granted;
}

static int wait_in_queue(struct task *task, struct admit_ticket *ticket, enum admit_wait wait,
                         struct err *err)
{
    struct core *core = task->core;
    mono_ns start = env_mono_ns(task->env);
    ticket->is_woken = false;
    metric_add(core->metrics, METRIC_sql_statements_queued, 1);
    ticket->wait_counted_at = core->now;
    bool is_granted = await_grant(task, ticket);
    count_wait(ticket, wait);
    metric_add(core->metrics, METRIC_sql_statements_queued, -1);
    metric_observe(core->metrics, METRIC_sql_queue_wait_us,
                   (env_mono_ns(task->env) - start) / 1000);
    ticket->grown_at = ticket->progressed_at = core->now;
    return is_granted ? 0 : task_cancel_error(task, err);
}

static void enter(struct admit_ticket *ticket)
{
    struct core *core = ticket->task->core;
    if (ticket->has_entered)
        return;
    ticket->has_entered = ticket->is_woken = true;
    ticket->core = core;
    ticket->peak_bytes = 0;
    ticket->due = ticket->grown_at = ticket->progressed_at = core->now;
    core_timer_init(&ticket->timer, tick);
    core_timer_start(core, &ticket->timer, core->now + TICK_NS);
}

/* Requests a total of `bytes` of memory for the task's statement and waits for the grant. A nonzero
 * `cost_ns` marks the statement as expensive, so that it also needs a CPU slot. */
static int request(struct task *task, struct admit_ticket *ticket, uint64_t bytes, uint64_t cost_ns,
                   struct err *err)
{
    struct admit_queue *queue = ticket->queue;
    enter(ticket);
    if (bytes > ticket->peak_bytes) {
        ticket->peak_bytes = bytes;
        ticket->grown_at = task->core->now;
    }
    lock_take(&queue->lock);
    if (cost_ns) {
        uint64_t delay =
            cost_ns < DELAY_NS_MAX / DELAY_FACTOR ? cost_ns * DELAY_FACTOR : DELAY_NS_MAX;
        ticket->due += ticket->in_transaction ? 0 : delay;
        ticket->is_expensive = ticket->needs_slot = true;
        ticket->check_ran_ns = task->ran_ns + (uint64_t)OPTIMIZATION(admission_quantum_us) * 1000;
    }
    ticket->wanted_bytes = with_uncharged(ticket, bytes);
    enum admit_wait wait = try_grant(queue, ticket);
    ticket->wait = (uint8_t)wait;
    if (wait != ADMIT_WAIT_NONE) {
        /* Count the memory that the statement has already allocated as granted. */
        if (held_bytes(ticket) > ticket->granted_bytes)
            set_granted(queue, ticket, held_bytes(ticket));
        give_slot(ticket);
        add_waiter(queue, ticket);
        serve_waiters(queue);
    }
    unlock(queue);
    set_next_check(ticket, bytes);
    return wait == ADMIT_WAIT_NONE ? 0 : wait_in_queue(task, ticket, wait, err);
}

static void end_quantum(struct task *task)
{
    struct admit_ticket *ticket = task->ticket;
    ticket->check_ran_ns = UINT64_MAX;
    if (task->cls < TASK_ANALYTICS)
        task->cls = TASK_ANALYTICS;
    lock_take(&ticket->queue->lock);
    give_slot(ticket);
    serve_waiters(ticket->queue);
    unlock(ticket->queue);
}

void admit_begin(struct task *task, struct admit_queue *queue, struct admit_ticket *ticket,
                 const struct admit_statement *statement)
{
    if (ticket->task || task->ticket)
        return;
    task->ticket = ticket;
    ticket->task = task;
    ticket->queue = queue;
    ticket->next = NULL;
    ticket->used_slots = statement->used_slots ? statement->used_slots : &queue->used_slots;
    ticket->account = statement->account;
    ticket->limit_bytes = statement->limit_bytes;
    ticket->in_transaction = statement->in_transaction;
    ticket->base_class = task->cls;
    ticket->base_bytes = statement->account->used_bytes;
    ticket->check_bytes = ticket->base_bytes + queue->allowance_bytes;
    ticket->base_ran_ns = task->ran_ns;
    ticket->check_ran_ns = task->ran_ns + (uint64_t)OPTIMIZATION(admission_cpu_us) * 1000;
    if (!queue->slot_count)
        ticket->check_ran_ns = UINT64_MAX;
}

void admit_add_queue(struct task *task, struct admit_queue *queue, struct admit_ticket *ticket)
{
    struct admit_ticket *first = task->ticket;
    *ticket = (struct admit_ticket){.queue = queue,
                                    .next = first->next,
                                    .task = task,
                                    .account = first->account,
                                    .base_bytes = first->base_bytes,
                                    .check_bytes = first->base_bytes + queue->allowance_bytes,
                                    .limit_bytes = first->limit_bytes,
                                    .in_transaction = first->in_transaction,
                                    .used_slots = &queue->used_slots};
    first->next = ticket;
}

enum admit_wait admit_waits_for(const struct admit_ticket *ticket)
{
    while (ticket->next && ticket->wait == ADMIT_WAIT_NONE)
        ticket = ticket->next;
    return ticket->wait;
}

static void leave(struct admit_ticket *ticket)
{
    struct admit_queue *queue = ticket->queue;
    ticket->task = NULL;
    if (!ticket->has_entered)
        return;
    core_timer_stop(ticket->core, &ticket->timer);
    lock_take(&queue->lock);
    assert(ticket->wait == ADMIT_WAIT_NONE);
    give_slot(ticket);
    set_granted(queue, ticket, 0);
    if (queue->primary == ticket)
        queue->primary = NULL;
    ticket->has_entered = ticket->is_expensive = ticket->needs_slot = false;
    serve_waiters(queue);
    unlock(queue);
}

void admit_end(struct admit_ticket *ticket)
{
    if (!ticket->task)
        return;
    ticket->task->ticket = NULL;
    ticket->task->cls = ticket->base_class;
    for (; ticket; ticket = ticket->next)
        leave(ticket);
}

int admit_expect(struct task *task, double cost_us, struct err *err)
{
    struct admit_ticket *ticket = task->ticket;
    if (cost_us < (double)OPTIMIZATION(admission_cpu_us) || !ticket || ticket->is_expensive ||
        task->mask_depth)
        return 0;
    double cost_ns = cost_us * 1000;
    return request(task, ticket, held_bytes(ticket),
                   cost_ns < (double)DELAY_NS_MAX ? (uint64_t)cost_ns : DELAY_NS_MAX, err);
}

/* Returns true if the statement is large and the node is far over its memory limit. This can happen
 * because copies of values are charged without a check, and one operator can make many. */
static bool is_runaway(const struct admit_ticket *ticket)
{
    const struct mem_pool *pool = ticket->queue->pool;
    return held_bytes(ticket) > pool->limit_bytes / 8 &&
           mem_pool_used(pool) > pool->limit_bytes + pool->limit_bytes / 4;
}

/* Waits for the memory of the role and the database. They come first, so that a statement that must
 * wait for them does not become the primary of the whole node. */
static int check_other_queues(struct task *task, uint64_t more_bytes, struct err *err)
{
    int rc = 0;
    if (more_bytes > task->ticket->limit_bytes)
        more_bytes = 0;
    for (struct admit_ticket *ticket = task->ticket->next; ticket && !rc; ticket = ticket->next) {
        ticket->made_progress = true;
        if (ticket->account->used_bytes + more_bytes > ticket->check_bytes)
            rc = request(task, ticket, held_bytes(ticket) + more_bytes, 0, err);
    }
    return rc;
}

int admit_check(struct task *task, uint64_t more_bytes, struct err *err)
{
    struct admit_ticket *ticket = task->ticket;
    if (!ticket || task->mask_depth)
        return 0;
    int rc = ticket->next ? check_other_queues(task, more_bytes, err) : 0;
    if (rc)
        return rc;
    ticket->made_progress = true;
    bool ran_long = task->ran_ns > ticket->check_ran_ns;
    if (!ran_long && ticket->account->used_bytes + more_bytes <= ticket->check_bytes)
        return 0;
    if (ticket->queue->slot_count && is_runaway(ticket)) {
        task_cancel(task, ERR_OUT_OF_MEMORY,
                    "out of memory: the statement needs more than node_mem_limit allows");
        return task_cancel_error(task, err);
    }
    if (ran_long && ticket->is_expensive)
        end_quantum(task);
    if (more_bytes > ticket->limit_bytes)
        more_bytes = 0; /* The allocation will be refused, so there is nothing to wait for. */
    uint64_t cost_ns = ran_long && !ticket->is_expensive ? task->ran_ns - ticket->base_ran_ns : 0;
    return request(task, ticket, held_bytes(ticket) + more_bytes, cost_ns, err);
}

int admit_buffer(struct task *task, uint64_t bytes, const char *what, struct err *err)
{
    if (!task || !task->ticket)
        return 0;
    const struct mem_pool *pool = task->ticket->queue->pool;
    if (admit_check(task, bytes, err))
        return err->code;
    if (mem_pool_used(pool) + bytes <= pool->limit_bytes + pool->limit_bytes / 4 &&
        mem_budget_stays_below(MEM_PRESSURE_CANCEL, bytes))
        return 0;
    err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    err_detail(err, "The buffers for %s need %llu MB, which is more than the node has available.",
               what, (unsigned long long)(bytes >> 20));
    return err_hint(err, "Transfer less data at a time, or raise node_mem_limit.");
}

void admit_set_delegating(struct task *task, bool is_delegating)
{
    if (task->ticket)
        task->ticket->is_delegating = is_delegating;
}

static uint64_t room_bytes(const struct admit_ticket *ticket)
{
    struct admit_queue *queue = ticket->queue;
    uint64_t room = UINT64_MAX;
    lock_take(&queue->lock);
    if (queue->primary && queue->primary != ticket)
        room = subtract(share_bytes(queue, ticket), with_uncharged(ticket, held_bytes(ticket)));
    lock_give(&queue->lock);
    return room;
}

uint64_t admit_room_bytes(struct task *task)
{
    uint64_t least = UINT64_MAX;
    for (const struct admit_ticket *ticket = task->ticket; ticket; ticket = ticket->next) {
        uint64_t room = room_bytes(ticket);
        least = room < least ? room : least;
    }
    return least;
}

bool admit_should_spill(struct task *task, uint64_t more_bytes)
{
    if (!task->ticket)
        return false;
    /* Add a margin, so that the operator spills before the statement's next admit_check would make
     * it wait for memory. */
    uint64_t wanted = more_bytes + held_bytes(task->ticket) / 8;
    return wanted > free_bytes(task->ticket->queue) || wanted > admit_room_bytes(task);
}
