/* backfill_explorer.c: the model checker for concurrent index builds (index-builds.md).
 *
 * Each of two rows has or lacks one indexed value, and has a writer that changes this any number of
 * times. In a unique index, both rows have the same key. A commit reaches the table before it is
 * resolved in the index. Two runners, of which either may have been deposed, take snapshots and
 * send entries at any time, also after the index has become valid. An entry in flight may be lost,
 * and compaction may remove a tombstone.
 *
 * The model has no timestamps. Each runner has the entries as of its snapshot, and a flag for each
 * key that has a newer version.
 */
#include "tests/model/explorer.h"

enum rule { NEWER, THRESHOLD, LOCKED, LATCH, RECHECK, TOMBSTONE, KEY_LOCK, RULES };
static const struct rule_words rules[RULES] = {
    {"newer", "N2", "a key with a version above the snapshot is not written"},
    {"threshold", "N2", "a snapshot below the garbage collection threshold is refused"},
    {"locked", "N3", "a locked key is not written, and is no duplicate"},
    {"latch", "N3", "no key of a request can be locked until its log entry is applied"},
    {"recheck", "N4", "the row of a changed unique key is read again"},
    {"tombstone", "N5", "a writer deletes a unique key that has no entry"},
    {"key-lock", "N5", "a writer locks a unique key that has the entry of another row"},
};

enum violation { NONE, SURPLUS, MISSING, FALSE_DUPLICATE, STUCK };
static const char *const violations[] = {"none", "an entry has no row",
                                         "a row that the build has passed has no entry",
                                         "a duplicate is reported that did not exist", "stuck"};

static const struct world worlds[] = {
    {"plain", "an index whose keys contain the primary key", true, true, 0},
    {"unique", "a unique index on a table that starts with a duplicate", true, true, 0},
};

enum { ROWS = 2, RUNNERS = 2 };
enum phase { IDLE, ACTIVE, COMMITTED };

struct model {
    const bool *on;
    bool is_unique;
};

struct writer {
    uint8_t phase, has_lock, writes;
    uint8_t seen_by; /* A bit for each runner whose snapshot includes the unresolved commit. */
};

/* An entry is 0, or 1 plus the number of its row. */
struct runner {
    uint8_t has_row[ROWS], entry[ROWS], has_newer[ROWS];
};

struct state {
    uint8_t violation;
    uint8_t has_row[ROWS], entry[ROWS], is_passed[ROWS];
    uint8_t in_flight; /* The entry that the leader has accepted but not applied. */
    struct writer writers[ROWS];
    struct runner runners[RUNNERS];
};

static int key_of(const struct model *m, int row)
{
    return m->is_unique ? 0 : row;
}

static bool is_locked(const struct model *m, const struct state *s, int row)
{
    return s->writers[row].has_lock || (m->is_unique && s->writers[!row].has_lock);
}

static bool is_latched(const struct model *m, const struct state *s, int row)
{
    return s->in_flight && key_of(m, s->in_flight - 1) == key_of(m, row);
}

static void take(const struct model *m, struct taker *taker, struct state next, const char *words,
                 int number)
{
    for (int row = 0; row < ROWS; row++) {
        bool has_entry = next.entry[key_of(m, row)] == row + 1;
        if (next.writers[row].phase == COMMITTED)
            continue;
        if (has_entry && !next.has_row[row])
            next.violation = SURPLUS;
        if (!has_entry && next.has_row[row] && next.is_passed[row])
            next.violation = MISSING;
    }
    taker_step(taker, &next, "%s %d", words, number);
}

static void put_version(struct state *s, int key, int entry, int seen_by)
{
    s->entry[key] = (uint8_t)entry;
    for (int r = 0; r < RUNNERS; r++) {
        if (seen_by >> r & 1)
            s->runners[r].entry[key] = (uint8_t)entry;
        else
            s->runners[r].has_newer[key] = true;
    }
}

static void begin_write(const struct model *m, const struct state *s, int row, struct taker *taker)
{
    int entry = s->entry[key_of(m, row)];
    if (is_locked(m, s, row) || (m->on[LATCH] && is_latched(m, s, row)) ||
        (!s->has_row[row] && entry))
        return;
    bool writes =
        !s->has_row[row] || !m->is_unique || (entry ? entry == row + 1 : m->on[TOMBSTONE]);
    struct state next = *s;
    next.writers[row] = (struct writer){ACTIVE, writes || m->on[KEY_LOCK], writes, 0};
    take(m, taker, next, s->has_row[row] ? "a writer deletes row" : "a writer inserts row", row);
}

static void move_writer(const struct model *m, const struct state *s, int row, struct taker *taker)
{
    const struct writer *w = &s->writers[row];
    struct state next = *s;
    if (w->phase == IDLE) {
        begin_write(m, s, row, taker);
        return;
    }
    if (w->phase == COMMITTED && w->writes)
        put_version(&next, key_of(m, row), s->has_row[row] ? row + 1 : 0, w->seen_by);
    next.writers[row] = (struct writer){0};
    take(m, taker, next, "the index learns the outcome for row", row);
    if (w->phase == ACTIVE) {
        next = *s;
        next.has_row[row] = !s->has_row[row];
        next.writers[row].phase = COMMITTED;
        take(m, taker, next, "the writer commits row", row);
    }
}

static void send_entry(const struct model *m, const struct state *s, const struct runner *r,
                       int row, struct taker *taker)
{
    int key = key_of(m, row);
    bool is_newer = m->on[NEWER] && r->has_newer[key];
    struct state next = *s;
    if (m->is_unique ? r->entry[key] == row + 1 : is_newer)
        next.is_passed[row] = true;
    else if (m->on[LOCKED] && is_locked(m, s, row))
        return;
    else if (m->is_unique && r->entry[key])
        next.violation = r->has_row[!row] ? NONE : FALSE_DUPLICATE;
    else if (is_newer)
        next.is_passed[row] |= !m->on[RECHECK];
    else
        next.in_flight = (uint8_t)(row + 1);
    take(m, taker, next, "the leader judges the entry of row", row);
}

static void move_runner(const struct model *m, const struct state *s, int r, struct taker *taker)
{
    struct state next = *s;
    for (int row = 0; row < ROWS; row++) {
        next.runners[r].has_row[row] = s->has_row[row];
        next.runners[r].entry[row] = s->entry[row];
        next.runners[r].has_newer[row] = false;
        next.is_passed[row] |= !s->has_row[row];
        next.writers[row].seen_by |= (uint8_t)((s->writers[row].phase == COMMITTED) << r);
        if (s->runners[r].has_row[row] && !s->in_flight)
            send_entry(m, s, &s->runners[r], row, taker);
    }
    take(m, taker, next, "a snapshot is taken by runner", r);
}

static void drop_tombstone(const struct model *m, const struct state *s, int key,
                           struct taker *taker)
{
    struct state next = *s;
    for (struct runner *r = next.runners; r < next.runners + RUNNERS; r++) {
        if (r->has_newer[key] && m->on[THRESHOLD])
            *r = (struct runner){0};
        else if (r->has_newer[key])
            r->has_newer[key] = r->entry[key] = 0;
    }
    take(m, taker, next, "compaction drops the versions of key", key);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int row = 0; row < ROWS; row++) {
        move_writer(model, s, row, taker);
        if (!s->entry[row])
            drop_tombstone(model, s, row, taker);
    }
    for (int r = 0; r < RUNNERS; r++)
        move_runner(model, s, r, taker);
    if (!s->in_flight)
        return;
    int row = s->in_flight - 1;
    struct state next = *s;
    next.in_flight = 0;
    take(model, taker, next, "the log loses the entry of row", row);
    put_version(&next, key_of(model, row), row + 1, 0);
    next.is_passed[row] = true;
    take(model, taker, next, "the log applies the entry of row", row);
}

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){.has_row = {true, true}};
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->is_passed[0] && s->is_passed[1];
}

static struct world world_at(int i)
{
    return worlds[i];
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, i == 1};
    return &model;
}

static const struct planted planted[] = {
    {"plain", {"newer"}, SURPLUS},     {"plain", {"threshold"}, SURPLUS},
    {"plain", {"locked"}, SURPLUS},    {"plain", {"latch"}, SURPLUS},
    {"unique", {"recheck"}, MISSING},  {"unique", {"tombstone"}, SURPLUS},
    {"unique", {"key-lock"}, SURPLUS},
};

const struct protocol protocol = PROTOCOL("backfill_explorer", COUNT(worlds), start, make_model);
