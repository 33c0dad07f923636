/* closed_port_explorer.c: the model checker for a node that accepts no connections (links.md, N9).
 *
 * Nodes close their ports and lose connections in any order, until the faults stop changing. Two
 * nodes can connect again only if both ports are open. A node can lead if it is connected with a
 * majority. Giving up a peer must never cut off the last node that can lead. If the nodes with open
 * ports are a majority, each of them must end up connected with every node that can lead.
 */
#include "tests/model/explorer.h"

enum { NODES_MAX = 5 };

enum rule { GIVE_UP, ACCEPTING, ALIVE, RULES };
static const struct rule_words rules[RULES] = {
    {"give-up", "N9", "a node closes its connection to a peer that accepts no new one"},
    {"accepting", "N9", "the remaining majority must have accepted new connections"},
    {"alive", "N9", "the remaining majority must be answering heartbeats"},
};

enum violation { NONE, OUTAGE, STUCK };
static const char *const violations[] = {"none", "the last possible leader is cut off", "stuck"};

struct model {
    const bool *on;
    int nodes;
    bool is_concurrent; /* Other nodes can act between a node's decision and its effect. */
};

/* Each set of nodes has a bit for each node. */
struct state {
    uint8_t violation, is_settled;
    uint8_t closed;
    uint8_t lost[NODES_MAX];   /* For each node, the nodes that it is not connected with. */
    uint8_t doomed[NODES_MAX]; /* For each node, the peers that it has decided to give up. */
};

static bool has(unsigned nodes, int node)
{
    return nodes >> node & 1;
}

static bool is_majority(const struct model *m, unsigned nodes)
{
    return 2 * __builtin_popcount(nodes & ((1U << m->nodes) - 1)) > m->nodes;
}

/* The node may first have to connect again with the nodes whose ports are open. */
static bool has_possible_leader(const struct model *m, const struct state *s)
{
    for (int node = 0; node < m->nodes; node++)
        if (is_majority(m, ~s->lost[node] | (has(s->closed, node) ? 0 : ~s->closed)))
            return true;
    return false;
}

static struct state toggle(const struct state *s, int a, int b)
{
    struct state next = *s;
    next.lost[a] ^= 1 << b;
    next.lost[b] ^= 1 << a;
    return next;
}

/* Any node may have noticed that the peer's port is closed, so the model needs no trigger. */
static bool may_give_up(const struct model *m, const struct state *s, int node, int peer)
{
    unsigned rest = ~(1U << peer);
    rest &= m->on[ACCEPTING] ? ~s->closed : ~0U;
    rest &= m->on[ALIVE] ? ~s->lost[node] : ~0U;
    return m->on[GIVE_UP] && s->is_settled && has(s->closed, peer) &&
           is_majority(m, rest | 1U << node);
}

static void change_pair(const struct model *m, const struct state *s, int node, int peer,
                        struct taker *taker)
{
    struct state next = toggle(s, node, peer);
    if (has(s->lost[node], peer)) {
        if (!has(s->closed, node) && !has(s->closed, peer))
            taker_step(taker, &next, "nodes %d and %d connect", node, peer);
    } else if (!s->is_settled) {
        taker_step(taker, &next, "nodes %d and %d lose their connection", node, peer);
    } else if (m->is_concurrent ? has(s->doomed[node], peer) : may_give_up(m, s, node, peer)) {
        if (has_possible_leader(m, s) && !has_possible_leader(m, &next))
            next.violation = OUTAGE;
        taker_step(taker, &next, "node %d gives up node %d", node, peer);
    } else if (may_give_up(m, s, node, peer)) {
        next = *s;
        next.doomed[node] |= 1 << peer;
        taker_step(taker, &next, "node %d decides to give up node %d", node, peer);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    struct state next = *s;
    next.is_settled = true;
    taker_step(taker, &next, "the faults stop changing");
    for (int node = 0; node < m->nodes; node++) {
        next = *s;
        next.closed ^= 1 << node;
        if (!s->is_settled)
            taker_step(taker, &next, "the port of node %d changes", node);
        for (int peer = 0; peer < m->nodes; peer++)
            if (peer != node)
                change_pair(m, s, node, peer, taker);
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct model *m = model;
    const struct state *s = state;
    for (int node = 0; node < m->nodes && is_majority(m, ~s->closed); node++)
        if (is_majority(m, ~s->lost[node]) && (s->lost[node] & ~s->closed))
            return false;
    return s->is_settled;
}

static struct world world_at(int i)
{
    return i ? (struct world){"five-nodes", "the nodes decide one at a time", true, true, 65536}
             : (struct world){"three-nodes", "the nodes decide concurrently", true, true, 194};
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){.on = on, .nodes = i ? 5 : 3, .is_concurrent = !i};
    return &model;
}

static const struct planted planted[] = {{"five-nodes", {"give-up"}, STUCK},
                                         {"three-nodes", {"accepting"}, OUTAGE},
                                         {"three-nodes", {"alive"}, OUTAGE}};

const struct protocol protocol = PROTOCOL("closed_port_explorer", 2, NULL, make_model);
