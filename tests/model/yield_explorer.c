/* yield_explorer.c: the model checker for statements that yield (transactions.md, W10).
 *
 * Each transaction may hold one row from an earlier statement. Its next statement locks a set of
 * rows in any order. If all these rows follow the held one, PostgreSQL has no deadlock, and no
 * transaction may fail. Otherwise, all transactions must still be able to end.
 *
 * The model has no lost messages, no stale edges, and no limits on the number of yields or on the
 * length of a pause.
 */
#include "tests/model/explorer.h"

enum { TXNS = 3, ROWS = 3, ALL_ROWS = (1 << ROWS) - 1 };

enum rule { YIELD, RESUME, FUTILE, RULES };
static const struct rule_words rules[RULES] = {
    {"yield", "W10", "a statement in a cycle releases its rows"},
    {"resume", "W10", "a pause in a cycle ends"},
    {"futile", "W10", "a statement does not yield again for a waiter that it could not help"},
};

enum violation { NONE, NEEDLESS, STUCK };
static const char *const violations[] = {"none", "sorted transactions deadlock", "stuck"};

enum phase { NEW, RUNNING, PAUSED, ENDED };

/* Sets of rows are bit masks. */
struct txn {
    uint8_t phase, earlier, wanted, held, awaited;
    uint8_t blocker;
    uint8_t futile_for; /* A set of transactions. */
};

struct state {
    struct txn txns[TXNS];
    uint8_t has_unsorted, violation;
};

/* Returns TXNS if the row is free. */
static int find_holder(const struct state *s, unsigned row)
{
    int i = 0;
    while (i < TXNS && !((s->txns[i].earlier | s->txns[i].held) & row))
        i++;
    return i;
}

static int find_blocker(const struct state *s, int i)
{
    return s->txns[i].phase == PAUSED ? s->txns[i].blocker : find_holder(s, s->txns[i].awaited);
}

/* Free rows go to their waiters at once. */
static void take(struct taker *taker, struct state next, int i, const char *what)
{
    for (struct txn *t = next.txns; t < next.txns + TXNS; t++) {
        if (find_holder(&next, t->awaited) == TXNS) {
            t->held |= t->awaited;
            t->awaited = 0;
        }
    }
    taker_step(taker, &next, "transaction %d %s", i + 1, what);
}

static void begin(const struct state *s, int i, struct taker *taker)
{
    for (unsigned row = 0; row <= ALL_ROWS; row = row ? row * 2 : 1) {
        for (unsigned set = 1; set <= ALL_ROWS && find_holder(s, row) == TXNS; set++) {
            struct state next = *s;
            next.txns[i] = (struct txn){RUNNING, (uint8_t)row, (uint8_t)(set & ~row)};
            next.has_unsorted |= row && set & (row - 1);
            take(taker, next, i, "begins");
        }
    }
}

/* Returns the predecessor of a transaction that is in a cycle. */
static int find_waiter(const struct state *s, int i)
{
    int at = i;
    while (find_blocker(s, at) != i)
        at = find_blocker(s, at);
    return at;
}

static int rank_remedy(const bool *on, const struct state *s, int i)
{
    const struct txn *t = &s->txns[i];
    if (t->phase == PAUSED)
        return on[RESUME] ? 2 * TXNS + i : 0;
    bool is_futile = on[FUTILE] && t->futile_for >> find_waiter(s, i) & 1;
    return on[YIELD] && __builtin_popcount(t->wanted) > 1 && !is_futile ? TXNS + i : 0;
}

static void search(const bool *on, struct state next, int i, struct taker *taker)
{
    int best = i, at = find_blocker(&next, i);
    for (int step = 0; step < TXNS && at != i && at < TXNS; step++)
        at = find_blocker(&next, at);
    if (at != i)
        return;
    for (at = find_blocker(&next, i); at != i; at = find_blocker(&next, at))
        best = rank_remedy(on, &next, at) > rank_remedy(on, &next, best) ? at : best;

    struct txn *t = &next.txns[best];
    if (!rank_remedy(on, &next, best)) {
        *t = (struct txn){ENDED};
        next.violation = next.has_unsorted ? NONE : NEEDLESS;
        take(taker, next, best, "fails");
    } else if (t->phase == PAUSED) {
        t->futile_for |= (uint8_t)(1 << find_waiter(&next, best));
        t->phase = RUNNING;
        take(taker, next, best, "has yielded in vain");
    } else {
        t->blocker = (uint8_t)find_blocker(&next, best);
        t->phase = PAUSED;
        t->held = t->awaited = 0;
        take(taker, next, best, "yields");
    }
}

static void run(struct state next, int i, struct taker *taker)
{
    struct txn *t = &next.txns[i];
    if (t->held == t->wanted) {
        *t = (struct txn){ENDED};
        take(taker, next, i, "commits");
    }
    for (unsigned row = 1; row <= ALL_ROWS; row *= 2) {
        t->awaited = (uint8_t)(row & t->wanted & ~t->held);
        if (t->awaited)
            take(taker, next, i, "asks for a row");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    for (int i = 0; i < TXNS; i++) {
        struct state next = *(const struct state *)from;
        struct txn *t = &next.txns[i];
        if (t->phase == NEW) {
            begin(&next, i, taker);
        } else if (t->phase == RUNNING && !t->awaited) {
            run(next, i, taker);
        } else if (t->phase == PAUSED && next.txns[t->blocker].phase == ENDED) {
            t->phase = RUNNING;
            take(taker, next, i, "starts again");
        } else {
            search(model, next, i, taker);
        }
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    for (int i = 0; i < TXNS; i++)
        if (s->txns[i].phase != ENDED)
            return false;
    return true;
}

static struct world world_at(int i)
{
    return (struct world){"rows", "three transactions on three rows", true, true, 236059};
}

static const struct planted planted[] = {
    {"rows", {"yield"}, NEEDLESS},
    {"rows", {"resume"}, NEEDLESS},
    {"rows", {"futile"}, STUCK},
};

const struct protocol protocol = PROTOCOL("yield_explorer", 1, NULL, NULL);
