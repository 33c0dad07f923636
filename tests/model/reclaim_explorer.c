/* reclaim_explorer.c: the model checker for locks that survive a change of leader (failover.md).
 *
 * Two transactions on different gateways want the same lock. Each then commits or aborts. Responses
 * can be lost or arrive terms later, a leader can suspect any gateway at any time, and a leader can
 * fail at any point of its grace period. The transactions need not write the locked row, so no row
 * version would reveal that one of them has interfered with the other.
 */
#include "tests/model/explorer.h"

enum { TXNS = 2, TERM_MAX = 3 };

enum rule { GRACE, FENCE_SILENT, FENCE_DROPPED, DISCARD_STALE, WITHDRAW, SKIP_DECIDED, RULES };
static const struct rule_words rules[RULES] = {
    {"grace", "G2", "a new leader grants no lock until each gateway has answered or is fenced"},
    {"fence-silent", "G4", "a gateway that does not answer is fenced in the log"},
    {"fence-dropped", "G4", "a leader fences a gateway before it drops its locks"},
    {"discard-stale", "G3", "a gateway that has answered discards responses of earlier terms"},
    {"withdraw", "G1", "a gateway stops reporting a lock before it releases the lock"},
    {"skip-decided", "G5", "a transaction that has an outcome is not restored"},
};

enum violation { NONE, INTERFERED, NEEDLESS_LOSS, STUCK };
static const char *const violations[] = {
    "none", "a transaction commits although the other one had its lock in between",
    "a transaction whose gateway was never suspected has lost its lock", "stuck"};

enum phase { ASKING, HOLDING, ABORTING, COMMITTED, ENDED };
enum exchange { UNASKED, REPORTS_NOTHING, REPORTS_LOCK, SETTLED };

struct txn {
    uint8_t phase;
    uint8_t answered_term;
    uint8_t has_response, response_term;  /* A grant is on its way. */
    uint8_t is_fenced;                    /* This is replicated, and applies to the latest grant. */
    uint8_t exchange;                     /* This is in the leader's memory. */
    uint8_t was_suspected, was_overtaken; /* Only the checks use these. */
};

struct state {
    struct txn txns[TXNS];
    uint8_t term;
    uint8_t holder; /* The index of a transaction plus 1, or 0. */
    uint8_t violation;
};

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->txns[0].phase == ENDED && s->txns[1].phase == ENDED;
}

static bool is_open(const bool *on, const struct state *s, int i)
{
    return s->txns[i].exchange == SETTLED && (!on[GRACE] || s->txns[!i].exchange == SETTLED);
}

static void move_grace_period(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct txn *t = &next.txns[i];
    if (t->exchange == SETTLED)
        return;
    if (t->exchange == UNASKED) {
        bool reports =
            t->phase == HOLDING || t->phase == COMMITTED || (t->phase == ABORTING && !on[WITHDRAW]);
        t->answered_term = s->term;
        t->exchange = reports ? REPORTS_LOCK : REPORTS_NOTHING;
        taker_step(taker, &next, "gateway %d answers the new leader", i);
    } else {
        bool is_skipped = t->is_fenced || (t->phase >= COMMITTED && on[SKIP_DECIDED]);
        if (t->exchange == REPORTS_LOCK && !is_skipped && s->holder)
            t->is_fenced = true;
        else if (t->exchange == REPORTS_LOCK && !is_skipped)
            next.holder = (uint8_t)(i + 1);
        t->exchange = SETTLED;
        taker_step(taker, &next, "the leader restores the locks of gateway %d", i);
    }
    next = *s;
    t->exchange = SETTLED;
    t->was_suspected = true;
    t->is_fenced |= on[FENCE_SILENT];
    taker_step(taker, &next, "the leader gives up on gateway %d", i);
}

static void move_leader(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct txn *t = &next.txns[i];
    bool holds = s->holder == i + 1;
    if (t->phase == ASKING && !t->has_response && (holds || !s->holder)) {
        next.holder = (uint8_t)(i + 1);
        next.txns[!i].was_overtaken = true;
        t->has_response = true;
        t->response_term = s->term;
        t->is_fenced = t->was_overtaken = false;
        taker_step(taker, &next, "the leader grants the lock to transaction %d", i);
    } else if (t->phase == HOLDING && holds) {
        t->phase = COMMITTED;
        next.holder = 0;
        next.violation = t->was_overtaken ? INTERFERED : NONE;
        taker_step(taker, &next, "transaction %d commits", i);
    } else if (t->phase == HOLDING) {
        t->phase = ENDED;
        next.violation = t->was_suspected ? NONE : NEEDLESS_LOSS;
        taker_step(taker, &next, "the leader refuses the commit of transaction %d", i);
    } else if (t->phase > HOLDING && holds) {
        next.holder = 0;
        taker_step(taker, &next, "the leader releases the lock of transaction %d", i);
    }
    next = *s;
    if (holds) {
        next.holder = 0;
        t->was_suspected = true;
        t->is_fenced |= on[FENCE_DROPPED];
        taker_step(taker, &next, "the leader suspects gateway %d and drops its lock", i);
    }
}

static void move_gateway(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct txn *t = &next.txns[i];
    if (t->has_response) {
        bool is_stale = t->response_term < t->answered_term && on[DISCARD_STALE];
        t->has_response = t->response_term = 0;
        taker_step(taker, &next, "the response to gateway %d is lost or discarded", i);
        t->phase = HOLDING;
        if (!is_stale)
            taker_step(taker, &next, "gateway %d records its lock", i);
    } else if (t->phase == HOLDING) {
        t->phase = ABORTING;
        taker_step(taker, &next, "transaction %d begins to abort", i);
    } else if (t->phase == ABORTING || t->phase == COMMITTED) {
        t->phase = ENDED;
        taker_step(taker, &next, "gateway %d forgets its transaction", i);
    }
}

static void make_moves(const void *on, const void *from, struct taker *taker)
{
    const struct state *s = from;
    struct state next = *s;
    for (int i = 0; i < TXNS; i++) {
        move_grace_period(on, s, i, taker);
        move_gateway(on, s, i, taker);
        if (is_open(on, s, i))
            move_leader(on, s, i, taker);
        next.txns[i].exchange = UNASKED;
    }
    next.holder = 0;
    if (next.term++ < TERM_MAX)
        taker->take(taker, &next, "the leader changes");
}

static struct world world_at(int i)
{
    return (struct world){"reclaim", "two transactions and four terms", true, true, 66142};
}

static const struct planted planted[] = {
    {"reclaim", {"grace"}, NEEDLESS_LOSS},         {"reclaim", {"fence-silent"}, INTERFERED},
    {"reclaim", {"fence-dropped"}, INTERFERED},    {"reclaim", {"withdraw"}, NEEDLESS_LOSS},
    {"reclaim", {"discard-stale"}, NEEDLESS_LOSS}, {"reclaim", {"skip-decided"}, NEEDLESS_LOSS},
};

const struct protocol protocol = PROTOCOL("reclaim_explorer", 1, NULL, NULL);
