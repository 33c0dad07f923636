/* follower_explorer.c: the model checker for closed timestamps and read leases (transactions.md,
 * F1 to F7).
 *
 * One table is written by a few transactions in turn. A follower asks the leader for a closed
 * timestamp and a lease. At any time, messages can be delayed or lost, leases can expire, the
 * follower can lag or restart, and the leader can change. Two properties must hold in every state.
 * The follower has applied every write at or below its closed timestamp. While it holds a lease, no
 * committed write is above that timestamp.
 */
#include "tests/model/explorer.h"

enum { WRITES_MAX = 3 };

enum rule { BELOW, FLOOR, APPLIED, REVOKE, QUIET, LATE, FROM_REQUEST, INHERIT, KEEP_KEY, RULES };
static const struct rule_words rules[RULES] = {
    {"below-commits", "F1", "a closed timestamp is below every commit in progress"},
    {"read-limit", "F1", "a new leader commits above the closed timestamps of its predecessor"},
    {"applied", "F2", "the follower uses a timestamp only after it has applied the log index"},
    {"revoke", "F6", "a commit waits until the lease is revoked or has expired"},
    {"quiet", "F5", "no lease is granted while a transaction has written the table"},
    {"late-grant", "F6", "a grant that a revocation has overtaken is ignored"},
    {"from-request", "F5", "the follower counts the lease from its request"},
    {"inherit", "F7", "a new leader waits out the leases that the log announces"},
    {"keep-key", "F7", "the announcement stays in the log while a lease may be held"},
};

enum violation { NONE, MISSING_WRITE, STALE_LEASE, STUCK };
static const char *const violations[] = {"none", "a write below the closed timestamp is missing",
                                         "a read under a lease misses a committed write", "stuck"};

static const struct scenario {
    struct world world;
    int writes, leader_changes;
} scenarios[] = {
    {{"leases", "three writes and two changes of leader", true, true, 71891}, 3, 2},
};

enum writer_step { IDLE, LOCKED, REVOKED, PUBLISHED };
enum request_step { NO_REQUEST, SENT, ANSWERED };
enum revocation_step { NO_REVOCATION, REVOKING, ACKNOWLEDGED };

struct state {
    uint8_t log[WRITES_MAX], n_committed, has_key; /* The replicated state. */
    uint8_t clock, is_honored, is_inherited, leader_changes;
    uint8_t writer, writer_ts, n_begun;
    uint8_t revocation;
    /* The follower's request. It is `fresh` until the duration of a lease has passed since it was
     * sent, and `overtaken` if a revocation has arrived since then. */
    uint8_t request, is_fresh, is_overtaken, answer_ts, answer_index, answer_grants;
    uint8_t n_applied, closed_ts, has_lease;
    uint8_t violation;
};

struct model {
    const bool *on;
    const struct scenario *scenario;
};

static void take(struct taker *taker, struct state next, const char *what)
{
    for (int i = 0; i < next.n_committed; i++) {
        if (next.log[i] <= next.closed_ts && i >= next.n_applied)
            next.violation = MISSING_WRITE;
        else if (next.log[i] > next.closed_ts && next.has_lease)
            next.violation = STALE_LEASE;
    }
    taker->take(taker, &next, what);
}

static void end_write(struct state *s, bool commits)
{
    if (commits)
        s->log[s->n_committed++] = s->writer_ts;
    s->writer = IDLE;
    s->writer_ts = 0;
}

static void move_writer(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->writer == IDLE && s->n_begun < m->scenario->writes) {
        next.n_begun++;
        next.writer = LOCKED;
        take(taker, next, "a transaction writes the table");
    } else if (s->writer == LOCKED && (!m->on[REVOKE] || (!s->is_honored && !s->is_inherited))) {
        next.writer = REVOKED;
        take(taker, next, "its commit finds no lease");
    } else if (s->writer == LOCKED && s->is_honored && s->revocation == NO_REVOCATION) {
        next.revocation = REVOKING;
        take(taker, next, "its commit sends a revocation");
    } else if (s->writer == REVOKED) {
        next.writer = PUBLISHED;
        next.writer_ts = ++next.clock;
        take(taker, next, "the leader proposes the commit");
    } else if (s->writer == PUBLISHED) {
        end_write(&next, true);
        take(taker, next, "the commit is applied and acknowledged");
    }
}

static void move_revocation(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->revocation == NO_REVOCATION)
        return;
    next.revocation = NO_REVOCATION;
    take(taker, next, "the revocation or its answer is lost");
    if (s->revocation == REVOKING) {
        next.revocation = ACKNOWLEDGED;
        next.has_lease = false;
        next.is_overtaken = s->request != NO_REQUEST;
        take(taker, next, "the follower gives up its lease");
    } else {
        next.is_honored = false;
        take(taker, next, "the leader learns that the lease is given up");
    }
}

static void end_request(struct state *s)
{
    s->request = NO_REQUEST;
    s->is_fresh = s->is_overtaken = s->answer_ts = s->answer_index = s->answer_grants = 0;
}

static void answer_request(const struct model *m, struct state *s)
{
    bool is_committing = s->writer == PUBLISHED && m->on[BELOW];
    s->request = ANSWERED;
    s->answer_ts = is_committing ? s->writer_ts - 1 : s->clock;
    s->answer_index = s->n_committed;
    s->answer_grants = s->has_key && (s->writer == IDLE || !m->on[QUIET]);
    s->is_honored |= s->answer_grants;
    /* The leader ignores the answer to a revocation of an earlier grant. */
    if (s->answer_grants)
        s->revocation = NO_REVOCATION;
}

static void move_request(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->request == NO_REQUEST) {
        next.request = SENT;
        next.is_fresh = true;
        take(taker, next, "the follower asks for a read index and a lease");
        return;
    }
    end_request(&next);
    take(taker, next, "the request or its answer is lost");
    if (s->request == SENT) {
        next = *s;
        answer_request(m, &next);
        take(taker, next, "the leader answers");
    } else if (s->n_applied >= s->answer_index || !m->on[APPLIED]) {
        next.closed_ts = s->answer_ts > s->closed_ts ? s->answer_ts : s->closed_ts;
        next.has_lease |= s->answer_grants && (s->is_fresh || !m->on[FROM_REQUEST]) &&
                          (!s->is_overtaken || !m->on[LATE]);
        take(taker, next, "the follower stores the answer");
    }
}

/* The follower's timers start before the leader's, so they also end first. */
static void move_time(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.has_lease = false;
    take(taker, next, "the follower's lease expires");
    next.is_fresh = false;
    take(taker, next, "the lease that it has asked for expires too");
    if (s->has_lease || (s->is_fresh && s->answer_grants))
        return;
    next = *s;
    next.is_honored = next.is_inherited = false;
    take(taker, next, "the lease expires at the leader");
}

static void move_group(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.has_key = !s->has_key;
    if (!s->has_key || !m->on[KEEP_KEY] || (!s->is_honored && !s->is_inherited))
        take(taker, next, "the leader logs or removes the announcement of leases");
    next = *s;
    next.n_applied += s->n_applied < s->n_committed;
    take(taker, next, "the follower applies an entry");
    next = *s;
    end_request(&next);
    next.closed_ts = next.has_lease = 0;
    take(taker, next, "the follower restarts");
    for (int survives = 0; survives <= (s->writer == PUBLISHED); survives++) {
        if (s->leader_changes == m->scenario->leader_changes)
            return;
        next = *s;
        next.leader_changes++;
        end_write(&next, survives);
        next.is_honored = next.revocation = 0;
        next.is_inherited = s->has_key && m->on[INHERIT];
        if (!m->on[FLOOR])
            next.clock = next.n_committed ? next.log[next.n_committed - 1] : 0;
        take(taker, next, survives ? "the leader changes, and commits" : "the leader changes");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    move_writer(model, from, taker);
    move_revocation(from, taker);
    move_request(model, from, taker);
    move_time(from, taker);
    move_group(model, from, taker);
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    s->clock = 1;
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct model *m = model;
    const struct state *s = state;
    return s->writer == IDLE && s->n_begun == m->scenario->writes;
}

static struct world world_at(int i)
{
    return scenarios[i].world;
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, &scenarios[i]};
    return &model;
}

static const struct planted planted[] = {
    {"leases", {"below-commits"}, MISSING_WRITE}, {"leases", {"read-limit"}, MISSING_WRITE},
    {"leases", {"applied"}, MISSING_WRITE},       {"leases", {"revoke"}, STALE_LEASE},
    {"leases", {"quiet"}, STALE_LEASE},           {"leases", {"late-grant"}, STALE_LEASE},
    {"leases", {"from-request"}, STALE_LEASE},    {"leases", {"inherit"}, STALE_LEASE},
    {"leases", {"keep-key"}, STALE_LEASE},
};

const struct protocol protocol = PROTOCOL("follower_explorer", COUNT(scenarios), start, make_model);
