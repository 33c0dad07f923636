/* lock_order_explorer.c: the model checker for the order of table locks (transactions.md, S5).
 *
 * Three transactions lock a table in conflicting modes. Each chooses any set of three Raft groups,
 * because they may have seen the table before and after resharding. Requests and releases arrive
 * in any order. From every state, all transactions must be able to finish.
 */
#include "tests/model/explorer.h"

enum { TXNS = 3, ALL_GROUPS = 7 };

enum rule { NO_WAIT, RELEASE, RULES };
static const struct rule_words rules[RULES] = {
    {"no-wait", "S5", "a parallel request is refused if the lock is taken"},
    {"release", "S5", "the locks above a refusal are released before the transaction waits"},
};

enum violation { NONE, STUCK };
static const char *const violations[] = {"none", "the transactions deadlock"};

enum phase { CHOOSING, WAITING, TRYING, RELEASING, ENDING };

/* The sets have a bit for each group. `pending` has the outstanding requests of the phase. */
struct txn {
    uint8_t phase, wanted, held, pending;
};

struct state {
    uint8_t violation;
    struct txn txns[TXNS];
};

static void take(struct taker *taker, const struct state *next, int txn, const char *words, int set)
{
    taker_step(taker, next, "transaction %d %s %d", txn, words, set);
}

static void start_next_phase(const bool *on, struct txn *t)
{
    int missing = t->wanted & ~t->held, lowest = missing & -missing;
    if (!missing) {
        *t = (struct txn){ENDING, 0, t->held, t->held};
    } else if (t->phase == WAITING) {
        t->phase = TRYING;
        t->pending = (uint8_t)missing;
    } else if (t->phase == TRYING && on[RELEASE]) {
        t->phase = RELEASING;
        t->pending = (uint8_t)(t->held & -lowest);
    } else {
        t->phase = WAITING;
        t->pending = (uint8_t)lowest;
    }
}

static void move_txn(const bool *on, const struct state *s, int i, struct taker *taker)
{
    int taken = s->txns[0].held | s->txns[1].held | s->txns[2].held;
    for (int set = 1; set <= ALL_GROUPS; set++) {
        struct state next = *s;
        struct txn *t = &next.txns[i];
        bool waits = t->phase == WAITING || (t->phase == TRYING && !on[NO_WAIT]);
        if (t->phase == CHOOSING) {
            t->wanted = (uint8_t)set;
        } else if (set & (set - 1) || !(t->pending & set) || (waits && taken & set)) {
            continue;
        } else {
            t->pending &= (uint8_t)~set;
            t->held = (uint8_t)(t->phase >= RELEASING ? t->held & ~set : t->held | (set & ~taken));
        }
        while (!t->pending && t->phase != ENDING)
            start_next_phase(on, t);
        take(taker, &next, i, "takes a step in the groups", set);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    for (int i = 0; i < TXNS; i++)
        move_txn(model, from, i, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    for (int i = 0; i < TXNS; i++)
        if (s->txns[i].phase != ENDING || s->txns[i].held)
            return false;
    return true;
}

static struct world world_at(int i)
{
    return (struct world){"layouts", "three transactions lock any of three groups", true, true,
                          7266};
}

static const struct planted planted[] = {{"layouts", {"no-wait"}, STUCK},
                                         {"layouts", {"release"}, STUCK}};

const struct protocol protocol = PROTOCOL("lock_order_explorer", 1, NULL, NULL);
