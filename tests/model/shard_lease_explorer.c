/* shard_lease_explorer.c: the model checker for read leases on the tablets of a sharded table
 * (transactions.md, F5 to F7 and L7).
 *
 * A transaction writes one row in each of two groups, whose clocks differ. Another node follows
 * both groups, asks for leases, and runs queries that read one tablet each. A query must see the
 * row if the commit was acknowledged, or if an earlier query saw the row of either group. Messages
 * can be late or lost, leases can expire, the replicas can lag, and one leader can change.
 *
 * A query is one step, because a later scan at the same snapshot could only see more. Table locks
 * are not modeled. follower_explorer checks the durations of leases and their key in the log.
 */
#include "tests/model/explorer.h"

enum { GROUPS = 2, ANCHOR = 1, REQUESTS_MAX = 2 };

enum rule {
    OWN_GROUP,
    REVOKE,
    QUIET,
    RELEASED_WRITER,
    RELOAD,
    MERGE,
    APPLIED,
    LATE,
    INHERIT,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"own-group", "F5", "a query needs the lease of the group that it reads"},
    {"revoke-each", "F6", "every participant revokes before its Prepare, not only the anchor"},
    {"quiet", "F5", "no lease is granted while the table has a writer in the group"},
    {"released-writer", "L7", "a transaction remains a writer after its rows are released"},
    {"reload", "F5", "a new leader counts prepared transactions as writers"},
    {"merge-commit", "C4", "a resolve raises the group's clock to the commit timestamp"},
    {"applied", "F2", "the follower uses a grant only after it has applied the log index"},
    {"late-grant", "F6", "a grant that a revocation has overtaken is ignored"},
    {"inherit", "F7", "a new leader waits out the leases of its predecessor"},
};

enum violation { NONE, STALE, NOT_MONOTONIC, STUCK };
static const char *const violations[] = {"none", "a query misses an acknowledged commit",
                                         "a query misses a commit that an earlier query saw",
                                         "stuck"};

enum phase { UNWRITTEN, WRITTEN, PROPOSED, PREPARED, RELEASED, RESOLVED };

/* A response to a request for a lease. It is in flight if `ts` is not 0. */
struct response {
    uint8_t ts, is_leased, follows_resolve;
};

struct group {
    uint8_t phase, prepare_ts, clock;
    uint8_t has_writer, is_honored, is_inherited; /* These three are in the leader's memory. */
    struct response response;
    uint8_t has_row, has_lease, closed_ts; /* These three are the follower's. */
};

struct state {
    struct group groups[GROUPS];
    uint8_t commit_ts, is_acknowledged, was_seen;
    uint8_t request_count, has_changed_leader;
    uint8_t violation;
};

struct model {
    const bool *on;
    bool answers_client;
};

static void raise_to(uint8_t *value, uint8_t at_least)
{
    if (*value < at_least)
        *value = at_least;
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    s->groups[0].clock = 1;
    s->groups[1].clock = 3;
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->groups[0].has_row && s->groups[1].has_row;
}

static void move_writer(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct group *g = &next.groups[i];
    bool must_wait = (g->is_honored || g->is_inherited) && (on[REVOKE] || i == ANCHOR);
    if (g->phase == UNWRITTEN) {
        g->phase = WRITTEN;
        g->has_writer = true;
        taker_step(taker, &next, "the transaction writes in group %d", i);
    } else if (g->phase == WRITTEN && !must_wait) {
        g->phase = PROPOSED;
        g->prepare_ts = ++g->clock;
        taker_step(taker, &next, "group %d proposes the Prepare at %d", i, g->prepare_ts);
    } else if (g->phase == WRITTEN && g->is_honored) {
        g->has_lease = false;
        g->response.is_leased &= !on[LATE];
        taker_step(taker, &next, "group %d revokes the lease, and gets no answer", i);
        g->is_honored = false;
        taker_step(taker, &next, "group %d revokes the lease", i);
    } else if (g->phase == PROPOSED) {
        g->phase = PREPARED;
        for (int k = 0; k < GROUPS && s->groups[!i].phase == PREPARED; k++)
            raise_to(&next.commit_ts, s->groups[k].prepare_ts);
        taker_step(taker, &next, "group %d applies the Prepare", i);
    }
}

static void move_outcome(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct group *g = &next.groups[i];
    if (g->phase == RESOLVED) {
        g->has_row = true;
        taker_step(taker, &next, "the follower applies the resolve of group %d", i);
        return;
    }
    if (on[MERGE])
        raise_to(&g->clock, s->commit_ts);
    if (g->phase == PREPARED) {
        g->phase = RELEASED;
        g->has_writer &= on[RELEASED_WRITER];
        taker_step(taker, &next, "group %d gets the notice and releases the row", i);
    }
    g->phase = RESOLVED;
    g->has_writer = false;
    taker_step(taker, &next, "group %d applies the resolve", i);
}

static void move_lease(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct group *g = &next.groups[i];
    struct response response = g->response;
    if (response.ts) {
        g->response = (struct response){0};
        taker_step(taker, &next, "the response of group %d is lost", i);
        raise_to(&g->closed_ts, response.ts);
        g->has_lease |= response.is_leased;
        if (g->has_row || !response.follows_resolve || !on[APPLIED])
            taker_step(taker, &next, "the follower stores the response of group %d", i);
    } else if (s->request_count < REQUESTS_MAX) {
        bool is_committing = g->has_writer && g->phase >= PROPOSED;
        g->response = (struct response){.ts = is_committing ? g->prepare_ts - 1 : g->clock,
                                        .is_leased = !g->has_writer || !on[QUIET],
                                        .follows_resolve = g->phase == RESOLVED};
        g->is_honored |= g->response.is_leased;
        next.request_count++;
        taker_step(taker, &next, "group %d closes %d and %s a lease", i, g->response.ts,
                   g->response.is_leased ? "grants" : "refuses");
    }
    next = *s;
    if (g->is_honored || g->is_inherited) {
        g->is_honored = g->is_inherited = g->has_lease = g->response.is_leased = false;
        taker_step(taker, &next, "the leases of group %d expire", i);
    }
}

static void run_query(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    const struct group *g = &s->groups[i];
    if (g->phase >= RELEASED && !s->was_seen) {
        next.was_seen = true;
        taker_step(taker, &next, "a query sees the row of group %d", i);
    }
    next = *s;
    bool is_leased = g->has_lease || (!on[OWN_GROUP] && s->groups[!i].has_lease);
    bool sees_row = g->has_row && g->closed_ts >= s->commit_ts;
    if (is_leased && !sees_row && (s->is_acknowledged || s->was_seen)) {
        next.violation = s->is_acknowledged ? STALE : NOT_MONOTONIC;
        taker_step(taker, &next, "a query under a lease misses the row of group %d", i);
    }
}

/* A transaction that loses its locks writes again, which stands for its retry. */
static void change_leader(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct group *g = &next.groups[i];
    if (g->phase < PREPARED) {
        g->phase = UNWRITTEN;
        g->prepare_ts = 0;
    } else if (g->phase == RELEASED) {
        g->phase = PREPARED;
        g->clock = g->prepare_ts;
    }
    g->has_writer = g->phase == PREPARED && on[RELOAD];
    g->is_inherited = g->is_honored && on[INHERIT];
    g->is_honored = false;
    next.has_changed_leader = true;
    taker_step(taker, &next, "the leader of group %d changes", i);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    if (s->commit_ts && m->answers_client && !s->is_acknowledged) {
        struct state next = *s;
        next.is_acknowledged = true;
        taker->take(taker, &next, "the gateway acknowledges the commit");
    }
    for (int i = 0; i < GROUPS; i++) {
        if (s->commit_ts)
            move_outcome(m->on, s, i, taker);
        else
            move_writer(m->on, s, i, taker);
        move_lease(m->on, s, i, taker);
        run_query(m->on, s, i, taker);
        if (!s->has_changed_leader)
            change_leader(m->on, s, i, taker);
    }
}

static const struct world worlds[] = {
    {"answered", "a commit in two groups, two lease requests and a new leader", true, true, 17618},
    {"unanswered", "the same, but only queries reveal the commit", true, true, 10633},
};

static struct world world_at(int i)
{
    return worlds[i];
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){.on = on, .answers_client = i == 0};
    return &model;
}

static const struct planted planted[] = {
    {"answered", {"own-group"}, STALE},
    {"answered", {"revoke-each"}, STALE},
    {"answered", {"quiet"}, STALE},
    {"answered", {"released-writer"}, STALE},
    {"answered", {"reload"}, STALE},
    {"answered", {"merge-commit"}, STALE},
    {"answered", {"applied"}, STALE},
    {"answered", {"late-grant"}, STALE},
    {"answered", {"inherit"}, STALE},
    {"unanswered", {"revoke-each"}, NOT_MONOTONIC},
    {"unanswered", {"released-writer"}, NOT_MONOTONIC},
};

const struct protocol protocol = PROTOCOL("shard_lease_explorer", COUNT(worlds), start, make_model);
