/* fence_explorer.c: the model checker for the leases of advisory locks (transactions.md, L9).
 *
 * A session holds a lock, renews it and commits in another group. Any message can be late or lost,
 * the lock's leader can change, and the session's node can be paused. Times are stored as ages.
 */
#include "tests/model/explorer.h"

enum { FRESH = 2, LIFETIME = 3, END = 5, DROP = 6, AGE_MAX = 8 };

enum rule { FROM_SENDING, CHECK, EXPIRY, NEW_LEADER, TIMER, RULES };
static const struct rule_words rules[RULES] = {
    {"from-sending", "L9", "a renewal counts from its request, not from its answer"},
    {"check", "L9", "a commit is sent only soon after a renewal"},
    {"expiry", "L9", "a commit request expires"},
    {"new-leader", "L9", "a new leader counts every lock as just renewed"},
    {"timer", "L9", "a session without a renewal is ended"},
};

enum violation { NONE, LATE_COMMIT, STILL_CONNECTED, STUCK };
static const char *const violations[] = {"none", "a session commits after it has lost its lock",
                                         "a session on a running node outlives its lock", "stuck"};

enum message { ABSENT, SENT, ANSWERED };

struct state {
    uint8_t violation;
    uint8_t renewed_age, heard_age;
    uint8_t renewal, renewal_age, commit, commit_age;
    bool was_paused, is_ended, is_dropped;
};

static uint8_t increase_age(uint8_t age)
{
    return age < AGE_MAX ? (uint8_t)(age + 1) : age;
}

static void pass_time(const bool *on, struct state next, struct taker *taker)
{
    next.renewed_age = increase_age(next.renewed_age);
    next.heard_age = increase_age(next.heard_age);
    next.renewal_age = next.renewal ? increase_age(next.renewal_age) : 0;
    next.commit_age = next.commit ? increase_age(next.commit_age) : 0;
    struct state paused = next;
    paused.was_paused = true;
    taker_step(taker, &paused, "time passes while the node is paused");
    next.is_ended |= on[TIMER] && next.renewed_age >= END;
    taker_step(taker, &next, "time passes");
}

static void move_renewal(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.renewal = next.renewal_age = 0;
    taker_step(taker, &next, "the renewal is lost");
    if (s->renewal == ANSWERED) {
        next.renewed_age = on[FROM_SENDING] ? s->renewal_age : 0;
        taker_step(taker, &next, "the session gets the answer");
    } else if (s->renewal == ABSENT && !s->is_ended) {
        next.renewal = SENT;
        taker_step(taker, &next, "the session sends a renewal");
    } else if (s->renewal == SENT && !s->is_dropped) {
        next = *s;
        next.renewal = ANSWERED;
        next.heard_age = 0;
        taker_step(taker, &next, "the leader renews the lock");
    }
}

static void move_commit(const bool *on, struct state next, struct taker *taker)
{
    if (next.commit) {
        if (next.is_dropped && (!on[EXPIRY] || next.commit_age <= LIFETIME))
            next.violation = LATE_COMMIT;
        next.commit = next.commit_age = 0;
        taker_step(taker, &next, "the commit arrives");
    } else if (!next.is_ended && (!on[CHECK] || next.renewed_age <= FRESH)) {
        next.commit = SENT;
        taker_step(taker, &next, "the session sends a commit");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    pass_time(on, *s, taker);
    move_renewal(on, s, taker);
    move_commit(on, *s, taker);
    struct state next = *s;
    next.heard_age = on[NEW_LEADER] ? 0 : AGE_MAX;
    taker_step(taker, &next, "the leader changes");
    if (s->heard_age < DROP)
        return;
    next = *s;
    next.is_dropped = true;
    if (!s->is_ended && !s->was_paused)
        next.violation = STILL_CONNECTED;
    taker_step(taker, &next, "the leader drops the lock");
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->is_dropped;
}

static struct world world_at(int i)
{
    return (struct world){"one-lock", "a session commits under its lock", true, true, 9229};
}

static const struct planted planted[] = {{"one-lock", {"from-sending"}, STILL_CONNECTED},
                                         {"one-lock", {"check"}, LATE_COMMIT},
                                         {"one-lock", {"expiry"}, LATE_COMMIT},
                                         {"one-lock", {"new-leader"}, STILL_CONNECTED},
                                         {"one-lock", {"timer"}, STILL_CONNECTED}};

const struct protocol protocol = PROTOCOL("fence_explorer", 1, NULL, NULL);
