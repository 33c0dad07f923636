/* rewrite_explorer.c: the model checker for online table rewrites (online-rewrites.md).
 *
 * The source has three rows, each in its own tablet. A row's value is its key in the target, so
 * writers can move a key from one row to another and can create duplicates. The runner's progress
 * is durable, and it can crash between any two steps.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { ROWS = 3, KEYS = 3, WRITES = 4, ALL = (1 << ROWS) - 1 };

enum rule { SNAPSHOT, REMOVE_FIRST, ATOMIC, KEY_MAP, LAST_ROUND, AGE, RULES };
static const struct rule_words rules[RULES] = {
    {"snapshot", "A1", "a round reads all tablets at one timestamp"},
    {"remove_first", "A2", "a round removes all outdated rows before it inserts any"},
    {"atomic", "A3", "rows and their checkpoint commit together"},
    {"key_map", "A4", "a key that cannot be computed again is stored"},
    {"last_round", "A5", "the last round starts under the exclusive lock"},
    {"age", "A6", "the new table refuses snapshots from before the switch"},
};

enum violation { NONE, FALSE_DUPLICATE, WRONG_ROWS, STUCK };
static const char *const violations[] = {"none", "a duplicate that never existed was reported",
                                         "a reader saw wrong rows", "stuck"};

struct state {
    uint8_t violation;
    uint8_t source[ROWS], snapshot[ROWS], key_map[ROWS]; /* 0 stands for no row. */
    uint8_t target[KEYS + 1];                            /* One more than the row with the key. */
    uint8_t changed, to_remove, to_insert;               /* Each has a bit for every row. */
    uint8_t writes;
    bool had_duplicate, is_locked, is_last, has_stale_reader, is_over;
};

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){.source = {1, 2}, .changed = ALL};
}

static bool is_equal(const struct state *s)
{
    for (int key = 1; key <= KEYS; key++)
        for (int row = 0; row < ROWS; row++)
            if ((s->source[row] == key) != (s->target[key] == row + 1))
                return false;
    return true;
}

static void move_writer(const struct state *s, int row, struct taker *taker)
{
    for (int key = 0; key <= KEYS && s->writes < WRITES && !s->is_locked; key++) {
        struct state next = *s;
        next.source[row] = 0;
        next.had_duplicate |= key && memchr(next.source, key, ROWS);
        next.source[row] = (uint8_t)key;
        next.changed |= (uint8_t)(1 << row);
        next.writes++;
        taker_step(taker, &next, "a writer sets row %d to %d", row, key);
    }
}

static void move_worker(const bool *on, const struct state *s, int row, struct taker *taker)
{
    struct state next = *s;
    uint8_t bit = (uint8_t)(1 << row), key = on[SNAPSHOT] ? s->snapshot[row] : s->source[row];
    if (s->to_remove & bit) {
        next.target[on[KEY_MAP] ? s->key_map[row] : key] = 0;
        next.to_remove ^= bit;
        taker_step(taker, &next, "a worker removes row %d", row);
    } else if (s->to_insert & bit && !(on[REMOVE_FIRST] && s->to_remove)) {
        next.is_over = s->target[key];
        next.violation = next.is_over && !s->had_duplicate ? FALSE_DUPLICATE : NONE;
        next.target[key] = key ? (uint8_t)(row + 1) : 0;
        next.key_map[row] = key;
        if (!on[ATOMIC])
            taker_step(taker, &next, "a worker inserts row %d and crashes", row);
        next.to_insert ^= bit;
        taker_step(taker, &next, "a worker inserts row %d", row);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    struct state next = *s;
    if (s->is_over)
        return;
    for (int row = 0; row < ROWS; row++) {
        move_writer(s, row, taker);
        move_worker(on, s, row, taker);
    }
    next.has_stale_reader |= !on[AGE] && !is_equal(s);
    taker_step(taker, &next, "a reader takes a snapshot");
    next = *s;
    next.is_locked = !s->is_locked;
    next.is_last = false;
    taker_step(taker, &next, "the runner %s the lock", s->is_locked ? "loses" : "gets");
    if (s->to_insert)
        return;
    next = *s;
    memcpy(next.snapshot, s->source, ROWS);
    next.to_remove = next.to_insert = s->changed;
    next.changed = 0;
    next.is_last = s->is_locked;
    taker_step(taker, &next, "a round begins");
    next = *s;
    next.is_over = true;
    next.violation = is_equal(s) && !s->has_stale_reader ? NONE : WRONG_ROWS;
    if (on[LAST_ROUND] ? s->is_last : s->is_locked)
        taker_step(taker, &next, "the switch commits");
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->is_over;
}

static struct world world_at(int i)
{
    return (struct world){"keys", "four writes move three keys between three rows", true, true,
                          339819};
}

static const struct planted planted[] = {
    {"keys", {"snapshot"}, FALSE_DUPLICATE}, {"keys", {"remove_first"}, FALSE_DUPLICATE},
    {"keys", {"atomic"}, FALSE_DUPLICATE},   {"keys", {"key_map"}, WRONG_ROWS},
    {"keys", {"last_round"}, WRONG_ROWS},    {"keys", {"age"}, WRONG_ROWS}};

const struct protocol protocol = PROTOCOL("rewrite_explorer", 1, start, NULL);
