/* remnant_explorer.c: the model checker for the choice of the keys that move (ranges.md, N5).
 *
 * A tablet with three keys moves in any number of parts. Two transactions lock or buffer keys, and
 * may replace their rows. The first one may stay open forever. The source's leader can change once,
 * and learns the locks again during its grace period. The fence before the choice only delays
 * requests, so it is left out.
 */
#include "tests/model/explorer.h"

enum { KEYS = 3, ALL = (1 << KEYS) - 1, TXNS = 2 };

enum rule { LOCKS, REQUESTS, PINS, NO_PINS, SEAL, GRACE, GAPS, REPLACED, RULES };
static const struct rule_words rules[RULES] = {
    {"locks", "N5", "locked keys stay"},
    {"requests", "N5", "the keys of running requests stay"},
    {"pins", "N5", "a pinned index stays"},
    {"no-pins", "W3", "the leader grants no pin during a move"},
    {"seal", "N5", "no request for a chosen key is admitted"},
    {"grace", "N5", "nothing is chosen during the grace period"},
    {"gaps", "N5", "the keys between the locked ones move"},
    {"replaced", "N7", "the target's leader learns the replaced rows"},
};

enum violation { NONE, LOST, UPDATED, STUCK };
static const char *const violations[] = {"none", "the source commits a key that has left",
                                         "a replaced row counts as updated", "stuck"};

/* All fields but the flags are sets of keys. */
struct txn {
    uint8_t admitted, locked, buffered;
    uint8_t is_unknown, is_endless, has_ended;
};

struct state {
    uint8_t violation, has_failed_over;
    uint8_t chosen, released, adopted;
    uint8_t replaced, replaced_in_target;
    struct txn txns[TXNS];
};

static void request_key(const bool *on, const struct state *s, int t, int key, struct taker *taker)
{
    const struct txn *txn = &s->txns[t];
    if ((s->released | txn->locked | txn->buffered) & 1 << key)
        return;

    struct state next = *s;
    next.txns[t].admitted = 1 << key;
    if (!on[SEAL] || !(s->chosen & 1 << key))
        taker_step(taker, &next, "a request of %d for key %d is admitted", t, key);

    next = *s;
    next.txns[t].buffered = 1 << key;
    if (!txn->buffered && (!on[NO_PINS] || !s->chosen))
        taker_step(taker, &next, "%d gets a pin and buffers key %d", t, key);
}

static void run_txn(const bool *on, const struct state *s, int t, struct taker *taker)
{
    const struct txn *txn = &s->txns[t];
    struct state next = *s;
    if (txn->is_unknown) {
        next.txns[t].is_unknown = false;
        taker_step(taker, &next, "%d reclaims its locks", t);
    } else if (txn->admitted) {
        next.txns[t].admitted = 0;
        next.txns[t].locked |= txn->admitted & ~s->txns[!t].locked;
        taker_step(taker, &next, "%d gets its lock or gives up", t);
    } else if (!txn->has_ended && !txn->is_endless) {
        for (int key = 0; key < KEYS; key++)
            request_key(on, s, t, key, taker);

        next.txns[t].is_endless = true;
        if (!t && !txn->buffered)
            taker_step(taker, &next, "%d stays open", t);

        next.txns[t] = (struct txn){.has_ended = true};
        next.replaced |= txn->locked;
        next.violation = (txn->locked | txn->buffered) & (s->chosen | s->released) ? LOST : NONE;
        taker_step(taker, &next, "%d commits", t);
    }
}

static uint8_t find_free_keys(const bool *on, const struct state *s)
{
    uint8_t used = 0;
    for (const struct txn *txn = s->txns; txn < s->txns + TXNS; txn++) {
        if (txn->is_unknown) {
            used |= on[GRACE] ? ALL : 0;
            continue;
        }
        used |= on[LOCKS] ? txn->locked : 0;
        used |= on[REQUESTS] ? txn->admitted : 0;
        used |= on[PINS] && txn->buffered ? ALL : 0;
    }
    return used && !on[GAPS] ? 0 : ALL & ~used & ~s->released;
}

static void move_keys(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->chosen) {
        next.released |= s->chosen;
        next.chosen = 0;
        taker_step(taker, &next, "RELEASE is applied");
    } else if (s->released != s->adopted) {
        next.adopted = s->released;
        next.replaced_in_target |= on[REPLACED] ? s->replaced & s->released & ~s->adopted : 0;
        next.violation = s->replaced & next.adopted & ~next.replaced_in_target ? UPDATED : NONE;
        taker_step(taker, &next, "ADOPT is applied");
    } else {
        for (next.chosen = 1; next.chosen <= (uint8_t)ALL; next.chosen++)
            if (!(next.chosen & ~find_free_keys(on, s)))
                taker_step(taker, &next, "the leader chooses the set %d", next.chosen);
    }
}

/* A new leader serves only after a surviving RELEASE is applied. It knows no replaced rows (L2). */
static void fail_over(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.has_failed_over = true;
    next.chosen = next.replaced = 0;
    for (struct txn *txn = next.txns; txn < next.txns + TXNS; txn++) {
        txn->admitted = 0;
        txn->is_unknown = txn->locked || txn->buffered;
    }
    taker_step(taker, &next, "the leader changes");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int t = 0; t < TXNS; t++)
        run_txn(model, s, t, taker);
    move_keys(model, s, taker);
    if (!s->has_failed_over)
        fail_over(s, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return (s->adopted | s->txns[0].locked) == ALL;
}

static struct world world_at(int i)
{
    return (struct world){"three", "three keys move beside two writers", true, true, 21450};
}

static const struct planted planted[] = {
    {"three", {"locks"}, LOST},   {"three", {"requests"}, LOST},   {"three", {"pins"}, LOST},
    {"three", {"no-pins"}, LOST}, {"three", {"seal"}, LOST},       {"three", {"grace"}, LOST},
    {"three", {"gaps"}, STUCK},   {"three", {"replaced"}, UPDATED}};

const struct protocol protocol = PROTOCOL("remnant_explorer", 1, NULL, NULL);
