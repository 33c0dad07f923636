/* forward_explorer.c: a statement that runs at the leader commits once (transactions.md, X3 to X5).
 *
 * An origin sends a statement to a proxy, which may need several transactions for it. Ticket n
 * names the commit of transaction n. Any message may be delayed forever, and the origin may give up
 * at any moment. The record of an abort expires, and a later commit may overwrite an outcome slot.
 */
#include "tests/model/explorer.h"

enum { TICKETS = 4 };

enum rule { CONFIRMED, LOOKED_UP, FENCED, EXPIRES, GONE_UNKNOWN, RULES };
static const struct rule_words rules[RULES] = {
    {"confirmed", "X3", "the proxy commits only under a ticket that the origin holds"},
    {"looked-up", "X4", "the origin looks up its ticket before it runs the statement again"},
    {"fenced", "X4", "a lookup that finds no outcome records an abort"},
    {"expires", "X5", "a ticket expires before the record of its abort does"},
    {"gone-unknown", "X5", "an overwritten outcome counts as unknown"},
};

enum violation { NONE, TWICE, LOST, STUCK };
static const char *const violations[] = {"none", "the statement is committed twice",
                                         "an acknowledged statement is not committed", "stuck"};

static const struct scenario {
    struct world world;
    uint8_t first_ticket; /* The ticket that the origin has from its previous statement, or 0. */
} scenarios[] = {
    {{"new", "the first statement on a stream", true, true, 177}, 0},
    {{"reused", "a statement whose ticket came with the previous answer", true, true, 123}, 1},
};

enum origin { WAITING, GAVE_UP, ANSWERED };
enum proxy { RUNNING, ANNOUNCED, COMMITTING, COMMITTED, RETURNED };
enum outcome { OPEN, IS_COMMITTED, IS_ABORTED, IS_OVERWRITTEN };

struct state {
    uint8_t origin, proxy;
    uint8_t held;      /* The origin's ticket. */
    uint8_t confirmed; /* The ticket that the proxy knows the origin to hold. */
    uint8_t current;   /* The proxy's transaction. */
    uint8_t is_old;    /* The confirmed ticket has outlived the record of an abort. */
    uint8_t outcomes[TICKETS];
    uint8_t commits;
    uint8_t violation;
};

struct model {
    const bool *on;
    const struct scenario *scenario;
};

static void take(struct taker *taker, struct state *next, const char *what)
{
    if (next->commits > 1)
        next->violation = TWICE;
    taker->take(taker, next, what);
}

static void move_proxy(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    bool is_valid = s->confirmed == s->current && !(s->is_old && m->on[EXPIRES]);
    if (s->proxy == RUNNING) {
        next.proxy = is_valid || !m->on[CONFIRMED] ? COMMITTING : ANNOUNCED;
        take(taker, &next, "the proxy reaches its commit");
    }
    next = *s;
    if (s->proxy == ANNOUNCED && s->held == s->current && s->confirmed != s->current) {
        next.confirmed = s->current;
        next.proxy = RUNNING;
        take(taker, &next, "the confirmation arrives");
    }
    next = *s;
    if (s->proxy == COMMITTING && s->outcomes[s->current] == OPEN) {
        next.outcomes[s->current] = IS_COMMITTED;
        next.commits++;
        next.proxy = COMMITTED;
        take(taker, &next, "the commit is applied");
    }
    if (s->proxy == COMMITTED || s->proxy == RETURNED)
        return;
    next = *s;
    next.proxy = RETURNED;
    take(taker, &next, "the proxy rolls back and returns the statement");
    if (s->proxy != ANNOUNCED && s->current + 1 < TICKETS) {
        next.proxy = RUNNING;
        next.current++;
        take(taker, &next, "the proxy rolls back and starts another transaction");
    }
}

static void look_up(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    uint8_t outcome = s->held && m->on[LOOKED_UP] ? s->outcomes[s->held] : IS_ABORTED;
    next.origin = ANSWERED;
    if (outcome == OPEN && m->on[FENCED])
        next.outcomes[s->held] = IS_ABORTED;
    if (outcome == IS_COMMITTED && !s->commits)
        next.violation = LOST;
    bool runs_again = outcome == IS_OVERWRITTEN ? !m->on[GONE_UNKNOWN] : outcome != IS_COMMITTED;
    next.commits += runs_again;
    take(taker, &next, runs_again ? "the origin runs the statement itself" : "the origin answers");
}

static void move_origin(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->origin == GAVE_UP)
        look_up(m, s, taker);
    if (s->origin != WAITING)
        return;
    next.origin = GAVE_UP;
    take(taker, &next, "the origin closes the stream");
    next = *s;
    if (s->proxy == ANNOUNCED && s->held != s->current) {
        next.held = s->current;
        take(taker, &next, "the origin receives a ticket and confirms it");
    } else if (s->proxy == COMMITTED || s->proxy == RETURNED) {
        next.origin = ANSWERED;
        next.commits += s->proxy == RETURNED;
        take(taker, &next, "the origin receives the answer");
    }
}

/* A transaction that is committing holds locks, and the entry of its abort releases them (O8). */
static void pass_time(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->outcomes[s->held] == IS_ABORTED && s->proxy != COMMITTING) {
        next.outcomes[s->held] = OPEN;
        next.is_old = true;
        take(taker, &next, "the record of the abort expires");
    } else if (s->outcomes[s->held] == IS_COMMITTED) {
        next.outcomes[s->held] = IS_OVERWRITTEN;
        take(taker, &next, "another commit uses the slot");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    move_proxy(model, from, taker);
    move_origin(model, from, taker);
    pass_time(from, taker);
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    s->held = s->confirmed = ((const struct model *)model)->scenario->first_ticket;
    s->current = 1;
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->origin == ANSWERED && (s->proxy == COMMITTED || s->proxy == RETURNED);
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
    {"new", {"confirmed"}, TWICE},    {"reused", {"confirmed"}, TWICE},
    {"reused", {"looked-up"}, TWICE}, {"reused", {"fenced"}, TWICE},
    {"reused", {"expires"}, TWICE},   {"reused", {"gone-unknown"}, TWICE},
};

const struct protocol protocol = PROTOCOL("forward_explorer", COUNT(scenarios), start, make_model);
