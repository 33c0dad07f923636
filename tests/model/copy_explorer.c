/* copy_explorer.c: the model checker for copying a table to new tablets during writes
 * (resharding.md, T1 to T9).
 *
 * The model has one key, three writers that put or delete it in sequence, and a copier that runs up
 * to three rounds and a final one. When the copy replaces the table, both must have the same value.
 * Table locks and commits are atomic here, because schema_explorer and txn_explorer check them.
 *
 * In the scenario "versions", the copy keeps every version with its commit timestamp, and must
 * agree with the table at every snapshot that may still be in use. A change of leader means that an
 * entry is sent again, so a duplicate may arrive at any time. The target's leader also compacts the
 * copy, and drops it if the copier's lock is gone.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { WRITERS = 3, ROUNDS = 3, DELETED = 0, FIRST_VALUE = WRITERS + 1 };

enum rule {
    NOTED,
    AWAITED,
    DELETES,
    RISING,
    KEPT,
    LAST_ROUND,
    HISTORY,
    WHOLE,
    NUMBERED,
    AGE,
    LOCK,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"noted", "T2", "nothing commits at or below the timestamp of a round that has looked"},
    {"awaited", "T2", "a round waits for what is prepared at or below its timestamp"},
    {"deletes", "T3", "what was deleted since the round before is deleted in the copy"},
    {"rising", "T3", "each round writes above the one before"},
    {"kept", "T4", "no version is collected that a round has yet to see"},
    {"last-round", "T5", "the last round takes its timestamp behind the closed gate"},
    {"history", "T6", "the first round copies all versions above the collection threshold"},
    {"whole", "T7", "the versions of a key in one round are one log entry"},
    {"numbered", "T7", "an entry of an earlier round is refused"},
    {"age", "T8", "the copy refuses snapshots whose versions it lacks"},
    {"lock", "T9", "the commit verifies the replicated lock on the copy"},
};

enum violation { NONE, DIFFERS, REFUSED, STUCK };
static const char *const violations[] = {"none", "the copy says other than the table",
                                         "a live snapshot is refused", "stuck"};

static const struct world worlds[] = {
    {"copy", "three writers beside four rounds", true, true, 32460},
    {"versions", "old snapshots, duplicates, compaction and a lost lock", true, true, 283982},
};

struct model {
    bool on[RULES];
    bool keeps_versions;
};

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
    /* The remaining fields belong to the scenario "versions". A set of versions has a bit for each
     * index of `ts`, from which nothing is removed there. */
    uint8_t threshold;     /* The garbage collection threshold, which no live snapshot is below. */
    uint8_t copied;        /* The versions in the copy. */
    uint8_t unsent;        /* The versions that the current round has yet to write. */
    uint8_t complete_from; /* The copy refuses older snapshots. */
    uint8_t duplicate, duplicate_round, applied_round;
    bool is_lock_lost, is_truncated;
};

static uint8_t newest_value(const struct state *s)
{
    return s->n_versions ? s->value[s->n_versions - 1] : DELETED;
}

static void move_writer(const struct state *s, int writers, struct taker *taker)
{
    struct state next = *s;
    if (s->writer == IDLE && !s->gate && s->n_writers < writers) {
        next.writer = LOCKED;
        next.n_writers++;
        taker->take(taker, &next, "a writer locks the row");
    } else if (s->writer == LOCKED) {
        next.writer = PREPARED;
        next.writer_ts = ++next.clock;
        taker->take(taker, &next, "he prepares");
    } else if (s->writer == PREPARED) {
        next.writer = IDLE;
        next.writer_ts = 0;
        taker->take(taker, &next, "he aborts");
        next.ts[next.n_versions++] = s->writer_ts;
        taker->take(taker, &next, "his delete is applied");
        next.value[s->n_versions] = s->n_writers;
        taker->take(taker, &next, "his put is applied");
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
    taker->take(taker, &next, "the row is collected");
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
    taker->take(taker, &next, "the round reads and writes");
}

static void move_copier(const bool *on, const struct state *s, int rounds, struct taker *taker)
{
    struct state next = *s;
    if (s->gate && (s->is_last || !on[LAST_ROUND])) {
        next.copier = SWAPPED;
        next.violation = s->copy_value == newest_value(s) ? NONE : DIFFERS;
        taker->take(taker, &next, "the copy takes the table's place");
        return;
    }
    if (!s->gate && s->rounds && s->writer == IDLE) {
        next.gate = true;
        taker->take(taker, &next, "the gate closes");
    }
    /* The copy round's timestamp may be ahead of this Raft group's clock, because it can come from
     * another group. */
    for (int ahead = 0; ahead < 2 && (s->gate || s->rounds < rounds); ahead++) {
        next = *s;
        next.copier = READING;
        next.rounds++;
        next.is_last = s->gate;
        next.round_ts = (uint8_t)((s->clock > s->known ? s->clock : s->known) + ahead);
        taker->take(taker, &next, "a round begins");
    }
}

/* ---- a copy that keeps versions ---- */

enum { VERSIONS_WRITERS = 2, VERSIONS_ROUNDS = 2, ALL_VERSIONS = 0xff };

/* Returns the index of the newest of `versions` at or below `ts`, or -1. */
static int version_at(const struct state *s, uint8_t versions, uint8_t ts)
{
    int at = s->n_versions - 1;
    while (at >= 0 && (!(versions >> at & 1) || s->ts[at] > ts))
        at--;
    return at;
}

static uint8_t value_at(const struct state *s, uint8_t versions, uint8_t ts)
{
    int at = version_at(s, versions, ts);
    return at < 0 ? DELETED : s->value[at];
}

static void read_versions(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->writer == PREPARED && s->writer_ts <= s->round_ts)
        return;
    uint8_t floor = s->known ? s->known : on[HISTORY] ? s->threshold : s->round_ts;
    int base = s->known ? -1 : version_at(s, ALL_VERSIONS, floor);
    for (int i = 0; i < s->n_versions; i++)
        if ((s->ts[i] > floor && s->ts[i] <= s->round_ts) || (i == base && s->value[i] != DELETED))
            next.unsent |= (uint8_t)(1 << i);
    if (!s->known)
        next.complete_from = floor;
    next.clock = s->clock > s->round_ts ? s->clock : s->round_ts;
    next.known = s->round_ts;
    next.copier = BETWEEN;
    taker->take(taker, &next, "the round reads");
    int newest = version_at(s, next.unsent, s->round_ts);
    if (newest < 0 || next.unsent == 1 << newest)
        return;
    next.unsent = (uint8_t)(1 << newest);
    next.is_truncated = true;
    if (on[AGE])
        next.complete_from = s->ts[newest];
    taker->take(taker, &next, "the round reads more versions than an entry holds");
}

static void send_versions(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    uint8_t entry = on[WHOLE] ? s->unsent : (uint8_t)(1 << version_at(s, s->unsent, UINT8_MAX));
    next.unsent &= (uint8_t)~entry;
    next.copied |= entry;
    next.applied_round = s->rounds;
    taker->take(taker, &next, "an entry is applied");
    next.duplicate = entry;
    next.duplicate_round = s->rounds;
    taker->take(taker, &next, "an entry is applied, and sent again to a new leader");
}

static void move_target(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->duplicate) {
        if (!on[NUMBERED] || s->duplicate_round >= s->applied_round)
            next.copied |= s->duplicate;
        next.duplicate = next.duplicate_round = 0;
        taker->take(taker, &next, "the duplicate arrives");
    }
    next = *s;
    int at = version_at(s, s->copied, s->threshold);
    if (at >= 0)
        next.copied &= (uint8_t)(ALL_VERSIONS << (at + (s->value[at] == DELETED)));
    if (next.copied != s->copied)
        taker->take(taker, &next, "the copy is compacted");
    next = *s;
    /* The copier's own snapshots hold the threshold back only as far as T4 demands. */
    if (s->threshold < (s->copier == READING && !s->known ? s->round_ts
                        : s->rounds                       ? s->known
                                                          : s->clock)) {
        next.threshold++;
        taker->take(taker, &next, "the collection threshold rises");
    }
    if (s->is_lock_lost)
        return;
    next = *s;
    next.is_lock_lost = true;
    next.copied = 0;
    taker->take(taker, &next, "the lock is lost, and the copy is dropped and later forgotten");
}

static void swap_versions(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.copier = SWAPPED;
    if (s->is_lock_lost && on[LOCK]) {
        taker->take(taker, &next, "the commit fails");
        return;
    }
    if (s->complete_from > s->threshold && !s->is_truncated)
        next.violation = REFUSED;
    for (uint8_t ts = s->threshold; ts <= s->clock; ts++)
        if (ts >= s->complete_from && value_at(s, s->copied, ts) != value_at(s, ALL_VERSIONS, ts))
            next.violation = DIFFERS;
    taker->take(taker, &next, "the copy takes the table's place");
}

static void move_versions(const bool *on, const struct state *s, struct taker *taker)
{
    move_writer(s, VERSIONS_WRITERS, taker);
    move_target(on, s, taker);
    if (s->copier == READING)
        read_versions(on, s, taker);
    else if (s->unsent)
        send_versions(on, s, taker);
    else if (s->is_last)
        swap_versions(on, s, taker);
    else
        move_copier(on, s, VERSIONS_ROUNDS, taker);
}

/* ---- both scenarios ---- */

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    if (s->copier == SWAPPED)
        return;
    if (m->keeps_versions) {
        move_versions(m->on, s, taker);
        return;
    }
    move_writer(s, WRITERS, taker);
    collect(m->on, s, taker);
    if (s->copier == READING)
        read_round(m->on, s, taker);
    else
        move_copier(m->on, s, ROUNDS, taker);
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    memcpy(model.on, on, sizeof model.on);
    model.keeps_versions = i == 1;
    return &model;
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    s->clock = s->ts[0] = s->n_versions = 1;
    s->value[0] = FIRST_VALUE;
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->copier == SWAPPED;
}

static struct world world_at(int i)
{
    return worlds[i];
}

static const struct planted planted[] = {
    {"copy", {"noted"}, DIFFERS},        {"copy", {"awaited"}, DIFFERS},
    {"copy", {"deletes"}, DIFFERS},      {"copy", {"rising"}, DIFFERS},
    {"copy", {"kept"}, DIFFERS},         {"copy", {"last-round"}, DIFFERS},
    {"versions", {"history"}, REFUSED},  {"versions", {"whole"}, DIFFERS},
    {"versions", {"numbered"}, DIFFERS}, {"versions", {"age"}, DIFFERS},
    {"versions", {"lock"}, DIFFERS},
};

const struct protocol protocol = PROTOCOL("copy_explorer", COUNT(worlds), start, make_model);
