/* reuse_explorer.c: the model checker for the reuse of node numbers (membership.md, M9 to M13).
 *
 * Node 1 stays in the cluster but may miss any change. The first holders of the numbers 2 and 3 are
 * removed, and keep running with their old disks. New nodes with empty disks get these numbers.
 * The scenarios look at one consequence each:
 *
 *     votes   A Raft group moves away from the three. No replica that missed this may be elected.
 *     lease   Node 1 may not hold a lease that the new holder of number 2 has not promised.
 *     ids     The two holders of number 2 may not assign the same row ID or transaction ID.
 */
#include "tests/model/explorer.h"

enum rule { REPLICA_ID, INITIAL, FENCE, FORGET, EPOCH, CLOCK, LEASE_OVER, RULES };
static const struct rule_words rules[RULES] = {
    {"replica-id", "M10", "a replica ID contains the generation of its node"},
    {"initial", "M10", "an initial configuration does not name a later holder of a number"},
    {"fence", "M11", "messages from an older generation are refused, also on an open connection"},
    {"forget", "M11", "lease support from the former holder of a number stops counting"},
    {"epoch", "M12", "a new holder's boot epochs are higher than those of the former holder"},
    {"clock", "M13", "a new holder takes over the cluster's clock before it serves"},
    {"lease-over", "M9", "a number is free only after its holder's lease has expired"},
};

enum violation { NONE, STALE_LEADER, FALSE_LEASE, SAME_ROW_ID, SAME_TXN_ID, STUCK };
static const char *const violations[] = {"none",
                                         "a replica is elected that lacks a committed entry",
                                         "a node holds a lease that nobody has promised",
                                         "a row ID is assigned twice",
                                         "a transaction ID is assigned twice",
                                         "stuck"};

enum scenario { VOTES, LEASE, IDS };
static const struct world worlds[] = {
    [VOTES] = {"votes", "stale and empty replicas hold elections", false, true, 44},
    [LEASE] = {"lease", "a stale node hears from both holders of a number", false, true, 80},
    [IDS] = {"ids", "both holders of a number assign IDs, with any clocks", false, true, 1403},
};

/* The processes. NEW_2 and NEW_3 are the second holders of their numbers. */
enum process { NODE_1, OLD_2, OLD_3, NEW_2, NEW_3, PROCESSES };
enum { OLD, NEW, HOLDERS };
enum { TICKS = 4, BOOTS = 2 };

struct model {
    const bool *on;
    enum scenario scenario;
};

struct state {
    uint8_t violation;
    uint8_t reused; /* A bit for each process that has joined under a reused number. */
    /* The votes scenario. The entry is the one that moves the group to other nodes. */
    uint8_t has_entry, is_committed;
    uint8_t votes[PROCESSES]; /* For each candidate, a bit for each node number that has voted. */
    /* The lease scenario, as seen by node 1. */
    uint8_t knows_new, counts_support;
    uint8_t connected[HOLDERS], in_flight[HOLDERS], promised[HOLDERS];
    /* The ids scenario. The sets have a bit for each tick or boot epoch that was used. */
    uint8_t old_lease_over, new_serves, cluster_clock;
    uint8_t clock[HOLDERS], boots[HOLDERS], row_ids[HOLDERS], epochs[HOLDERS];
};

static void take(struct taker *taker, const struct state *next, const char *words, int number)
{
    taker_step(taker, next, "%s %d", words, number);
}

/* ---- votes ---- */

static int number_of(int process)
{
    return process >= NEW_2 ? process - NEW_2 + 2 : process + 1;
}

static bool is_running(const struct state *s, int process)
{
    return process < NEW_2 || s->reused >> process & 1;
}

/* Returns whether the initial configuration, as `owner` has it, makes `process` a voter. */
static bool names(const struct model *m, int owner, int process)
{
    if (!m->on[REPLICA_ID] || process == NODE_1)
        return true;
    return (owner >= NEW_2 && !m->on[INITIAL]) == (process >= NEW_2);
}

/* A replica without the entry still has the initial configuration, and may campaign with it. Terms
 * are left out, because a candidate can always choose a higher one. */
static void collect_votes(const struct model *m, const struct state *s, int candidate,
                          struct taker *taker)
{
    if (!is_running(s, candidate) || s->has_entry >> candidate & 1 ||
        !names(m, candidate, candidate))
        return;
    for (int voter = 0; voter < PROCESSES; voter++) {
        if (!is_running(s, voter) || s->has_entry >> voter & 1 || !names(m, candidate, voter))
            continue;
        struct state next = *s;
        next.votes[candidate] |= (uint8_t)(1 << number_of(voter));
        if (__builtin_popcount(next.votes[candidate]) >= 2)
            next.violation = STALE_LEADER;
        take(taker, &next, "a vote goes to process", candidate);
    }
}

static void move_votes(const struct model *m, const struct state *s, struct taker *taker)
{
    for (int process = 0; process < PROCESSES; process++) {
        struct state next = *s;
        if (process < NEW_2) {
            next.has_entry |= (uint8_t)(1 << process);
            next.is_committed = __builtin_popcount(next.has_entry) >= 2;
            take(taker, &next, "the entry reaches process", process);
        } else if (s->is_committed) {
            next.reused |= (uint8_t)(1 << process);
            take(taker, &next, "a new node gets number", number_of(process));
        }
        if (s->is_committed)
            collect_votes(m, s, process, taker);
    }
}

/* ---- lease ---- */

/* Under the new record, node 1 and number 2 are a majority. Others conclude that the lease of node
 * 1 has expired when the new holder has no promise outstanding (M5). */
static void take_lease_step(struct taker *taker, struct state next, const char *words, int holder)
{
    if (next.knows_new && next.counts_support && !next.promised[NEW])
        next.violation = FALSE_LEASE;
    take(taker, &next, words, holder);
}

static void move_holder(const struct model *m, const struct state *s, int holder,
                        struct taker *taker)
{
    bool is_outdated = holder == OLD && s->knows_new;
    struct state next = *s;
    next.connected[holder] = !s->connected[holder];
    next.in_flight[holder] = false;
    take_lease_step(taker, next, "a connection opens or closes with generation", holder);
    if (s->connected[holder]) {
        next = *s;
        next.promised[holder] = next.in_flight[holder] = true;
        take_lease_step(taker, next, "a heartbeat is answered by generation", holder);
    }
    if (s->in_flight[holder]) {
        next = *s;
        next.in_flight[holder] = false;
        /* M3 keeps the new holder's answer from counting under the old record. */
        next.counts_support |= holder == NEW ? s->knows_new : !is_outdated || !m->on[FENCE];
        take_lease_step(taker, next, "an answer arrives from generation", holder);
    }
}

static void move_lease(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.knows_new = true;
    next.counts_support &= s->knows_new || !m->on[FORGET];
    take_lease_step(taker, next, "the new record reaches node", 1);
    /* Support ends at its receiver no later than the promise ends at its sender. */
    next = *s;
    next.counts_support = next.promised[OLD] = next.promised[NEW] = false;
    next.in_flight[OLD] = next.in_flight[NEW] = false;
    take_lease_step(taker, next, "all support expires for node", 1);
    for (int holder = OLD; holder < HOLDERS; holder++)
        move_holder(m, s, holder, taker);
}

/* ---- ids ---- */

static void assign_ids(const struct model *m, const struct state *s, int holder,
                       struct taker *taker)
{
    struct state next = *s;
    if (++next.clock[holder] < TICKS)
        take(taker, &next, "the clock advances on generation", holder);
    next = *s;
    if (++next.boots[holder] < BOOTS)
        take(taker, &next, "a restart of generation", holder);
    if (s->clock[holder] + 1 == TICKS || (holder == OLD ? s->old_lease_over : !s->new_serves))
        return;
    next = *s;
    next.row_ids[holder] |= (uint8_t)(1 << ++next.clock[holder]);
    next.epochs[holder] |= (uint8_t)(1 << (s->boots[holder] + (m->on[EPOCH] ? holder * BOOTS : 0)));
    if (next.cluster_clock < next.clock[holder])
        next.cluster_clock = next.clock[holder];
    if (next.row_ids[OLD] & next.row_ids[NEW])
        next.violation = SAME_ROW_ID;
    else if (next.epochs[OLD] & next.epochs[NEW])
        next.violation = SAME_TXN_ID;
    take(taker, &next, "a row is committed by generation", holder);
}

static void move_ids(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.old_lease_over = true;
    take(taker, &next, "the lease expires for generation", OLD);
    if (!s->new_serves && (s->old_lease_over || !m->on[LEASE_OVER])) {
        next = *s;
        next.new_serves = true;
        if (m->on[CLOCK] && next.clock[NEW] < s->cluster_clock)
            next.clock[NEW] = s->cluster_clock;
        take(taker, &next, "statements start on generation", NEW);
    }
    for (int holder = OLD; holder < HOLDERS; holder++)
        assign_ids(m, s, holder, taker);
}

/* ---- the protocol ---- */

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    (m->scenario == VOTES   ? move_votes
     : m->scenario == LEASE ? move_lease
                            : move_ids)(m, from, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    return true;
}

static struct world world_at(int i)
{
    return worlds[i];
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, (enum scenario)i};
    return &model;
}

static const struct planted planted[] = {
    {"votes", {"replica-id"}, STALE_LEADER}, {"votes", {"initial"}, STALE_LEADER},
    {"lease", {"fence"}, FALSE_LEASE},       {"lease", {"forget"}, FALSE_LEASE},
    {"ids", {"epoch"}, SAME_TXN_ID},         {"ids", {"clock"}, SAME_ROW_ID},
    {"ids", {"lease-over"}, SAME_ROW_ID},
};

const struct protocol protocol = PROTOCOL("reuse_explorer", COUNT(worlds), NULL, make_model);
