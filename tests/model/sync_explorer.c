/* sync_explorer.c: the model checker for shared syncs (transactions.md, C10, and wal.h).
 *
 * Node 0 leads up to two groups on three nodes, and node 2 starts as the spare follower. Each node
 * syncs the pending writes of all groups together, while further writes arrive. Depending on the
 * scenario, a node restarts, a follower fails for good, or a follower wins an election that the old
 * leader need not notice. In every state, the acknowledged entries must survive a power failure of
 * all nodes and an election by any majority. From every state, the leader's log can still commit.
 *
 * A log is a bit set of entries. The new leader's entry has the highest bit, so the larger of two
 * logs is the more recent. An election is one step. Heartbeats are omitted, so that progress
 * depends on the follower's timer alone.
 */
#include "tests/model/explorer.h"

enum { NODES = 3, GROUPS_MAX = 2, TERMS = 2, NEW_ENTRY = 4 };

enum rule {
    HELD_SILENT,
    SYNC_FIRST,
    OWN_BATCH,
    OWN_SYNC,
    RECOVERY,
    TERM,
    ORDER,
    TIMER,
    RESEND,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"held-silent", "C10", "a follower does not acknowledge the appends that it holds"},
    {"sync-first", "C10", "a follower acknowledges only what it has synced"},
    {"own-batch", "wal.h", "a sync completes only the writes that were pending when it began"},
    {"own-sync", "C10", "the leader counts itself only after its own sync"},
    {"recovery-syncs", "wal.h", "recovery syncs the end of the log before it reports it"},
    {"term-at-delivery", "C10", "the term of a held append is checked when it is delivered"},
    {"held-first", "C10", "held appends are delivered before the sender's next ordinary one"},
    {"timer", "C10", "a timer delivers the held appends"},
    {"resend", "C10", "the leader sends again what a restarted follower has lost"},
};

enum violation { NONE, LOST, OVERTAKEN, STUCK };
static const char *const violations[] = {"none", "an acknowledged entry can be lost",
                                         "an append overtakes a held one", "stuck"};

struct scenario {
    struct world world;
    int group_count;
    uint8_t entries; /* The entries that node 0 proposes in each group. */
    bool has_restart, has_failure, has_election;
};

static const struct scenario scenarios[] = {
    {{"failure", "two entries, a restart, and either follower fails", true, true, 23550},
     1,
     3,
     .has_restart = true,
     .has_failure = true},
    {{"election", "one entry, a restart and a new leader", true, true, 19643},
     1,
     1,
     .has_restart = true,
     .has_election = true},
    {{"groups", "two groups share the syncs, and a follower restarts", true, true, 43826},
     2,
     1,
     .has_restart = true},
};

struct model {
    const bool *on;
    const struct scenario *scenario;
};

/* The traffic between the leader of one term and a follower. Each member is a log. */
struct link {
    uint8_t arrived, answered, matched;
};

struct replica {
    uint8_t term;
    uint8_t held, log, syncing, disk; /* An entry passes through these logs in order. */
    uint8_t durable;                  /* The log that Raft believes to be on disk. */
    uint8_t is_spare, may_hold; /* `may_hold` has the entries in flight that are in spare frames. */
    struct link links[TERMS];
};

struct group {
    struct replica replicas[NODES];
    uint8_t proposed[TERMS], leader[TERMS];
    uint8_t is_deposed, acknowledged; /* `is_deposed` is set when node 0 stops acting as leader. */
};

struct state {
    struct group groups[GROUPS_MAX];
    uint8_t has_restarted, failed_nodes;
    uint8_t violation;
};

static uint8_t larger(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    for (int i = 0; i < GROUPS_MAX; i++)
        s->groups[i].replicas[2].is_spare = true;
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct scenario *scenario = ((const struct model *)model)->scenario;
    const struct state *s = state;
    for (int i = 0; i < scenario->group_count; i++)
        if (s->groups[i].acknowledged != larger(s->groups[i].proposed[1], scenario->entries))
            return false;
    return true;
}

/* The leader answers its clients for the entries that it and one follower have synced. */
static void commit(const bool *on, struct group *g, int term)
{
    const struct replica *leader = &g->replicas[g->leader[term]];
    uint8_t own = on[OWN_SYNC] ? leader->durable : leader->log;
    for (int node = 0; node < NODES; node++) {
        uint8_t common = own & g->replicas[node].links[term].matched;
        if (term ? common >= NEW_ENTRY : !g->is_deposed)
            g->acknowledged |= common;
    }
}

/* Commits what has become possible, checks durability, and emits the state. */
static void emit(const struct model *m, struct state next, struct taker *taker, int node,
                 const char *what)
{
    for (int i = 0; i < m->scenario->group_count; i++) {
        struct group *g = &next.groups[i];
        for (int term = 0; term < TERMS; term++)
            commit(m->on, g, term);
        for (int a = 0; a < NODES; a++)
            if (g->acknowledged & ~larger(g->replicas[a].disk, g->replicas[(a + 1) % NODES].disk))
                next.violation = LOST;
        /* Clearing what has no further effect keeps the search small. */
        for (int a = 0; a < NODES && (g->is_deposed || g->proposed[0] == m->scenario->entries); a++)
            g->replicas[a].is_spare = false;
        for (int a = 0; a < NODES && g->is_deposed; a++)
            g->replicas[a].links[0].answered = g->replicas[a].links[0].matched = 0;
    }
    taker_step(taker, &next, "node %d %s", node, what);
}

static void answer(const bool *on, struct group *g, int node)
{
    struct replica *r = &g->replicas[node];
    uint8_t log = on[SYNC_FIRST] ? r->durable : r->log;
    if (node != g->leader[r->term] && (!r->term || log >= NEW_ENTRY))
        r->links[r->term].answered = log;
}

static void append(const bool *on, struct group *g, int node, uint8_t log)
{
    struct replica *r = &g->replicas[node];
    uint8_t term = log >= NEW_ENTRY;
    if (term < r->term)
        return;
    g->is_deposed |= node == 0;
    r->term = term;
    r->log = larger(r->log, log);
    answer(on, g, node);
}

/* Returns whether the node held anything. */
static bool deliver_held(const bool *on, struct state *s, int node)
{
    bool has_held = false;
    for (int i = 0; i < GROUPS_MAX; i++) {
        struct replica *r = &s->groups[i].replicas[node];
        if (!r->held)
            continue;
        if (!on[TERM] && r->log < NEW_ENTRY)
            r->term = 0;
        append(on, &s->groups[i], node, r->held);
        r->held = 0;
        has_held = true;
    }
    return has_held;
}

static void propose(const struct model *m, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct group *g = &next.groups[i];
    if (g->is_deposed || g->proposed[0] == m->scenario->entries)
        return;
    uint8_t entry = g->proposed[0] + 1;
    g->proposed[0] |= entry;
    g->replicas[0].log = g->proposed[0];
    for (int node = 1; node < NODES; node++)
        g->replicas[node].may_hold |= g->replicas[node].is_spare ? entry : 0;
    emit(m, next, taker, 0, "proposes an entry");
}

/* An append for a spare follower is not always held, as when all followers compete. */
static void receive_append(const struct model *m, const struct state *s, int i, int node, int term,
                           struct taker *taker)
{
    struct state next = *s;
    struct group *g = &next.groups[i];
    struct replica *r = &g->replicas[node];
    struct link *link = &r->links[term];
    if (link->arrived >= g->proposed[term])
        return;
    link->arrived = term ? g->proposed[term] : link->arrived * 2 + 1;
    if (!term && r->may_hold & link->arrived) {
        r->may_hold &= ~link->arrived;
        struct replica before = *r;
        r->held = link->arrived;
        if (!m->on[HELD_SILENT])
            link->answered = r->held;
        emit(m, next, taker, node, "holds an append");
        *r = before;
    }
    if (!term && m->on[ORDER])
        deliver_held(m->on, &next, node);
    if (!term && r->held)
        next.violation = OVERTAKEN;
    append(m->on, g, node, link->arrived);
    emit(m, next, taker, node, term ? "gets the new leader's append" : "gets an append");
}

static void receive_answer(const struct model *m, const struct state *s, int i, int node, int term,
                           struct taker *taker)
{
    struct state next = *s;
    struct replica *replicas = next.groups[i].replicas;
    struct link *link = &replicas[node].links[term];
    if (link->answered <= link->matched)
        return;
    link->matched = link->answered;
    if (!term)
        replicas[node].is_spare = replicas[NODES - node].links[0].matched >= link->matched;
    emit(m, next, taker, node, "has its acknowledgment counted");
}

static void move_wal(const struct model *m, const struct state *s, int node, struct taker *taker)
{
    struct state next = *s;
    bool is_syncing = false, has_pending = false;
    for (int i = 0; i < GROUPS_MAX; i++)
        is_syncing |= s->groups[i].replicas[node].syncing != 0;
    for (int i = 0; i < GROUPS_MAX; i++) {
        struct replica *r = &next.groups[i].replicas[node];
        if (is_syncing) {
            r->disk = larger(r->disk, r->syncing);
            r->durable = m->on[OWN_BATCH] ? r->disk : r->log;
            r->syncing = 0;
            answer(m->on, &next.groups[i], node);
        } else if (r->log != r->durable) {
            r->syncing = r->log;
            has_pending = true;
        }
    }
    if (is_syncing || has_pending)
        emit(m, next, taker, node, is_syncing ? "completes its sync" : "begins a sync");
}

/* Recovery finds the unsynced writes of the groups in the bit set `found`. A leader restarts only
 * if the scenario has an election left to replace it. */
static void restart(const struct model *m, const struct state *s, int node, int found,
                    struct taker *taker)
{
    struct state next = *s;
    for (int i = 0; i < m->scenario->group_count; i++) {
        struct group *g = &next.groups[i];
        struct replica *r = &g->replicas[node];
        bool is_found = found >> i & 1;
        if ((node ? node == g->leader[1] : !m->scenario->has_election) || (is_found && !r->syncing))
            return;
        g->is_deposed |= node == 0;
        r->log = r->durable = is_found ? r->syncing : r->disk;
        if (m->on[RECOVERY])
            r->disk = r->log;
        r->held = r->syncing = 0;
        for (int term = g->is_deposed; term < TERMS && m->on[RESEND]; term++)
            r->links[term].arrived = r->links[term].matched;
    }
    next.has_restarted = true;
    emit(m, next, taker, node, found ? "restarts, and finds unsynced writes" : "restarts");
}

/* A vote is synced after the node's earlier writes. Held appends stay held. */
static void elect(const struct model *m, const struct state *s, int i, int node,
                  struct taker *taker)
{
    for (int other = 0; other < NODES; other++) {
        struct state next = *s;
        struct group *g = &next.groups[i];
        struct replica *r = &g->replicas[node], *voter = &g->replicas[other];
        if (other == node || r->log != r->disk || voter->log != voter->disk || voter->log > r->log)
            continue;
        r->term = voter->term = 1;
        r->log |= NEW_ENTRY;
        g->proposed[1] = r->log;
        g->leader[1] = node;
        g->is_deposed |= other == 0;
        emit(m, next, taker, node, other ? "is elected without node 0" : "is elected by node 0");
    }
}

static void move_node(const struct model *m, const struct state *s, int node, struct taker *taker)
{
    const struct scenario *scenario = m->scenario;
    for (int i = 0; i < scenario->group_count; i++) {
        for (int term = 0; term < TERMS; term++) {
            if (node == s->groups[i].leader[term])
                continue;
            receive_append(m, s, i, node, term, taker);
            receive_answer(m, s, i, node, term, taker);
        }
        if (node == 0)
            propose(m, s, i, taker);
        else if (scenario->has_election && !s->groups[i].proposed[1])
            elect(m, s, i, node, taker);
    }
    move_wal(m, s, node, taker);
    struct state next = *s;
    if (m->on[TIMER] && deliver_held(m->on, &next, node))
        emit(m, next, taker, node, "delivers what it holds");
    if (scenario->has_restart && !s->has_restarted)
        for (int found = 0; found < 1 << scenario->group_count; found++)
            restart(m, s, node, found, taker);
    if (scenario->has_failure && node && !s->failed_nodes) {
        next = *s;
        next.failed_nodes = 1 << node;
        emit(m, next, taker, node, "fails for good");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int node = 0; node < NODES; node++)
        if (!(s->failed_nodes >> node & 1))
            move_node(model, s, node, taker);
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
    {"election", {"held-silent"}, LOST},    {"election", {"sync-first"}, LOST},
    {"groups", {"own-batch"}, LOST},        {"election", {"own-sync"}, LOST},
    {"groups", {"recovery-syncs"}, LOST},   {"election", {"term-at-delivery"}, LOST},
    {"failure", {"held-first"}, OVERTAKEN}, {"failure", {"timer"}, STUCK},
    {"failure", {"resend"}, STUCK},
};

const struct protocol protocol = PROTOCOL("sync_explorer", COUNT(scenarios), start, make_model);
