/* shared_explorer.c: the model checker for reads on other cores (transactions.md, R24 to R26).
 *
 * One reader takes its steps between those of the group's core, which serves one writer of the same
 * key. That core can also spill the row, replace the memtable, and lose or transfer the leadership.
 * A read that succeeds must have the row if it commits at or below the snapshot. A read by the
 * writer itself must not succeed.
 */
#include "tests/model/explorer.h"

enum rule { SUMMARY, SPILLS, SPILLS_LAST, PIN_LAST, WITHDRAW, TERM_AGAIN, LATE_CLOCK, RULES };
static const struct rule_words rules[RULES] = {
    {"summary", "R24", "a reader leaves a key that is in the lock table to the group's core"},
    {"spills", "R24", "a reader leaves everything to the group's core while rows are spilled"},
    {"spills_last", "R24", "a reader looks for spilled rows after it has looked at the keys"},
    {"pin_last", "R25", "a reader takes the tablet's snapshot after it has looked at the locks"},
    {"withdraw", "R25", "a tablet withdraws its shared snapshots before it changes its sources"},
    {"term_again", "R26", "a reader checks the lease again at the end"},
    {"late_clock", "R26", "a successor gets the clock as it is after the lease was withdrawn"},
};

enum violation { NONE, MISSED, MISSED_OWN, STUCK };
static const char *const violations[] = {"none", "a read misses a commit at or below its snapshot",
                                         "a read misses its own row", "stuck"};

enum reader_step { TAKE_CLOCK, CHECK_LEASE, CHECK_KEY, CHECK_SPILLS, PIN, CHECK_TERM, READ, STEPS };
enum { GAVE_UP = STEPS + 1 };
enum writer_phase { IDLE, LOCKED, PROPOSED, APPLIED, ENDED };
enum leader_phase { LEADING, HANDING_OVER, WITHDRAWN, CLEARED };

struct state {
    uint8_t violation, clock;
    uint8_t reader, read_ts, pinned, has_seen;
    uint8_t is_writer; /* The reader belongs to the transaction that has written the key. */
    uint8_t writer, commit_ts, is_marked, is_spilled;
    /* Memtables are numbered from 1. A snapshot has those up to its own number. */
    uint8_t memtable, shared, row_memtable;
    uint8_t leader, handed_ts;
};

static void start(const void *model, void *state)
{
    ((struct state *)state)->memtable = 1;
}

static void take(struct taker *taker, struct state *next, const char *what)
{
    if (next->reader == STEPS && next->commit_ts && next->commit_ts <= next->read_ts &&
        !next->has_seen)
        next->violation = MISSED;
    if (next->reader == STEPS && next->is_writer)
        next->violation = MISSED_OWN;
    taker_step(taker, next, "%s", what);
}

/* A disabled rule about order moves a step forward. */
static enum reader_step step_at(const bool *on, uint8_t position)
{
    if (!on[SPILLS_LAST] && (position == CHECK_KEY || position == CHECK_SPILLS))
        return CHECK_KEY + CHECK_SPILLS - position;
    if (!on[PIN_LAST] && position >= CHECK_KEY && position <= PIN)
        return position == CHECK_KEY ? PIN : position - 1;
    return position;
}

static void move_reader(const bool *on, struct state next, struct taker *taker)
{
    static const char *const names[] = {"take the clock",
                                        "check the lease",
                                        "check the key",
                                        "check for spills",
                                        "pin",
                                        "check the term",
                                        "read"};
    enum reader_step step = step_at(on, next.reader++);
    bool has_lease = next.leader < WITHDRAWN;
    if (step == TAKE_CLOCK)
        next.read_ts = ++next.clock;
    if (step == PIN)
        next.pinned = next.shared;
    if (step == READ)
        next.has_seen = next.row_memtable && next.row_memtable <= next.pinned;
    if ((step == CHECK_LEASE && !has_lease) || (step == PIN && !next.shared) ||
        (step == CHECK_KEY && on[SUMMARY] && next.is_marked) ||
        (step == CHECK_SPILLS && on[SPILLS] && next.is_spilled) ||
        (step == CHECK_TERM && on[TERM_AGAIN] && !has_lease))
        next.reader = GAVE_UP;
    take(taker, &next, names[step]);
}

static void move_writer(struct state next, struct taker *taker)
{
    static const char *const names[] = {"lock", "propose", "apply", "end the transaction"};
    if (next.writer == IDLE)
        next.is_marked = true;
    if (next.writer == LOCKED)
        next.commit_ts = ++next.clock;
    if (next.writer == PROPOSED)
        next.row_memtable = next.memtable;
    if (next.writer == APPLIED)
        next.is_marked = next.is_spilled = false;
    take(taker, &next, names[next.writer++]);
}

/* The transaction is counted as spilled before its row leaves the lock table. */
static void spill(struct state next, struct taker *taker)
{
    next.is_marked = !next.is_spilled;
    next.is_spilled = true;
    take(taker, &next, next.is_marked ? "begin to spill" : "spill the row");
}

static void move_tablet(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.shared = s->memtable;
    if (!s->shared)
        take(taker, &next, "share a snapshot");
    next = *s;
    next.shared = on[WITHDRAW] ? 0 : s->shared;
    if (next.memtable++ == 1)
        take(taker, &next, "replace the memtable");
}

/* The step that transfers the leadership has read the clock before it withdraws the lease. */
static void move_leader(const bool *on, struct state next, struct taker *taker)
{
    static const char *const names[] = {"begin the transfer", "withdraw the lease",
                                        "clear the lock table"};
    if (next.leader == LEADING || (next.leader == HANDING_OVER && on[LATE_CLOCK]))
        next.handed_ts = next.clock;
    if (next.leader == WITHDRAWN)
        next.is_marked = next.is_spilled = false;
    take(taker, &next, names[next.leader++]);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    struct state next = *s;
    if (s->reader < STEPS)
        move_reader(model, next, taker);
    if (s->leader < CLEARED)
        move_leader(model, next, taker);
    if (s->leader == LEADING) {
        move_tablet(model, s, taker);
        if (s->writer < ENDED && !(s->is_writer && s->reader < STEPS))
            move_writer(next, taker);
        if (s->writer == LOCKED && s->is_marked)
            spill(next, taker);
    }
    next.is_writer = true;
    if (s->writer == LOCKED && s->reader == TAKE_CLOCK && !s->is_writer)
        take(taker, &next, "the writer begins to read");
    next = *s;
    next.commit_ts = s->handed_ts + 1;
    if (s->leader >= WITHDRAWN && !s->commit_ts)
        take(taker, &next, "the successor commits");
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->reader >= STEPS && s->commit_ts;
}

static struct world world_at(int i)
{
    return (struct world){"read", "a read beside a write and a transfer", true, true, 3482};
}

static const struct planted planted[] = {
    {"read", {"summary"}, MISSED},         {"read", {"spills"}, MISSED},
    {"read", {"pin_last"}, MISSED},        {"read", {"withdraw"}, MISSED},
    {"read", {"term_again"}, MISSED_OWN},  {"read", {"late_clock"}, MISSED},
    {"read", {"spills_last"}, MISSED_OWN},
};

const struct protocol protocol = PROTOCOL("shared_explorer", 1, start, NULL);
