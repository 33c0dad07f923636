/* serial_explorer.c: the model checker for SERIALIZABLE isolation (transactions.md, V1 to V12).
 *
 * Three transactions use keys that are each in a separate group. A transaction takes a snapshot,
 * sets predicate locks, gets a certification timestamp (`stamp`), is validated by each group in any
 * order, commits, and notifies each group. One leader may change. The committed transactions must
 * have no dependency cycle, even together with a DEFERRABLE reader. A commit is simplified to
 * prepare and resolve, because txn_explorer checks that protocol. The model omits merging records
 * to save memory. In the "lazy" scenarios, a transaction enrolls only where it reads and writes, at
 * the time when it does so, and a leader may also forget a transaction that has ended.
 * In the "drop" scenarios, the physical table of one key is replaced while transactions run.
 * In the "undo" scenarios, a transaction rolls back to a savepoint. The request that releases its
 * locks may reach each leader at any later time, or never.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { TXNS = 3, GROUPS = 3, NEVER = 255, RUNNING = 254, X = 1, Y = 2, Z = 4 };

enum rule {
    PIVOT,
    AHEAD,
    SEEN,
    AWAITED,
    LATE,
    TICKET,
    FLOOR,
    INHERITED,
    SAFE,
    UNHEARD,
    UNTRACKED,
    RETAINED,
    GUARDED,
    SKIPPED,
    DROPPED,
    UNDONE_READS,
    EARLIER_WRITES,
    LATER_WRITES,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"pivot", "V5", "who precedes a smaller stamp, and follows a place not before that, fails"},
    {"ahead", "V5", "who precedes somebody that precedes a smaller stamp fails"},
    {"seen", "V5", "those whose rows a transaction has seen come before it too"},
    {"awaited", "V4", "of two that meet the larger stamp waits for the end of the smaller"},
    {"late", "V4", "who meets a larger stamp that was judged already draws another"},
    {"ticket", "V7", "who is not enrolled any more where he has marks fails"},
    {"floor", "V7", "a new leader takes everybody to follow the stamps its predecessor judged"},
    {"inherited", "V7", "a new leader enrolls nobody while what it found prepared is open"},
    {"safe", "V9", "a DEFERRABLE reader waits for the writers with older snapshots"},
    {"unheard", "V9", "a DEFERRABLE reader must see a writer whose stamp lies below a floor"},
    {"untracked", "V11", "a read fails if it misses a writer that the leader does not track"},
    {"retained", "V11", "a leader forgets no writer that an enrolled transaction does not see"},
    {"guarded", "V12", "a writer that enrolls after a safe snapshot follows that snapshot"},
    {"skipped", "V12", "a group that a DEFERRABLE reader skips may have any floor"},
    {"dropped", "V8", "a writer fails if it has read a physical table that was dropped since"},
    {"undone-reads", "V2", "a rollback keeps the predicate locks of reads"},
    {"earlier-writes", "V2", "a rollback keeps a lock that also covers a write before it"},
    {"later-writes", "L8", "a leader ignores a rollback that arrives after a later write"},
};

enum violation { NONE, CIRCLE, STUCK };
static const char *const violations[] = {"none", "committed transactions depend in a circle",
                                         "stuck"};

struct scenario {
    struct world world;
    struct {
        uint8_t reads, writes;
        bool defers;
        uint8_t undone; /* The keys that it writes after the savepoint. */
        uint8_t redone; /* The part of `writes` that follows the rollback. */
    } plan[TXNS];
    uint8_t may_fail; /* The bit of the group whose leader may change, or 0. */
    bool is_lazy;
    bool forgets;    /* The leader of `may_fail` forgets transactions instead of changing. */
    uint8_t skipped; /* The bit of the group that a DEFERRABLE reader cannot reach, or 0. */
    bool drops;      /* The table in `may_fail` is replaced, and the leader stays. */
};

static const struct scenario scenarios[] = {
    {{"skew", "write skew; a leader changes", true, true, 3231}, {{X, Y}, {Y, X}}, X},
    {{"ring", "each reads what the next writes", true, true, 157765}, {{X, Y}, {Y, Z}, {Z, X}}, 0},
    {{"report", "a reader closes the circle", true, true, 73058}, {{X, Y}, {0, X}, {X | Y, 0}}, 0},
    {{"report-fails", "the same; a leader changes", false, true, 390828},
     {{X, Y}, {0, X}, {X | Y, 0}},
     Y},
    {{"window", "a snapshot between a stamp and its commit; a leader changes", false, true, 711229},
     {{X, Y}, {0, X | Z}, {Y | Z, 0}},
     X},
    {{"defer", "the reader is DEFERRABLE; a leader changes", false, true, 20958},
     {{X, Y}, {0, X}, {X | Y, 0, true}},
     Y},
    {{"defer-read", "the same, but where the first writer has read", true, true, 17422},
     {{X, Y}, {0, X}, {X | Y, 0, true}},
     X},
    {{"blind", "two overwrite a key that nobody reads", true, true, 25050},
     {{X, Y}, {0, X | Z}, {Y, Z}},
     0},
    {{"lazy-skew", "write skew; a leader changes", true, true, 5129}, {{X, Y}, {Y, X}}, X, true},
    {{"lazy-forget", "write skew; a leader forgets", true, true, 882},
     {{X, Y}, {Y, X}},
     X,
     true,
     true},
    {{"lazy-ring", "a ring; a leader changes", false, false, 1414453},
     {{X, Y}, {Y, Z}, {Z, X}},
     X,
     true},
    {{"lazy-report", "a reader closes the circle; a leader changes", false, false, 638312},
     {{X, Y}, {0, X}, {X | Y, 0}},
     Y,
     true},
    {{"lazy-report-forget", "the same; a leader forgets", false, true, 97175},
     {{X, Y}, {0, X}, {X | Y, 0}},
     X,
     true,
     true},
    {{"lazy-window", "a snapshot between a stamp and its commit; a leader changes", false, false,
      1208949},
     {{X, Y}, {0, X | Z}, {Y | Z, 0}},
     X,
     true},
    {{"lazy-defer", "the reader is DEFERRABLE; a leader changes", false, true, 33861},
     {{X, Y}, {0, X}, {X | Y, 0, true}},
     Y,
     true},
    {{"lazy-skip", "the DEFERRABLE reader cannot reach a group", false, true, 59873},
     {{X, Y}, {0, X | Z}, {Y | Z, 0, true}},
     X,
     true,
     false,
     X},
    {{"drop-skew", "write skew; a table is replaced", true, true, 3148},
     {{X, Y}, {Y, X}},
     X,
     .drops = true},
    {{"drop-report", "a reader closes the circle; a table is replaced", false, true, 610903},
     {{X, Y}, {0, X}, {X | Y, 0}},
     Y,
     .drops = true},
    {{"undo-skew", "write skew with rollbacks; a leader changes", true, true, 23388},
     {{X, Y, .undone = X | Y}, {Y, X, .undone = X, .redone = X}},
     X},
    {{"undo-lazy", "the same with lazy snapshots; a leader forgets", true, true, 6489},
     {{X, Y, .undone = X | Y}, {Y, X, .undone = X, .redone = X}},
     X,
     true,
     true},
    {{"undo-report", "the reader that closes the circle has undone a write", false, true, 150945},
     {{X, Y}, {0, X}, {X | Y, 0, .undone = Y}}},
    {{"undo-defer", "a DEFERRABLE reader waits for a rollback; a leader changes", false, true,
      64972},
     {{X, Y, .undone = X | Y}, {0, X}, {X | Y, 0, true}},
     X},
};

struct model {
    const struct scenario *scenario;
    const bool *on;
};

enum phase { NEW, BEGUN, MARKED, STAMPED, PREPARED, COMMITTED, GONE };

/* The state of one transaction. `known`, `stamped`, `judged` and `told` are bitmaps of groups. */
struct txn {
    uint8_t phase, snapshot, stamp, end;
    uint8_t known, stamped, judged, told;
    uint8_t in, out, ahead;
    uint8_t released;  /* The groups that have released the locks of its undone writes. */
    bool follows_safe; /* It enrolled after a later snapshot had been found safe. */
    bool used_dropped; /* Its predicate locks in `may_fail` are on the dropped table. */
};

struct state {
    uint8_t violation, clock;
    /* The timestamp up to which the new leader of group `may_fail` assumes conflicts, because it
     * has lost its predecessor's predicate locks. It is 0 before the leader change. */
    uint8_t floor;
    uint8_t safe; /* The snapshot that was found safe in a lazy scenario, or 0. */
    struct txn txns[TXNS];
};

static uint8_t least(uint8_t a, uint8_t b)
{
    return a < b ? a : b;
}

static uint8_t most(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static uint8_t reads(const struct model *m, int t)
{
    return m->scenario->plan[t].reads;
}

static uint8_t writes(const struct model *m, int t)
{
    return m->scenario->plan[t].writes;
}

/* Returns the keys that the transaction writes, including those that it rolls back. */
static uint8_t attempts(const struct model *m, int t)
{
    return writes(m, t) | m->scenario->plan[t].undone;
}

static uint8_t read_locks(const struct model *m, const struct state *s, int t)
{
    return m->on[UNDONE_READS] ? reads(m, t) : reads(m, t) & (uint8_t)~s->txns[t].released;
}

static uint8_t write_locks(const struct model *m, const struct state *s, int t)
{
    uint8_t later = m->scenario->plan[t].redone, earlier = writes(m, t) & (uint8_t)~later;
    uint8_t kept = (m->on[EARLIER_WRITES] ? earlier : 0) | (m->on[LATER_WRITES] ? later : 0);
    return kept | (attempts(m, t) & (uint8_t)~s->txns[t].released);
}

static bool comes_before(const struct model *m, const struct state *s, int t, int u)
{
    const struct txn *a = &s->txns[t], *b = &s->txns[u];
    return t != u && a->phase == COMMITTED && b->phase == COMMITTED &&
           ((reads(m, t) & writes(m, u) && b->end > a->snapshot) ||
            (writes(m, t) & reads(m, u) && a->end <= b->snapshot) ||
            (writes(m, t) & writes(m, u) && a->end < b->end));
}

/* Replaces each timestamp with its rank. Only their order matters, so equivalent states become
 * byte-identical. */
static void renumber(struct state *s)
{
    uint8_t *times[3 + 6 * TXNS] = {&s->clock, &s->floor, &s->safe}, rank[3 + 6 * TXNS + 2] = {0};
    int n = 3;
    for (struct txn *x = s->txns; x < s->txns + TXNS; x++) {
        uint8_t *own[] = {&x->snapshot, &x->stamp, &x->end, &x->in, &x->out, &x->ahead};
        memcpy(times + n, own, sizeof own);
        n += COUNT(own);
    }
    for (int i = 0; i < n; i++)
        if (*times[i] && *times[i] < RUNNING)
            rank[*times[i]] = 1;
    for (int i = 1; i < COUNT(rank); i++)
        rank[i] += rank[i - 1];
    for (int i = 0; i < n; i++)
        if (*times[i] < RUNNING)
            *times[i] = rank[*times[i]];
}

static void take(const struct model *m, struct taker *taker, struct state next, const char *what)
{
    for (int t = 0; t < TXNS; t++)
        for (int u = 0; u < TXNS; u++)
            if (t != u && comes_before(m, &next, t, u) &&
                (comes_before(m, &next, u, t) ||
                 (comes_before(m, &next, u, 3 - t - u) && comes_before(m, &next, 3 - t - u, t))))
                next.violation = CIRCLE;
    renumber(&next);
    taker->take(taker, &next, what);
}

static void fail(const struct model *m, const struct state *s, int t, struct taker *taker,
                 const char *why)
{
    struct state next = *s;
    next.txns[t] = (struct txn){.phase = GONE};
    take(m, taker, next, why);
}

static void draw_stamp(struct state *s, int t)
{
    struct txn *x = &s->txns[t];
    *x = (struct txn){.phase = STAMPED,
                      .snapshot = x->snapshot,
                      .known = x->known,
                      .released = x->released,
                      .follows_safe = x->follows_safe,
                      .used_dropped = x->used_dropped};
    x->stamp = ++s->clock;
    x->out = x->ahead = NEVER;
}

enum verdict { DONE, WAIT, AGAIN };

static enum verdict meet(const struct model *m, struct state *s, int t, int u, uint8_t group)
{
    struct txn *x = &s->txns[t];
    const struct txn *other = &s->txns[u];
    bool reads_other = read_locks(m, s, t) & write_locks(m, s, u) & group;
    bool follows = write_locks(m, s, t) & (read_locks(m, s, u) | write_locks(m, s, u)) & group;
    bool stamped = other->stamped & group, ended = other->told & group;
    uint8_t place = !attempts(m, u) ? other->snapshot : stamped ? other->stamp : RUNNING;
    if (u == t || other->phase < MARKED || !(other->known & group) || (!reads_other && !follows))
        return DONE;
    if (group == m->scenario->may_fail && x->used_dropped != other->used_dropped)
        return DONE;
    if (m->on[LATE] && other->judged & group && other->stamp > x->stamp)
        return AGAIN;
    if (m->on[AWAITED] && stamped && !ended && other->stamp < x->stamp && attempts(m, u))
        return WAIT;
    bool seen = ended && other->end <= x->snapshot;
    if (seen ? m->on[SEEN] : follows)
        x->in = most(x->in, place);
    if (ended && !seen && reads_other) {
        x->out = least(x->out, other->stamp);
        x->ahead = least(x->ahead, other->out);
    }
    return DONE;
}

static void judge(const struct model *m, const struct state *s, int t, uint8_t group,
                  struct taker *taker)
{
    struct state next = *s;
    uint8_t floor = m->on[FLOOR] && group == m->scenario->may_fail ? s->floor : 0;
    enum verdict verdict = write_locks(m, s, t) & group && s->txns[t].stamp <= floor ? AGAIN : DONE;
    if (m->on[TICKET] && !(s->txns[t].known & group)) {
        fail(m, s, t, taker, "one is not known to a leader");
        return;
    }
    if (m->on[DROPPED] && group == m->scenario->may_fail && s->txns[t].used_dropped &&
        writes(m, t)) {
        fail(m, s, t, taker, "a writer has read a dropped table");
        return;
    }
    for (int u = 0; u < TXNS; u++)
        verdict = most(verdict, meet(m, &next, t, u, group));
    next.txns[t].in = most(next.txns[t].in, floor);
    if (s->txns[t].follows_safe && write_locks(m, s, t) & group & ~m->scenario->skipped)
        next.txns[t].in = most(next.txns[t].in, s->safe);
    next.txns[t].judged |= group;
    if (verdict != DONE)
        next = *s;
    next.txns[t].stamped |= group;
    if (verdict == AGAIN)
        draw_stamp(&next, t);
    if (verdict != WAIT || !(s->txns[t].stamped & group))
        take(m, taker, next, verdict == AGAIN ? "a stamp comes late" : "a group hears of a stamp");
}

static void decide(const struct model *m, const struct state *s, int t, struct taker *taker)
{
    struct state next = *s;
    struct txn *x = &next.txns[t];
    uint8_t place = attempts(m, t) ? RUNNING : x->snapshot;
    if ((m->on[PIVOT] && x->out <= least(x->in, place)) || (m->on[AHEAD] && x->ahead <= place)) {
        fail(m, s, t, taker, "one fails for its dependencies");
    } else if (writes(m, t) & ~x->known) {
        fail(m, s, t, taker, "one has lost its locks");
    } else {
        x->phase = PREPARED;
        x->in = x->ahead = 0;
        take(m, taker, next, "one is prepared");
    }
}

static void defer(const struct model *m, const struct state *s, int t, struct taker *taker)
{
    struct state next = *s;
    const struct txn *x = &s->txns[t];
    uint8_t asked = (X | Y | Z) & (uint8_t)~m->scenario->skipped;
    uint8_t floor = !m->scenario->skipped ? s->floor : m->on[SKIPPED] ? NEVER : 0;
    bool again = x->known != asked;
    for (int u = 0; u < TXNS && m->on[SAFE]; u++) {
        const struct txn *other = &s->txns[u];
        uint8_t known = other->known & asked;
        if (known & ~other->told & writes(m, u) && other->snapshot < x->snapshot)
            return;
        bool unseen = other->told & known & write_locks(m, s, u) && other->end > x->snapshot;
        bool unheard = m->on[UNHEARD] && other->stamp <= least(floor, x->snapshot);
        again |= unseen && (other->out <= x->snapshot || unheard);
    }
    next.txns[t] = (struct txn){.phase = again ? NEW : COMMITTED};
    next.txns[t].snapshot = again ? 0 : x->snapshot;
    next.safe = m->scenario->is_lazy ? next.txns[t].snapshot : 0;
    take(m, taker, next, again ? "a snapshot is not safe" : "a snapshot is safe");
}

static void begin(const struct model *m, const struct state *s, int t, struct taker *taker)
{
    struct state next = *s;
    bool enrolls = !m->scenario->is_lazy || m->scenario->plan[t].defers;
    uint8_t asked = enrolls ? (X | Y | Z) & (uint8_t)~m->scenario->skipped : 0;
    for (int u = 0; u < TXNS && m->on[INHERITED]; u++)
        if (s->txns[u].phase == PREPARED && writes(m, u) & ~s->txns[u].known & asked)
            return;
    next.txns[t] = (struct txn){.phase = BEGUN, .snapshot = ++next.clock, .known = asked};
    take(m, taker, next, "one takes a snapshot");
}

/* Performs transaction t's reads and writes. It waits for row locks, and the first committer wins
 * (transactions.md, L2). */
static void mark(const struct model *m, const struct state *s, int t, struct taker *taker)
{
    struct state next = *s;
    if (m->scenario->drops && reads(m, t) & m->scenario->may_fail &&
        s->txns[t].snapshot < s->floor) {
        fail(m, s, t, taker, "a table is newer than the snapshot"); /* S18 */
        return;
    }
    for (int u = 0; u < TXNS; u++) {
        const struct txn *other = &s->txns[u];
        bool is_untracked = m->scenario->is_lazy && m->on[UNTRACKED] && other->phase >= PREPARED &&
                            reads(m, t) & writes(m, u) & ~other->known;
        if (u == t || !(writes(m, t) & writes(m, u) || is_untracked) || other->phase < MARKED)
            continue;
        if (other->phase < COMMITTED)
            return;
        if (other->end > s->txns[t].snapshot) {
            fail(m, s, t, taker, "one meets a newer version");
            return;
        }
    }
    next.txns[t].phase = MARKED;
    if (m->scenario->is_lazy) {
        next.txns[t].known = reads(m, t) | attempts(m, t);
        next.txns[t].follows_safe = m->on[GUARDED] && s->txns[t].snapshot < s->safe;
    }
    take(m, taker, next, "one reads and writes");
}

static void move_txn(const struct model *m, const struct state *s, int t, struct taker *taker)
{
    struct state next = *s;
    struct txn *x = &next.txns[t];
    uint8_t used = reads(m, t) | attempts(m, t);
    if (x->phase == NEW) {
        begin(m, s, t, taker);
    } else if (x->phase == BEGUN) {
        (m->scenario->plan[t].defers ? defer : mark)(m, s, t, taker);
    } else if (x->phase == MARKED) {
        draw_stamp(&next, t);
        take(m, taker, next, "one draws a stamp");
    } else if (x->phase == STAMPED && x->judged == used) {
        decide(m, s, t, taker);
    } else if (x->phase == PREPARED) {
        x->phase = COMMITTED;
        x->end = attempts(m, t) ? ++next.clock : x->stamp;
        take(m, taker, next, "one commits");
    }
    for (int number = 0; number < GROUPS; number++) {
        uint8_t group = (uint8_t)(1 << number);
        next = *s;
        if (x->phase == STAMPED && used & ~x->judged & group)
            judge(m, s, t, group, taker);
        if (x->phase == COMMITTED && used & x->known & ~x->told & group) {
            x->told |= group;
            take(m, taker, next, "a group hears of an end");
        }
    }
}

/* A leader ignores the request once it has the transaction's certification timestamp. */
static void release_undone(const struct model *m, const struct state *s, int t, struct taker *taker)
{
    const struct txn *x = &s->txns[t];
    for (int number = 0; number < GROUPS && (x->phase == MARKED || x->phase == STAMPED); number++) {
        struct state next = *s;
        next.txns[t].released |= m->scenario->plan[t].undone & x->known & ~x->stamped & 1 << number;
        if (next.txns[t].released != x->released)
            take(m, taker, next, "a leader releases the locks of undone writes");
    }
}

static void forget(const struct model *m, const struct state *s, int t, struct taker *taker)
{
    struct state next = *s;
    uint8_t group = m->scenario->may_fail;
    if (!(s->txns[t].told & s->txns[t].known & group))
        return;
    for (const struct txn *x = s->txns; x < s->txns + TXNS && m->on[RETAINED]; x++)
        if (x->known & ~x->told & group && x->snapshot < s->txns[t].end)
            return;
    next.txns[t].known &= (uint8_t)~group;
    next.floor = most(s->floor, s->txns[t].stamp);
    take(m, taker, next, "a leader forgets a transaction");
}

/* DDL waits for the table's writers. Its readers may have released their table locks. */
static void drop_table(const struct model *m, struct state next, struct taker *taker)
{
    for (int t = 0; t < TXNS; t++) {
        struct txn *x = &next.txns[t];
        x->used_dropped = x->phase >= MARKED && x->phase != GONE;
        if (x->used_dropped && x->phase != COMMITTED && writes(m, t) & m->scenario->may_fail)
            return;
    }
    take(m, taker, next, "a table is replaced");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    struct state next = *(const struct state *)from;
    for (int t = 0; t < TXNS; t++) {
        move_txn(m, from, t, taker);
        release_undone(m, from, t, taker);
    }
    for (int t = 0; t < TXNS && m->scenario->forgets; t++)
        forget(m, from, t, taker);
    if (next.floor || !m->scenario->may_fail || m->scenario->forgets)
        return;
    next.floor = ++next.clock;
    if (m->scenario->drops) {
        drop_table(m, next, taker);
        return;
    }
    for (int t = 0; t < TXNS; t++)
        next.txns[t].known &= (uint8_t)~m->scenario->may_fail;
    take(m, taker, next, "a leader changes");
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    for (int t = 0; t < TXNS; t++)
        s->txns[t].phase = reads(model, t) | writes(model, t) ? NEW : GONE;
}

static bool is_at_rest(const void *model, const void *state)
{
    for (int t = 0; t < TXNS; t++)
        if (((const struct state *)state)->txns[t].phase < COMMITTED)
            return false;
    return true;
}

static struct world world_at(int i)
{
    return scenarios[i].world;
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){&scenarios[i], on};
    return &model;
}

static const struct planted planted[] = {
    {"skew", {"pivot"}, CIRCLE},
    {"report", {"ahead"}, CIRCLE},
    {"window", {"seen"}, CIRCLE},
    {"skew", {"awaited"}, CIRCLE},
    {"skew", {"late"}, CIRCLE},
    {"skew", {"ticket"}, CIRCLE},
    {"skew", {"floor"}, CIRCLE},
    {"skew", {"inherited"}, CIRCLE},
    {"defer", {"safe"}, CIRCLE},
    {"defer-read", {"unheard"}, CIRCLE},
    {"lazy-skew", {"untracked"}, CIRCLE},
    {"lazy-forget", {"untracked"}, CIRCLE},
    {"lazy-forget", {"retained"}, CIRCLE},
    {"lazy-defer", {"guarded"}, CIRCLE},
    {"lazy-skip", {"skipped"}, CIRCLE},
    {"drop-skew", {"dropped"}, CIRCLE},
    {"drop-skew", {"floor"}, CIRCLE},
    {"undo-skew", {"undone-reads"}, CIRCLE},
    {"undo-skew", {"earlier-writes"}, CIRCLE},
    {"undo-skew", {"later-writes"}, CIRCLE},
};

const struct protocol protocol = PROTOCOL("serial_explorer", COUNT(scenarios), start, make_model);
