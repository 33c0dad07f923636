/* copy_explorer.c: the model checker for copying a table to new tablets during writes
 * (resharding.md, T1 to T5).
 *
 * The model has one key, three writers that put or delete it in sequence, and a copier that runs up
 * to three rounds and a final one. When the copy replaces the table, both must have the same value.
 * Table locks and commits are atomic here, because schema_explorer and txn_explorer check them.
 */
#include <stdio.h>
#include <string.h>

#include "tests/model/explorer.h"

enum { WRITERS = 3, ROUNDS = 3, DELETED = 0, FIRST_VALUE = WRITERS + 1 };

enum rule { NOTED, AWAITED, DELETES, RISING, KEPT, LAST_ROUND, RULES };
static const struct rule_words rules[RULES] = {
    {"noted", "T2", "nothing commits at or below the timestamp of a round that has looked"},
    {"awaited", "T2", "a round waits for what is prepared at or below its timestamp"},
    {"deletes", "T3", "what was deleted since the round before is deleted in the copy"},
    {"rising", "T3", "each round writes above the one before"},
    {"kept", "T4", "no version is collected that a round has yet to see"},
    {"last-round", "T5", "the last round takes its timestamp behind the closed gate"},
};

enum violation { NONE, DIFFERS, STUCK };
static const char *const violations[] = {"none", "the copy says other than the table", "stuck"};

static const struct world world = {"copy", "three writers beside four rounds", true, true, 32460};

enum writer { IDLE, LOCKED, PREPARED };
enum copier { BETWEEN, READING, SWAPPED };

struct state {
    uint8_t violation, clock;
    /* The versions of the row in the source table, oldest first. */
    uint8_t n_versions, ts[1 + WRITERS], value[1 + WRITERS];
    uint8_t n_writers, writer, writer_ts;
    uint8_t copier, rounds, known, round_ts;
    bool gate, is_last;
    uint8_t copy_value, copy_stamp;
};

static void take(struct taker *taker, const struct state *next, const char *what)
{
    taker->take(taker, next, what);
}

static uint8_t newest_value(const struct state *s)
{
    return s->n_versions ? s->value[s->n_versions - 1] : DELETED;
}

static void move_writer(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->writer == IDLE && !s->gate && s->n_writers < WRITERS) {
        next.writer = LOCKED;
        next.n_writers++;
        take(taker, &next, "a writer locks the row");
    } else if (s->writer == LOCKED) {
        next.writer = PREPARED;
        next.writer_ts = ++next.clock;
        take(taker, &next, "he prepares");
    } else if (s->writer == PREPARED) {
        next.writer = IDLE;
        next.writer_ts = 0;
        take(taker, &next, "he aborts");
        next.ts[next.n_versions++] = s->writer_ts;
        take(taker, &next, "his delete is applied");
        next.value[s->n_versions] = s->n_writers;
        take(taker, &next, "his put is applied");
    }
}

/* Garbage-collects all versions of the row if its newest version is a deletion. */
static void collect(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (!s->n_versions || newest_value(s) != DELETED ||
        (on[KEPT] && s->rounds && s->ts[s->n_versions - 1] > s->known))
        return;
    next.n_versions = 0;
    memset(next.ts, 0, sizeof next.ts);
    memset(next.value, 0, sizeof next.value);
    take(taker, &next, "the row is collected");
}

static void read_round(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    int at = s->n_versions - 1;
    if (on[AWAITED] && s->writer == PREPARED && s->writer_ts <= s->round_ts)
        return;
    if (on[NOTED] && next.clock < s->round_ts)
        next.clock = s->round_ts;
    while (at >= 0 && s->ts[at] > s->round_ts)
        at--;
    if (at >= 0 && s->ts[at] > s->known && (s->value[at] != DELETED || on[DELETES])) {
        uint8_t stamp = (uint8_t)(2 * (on[RISING] ? s->rounds : 1) + (s->value[at] == DELETED));
        next.copy_value = stamp >= s->copy_stamp ? s->value[at] : s->copy_value;
        next.copy_stamp = stamp >= s->copy_stamp ? stamp : s->copy_stamp;
    }
    next.known = s->round_ts;
    next.copier = BETWEEN;
    take(taker, &next, "the round reads and writes");
}

static void move_copier(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->gate && (s->is_last || !on[LAST_ROUND])) {
        next.copier = SWAPPED;
        next.violation = s->copy_value == newest_value(s) ? NONE : DIFFERS;
        take(taker, &next, "the copy takes the table's place");
        return;
    }
    if (!s->gate && s->rounds && s->writer == IDLE) {
        next.gate = true;
        take(taker, &next, "the gate closes");
    }
    /* The copy round's timestamp may be ahead of this Raft group's clock, because it can come from
     * another group. */
    for (int ahead = 0; ahead < 2 && (s->gate || s->rounds < ROUNDS); ahead++) {
        next = *s;
        next.copier = READING;
        next.rounds++;
        next.is_last = s->gate;
        next.round_ts = (uint8_t)((s->clock > s->known ? s->clock : s->known) + ahead);
        take(taker, &next, "a round begins");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    if (s->copier == SWAPPED)
        return;
    move_writer(s, taker);
    collect(model, s, taker);
    if (s->copier == READING)
        read_round(model, s, taker);
    else
        move_copier(model, s, taker);
}

static void start(const void *model, void *state)
{
    struct state *s = memset(state, 0, sizeof *s);
    s->clock = s->ts[0] = s->n_versions = 1;
    s->value[0] = FIRST_VALUE;
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->copier == SWAPPED;
}

static struct world world_at(int i)
{
    return world;
}

static const struct planted planted[] = {
    {"copy", {"noted"}, DIFFERS},   {"copy", {"awaited"}, DIFFERS},
    {"copy", {"deletes"}, DIFFERS}, {"copy", {"rising"}, DIFFERS},
    {"copy", {"kept"}, DIFFERS},    {"copy", {"last-round"}, DIFFERS},
};

const struct protocol protocol = {
    .program = "copy_explorer",
    .rules = rules,
    .n_rules = RULES,
    .n_worlds = &(const int){1},
    .n_planted = COUNT(planted),
    .violations = violations,
    .stuck = STUCK,
    .planted = planted,
    .world = world_at,
    .machine = MACHINE(struct state, start, make_moves, is_at_rest),
};
