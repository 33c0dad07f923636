/* archive_explorer.c: the model checker for continuous archiving (storage/kv_hold.h).
 *
 * One group has one table, which is written in every tick until it is dropped. An archive opens a
 * round, reads, marks the group, and commits a file. It can crash at any step. The group collects
 * garbage, the hold can expire, and the group can be reverted once to an earlier copy. A file must
 * never claim what it lacks. There must be no gap unless the hold has expired, the disk was full,
 * or writes were lost.
 */
#include "tests/model/explorer.h"

enum { TICKS = 5 };

enum rule { FLOOR, RETIRE, LAG, MARK, BOTH, INHERIT, RULES };
static const struct rule_words rules[RULES] = {
    {"floor", "1", "the threshold does not pass the floor of a hold"},
    {"retire", "2", "a dropped tablet stays until the threshold has passed the drop"},
    {"lag", "3", "the floor is the timestamp of a file that is already durable"},
    {"mark", "4", "changes are served only on top of a marked timestamp"},
    {"both", "4", "a new mark keeps the one of the last durable file"},
    {"inherit", "4", "a mark is kept only if the group has it"},
};

enum violation { NONE, GAP, WRONG, STUCK };
static const char *const violations[] = {"none", "the archive has a gap without a cause",
                                         "the archive continues from lost writes", "stuck"};

enum phase { IDLE, OPENED, READ, MARKED };

struct group {
    uint8_t writes; /* A bit for each tick. */
    uint8_t threshold, floor, previous, latest, dropped_at, is_gone;
};

struct state {
    uint8_t violation, now, phase;
    uint8_t known, known_writes; /* The last durable file. */
    uint8_t ts, writes;          /* The current round. */
    uint8_t is_excused, copies;
    struct group group, copy;
};

static uint8_t up_to(uint8_t writes, uint8_t ts)
{
    return (uint8_t)(writes & ((2u << ts) - 1));
}

static bool has_mark(const struct group *g, uint8_t ts)
{
    return g->previous == ts || g->latest == ts;
}

static void read_round(const bool *on, struct state *s)
{
    const struct group *g = &s->group;
    bool is_trusted = !on[MARK] || has_mark(g, s->known);
    bool is_whole = g->threshold <= s->known && !(g->is_gone && g->dropped_at > s->known);
    s->writes = up_to(g->writes, s->ts);
    if (is_trusted && up_to(g->writes, s->known) != s->known_writes)
        s->violation = WRONG;
    else if (!(is_trusted && is_whole) && !s->is_excused)
        s->violation = GAP;
}

static void move_archive(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.phase = (uint8_t)((s->phase + 1) % (MARKED + 1));
    if (s->phase == IDLE) {
        next.ts = s->now;
    } else if (s->phase == OPENED) {
        read_round(on, &next);
    } else if (s->phase == READ) {
        bool keeps = on[BOTH] && (!on[INHERIT] || has_mark(&s->group, s->known));
        next.group.previous = keeps ? s->known : UINT8_MAX;
        next.group.latest = s->ts;
        next.group.floor = on[LAG] ? s->known : s->ts;
    } else {
        next.known = s->ts;
        next.known_writes = s->writes;
    }
    if (s->now > s->known)
        taker_step(taker, &next, "the archive leaves phase %d", s->phase);
    next = *s;
    next.phase = IDLE;
    if (s->phase != IDLE)
        taker_step(taker, &next, "the archive crashes in phase %d", s->phase);
}

static void move_group(const bool *on, const struct state *s, struct taker *taker)
{
    const struct group *g = &s->group;
    struct state next = *s;
    if (g->threshold < s->now && (!on[FLOOR] || g->threshold < g->floor)) {
        next.group.threshold++;
        next.group.is_gone |= g->dropped_at && g->dropped_at <= next.group.threshold;
        taker_step(taker, &next, "the threshold moves to %d", next.group.threshold);
    }
    next = *s;
    if (++next.now == TICKS)
        return;
    next.group.writes |= (uint8_t)(g->dropped_at ? 0 : 1 << next.now);
    taker_step(taker, &next, "tick %d passes", next.now);
    next.group.dropped_at = next.now;
    next.group.is_gone = !on[RETIRE] || g->floor == UINT8_MAX;
    if (!g->dropped_at)
        taker_step(taker, &next, "the table is dropped in tick %d", next.now);
}

/* A reversion restarts all nodes, which ends a round and takes at least a tick. */
static void cause_trouble(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.group.floor = UINT8_MAX;
    next.is_excused = true;
    if (s->group.floor != UINT8_MAX)
        taker_step(taker, &next, "the hold expires in tick %d", s->now);
    next = *s;
    next.group.is_gone = next.is_excused = true;
    if (s->group.dropped_at && !s->group.is_gone)
        taker_step(taker, &next, "a full disk frees the dropped table in tick %d", s->now);
    next = *s;
    next.copies++;
    next.copy = s->copies ? (struct group){0} : s->group;
    if (!s->copies)
        taker_step(taker, &next, "the stores are copied in tick %d", s->now);
    next.group = s->copy;
    next.phase = IDLE;
    next.is_excused = true;
    if (s->copies == 1 && ++next.now < TICKS)
        taker_step(taker, &next, "the stores are reverted in tick %d", next.now);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    move_archive(model, from, taker);
    move_group(model, from, taker);
    cause_trouble(from, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->known == s->now;
}

static struct world world_at(int i)
{
    return (struct world){"drop", "a table is dropped beside a failing archive", true, true,
                          620513};
}

static const struct planted planted[] = {{"drop", {"floor"}, GAP}, {"drop", {"retire"}, GAP},
                                         {"drop", {"lag"}, GAP},   {"drop", {"mark"}, WRONG},
                                         {"drop", {"both"}, GAP},  {"drop", {"inherit"}, WRONG}};

const struct protocol protocol = PROTOCOL("archive_explorer", 1, NULL, NULL);
