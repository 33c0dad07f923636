/* raft_flow.c: the window and the progress of each follower. */
#include "raft/raft_flow.h"

#include "raft/raft_int.h"

enum {
    WINDOW_RANGE = 64, /* The smallest window is this fraction of inflight_bytes_max. */
    DECAY_US = 1000000,
    QUEUE_HEARTBEATS = 3,
    STALL_ROUND_TRIPS = 4,
};

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

uint64_t raft_flow_window_bytes(const struct raft *r, const struct raft_progress *pr)
{
    if (pr->id == r->config.replica_id)
        return UINT64_MAX;
    return larger(pr->window_bytes, (r->config.inflight_bytes_max / WINDOW_RANGE) + 1);
}

uint64_t raft_flow_quorum_window_bytes(const struct raft *r)
{
    uint64_t values[RAFT_MEMBERS_MAX];
    if (r->role != RAFT_LEADER)
        return UINT64_MAX;
    for (int i = 0; i < r->conf.count; i++)
        values[i] = raft_flow_window_bytes(r, &r->progress[i]);
    return raft_quorum_value(&r->conf, values);
}

bool raft_flow_is_receipt(const struct raft *r, const struct raft_message *msg)
{
    if (msg->kind != RAFT_MSG_APPEND_RESP || msg->flags & RAFT_FLAG_REJECT ||
        msg->term != r->hs.term)
        return false;
    int at = raft_conf_find(&r->conf, msg->from);
    return r->role == RAFT_LEADER && at >= 0 && msg->index > r->progress[at].received;
}

/* A window that is in use doubles in each round trip, and halves if its appends arrive late. */
static void adapt_window(const struct raft *r, struct raft_progress *pr,
                         const struct raft_inflight *append)
{
    uint64_t window = raft_flow_window_bytes(r, pr);
    uint64_t due_us =
        append->sent_us + r->round_trip_us + (QUEUE_HEARTBEATS * ms_to_us(r->config.heartbeat_ms));
    if (append->fills_window)
        pr->filled_us = r->now_us;
    if (r->now_us > due_us)
        pr->window_bytes = window - ((append->bytes < window ? append->bytes : window) / 2);
    else if (append->fills_window && window < r->config.inflight_bytes_max)
        pr->window_bytes = window + append->bytes;
}

void raft_flow_receive(struct raft *r, struct raft_progress *pr, raft_index index)
{
    if (index > pr->received) {
        pr->received = index;
        pr->advanced_us = r->now_us;
    }
    for (; pr->transit_count; pr->transit_count--) {
        uint32_t at = pr->inflight_head + pr->inflight_count - pr->transit_count;
        const struct raft_inflight *append = &pr->inflight[at & (pr->inflight_cap - 1)];
        if (append->last > larger(index, pr->match))
            return;
        pr->transit_bytes -= append->bytes;
        adapt_window(r, pr, append);
    }
}

/* A follower that waits for a snapshot or for its disk would be no faster with another leader. */
static bool awaits_link(const struct raft *r, const struct raft_progress *pr)
{
    if (pr->id == r->config.replica_id || pr->state == PEER_SNAPSHOT || pr->loading)
        return false;
    return pr->state == PEER_PROBE || pr->transit_count;
}

void raft_flow_note_idle(const struct raft *r, struct raft_progress *pr)
{
    /* The link may have changed since the window was last used. */
    for (; pr->window_bytes && r->now_us > pr->filled_us + DECAY_US; pr->filled_us += DECAY_US)
        pr->window_bytes /= 2;
    if (!awaits_link(r, pr) || r->hs.commit == r->log.last)
        pr->advanced_us = r->now_us;
}

bool raft_flow_is_stuck(const struct raft *r)
{
    uint64_t values[RAFT_MEMBERS_MAX];
    if (r->hs.commit == r->log.last)
        return false;
    for (int i = 0; i < r->conf.count; i++)
        values[i] = awaits_link(r, &r->progress[i]) ? r->progress[i].advanced_us : r->now_us;
    /* This leaves the driver time to replace a dead connection. */
    uint64_t limit_us = (ms_to_us(r->config.stall_ms) * 3 / 2) +
                        (STALL_ROUND_TRIPS * r->round_trip_us) + r->patience_us;
    return r->now_us > larger(raft_quorum_value(&r->conf, values), r->elected_us) + limit_us;
}

bool raft_flow_needs_renewal(const struct raft *r, const struct raft_progress *pr)
{
    uint64_t since_us = larger(pr->echoed_us, larger(r->woken_us, r->elected_us));
    return r->now_us > since_us + (ms_to_us(r->config.heartbeat_ms) * 3 / 2);
}
