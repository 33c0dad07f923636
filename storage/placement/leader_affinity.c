/* leader_affinity.c: finds the node that sends most of a Raft group's requests. */
#include "storage/placement/leader_affinity.h"

#define SECOND UINT64_C(1000000000)
enum { DOMINANT_SECONDS = 5, REST_SECONDS = 30, DOUBLINGS_MAX = 6 };

void leader_affinity_count(struct leader_affinity *a, uint32_t node, uint64_t requests)
{
    a->total += requests;
    if (requests > a->top_requests) {
        a->top_requests = requests;
        a->top_node = node;
    }
}

void leader_affinity_end_round(struct leader_affinity *a, const struct leader_round *round,
                               uint32_t leader)
{
    uint64_t elapsed_ms = round->elapsed_ns / 1000000;
    a->per_second = elapsed_ms ? a->total * 1000 / elapsed_ms : 0;
    bool dominates = a->per_second >= round->requests_min && 3 * a->top_requests > 2 * a->total;
    uint32_t candidate = elapsed_ms && dominates ? a->top_node : 0;
    a->candidate_ns = round->elapsed_ns + (candidate == a->candidate ? a->candidate_ns : 0);
    a->candidate = candidate;
    if (elapsed_ms && 2 * a->per_second >= round->requests_min && 2 * a->top_requests > a->total) {
        a->majority = a->top_node;
        a->majority_until = round->now + REST_SECONDS * SECOND;
    }
    if (a->target && leader == a->target) {
        a->rest_until = round->now + REST_SECONDS * SECOND;
        a->retry_at = 0;
        a->target = 0;
    }
    a->total = a->top_requests = 0;
    a->top_node = 0;
}

void leader_affinity_note_attempt(struct leader_affinity *a, uint32_t target, uint64_t now)
{
    if (target != a->target)
        a->attempts = 0;
    a->target = target;
    a->attempts += a->attempts < DOUBLINGS_MAX;
    a->retry_at = now + (SECOND << a->attempts);
}

void leader_affinity_take_over(struct leader_affinity *a, uint32_t follower_seconds, uint64_t now)
{
    if (follower_seconds >= DOMINANT_SECONDS)
        a->rest_until = now + (REST_SECONDS + DOMINANT_SECONDS) * SECOND;
}

struct leader_demand leader_affinity_demand(const struct leader_affinity *a, uint64_t now)
{
    return (struct leader_demand){
        .requests = a->per_second,
        .dominant = a->candidate_ns >= DOMINANT_SECONDS * SECOND ? a->candidate : 0,
        .majority = now < a->majority_until ? a->majority : 0,
        .is_resting = now < a->rest_until,
        .is_backing_off = now < a->retry_at};
}
