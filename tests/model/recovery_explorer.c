/* recovery_explorer.c: the model checker for the recovery of a Raft group that has lost its
 * majority (membership.md, M14 to M18).
 *
 * Nodes 1 to 3 hold the group, and node 1 is chosen as its survivor. The operator may be wrong
 * about the others: they can return at any time, elect a leader among themselves, and learn of the
 * recovery late or never. Every node can send a request to any node, as if it had a stale leader
 * hint. Raft is reduced to the epochs of each replica's term and log, and a replica may lead
 * for as long as it has seen no higher term. Catalog leases are reduced to their result (M4): once
 * a record has propagated, no node with an older record serves statements.
 */
#include "tests/model/explorer.h"

enum { NODES = 4, OLD_VOTERS = 7, RECORDS_MAX = 6 };

enum rule { RAISE_TERM, OWN_LOG, PROPAGATE, NO_HINTS, AWARE_HOLDERS, ONE_SURVIVOR, RULES };
static const struct rule_words rules[RULES] = {
    {"raise-term", "M14", "a node that learns of an epoch raises its replica's term to it"},
    {"own-log", "M15", "a replica campaigns only if its log has the epoch of its term"},
    {"propagate", "M16", "the survivor starts only after the new epoch has propagated"},
    {"no-hints", "M17", "a leader hint to a node that may not know the epoch is ignored"},
    {"aware-holders", "M17", "such a node is assigned no replica"},
    {"one-survivor", "M18", "the group stays assigned to the survivor until it has started"},
};

enum violation { NONE, OLD_SERVES, OLD_OVERWRITES, TWO_SURVIVORS, STUCK };
static const char *const violations[] = {
    "none", "an old replica serves a request after the new epoch has started",
    "an old replica leads in a term of the new epoch", "two replicas start the same epoch",
    "stuck"};

enum phase { LOST, FENCING, STARTING, RECOVERED };

struct record {
    uint8_t phase, holders, unaware;
};

struct state {
    struct record records[RECORDS_MAX];
    uint8_t committed;
    uint8_t version[NODES];
    uint8_t leased_from; /* No node with an older record serves statements. */
    /* These are sets of nodes. */
    uint8_t new_term, new_log, leading;
    uint8_t violation;
};

static bool has(unsigned set, int node)
{
    return set >> node & 1;
}

static void take(struct taker *taker, const struct state *next, int node, const char *words)
{
    if (node < 0)
        taker_step(taker, next, "the controller %s", words);
    else
        taker_step(taker, next, "node %d %s", node + 1, words);
}

static void commit(const struct state *s, struct record record, struct taker *taker,
                   const char *words)
{
    struct state next = *s;
    /* The last records are reserved for the phases that are still to come. */
    if (s->committed + 1 + RECOVERED - record.phase >= RECORDS_MAX)
        return;
    next.records[++next.committed] = record;
    if (record.phase == STARTING && s->records[s->committed].phase == FENCING)
        next.leased_from = s->committed;
    take(taker, &next, -1, words);
}

static void move_controller(const bool *on, const struct state *s, struct taker *taker)
{
    struct record now = s->records[s->committed];
    struct record next = now;
    if (now.phase == LOST) {
        commit(s, (struct record){FENCING, 1, (1U << NODES) - 1}, taker, "raises the epoch");
        return;
    }
    for (int i = 0; i < NODES; i++)
        if (s->version[i] == s->committed)
            next.unaware &= (uint8_t)~(1U << i);
    if (next.unaware != now.unaware)
        commit(s, next, taker, "notes which nodes know the epoch");
    next = now;
    next.phase++;
    if (now.phase == FENCING)
        commit(s, next, taker, "lets the survivor start");
    if (now.phase == STARTING && (s->new_log & now.holders))
        commit(s, next, taker, "ends the recovery");
    for (int i = 0; i < NODES; i++) {
        if (has(now.holders, i) || (has(now.unaware, i) && on[AWARE_HOLDERS]))
            continue;
        next = now;
        next.holders = (uint8_t)(1U << i | (now.phase == RECOVERED ? now.holders : 0));
        if (now.phase == RECOVERED || !on[ONE_SURVIVOR])
            commit(s, next, taker, "assigns the group to another node");
    }
}

static void raise_term(struct state *s, int i)
{
    if (!has(s->new_term, i))
        s->leading &= (uint8_t)~(1U << i);
    s->new_term |= (uint8_t)(1U << i);
}

/* Lets an old replica win an election with the vote of another old replica. */
static void move_old_voter(const bool *on, const struct state *s, int i, struct taker *taker)
{
    bool has_new_term = has(s->new_term, i);
    if (!has(OLD_VOTERS & ~s->new_log & ~s->leading, i) || (has_new_term && on[OWN_LOG]))
        return;
    for (int voter = 0; voter < NODES; voter++) {
        struct state next = *s;
        if (voter == i || !has(OLD_VOTERS & ~s->new_log, voter) ||
            (has(s->new_term, voter) && !has_new_term))
            continue;
        next.leading |= (uint8_t)(1U << i);
        next.violation = has_new_term ? OLD_OVERWRITES : NONE;
        take(taker, &next, i, "is elected by the old replicas");
    }
}

static void move_replica(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct record own = s->records[s->version[i]];
    struct state next;
    for (int version = s->version[i] + 1; version <= s->committed; version++) {
        next = *s;
        next.version[i] = (uint8_t)version;
        if (on[RAISE_TERM])
            raise_term(&next, i);
        take(taker, &next, i, "stores a newer record");
    }
    next = *s;
    raise_term(&next, i);
    if (s->new_term && !has(s->new_term, i))
        take(taker, &next, i, "receives a message of the new epoch");
    if (has(s->new_log, i))
        return;
    move_old_voter(on, s, i, taker);
    next.new_log |= (uint8_t)(1U << i);
    if (s->new_log && s->records[s->committed].phase == RECOVERED &&
        has(s->records[s->committed].holders, i))
        take(taker, &next, i, "installs a snapshot");
    bool may_start = own.phase == STARTING || (own.phase == FENCING && !on[PROPAGATE]);
    next.violation = s->new_log ? TWO_SURVIVORS : NONE;
    if (may_start && own.holders == 1U << i)
        take(taker, &next, i, "starts the new epoch");
}

static void move_gateway(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct record own = s->records[s->version[i]];
    struct state next = *s;
    unsigned targets = own.holders | (on[NO_HINTS] ? ~own.unaware : ~0U);
    next.violation = OLD_SERVES;
    if (s->version[i] >= s->leased_from && s->new_log && (targets & s->leading & ~s->new_log))
        take(taker, &next, i, "sends a request to an old leader");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    move_controller(model, from, taker);
    for (int i = 0; i < NODES; i++) {
        move_replica(model, from, i, taker);
        move_gateway(model, from, i, taker);
    }
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    s->records[0].holders = OLD_VOTERS;
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->records[s->committed].phase == RECOVERED;
}

static struct world world_at(int i)
{
    return (struct world){"return", "the lost replicas return at any time", true, true, 213934};
}

static const struct planted planted[] = {
    {"return", {"raise-term"}, OLD_SERVES},    {"return", {"own-log"}, OLD_OVERWRITES},
    {"return", {"propagate"}, OLD_SERVES},     {"return", {"no-hints"}, OLD_SERVES},
    {"return", {"aware-holders"}, OLD_SERVES}, {"return", {"one-survivor"}, TWO_SURVIVORS},
};

const struct protocol protocol = PROTOCOL("recovery_explorer", 1, start, NULL);
