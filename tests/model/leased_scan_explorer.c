/* leased_scan_explorer.c: the model checker for queries that read some groups under read leases,
 * and others at a later snapshot (follower-reads.md, F14).
 *
 * One transaction writes both groups. The clocks are arbitrary, so it can commit on either side of
 * the snapshot, unless the query has read at a leader before the transaction was prepared there.
 */
#include "tests/model/explorer.h"

enum { GROUPS = 2, ALL = (1 << GROUPS) - 1 };

enum rule { REVOKED, EXPIRED, OLDER, RULES };
static const struct rule_words rules[RULES] = {
    {"revoked", "F14", "a query restarts if a lease was revoked while it ran"},
    {"expired", "F14", "a query restarts if a lease has ended while it ran"},
    {"older", "F14", "a query uses no lease above its snapshot"},
};

enum violation { NONE, TORN, STALE, STUCK };
static const char *const violations[] = {"none", "the query sees half a commit",
                                         "the query misses an acknowledged commit", "stuck"};

enum outcome { UNDECIDED, BELOW, UNCERTAIN, FAR_ABOVE };
enum phase { IDLE, READING, ENDED };

struct state {
    uint8_t violation, outcome, phase;
    bool must_see, is_pushed, has_lost_lease;
    uint8_t leased, prepared, read, seen, used_leases; /* These have a bit for each group. */
};

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){0};
}

static void move_leader(const bool *on, const struct state *s, int group, struct taker *taker)
{
    uint8_t bit = (uint8_t)(1 << group);
    for (int rule = REVOKED; s->leased & bit && rule <= EXPIRED; rule++) {
        struct state next = *s;
        next.leased ^= bit;
        next.has_lost_lease |= on[rule] && s->used_leases & bit;
        taker_step(taker, &next, "the lease of group %d is %s", group, rules[rule].name);
    }
    if (s->leased & bit)
        return;

    struct state next = *s;
    next.leased |= bit;
    if (!(s->prepared & bit) || s->outcome)
        taker_step(taker, &next, "group %d grants a lease", group);

    next = *s;
    next.prepared |= bit;
    next.is_pushed |= (s->read & ~s->used_leases & bit) != 0;
    if (!(s->prepared & bit))
        taker_step(taker, &next, "the writer prepares in group %d", group);
}

static void read_group(const bool *on, const struct state *s, int group, struct taker *taker)
{
    uint8_t bit = (uint8_t)(1 << group);
    struct state next = *s;
    next.read |= bit;
    next.seen |= s->outcome == BELOW ? bit : 0;
    next.phase = s->outcome == UNCERTAIN ? ENDED : READING;
    if (!(s->prepared & bit) || s->outcome)
        taker_step(taker, &next, "the query reads group %d at its leader", group);

    /* A lease is above every commit of its table. */
    next.phase = READING;
    next.seen |= s->outcome ? bit : 0;
    next.used_leases |= bit;
    if (s->leased & bit && (s->outcome <= BELOW || !on[OLDER]))
        taker_step(taker, &next, "the query reads group %d under its lease", group);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int group = 0; group < GROUPS; group++) {
        move_leader(model, s, group, taker);
        if (s->phase == READING && !(s->read >> group & 1))
            read_group(model, s, group, taker);
    }

    struct state next = *s;
    uint8_t highest = s->phase == IDLE ? UNCERTAIN : FAR_ABOVE;
    if (s->prepared == ALL && !s->outcome)
        for (next.outcome = s->is_pushed ? UNCERTAIN : BELOW; next.outcome <= highest;
             next.outcome++)
            taker_step(taker, &next, "the writer commits with outcome %d", next.outcome);

    next = *s;
    next.phase++;
    if (s->phase == IDLE) {
        next.must_see = s->outcome != UNDECIDED;
        taker_step(taker, &next, "the query begins");
    } else if (s->phase == READING && s->read == ALL) {
        if (!s->has_lost_lease && s->seen != ALL && (s->seen || s->must_see))
            next.violation = s->seen ? TORN : STALE;
        taker_step(taker, &next, "the query checks its leases");
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->phase == ENDED;
}

static struct world world_at(int i)
{
    return (struct world){"join", "a query and a writer use two groups", true, true, 498};
}

static const struct planted planted[] = {
    {"join", {"revoked"}, TORN}, {"join", {"expired"}, TORN}, {"join", {"older"}, TORN}};

const struct protocol protocol = PROTOCOL("leased_scan_explorer", 1, start, NULL);
