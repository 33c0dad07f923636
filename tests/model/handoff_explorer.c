/* handoff_explorer.c: a client is told the truth about a request whose proxy was lost
 * (transactions.md, X9 to X11).
 *
 * A request is a script of steps: 'c' commits a transaction, 'p' has an effect that no ticket
 * covers, and 't' creates state that cannot leave the proxy. A commit may fail and be repeated in a
 * new transaction. Ticket n names the commit of transaction n. The proxy's messages arrive in order
 * or never, and the origin may give up at any moment. forward_explorer.c checks how tickets expire.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { TICKETS = 5, QUEUE = 5 };

enum rule { CONFIRMED, EFFECTS, ANNOUNCED, NAMED, ONLY_LAST, ONLY_FIRST, PINNED, RULES };
static const struct rule_words rules[RULES] = {
    {"confirmed", "X3", "the proxy commits only under a ticket that the origin holds"},
    {"effects", "X10", "a new ticket says whether the request has already had an effect"},
    {"announced", "X10", "an effect that no ticket covers waits for the origin's confirmation"},
    {"named", "X10", "a result counts only for the transaction that it names"},
    {"only-last", "X10", "only the last step of a request sends a result ahead"},
    {"only-first", "X11", "the origin runs a request itself only if it started the transaction"},
    {"pinned", "X11", "the connection ends if the proxy had state that cannot leave it"},
};

enum violation { NONE, DENIED, INVENTED, PARTIAL, FORGOTTEN, STUCK };
static const char *const violations[] = {"none",
                                         "a request that had an effect is reported as rolled back",
                                         "an incomplete request is reported as successful",
                                         "the rest of a block runs without its beginning",
                                         "the session continues without its state",
                                         "stuck"};

static const struct scenario {
    struct world world;
    const char *script;
    uint8_t first_ticket;
    bool is_in_block, is_pinned; /* Earlier requests have left this at the proxy. */
} scenarios[] = {
    {{"new", "the first statement on a stream", true, true, 0}, "c", 0, false, false},
    {{"block", "the COMMIT of a block", true, true, 0}, "c", 1, true, false},
    {{"two", "a request with two commits", true, true, 0}, "cc", 1, false, false},
    {{"prepare", "PREPARE TRANSACTION, and then a commit", true, true, 0}, "pc", 1, true, false},
    {{"temporary", "a commit that creates a temporary table", true, true, 0},
     "tc",
     1,
     false,
     false},
    {{"pinned", "a session that has a temporary table", true, true, 0}, "c", 1, false, true},
};

enum origin { WAITING, GAVE_UP, FINISHED };
enum proxy { RUNNING, AWAITS_ORIGIN, ACTING, ANSWERED };
enum outcome { OPEN, IS_COMMITTED, IS_ABORTED };

struct message {
    uint8_t txn; /* It is 0 for a step that has no ticket. */
    uint8_t needs_confirmation, has_effects, has_result, is_pinned, is_answer;
};

struct state {
    uint8_t origin, held, knows_effects, knows_pinned, has_confirmed;
    uint8_t result_txn, is_result_pinned; /* The result that was sent ahead. */
    uint8_t proxy, step, current, confirmed, may_have_effects, is_pinned;
    uint8_t effects;
    uint8_t is_denied; /* The origin has concluded that the request had no effect. */
    uint8_t outcomes[TICKETS];
    struct message queue[QUEUE];
    uint8_t queued;
    uint8_t violation;
};

struct model {
    const bool *on;
    const struct scenario *scenario;
};

static void start_step(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    const char *step = m->scenario->script + s->step;
    struct message sent = {.is_pinned = s->is_pinned};
    if (*step == 't') {
        next.is_pinned = true;
        next.step++;
        taker->take(taker, &next, "the proxy creates a temporary table");
        return;
    }
    if (*step == 'c') {
        sent.txn = s->current;
        sent.needs_confirmation = s->confirmed != s->current && m->on[CONFIRMED];
        sent.has_effects = s->may_have_effects && m->on[EFFECTS];
        sent.has_result = !step[1] || !m->on[ONLY_LAST];
    } else if (*step == 'p') {
        sent.has_effects = true;
        sent.needs_confirmation = m->on[ANNOUNCED];
    }
    sent.is_answer = !*step;
    next.proxy = sent.is_answer ? ANSWERED : sent.needs_confirmation ? AWAITS_ORIGIN : ACTING;
    next.queue[next.queued++] = sent;
    taker->take(taker, &next, sent.is_answer ? "the proxy answers" : "the proxy announces a step");
}

static void move_proxy(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    bool is_commit = m->scenario->script[s->step] == 'c';
    if (s->proxy == RUNNING)
        start_step(m, s, taker);
    if (s->proxy == AWAITS_ORIGIN && s->has_confirmed) {
        next.has_confirmed = false;
        next.confirmed = is_commit ? s->current : s->confirmed;
        next.proxy = ACTING;
        taker->take(taker, &next, "the confirmation arrives");
    }
    if (s->proxy != ACTING)
        return;
    next.proxy = RUNNING;
    next.may_have_effects = true;
    next.current++;
    if (is_commit && s->current == 1)
        taker->take(taker, &next, "the commit fails, and the proxy starts another transaction");
    if (is_commit && s->outcomes[s->current] != OPEN)
        return;
    if (is_commit)
        next.outcomes[s->current] = IS_COMMITTED;
    next.effects++;
    next.step++;
    taker->take(taker, &next, "the step takes effect");
}

static void receive(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    struct message got = s->queue[0];
    memmove(next.queue, next.queue + 1, (QUEUE - 1) * sizeof got);
    next.queue[QUEUE - 1] = (struct message){0};
    next.queued--;
    next.origin = got.is_answer ? FINISHED : WAITING;
    next.knows_effects |= got.has_effects;
    next.result_txn = got.has_result ? got.txn : 0;
    next.is_result_pinned = got.is_pinned;
    taker->take(taker, &next, "the origin receives a message, and does not confirm it");
    if (!got.needs_confirmation)
        return;
    next.held = got.txn ? got.txn : s->held;
    next.has_confirmed = true;
    taker->take(taker, &next, "the origin receives a message and confirms it");
}

static uint8_t count_effects(const char *script)
{
    uint8_t count = 0;
    for (; *script; script++)
        count += *script != 't';
    return count;
}

static void recover(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    bool is_committed = s->held && s->outcomes[s->held] == IS_COMMITTED;
    bool has_result = m->on[NAMED] ? s->result_txn == s->held : s->result_txn != 0;
    next.origin = FINISHED;
    if (s->held && !is_committed)
        next.outcomes[s->held] = IS_ABORTED;
    if (is_committed && has_result) {
        bool ends = s->is_result_pinned && m->on[PINNED];
        next.violation = s->effects != count_effects(m->scenario->script) ? INVENTED
                         : s->is_pinned && !ends                          ? FORGOTTEN
                                                                          : NONE;
        taker->take(taker, &next, "the origin gives the client the result");
    } else if (is_committed || s->knows_effects || (s->knows_pinned && m->on[PINNED])) {
        taker->take(taker, &next, "the origin ends the connection");
    } else {
        next.is_denied = true;
        next.violation = m->scenario->is_pinned                           ? FORGOTTEN
                         : m->scenario->is_in_block && !m->on[ONLY_FIRST] ? PARTIAL
                                                                          : NONE;
        taker->take(taker, &next, "the origin fails the block or runs the request itself");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    struct state next = *s;
    if (s->is_denied && s->effects) {
        next.violation = DENIED;
        taker->take(taker, &next, "the client finds the effect");
        return;
    }
    move_proxy(model, s, taker);
    if (s->origin == GAVE_UP)
        recover(model, s, taker);
    if (s->origin != WAITING)
        return;
    if (s->queued)
        receive(s, taker);
    next.origin = GAVE_UP;
    taker->take(taker, &next, "the origin closes the stream");
}

static void start(const void *model, void *state)
{
    const struct scenario *scenario = ((const struct model *)model)->scenario;
    struct state *s = state;
    s->held = s->confirmed = scenario->first_ticket;
    s->current = 1;
    s->is_pinned = s->knows_pinned = scenario->is_pinned;
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->origin == FINISHED && !(s->is_denied && s->effects);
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
    {"new", {"confirmed"}, DENIED},       {"two", {"effects"}, DENIED},
    {"prepare", {"announced"}, DENIED},   {"two", {"named"}, INVENTED},
    {"two", {"only-last"}, INVENTED},     {"block", {"only-first"}, PARTIAL},
    {"temporary", {"pinned"}, FORGOTTEN}, {"pinned", {"pinned"}, FORGOTTEN},
};

const struct protocol protocol = PROTOCOL("handoff_explorer", COUNT(scenarios), start, make_model);
