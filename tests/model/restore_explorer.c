/* restore_explorer.c: the model checker for restore jobs (recovery/restore.md, RS1 to RS6).
 *
 * Two runners restore one shard of two rows with one index. The second can take the job over at any
 * time, while the first goes on until something refuses it. An operator may cancel the job, and the
 * application deletes all rows once it sees the table.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { RUNNERS = 2, ROWS = 2, ALL_ROWS = (1 << ROWS) - 1 };

enum rule { LAYOUT, SAME_KEYS, ENTRIES_FIRST, FENCE, SEAL, ALL_SAVE, RULES };
static const struct rule_words rules[RULES] = {
    {"layout", "RS1", "a later runner uses the saved layout"},
    {"same_keys", "RS2", "a row that is sent again gets the same key"},
    {"entries_first", "RS3", "index entries are written before the checkpoint of their rows"},
    {"fence", "RS4", "only the current runner of a running job saves or commits"},
    {"seal", "RS5", "the adoption makes the groups refuse the writes of earlier runners"},
    {"all_save", "RS6", "all connections save before the checkpoint of a shared shard"},
};

enum violation { NONE, WRONG_CONTENTS, VISIBLE_AFTER_CANCEL, STUCK };
static const char *const violations[] = {"none", "the visible table has wrong rows or entries",
                                         "a canceled restore becomes visible", "stuck"};

enum step { NEW, CLAIMED, CREATED, LOADING, SEALED, ENDED };

struct runner {
    uint8_t step, tablets, position;
    uint8_t sorted; /* The rows whose index entries are still in memory. */
    uint8_t shared; /* The rows that another connection has yet to write with their entries. */
};

struct state {
    struct runner runners[RUNNERS];
    /* Each runner can create tablets, which are numbered like its epoch. Rows are bits. */
    uint8_t rows[1 + RUNNERS], entries[1 + RUNNERS];
    uint8_t job_epoch, group_epoch, layout, checkpoint;
    uint8_t visible, is_canceled, is_emptied;
    uint8_t violation;
};

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->visible || s->is_canceled;
}

static void take(struct taker *taker, struct state next, const char *what)
{
    uint8_t expected = next.is_emptied ? 0 : ALL_ROWS;
    if (next.visible &&
        (next.rows[next.visible] != expected || next.entries[next.visible] != expected))
        next.violation = WRONG_CONTENTS;
    if (next.visible && next.is_canceled)
        next.violation = VISIBLE_AFTER_CANCEL;
    taker->take(taker, &next, what);
}

static bool may_commit(const bool *on, const struct state *s, uint8_t epoch)
{
    return !s->visible && (!on[FENCE] || (s->job_epoch == epoch && !s->is_canceled));
}

static void move_loader(const bool *on, const struct state *s, uint8_t epoch, struct taker *taker)
{
    struct state next = *s;
    struct runner *r = &next.runners[epoch - 1];
    bool may_write = epoch >= s->group_epoch;
    if (may_write && r->position < ROWS) {
        uint8_t bit = (uint8_t)(1 << r->position++);
        bool is_repeated = next.rows[r->tablets] & bit;
        next.rows[r->tablets] |= is_repeated && !on[SAME_KEYS] ? bit << ROWS : bit;
        r->sorted |= bit;
        take(taker, next, "a runner writes a row");
    }
    next = *s;
    if (may_write && r->sorted) {
        next.entries[r->tablets] |= r->sorted;
        r->sorted = 0;
        take(taker, next, "a runner writes its index entries");
    }
    next = *s;
    if (r->position < ROWS) {
        r->shared |= (uint8_t)(1 << r->position++);
        take(taker, next, "a runner sends a row over another connection");
    }
    next = *s;
    if (may_write && r->shared) {
        next.rows[r->tablets] |= r->shared;
        next.entries[r->tablets] |= r->shared;
        r->shared = 0;
        take(taker, next, "the other connection saves");
    }
    next = *s;
    bool is_durable = (!r->sorted || !on[ENTRIES_FIRST]) && (!r->shared || !on[ALL_SAVE]);
    if (is_durable && may_commit(on, s, epoch) && s->checkpoint != r->position) {
        next.checkpoint = r->position;
        take(taker, next, "a runner saves a checkpoint");
    }
    next = *s;
    if (may_write && !r->sorted && !r->shared && s->checkpoint == ROWS) {
        next.group_epoch = on[SEAL] ? epoch : 0;
        r->step = SEALED;
        take(taker, next, "a runner adopts the tablets");
    }
}

static void move_runner(const bool *on, const struct state *s, uint8_t epoch, struct taker *taker)
{
    struct state next = *s;
    struct runner *r = &next.runners[epoch - 1];
    if (r->step == NEW && s->job_epoch + 1 == epoch && !is_at_rest(NULL, s)) {
        next.job_epoch = epoch;
        r->step = CLAIMED;
        take(taker, next, "a runner claims the job");
    } else if (r->step == CLAIMED) {
        bool resumes = s->layout && on[LAYOUT];
        *r = (struct runner){resumes ? LOADING : CREATED, resumes ? s->layout : epoch,
                             s->checkpoint};
        take(taker, next, "a runner reads the layout, or creates tablets");
    } else if (r->step == CREATED && may_commit(on, s, epoch)) {
        next.layout = r->tablets;
        r->step = LOADING;
        take(taker, next, "a runner saves the layout");
    } else if (r->step == LOADING) {
        move_loader(on, s, epoch, taker);
    } else if (r->step == SEALED && may_commit(on, s, epoch)) {
        next.visible = r->tablets;
        r->step = ENDED;
        take(taker, next, "the final transaction commits");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    struct state next = *s;
    for (int epoch = 1; epoch <= RUNNERS; epoch++)
        move_runner(model, s, (uint8_t)epoch, taker);
    if (!is_at_rest(NULL, s)) {
        next.is_canceled = true;
        take(taker, next, "an operator cancels the job");
    } else if (s->visible && !next.is_emptied++) {
        next.rows[s->visible] = next.entries[s->visible] = 0;
        take(taker, next, "the application deletes the rows, and compaction removes them");
    }
}

static void start(const void *model, void *state)
{
    memset(state, 0, sizeof(struct state));
}

static struct world world_at(int i)
{
    return (struct world){"takeover", "two runners, a cancel and an application", true, true, 1248};
}

static const struct planted planted[] = {
    {"takeover", {"layout"}, WRONG_CONTENTS},        {"takeover", {"same_keys"}, WRONG_CONTENTS},
    {"takeover", {"entries_first"}, WRONG_CONTENTS}, {"takeover", {"fence"}, VISIBLE_AFTER_CANCEL},
    {"takeover", {"seal"}, WRONG_CONTENTS},          {"takeover", {"all_save"}, WRONG_CONTENTS},
};

const struct protocol protocol = PROTOCOL("restore_explorer", 1, start, NULL);
