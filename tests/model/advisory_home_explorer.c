/* advisory_home_explorer.c: the model checker for moving advisory locks (transactions.md, L11).
 *
 * Two sessions on two nodes compete for one key while their database moves from group A to group B.
 * Each node learns of a step at any later time, which covers a mover that dies after its commit. A
 * node that was skipped has no catalog lease, and reloads the catalog before it has one again.
 */
#include "tests/model/explorer.h"

enum { NODES = 2, IN_A = 1, IN_B = 2 };

enum rule { BOTH, READ_AGAIN, LEASE, PUBLISH, AWAIT, RULES };
static const struct rule_words rules[RULES] = {
    {"both", "L11", "in the middle state, a key is locked in both groups"},
    {"read-again", "L11", "a session reads the homes again after it has locked the key"},
    {"lease", "L11", "it does so under the catalog lease"},
    {"publish", "L11", "the holders are listed after every node knows the middle state"},
    {"await", "L11", "the last step waits for the holders in the old group"},
};

enum violation { NONE, TWO_HOLDERS, STUCK };
static const char *const violations[] = {"none", "two sessions hold the lock", "stuck"};

enum step { OLD, MIDDLE, NEW };
enum phase { IDLE, LOCKING, HOLDING };

struct node {
    uint8_t known, is_skipped;
    uint8_t phase, wanted, locked; /* Those of its session. The last two are sets of groups. */
    uint8_t is_listed;             /* The mover waits for the session. */
};

struct state {
    uint8_t violation;
    uint8_t committed, has_listed;
    struct node nodes[NODES];
};

static uint8_t find_homes(const bool *on, uint8_t step)
{
    if (step == MIDDLE && on[BOTH])
        return IN_A | IN_B;
    return step == OLD ? IN_A : IN_B;
}

static void move_session(const bool *on, struct state next, int index, struct taker *taker)
{
    struct node *n = &next.nodes[index];
    const struct node *other = &next.nodes[1 - index];
    uint8_t missing = n->wanted & (uint8_t)~n->locked;
    if (n->phase == IDLE) {
        n->phase = LOCKING;
        n->wanted = find_homes(on, n->known);
        taker_step(taker, &next, "a session reads the homes");
        return;
    }
    struct state ended = next;
    ended.nodes[index] = (struct node){n->known, n->is_skipped};
    taker_step(taker, &ended, "a session unlocks or gives up");
    uint8_t group = missing & IN_A ? IN_A : missing;
    if (n->phase == HOLDING || other->locked & group || (!group && n->is_skipped && on[LEASE]))
        return;
    n->locked |= group;
    if (!group && on[READ_AGAIN])
        n->wanted = find_homes(on, n->known);
    if (!group && !(n->wanted & ~n->locked))
        n->phase = HOLDING;
    if (n->phase == HOLDING && other->phase == HOLDING)
        next.violation = TWO_HOLDERS;
    taker_step(taker, &next, group ? "a session locks the key" : "a session checks the homes");
}

static void move_mover(const bool *on, struct state next, struct taker *taker)
{
    bool is_published = true, is_awaited = false;
    for (const struct node *n = next.nodes; n < next.nodes + NODES; n++) {
        is_published &= n->known != OLD || n->is_skipped;
        is_awaited |= n->is_listed && !(n->phase == HOLDING && n->locked & IN_B);
    }
    if (next.committed == OLD) {
        next.committed = MIDDLE;
        taker_step(taker, &next, "the mover commits the middle state");
    } else if (!next.has_listed && (is_published || !on[PUBLISH])) {
        next.has_listed = true;
        for (struct node *n = next.nodes; n < next.nodes + NODES; n++)
            n->is_listed = n->locked & IN_A;
        taker_step(taker, &next, "the mover lists the holders");
    } else if (next.has_listed && (!is_awaited || !on[AWAIT])) {
        next.committed = NEW;
        taker_step(taker, &next, "the mover commits the last step");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    move_mover(model, *s, taker);
    for (int i = 0; i < NODES; i++) {
        struct state next = *s;
        move_session(model, *s, i, taker);
        next.nodes[i].is_skipped = true;
        taker_step(taker, &next, "a node loses its lease");
        next.nodes[i].is_skipped = false;
        next.nodes[i].known = s->committed;
        taker_step(taker, &next, "a node learns the newest state");
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->committed == NEW;
}

static struct world world_at(int i)
{
    return (struct world){"move", "two sessions compete while the database moves", true, true,
                          2164};
}

static const struct planted planted[] = {{"move", {"both"}, TWO_HOLDERS},
                                         {"move", {"read-again"}, TWO_HOLDERS},
                                         {"move", {"lease"}, TWO_HOLDERS},
                                         {"move", {"publish"}, TWO_HOLDERS},
                                         {"move", {"await"}, TWO_HOLDERS}};

const struct protocol protocol = PROTOCOL("advisory_home_explorer", 1, NULL, NULL);
