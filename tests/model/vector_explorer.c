/* vector_explorer.c: the model checker for the maintenance of vector indexes (vector-indexes.md).
 *
 * Each row has a writer that sets, replaces and removes its vector any number of times, at
 * REPEATABLE READ or READ COMMITTED. A writer may roll back to a savepoint, and may keep its locks
 * for any time, as a prepared transaction does. Maintainers create, retire and remove partitions
 * and move entries in any order, which covers splits, merges and reassignments. Any transaction may
 * abort, as it does after a crash or the loss of a lock (transactions.md, L3).
 *
 * Commits are atomic, so every snapshot is an earlier state, and an invariant of all states also
 * holds for old snapshots. Resharding copies all versions (resharding.md, T6) and changes no state.
 */
#include "tests/model/explorer.h"

enum rule {
    PIN,
    VISIBLE,
    NEWEST,
    QUIET,
    SERIAL,
    UNCHANGED,
    EMPTY,
    SKIP,
    RESUME,
    TOMBSTONE,
    RECHECK,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"pin", "Q1", "a writer holds KEY SHARE on the partition of a new entry"},
    {"visible", "Q2", "a writer uses only partitions that its snapshot has"},
    {"newest", "Q3", "a writer uses the newest version of a locator"},
    {"quiet", "Q3", "a newer locator is no conflict for a writer"},
    {"serial", "Q4", "a maintainer locks the header before it takes its snapshot"},
    {"unchanged", "Q5", "an entry moves only if its locator is unchanged since the snapshot"},
    {"empty", "Q6", "a partition is found empty after it has been locked"},
    {"skip", "Q7", "a maintainer waits for no lock"},
    {"resume", "Q7", "any maintainer continues with a retired partition"},
    {"tombstone", "Q8", "a writer deletes a missing locator of an invalid index"},
    {"recheck", "Q9", "a search drops repeated rows and rows that are not indexed"},
};

enum violation { NONE, MISMATCH, UNREACHABLE, WRONG_SEARCH, DISTURBS, STUCK };
static const char *const violations[] = {"none",
                                         "a row, its locator and its entries disagree",
                                         "an entry has no partition",
                                         "an exhaustive search differs from a table scan",
                                         "maintenance waits for a user or fails one",
                                         "a retired partition is never removed"};

static const struct world worlds[] = {
    {"split", "a writer and a maintainer", true, true, 0},
    {"build", "a writer and a concurrent build", true, true, 0},
    {"rivals", "a writer and two maintainers", true, true, 0},
    {"rows", "two writers and a maintainer", false, false, 0},
};

/* Partition 0 is the overflow partition, which always exists. */
enum { ROWS = 2, MAINTAINERS = 2, PARTITIONS = 3, VECTORS = 2 };
enum partition_state { UNBORN, ACTIVE, RETIRED, REMOVED };

struct model {
    const bool *on;
    int rows, maintainers;
    bool is_building;
};

/* A vector or code of 0 is absent. A locator is 0, or 1 plus a partition. */
struct row {
    uint8_t vector, locator, codes[PARTITIONS];
};

struct writer {
    uint8_t is_active, has_locator_lock, has_newer_locator, must_insert, has_written;
    uint8_t visible, pinned, written; /* A bit for each partition. */
    struct row seen, own;
};

enum action { IDLE, PLANS_MOVE, MOVES, PLANS_REMOVAL, REMOVES };
struct maintainer {
    uint8_t action, row, vector, from, partition, has_newer_locator;
};

struct state {
    uint8_t violation, is_unfilled, is_abandoned, partitions[PARTITIONS];
    struct row rows[ROWS];
    struct writer writers[ROWS];
    struct maintainer maintainers[MAINTAINERS];
};

static uint8_t list_partitions(const struct state *s)
{
    uint8_t all = 0;
    for (int p = 0; p < PARTITIONS; p++)
        all |= (s->partitions[p] == ACTIVE || s->partitions[p] == RETIRED) << p;
    return all;
}

static bool search_is_right(const struct model *m, const struct writer *w)
{
    int vector = w->has_written ? w->own.vector : w->seen.vector, found = 0;
    bool has_code = false;
    for (int p = 0; p < PARTITIONS; p++) {
        int code = w->written >> p & 1 ? w->own.codes[p] : w->seen.codes[p];
        found += w->visible >> p & 1 && code;
        has_code |= w->visible >> p & 1 && code == vector;
    }
    return (!vector || has_code) && (m->on[RECHECK] || found == (vector != 0));
}

static void take(const struct model *m, struct taker *taker, struct state s, const char *what,
                 int n)
{
    for (int r = 0; r < m->rows; r++) {
        const struct row *row = &s.rows[r];
        if (row->locator ? !row->vector : row->vector && !s.is_unfilled)
            s.violation = MISMATCH;
        for (int p = 0; p < PARTITIONS; p++) {
            if (row->codes[p] != (row->locator == p + 1 ? row->vector : 0))
                s.violation = MISMATCH;
            else if (row->codes[p] && !(list_partitions(&s) >> p & 1))
                s.violation = UNREACHABLE;
        }
        if (!r && !m->is_building && !s.writers[r].must_insert &&
            !search_is_right(m, &s.writers[r]))
            s.violation = WRONG_SEARCH;
    }
    taker_step(taker, &s, "%s %d", what, n);
}

static bool maintainer_holds(const struct state *s, enum action action, int number)
{
    for (const struct maintainer *j = s->maintainers; j < s->maintainers + MAINTAINERS; j++)
        if (j->action == action && (action == MOVES ? j->row : j->partition) == number)
            return true;
    return false;
}

static void set_locator(struct state *s, int r, int locator)
{
    s->rows[r].locator = (uint8_t)locator;
    s->writers[r].has_newer_locator = !r && s->writers[r].is_active;
    for (struct maintainer *j = s->maintainers; j < s->maintainers + MAINTAINERS; j++)
        j->has_newer_locator |= j->action == PLANS_MOVE && j->row == r;
}

/* ---- writers ---- */

static void remove_entry(const struct model *m, struct state next, int r, struct taker *taker)
{
    struct writer *w = &next.writers[r];
    int locator = w->has_locator_lock ? w->own.locator
                  : m->on[NEWEST]     ? next.rows[r].locator
                                      : w->seen.locator;
    if (w->has_newer_locator && !m->on[QUIET])
        next.violation = DISTURBS;
    if (locator) {
        w->written |= 1 << (locator - 1);
        w->own.codes[locator - 1] = 0;
    }
    w->has_locator_lock |= locator || (m->is_building && m->on[TOMBSTONE]);
    w->has_written = true;
    w->own.locator = 0;
    for (int vector = 0; vector <= VECTORS / m->rows; vector++) {
        w->own.vector = (uint8_t)vector;
        w->must_insert = vector != 0;
        take(m, taker, next, "a writer removes its entry and sets the vector", vector);
    }
}

static void insert_entry(const struct model *m, struct state next, int r, int p,
                         struct taker *taker)
{
    struct writer *w = &next.writers[r];
    if (next.partitions[p] != ACTIVE || maintainer_holds(&next, REMOVES, p) ||
        (m->on[VISIBLE] && !(w->visible >> p & 1)))
        return;
    w->pinned |= (p && m->on[PIN]) << p;
    w->written |= 1 << p;
    w->own.codes[p] = w->own.vector;
    w->own.locator = (uint8_t)(p + 1);
    w->has_locator_lock = true;
    w->must_insert = false;
    take(m, taker, next, "a writer inserts into partition", p);
}

static void end_writer(const struct model *m, const struct state *s, int r, struct taker *taker)
{
    const struct writer *w = &s->writers[r];
    struct state next = *s;
    next.writers[r] = (struct writer){.is_active = true,
                                      .has_newer_locator = w->has_newer_locator,
                                      .visible = w->visible,
                                      .seen = w->seen};
    take(m, taker, next, "a savepoint is restored by writer", r);
    next.writers[r] = (struct writer){0};
    take(m, taker, next, "an abort ends writer", r);
    if (w->must_insert || !w->has_written)
        return;
    next.rows[r].vector = w->own.vector;
    for (int p = 0; p < PARTITIONS; p++)
        if (w->written >> p & 1)
            next.rows[r].codes[p] = w->own.codes[p];
    if (w->has_locator_lock)
        set_locator(&next, r, w->own.locator);
    take(m, taker, next, "a commit ends writer", r);
}

static void move_writer(const struct model *m, const struct state *s, int r, struct taker *taker)
{
    const struct writer *w = &s->writers[r];
    struct state next = *s;
    next.writers[r].is_active = true;
    next.writers[r].has_newer_locator = false;
    if (!r) /* Only the first writer searches, which keeps the states few. */
        next.writers[r].seen = s->rows[r];
    next.writers[r].visible = list_partitions(s);
    if (!w->must_insert)
        take(m, taker, next, "a snapshot is taken by writer", r);
    if (!w->is_active)
        return;
    end_writer(m, s, r, taker);
    if (maintainer_holds(s, MOVES, r))
        return;
    if (!w->must_insert)
        remove_entry(m, *s, r, taker);
    for (int p = 0; w->must_insert && p < PARTITIONS; p++)
        insert_entry(m, *s, r, p, taker);
}

/* ---- maintainers ---- */

static bool is_empty(const struct state *s, int p)
{
    return !s->rows[0].codes[p] && !s->rows[1].codes[p];
}

static void plan(const struct model *m, const struct state *s, int j, int p, struct taker *taker)
{
    struct state next = *s;
    if (p && s->partitions[p] < RETIRED) {
        next.partitions[p]++;
        take(m, taker, next, "a maintainer creates or retires partition", p);
    }
    next = *s;
    next.maintainers[j] = (struct maintainer){.action = PLANS_REMOVAL, .partition = (uint8_t)p};
    if (s->partitions[p] == RETIRED && is_empty(s, p) && !s->is_abandoned)
        take(m, taker, next, "a maintainer plans to remove partition", p);
    for (int r = 0; s->partitions[p] == ACTIVE && r < m->rows; r++) {
        const struct row *row = &s->rows[r];
        next.maintainers[j] =
            (struct maintainer){PLANS_MOVE, (uint8_t)r, row->vector, row->locator, (uint8_t)p};
        if (row->vector && row->locator != p + 1)
            take(m, taker, next, "a maintainer reads a row for partition", p);
    }
}

static void lock(const struct model *m, struct state next, int number, struct taker *taker)
{
    struct maintainer *j = &next.maintainers[number];
    bool moves = j->action == PLANS_MOVE;
    bool is_held = moves ? next.writers[j->row].has_locator_lock
                         : (next.writers[0].pinned | next.writers[1].pinned) >> j->partition & 1;
    if ((is_held && m->on[SKIP]) || (moves && maintainer_holds(&next, MOVES, j->row)))
        return;
    if (is_held)
        next.violation = DISTURBS;
    if (moves && j->has_newer_locator && m->on[UNCHANGED]) {
        next.is_unfilled = false; /* A build leaves this row to its writer. */
        *j = (struct maintainer){0};
    } else if (moves || !m->on[EMPTY] || is_empty(&next, j->partition)) {
        j->action++;
    }
    take(m, taker, next, "a lock is requested by maintainer", number);
}

static void move_maintainer(const struct model *m, const struct state *s, int number,
                            struct taker *taker)
{
    const struct maintainer *j = &s->maintainers[number];
    if (j->action == IDLE) {
        for (int p = 0; p < PARTITIONS && !(m->on[SERIAL] && s->maintainers[!number].action); p++)
            plan(m, s, number, p, taker);
        return;
    }
    struct state next = *s;
    next.maintainers[number] = (struct maintainer){0};
    next.is_abandoned = !m->on[RESUME];
    take(m, taker, next, "a crash ends maintainer", number);
    next.is_abandoned = s->is_abandoned;
    if (j->action == MOVES) {
        if (j->from)
            next.rows[j->row].codes[j->from - 1] = 0;
        next.rows[j->row].codes[j->partition] = j->vector;
        next.is_unfilled = false;
        set_locator(&next, j->row, j->partition + 1);
        take(m, taker, next, "an entry moves to partition", j->partition);
    } else if (j->action == REMOVES) {
        next.partitions[j->partition] = REMOVED;
        take(m, taker, next, "a maintainer removes partition", j->partition);
    } else {
        lock(m, *s, number, taker);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    struct state next = *(const struct state *)from;
    next.is_unfilled = false;
    if (m->is_building && (!next.rows[0].vector || next.rows[0].locator))
        take(m, taker, next, "the build has nothing to do for row", 0);
    for (int r = 0; r < m->rows; r++)
        move_writer(m, from, r, taker);
    for (int j = 0; j < m->maintainers; j++)
        move_maintainer(m, from, j, taker);
}

static void start(const void *model, void *state)
{
    const struct model *m = model;
    struct state *s = state;
    *s = (struct state){.is_unfilled = m->is_building, .partitions = {ACTIVE, ACTIVE}};
    s->rows[0].vector = m->is_building;
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return !s->is_unfilled && s->partitions[1] != RETIRED && s->partitions[2] != RETIRED;
}

static struct world world_at(int i)
{
    return worlds[i];
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, 1 + (i == 3), 1 + (i == 2), i == 1};
    return &model;
}

static const struct planted planted[] = {
    {"split", {"pin"}, UNREACHABLE},      {"split", {"visible"}, WRONG_SEARCH},
    {"split", {"newest"}, MISMATCH},      {"split", {"quiet"}, DISTURBS},
    {"rivals", {"serial"}, UNREACHABLE},  {"split", {"unchanged"}, MISMATCH},
    {"split", {"empty"}, UNREACHABLE},    {"split", {"skip"}, DISTURBS},
    {"split", {"resume"}, STUCK},         {"build", {"tombstone"}, MISMATCH},
    {"split", {"recheck"}, WRONG_SEARCH},
};

const struct protocol protocol = PROTOCOL("vector_explorer", COUNT(worlds), start, make_model);
