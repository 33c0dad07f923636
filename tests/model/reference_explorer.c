/* reference_explorer.c: the model checker for the leases of reference tables (transactions.md, F11
 * and F12).
 *
 * A holder reads the table at snapshots that come from other groups, and so can be any timestamp.
 * No write may commit at or below a snapshot that the holder has served. Messages can be delayed or
 * lost, the holder can restart, and the leader can change. Timers expire at any time, because this
 * property must not depend on clocks. follower_explorer.c checks that a lease is current.
 */
#include "tests/model/explorer.h"

enum { LENGTH = 2, CLOCK_MAX = 4 };

enum rule { LIMIT, ANSWER, EXPIRY, EPOCH, REGRANT, LATE, INHERIT, KEEP_KEY, RULES };
static const struct rule_words rules[RULES] = {
    {"limit", "F12", "a holder serves no snapshot above the limit of its lease"},
    {"answer", "F12", "a write commits above the snapshots in the answer to a revocation"},
    {"expiry", "F12", "a write commits above the limit of a lease that has expired"},
    {"epoch", "F12", "the answer of a restarted holder does not end its earlier lease"},
    {"regrant", "F12", "a grant to a restarted holder does not replace its earlier lease"},
    {"late-grant", "F6", "a grant that a revocation has overtaken is ignored"},
    {"inherit", "F12", "a new leader commits above the limits that its predecessor may have given"},
    {"keep-key", "F12", "the announcement stays in the log until every limit is closed"},
};

enum violation { NONE, CHANGED_SNAPSHOT, STUCK };
static const char *const violations[] = {"none", "a write commits below a snapshot", "stuck"};

static const struct world scenario = {
    "reference", "two writes, a restart and two changes of leader", false, true, 442526};
enum { WRITES = 2, RESTARTS = 1, LEADER_CHANGES = 2 };

enum request_step { NO_REQUEST, SENT, GRANTED };
enum revocation_step { NO_REVOCATION, REVOKING, ANSWERED };

struct state {
    uint8_t has_key, committed_ts, served_ts;
    /* The leader. A limit is 0 if there is no such lease. */
    uint8_t clock, held_limit, held_epoch, inherited_limit, is_writing, writes, leader_changes;
    uint8_t revocation, answer_ts, answer_epoch;
    uint8_t request, granted_limit, is_overtaken;
    uint8_t epoch, limit, promised_ts; /* The holder. */
    uint8_t violation;
};

static uint8_t larger(int a, int b)
{
    return (uint8_t)(a > b ? a : b);
}

static void take(struct taker *taker, struct state next, const char *what)
{
    taker->take(taker, &next, what);
}

static void end_request(struct state *s)
{
    s->request = s->granted_limit = s->is_overtaken = 0;
}

static void end_revocation(struct state *s)
{
    s->revocation = s->answer_ts = s->answer_epoch = 0;
}

static void move_writer(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (!s->is_writing) {
        next.is_writing = s->writes < WRITES;
        take(taker, next, "a transaction writes the table");
        return;
    }
    if (s->held_limit && s->revocation == NO_REVOCATION) {
        next.revocation = REVOKING;
        take(taker, next, "its commit sends a revocation");
    }
    next = *s;
    next.clock = larger(next.clock, on[EXPIRY] ? s->held_limit : 0);
    next.clock = larger(next.clock, s->inherited_limit);
    next.committed_ts = ++next.clock;
    next.is_writing = false;
    next.writes++;
    if (next.committed_ts <= s->served_ts)
        next.violation = CHANGED_SNAPSHOT;
    take(taker, next, "the remaining leases expire, and the write commits");
}

static void move_revocation(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->revocation == NO_REVOCATION)
        return;
    end_revocation(&next);
    take(taker, next, "the revocation or its answer is lost");
    if (s->revocation == REVOKING) {
        next.revocation = ANSWERED;
        next.answer_ts = s->promised_ts;
        next.answer_epoch = s->epoch;
        next.limit = 0;
        next.is_overtaken = s->request != NO_REQUEST;
        take(taker, next, "the holder gives up its lease");
        return;
    }
    next.clock = larger(s->clock, on[ANSWER] ? s->answer_ts : 0);
    if (s->answer_epoch == s->held_epoch || !on[EPOCH])
        next.held_limit = 0;
    take(taker, next, "the leader receives the answer");
}

static void move_request(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->request == NO_REQUEST) {
        next.request = SENT;
        take(taker, next, "the holder asks for a lease");
        return;
    }
    end_request(&next);
    take(taker, next, "the request or its answer is lost");
    if (s->request == GRANTED && (!s->is_overtaken || !on[LATE])) {
        next.limit = larger(s->limit, s->granted_limit);
        take(taker, next, "the holder stores the lease");
    } else if (s->request == SENT && s->has_key && !s->is_writing && s->clock <= CLOCK_MAX) {
        next = *s;
        if (s->held_epoch != s->epoch && on[REGRANT])
            next.inherited_limit = larger(s->inherited_limit, s->held_limit);
        next.request = GRANTED;
        next.granted_limit = next.held_limit = s->clock + LENGTH;
        next.held_epoch = s->epoch;
        end_revocation(&next);
        take(taker, next, "the leader grants the lease");
    }
}

static void move_holder(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    for (int ts = 1; s->limit && ts <= s->limit + !on[LIMIT]; ts++) {
        next.promised_ts = larger(s->promised_ts, ts);
        next.served_ts = larger(s->served_ts, ts);
        /* The replica has applied the writes that preceded the grant, and no others. */
        if (s->committed_ts > s->limit - LENGTH && s->committed_ts <= ts)
            next.violation = CHANGED_SNAPSHOT;
        take(taker, next, "the holder serves a snapshot");
    }
    if (s->epoch == RESTARTS)
        return;
    next = *s;
    next.epoch++;
    next.limit = next.promised_ts = 0;
    end_request(&next);
    take(taker, next, "the holder restarts");
}

/* A successor's clock starts at or above the timestamps that its predecessor has closed (R6). */
static void move_group(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.clock += s->clock < CLOCK_MAX;
    take(taker, next, "the leader's clock advances");
    next = *s;
    next.has_key = !s->has_key;
    if (!s->has_key || !on[KEEP_KEY] || s->clock >= larger(s->held_limit, s->inherited_limit))
        take(taker, next, "the leader logs or removes the announcement of leases");
    if (s->leader_changes == LEADER_CHANGES)
        return;
    next = *s;
    next.leader_changes++;
    next.is_writing = next.held_limit = next.held_epoch = 0;
    next.inherited_limit = s->has_key && on[INHERIT] ? s->clock + LENGTH : 0;
    end_revocation(&next);
    take(taker, next, "the leader changes");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    move_writer(model, from, taker);
    move_revocation(model, from, taker);
    move_request(model, from, taker);
    move_holder(model, from, taker);
    move_group(model, from, taker);
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    s->clock = 1;
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->writes == WRITES;
}

static struct world world_at(int i)
{
    return scenario;
}

static const struct planted planted[] = {
    {"reference", {"limit"}, CHANGED_SNAPSHOT},   {"reference", {"answer"}, CHANGED_SNAPSHOT},
    {"reference", {"expiry"}, CHANGED_SNAPSHOT},  {"reference", {"epoch"}, CHANGED_SNAPSHOT},
    {"reference", {"regrant"}, CHANGED_SNAPSHOT}, {"reference", {"late-grant"}, CHANGED_SNAPSHOT},
    {"reference", {"inherit"}, CHANGED_SNAPSHOT}, {"reference", {"keep-key"}, CHANGED_SNAPSHOT},
};

const struct protocol protocol = PROTOCOL("reference_explorer", 1, start, NULL);
