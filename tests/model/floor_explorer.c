/* floor_explorer.c: the model checker for snapshots below the leaders' clocks (transactions.md,
 * F10 and R22).
 *
 * One transaction commits in two groups, and another in the first group only. The leaders' clocks
 * jump ahead, and a leader may be replaced by one that has not applied the earlier commits itself.
 * A statement asks both leaders for their snapshot floors at any two moments. Its snapshot must
 * contain every commit that was acknowledged before it began.
 *
 * In the second scenario, the statement asks for snapshots below the commits that are being
 * replicated. It may then also wait for a listed transaction, and restart (R4).
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { GROUPS = 2, JUMPS_MAX = 2, JUMP = 3 };

enum rule { NEWEST, START, UNDECIDED, PREPARED, RULES };
static const struct rule_words rules[RULES] = {
    {"newest", "F10", "the floor is at or above the newest commit that the leader has applied"},
    {"start", "F10", "the floor is at or above the clock at the start of the leadership"},
    {"undecided", "F10", "the floor is the leader's clock while a transaction is undecided"},
    {"prepared", "R22", "the snapshot is at or above every Prepare that the leader has applied"},
};

enum violation { NONE, MISSED_COMMIT, STUCK };
static const char *const violations[] = {"none", "the snapshot misses an acknowledged commit",
                                         "stuck"};

struct model {
    const bool *on;
    bool is_below_commits;
};

struct leader {
    uint8_t clock, newest_ts, start_clock;
    uint8_t prepared_ts, is_replicating, is_resolved, has_answered;
};

struct state {
    struct leader leaders[GROUPS];
    uint8_t jumps, has_changed;
    uint8_t commit_ts;                 /* Of the transaction in both groups. */
    uint8_t single_ts, is_single_done; /* Of the transaction in the first group. */
    uint8_t acknowledged_ts, required_ts, snapshot_ts;
    /* In the second scenario, the transaction in both groups is not part of `required_ts`. The
     * snapshot must instead be at or above its rows, whether they are resolved or prepared. */
    uint8_t was_committed, rows_ts;
    uint8_t violation;
};

static uint8_t larger(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->leaders[0].has_answered && s->leaders[1].has_answered;
}

static void take(struct taker *taker, struct state next, const char *what)
{
    if (is_at_rest(NULL, &next) && next.snapshot_ts < larger(next.required_ts, next.rows_ts))
        next.violation = MISSED_COMMIT;
    taker->take(taker, &next, what);
}

static void apply_commit(struct leader *leader, uint8_t ts)
{
    leader->clock = larger(leader->clock, ts);
    leader->newest_ts = larger(leader->newest_ts, ts);
}

static void move_leader(const struct model *m, const struct state *s, int group,
                        struct taker *taker)
{
    struct state next = *s;
    struct leader *leader = &next.leaders[group];
    if (!leader->prepared_ts) {
        leader->prepared_ts = ++leader->clock;
        leader->is_replicating = m->is_below_commits;
        take(taker, next, "a group prepares the transaction");
    } else if (leader->is_replicating) {
        leader->is_replicating = false;
        take(taker, next, "a leader applies the Prepare");
    } else if (s->commit_ts && !leader->is_resolved) {
        leader->is_resolved = true;
        apply_commit(leader, s->commit_ts);
        take(taker, next, "a group resolves the transaction");
    }
    next = *s;
    leader->clock += JUMP;
    if (next.jumps++ < JUMPS_MAX)
        take(taker, next, "a leader's clock jumps ahead");
    next = *s;
    leader->start_clock = leader->clock;
    leader->newest_ts = leader->is_replicating = 0;
    if (!next.has_changed++)
        take(taker, next, "a leader changes");
}

static bool is_prepared(const struct leader *leader)
{
    return leader->prepared_ts && !leader->is_replicating;
}

static void move_commits(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (!s->commit_ts && is_prepared(&s->leaders[0]) && is_prepared(&s->leaders[1])) {
        next.commit_ts = larger(s->leaders[0].prepared_ts, s->leaders[1].prepared_ts);
        if (!m->is_below_commits)
            next.acknowledged_ts = larger(s->acknowledged_ts, next.commit_ts);
        take(taker, next, "the commit in both groups is acknowledged");
    }
    next = *s;
    if (!s->single_ts) {
        next.single_ts = ++next.leaders[0].clock;
        take(taker, next, "the commit in one group is proposed");
    } else if (!next.is_single_done++) {
        apply_commit(&next.leaders[0], s->single_ts);
        next.acknowledged_ts = larger(s->acknowledged_ts, s->single_ts);
        take(taker, next, "the commit in one group is applied and acknowledged");
    }
}

static uint8_t choose_below_commits(const bool *on, const struct state *s, int group, uint8_t floor)
{
    const struct leader *leader = &s->leaders[group];
    uint8_t ts = leader->clock;
    if (group == 0 && s->single_ts && !s->is_single_done)
        ts = (uint8_t)(s->single_ts - 1);
    if (leader->is_replicating && leader->prepared_ts <= ts)
        ts = (uint8_t)(leader->prepared_ts - 1);
    if (on[PREPARED] && is_prepared(leader) && !leader->is_resolved)
        ts = larger(ts, leader->prepared_ts);
    return larger(ts, floor);
}

static void move_statement(const struct model *m, const struct state *s, int group,
                           struct taker *taker)
{
    const bool *on = m->on;
    struct state next = *s;
    struct leader *leader = &next.leaders[group];
    if (!s->snapshot_ts) {
        next.snapshot_ts = 1;
        next.required_ts = s->acknowledged_ts;
        next.was_committed = m->is_below_commits && s->commit_ts;
        take(taker, next, "the statement begins on a node whose clock is behind");
    } else if (!leader->has_answered++) {
        uint8_t ts =
            larger(on[NEWEST] ? leader->newest_ts : 0, on[START] ? leader->start_clock : 0);
        if (s->was_committed)
            next.rows_ts =
                larger(s->rows_ts, leader->is_resolved ? s->commit_ts : leader->prepared_ts);
        if (m->is_below_commits)
            ts = choose_below_commits(on, s, group, ts);
        else if (on[UNDECIDED] && leader->prepared_ts && !leader->is_resolved)
            ts = leader->clock;
        next.snapshot_ts = larger(s->snapshot_ts, ts);
        take(taker, next, "a leader reports its floor");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    move_commits(model, from, taker);
    for (int group = 0; group < GROUPS; group++) {
        move_leader(model, from, group, taker);
        move_statement(model, from, group, taker);
    }
}

static void start(const void *model, void *state)
{
    struct state *s = memset(state, 0, sizeof *s);
    s->leaders[0].clock = s->leaders[1].clock = 1;
}

static struct world world_at(int i)
{
    return i ? (struct world){"below", "snapshots below unfinished commits", true, true, 165797}
             : (struct world){"floors", "two commits and a change of leader", true, true, 119636};
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, i};
    return &model;
}

static const struct planted planted[] = {
    {"floors", {"newest"}, MISSED_COMMIT},    {"floors", {"start"}, MISSED_COMMIT},
    {"floors", {"undecided"}, MISSED_COMMIT}, {"below", {"newest"}, MISSED_COMMIT},
    {"below", {"start"}, MISSED_COMMIT},      {"below", {"prepared"}, MISSED_COMMIT},
};

const struct protocol protocol = PROTOCOL("floor_explorer", 2, start, make_model);
