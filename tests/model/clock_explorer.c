/* clock_explorer.c: the model checker for snapshots that do not ask every group (transactions.md,
 * R12 to R15).
 *
 * A leader chooses a commit timestamp, and a gateway acknowledges the commit. Another node then
 * acquires a snapshot, which must be at or above that timestamp. Each wall clock is either the real
 * time or max_clock_offset ahead of it. Messages take any time.
 *
 * In the scenario "service", the gateway makes one request to the clock service, before or after
 * the commit, and the service's leader may change. In the scenario "nodes", the snapshot asks all
 * nodes, which may restart and so lose their logical clocks.
 *
 * In the scenario "reader", the leader makes the request, and returns the row to a reader instead
 * of the acknowledgment. In the scenario "growth", the cluster begins to use the service, and the
 * gateway does not learn of it. The model has no clock drift.
 */
#include "tests/model/explorer.h"

enum { OFFSET = 2, GRANT = 2, LEASE = 1, TIME_MAX = 8 };

enum rule {
    COVERED,
    MERGED,
    KEPT,
    OUTLASTS,
    RECEIPT,
    EXPIRES,
    WARM_UP,
    WAITED_OUT,
    UPTIME,
    READ_COVERED,
    AGED,
    SUPPORTED,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"covered", "R14", "a commit is acknowledged once the service's clock has passed it"},
    {"merged", "R14", "the service merges the clock of each request"},
    {"kept", "R14", "the service's clock advances from the base that it has reported"},
    {"outlasts", "R14", "it does so for max_clock_offset longer than gateways extrapolate"},
    {"receipt", "R14", "a gateway extrapolates from the receipt of the response"},
    {"expires", "R14", "a gateway extrapolates only for a limited time after its request"},
    {"warm-up", "R15", "a new leader serves no snapshot until the old responses have expired"},
    {"waited-out", "R12", "without an answer, a snapshot is max_clock_offset above the own clock"},
    {"uptime", "R13", "a node's clock counts only if it has been up for max_clock_offset"},
    {"read-covered", "R14", "a read returns a commit once the service's clock has passed it"},
    {"aged", "R14", "a commit needs no service once it is max_clock_offset below the wall clock"},
    {"supported", "R15", "only a node with a lease trusts that the service is not in use"},
};

enum violation { NONE, STALE, STUCK };
static const char *const violations[] = {"none", "a visible commit is not seen", "stuck"};

enum scenario { SERVICE, NODES, READ, GROWTH, SCENARIOS };
static const struct world worlds[SCENARIOS] = {
    {"service", "a commit, a request to the clock service, and a new leader", false, true, 1943401},
    {"nodes", "a commit, and restarts of its leader and its gateway", false, true, 25793},
    {"reader", "a commit that is read before it is acknowledged", false, true, 1869001},
    {"growth", "a commit while the cluster begins to use the service", false, true, 19673},
};

struct model {
    enum scenario scenario;
    const bool *on;
};

enum node { LEADER, GATEWAY, READER, OLD_SERVICE, NEW_SERVICE, NODE_COUNT };
enum request { UNSENT, SENT, SERVED, RECEIVED };

struct state {
    uint8_t violation, time;
    uint8_t ahead; /* A bitmap of the nodes whose wall clocks are ahead. */
    uint8_t commit_ts, committed_at;
    bool is_acknowledged, is_read;
    /* The gateway's request. `clock` is the logical clock in the request or in its response. */
    uint8_t request, sent_at, received_at, clock, base;
    /* The service keeps its clock `lead` ahead of the real time until `lead_until`. */
    uint8_t elected_at, service_clock, lead, lead_until;
    uint8_t restarted_at[GATEWAY + 1];
};

static uint8_t later(int a, int b)
{
    return (uint8_t)(a > b ? a : b);
}

static uint8_t wall(const struct state *s, enum node node)
{
    return (uint8_t)(s->time + (s->ahead >> node & 1 ? OFFSET : 0));
}

static uint8_t service_clock(const struct state *s)
{
    uint8_t clock = later(s->service_clock, wall(s, s->elected_at ? NEW_SERVICE : OLD_SERVICE));
    return later(clock, s->time <= s->lead_until ? s->time + s->lead : 0);
}

/* Returns the node that makes the commit visible. */
static enum node revealer(const struct model *m)
{
    return m->scenario == READ ? LEADER : GATEWAY;
}

static void move_request(const struct model *m, const struct state *s, struct taker *taker)
{
    const bool *on = m->on;
    struct state next = *s;
    next.request++;
    if (s->request == UNSENT) {
        next.sent_at = s->time;
        next.clock = s->commit_ts;
        next.base = wall(s, revealer(m));
        taker->take(taker, &next, "the gateway sends its clocks to the service");
    } else if (s->request == SENT) {
        next.base = later(s->base, wall(s, s->elected_at ? NEW_SERVICE : OLD_SERVICE));
        next.lead = on[KEPT] ? (uint8_t)(next.base - s->time) : 0;
        next.lead_until = (uint8_t)(s->time + GRANT + (on[OUTLASTS] ? OFFSET : 0));
        next.service_clock = on[MERGED] ? s->clock : 0;
        taker->take(taker, &next, "the service answers");
    } else if (s->request == SERVED) {
        next.received_at = on[RECEIPT] ? s->time : s->sent_at;
        taker->take(taker, &next, "the gateway receives the response");
    }
}

static bool may_acknowledge(const struct model *m, const struct state *s)
{
    if (m->scenario == NODES || !m->on[m->scenario == READ ? READ_COVERED : COVERED] ||
        s->time >= s->committed_at + OFFSET)
        return true;
    if (wall(s, revealer(m)) >= s->commit_ts + (m->on[AGED] ? OFFSET : 0))
        return true;
    if (m->scenario == GROWTH)
        return !m->on[SUPPORTED] || !s->elected_at || s->time <= s->elected_at + LEASE;
    bool is_valid = !m->on[EXPIRES] || s->time <= s->sent_at + GRANT;
    return s->request == RECEIVED &&
           later(s->clock, is_valid ? s->base + s->time - s->received_at : 0) >= s->commit_ts;
}

static void read_at(const struct state *s, uint8_t ts, struct taker *taker, const char *what)
{
    struct state next = *s;
    next.is_read = true;
    next.violation = later(ts, wall(s, READER)) < s->commit_ts ? STALE : NONE;
    taker->take(taker, &next, what);
}

static void move_reader(const struct model *m, const struct state *s, struct taker *taker)
{
    read_at(s, (uint8_t)(wall(s, READER) + (m->on[WAITED_OUT] ? OFFSET : 0)), taker,
            "the reader gets no answer");
    if (m->scenario == GROWTH ? s->elected_at : m->scenario != NODES) {
        if (!m->on[WARM_UP] || !s->elected_at || s->time >= s->elected_at + GRANT + OFFSET)
            read_at(s, service_clock(s), taker, "the reader asks the service");
        return;
    }
    uint8_t ts = 0;
    for (enum node node = LEADER; node <= GATEWAY; node++) {
        uint8_t at = s->restarted_at[node];
        if (m->on[UPTIME] && at && s->time < at + OFFSET)
            return;
        ts = later(ts, at ? wall(s, node) : s->commit_ts);
    }
    read_at(s, ts, taker, "the reader asks all nodes");
}

static void move_failures(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (m->scenario != NODES && !s->elected_at) {
        next.elected_at = s->time;
        next.service_clock = next.lead = next.lead_until = 0;
        taker->take(taker, &next, "the service gets a new leader");
    }
    for (enum node node = LEADER; m->scenario == NODES && node <= GATEWAY; node++) {
        if (!s->is_acknowledged || s->restarted_at[node])
            continue;
        next = *s;
        next.restarted_at[node] = s->time;
        next.ahead &= (uint8_t)~(1 << node);
        taker->take(taker, &next, "a node restarts, and its wall clock is corrected");
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->is_read || s->time == TIME_MAX;
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    struct state next = *s;
    if (is_at_rest(model, from))
        return;
    next.time++;
    for (int ahead = 0; !s->time && ahead < 1 << NODE_COUNT; ahead++) {
        next.ahead = (uint8_t)ahead;
        taker->take(taker, &next, "the wall clocks are set");
    }
    if (!s->time)
        return;
    taker->take(taker, &next, "time passes");
    next = *s;
    if (!s->commit_ts) {
        next.commit_ts = wall(s, LEADER);
        next.committed_at = s->time;
        taker->take(taker, &next, "the leader commits");
    } else if (s->is_acknowledged) {
        move_reader(m, s, taker);
    } else if (may_acknowledge(m, s)) {
        next.is_acknowledged = true;
        taker->take(taker, &next, "a client learns of the commit");
    }
    if ((m->scenario == SERVICE || m->scenario == READ) && !s->is_acknowledged)
        move_request(m, s, taker);
    move_failures(m, s, taker);
}

static struct world world_at(int i)
{
    return worlds[i];
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){(enum scenario)i, on};
    return &model;
}

static const struct planted planted[] = {
    {"service", {"covered"}, STALE},    {"service", {"merged"}, STALE},
    {"service", {"kept"}, STALE},       {"service", {"receipt"}, STALE},
    {"service", {"expires"}, STALE},    {"service", {"warm-up"}, STALE},
    {"service", {"waited-out"}, STALE}, {"service", {"outlasts"}, STALE},
    {"nodes", {"uptime"}, STALE},       {"reader", {"read-covered"}, STALE},
    {"reader", {"aged"}, STALE},        {"growth", {"supported"}, STALE},
};

const struct protocol protocol = PROTOCOL("clock_explorer", SCENARIOS, NULL, make_model);
