/* position_explorer.c: the model checker for the start of a new slot (journal.md, J10 and J11).
 *
 * Each of two databases creates and drops a slot, and the cluster can be replaced by a restored
 * one. A consumer may have stored any LSN that the journal has had. A slot must start above every
 * such LSN after which its database changed outside the stream.
 */
#include "tests/model/explorer.h"

enum rule { JUMP, LOCK, ALONE, FILLER, RULES };
static const struct rule_words rules[RULES] = {
    {"jump", "J10", "the first valid slot moves the LSN up to the clock"},
    {"lock", "J10", "the gap is measured under the lock with which the slot is stored"},
    {"alone", "J10", "the LSN does not jump while another slot is valid"},
    {"filler", "J11", "the LSN advances after the uncaptured writers have ended"},
};

enum violation { NONE, AMBIGUOUS, FALSE_LAG, STUCK };
static const char *const violations[] = {"none", "an LSN stands for two states",
                                         "a gap counts as the lag of a slot", "stuck"};

/* The journal grows by less than LSNS_PER_TICK in one tick of the clock. */
enum { DATABASES = 2, CREATIONS = 4, WRITES = 2, TICKS = 2, LSNS_PER_TICK = 8 };
enum phase { ABSENT, MEASURED, RESERVED, DRAINED, READY };

struct database {
    uint8_t phase, gap;
    uint8_t lowest_start; /* All LSNs below it may stand for another state. */
};

struct state {
    uint8_t violation, ticks, creations, writes, lsn;
    struct database databases[DATABASES];
};

static void outdate_positions(struct state *s, int i)
{
    if (s->databases[i].lowest_start <= s->lsn)
        s->databases[i].lowest_start = s->lsn + 1;
}

static void move_slot(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct database *d = &next.databases[i];
    uint8_t other = s->databases[!i].phase, target = (s->ticks + 1) * LSNS_PER_TICK;
    if (d->phase == ABSENT) {
        if (next.creations++ == CREATIONS || (on[LOCK] && other == MEASURED))
            return;
        if (on[JUMP] && s->lsn < target && (other < RESERVED || !on[ALONE]))
            d->gap = target - s->lsn;
    } else if (d->phase == MEASURED) {
        next.violation = d->gap && other >= RESERVED ? FALSE_LAG : NONE;
        next.lsn += d->gap;
        d->gap = 0;
    } else if (d->phase == DRAINED) {
        next.lsn += on[FILLER];
        next.violation = next.lsn < d->lowest_start ? AMBIGUOUS : NONE;
    }
    d->phase = d->phase == READY ? ABSENT : d->phase + 1;
    taker_step(taker, &next, "slot %d enters phase %d", i, d->phase);
}

static void write_row(const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    if (s->databases[i].phase >= DRAINED)
        next.lsn++;
    else
        outdate_positions(&next, i);
    if (next.writes++ < WRITES)
        taker_step(taker, &next, "write in database %d", i);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    struct state next = *(const struct state *)from;
    for (int i = 0; i < DATABASES; i++) {
        move_slot(model, from, i, taker);
        write_row(from, i, taker);
    }
    if (next.ticks++ == TICKS)
        return;
    taker_step(taker, &next, "the clock reaches %d", next.ticks);
    for (int i = 0; i < DATABASES; i++) {
        outdate_positions(&next, i);
        next.databases[i].phase = ABSENT;
        next.databases[i].gap = 0;
    }
    next.lsn = 0;
    taker_step(taker, &next, "restore at %d", next.ticks);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->creations == CREATIONS;
}

static struct world world_at(int i)
{
    return (struct world){"restore", "slots come and go around restores", true, true, 58627};
}

static const struct planted planted[] = {{"restore", {"jump"}, AMBIGUOUS},
                                         {"restore", {"lock"}, FALSE_LAG},
                                         {"restore", {"alone"}, FALSE_LAG},
                                         {"restore", {"filler"}, AMBIGUOUS}};

const struct protocol protocol = PROTOCOL("position_explorer", 1, NULL, NULL);
