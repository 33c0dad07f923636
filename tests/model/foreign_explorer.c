/* foreign_explorer.c: no internal retry repeats a write to a foreign table (foreign_txn.h).
 *
 * A session opens and closes local savepoints, writes to another server, and rolls back to any open
 * savepoint, as a retry of a statement does. Some savepoints are unlisted, which means that the
 * remote transaction does not know of them. A nested statement may also take a sequence number
 * without a savepoint. The session may abort and start again, or lose
 * its node, after which its origin repeats the request. The local commit may fail.
 */
#include "tests/model/explorer.h"

enum { POINTS = 2, WRITES = 3, SEQ_MAX = 6, ATTEMPTS = 2 };

enum rule { START, UNDO, UNDO_AT_COMMIT, KEEP, REFUSE, ABORT, FINAL, ANNOUNCE, RULES };
static const struct rule_words rules[RULES] = {
    {"start", "F1", "work after a local savepoint starts a remote level"},
    {"undo", "F1", "remote levels whose local work is rolled back are undone before the next use"},
    {"undo-at-commit", "F1", "they are also undone before the commit"},
    {"keep", "F2", "a remote savepoint stays while a listed local savepoint needs it"},
    {"refuse", "F3", "a transaction fails if a rollback splits a remote level"},
    {"abort", "F4", "the remote transaction is aborted with the local one"},
    {"final", "F5", "a failure after the remote commit is not retried"},
    {"announce", "F6", "the origin learns of the remote commit before it is sent"},
};

enum violation { NONE, WRONG_WRITES, TWICE, NEEDLESS_FAILURE, STUCK };
static const char *const violations[] = {
    "none", "the remote server commits other writes than those that survive locally",
    "the request commits twice on the remote server", "a rollback fails without need", "stuck"};

static const struct scenario {
    struct world world;
    bool has_unlisted;
} scenarios[] = {
    {{"listed", "savepoints of users and of running statements", true, true, 167835}, false},
    {{"unlisted", "savepoints of any other code too", true, true, 389503}, true},
};

enum phase { RUNNING, REMOTE_COMMITTED, ENDED };

struct level {
    uint8_t first, last;
    uint8_t before; /* The remote writes that precede the level's savepoint, as a set. */
};

struct state {
    uint8_t phase, attempt, commits, is_announced;
    uint8_t seq, rolled_back; /* The second is a set of sequence numbers. */
    uint8_t last_point;       /* The number of the newest savepoint, even if that has ended. */
    uint8_t point_count, points[POINTS], is_listed[POINTS];
    uint8_t write_count, writes[WRITES]; /* The sequence number of each write. */
    uint8_t level_count, remote;         /* `remote` is the set of uncommitted remote writes. */
    struct level levels[WRITES];
    uint8_t violation;
};

struct model {
    const bool *on;
    const struct scenario *scenario;
};

/* A write of an earlier attempt, which no local write matches. */
enum { STALE_WRITE = 1 << WRITES };

static bool is_rolled_back(const struct state *s, uint8_t seq)
{
    return s->rolled_back >> seq & 1;
}

static void start_again(struct state *s, uint8_t remote)
{
    *s = (struct state){.phase = s->attempt + 1 < ATTEMPTS ? RUNNING : ENDED,
                        .attempt = s->attempt + 1,
                        .commits = s->commits,
                        .remote = remote,
                        .violation = s->violation};
}

static void pop_level(struct state *s)
{
    s->levels[--s->level_count] = (struct level){0};
}

/* Returns false if the transaction has failed and was aborted. */
static bool undo(const struct model *m, struct state *s)
{
    while (s->level_count && is_rolled_back(s, s->levels[s->level_count - 1].first)) {
        s->remote = s->levels[s->level_count - 1].before;
        pop_level(s);
    }
    if (!s->level_count || !is_rolled_back(s, s->levels[s->level_count - 1].last) || !m->on[REFUSE])
        return true;
    if (!m->scenario->has_unlisted)
        s->violation = NEEDLESS_FAILURE;
    start_again(s, 0);
    return false;
}

static bool is_top_needed(const struct model *m, const struct state *s)
{
    const struct level *top = &s->levels[s->level_count - 1];
    for (int i = 0; m->on[KEEP] && i < s->point_count; i++)
        if (s->is_listed[i] && s->points[i] > top[-1].last && s->points[i] <= top->first)
            return true;
    return false;
}

static void write_row(const struct model *m, struct state *s)
{
    if (m->on[UNDO] && !undo(m, s))
        return;
    if (!s->level_count || (m->on[START] && s->last_point > s->levels[s->level_count - 1].last)) {
        while (s->level_count > 1 && !is_top_needed(m, s)) {
            s->levels[s->level_count - 2].last = s->levels[s->level_count - 1].last;
            pop_level(s);
        }
        s->levels[s->level_count++] = (struct level){s->seq, s->seq, s->remote};
    }
    s->levels[s->level_count - 1].last = s->seq;
    s->remote |= (uint8_t)(1 << s->write_count);
    s->writes[s->write_count++] = s->seq;
}

static void commit_remote(const struct model *m, struct state *s)
{
    if (m->on[UNDO_AT_COMMIT] && !undo(m, s))
        return;
    uint8_t surviving = 0;
    for (int i = 0; i < s->write_count; i++)
        surviving |= (uint8_t)(!is_rolled_back(s, s->writes[i]) << i);
    uint8_t commits = s->commits + (s->remote != 0);
    *s = (struct state){.phase = s->remote ? REMOTE_COMMITTED : ENDED,
                        .attempt = s->attempt,
                        .commits = commits,
                        .is_announced = m->on[ANNOUNCE],
                        .violation = s->remote != surviving ? WRONG_WRITES
                                     : commits > 1          ? TWICE
                                                            : NONE};
}

static void move_points(const struct model *m, const struct state *s, struct taker *taker)
{
    for (int is_listed = !m->scenario->has_unlisted; is_listed < 2; is_listed++) {
        struct state next = *s;
        if (s->point_count == POINTS || s->seq == SEQ_MAX)
            break;
        next.is_listed[next.point_count] = (uint8_t)is_listed;
        next.points[next.point_count++] = next.last_point = ++next.seq;
        taker_step(taker, &next, "%s savepoint begins", is_listed ? "a listed" : "an unlisted");
    }
    if (!s->point_count)
        return;
    struct state next = *s;
    next.point_count--;
    next.points[next.point_count] = next.is_listed[next.point_count] = 0;
    taker->take(taker, &next, "the innermost savepoint ends");
    if (s->seq == SEQ_MAX)
        return;
    next = *s;
    for (int seq = s->points[s->point_count - 1]; seq <= s->seq; seq++)
        next.rolled_back |= (uint8_t)(1 << seq);
    next.seq++;
    taker->take(taker, &next, "the session rolls back to the innermost savepoint");
}

static void move_running(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->write_count < WRITES) {
        write_row(m, &next);
        taker->take(taker, &next, "the session writes a remote row");
    }
    next = *s;
    if (++next.seq <= SEQ_MAX)
        taker->take(taker, &next, "a statement begins that is never retried alone");
    next = *s;
    start_again(&next, s->remote && !m->on[ABORT] ? STALE_WRITE : 0);
    taker->take(taker, &next, "the local transaction is lost, and the request runs again");
    next = *s;
    commit_remote(m, &next);
    taker->take(taker, &next, "the session commits the remote transaction");
    move_points(m, s, taker);
}

static void move_committed(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state ended = *s, again = *s;
    ended.phase = ENDED;
    start_again(&again, 0);
    taker->take(taker, m->on[FINAL] ? &ended : &again, "the local commit fails");
    taker->take(taker, s->is_announced ? &ended : &again, "the session's node is lost");
    taker->take(taker, &ended, "the local commit succeeds");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    if (s->phase == RUNNING)
        move_running(model, s, taker);
    else if (s->phase == REMOTE_COMMITTED)
        move_committed(model, s, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->phase == ENDED;
}

static struct world world_at(int i)
{
    return scenarios[i].world;
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, &scenarios[i]};
    return &model;
}

static const struct planted planted[] = {
    {"listed", {"undo"}, WRONG_WRITES},     {"listed", {"undo-at-commit"}, WRONG_WRITES},
    {"listed", {"keep"}, NEEDLESS_FAILURE}, {"unlisted", {"refuse"}, WRONG_WRITES},
    {"listed", {"abort"}, WRONG_WRITES},    {"listed", {"final"}, TWICE},
    {"listed", {"announce"}, TWICE},        {"listed", {"start"}, NEEDLESS_FAILURE},
};

const struct protocol protocol = PROTOCOL("foreign_explorer", COUNT(scenarios), NULL, make_model);
