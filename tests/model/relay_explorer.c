/* relay_explorer.c: the model checker for the search for relays (links.md, N3 to N5).
 *
 * Three nodes look for a path to a fourth, while links break and heal in any order. A node may
 * offer a path that has already failed. Once the links stop changing, every node that is connected
 * to the target must be able to find a path, and the direct one if that works.
 */
#include "base/rpc/rpc_path.h"
#include "tests/model/explorer.h"

enum { TARGET = 4 };

enum rule { VERIFY, CHAIN, NO_LOOP, RETURN, RULES };
static const struct rule_words rules[RULES] = {
    {"verify", "N3", "a path is adopted only after a handshake through it"},
    {"chain", "N4", "a node also offers a path that has relays"},
    {"no-loop", "N4", "an offer that leads through the asking node is cut there"},
    {"return", "N5", "a node that uses relays keeps trying the direct path"},
};

enum violation { NONE, DEAD_PATH, LOOP, STUCK };
static const char *const violations[] = {"none", "a node adopts a dead path",
                                         "a path visits a node twice", "stuck"};

struct state {
    uint8_t violation, is_settled;
    uint8_t cuts[TARGET + 2]; /* For each node, a bit for each node that it cannot reach. */
    struct rpc_path paths[TARGET];
};

static bool is_linked(const struct state *s, int a, int b)
{
    return a != b && !(s->cuts[a] >> b & 1);
}

static bool works(const struct state *s, int node, const struct rpc_path *path)
{
    for (int i = 0; i < path->count; node = path->nodes[i++])
        if (!is_linked(s, node, path->nodes[i]))
            return false;
    return is_linked(s, node, TARGET);
}

static void try_path(const bool *on, const struct state *s, int node, struct rpc_path path,
                     struct taker *taker)
{
    if (on[VERIFY] && !works(s, node, &path))
        return;
    struct state next = *s;
    next.paths[node] = path;
    next.violation = works(s, node, &path) ? NONE : DEAD_PATH;
    for (int i = 0, seen = 1 << node; i < path.count; seen |= 1 << path.nodes[i++])
        if (seen >> path.nodes[i] & 1)
            next.violation = LOOP;
    taker_step(taker, &next, "node %d adopts a path of %d relays", node, path.count);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    struct state next = *s;
    next.is_settled = true;
    taker_step(taker, &next, "the links stop changing");
    for (int node = 1; node < TARGET; node++) {
        for (int other = node + 1; other <= TARGET && !s->is_settled; other++) {
            next = *s;
            next.cuts[node] ^= 1 << other;
            next.cuts[other] ^= 1 << node;
            taker_step(taker, &next, "the link of nodes %d and %d changes", node, other);
        }
        bool is_failing = !works(s, node, &s->paths[node]);
        struct rpc_path path = {0};
        if (is_failing || on[RETURN])
            try_path(on, s, node, path, taker);
        for (int other = 1; other < TARGET && is_failing; other++)
            if (is_linked(s, node, other) && (on[CHAIN] || !s->paths[other].count) &&
                rpc_path_derive(on[NO_LOOP] ? node : 0, other, &s->paths[other], &path))
                try_path(on, s, node, path, taker);
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    for (int node = 1; node < TARGET; node++) {
        if (is_linked(s, node, TARGET) && s->paths[node].count)
            return false;
        for (int other = 1; other < TARGET; other++)
            if (is_linked(s, node, other) && works(s, other, &s->paths[other]) &&
                !works(s, node, &s->paths[node]))
                return false;
    }
    return s->is_settled;
}

static struct world world_at(int i)
{
    return (struct world){"four-nodes", "three nodes search for a fourth", true, true, 8576};
}

static const struct planted planted[] = {{"four-nodes", {"verify"}, DEAD_PATH},
                                         {"four-nodes", {"chain"}, STUCK},
                                         {"four-nodes", {"no-loop"}, LOOP},
                                         {"four-nodes", {"return"}, STUCK}};

const struct protocol protocol = PROTOCOL("relay_explorer", 1, NULL, NULL);
