/* notify_explorer.c: the model checker for the order of notifications (server/notify/pending.h).
 *
 * Two transactions notify two nodes. The second may depend on the first, and then starts with a
 * clock above that commit. Each sender's clock is arbitrary. The listener of the last node can
 * leave, and that node's positions can be far ahead.
 */
#include "tests/model/explorer.h"

enum { NODES = 2, TXNS = 2, AHEAD = 8 };

enum rule { LEARN, CLOCK, HIGHEST, MERGE, HEAD, RULES };
static const struct rule_words rules[RULES] = {
    {"learn", "N1", "a proposal is above the final positions that the node has learned"},
    {"clock", "N1", "a proposal is above the sender's clock"},
    {"highest", "N2", "the final position is the highest proposal"},
    {"merge", "N2", "the sender's clock reaches the final position before the commit"},
    {"head", "N3", "a transaction waits for all that are ahead of it"},
};

enum violation { NONE, DISAGREED, OVERTAKEN, STUCK };
static const char *const violations[] = {"none", "two nodes deliver in different orders",
                                         "a transaction overtakes one that it depends on", "stuck"};

enum stage : uint8_t { UNSENT, QUEUED, ENDED, DELIVERED, SKIPPED };

struct state {
    uint8_t violation;
    uint8_t depends, has_left;
    uint8_t first; /* 1 + the transaction that a node has delivered before the other, or 0. */
    uint8_t last_position[NODES];
    struct txn {
        uint8_t clock, final, is_committed;
        uint8_t stage[NODES], position[NODES];
    } txns[TXNS];
};

static uint8_t higher(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static void start_txn(const struct state *s, int t, struct taker *taker)
{
    for (int clock = 1; clock <= 1 + AHEAD; clock += AHEAD) {
        struct state next = *s;
        next.txns[t].clock = clock;
        taker_step(taker, &next, "transaction %d starts at %d", t, clock);
    }

    struct state next = *s;
    next.depends = true;
    next.txns[t].clock = (uint8_t)(s->txns[0].clock + 1);
    if (t && s->txns[0].is_committed)
        taker_step(taker, &next, "transaction %d starts after it has seen the other", t);
}

static void deliver(const bool *on, const struct state *s, int t, int n, struct taker *taker)
{
    const struct txn *own = &s->txns[t];
    const struct txn *other = &s->txns[!t];
    bool is_queued = other->stage[n] == QUEUED || other->stage[n] == ENDED;
    bool is_ahead = other->position[n] < own->position[n] + t;
    if (is_queued && is_ahead && (on[HEAD] || other->stage[n] == ENDED))
        return;

    struct state next = *s;
    next.txns[t].stage[n] = DELIVERED;
    if (other->stage[n] == DELIVERED) {
        next.first = (uint8_t)(1 + !t);
        if (s->first && s->first != next.first)
            next.violation = DISAGREED;
        else if (s->depends && t == 0)
            next.violation = OVERTAKEN;
    }
    taker_step(taker, &next, "node %d delivers transaction %d", n, t);
}

static void move_node(const bool *on, const struct state *s, int t, int n, struct taker *taker)
{
    struct state next = *s;
    struct txn *txn = &next.txns[t];
    if (txn->stage[n] == UNSENT && s->has_left && n == NODES - 1) {
        txn->stage[n] = SKIPPED;
        taker_step(taker, &next, "transaction %d skips node %d", t, n);
    } else if (txn->stage[n] == UNSENT) {
        txn->stage[n] = QUEUED;
        txn->position[n] = (uint8_t)(higher(s->last_position[n], on[CLOCK] ? txn->clock : 0) + 1);
        next.last_position[n] = txn->position[n];
        txn->final = higher(txn->final, txn->position[n]);
        taker_step(taker, &next, "node %d proposes %d for %d", n, txn->position[n], t);
    } else if (txn->stage[n] == QUEUED && txn->is_committed) {
        txn->stage[n] = ENDED;
        txn->position[n] = on[HIGHEST] ? txn->final : txn->position[n];
        next.last_position[n] = higher(s->last_position[n], on[LEARN] ? txn->final : 0);
        taker_step(taker, &next, "node %d learns the outcome of %d", n, t);
    } else if (txn->stage[n] == ENDED) {
        deliver(on, s, t, n, taker);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    struct state next = *s;
    next.has_left = true;
    taker_step(taker, &next, "the last listener leaves");

    next = *s;
    next.last_position[NODES - 1] = 2 * AHEAD;
    if (!s->last_position[NODES - 1])
        taker_step(taker, &next, "the last node has seen a fast clock");

    for (int t = 0; t < TXNS; t++) {
        const struct txn *txn = &s->txns[t];
        if (!txn->clock) {
            start_txn(s, t, taker);
            continue;
        }

        for (int n = 0; n < NODES; n++)
            move_node(on, s, t, n, taker);
        next = *s;
        next.txns[t].is_committed = true;
        next.txns[t].clock = higher(txn->clock, on[MERGE] ? txn->final : 0);
        if (txn->stage[0] != UNSENT && txn->stage[1] != UNSENT)
            taker_step(taker, &next, "transaction %d commits", t);
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    bool has_work = false;
    for (int t = 0; t < TXNS; t++)
        for (int n = 0; n < NODES; n++)
            has_work |= s->txns[t].stage[n] < DELIVERED;
    return !has_work;
}

static struct world world_at(int i)
{
    return (struct world){"two-senders", "two transactions notify two nodes", true, true};
}

static const struct planted planted[] = {{"two-senders", {"learn"}, DISAGREED},
                                         {"two-senders", {"clock"}, OVERTAKEN},
                                         {"two-senders", {"highest"}, DISAGREED},
                                         {"two-senders", {"merge"}, OVERTAKEN},
                                         {"two-senders", {"head"}, OVERTAKEN}};

const struct protocol protocol = PROTOCOL("notify_explorer", 1, NULL, NULL);
