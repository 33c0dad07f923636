/* group_flow.c: back pressure in a Raft group. */
#include "storage/tablet/group_flow.h"

#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "raft/raft_flow.h"

enum {
    MEASURE_US = 100000,
    SLOW_COMMAND_US = 1000000,
    HARD_BACKLOG_FACTOR = 4,
    PROPOSED_WINDOWS = GROUP_PROPOSED_BYTES_MAX / GROUP_INFLIGHT_BYTES,
};

static void measure_round_trip(struct group *group)
{
    const struct raft_conf *conf = raft_conf_of(group->raft);
    group->flow.round_trip_us = 0;
    for (uint32_t i = 0; i < conf->count; i++) {
        const struct store_peer *peer = &group->store->peers[conf->members[i].node_id];
        uint64_t round_trip_us = atomic_load(&peer->round_trip_us);
        if (round_trip_us > group->flow.round_trip_us && atomic_load(&peer->was_alive))
            group->flow.round_trip_us = round_trip_us;
    }
}

/* Reports commands that move but take long as write pressure, so that their gateways wait. */
static void note_receipt(struct group *group, uint64_t now_us)
{
    if (!group->proposals.head)
        return;
    if (group->applied.index >= group->flow.timed_index) {
        group->flow.timed_index =
            container_of(group->proposals.tail, struct group_proposal, next)->last;
        group->flow.timed_since_us = now_us;
    }
    if (now_us > group->flow.timed_since_us + SLOW_COMMAND_US)
        atomic_store(&group->store->stall.has_slow_command, true);
}

void group_flow_prepare(struct group *group, struct raft_event *event)
{
    if (event->now_us >= group->flow.measure_at_us) {
        group->flow.measure_at_us = event->now_us + MEASURE_US;
        measure_round_trip(group);
    }
    event->round_trip_us = group->flow.round_trip_us;
    if (event->kind != RAFT_EV_MESSAGE || event->message->from_node > STORE_NODES_MAX)
        return;
    struct store_out *link = &group->sc->out[event->message->from_node];
    if (raft_flow_is_receipt(group->raft, event->message)) {
        link->receipt_us = event->now_us;
        note_receipt(group, event->now_us);
    }
    event->link_alive_us = link->receipt_us;
}

static bool has_dead_member(const struct group *group)
{
    const struct raft_conf *conf = raft_conf_of(group->raft);
    for (uint32_t i = 0; i < conf->count; i++) {
        uint32_t node = conf->members[i].node_id;
        if (node != group->store->node && !atomic_load(&group->store->peers[node].was_alive))
            return true;
    }
    return false;
}

static bool must_withhold(const struct group *group, raft_index match)
{
    const struct store *store = group->store;
    uint64_t limit = (uint64_t)OPTIMIZATION(follower_backlog_bytes);
    bool has_backlog =
        group->queue.bytes > limit || (group->queue.bytes > GROUP_INFLIGHT_BYTES &&
                                       !mem_budget_has_room(BUDGET_RAFT, GROUP_INFLIGHT_BYTES));
    if (!has_backlog && !lsm_node_is_throttling(store->lsm))
        return false;
    /* The entry that frees disk space may need this replica for its quorum. */
    bool needs_room = atomic_load(&store->upkeep.wants_room) || store_disk_is_full(store);
    if (needs_room && has_dead_member(group))
        return false;
    struct raft_status status;
    raft_status(group->raft, &status);
    if (status.known_commit >= match) /* No commit waits for this acknowledgment. */
        return has_backlog || (status.known_commit > status.last && !lsm_node_is_full(store->lsm));
    return group->queue.bytes > HARD_BACKLOG_FACTOR * limit && !needs_room;
}

void group_flow_limit_ack(struct group *group, struct raft_message *ack)
{
    if (ack->match <= group->flow.acked)
        return;
    if (must_withhold(group, ack->match))
        ack->match = group->flow.acked;
    group->flow.acked = ack->match;
}

bool group_flow_is_congested(const struct group *group)
{
    return group->proposals.bytes / PROPOSED_WINDOWS > raft_flow_quorum_window_bytes(group->raft);
}
