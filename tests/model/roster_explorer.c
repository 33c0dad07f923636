/* roster_explorer.c: the model checker for catalog leases during membership changes (membership.md,
 * M1 to M6, and resharding.md, P3).
 *
 * The placement controller commits a scripted sequence of membership records. Each node may adopt
 * any of them at any later time, or never. The model observes every pair of nodes in which one
 * changes tables and the other runs statements. Other nodes give them lease support, which can
 * expire at any time. While both hold a lease, the first must know of the second and must not be
 * able to conclude that the second's lease has expired. The second must know every group in which
 * the first may place a tablet.
 */
#include <ctype.h>

#include "tests/model/explorer.h"

enum { NODES = 4, MEMBERSHIPS_MAX = 8, CHANGER = 0, SERVER = 1 };

enum rule {
    KNOWN_FIRST,
    ONE_AT_A_TIME,
    ASIDE_FIRST,
    NO_NEWER,
    SPREAD,
    RUN_OUT,
    STRICT,
    CLOSED,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"known-first", "M2", "a node is known in one roster, and serves from a later one on"},
    {"one-at-a-time", "M2", "who counts differs by one node from roster to roster"},
    {"aside-first", "M2", "a node serves no more in one roster, and is gone in a later one"},
    {"no-newer", "M3", "support from a node with a newer roster does not count"},
    {"spread", "M4", "a step waits until a majority has the roster before it"},
    {"run-out", "M4", "and until what these promised under older ones has run out"},
    {"strict", "M5", "a lease is over when more than half say so, not half"},
    {"closed-first", "P3", "a group is born in one roster, and takes tablets from a later one on"},
};

enum violation { NONE, UNKNOWN, TAKEN_FOR_OUT, UNSEEN, STUCK };
static const char *const violations[] = {
    "none", "a node serves that is not told of changes", "a node serves that is taken for cut off",
    "a node serves that does not know a group with tablets", "stuck"};

/* The membership changes of each scenario. A step is a letter and a node number. The node becomes
 * known (k), active without a vote (s), voting (c), inactive (a) or removed (g). "b0" creates a
 * group, and "o0" lets it accept tablets. A capital letter shares the record of the last step. */
static const struct script {
    struct world world;
    int founders;
    const char *steps;
} scripts[] = {
    {{"replace", "a fourth node takes the third one's place", false, true, 574113}, 3, "k4c4a3g3"},
    {{"grow", "one node becomes three", false, true, 617015}, 1, "k2k3c2c3"},
    {{"shrink", "four nodes become two", false, true, 259227}, 4, "a4a3g4"},
    {{"spare", "a spare takes over from a dead node, which returns", false, true, 530357},
     3,
     "k4s4s3c4"},
    {{"wiped", "a dead node counts no more before the new one does", false, true, 490621},
     3,
     "k4a3c4g3"},
    {{"group", "a fourth node gets a new group", false, true, 717903}, 3, "k4s4b0o0"},
    {{"spares", "two nodes without a vote change in the same records", false, true, 375809},
     2,
     "k3K4s3S4a3g3A4"},
};

struct membership {
    unsigned known, serving, counted;
    bool has_group, is_open;
    /* Whether this membership record is committed only after the previous one has reached a
     * majority of the nodes. */
    bool waits;
};

struct model {
    const bool *on;
    int n_memberships;
    struct membership memberships[MEMBERSHIPS_MAX];
};

enum support {
    NO_SUPPORT,
    SUPPORT,
    OLD_SUPPORT /* a lease granted under an earlier membership record */
};

struct state {
    /* The node that changes tables and the node that runs statements, whose leases the model
     * checks. They are equal until the pair has been chosen. */
    uint8_t watched[2];
    uint8_t committed, violation;
    uint8_t version[NODES];
    uint8_t support[2][NODES];
};

/* Returns true if the membership change `step` goes into the same record as the change `before` it,
 * because the protocol rule that separates them is disabled in `on`. */
static bool is_merged(const bool *on, char before, char step)
{
    if (step == 'o')
        return !on[CLOSED];
    if (before == 'k')
        return step != 'k' && !on[KNOWN_FIRST];
    return step == 'g' ? !on[ASIDE_FIRST] : !on[ONE_AT_A_TIME];
}

static void read_script(const struct script *script, struct model *m)
{
    struct membership r = {.known = (1u << script->founders) - 1};
    r.serving = r.counted = r.known;
    m->memberships[m->n_memberships++] = r;
    for (const char *at = script->steps; *at; at += 2) {
        unsigned node = 1u << (at[1] - '0') >> 1;
        char step = (char)tolower(*at);
        r.has_group |= step == 'b';
        r.is_open |= step == 'o';
        r.known = (r.known & ~node) | (step != 'g' ? node : 0);
        r.serving = (r.serving & ~node) | (step == 's' || step == 'c' ? node : 0);
        r.counted = (r.counted & ~node) | (step == 'c' ? node : 0);
        r.waits = step != 'k';
        m->n_memberships -=
            step != *at || (at != script->steps && is_merged(m->on, (char)tolower(at[-2]), step));
        m->memberships[m->n_memberships++] = r;
    }
}

static bool is_majority(unsigned some, unsigned all)
{
    return 2 * __builtin_popcount(some & all) > __builtin_popcount(all);
}

static unsigned supporters(const struct state *s, int who)
{
    unsigned set = 1u << s->watched[who];
    for (int i = 0; i < NODES; i++)
        set |= s->support[who][i] ? 1u << i : 0;
    return set;
}

static bool has_lease(const struct model *m, const struct state *s, int who)
{
    const struct membership *r = &m->memberships[s->version[s->watched[who]]];
    return r->serving >> s->watched[who] & 1 && is_majority(supporters(s, who), r->counted);
}

static enum violation judge(const struct model *m, const struct state *s)
{
    const struct membership *r = &m->memberships[s->version[s->watched[CHANGER]]];
    if (!has_lease(m, s, CHANGER) || !has_lease(m, s, SERVER))
        return NONE;
    if (!(r->known >> s->watched[SERVER] & 1))
        return UNKNOWN;
    if (r->is_open && !m->memberships[s->version[s->watched[SERVER]]].has_group)
        return UNSEEN;
    bool out = m->on[STRICT] ? is_majority(~supporters(s, SERVER), r->counted)
                             : !is_majority(supporters(s, SERVER), r->counted);
    return out ? TAKEN_FOR_OUT : NONE;
}

static void take(const struct model *m, struct taker *taker, struct state next, const char *words,
                 int first, int second)
{
    next.violation = (uint8_t)judge(m, &next);
    taker_step(taker, &next, "%d %s %d", first, words, second);
}

static bool has_propagated(const struct model *m, const struct state *s)
{
    unsigned have = 0;
    for (int i = 0; i < NODES; i++) {
        bool old = s->support[CHANGER][i] == OLD_SUPPORT || s->support[SERVER][i] == OLD_SUPPORT;
        if (s->version[i] == s->committed && !(old && m->on[RUN_OUT]))
            have |= 1u << i;
    }
    return !m->on[SPREAD] || is_majority(have, m->memberships[s->committed].counted);
}

static void move_node(const struct model *m, const struct state *s, int i, struct taker *taker)
{
    for (int version = s->version[i] + 1; version <= s->committed; version++) {
        struct state next = *s;
        next.version[i] = (uint8_t)version;
        for (int who = 0; who < 2; who++)
            next.support[who][i] = s->support[who][i] ? OLD_SUPPORT : NO_SUPPORT;
        take(m, taker, next, "takes roster", i + 1, version);
    }
    for (int who = 0; who < 2; who++) {
        struct state next = *s;
        int to = s->watched[who];
        next.support[who][i] = s->support[who][i] ? NO_SUPPORT : SUPPORT;
        if (s->support[who][i])
            take(m, taker, next, "no longer supports", i + 1, to + 1);
        else if (to != i && (s->version[i] <= s->version[to] || !m->on[NO_NEWER]))
            take(m, taker, next, "supports", i + 1, to + 1);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    struct state next = *s;
    if (s->watched[CHANGER] == s->watched[SERVER]) {
        for (int pair = 0; pair < NODES * NODES; pair++) {
            int changer = next.watched[CHANGER] = (uint8_t)(pair / NODES);
            int server = next.watched[SERVER] = (uint8_t)(pair % NODES);
            if (changer != server)
                take(m, taker, next, "changes tables that are used by", changer + 1, server + 1);
        }
        return;
    }
    if (++next.committed < m->n_memberships &&
        (!m->memberships[next.committed].waits || has_propagated(m, s)))
        take(m, taker, next, "is the roster after", next.committed, s->committed);
    for (int i = 0; i < NODES; i++)
        move_node(m, s, i, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->committed + 1 ==
           ((const struct model *)model)->n_memberships;
}

static struct world world_at(int i)
{
    return scripts[i].world;
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){.on = on};
    read_script(&scripts[i], &model);
    return &model;
}

static const struct planted planted[] = {
    {"replace", {"known-first"}, UNKNOWN},  {"replace", {"one-at-a-time"}, TAKEN_FOR_OUT},
    {"replace", {"aside-first"}, UNKNOWN},  {"replace", {"no-newer"}, UNKNOWN},
    {"replace", {"spread"}, TAKEN_FOR_OUT}, {"replace", {"run-out"}, UNKNOWN},
    {"shrink", {"strict"}, TAKEN_FOR_OUT},  {"group", {"closed-first"}, UNSEEN},
};

const struct protocol protocol = PROTOCOL("roster_explorer", COUNT(scripts), NULL, make_model);
