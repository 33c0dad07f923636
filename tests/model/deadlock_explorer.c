/* deadlock_explorer.c: the edges that a leader reports for its lock queues (transactions.md, L5).
 *
 * Transactions lock two rows in several modes, raise their locks, give up waits, and end. One of
 * them may wait for both rows at once. A leader skips over earlier waiters when it names what a
 * waiter waits for. In every state, the named edges must contain a cycle exactly if the complete
 * wait-for graph does.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { TXNS = 4, ROWS = 2, KEY_SHARE = 1, NO_KEY_UPDATE = 3, UPDATE = 4, MANY_HOLDERS = 2 };

enum rule { STRONGER, ELSEWHERE, RAISING, RULES };
static const struct rule_words rules[RULES] = {
    {"stronger", "L5", "an earlier waiter with a stronger mode is not skipped"},
    {"elsewhere", "L5", "an earlier waiter that may also wait elsewhere is not skipped"},
    {"raising", "L5", "a waiter that holds the row does not stand for the other holders"},
};

enum violation { NONE, MISSED, INVENTED, STUCK };
static const char *const violations[] = {"none", "the edges miss a deadlock",
                                         "the edges have a cycle without a deadlock", "stuck"};

struct row {
    uint8_t held[TXNS], wanted[TXNS]; /* The modes of each transaction, or 0. */
    uint8_t queue[TXNS], queue_count;
};

struct state {
    struct row rows[ROWS];
    uint8_t violation;
};

/* Only the first transaction sends requests in parallel. */
static bool is_parallel(int txn)
{
    return txn == 0;
}

static bool conflict(int a, int b)
{
    return a + b > UPDATE;
}

/* Sets of transactions are bit masks. */
static unsigned find_holders(const struct row *row, int txn, int mode)
{
    unsigned set = 0;
    for (int other = 0; other < TXNS; other++)
        if (other != txn && conflict(row->held[other], mode))
            set |= 1U << other;
    return set;
}

static unsigned find_all_blockers(const struct row *row, int place)
{
    int txn = row->queue[place];
    unsigned set = find_holders(row, txn, row->wanted[txn]);
    for (int at = 0; at < place && !row->held[txn]; at++)
        if (conflict(row->wanted[row->queue[at]], row->wanted[txn]))
            set |= 1U << row->queue[at];
    return set;
}

static bool stands_for_rest(const bool *on, const struct row *row, int earlier, int mode)
{
    return conflict(row->wanted[earlier], mode) && row->wanted[earlier] >= mode &&
           (!row->held[earlier] || !on[RAISING]);
}

static unsigned find_edges(const bool *on, const struct row *row, int place)
{
    int txn = row->queue[place], mode = row->wanted[txn];
    unsigned set = 0, holders = find_holders(row, txn, mode);
    if (row->held[txn])
        return holders;
    for (int at = place - 1; at >= 0; at--) {
        int earlier = row->queue[at];
        if (!conflict(row->wanted[earlier], mode) ||
            ((!is_parallel(earlier) || !on[ELSEWHERE]) &&
             (row->wanted[earlier] <= mode || !on[STRONGER])))
            continue;
        set |= 1U << earlier;
        if (stands_for_rest(on, row, earlier, mode))
            return set;
    }
    if (__builtin_popcount(holders) >= MANY_HOLDERS && place &&
        stands_for_rest(on, row, row->queue[0], mode))
        return set | 1U << row->queue[0];
    return set | holders;
}

/* Returns the transactions that can never continue. `on` is NULL for the complete graph. */
static unsigned find_deadlocked(const bool *on, const struct state *s)
{
    unsigned edges[TXNS] = {0}, left = (1U << TXNS) - 1;
    for (const struct row *row = s->rows; row < s->rows + ROWS; row++)
        for (int at = 0; at < row->queue_count; at++)
            edges[row->queue[at]] |= on ? find_edges(on, row, at) : find_all_blockers(row, at);
    for (int round = 0; round < TXNS; round++)
        for (int txn = 0; txn < TXNS; txn++)
            if (!(edges[txn] & left))
                left &= ~(1U << txn);
    return left;
}

static void leave_queue(struct row *row, int place)
{
    row->wanted[row->queue[place]] = 0;
    memmove(row->queue + place, row->queue + place + 1, (size_t)(--row->queue_count - place));
    row->queue[row->queue_count] = 0;
}

static void take(const bool *on, struct state next, int txn, const char *what, struct taker *taker)
{
    for (struct row *row = next.rows; row < next.rows + ROWS; row++) {
        for (int at = 0; at < row->queue_count; at++) {
            if (find_all_blockers(row, at))
                continue;
            row->held[row->queue[at]] = row->wanted[row->queue[at]];
            leave_queue(row, at--);
        }
    }
    unsigned real = find_deadlocked(NULL, &next), named = find_deadlocked(on, &next);
    next.violation = real & ~named ? MISSED : named & ~real ? INVENTED : NONE;
    taker_step(taker, &next, "transaction %d %s", txn + 1, what);
}

static void lock(const bool *on, struct state next, int txn, int index, uint8_t mode,
                 struct taker *taker)
{
    struct row *row = &next.rows[index];
    if (row->held[txn] >= mode || row->wanted[txn] ||
        (next.rows[!index].wanted[txn] && !is_parallel(txn)))
        return;
    if (!find_holders(row, txn, mode)) {
        row->held[txn] = mode;
    } else {
        int place = row->held[txn] ? 0 : row->queue_count;
        memmove(row->queue + place + 1, row->queue + place, (size_t)(row->queue_count++ - place));
        row->queue[place] = (uint8_t)txn;
        row->wanted[txn] = mode;
    }
    take(on, next, txn, index ? "asks for the second row" : "asks for the first row", taker);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    for (int txn = 0; txn < TXNS; txn++) {
        struct state next = *(const struct state *)from;
        for (int mode = KEY_SHARE; mode <= UPDATE; mode++)
            lock(model, next, txn, 0, (uint8_t)mode, taker);
        lock(model, next, txn, 1, UPDATE, taker);
        for (struct row *row = next.rows; row < next.rows + ROWS; row++)
            for (int at = 0; at < row->queue_count; at++)
                if (row->queue[at] == txn)
                    leave_queue(row, at);
        take(model, next, txn, "gives up its waits", taker);
        next.rows[0].held[txn] = next.rows[1].held[txn] = 0;
        take(model, next, txn, "ends", taker);
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    return true;
}

static struct world world_at(int i)
{
    return (struct world){"queues", "four transactions on two rows", false, true, 525047};
}

static const struct planted planted[] = {
    {"queues", {"stronger"}, MISSED},
    {"queues", {"elsewhere"}, MISSED},
    {"queues", {"raising"}, MISSED},
};

const struct protocol protocol = PROTOCOL("deadlock_explorer", 1, NULL, NULL);
