/* trim_explorer.c: the model checker for the files of key ranges that move (ranges.md, N8 and N9).
 *
 * A key moves to a second group, back, and there again. Each write replaces the version before it,
 * as garbage collection does. The majority applies both logs in order, and trims at once. One more
 * node lags and crashes. It flushes its trees and its state stores separately, so it can replay
 * entries with files that are ahead of its state.
 */
#include "tests/model/explorer.h"

enum { GROUPS = 2, LOG_LENGTH = 7 };

enum rule {
    FROZEN,
    SOURCE_AHEAD,
    READ_AHEAD,
    TRIM_AHEAD,
    TRIM_FLUSH,
    TRIM_FIRST,
    SPREAD,
    PENDING,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"frozen", "N8", "a replica gives its files only between RELEASE and FORGET"},
    {"source-ahead", "N8", "a tree that is ahead of the applied index gives no files"},
    {"read-ahead", "N8", "a tree that is ahead of the applied index serves no reads"},
    {"trim-ahead", "N9", "a tree that is ahead of the applied index is not trimmed"},
    {"trim-flush", "N9", "trimming first makes a flushed index at or above FORGET durable"},
    {"trim-first", "N9", "a tree is trimmed before it adopts keys again"},
    {"spread", "N9", "FORGET waits until a majority of the target has the rows"},
    {"pending", "N18", "a checkpoint waits for the flush of an adoption"},
};

enum violation { NONE, LOST_ROW, OLD_ROW, STUCK };
static const char *const violations[] = {"none", "a replica lacks a row that it keeps",
                                         "a removed version returns", "stuck"};

enum command { START, WRITE, RELEASE, FORGET, ADOPT };

struct entry {
    enum command command;
    uint8_t rows; /* The versions that the group keeps after the entry, one bit for each. */
    /* The index in the other log of the RELEASE for an ADOPT, or of the ADOPT for a FORGET. */
    uint8_t other_index;
};

static const struct entry logs[GROUPS][LOG_LENGTH + 1] = {
    {{START},
     {WRITE, 1},
     {RELEASE, 1},
     {FORGET, 0, 1},
     {ADOPT, 2, 3},
     {WRITE, 4},
     {RELEASE, 4},
     {FORGET, 0, 5}},
    {{START},
     {ADOPT, 1, 2},
     {WRITE, 2},
     {RELEASE, 2},
     {FORGET, 0, 4},
     {ADOPT, 4, 6},
     {WRITE, 8},
     {WRITE, 16}},
};

struct replica {
    uint8_t applied, rows;
    uint8_t saved, flushed, flushed_rows; /* These survive a crash. */
};

struct state {
    uint8_t majority[GROUPS]; /* Its applied indexes. */
    struct replica replicas[GROUPS];
    uint8_t violation;
};

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->replicas[0].applied == LOG_LENGTH && s->replicas[1].applied == LOG_LENGTH;
}

static bool is_ahead(const struct replica *replica)
{
    return replica->flushed > replica->applied;
}

static void take(const bool *on, struct taker *taker, struct state next, int g, const char *what)
{
    const struct replica *replica = &next.replicas[g];
    uint8_t kept = logs[g][replica->applied].rows;
    if (kept && is_ahead(replica)) {
        if (!on[READ_AHEAD] && !replica->rows)
            next.violation = LOST_ROW;
    } else if (kept && replica->rows != kept) {
        next.violation = replica->rows & kept ? OLD_ROW : LOST_ROW;
    }
    taker_step(taker, &next, "group %d, index %d: %s", g, replica->applied, what);
}

static void flush(struct replica *replica, uint8_t index)
{
    replica->flushed = index;
    replica->flushed_rows = replica->rows;
}

static void move_majority(const bool *on, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    const struct entry *entry = &logs[g][++next.majority[g]];
    if (entry->command == ADOPT && s->majority[!g] != entry->other_index)
        return;
    if (entry->command == FORGET && on[SPREAD] && s->majority[!g] < entry->other_index)
        return;
    taker_step(taker, &next, "the majority of group %d applies entry %d", g, next.majority[g]);
}

static struct state adopt(const bool *on, struct state next, int g, uint8_t rows)
{
    struct replica *replica = &next.replicas[g];
    if (on[TRIM_FIRST] && (replica->rows || replica->flushed_rows)) {
        replica->rows = 0;
        flush(replica, replica->applied - 1);
    }

    /* The adoption itself is only in memory, like a write. */
    replica->rows |= rows;
    return next;
}

static void move_apply(const bool *on, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    struct replica *replica = &next.replicas[g];
    const struct entry *entry = &logs[g][++replica->applied];
    bool is_in_files = replica->applied <= replica->flushed;
    if (is_in_files || entry->command != ADOPT) {
        if (!is_in_files && entry->command == WRITE)
            replica->rows = entry->rows;
        take(on, taker, next, g, "the replica applies the entry");
        return;
    }

    const struct replica *source = &s->replicas[!g];
    bool is_frozen = !on[FROZEN] || source->applied == entry->other_index;
    if (is_frozen && !(on[SOURCE_AHEAD] && is_ahead(source)))
        take(on, taker, adopt(on, next, g, source->rows), g, "it adopts its own node's files");
    if (s->majority[!g] == entry->other_index)
        take(on, taker, adopt(on, next, g, entry->rows), g, "it fetches the frozen rows");
    replica->rows = logs[g][s->majority[g]].rows;
    flush(replica, s->majority[g]);
    take(on, taker, next, g, "it fetches the whole tree");
}

static void move_files(const bool *on, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    struct replica *replica = &next.replicas[g];
    if (!is_ahead(replica)) {
        flush(replica, replica->applied);
        take(on, taker, next, g, "the tree is flushed");
    }

    /* The state store is never durable ahead of a write that is only in memory. */
    next = *s;
    replica->saved = replica->applied;
    bool skips_adoption = !on[PENDING] && logs[g][replica->applied].command == ADOPT;
    if (replica->rows == replica->flushed_rows || skips_adoption)
        take(on, taker, next, g, "the state store is flushed");

    next = *s;
    if (!logs[g][replica->applied].rows && !(on[TRIM_AHEAD] && is_ahead(replica))) {
        replica->rows = replica->flushed_rows = 0;
        if (on[TRIM_FLUSH] && !is_ahead(replica))
            flush(replica, replica->applied);
        take(on, taker, next, g, "the tree is trimmed");
    }

    next = *s;
    replica->applied = replica->saved;
    replica->rows = replica->flushed_rows;
    take(on, taker, next, g, "the replica restarts");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int g = 0; g < GROUPS; g++) {
        if (s->majority[g] < LOG_LENGTH)
            move_majority(model, s, g, taker);
        if (s->replicas[g].applied < s->majority[g])
            move_apply(model, s, g, taker);
        move_files(model, s, g, taker);
    }
}

static struct world world_at(int i)
{
    return (struct world){"files", "three moves and a node that lags and crashes", true, true,
                          194008};
}

static const struct planted planted[] = {
    {"files", {"frozen"}, LOST_ROW},     {"files", {"source-ahead"}, LOST_ROW},
    {"files", {"read-ahead"}, LOST_ROW}, {"files", {"trim-ahead"}, LOST_ROW},
    {"files", {"trim-flush"}, LOST_ROW}, {"files", {"trim-first"}, OLD_ROW},
    {"files", {"spread"}, STUCK},        {"files", {"pending"}, LOST_ROW},
};

const struct protocol protocol = PROTOCOL("trim_explorer", 1, NULL, NULL);
