/* delegate_explorer.c: the model checker for the delegates of a sequence (transactions.md, S35).
 *
 * Two groups can be the delegate, and callers use either or draw from the row, as they do while a
 * table moves. A leader can lose its memory, a ticket can expire, a FILL can be late, lost or
 * repeated, and one session calls setval. Row transactions are atomic from their lock on, apart
 * from their messages to the delegates, and can abort after those.
 */
#include "tests/model/explorer.h"

enum { GROUPS = 2, BORROWERS = 2, RANGE = 2, LAST_MAX = 5, TICKETS_MAX = 3 };

enum rule {
    RECALL_FOR_SETVAL,
    RECALL_FOR_MOVE,
    CLAIM,
    ONE_FILL,
    COMMIT_FIRST,
    SAME_CEILING,
    DISCARD,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"recall-for-setval", "S35", "setval recalls the recorded delegate's values"},
    {"recall-for-move", "S35", "borrowing for another group recalls them too"},
    {"claim", "S35", "a borrower checks its ticket under the row's lock"},
    {"one-fill", "S35", "a FILL needs the current ticket, and ends it"},
    {"commit-first", "S35", "a FILL follows the commit"},
    {"same-ceiling", "S35", "unused values return only to a row that nothing else has drawn from"},
    {"discard", "S35", "a claim discards the values of a group that is not recorded"},
};

enum violation { NONE, REPEATED, SKIPPED, STUCK };
static const char *const violations[] = {"none", "a value is handed out twice",
                                         "a caller from before setval advances the row", "stuck"};

enum phase { IDLE, HAS_TICKET, FILLING };

struct delegate {
    uint8_t has_state, is_usable, last, ceiling, ticket;
};

struct borrower {
    uint8_t phase, group, ticket, base;
    uint8_t is_outdated; /* setval has recalled its ticket. */
};

struct state {
    uint8_t violation;
    uint8_t row, record; /* The record is a group's index plus one, or 0. */
    uint8_t used;        /* Bit v is set if v was handed out since setval. */
    uint8_t tickets, has_set;
    struct delegate delegates[GROUPS];
    struct borrower borrowers[BORROWERS];
};

static void hand_out(struct state *s, uint8_t value)
{
    if (s->used >> value & 1)
        s->violation = REPEATED;
    s->used |= (uint8_t)(1U << value);
}

/* Returns the row's state without the recalled values. */
static uint8_t recall(const bool *on, struct state *s)
{
    struct delegate was = s->delegates[s->record - 1];
    s->delegates[s->record - 1].is_usable = s->delegates[s->record - 1].ticket = 0;
    return was.has_state && (was.ceiling == s->row || !on[SAME_CEILING]) ? was.last : s->row;
}

static void move_delegate(const struct state *s, uint8_t group, struct taker *taker)
{
    const struct delegate *d = &s->delegates[group];
    struct state next = *s;
    if (d->is_usable && d->last < d->ceiling) {
        hand_out(&next, ++next.delegates[group].last);
        taker_step(taker, &next, "a caller takes a value from a delegate");
    }
    next = *s;
    next.delegates[group] = (struct delegate){0};
    taker_step(taker, &next, "a delegate's leader changes");
    for (int i = 0; i < BORROWERS && s->tickets < TICKETS_MAX; i++) {
        if (s->borrowers[i].phase != IDLE)
            continue;
        next = *s;
        next.delegates[group].ticket = ++next.tickets;
        next.borrowers[i] = (struct borrower){HAS_TICKET, group, next.tickets};
        taker_step(taker, &next, "a caller gets a ticket, and any earlier one has expired");
        break;
    }
}

static void advance_row(const bool *on, struct state next, int index, struct taker *taker)
{
    struct borrower *b = &next.borrowers[index];
    struct delegate *d = &next.delegates[b->group];
    bool continues = next.record == b->group + 1;
    b->base = next.record && !continues && on[RECALL_FOR_MOVE] ? recall(on, &next) : next.row;
    b->phase = FILLING;
    if (!continues && on[DISCARD] && (d->ticket == b->ticket || !on[CLAIM]))
        *d = (struct delegate){.ticket = d->ticket};
    struct state aborted = next;
    if (on[COMMIT_FIRST])
        aborted.borrowers[index] = (struct borrower){0};
    taker_step(taker, &aborted, "a borrower aborts");
    if ((on[CLAIM] && d->ticket != b->ticket) || b->base + RANGE > LAST_MAX)
        return;
    next.row = b->base + RANGE;
    next.record = b->group + 1;
    if (b->is_outdated)
        next.violation = SKIPPED;
    taker_step(taker, &next, "a borrower commits");
}

static void deliver_fill(const bool *on, const struct state *s, int index, struct taker *taker)
{
    const struct borrower *b = &s->borrowers[index];
    struct state next = *s;
    next.borrowers[index] = (struct borrower){0};
    taker_step(taker, &next, "no more copies of a FILL arrive");
    next = *s;
    struct delegate *d = &next.delegates[b->group];
    if (on[ONE_FILL] && d->ticket != b->ticket)
        return;
    if (!d->has_state || d->ceiling != b->base)
        d->last = b->base;
    *d = (struct delegate){
        .has_state = true, .is_usable = true, .last = d->last, .ceiling = b->base + RANGE};
    taker_step(taker, &next, "a FILL arrives");
}

static void set_value(const bool *on, struct state next, struct taker *taker)
{
    uint8_t recalled = on[RECALL_FOR_SETVAL] ? next.record : 0;
    if (recalled)
        (void)recall(on, &next);
    taker_step(taker, &next, "setval aborts");
    for (struct borrower *b = next.borrowers; b < next.borrowers + BORROWERS; b++)
        b->is_outdated = b->phase == HAS_TICKET && b->group + 1 == recalled;
    next.row = next.record = next.used = 0;
    next.has_set = true;
    taker_step(taker, &next, "setval restarts the sequence");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    for (int group = 0; group < GROUPS; group++)
        move_delegate(s, (uint8_t)group, taker);
    for (int i = 0; i < BORROWERS; i++) {
        if (s->borrowers[i].phase == HAS_TICKET)
            advance_row(on, *s, i, taker);
        if (s->borrowers[i].phase == FILLING)
            deliver_fill(on, s, i, taker);
    }
    if (!s->has_set)
        set_value(on, *s, taker);
    if (s->row == LAST_MAX)
        return;
    struct state next = *s;
    hand_out(&next, ++next.row);
    taker_step(taker, &next, "a caller draws from the row");
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->row == LAST_MAX;
}

static struct world world_at(int i)
{
    return (struct world){"move", "a sequence is used and reset while it moves", true, true,
                          461028};
}

static const struct planted planted[] = {{"move", {"recall-for-setval"}, REPEATED},
                                         {"move", {"recall-for-move"}, REPEATED},
                                         {"move", {"claim"}, SKIPPED},
                                         {"move", {"one-fill"}, REPEATED},
                                         {"move", {"commit-first"}, REPEATED},
                                         {"move", {"same-ceiling"}, REPEATED},
                                         {"move", {"discard"}, REPEATED}};

const struct protocol protocol = PROTOCOL("delegate_explorer", 1, NULL, NULL);
