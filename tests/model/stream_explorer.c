/* stream_explorer.c: the model checker for statements that deliver rows before they have finished
 * reading (transactions.md, R4 and R16 to R18).
 *
 * A writer commits one row in each of three groups, whose clocks may differ. A READ COMMITTED
 * statement asks two of these groups for its snapshot, and reads the row in each. It must see both
 * rows or neither, and must see them if the commit was acknowledged before it began. It must not
 * need a restart after it has delivered a row, or more than once.
 *
 * In the scenario "query", the statement either finalizes its snapshot at the start or withholds
 * its rows, for which it may run out of room. In the scenario "function", a STABLE function makes
 * the second scan, and its statement may be retried. The timestamp that finalizes a snapshot is the
 * lowest one that clock_explorer guarantees.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { GROUPS = 3, READ_GROUPS = 2, SKEW_MAX = 2 };

enum rule { LISTED, ONLY_LISTED, OVERFLOW, RAISED, WITHHELD, FINAL_RETRY, SHARED, RULES };
static const struct rule_words rules[RULES] = {
    {"listed", "R4", "a listed transaction that commits above the snapshot restarts the read"},
    {"only-listed", "R4", "no other transaction restarts a read in a group that was asked"},
    {"overflow", "R16", "a snapshot is not final if a leader had too many transactions to list"},
    {"raised", "R16", "finalizing raises the snapshot above every acknowledged commit"},
    {"withheld", "R17", "rows are withheld unless the snapshot is final"},
    {"final-retry", "R17", "a restarted statement finalizes its snapshot"},
    {"shared", "R18", "a retried statement of a STABLE function keeps its caller's snapshot"},
};

enum violation { NONE, STALE, FRACTURED, FAILED, RESTARTED_AGAIN, STUCK };
static const char *const violations[] = {"none",
                                         "an acknowledged commit is not seen",
                                         "part of a commit is seen",
                                         "the client gets a serialization failure",
                                         "the statement restarts twice",
                                         "stuck"};

enum scenario { QUERY, FUNCTION, SCENARIOS };
static const struct world worlds[SCENARIOS] = {
    {"query", "a query delivers rows during a commit in three groups", true, true, 11905},
    {"function", "a STABLE function reads during that commit", true, true, 3011},
};

struct model {
    enum scenario scenario;
    const bool *on;
};

enum phase { IDLE, OPENING, SCANNING, ENDED };
enum answer { UNASKED, NONE_LISTED, WRITER_LISTED, TOO_MANY };

struct attempt {
    uint8_t phase, ts, scans, answers[READ_GROUPS];
    bool finalizes, has_delivered, has_seen, has_missed, is_function_retried;
};

struct state {
    uint8_t violation, clock[GROUPS];
    uint8_t prepare_ts[GROUPS], commit_ts; /* `commit_ts` is 0 until the commit is acknowledged. */
    bool is_resolved[READ_GROUPS];
    bool must_see, is_restarted;
    struct attempt attempt;
};

static uint8_t later(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static void move_writer(const struct state *s, struct taker *taker)
{
    struct state acknowledged = *s;
    bool is_prepared = true;
    for (int group = 0; group < GROUPS; group++) {
        struct state next = *s;
        acknowledged.commit_ts = later(acknowledged.commit_ts, s->prepare_ts[group]);
        if (!s->prepare_ts[group]) {
            is_prepared = false;
            next.prepare_ts[group] = ++next.clock[group];
            taker->take(taker, &next, "the writer prepares in a group");
            next.prepare_ts[group] = next.clock[group] += SKEW_MAX;
            taker->take(taker, &next, "the writer prepares in a group whose clock is ahead");
        } else if (s->commit_ts && group < READ_GROUPS && !s->is_resolved[group]) {
            next.is_resolved[group] = true;
            next.clock[group] = later(s->clock[group], s->commit_ts);
            taker->take(taker, &next, "a group resolves the writer");
        }
    }
    if (is_prepared && !s->commit_ts)
        taker->take(taker, &acknowledged, "the commit is acknowledged");
}

static bool is_final(const bool *on, const struct attempt *attempt)
{
    for (int group = 0; group < READ_GROUPS; group++)
        if (attempt->answers[group] == WRITER_LISTED ||
            (attempt->answers[group] == TOO_MANY && on[OVERFLOW]))
            return false;
    return true;
}

static void acquire(const bool *on, const struct state *s, struct taker *taker)
{
    for (int group = 0; group < READ_GROUPS; group++) {
        struct state next = *s;
        if (s->attempt.answers[group] != UNASKED)
            continue;
        bool is_undecided = s->prepare_ts[group] && !s->is_resolved[group];
        next.attempt.ts = later(s->attempt.ts, ++next.clock[group]);
        next.attempt.answers[group] = is_undecided && on[LISTED] ? WRITER_LISTED : NONE_LISTED;
        taker->take(taker, &next, "a leader reports its clock and its undecided transactions");
        next.attempt.answers[group] = TOO_MANY;
        taker->take(taker, &next, "a leader has too many undecided transactions to list");
    }
    if (memchr(s->attempt.answers, UNASKED, READ_GROUPS))
        return;
    struct state next = *s;
    if (s->attempt.finalizes && !is_final(on, &s->attempt)) {
        next.attempt.ts = later(s->attempt.ts, on[RAISED] && s->must_see ? s->commit_ts : 0);
        memset(next.attempt.answers, NONE_LISTED, READ_GROUPS);
    }
    next.attempt.phase = SCANNING;
    taker->take(taker, &next, "the statement has its snapshot");
}

static void restart(const bool *on, const struct state *s, struct taker *taker, const char *what)
{
    struct state next = *s;
    next.violation = s->attempt.has_delivered ? FAILED : s->is_restarted ? RESTARTED_AGAIN : NONE;
    next.is_restarted = true;
    next.attempt = (struct attempt){.phase = OPENING, .finalizes = on[FINAL_RETRY]};
    taker->take(taker, &next, what);
}

static void scan(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    struct attempt *attempt = &next.attempt;
    int group = attempt->scans;
    bool is_below = s->prepare_ts[group] && s->prepare_ts[group] <= attempt->ts;
    if (is_below && !s->is_resolved[group])
        return; /* The scan waits for the outcome (R3). */
    next.clock[group] = later(s->clock[group], attempt->ts);
    bool sees = s->is_resolved[group] && s->commit_ts <= attempt->ts;
    if (s->is_resolved[group] && !sees &&
        (attempt->answers[group] != NONE_LISTED || (is_below && !on[ONLY_LISTED]))) {
        restart(on, &next, taker, "a scan finds a row that may have been acknowledged");
        return;
    }
    attempt->has_seen |= sees;
    attempt->has_missed |= !sees;
    attempt->has_delivered = is_final(on, attempt) || !on[WITHHELD];
    if (attempt->has_missed)
        next.violation = s->must_see ? STALE : attempt->has_seen ? FRACTURED : NONE;
    attempt->phase = ++attempt->scans == READ_GROUPS ? ENDED : SCANNING;
    taker->take(taker, &next, "a scan reads the writer's row");
}

static void move_between_scans(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (!s->attempt.has_delivered)
        restart(m->on, s, taker, "the withheld rows exceed their limit");
    if (m->scenario != FUNCTION || s->attempt.is_function_retried)
        return;
    next.attempt.is_function_retried = true;
    if (!m->on[SHARED])
        next.attempt.ts = later(s->attempt.ts, ++next.clock[1]);
    taker->take(taker, &next, "the function's statement is retried");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    struct state next = *s;
    if (s->attempt.phase == ENDED)
        return;
    move_writer(s, taker);
    if (s->attempt.phase == IDLE) {
        next.must_see = s->commit_ts != 0;
        next.attempt.phase = OPENING;
        if (m->scenario == QUERY)
            taker->take(taker, &next, "a short statement begins");
        next.attempt.finalizes = true;
        taker->take(taker, &next, "a statement begins that needs a final snapshot");
    } else if (s->attempt.phase == OPENING) {
        acquire(m->on, s, taker);
    } else {
        scan(m->on, s, taker);
        if (s->attempt.scans)
            move_between_scans(m, s, taker);
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->attempt.phase == ENDED;
}

static struct world world_at(int i)
{
    return worlds[i];
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){(enum scenario)i, on};
    return &model;
}

static const struct planted planted[] = {
    {"query", {"listed"}, STALE},        {"query", {"only-listed"}, FAILED},
    {"query", {"overflow"}, FAILED},     {"query", {"raised"}, STALE},
    {"query", {"withheld"}, FAILED},     {"query", {"final-retry"}, RESTARTED_AGAIN},
    {"function", {"shared"}, FRACTURED},
};

const struct protocol protocol = PROTOCOL("stream_explorer", SCENARIOS, NULL, make_model);
