/* resolve_queue.c: adds the queued resolves to the leader's next log entry. */
#include "storage/txn/group/resolve_queue.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"

enum { DELAY_NS = 20 * 1000 * 1000 };

static void fire_timer(struct core *core, struct core_timer *timer)
{
    resolve_queue_flush(container_of(timer, struct resolve_queue, timer));
}

static void start_timer(struct resolve_queue *queue)
{
    struct core *core = core_running();
    if (!core_timer_is_armed(&queue->timer))
        core_timer_start(core, &queue->timer, core->now + DELAY_NS);
}

void resolve_queue_init(struct resolve_queue *queue, struct group *group)
{
    *queue = (struct resolve_queue){.group = group};
    core_timer_init(&queue->timer, fire_timer);
}

void resolve_queue_clear(struct resolve_queue *queue)
{
    if (core_timer_is_armed(&queue->timer))
        core_timer_stop(core_running(), &queue->timer);
    buf_done(&queue->items);
    queue->count = 0;
}

bool resolve_queue_is_full(const struct resolve_queue *queue)
{
    return queue->count >= OPTIMIZATION(resolves_per_entry);
}

/* Proposes one entry with the resolves and the proposal's command, which may be empty. */
static enum group_propose_result propose_together(struct resolve_queue *queue,
                                                  struct group_proposal *proposal)
{
    struct buf entry = {0};
    txn_resolves_put(&entry, &queue->items, queue->count);
    buf_put(&entry, proposal->bytes, proposal->size_bytes);
    proposal->bytes = entry.data;
    proposal->size_bytes = entry.len;
    enum group_propose_result result = group_propose_start(queue->group, proposal);
    buf_done(&entry);
    if (result == GROUP_PROPOSE_ACCEPTED)
        resolve_queue_clear(queue);
    return result;
}

static void free_proposal(struct group_proposal *proposal, enum group_outcome outcome,
                          const uint8_t *answer, size_t answer_len)
{
    free(proposal);
}

static enum group_propose_result propose_alone(struct resolve_queue *queue)
{
    struct group_proposal *proposal = mem_alloc(sizeof *proposal);
    *proposal =
        (struct group_proposal){.expected_term = queue->term, .frees = true, .done = free_proposal};
    enum group_propose_result result = propose_together(queue, proposal);
    if (result != GROUP_PROPOSE_ACCEPTED)
        free(proposal);
    return result;
}

void resolve_queue_flush(struct resolve_queue *queue)
{
    if (queue->count && propose_alone(queue) != GROUP_PROPOSE_ACCEPTED)
        start_timer(queue);
}

void resolve_queue_add(struct resolve_queue *queue, raft_term term,
                       const struct txn_finish *resolve, bool may_wait)
{
    assert(!queue->count || queue->term == term);
    mono_ns now = core_running()->now;
    may_wait &= OPTIMIZATION_CHOOSES(lazy_resolution, now < queue->busy_until);
    queue->busy_until = now + DELAY_NS;

    queue->term = term;
    txn_finish_put_compact(&queue->items, resolve);
    queue->count++;

    if (may_wait && !resolve_queue_is_full(queue))
        start_timer(queue);
    else
        resolve_queue_flush(queue);
}

enum group_propose_result resolve_queue_propose(struct resolve_queue *queue,
                                                struct group_proposal *proposal)
{
    if (queue->count && txn_command_can_carry(proposal->bytes, proposal->size_bytes)) {
        assert(!proposal->cut && proposal->expected_term == queue->term);
        return propose_together(queue, proposal);
    }
    enum group_propose_result result = queue->count ? propose_alone(queue) : GROUP_PROPOSE_ACCEPTED;
    return result == GROUP_PROPOSE_ACCEPTED ? group_propose_start(queue->group, proposal) : result;
}
