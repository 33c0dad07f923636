/* leader_affinity.h: tracks which node sends the requests of one Raft group, and decides whether
 * the group's leadership should move there or stay where it is. The functions do no I/O.
 *
 * The caller reports each node's request count once per round, and then ends the round.
 *
 * - A node is dominant once it has sent more than two thirds of a substantial load in every round
 *   for 5 s. A dominant node attracts the leadership.
 * - A node that has sent more than half of at least half that load keeps the leadership for the
 *   next 30 s, if it has it. The gap between the two conditions keeps noise from causing moves.
 * - After a requested transfer has succeeded, the group rests for 30 s.
 * - After one that has not, the next attempt waits 2 s. The wait doubles up to 64 s, because each
 *   attempt pauses new transactions.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_LEADER_AFFINITY_H
#define CAIRN_STORAGE_PLACEMENT_LEADER_AFFINITY_H

#include <stdint.h>

/* What the rebalancing rules need to know about a group's clients. A node ID of 0 means none. */
struct leader_demand {
    uint64_t requests; /* The requests per second from all nodes. */
    uint32_t dominant; /* The node that attracts the leadership. */
    uint32_t majority; /* The node that keeps the leadership if it has it. */
    bool is_resting;   /* Whether the leadership has recently moved to a node that attracted it. */
    bool is_backing_off; /* Whether a transfer has recently been requested without success. */
};

/* The state of one group. All zeros is the initial state. Times are monotonic nanoseconds. */
struct leader_affinity {
    /* The current round's requests from all nodes, and those of `top_node`, which sent the most. */
    uint64_t total, top_requests;
    uint32_t top_node;
    uint64_t per_second; /* The request rate in the last round. */
    uint32_t candidate;  /* The node that has sent over two thirds for `candidate_ns`, or 0. */
    uint64_t candidate_ns;
    uint32_t majority;
    uint64_t majority_until, rest_until, retry_at;
    uint32_t target;   /* The target of the transfer that has not succeeded yet, or 0. */
    uint32_t attempts; /* The number of consecutive requests to transfer to `target`. */
};

struct leader_round {
    uint64_t now;
    /* The length of the round, or 0 if its counts are incomplete and must be discarded. */
    uint64_t elapsed_ns;
    uint64_t requests_min; /* The requests per second from which a load is substantial. */
};

/* Adds a node's requests to the current round. Call it at most once for each node and round. */
void leader_affinity_count(struct leader_affinity *a, uint32_t node, uint64_t requests);
/* Ends the current round. `leader` is the group's leader, or 0 if it is unknown. */
void leader_affinity_end_round(struct leader_affinity *a, const struct leader_round *round,
                               uint32_t leader);
/* Records that a transfer of the leadership to `target` is being requested. */
void leader_affinity_note_attempt(struct leader_affinity *a, uint32_t target, uint64_t now);
/* Records that the caller has begun to lead the group after `follower_seconds` as a follower. If
 * that is long enough to have attracted the group, the group rests for 35 s. This outlasts the
 * default `rebalance_delay`, which starts again with each placement controller. */
void leader_affinity_take_over(struct leader_affinity *a, uint32_t follower_seconds, uint64_t now);
struct leader_demand leader_affinity_demand(const struct leader_affinity *a, uint64_t now);

#endif
