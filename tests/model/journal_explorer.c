/* journal_explorer.c: the model checker for the change journal (journal.md).
 *
 * Writer i files its change set in group i. Writer 1 has a chunk and also writes in the system
 * group, and group 2 is added late. The change set of writer i has the size 2^i, so an LSN is the
 * set of writers before it. One invariant thus rules out gaps, duplicates and a wrong order: every
 * position has the LSN of exactly the writers that ever commit at or below it.
 */
#include "tests/model/explorer.h"

enum rule {
    ONCE,
    PIN,
    EXTEND,
    CLOCK,
    LIMIT,
    HOLD,
    FIRST,
    RELOAD,
    LOWEST,
    GROUP_COUNT,
    TIES,
    SUBTRACT,
    DRAIN,
    RESERVE,
    FLOOR,
    FENCE,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"once", "J3", "a repeated commit entry files nothing"},
    {"pin", "J2", "an open transaction pins the segments of its chunks"},
    {"extend", "J3", "the commit keeps those segments up to its timestamp"},
    {"clock", "J4", "a leader commits above what it has closed"},
    {"limit", "J4", "so does its successor"},
    {"hold", "J4", "a leader closes below unfinished change sets"},
    {"first", "J4", "a change set that is prepared again holds from its first timestamp"},
    {"reload", "J4", "a new leader knows the prepared change sets"},
    {"lowest", "J5", "a reader delivers up to the lowest closed timestamp"},
    {"group_count", "J5", "the system group's answer has the number of groups"},
    {"ties", "J5", "a position includes the transaction ID"},
    {"subtract", "J6", "a group's total excludes the change sets above the timestamp"},
    {"drain", "J8", "a new slot waits for the writers that began before it"},
    {"reserve", "J8", "a slot is stored before its start is chosen"},
    {"floor", "J7", "the floor stays below every restart point"},
    {"fence", "J9", "a former owner cannot move the slot"},
};

enum violation { NONE, WRONG_LSN, UNCAPTURED, TRIMMED, STUCK };
static const char *const violations[] = {"none", "a position has the wrong LSN",
                                         "the stream lacks a writer",
                                         "a valid slot needs trimmed data", "stuck"};

enum { GROUPS = 3, WIDE = 1, LATE = 2, TS_MAX = 4, IDS = 4 };
enum phase { IDLE, OPEN, PROPOSED, DECIDED, FILED, ABORTED };
enum slot_phase { ABSENT, RESERVED, MEASURING, READY };
enum trouble { FAILOVER = 1, RESTAGE = 2, REPEAT = 4, TAKEOVER = 8, TRIM = 16, CREATE = 32 };

struct writer {
    uint8_t phase, first_ts, ts, hold, filed;
    bool is_captured;
};

struct position {
    uint8_t key; /* The timestamp times IDS, plus the writer. */
    uint8_t lsn;
};

struct state {
    uint8_t violation, troubles, slot_phase, group_count, known_count, fetched, floor, start_ts;
    uint8_t clocks[GROUPS], limits[GROUPS], closed[GROUPS];
    bool has_lost_chunk;
    struct writer writers[GROUPS];
    struct position reader, slot, former;
};

static const struct scenario {
    struct world world;
    uint8_t writers, troubles;
} scenarios[] = {
    {{"commit", "a failover and repeated entries", true, true, 66982},
     3,
     FAILOVER | RESTAGE | REPEAT},
    {{"grow", "a group is added", true, true, 44340}, 5, 0},
    {{"slot", "a slot is created, trimmed and taken over", true, true, 260701},
     3,
     CREATE | TRIM | TAKEOVER},
    {{"three", "three writers and a new slot", false, false, 1478891},
     7,
     CREATE | FAILOVER | RESTAGE},
    {{"trouble", "two writers and all faults", false, false, 2215510}, 3, 2 * CREATE - 1},
};

struct model {
    const bool *on;
    const struct scenario *scenario;
};

static uint8_t larger(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static uint8_t key_of(const struct state *s, int i)
{
    return s->writers[i].ts * IDS + i;
}

static void start(const void *model, void *state)
{
    const struct scenario *scenario = ((const struct model *)model)->scenario;
    struct state *s = state;
    *s = (struct state){.troubles = scenario->troubles,
                        .slot_phase = scenario->troubles & CREATE ? ABSENT : READY,
                        .group_count = LATE,
                        .known_count = LATE};
    for (int i = 0; i < GROUPS; i++)
        s->writers[i].phase = scenario->writers >> i & 1 ? IDLE : ABORTED;
}

static uint8_t find_violation(const struct state *s)
{
    uint8_t lsn = 0;
    for (int i = 0; i < GROUPS; i++) {
        const struct writer *w = &s->writers[i];
        if (w->phase != DECIDED && w->phase != FILED)
            continue;
        if (!w->is_captured && w->ts > s->start_ts)
            return UNCAPTURED;
        if (key_of(s, i) > s->slot.key && (w->ts <= s->floor || (i == WIDE && s->has_lost_chunk)))
            return TRIMMED;
        lsn += (w->is_captured && key_of(s, i) <= s->reader.key) << i;
    }
    return lsn == s->reader.lsn ? NONE : WRONG_LSN;
}

static void offer(struct taker *taker, struct state *next, const char *what, int number)
{
    next->violation = next->slot_phase == READY ? find_violation(next) : NONE;
    taker_step(taker, next, "%s %d", what, number);
}

/* Copies the state for a fault that can happen once. Returns false if it is used up. */
static bool begin_trouble(const struct state *s, struct state *next, uint8_t trouble)
{
    *next = *s;
    next->troubles &= ~trouble;
    return s->troubles & trouble;
}

static void decide(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct writer *w = &next.writers[i];
    *w = (struct writer){.phase = ABORTED};
    offer(taker, &next, "abort of writer", i);
    for (int is_first = 0; is_first < 2; is_first++) {
        next = *s;
        w->phase = DECIDED;
        w->ts = larger(is_first ? w->first_ts : w->ts, i == WIDE ? next.clocks[0] : 0);
        offer(taker, &next, "commit of writer", i);
    }
    if (i != WIDE || !begin_trouble(s, &next, RESTAGE))
        return;
    w->ts = ++next.clocks[i];
    w->hold = on[FIRST] ? w->hold : w->ts;
    offer(taker, &next, "second Prepare of writer", i);
}

static void move_writer(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct writer *w = &next.writers[i];
    uint8_t phase = w->phase++;
    if (phase == IDLE) {
        w->is_captured = s->slot_phase != ABSENT;
        if (i == LATE) { /* The commit that creates its table includes the system group. */
            next.group_count = GROUPS;
            next.clocks[i] = s->clocks[0];
        }
        offer(taker, &next, "start of writer", i);
    } else if (phase == OPEN) {
        w->ts = w->first_ts = w->hold = ++next.clocks[i];
        offer(taker, &next, "proposal of writer", i);
    } else if (phase == PROPOSED) {
        decide(on, s, i, taker);
    } else if (phase == DECIDED) {
        w->filed = w->is_captured;
        w->hold = w->first_ts = 0;
        next.clocks[i] = larger(s->clocks[i], w->ts);
        offer(taker, &next, "apply of writer", i);
    } else if (phase == FILED && begin_trouble(s, &next, REPEAT)) {
        w->filed += !on[ONCE];
        offer(taker, &next, "repeated entry of writer", i);
    }
}

static void change_leader(const bool *on, const struct state *s, int group, struct taker *taker)
{
    struct state next;
    struct writer *w = &next.writers[group];
    if (!begin_trouble(s, &next, FAILOVER))
        return;
    next.clocks[group] = larger(w->ts, on[LIMIT] ? s->limits[group] : 0);
    w->hold = on[RELOAD] ? w->hold : 0;
    if (w->phase == OPEN)
        *w = (struct writer){.phase = ABORTED};
    offer(taker, &next, "new leader of group", group);
}

static void close_group(const bool *on, struct state *s, int group, uint8_t ts)
{
    const struct writer *w = &s->writers[group];
    s->limits[group] = larger(s->limits[group], ts);
    s->clocks[group] = larger(s->clocks[group], on[CLOCK] ? ts : 0);
    bool is_held = on[HOLD] && w->is_captured && w->hold && w->hold <= ts;
    s->closed[group] = larger(s->closed[group], is_held ? w->hold - 1 : ts);
    if (!group && on[GROUP_COUNT])
        s->known_count = s->group_count;
}

static uint8_t closed_ts(const struct state *s, bool wants_lowest)
{
    uint8_t ts = s->closed[0];
    for (int group = 1; group < s->known_count; group++)
        ts = (s->closed[group] < ts) == wants_lowest ? s->closed[group] : ts;
    return ts;
}

static void choose_start(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.start_ts = s->floor + 1;
    for (int i = 0; i < GROUPS; i++) {
        const struct writer *w = &s->writers[i];
        if (on[DRAIN] && !w->is_captured && (w->phase == OPEN || w->phase == PROPOSED))
            return;
        next.start_ts = larger(next.start_ts, w->phase >= DECIDED ? w->ts : 0);
    }
    next.slot_phase = MEASURING;
    next.slot.key = next.start_ts * IDS + IDS - 1;
    offer(taker, &next, "the slot starts at", next.start_ts);
}

static void measure_start(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.slot_phase = READY;
    next.reader = s->slot;
    if (closed_ts(s, true) == s->start_ts)
        offer(taker, &next, "the slot has the LSN", s->slot.lsn);
    for (int group = 0; group < s->known_count; group++) {
        const struct writer *w = &s->writers[group];
        next = *s;
        close_group(on, &next, group, s->start_ts);
        if (!on[SUBTRACT] || w->ts <= s->start_ts)
            next.slot.lsn += w->filed << group;
        if (s->closed[group] < s->start_ts && next.closed[group] == s->start_ts)
            offer(taker, &next, "total of group", group);
    }
}

static void deliver(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    uint8_t key = closed_ts(s, on[LOWEST]) * IDS + IDS - 1;
    for (int i = 0; i < GROUPS; i++)
        if (s->fetched >> i & 1 && key_of(s, i) > s->reader.key && key_of(s, i) < key)
            key = key_of(s, i);
    if (key % IDS < GROUPS)
        next.reader.lsn += s->writers[key % IDS].filed << key % IDS;
    next.reader.key = on[TIES] ? key : key | (IDS - 1);
    if (key > s->reader.key)
        offer(taker, &next, "the reader moves to", key);
}

static void move_reader(const bool *on, const struct state *s, struct taker *taker)
{
    for (int group = 0; group < s->known_count; group++) {
        struct state next = *s;
        close_group(on, &next, group, s->closed[group] + 1);
        next.fetched |= (s->writers[group].filed > 0) << group;
        if (s->closed[group] < TS_MAX && next.closed[group] > s->closed[group])
            offer(taker, &next, "page of group", group);
    }
    deliver(on, s, taker);
}

static void move_owner(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.slot = s->reader;
    if (s->slot.key < s->reader.key)
        offer(taker, &next, "the owner saves", s->reader.key);
    next.slot = s->former;
    if (s->former.key)
        offer(taker, &next, "the former owner saves", s->former.key);
    if (!begin_trouble(s, &next, TAKEOVER))
        return;
    next.former = on[FENCE] ? s->former : s->reader;
    next.reader = s->slot;
    next.fetched = 0;
    for (int group = 0; group < GROUPS; group++)
        next.closed[group] = s->slot.key / IDS - 1;
    offer(taker, &next, "a new owner resumes at", s->slot.key);
}

static void trim(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next;
    const struct writer *w = &s->writers[WIDE];
    if (!begin_trouble(s, &next, TRIM))
        return;
    bool is_known = s->slot_phase >= (on[RESERVE] ? RESERVED : READY) && on[FLOOR];
    next.floor = is_known ? larger(s->slot.key / IDS, 1) - 1 : s->clocks[0];
    next.has_lost_chunk = w->phase == FILED ? !on[EXTEND] : w->phase != IDLE && !on[PIN];
    offer(taker, &next, "the floor rises to", next.floor);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    struct state next = *s;
    for (int i = 0; i < GROUPS; i++)
        move_writer(m->on, s, i, taker);
    for (int group = 0; group < LATE; group++)
        change_leader(m->on, s, group, taker);
    trim(m->on, s, taker);
    next.slot_phase = RESERVED;
    if (s->slot_phase == ABSENT)
        offer(taker, &next, "the slot is stored above the floor", s->floor);
    else if (s->slot_phase == RESERVED)
        choose_start(m->on, s, taker);
    else if (s->slot_phase == MEASURING)
        measure_start(m->on, s, taker);
    else
        move_reader(m->on, s, taker);
    if (s->slot_phase == READY && m->scenario->troubles & TAKEOVER)
        move_owner(m->on, s, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->slot_phase == READY && s->reader.key >= TS_MAX * IDS + IDS - 1;
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, &scenarios[i]};
    return &model;
}

static struct world world_at(int i)
{
    return scenarios[i].world;
}

static const struct planted planted[] = {
    {"commit", {"once"}, WRONG_LSN},   {"slot", {"pin"}, TRIMMED},
    {"slot", {"extend"}, TRIMMED},     {"commit", {"clock"}, WRONG_LSN},
    {"commit", {"limit"}, WRONG_LSN},  {"commit", {"hold"}, WRONG_LSN},
    {"commit", {"first"}, WRONG_LSN},  {"commit", {"reload"}, WRONG_LSN},
    {"commit", {"lowest"}, WRONG_LSN}, {"grow", {"group_count"}, WRONG_LSN},
    {"commit", {"ties"}, WRONG_LSN},   {"slot", {"subtract"}, WRONG_LSN},
    {"slot", {"drain"}, UNCAPTURED},   {"slot", {"reserve"}, TRIMMED},
    {"slot", {"floor"}, TRIMMED},      {"slot", {"fence"}, TRIMMED}};

const struct protocol protocol = PROTOCOL("journal_explorer", COUNT(scenarios), start, make_model);
