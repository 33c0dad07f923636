/* group_lease.c: publishes the leader's lease for the other cores (transactions.md, R26). */
#include "storage/tablet/group_int.h"

/* A lease or a read limit is published again when it has advanced this far. Publishing each step
 * would keep taking the cache line away from the readers. */
enum { REPUBLISH_US = 5000 };

void group_withdraw_lease(struct group *group)
{
    if (!atomic_load_explicit(&group->shared_lease.term, memory_order_relaxed))
        return;
    atomic_store(&group->shared_lease.term, 0);

    /* A reader has merged its snapshot into the clock before it looks at the lease. So either it
     * sees no lease, or this timestamp is above its snapshot (R26). */
    hlc_time last_read = hlc_now(&group->store->hlc);
    for (size_t i = 0; i < group->turn.effects.messages.count; i++) {
        struct raft_message *message = &group->turn.effects.messages.items[i];
        if (message->kind == RAFT_MSG_TIMEOUT_NOW && message->flags & RAFT_FLAG_TRANSFER &&
            message->read_limit < last_read)
            message->read_limit = last_read;
    }
}

static void publish_bound(_Atomic uint64_t *published, uint64_t value, uint64_t step)
{
    uint64_t old = atomic_load_explicit(published, memory_order_relaxed);
    if (value < old || value - old >= step)
        atomic_store(published, value);
}

void group_publish_lease(struct group *group, bool is_leader)
{
    struct group_shared_lease *lease = &group->shared_lease;
    raft_term published = atomic_load_explicit(&lease->term, memory_order_relaxed);
    if (group->store->runtime->core_count == 1)
        return;

    uint64_t until_us = raft_lease_until_us(group->raft);
    /* A quiescent group renews nothing. The next read must reach its core to wake it up. */
    if (!is_leader || !until_us || raft_deadline_us(group->raft) == RAFT_NEVER) {
        group_withdraw_lease(group);
        return;
    }

    publish_bound(&lease->until_us, until_us, REPUBLISH_US);
    publish_bound(&lease->read_limit, raft_read_limit(group->raft), hlc_make(REPUBLISH_US, 0));
    if (published != group->term)
        atomic_store(&lease->term, group->term);
}
