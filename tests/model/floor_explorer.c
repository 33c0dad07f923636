/* floor_explorer.c: the model checker for snapshots below the leaders' clocks (transactions.md,
 * F10).
 *
 * One transaction commits in two groups, and another in the first group only. The leaders' clocks
 * jump ahead, and a leader may be replaced by one that has not applied the earlier commits itself.
 * A statement asks both leaders for their snapshot floors at any two moments. Its snapshot must
 * contain every commit that was acknowledged before it began.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { GROUPS = 2, JUMPS_MAX = 2, JUMP = 3 };

enum rule { NEWEST, START, UNDECIDED, RULES };
static const struct rule_words rules[RULES] = {
    {"newest", "F10", "the floor is at or above the newest commit that the leader has applied"},
    {"start", "F10", "the floor is at or above the clock at the start of the leadership"},
    {"undecided", "F10", "the floor is the leader's clock while a transaction is undecided"},
};

enum violation { NONE, MISSED_COMMIT, STUCK };
static const char *const violations[] = {"none", "the snapshot misses an acknowledged commit",
                                         "stuck"};

struct leader {
    uint8_t clock, newest_ts, start_clock;
    uint8_t prepared_ts, is_resolved, has_answered;
};

struct state {
    struct leader leaders[GROUPS];
    uint8_t jumps, has_changed;
    uint8_t commit_ts;                 /* Of the transaction in both groups. */
    uint8_t single_ts, is_single_done; /* Of the transaction in the first group. */
    uint8_t acknowledged_ts, required_ts, snapshot_ts;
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
    if (is_at_rest(NULL, &next) && next.snapshot_ts < next.required_ts)
        next.violation = MISSED_COMMIT;
    taker->take(taker, &next, what);
}

static void apply_commit(struct leader *leader, uint8_t ts)
{
    leader->clock = larger(leader->clock, ts);
    leader->newest_ts = larger(leader->newest_ts, ts);
}

static void move_leader(const struct state *s, int group, struct taker *taker)
{
    struct state next = *s;
    struct leader *leader = &next.leaders[group];
    if (!leader->prepared_ts) {
        leader->prepared_ts = ++leader->clock;
        take(taker, next, "a group prepares the transaction");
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
    leader->newest_ts = 0;
    if (!next.has_changed++)
        take(taker, next, "a leader changes");
}

static void move_commits(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (!s->commit_ts && s->leaders[0].prepared_ts && s->leaders[1].prepared_ts) {
        next.commit_ts = larger(s->leaders[0].prepared_ts, s->leaders[1].prepared_ts);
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

static void move_statement(const bool *on, const struct state *s, int group, struct taker *taker)
{
    struct state next = *s;
    struct leader *leader = &next.leaders[group];
    if (!s->snapshot_ts) {
        next.snapshot_ts = 1;
        next.required_ts = s->acknowledged_ts;
        take(taker, next, "the statement begins on a node whose clock is behind");
    } else if (!leader->has_answered++) {
        uint8_t ts =
            larger(on[NEWEST] ? leader->newest_ts : 0, on[START] ? leader->start_clock : 0);
        if (on[UNDECIDED] && leader->prepared_ts && !leader->is_resolved)
            ts = leader->clock;
        next.snapshot_ts = larger(s->snapshot_ts, ts);
        take(taker, next, "a leader reports its floor");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    move_commits(from, taker);
    for (int group = 0; group < GROUPS; group++) {
        move_leader(from, group, taker);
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
    return (struct world){"floors", "two commits and a change of leader", true, true, 119636};
}

static const struct planted planted[] = {
    {"floors", {"newest"}, MISSED_COMMIT},
    {"floors", {"start"}, MISSED_COMMIT},
    {"floors", {"undecided"}, MISSED_COMMIT},
};

const struct protocol protocol = {
    .program = "floor_explorer",
    .rules = rules,
    .n_rules = RULES,
    .n_worlds = &(const int){1},
    .n_planted = COUNT(planted),
    .violations = violations,
    .stuck = STUCK,
    .planted = planted,
    .world = world_at,
    .machine = MACHINE(struct state, start, make_moves, is_at_rest),
};
