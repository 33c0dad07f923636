/* Support given to a leader, the lease made of support received, read limits, quiescence. */
#include <string.h>

#include "raft/raft_int.h"

uint64_t raft_support_until(const struct raft *r)
{
    return r->supported.replica == 0 ? 0 : r->supported.until_us;
}

bool raft_is_supporting(const struct raft *r)
{
    if (r->now_us < r->silent_until_us && !has_bug(r, RAFT_BUG_GRANT_AFTER_BOOT))
        return true;
    if (has_bug(r, RAFT_BUG_IGNORE_SUPPORT))
        return false;
    uint64_t until = raft_support_until(r);
    /* A quiescent leader owes no heartbeat until it has been woken. */
    if (until != 0 && r->patience_us != 0 && r->woken_us > until)
        until = r->woken_us + ms_to_us(r->config.support_ms);
    return r->role == RAFT_LEADER || (until != 0 && r->now_us < until + r->patience_us);
}

/* An append or snapshot of the present term's leader: supported from now on. Support for an earlier
 * leader ends with it, for its successor could not be elected before. */
void raft_hear_leader(struct raft *r, const struct raft_message *msg)
{
    r->leader = msg->from;
    r->leader_epoch = msg->from_epoch;
    r->tries = 0;
    r->supported.replica = msg->from;
    r->supported.node_id = msg->from_node;
    r->supported.term = msg->term;
    r->supported.epoch = msg->from_epoch;
    r->supported.until_us = r->now_us + ms_to_us(r->config.support_ms);
    if (msg->sent_us > r->heard_sent_us)
        r->heard_sent_us = msg->sent_us;
    if (msg->round > r->heard_round)
        r->heard_round = msg->round;
    if (msg->read_limit > r->heard_read_limit)
        r->heard_read_limit = msg->read_limit;
    if (msg->read_limit > r->promised_read_limit)
        r->promised_read_limit = msg->read_limit;
    raft_schedule_election(r, r->supported.until_us);
}

static void end_support(struct raft *r, struct raft_effects *out)
{
    r->supported.until_us = 0;
    if (r->role != RAFT_FOLLOWER)
        return;
    if (r->leader == r->supported.replica)
        r->leader = 0;
    raft_wake(r, out);
    raft_schedule_election(r, r->now_us);
}

/* Looks at every message: the supported leader shows in a later term or boot, or says outright,
 * that it leads no longer. Only that ends support early; a term that rises elsewhere does not. */
void raft_on_release(struct raft *r, struct raft_effects *out, const struct raft_message *msg)
{
    bool over;

    if (msg->from != r->supported.replica || r->supported.until_us == 0)
        return;
    over = msg->term > r->supported.term || msg->from_epoch > r->supported.epoch ||
           (msg->term == r->supported.term &&
            (msg->kind == RAFT_MSG_RELEASE || msg->kind == RAFT_MSG_PREVOTE));
    if (over)
        end_support(r, out);
}

/* ---- the leader's side ---- */

static uint64_t support_received(const struct raft *r, int member)
{
    const struct raft_progress *pr = &r->progress[member];

    if (pr->id == r->config.replica_id)
        return RAFT_NEVER;
    if (pr->quarantined || pr->acked_epoch == 0 || pr->acked_epoch != pr->epoch)
        return 0;
    return pr->support_until_us;
}

void raft_update_lease(struct raft *r)
{
    uint64_t values[RAFT_MEMBERS_MAX];

    if (r->lease_lost && !has_bug(r, RAFT_BUG_LEASE_AFTER_TRANSFER)) {
        r->lease_until_us = 0;
        return;
    }
    for (int i = 0; i < r->conf.count; i++)
        values[i] = support_received(r, i);
    r->lease_until_us = raft_quorum_value(&r->conf, values);
}

void raft_hear_answer(struct raft *r, struct raft_progress *pr, const struct raft_message *msg)
{
    uint64_t support_us = ms_to_us(r->config.support_ms);
    uint64_t from_us = has_bug(r, RAFT_BUG_LEASE_FROM_RECEIPT) ? r->now_us : msg->sent_us;

    support_us -= support_us / 1000000 * r->config.clock_drift_ppm +
                  support_us % 1000000 * r->config.clock_drift_ppm / 1000000;
    pr->last_heard_us = r->now_us;
    if (msg->sent_us < r->elected_us || msg->sent_us > r->now_us)
        from_us = 0;
    if (from_us > pr->echoed_us)
        pr->echoed_us = from_us;
    if (msg->match >= r->term_start)
        pr->acked_epoch = msg->from_epoch;
    if (from_us != 0 && from_us + support_us > pr->support_until_us)
        pr->support_until_us = from_us + support_us;
    if (msg->round > pr->acked_round && msg->round <= r->round)
        pr->acked_round = msg->round;
    if (msg->read_limit > pr->acked_read_limit && msg->read_limit <= r->sent_read_limit)
        pr->acked_read_limit = msg->read_limit;
}

uint64_t raft_read_limit(const struct raft *r)
{
    uint64_t values[RAFT_MEMBERS_MAX];
    uint64_t limit;

    if (r->role != RAFT_LEADER)
        return 0;
    for (int i = 0; i < r->conf.count; i++) {
        const struct raft_progress *pr = &r->progress[i];

        values[i] = pr->id == r->config.replica_id ? r->own_read_limit
                    : pr->quarantined              ? 0
                                                   : pr->acked_read_limit;
    }
    limit = raft_quorum_value(&r->conf, values);
    /* A read floor that was passed on may lie above what a restarted voter assumes. */
    return limit < r->own_read_limit ? limit : r->own_read_limit;
}

bool raft_has_contact(const struct raft *r)
{
    uint64_t values[RAFT_MEMBERS_MAX];
    uint64_t grace_us = ms_to_us(r->config.support_ms) + r->patience_us + r->round_trip_us;

    if (r->now_us < r->elected_us + grace_us)
        return true;
    for (int i = 0; i < r->conf.count; i++) {
        const struct raft_progress *pr = &r->progress[i];

        values[i] = pr->id == r->config.replica_id ? r->now_us : pr->last_heard_us;
    }
    return raft_quorum_value(&r->conf, values) + grace_us >= r->now_us;
}

/* ---- quiescence ---- */

void raft_wake(struct raft *r, struct raft_effects *out)
{
    r->active_us = r->now_us;
    if (!r->quiescent)
        return;
    r->quiescent = false;
    r->woken_us = r->now_us;
    if (r->role != RAFT_LEADER) {
        raft_schedule_election(r, r->now_us + ms_to_us(r->config.support_ms));
        return;
    }
    for (int i = 0; i < r->conf.count; i++)
        r->progress[i].last_heard_us = r->now_us;
    raft_heartbeat_all(r, out, 0);
}

void raft_try_quiesce(struct raft *r, struct raft_effects *out)
{
    if (r->config.quiesce_ms == 0 ||
        r->now_us < r->active_us + ms_to_us(r->config.quiesce_ms))
        return;
    if (r->reads_count > 0 || r->transfer_to != 0 || r->writes_count > 0 || r->lease_lost ||
        r->hs.commit != r->log.last || r->applied != r->log.last)
        return;
    for (int i = 0; i < r->conf.count; i++) {
        if (r->progress[i].match != r->log.last || r->progress[i].quarantined)
            return;
    }
    raft_heartbeat_all(r, out, RAFT_FLAG_QUIESCE);
    r->quiescent = true;
}
