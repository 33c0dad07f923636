/* enlist_explorer.c: the model checker for the groups of the change journal (journal.md, J13).
 *
 * A gateway enlists a data group and files a change set there, and can restart at any step. A
 * reader asks the system group, and the data group once it knows of it. The clocks of the two
 * groups are unrelated, and every answer can be late. The reader must not pass the change set.
 */
#include "tests/model/explorer.h"

enum { TIME_MAX = 4 };

enum rule { ENLIST, PASS, AGAIN, TOGETHER, RULES };
static const struct rule_words rules[RULES] = {
    {"enlist", "J13", "a group is enlisted before it files a change set"},
    {"pass", "J13", "the group first passes what the system group has closed without it"},
    {"again", "J13", "a gateway also checks that for a group that is already enlisted"},
    {"together", "J13", "the list of groups is as new as the closed timestamp"},
};

enum violation { NONE, MISSED, STUCK };
static const char *const violations[] = {"none", "the reader misses a change set", "stuck"};

enum phase { UNKNOWN, ENLISTED, WRITABLE };

struct state {
    uint8_t violation;
    uint8_t system_clock, is_enlisted;
    uint8_t data_clock, filed_ts;
    uint8_t phase, barrier_ts;
    uint8_t answer_ts, is_in_answer; /* The system group's answer on its way to the reader. */
    uint8_t system_closed, data_closed, is_source, has_fetched, position;
};

static void take(struct taker *taker, struct state next, const char *words)
{
    if (next.filed_ts && next.filed_ts <= next.position && !next.has_fetched)
        next.violation = MISSED;
    taker_step(taker, &next, "%s", words);
}

static void move_gateway(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->phase == UNKNOWN) {
        next.phase = s->is_enlisted && !on[AGAIN] ? WRITABLE : ENLISTED;
        next.is_enlisted = on[ENLIST];
        next.barrier_ts = s->system_clock;
        take(taker, next, "the gateway enlists the group");
    } else if (s->phase == ENLISTED && (!on[PASS] || s->data_clock >= s->barrier_ts)) {
        next.phase = WRITABLE;
        take(taker, next, "the group confirms its clock");
    } else if (s->phase == WRITABLE && !s->filed_ts && s->data_clock < TIME_MAX) {
        next.filed_ts = ++next.data_clock;
        take(taker, next, "the group files a change set");
    }

    next = *s;
    next.phase = UNKNOWN;
    next.barrier_ts = 0;
    take(taker, next, "the gateway restarts");
}

static void move_reader(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.answer_ts = s->system_clock;
    next.is_in_answer = s->is_enlisted;
    take(taker, next, "the system group answers");

    next = *s;
    next.system_closed = on[TOGETHER] ? s->answer_ts : s->system_clock;
    next.is_source = s->is_in_answer;
    take(taker, next, "the answer arrives");

    next = *s;
    next.data_closed = s->data_clock;
    next.has_fetched = s->filed_ts != 0;
    if (s->is_source)
        take(taker, next, "the data group answers");

    next = *s;
    next.position++;
    if (s->position < s->system_closed && (!s->is_source || s->position < s->data_closed))
        take(taker, next, "the reader advances");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    move_gateway(model, s, taker);
    move_reader(model, s, taker);

    struct state next = *s;
    if (next.system_clock++ < TIME_MAX)
        take(taker, next, "the system group's clock advances");
    next = *s;
    if (next.data_clock++ < TIME_MAX)
        take(taker, next, "the data group's clock advances");
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->position == TIME_MAX;
}

static struct world world_at(int i)
{
    return (struct world){"first", "a group files its first change set", true, true, 35990};
}

static const struct planted planted[] = {{"first", {"enlist"}, MISSED},
                                         {"first", {"pass"}, MISSED},
                                         {"first", {"again"}, MISSED},
                                         {"first", {"together"}, MISSED}};

const struct protocol protocol = PROTOCOL("enlist_explorer", 1, NULL, NULL);
