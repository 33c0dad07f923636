/* raft_change.c: Raft membership changes by joint consensus. This file maintains the active
 * configuration, validates the changes that a leader proposes, and computes the next step toward a
 * target configuration (raft.h, invariants 8 to 10). For example, to replace replica 3 with 4:
 *
 *     1 2 3  ->  1 2 3, learner 4  ->  joint: 1 2 3 and 1 2 4  ->  1 2 4, learner 3  ->  1 2 4
 *
 * A voter that is being removed becomes a learner for one step, so that it learns of the change and
 * never starts an election again. The reasons are in
 * docs/internals/decisions/consensus.md.
 */
#include "raft/raft_change.h"

#include "raft/raft_int.h"

#define ALIVE_HEARTBEATS 4

/* ---- the active configuration ---- */

const struct raft_conf *raft_conf_of(const struct raft *r)
{
    return &r->conf;
}

static bool decode_entry(const struct raft_entry *entry, struct raft_conf *conf)
{
    size_t consumed;

    return raft_conf_decode(entry->bytes, entry->size_bytes, conf, &consumed, NULL) == 0 &&
           consumed == entry->size_bytes && conf->index == entry->index;
}

bool raft_change_is_readable(const struct raft_message *msg)
{
    struct raft_conf conf;

    for (uint32_t i = 0; i < msg->entries_count; i++) {
        if (msg->entries[i]->kind == RAFT_ENTRY_CONF && !decode_entry(msg->entries[i], &conf))
            return false;
    }
    return true;
}

static void activate_conf(struct raft *r, const struct raft_conf *conf)
{
    if (r->role == RAFT_LEADER)
        raft_progress_lay_out(r, conf);
    r->conf = *conf;
    /* The bits of this mask are positions in the old configuration, so ask all members again. */
    r->refill_heard = 0;
}

bool raft_change_take(struct raft *r, const struct raft_entry *entry)
{
    struct raft_conf conf;

    if (!decode_entry(entry, &conf))
        return false;
    /* Log truncation never removes a committed configuration, so older ones are no longer needed.
     */
    if (r->conf.index <= r->hs.commit)
        r->earlier_count = 0;
    r->earlier = raft_grow(r->earlier, &r->earlier_cap, r->earlier_count, sizeof(*r->earlier));
    r->earlier[r->earlier_count++] = r->conf;
    activate_conf(r, &conf);
    return true;
}

void raft_change_cut(struct raft *r, raft_index from)
{
    if (has_bug(r, RAFT_BUG_CONF_SURVIVES_CUT))
        return;
    while (r->conf.index >= from && r->earlier_count > 0)
        activate_conf(r, &r->earlier[--r->earlier_count]);
}

void raft_change_restart(struct raft *r, const struct raft_conf *conf)
{
    r->earlier_count = 0;
    if (!has_bug(r, RAFT_BUG_SNAPSHOT_CONF_IGNORED))
        activate_conf(r, conf);
}

/* ---- validating configuration changes ---- */

static bool has_role(const struct raft_conf *conf, raft_replica_id id, uint8_t role)
{
    int at = raft_conf_find(conf, id);

    return at >= 0 && (conf->members[at].roles & role) != 0;
}

static bool is_subset(const struct raft_conf *a, uint8_t role_a, const struct raft_conf *b,
                      uint8_t role_b)
{
    for (int i = 0; i < a->count; i++) {
        if ((a->members[i].roles & role_a) && !has_role(b, a->members[i].replica_id, role_b))
            return false;
    }
    return true;
}

/* Returns whether the replicas with `role_a` in `a` are exactly those with `role_b` in `b`. */
static bool is_same_set(const struct raft_conf *a, uint8_t role_a, const struct raft_conf *b,
                        uint8_t role_b)
{
    return is_subset(a, role_a, b, role_b) && is_subset(b, role_b, a, role_a);
}

/* Returns whether `member` may appear in the configuration that follows `conf`. A new member must
 * be a learner, and an existing member must keep its node and generation. */
static bool is_legal_member(const struct raft_conf *conf, const struct raft_member *member)
{
    int at = raft_conf_find(conf, member->replica_id);

    if (at < 0)
        return member->roles == RAFT_LEARNER;
    return member->roles != 0 && member->roles <= RAFT_LEARNER &&
           member->node_id == conf->members[at].node_id &&
           member->generation == conf->members[at].generation;
}

static bool is_legal_step(const struct raft *r, const struct raft_conf *next)
{
    const struct raft_conf *conf = &r->conf;
    raft_replica_id before = 0;

    if (next->count > RAFT_MEMBERS_MAX || !has_role(next, r->config.replica_id, RAFT_VOTER))
        return false;
    for (int i = 0; i < next->count; i++) {
        if (next->members[i].replica_id <= before || !is_legal_member(conf, &next->members[i]))
            return false;
        before = next->members[i].replica_id;
    }
    if (raft_conf_is_joint(next))
        return !raft_conf_is_joint(conf) &&
               is_same_set(conf, RAFT_VOTER, next, RAFT_VOTER_OUTGOING);
    return is_same_set(conf, RAFT_VOTER, next, RAFT_VOTER) ||
           is_same_set(conf, RAFT_VOTER_OUTGOING, next, RAFT_VOTER);
}

/* Leaves the joint configuration. Members with the role `side` remain voters, and all others become
 * learners. */
static void leave_joint(struct raft_conf *conf, uint8_t side)
{
    for (int i = 0; i < conf->count; i++)
        conf->members[i].roles = (conf->members[i].roles & side) ? RAFT_VOTER : RAFT_LEARNER;
}

bool raft_change_is_settled(const struct raft *r)
{
    return (r->hs.commit >= r->term_start || has_bug(r, RAFT_BUG_CHANGE_BEFORE_OWN_ENTRY)) &&
           (r->hs.commit >= r->conf.index || has_bug(r, RAFT_BUG_TWO_CHANGES_AT_ONCE));
}

void raft_on_propose_conf(struct raft *r, struct raft_effects *out, const struct raft_conf *next)
{
    uint8_t bytes[RAFT_CONF_ENCODED_MAX];
    struct raft_conf conf;
    struct raft_entry *entry;

    if (r->role != RAFT_LEADER || r->transfer_to != 0 || !raft_change_is_settled(r) ||
        next == NULL || !is_legal_step(r, next)) {
        out->propose = RAFT_PROPOSE_REFUSED;
        return;
    }
    raft_wake(r, out);
    conf = *next;
    if (has_bug(r, RAFT_BUG_NO_JOINT_STEP))
        leave_joint(&conf, RAFT_VOTER);
    conf.index = r->log.last + 1;
    out->propose = RAFT_PROPOSE_ACCEPTED;
    out->propose_first = conf.index;
    out->propose_term = r->hs.term;
    entry = raft_entry_create(RAFT_ENTRY_CONF, bytes, (uint32_t)raft_conf_encode(&conf, bytes));
    raft_append_own(r, out, entry);
    raft_entry_unref(entry);
    raft_replicate_all(r, out);
    /* The new configuration takes effect now, and the acknowledgments already received may form a
     * quorum in it. */
    raft_update_lease(r);
    raft_try_commit(r, out);
    raft_reads_advance(r, out);
}

/* ---- deciding whether a replica is ready to vote ---- */

/* Updates the estimate of a follower's lag when it responds. Under load, a follower may never reach
 * the current commit index. The leader therefore records the commit index at some time as a target
 * (`mark_index`). Reaching that target proves that the follower's log is at least as recent as that
 * time. */
void raft_change_note_answer(struct raft *r, struct raft_progress *pr)
{
    pr->answered_us = r->now_us;
    if (pr->match < pr->mark_index)
        return;
    pr->level_us = pr->match >= r->hs.commit ? r->now_us : pr->mark_us;
    pr->mark_index = r->hs.commit;
    pr->mark_us = r->now_us;
}

/* Returns whether the replica is alive and caught up. It must have the first entry of this leader's
 * term, because targets recorded before that entry committed may be far too low. */
static bool is_caught_up(const struct raft *r, raft_replica_id id, uint64_t now_us)
{
    const struct raft_progress *pr = raft_progress_of(r, id);

    if (id == r->config.replica_id)
        return true;
    if (pr == NULL || pr->state != PEER_REPLICATE || pr->level_us == 0 || pr->match < r->term_start)
        return false;
    return now_us <= pr->answered_us + ALIVE_HEARTBEATS * ms_to_us(r->config.heartbeat_ms) &&
           now_us <= pr->level_us + ms_to_us(r->config.support_ms);
}

static bool is_healthy(const struct raft *r, raft_replica_id id, uint64_t now_us)
{
    return is_caught_up(r, id, now_us) && !raft_progress_of(r, id)->quarantined;
}

bool raft_change_is_fit(const struct raft *r, raft_replica_id id, uint64_t now_us)
{
    const struct raft_progress *pr = raft_progress_of(r, id);

    return pr != NULL && !pr->quarantined &&
           (pr->match == r->log.last || is_caught_up(r, id, now_us));
}

/* ---- steps toward a target configuration ---- */

static bool is_member(const struct raft_conf *conf, raft_replica_id id)
{
    return raft_conf_find(conf, id) >= 0;
}

static bool should_vote(const struct raft_conf *goal, raft_replica_id id)
{
    return is_member(goal, id) && !has_role(goal, id, RAFT_LEARNER);
}

static bool is_reached(const struct raft_conf *conf, const struct raft_conf *goal)
{
    for (int i = 0; i < conf->count; i++) {
        raft_replica_id id = conf->members[i].replica_id;

        if (!is_member(goal, id) ||
            conf->members[i].roles != (should_vote(goal, id) ? RAFT_VOTER : RAFT_LEARNER))
            return false;
    }
    return conf->count == goal->count;
}

/* Chooses the target of a leadership transfer and stores it as the only member of `next`. It is the
 * healthy voter in `goal` with the longest matching log. Returns false if there is none. */
static bool find_successor(const struct raft *r, const struct raft_conf *goal, uint64_t now_us,
                           struct raft_conf *next)
{
    int best = -1;

    for (int i = 0; i < r->conf.count; i++) {
        raft_replica_id id = r->conf.members[i].replica_id;

        if (should_vote(goal, id) && raft_conf_is_voter(&r->conf, id) &&
            is_healthy(r, id, now_us) &&
            (best < 0 || r->progress[i].match > r->progress[best].match))
            best = i;
    }
    if (best < 0)
        return false;
    *next = (struct raft_conf){.count = 1, .members = {r->conf.members[best]}};
    return true;
}

/* Builds in `next` a configuration with the current voters, and with the other members of `goal` as
 * learners. Returns false if that would be too many members. */
static bool choose_learners(const struct raft_conf *conf, const struct raft_conf *goal,
                            struct raft_conf *next)
{
    *next = (struct raft_conf){.index = conf->index};
    for (int i = 0; i < conf->count; i++) {
        if (conf->members[i].roles != RAFT_LEARNER || is_member(goal, conf->members[i].replica_id))
            next->members[next->count++] = conf->members[i];
    }
    for (int i = 0; i < goal->count; i++) {
        struct raft_member member = goal->members[i];

        member.roles = RAFT_LEARNER;
        if (!is_member(conf, member.replica_id) && !raft_conf_put(next, member))
            return false;
    }
    return true;
}

/* Turns `conf` into a joint configuration. The incoming voters are the voters of `goal`, plus the
 * leader until it can transfer leadership. Returns false if this would change nothing, if an
 * incoming learner is not caught up, or if the incoming voters lack a healthy majority.
 *
 * A learner that lost its hard state stays quarantined until every member has answered it, which
 * the dead voter that it replaces never does. It is therefore promoted while still quarantined,
 * provided that the number of healthy voters does not decrease.
 */
static bool enter_joint(const struct raft *r, const struct raft_conf *goal, uint64_t now_us,
                        struct raft_conf *conf)
{
    int incoming = 0, fit = 0, fit_before = 0;
    bool takes_quarantined = false;

    for (int i = 0; i < conf->count; i++) {
        struct raft_member *member = &conf->members[i];
        bool is_learner = member->roles == RAFT_LEARNER;

        if (is_learner && !should_vote(goal, member->replica_id))
            continue;
        member->roles = is_learner ? 0 : RAFT_VOTER_OUTGOING;
        fit_before += !is_learner && is_healthy(r, member->replica_id, now_us);
        if (!should_vote(goal, member->replica_id) && member->replica_id != r->config.replica_id)
            continue;
        member->roles |= RAFT_VOTER;
        incoming++;
        if (is_healthy(r, member->replica_id, now_us))
            fit++;
        else if (is_learner && is_caught_up(r, member->replica_id, now_us))
            takes_quarantined = true;
        else if (is_learner && !has_bug(r, RAFT_BUG_EARLY_VOTER))
            return false;
    }
    if (takes_quarantined && fit < fit_before)
        return false;
    return fit > incoming / 2 && !is_same_set(conf, RAFT_VOTER, conf, RAFT_VOTER_OUTGOING);
}

enum raft_change raft_change_next(const struct raft *r, const struct raft_conf *goal,
                                  uint64_t now_us, struct raft_conf *next)
{
    raft_replica_id self = r->config.replica_id;
    bool is_joint = raft_conf_is_joint(&r->conf);
    struct raft_conf step = r->conf;

    if (r->role != RAFT_LEADER || goal->count == 0 || !raft_change_is_settled(r))
        return RAFT_CHANGE_WAIT;
    if (is_reached(&r->conf, goal))
        return RAFT_CHANGE_DONE;
    if (r->transfer_to != 0)
        return RAFT_CHANGE_WAIT;
    if (is_joint && has_role(&r->conf, self, RAFT_VOTER))
        leave_joint(&step, RAFT_VOTER);
    else if (!should_vote(goal, self) && find_successor(r, goal, now_us, next))
        return RAFT_CHANGE_HAND_OVER;
    /* This leader was elected during the change and is only an outgoing voter, so revert the
     * change. */
    else if (is_joint)
        leave_joint(&step, RAFT_VOTER_OUTGOING);
    else if (!choose_learners(&r->conf, goal, &step) ||
             (raft_conf_equal(&step, &r->conf) && !enter_joint(r, goal, now_us, &step)))
        return RAFT_CHANGE_WAIT;
    *next = step;
    return RAFT_CHANGE_PROPOSE;
}
