/* tablespace_explorer.c: the model checker for the agreement between a tablespace's catalog row and
 * the membership record (server/schema/rows/tablespace_sync.h).
 *
 * A policy is 1 or 2, and 0 stands for no tablespace. A statement or a restore can fail after each
 * of its steps, and so can the watcher. Their changes of the record then stay.
 */
#include "tests/model/explorer.h"

enum { STATEMENTS = 4 };

enum rule { CLAIM, UNUSED, CORRECT, RULES };
static const struct rule_words rules[RULES] = {
    {"claim", "1", "the watcher waits for a row that is being created"},
    {"unused", "3", "the watcher removes nothing from an unused cluster"},
    {"correct", "1", "the watcher gives the record the catalog's policy"},
};

enum violation { NONE, GROUPS_LOST, STUCK };
static const char *const violations[] = {"none", "rows are in groups that were given away",
                                         "stuck"};

enum writer { NO_WRITER, LOCKED, DEFINED, RESTORING };
enum watcher { IDLE, HAS_COMPARED, HAS_READ };

struct state {
    uint8_t violation;
    uint8_t row, record, is_used, has_rows;
    uint8_t writer, wanted, statements;
    uint8_t watcher, may_remove, read, holds_row;
};

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){0};
}

static void begin_writer(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.statements++;
    if (!s->is_used) {
        next.writer = RESTORING;
        next.wanted = next.record = next.has_rows = 1;
        taker_step(taker, &next, "a restore defines the tablespace and loads rows");
        next = *s;
        next.statements++;
    }
    /* OIDs are not reused, so a tablespace can be created only once. */
    if (s->holds_row || (s->is_used && !s->row))
        return;
    next.writer = LOCKED;
    next.is_used = true;
    for (next.wanted = !s->row || s->has_rows; next.wanted <= 2; next.wanted++)
        taker_step(taker, &next, "a statement locks the row for policy %d", next.wanted);
}

static void move_writer(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.writer = NO_WRITER;
    next.has_rows = s->has_rows && s->writer != RESTORING;
    taker_step(taker, &next, "the writer fails");
    /* Only CREATE has to write the record before it commits. */
    if (s->writer != LOCKED || s->row) {
        next.has_rows = s->has_rows;
        next.row = s->wanted;
        next.is_used = true;
        next.violation = next.row && !s->record ? GROUPS_LOST : NONE;
        taker_step(taker, &next, "the writer commits");
    }
    next = *s;
    next.writer = DEFINED;
    next.record = s->wanted;
    if (s->writer == LOCKED && s->wanted)
        taker_step(taker, &next, "the statement writes the record");
}

static void move_watcher(const bool *on, const struct state *s, struct taker *taker)
{
    bool is_locked = s->writer == LOCKED || s->writer == DEFINED;
    struct state next = *s;
    next.watcher = next.may_remove = next.read = next.holds_row = 0;
    if (s->watcher != IDLE)
        taker_step(taker, &next, "the watcher fails");
    if (s->watcher == HAS_READ) {
        if (s->read ? on[CORRECT] : s->may_remove)
            next.record = s->read;
        next.violation = !next.record && (s->has_rows || s->row) ? GROUPS_LOST : NONE;
        taker_step(taker, &next, "the watcher writes the record");
    } else if (s->watcher == IDLE) {
        next.watcher = HAS_COMPARED;
        next.may_remove = s->is_used || !on[UNUSED];
        taker_step(taker, &next, "the watcher reads the OID counter");
    } else if (!is_locked || (!s->row && !on[CLAIM])) {
        next = *s;
        next.watcher = HAS_READ;
        next.read = s->row;
        next.holds_row = !is_locked;
        taker_step(taker, &next, "the watcher locks and reads the row");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    struct state next = *s;
    if (s->writer != NO_WRITER)
        move_writer(s, taker);
    else if (s->statements < STATEMENTS)
        begin_writer(s, taker);
    move_watcher(model, s, taker);
    next.has_rows = !s->has_rows;
    if (s->row && (s->writer == NO_WRITER || s->wanted))
        taker_step(taker, &next, "a table is created or dropped");
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->writer == NO_WRITER && (s->record == s->row || !s->is_used);
}

static struct world world_at(int i)
{
    return (struct world){"one", "four statements or restores change one tablespace", true, true,
                          787};
}

static const struct planted planted[] = {
    {"one", {"claim"}, GROUPS_LOST}, {"one", {"unused"}, GROUPS_LOST}, {"one", {"correct"}, STUCK}};

const struct protocol protocol = PROTOCOL("tablespace_explorer", 1, start, NULL);
