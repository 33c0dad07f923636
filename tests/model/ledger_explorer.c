/* ledger_explorer.c: the model checker for the ledgers of the journal (journal.md, J14, J15).
 *
 * A data group's leader opens a ledger and files a change set in it. Meanwhile, another node closes
 * and retires the ledger, any number of times. Both can restart at any step, and every step can be
 * late. The clocks of the two groups are unrelated. A reader asks the data group only while the
 * system group's last answer says that it needs it, and must not pass the change set.
 */
#include "tests/model/explorer.h"

enum { TIME_MAX = 3, VERSION_MAX = 4 };

enum rule { ADMIT, PASS, LATE_OPEN, DRAIN, LATE_RETIRE, LAST, RULES };
static const struct rule_words rules[RULES] = {
    {"admit", "J14", "a change set begins to commit only while its ledger is open"},
    {"pass", "J14", "the group first passes what the system group has closed without it"},
    {"late-open", "J14", "the version of a ledger never falls in its group"},
    {"drain", "J15", "a ledger is retired only after its commits have ended"},
    {"late-retire", "J15", "the version of a ledger never falls in the list"},
    {"last", "J15", "a reader needs a retired ledger until it has passed its last change set"},
};

enum violation { NONE, MISSED, STUCK };
static const char *const violations[] = {"none", "the reader misses a change set", "stuck"};

/* An odd version is open, and an even one is closed. */
struct state {
    uint8_t violation;
    uint8_t system_clock, listed_version, listed_ts;
    uint8_t data_clock, version, prepared_ts, filed_ts;
    uint8_t opening_version, barrier_ts;
    uint8_t closing_version, is_drained, closing_ts;
    uint8_t system_closed, is_seen_open, seen_ts, data_closed, has_fetched, position;
};

static void take(struct taker *taker, struct state next, const char *words)
{
    if (next.filed_ts && next.filed_ts <= next.position && !next.has_fetched)
        next.violation = MISSED;
    taker_step(taker, &next, "%s", words);
}

static uint8_t larger(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static void move_opener(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.opening_version = next.listed_version = larger(s->listed_version, s->version) | 1;
    next.barrier_ts = s->system_clock;
    if (!(s->version & 1) && next.opening_version < VERSION_MAX)
        take(taker, next, "the system group lists the ledger as open");

    next = *s;
    next.opening_version = next.barrier_ts = 0;
    if (!s->opening_version)
        return;
    take(taker, next, "the leader restarts");

    next.version = on[LATE_OPEN] ? larger(s->version, s->opening_version) : s->opening_version;
    if (!on[PASS] || s->data_clock >= s->barrier_ts)
        take(taker, next, "the group opens the ledger");
}

/* The commit timestamp can be above the first one, because other groups take part. */
static void move_commit(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    bool may_begin = (!on[ADMIT] || s->version & 1) && s->data_clock < TIME_MAX;
    next.prepared_ts = ++next.data_clock;
    if (may_begin && !s->prepared_ts && !s->filed_ts)
        take(taker, next, "a change set begins to commit");

    for (uint8_t ts = s->prepared_ts; ts && ts <= TIME_MAX; ts++) {
        next = *s;
        next.prepared_ts = 0;
        next.filed_ts = ts;
        take(taker, next, "the group files the change set");
    }
}

static void move_closer(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (!s->closing_version) {
        next.closing_version = next.version = (larger(s->listed_version, s->version) + 1) & ~1;
        take(taker, next, "the group closes the ledger");
        return;
    }

    next.is_drained = true;
    next.closing_ts = s->filed_ts;
    if (!s->is_drained && s->version == s->closing_version && (!on[DRAIN] || !s->prepared_ts))
        take(taker, next, "the group reports the ledger's totals");

    next = *s;
    next.closing_version = next.is_drained = next.closing_ts = 0;
    take(taker, next, "the closer restarts");

    next.listed_version = s->closing_version;
    next.listed_ts = s->closing_ts;
    if (s->is_drained && (!on[LATE_RETIRE] || s->closing_version > s->listed_version))
        take(taker, next, "the system group retires the ledger");
}

static void move_reader(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.system_closed = s->system_clock;
    next.is_seen_open = s->listed_version & 1;
    next.seen_ts = s->listed_ts;
    take(taker, next, "the system group answers");

    bool is_needed = s->is_seen_open || (on[LAST] && s->seen_ts > s->position);
    next = *s;
    next.data_closed = s->prepared_ts ? s->prepared_ts - 1 : s->data_clock;
    next.has_fetched = s->filed_ts && s->filed_ts <= next.data_closed;
    if (is_needed)
        take(taker, next, "the data group answers");

    next = *s;
    next.position++;
    if (s->position < s->system_closed && (!is_needed || s->position < s->data_closed))
        take(taker, next, "the reader advances");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    move_opener(model, s, taker);
    move_commit(model, s, taker);
    move_closer(model, s, taker);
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
    return (struct world){"reopen", "a ledger is opened, retired and opened again", true, true,
                          94642};
}

static const struct planted planted[] = {
    {"reopen", {"admit"}, MISSED},       {"reopen", {"pass"}, MISSED},
    {"reopen", {"late-open"}, MISSED},   {"reopen", {"drain"}, MISSED},
    {"reopen", {"late-retire"}, MISSED}, {"reopen", {"last"}, MISSED}};

const struct protocol protocol = PROTOCOL("ledger_explorer", 1, NULL, NULL);
