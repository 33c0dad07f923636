/* overlap_explorer.c: the model checker for CREATE INDEX statements that overlap on one table
 * (transactions.md, S15).
 *
 * Each builder can roll back and start again at any step. The first two builders choose the same
 * name. A writer is planned with some version of the table, writes later, and commits later still.
 * Sets of indexes have one bit for each builder.
 */
#include "tests/model/explorer.h"

enum { BUILDERS = 3, SAME_NAME = 1 << 0 | 1 << 1 };

enum rule { SHARE, OWN, NEWEST, VERSION, NAME, RULES };
static const struct rule_words rules[RULES] = {
    {"share", "S15", "a builder excludes writers until it ends"},
    {"own", "S15", "a builder locks the catalog row before it adds its index"},
    {"newest", "S15", "the index is added to the newest version of the table"},
    {"version", "S15", "the minor version is raised from that of the newest version"},
    {"name", "S15", "the name is checked again under the lock on the catalog row"},
};

enum violation { NONE, MISSING_ENTRY, LOST_INDEX, DUPLICATE_NAME, STUCK };
static const char *const violations[] = {"none", "a committed index lacks a row",
                                         "a committed index is not in the catalog",
                                         "two indexes have the same name", "stuck"};

enum step { IDLE, LOCKED, FILLED, ADDED, ENDED };

struct table {
    uint8_t indexes, version;
};

struct state {
    uint8_t violation, committed, incomplete, is_writing;
    uint8_t steps[BUILDERS];
    struct table catalog, planned, drafts[BUILDERS];
};

static uint8_t find_builders(const struct state *s, enum step first, enum step last)
{
    uint8_t found = 0;
    for (int i = 0; i < BUILDERS; i++)
        if (s->steps[i] >= first && s->steps[i] <= last)
            found |= (uint8_t)(1 << i);
    return found;
}

static void judge(struct state *s)
{
    if (s->committed & ~s->catalog.indexes)
        s->violation = LOST_INDEX;
    else if (s->committed & s->incomplete)
        s->violation = MISSING_ENTRY;
    else if ((s->committed & SAME_NAME) == SAME_NAME)
        s->violation = DUPLICATE_NAME;
}

static void move_builder(const bool *on, struct state next, int i, struct taker *taker)
{
    struct table *draft = &next.drafts[i];
    uint8_t own = (uint8_t)(1 << i);
    bool is_taken = own & SAME_NAME && next.catalog.indexes & SAME_NAME;
    bool is_row_locked = find_builders(&next, ADDED, ADDED);
    switch (next.steps[i]++) {
    case IDLE:
        *draft = next.catalog;
        next.steps[i] = is_taken ? ENDED : LOCKED;
        if (!on[SHARE] || !next.is_writing)
            taker_step(taker, &next, "builder %d locks the table and checks its name", i);
        break;
    case LOCKED:
        next.incomplete &= (uint8_t)~own;
        taker_step(taker, &next, "builder %d fills its index", i);
        break;
    case FILLED:
        draft->indexes = (on[NEWEST] ? next.catalog : *draft).indexes | own;
        draft->version = (on[VERSION] ? next.catalog : *draft).version + 1;
        if (!(on[OWN] && is_row_locked) && !(on[NAME] && is_taken))
            taker_step(taker, &next, "builder %d adds its index to the table", i);
        break;
    case ADDED:
        next.catalog = *draft;
        next.committed |= own;
        judge(&next);
        taker_step(taker, &next, "builder %d commits", i);
        break;
    default:
        break;
    }
}

static void move_writer(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.is_writing = !s->is_writing;
    if (s->is_writing) {
        next.incomplete |= find_builders(s, FILLED, ENDED) & (uint8_t)~s->planned.indexes;
        judge(&next);
        taker_step(taker, &next, "the writer of version %d commits", s->planned.version);
        return;
    }
    if (s->planned.version == s->catalog.version && !(on[SHARE] && find_builders(s, LOCKED, ADDED)))
        taker_step(taker, &next, "the writer of version %d writes", s->planned.version);
    next = *s;
    next.planned = s->catalog;
    taker_step(taker, &next, "the writer is planned with version %d", s->catalog.version);
}

static void make_moves(const void *on, const void *from, struct taker *taker)
{
    const struct state *s = from;
    move_writer(on, s, taker);
    for (int i = 0; i < BUILDERS; i++) {
        struct state next = *s;
        move_builder(on, next, i, taker);
        next.steps[i] = IDLE;
        next.drafts[i] = (struct table){0};
        if (s->steps[i] != ENDED)
            taker_step(taker, &next, "builder %d rolls back", i);
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    return !find_builders(state, IDLE, ADDED);
}

static struct world world_at(int i)
{
    return (struct world){"builds", "three index builds and a writer", true, true, 326};
}

static const struct planted planted[] = {
    {"builds", {"share"}, MISSING_ENTRY}, {"builds", {"own"}, LOST_INDEX},
    {"builds", {"newest"}, LOST_INDEX},   {"builds", {"version"}, MISSING_ENTRY},
    {"builds", {"name"}, DUPLICATE_NAME},
};

const struct protocol protocol = PROTOCOL("overlap_explorer", 1, NULL, NULL);
