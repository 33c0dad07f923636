/* leased_key_explorer.c: the model checker for foreign key checks under the lease of a reference
 * table (transactions.md, U8 and U9).
 *
 * One transaction inserts a child row, and another deletes its parent. The child's COMMIT can be
 * delayed for any time, and its leader has a clock of its own. Timers expire at any time.
 * reference_explorer.c checks how the limits of leases survive lost messages and restarts.
 */
#include "tests/model/explorer.h"

enum { LENGTH = 3, WINDOW = 2, CLOCK_MAX = 4 };

enum rule { DEADLINE, LIMIT, RECHECK, ANSWER, REVOKE, QUIET, INHERIT, RULES };
static const struct rule_words rules[RULES] = {
    {"deadline", "U8", "a leader refuses a commit above the deadline of its checks"},
    {"limit", "U8", "a deadline is not above the limit of the lease"},
    {"recheck", "U8", "a new deadline needs a new check"},
    {"answer", "U9", "the leader keeps the deadline in the answer to any revocation"},
    {"revoke", "U9", "the leases end before the deletion searches for children"},
    {"quiet", "U9", "no lease or deadline is given while the parent is locked"},
    {"inherit", "U9", "a new leader assumes the limits that its predecessor may have given"},
};

enum violation { NONE, ORPHAN, STUCK };
static const char *const violations[] = {"none", "a child has no parent", "stuck"};

static const struct world scenario = {"orphan", "an insert, a deletion and a change of leader",
                                      false, true, 176370};

enum deletion_step { IDLE, LOCKED, ANSWERED, FOUND_NO_CHILD, DELETED };

struct state {
    uint8_t clock, held_limit, inherited_limit, known_deadline, has_changed; /* Parent's leader. */
    uint8_t limit, has_parent, given_deadline;                               /* The holder. */
    uint8_t deadline, child_clock, child_ts;
    uint8_t deletion, snapshot;
    uint8_t violation;
};

static uint8_t larger(int a, int b)
{
    return (uint8_t)(a > b ? a : b);
}

static void take(struct taker *taker, struct state next, const char *what)
{
    if (next.child_ts && next.deletion == DELETED)
        next.violation = ORPHAN;
    taker->take(taker, &next, what);
}

static bool is_quiet(const bool *on, const struct state *s)
{
    return s->clock <= CLOCK_MAX && (s->deletion == IDLE || s->deletion == DELETED || !on[QUIET]);
}

static void move_leader(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.clock += s->clock < CLOCK_MAX;
    take(taker, next, "the leader's clock advances");

    next = *s;
    next.limit = next.held_limit = s->clock + LENGTH;
    next.has_parent = s->deletion != DELETED;
    if (is_quiet(on, s))
        take(taker, next, "the leader grants a lease");

    next = *s;
    next.limit = next.held_limit = 0;
    next.known_deadline = larger(s->known_deadline, on[ANSWER] ? s->given_deadline : 0);
    take(taker, next, "the holder answers a revocation");

    next = *s;
    next.has_changed = true;
    next.held_limit = next.known_deadline = 0;
    next.inherited_limit = on[INHERIT] ? s->clock + LENGTH : 0;
    if (!s->has_changed)
        take(taker, next, "the leader changes, and restores the locks");
}

/* A COMMIT with the largest deadline so far may still arrive. */
static void move_insert(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    bool passes = s->limit && (s->has_parent || (s->deadline && !on[RECHECK]));
    for (int ts = 1; passes && ts <= s->limit + !on[LIMIT]; ts++) {
        next.given_deadline = larger(s->given_deadline, ts);
        next.deadline = larger(s->deadline, ts);
        take(taker, next, "the holder confirms the key");
    }

    next = *s;
    next.known_deadline = larger(s->known_deadline, s->clock + WINDOW);
    next.deadline = larger(s->deadline, s->clock + WINDOW);
    if (is_quiet(on, s) && s->deletion != DELETED)
        take(taker, next, "the leader confirms the key");

    for (int ts = s->child_clock + 1; s->deadline && ts <= s->deadline + !on[DEADLINE]; ts++) {
        next = *s;
        next.child_ts = (uint8_t)ts;
        if (!s->child_ts)
            take(taker, next, "the child commits");
    }
}

static void move_deletion(const bool *on, const struct state *s, struct taker *taker)
{
    static const char *const steps[] = {"the deletion locks the parent", "the leader answers",
                                        "the deletion finds no child", "the deletion commits"};
    if (s->deletion == DELETED)
        return;

    struct state next = *s;
    next.deletion = next.snapshot = 0;
    take(taker, next, "the deletion rolls back");

    next.deletion = s->deletion + 1;
    if (s->deletion == LOCKED) {
        next.clock = larger(s->clock, larger(s->known_deadline, s->inherited_limit));
        next.snapshot = next.clock = larger(next.clock, on[REVOKE] ? s->held_limit : 0);
    } else if (s->deletion == ANSWERED) {
        if (s->child_ts && s->child_ts <= s->snapshot)
            return;
        next.child_clock = larger(s->child_clock, s->snapshot); /* R2 */
    }
    take(taker, next, steps[s->deletion]);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    move_leader(model, from, taker);
    move_insert(model, from, taker);
    move_deletion(model, from, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->child_ts || s->deletion == DELETED;
}

static struct world world_at(int i)
{
    return scenario;
}

static const struct planted planted[] = {
    {"orphan", {"deadline"}, ORPHAN}, {"orphan", {"limit"}, ORPHAN},
    {"orphan", {"recheck"}, ORPHAN},  {"orphan", {"answer"}, ORPHAN},
    {"orphan", {"revoke"}, ORPHAN},   {"orphan", {"quiet"}, ORPHAN},
    {"orphan", {"inherit"}, ORPHAN},
};

const struct protocol protocol = PROTOCOL("leased_key_explorer", 1, NULL, NULL);
