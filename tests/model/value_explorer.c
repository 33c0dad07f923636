/* value_explorer.c: the model checker for values on demand (distributed-queries.md, D5 and D6).
 *
 * A gateway reads two instances, one after the other. Each instance may need a small value, a large
 * one, both or none, in any order. A large message fills a stream's window until the instance has
 * read it, and an instance reads only while it waits for a value. If an instance is lost, the
 * gateway finishes its work. No value may be computed needlessly or twice, and the query must end.
 */
#include "tests/model/explorer.h"

enum { NODES = 2, SMALL = 1, LARGE = 2 };

enum rule { DEMAND, KEEP, SEND_ONCE, WINDOW, RULES };
static const struct rule_words rules[RULES] = {
    {"demand", "D5", "the gateway computes a value only for an instance that needs it"},
    {"keep", "D5", "the gateway keeps a value for all instances and their second runs"},
    {"once", "D6", "a request for a value that is already on its way gets no answer"},
    {"window", "D6", "only small values are sent without a request"},
};

enum violation { NONE, NEEDLESS, COMPUTED_TWICE, RECEIVED_TWICE, BLOCKED, STUCK };
static const char *const violations[] = {"none",
                                         "a value was computed that no instance needs",
                                         "a value was computed twice",
                                         "an instance received a value twice",
                                         "the gateway waits for an instance that does not read",
                                         "stuck"};

enum phase { REMOTE, AT_GATEWAY, ENDED };
/* All fields but the phase are sets of values. */
struct instance {
    uint8_t phase;
    uint8_t awaited, requested, sent, received;
};

struct state {
    uint8_t violation;
    uint8_t needed, computed;
    struct instance instances[NODES];
};

static void take(struct taker *taker, struct state next, const char *words, int i)
{
    taker_step(taker, &next, "instance %d %s", i, words);
}

static void send_value(const bool *on, struct state *s, int i, uint8_t value)
{
    struct instance *in = &s->instances[i];
    if (in->phase != REMOTE || ((in->sent & value) && on[SEND_ONCE]))
        return;
    if (in->sent & value)
        s->violation = RECEIVED_TWICE;
    else if (value == LARGE && in->awaited != LARGE)
        s->violation = BLOCKED;
    in->sent |= value;
}

static void compute(const bool *on, struct state *s, uint8_t value)
{
    if ((s->computed & value) && on[KEEP])
        return;
    if (s->computed & value)
        s->violation = COMPUTED_TWICE;
    else if (!(s->needed & value))
        s->violation = NEEDLESS;
    s->computed |= value;
    for (int i = 0; i < NODES && (value == SMALL || !on[WINDOW]); i++)
        send_value(on, s, i, value);
}

/* The gateway reads or runs the first instance that has not ended. */
static bool is_current(const struct state *s, int i)
{
    return i == 0 || s->instances[0].phase == ENDED;
}

static void move_value(const bool *on, const struct state *s, int i, uint8_t value,
                       struct taker *taker)
{
    const struct instance *in = &s->instances[i];
    struct state next = *s;
    if (!in->awaited && !(in->received & value)) {
        next.needed |= value;
        next.instances[i].awaited = value;
        next.instances[i].requested |= value;
        take(taker, next, "asks for a value", i);
    }
    next = *s;
    if ((in->requested & value) && is_current(s, i)) {
        next.instances[i].requested &= (uint8_t)~value;
        compute(on, &next, value);
        send_value(on, &next, i, value);
        next.instances[i].sent |= value;
        take(taker, next, "has its request answered", i);
    }
    next = *s;
    if (in->awaited && (in->sent & ~in->received & value)) {
        next.instances[i].received |= value;
        next.instances[i].awaited &= (uint8_t)~value;
        take(taker, next, "receives a value", i);
    }
}

static void make_moves(const void *on, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int i = 0; i < NODES; i++) {
        const struct instance *in = &s->instances[i];
        if (in->phase == ENDED)
            continue;
        move_value(on, s, i, SMALL, taker);
        move_value(on, s, i, LARGE, taker);
        struct state next = *s;
        next.instances[i] = (struct instance){.phase = ENDED};
        if (!in->awaited && !in->requested && is_current(s, i))
            take(taker, next, "ends", i);
        next.instances[i].phase = AT_GATEWAY;
        if (in->phase == REMOTE)
            take(taker, next, "is lost, and starts again at the gateway", i);
        next = *s;
        compute(on, &next, SMALL);
        if (!((const bool *)on)[DEMAND] && !s->computed)
            take(taker, next, "gets a value ahead of time", i);
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->instances[NODES - 1].phase == ENDED;
}

static struct world world_at(int i)
{
    return (struct world){"values", "two instances may need two values", true, true, 0};
}

static const struct planted planted[] = {{"values", {"demand"}, NEEDLESS},
                                         {"values", {"keep"}, COMPUTED_TWICE},
                                         {"values", {"once"}, RECEIVED_TWICE},
                                         {"values", {"window"}, BLOCKED}};

const struct protocol protocol = PROTOCOL("value_explorer", 1, NULL, NULL);
