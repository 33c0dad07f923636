/* gap_explorer.c: the model checker for gaps in the history of rows (transactions.md, R27 to R33).
 *
 * One row gets a version at every time. An old snapshot keeps the threshold at 0. A reader takes
 * snapshots at a node whose reports are delayed, and which can fall silent. The table is compacted,
 * held by a job, and copied or moved to a second group. Both groups also serve another database,
 * whose reader has a snapshot at OTHER_TIME. A set of times is a bit mask.
 */
#include "tests/model/explorer.h"

enum { TIME_MAX = 4, ALL_TIMES = (2 << TIME_MAX) - 1, SOURCE = 0, TARGET = 1, OTHER_TIME = 2 };

enum rule { TAIL, UNION, CHECK, FORWARD, CLIP, CLAMP, SCOPE, CARRY, RULES };
static const struct rule_words rules[RULES] = {
    {"tail", "R27", "a report covers all times from its own on"},
    {"union", "R28", "a gap is never taken back"},
    {"check", "R30", "a read in a gap is refused"},
    {"forward", "R32", "a copy gives the gaps of its source to its target"},
    {"clip", "R31", "a table has no gaps from its hold on"},
    {"clamp", "R31", "a hold is never set below the end of the table's gaps"},
    {"scope", "R32", "the gaps that a copy passes on apply only to its own table"},
    {"carry", "R33", "a move takes the table's own gaps along"},
};

enum violation { NONE, COLLECTED, REFUSED, STUCK };
static const char *const violations[] = {"none", "a read is served without its row version",
                                         "a protected read is refused", "stuck"};

struct state {
    uint8_t violation;
    uint8_t now;
    uint8_t snapshot, hold; /* 0 stands for none. */
    uint8_t was_silent;
    uint8_t sent, received; /* The times that a report does not need. */
    uint8_t gaps[2];
    uint8_t group;    /* The group that has the table. */
    uint8_t dropped;  /* The table's lost versions. */
    uint8_t own_gaps; /* The gaps that its group has for this table alone. */
};

static uint8_t times_from(int time)
{
    return (uint8_t)(ALL_TIMES >> time << time);
}

static uint8_t find_table_gaps(const bool *on, const struct state *s)
{
    uint8_t gaps = s->gaps[s->group] | s->own_gaps;
    return gaps & (uint8_t)~(s->hold && on[CLIP] ? times_from(s->hold) : 0);
}

static void take(const bool *on, struct taker *taker, struct state next, const char *words)
{
    uint8_t refused = on[CHECK] ? find_table_gaps(on, &next) : 0;
    bool refuses_reader = !next.was_silent && refused >> next.snapshot & 1;
    bool refuses_job = next.hold && refused & times_from(next.hold);
    bool refuses_other = (next.gaps[SOURCE] | next.gaps[TARGET]) >> OTHER_TIME & 1;
    if (next.dropped & ~refused)
        next.violation = COLLECTED;
    else if (refuses_reader || refuses_job || refuses_other)
        next.violation = REFUSED;
    taker_step(taker, &next, "%s", words);
}

static void move_node(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.snapshot = s->snapshot ? 0 : s->now;
    take(on, taker, next, s->snapshot ? "the reader ends" : "the reader takes a snapshot");

    next = *s;
    next.sent = times_from(1) & (uint8_t)~(1 << s->snapshot | (on[TAIL] ? times_from(s->now) : 0));
    take(on, taker, next, "the node sends a report");

    next = *s;
    next.received = s->sent;
    take(on, taker, next, "the report arrives");

    next.received = times_from(1);
    next.was_silent = true;
    take(on, taker, next, "the node counts as silent");
}

static void move_table(const bool *on, const struct state *s, struct taker *taker)
{
    uint8_t gaps = find_table_gaps(on, s);
    struct state next = *s;
    next.dropped |= gaps;
    take(on, taker, next, "the table is compacted");

    for (uint8_t time = 0; time <= s->now; time++) {
        next = *s;
        next.hold = time;
        while (time && on[CLAMP] && gaps & times_from(next.hold))
            next.hold++;
        take(on, taker, next, time ? "a hold is set" : "the hold is released");
    }

    if (s->group == TARGET)
        return;
    next = *s;
    next.group = TARGET;
    next.hold = 0;
    next.own_gaps = on[FORWARD] ? gaps : 0;
    next.gaps[TARGET] |= on[SCOPE] ? 0 : gaps;
    next.gaps[SOURCE] = 0; /* They no longer matter. */
    take(on, taker, next, "the table is copied");

    next.own_gaps = on[CARRY] ? s->own_gaps : 0;
    next.gaps[TARGET] = s->gaps[TARGET] | s->gaps[SOURCE];
    if (!s->hold)
        take(on, taker, next, "the table is moved");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    move_node(on, s, taker);
    move_table(on, s, taker);

    uint8_t unread = s->received & (uint8_t)~times_from(s->now);
    uint8_t unread_by_all = unread & (uint8_t)~(1 << OTHER_TIME);
    for (int group = s->group; group <= TARGET; group++) {
        struct state next = *s;
        next.gaps[group] = unread_by_all | (on[UNION] ? s->gaps[group] : 0);
        take(on, taker, next, group == SOURCE ? "the source logs gaps" : "the target logs gaps");
    }

    struct state next = *s;
    next.own_gaps = unread | (on[UNION] ? s->own_gaps : 0);
    take(on, taker, next, "the leader logs gaps for the table");

    next = *s;
    if (next.now++ < TIME_MAX)
        take(on, taker, next, "the row is updated");
}

/* Only the versions of the old snapshot and of the present remain, and none for OTHER_TIME. */
static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->dropped == (times_from(1) & ~times_from(TIME_MAX));
}

static struct world world_at(int i)
{
    return (struct world){"one-row", "a reader, a job and a copy use one row", true, true, 84528};
}

static const struct planted planted[] = {
    {"one-row", {"tail"}, REFUSED},    {"one-row", {"union"}, COLLECTED},
    {"one-row", {"check"}, COLLECTED}, {"one-row", {"forward"}, COLLECTED},
    {"one-row", {"clip"}, REFUSED},    {"one-row", {"clamp"}, COLLECTED},
    {"one-row", {"scope"}, REFUSED},   {"one-row", {"carry"}, COLLECTED}};

const struct protocol protocol = PROTOCOL("gap_explorer", 1, NULL, NULL);
