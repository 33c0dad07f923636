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
 * In the "move" scenarios, one key moves to another group (ranges.md, N13). The move is one step,
 * because neither group serves the key or certifies its readers while it is in transit.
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
    CARRY_ENDED,
    CARRY_RUNNING,
    CARRY_FLOOR,
    CARRY_UNTRACKED,
    CARRY_SAFE,
    STAMPED_STAY,
    PAIRED,
    KNOWN_TARGET,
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
    {"carry-ended", "N13", "the target gets the predicate locks of ended transactions"},
    {"carry-running", "N13", "the target gets the predicate locks of running transactions"},
    {"carry-floor", "N13", "the target inherits the floor"},
    {"carry-untracked", "N13", "the target inherits the bound of the untracked writers"},
    {"carry-safe", "N13", "the inherited floor includes the source's safe snapshot"},
    {"stamped-stay", "N5", "the predicate locks of a stamped transaction keep a key in place"},
    {"paired", "N13", "the target must report each move that the source reports"},
    {"known-target", "V12", "a snapshot is not safe for keys that are in an unasked group"},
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
    bool forgets;           /* The leader of `may_fail` forgets transactions instead of changing. */
    uint8_t skipped;        /* The bit of the group that a DEFERRABLE reader cannot reach, or 0. */
    bool drops;             /* The table in `may_fail` is replaced, and the leader stays. */
    uint8_t source, target; /* The key of the group `source` moves, unless that is 0. */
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
    {{"move-skew", "write skew; the source's leader changes", true, true, 8767},
     {{X, Y}, {Y, X}},
     X,
     .source = X,
     .target = Y},
    {{"move-target", "write skew; the target's leader changes", true, true, 6856},
     {{X, Y}, {Y, X}},
     Y,
     .source = X,
     .target = Y},
    {{"move-lazy", "the same with a target that is new to both", true, true, 26296},
     {{X, Y}, {Y, X}},
     Z,
     true,
     .source = X,
     .target = Z},
    {{"move-forget", "write skew; the source forgets", true, true, 5098},
     {{X, Y}, {Y, X}},
     X,
     true,
     true,
     .source = X,
     .target = Z},
    {{"move-ring", "each reads what the next writes", false, false, 557833},
     {{X, Y}, {Y, Z}, {Z, X}},
     0,
     true,
     .source = X,
     .target = Y},
    {{"move-report", "a reader closes the circle; the target's leader changes", false, false,
      1839513},
     {{X, Y}, {0, X}, {X | Y, 0}},
     X,
     true,
     .source = Y,
     .target = X},
    {{"move-window", "a snapshot between a stamp and its commit", false, false, 508522},
     {{X, Y}, {0, X | Z}, {Y | Z, 0}},
     0,
     true,
     .source = Z,
     .target = Y},
    {{"move-defer", "the reader is DEFERRABLE; the target's leader changes", false, false, 210180},
     {{X, Y}, {0, X}, {X | Y, 0, true}},
     Z,
     true,
     .source = X,
     .target = Z},
    {{"move-skip", "the DEFERRABLE reader does not ask the target", false, true, 15072},
     {{X, Y}, {0, X}, {X | Y, 0, true}},
     0,
     true,
     .skipped = Z,
     .source = Y,
     .target = Z},
};

struct model {
    const struct scenario *scenario;
    const bool *on;
};

enum phase { NEW, BEGUN, MARKED, STAMPED, PREPARED, COMMITTED, GONE };

/* What the move means for one transaction. */
struct travel {
    bool is_late;      /* It reads and writes after the move. */
    bool has_departed; /* The source has sent its locks while it was running. */
    bool has_arrived;  /* The target has those locks. */
    bool is_copied;    /* The target has a copy of the source's record of its end. */
};

/* The state of one transaction. `known`, `stamped`, `judged` and `told` are bitmaps of groups. */
struct txn {
    uint8_t phase, snapshot, stamp, end;
    uint8_t known, stamped, judged, told;
    uint8_t in, out, ahead;
    uint8_t released;  /* The groups that have released the locks of its undone writes. */
    bool follows_safe; /* It enrolled after a later snapshot had been found safe. */
    bool used_dropped; /* Its predicate locks in `may_fail` are on the dropped table. */
    bool is_paired;    /* The target has reported the move under the current stamp. */
    struct travel travel;
};

struct state {
    uint8_t violation, clock;
    /* The timestamp up to which the new leader of group `may_fail` assumes conflicts, because it
     * has lost its predecessor's predicate locks. It is 0 before the leader change. */
    uint8_t floor;
    uint8_t safe; /* The snapshot that was found safe in a lazy scenario, or 0. */
    bool has_moved;
    uint8_t moved_floor; /* The floor that the target has inherited. */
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

/* Returns the groups to which the transaction sends its requests for the keys. */
static uint8_t route(const struct model *m, const struct txn *x, uint8_t keys)
{
    uint8_t moved = x->travel.is_late ? keys & m->scenario->source : 0;
    return moved ? (keys ^ moved) | m->scenario->target : keys;
}

/* Returns the groups whose leaders have a record of the transaction. */
static uint8_t recorded_in(const struct model *m, const struct txn *x)
{
    return x->known | (x->travel.has_arrived ? m->scenario->target : 0);
}

/* Returns the keys for which a leader would have the transaction's predicate locks. */
static uint8_t keys_in(const struct model *m, const struct txn *x, uint8_t group)
{
    uint8_t keys = x->known & group, moved = m->scenario->source;
    if (group == m->scenario->target && (x->travel.has_arrived || (keys && x->travel.is_late)))
        return keys | moved;
    return group == moved && x->travel.is_late ? 0 : keys;
}

/* Returns the keys whose present owners know that they lack the transaction's predicate locks. */
static uint8_t untracked_keys(const struct model *m, const struct state *s, const struct txn *x)
{
    uint8_t keys = m->scenario->is_lazy ? (uint8_t)~x->known : 0, moved = m->scenario->source;
    if (!s->has_moved)
        return keys;

    bool is_tracked = x->travel.is_copied || keys_in(m, x, m->scenario->target) & moved;
    return is_tracked || !m->on[CARRY_UNTRACKED] ? keys & (uint8_t)~moved : keys | moved;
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
    uint8_t *times[4 + 6 * TXNS] = {&s->clock, &s->floor, &s->safe, &s->moved_floor};
    uint8_t rank[4 + 6 * TXNS + 2] = {0};
    int n = 4;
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
                      .used_dropped = x->used_dropped,
                      .travel = x->travel};
    x->stamp = ++s->clock;
    x->out = x->ahead = NEVER;
}

enum verdict { DONE, WAIT, AGAIN };

/* Compares t's locks on `keys` with those in the record that `group` has made of u. */
static enum verdict meet(const struct model *m, struct state *s, int t, int u, uint8_t group,
                         uint8_t keys)
{
    struct txn *x = &s->txns[t];
    const struct txn *other = &s->txns[u];
    bool reads_other = read_locks(m, s, t) & write_locks(m, s, u) & keys;
    bool follows = write_locks(m, s, t) & (read_locks(m, s, u) | write_locks(m, s, u)) & keys;
    bool stamped = other->stamped & group, ended = other->told & group;
    uint8_t place = !attempts(m, u) ? other->snapshot : stamped ? other->stamp : RUNNING;
    if (u == t || other->phase < MARKED || (!reads_other && !follows))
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
    const struct txn *x = &s->txns[t];
    bool is_target = group == m->scenario->target;
    uint8_t keys = keys_in(m, x, group), moved = is_target ? keys & m->scenario->source : 0;
    if (moved & (reads(m, t) | attempts(m, t)))
        floor = most(floor, s->moved_floor);

    enum verdict verdict = write_locks(m, s, t) & keys && x->stamp <= floor ? AGAIN : DONE;
    bool has_ticket = !m->scenario->is_lazy || route(m, x, reads(m, t) | attempts(m, t)) & group;
    if (m->on[TICKET] && !((has_ticket ? x->known : recorded_in(m, x)) & group)) {
        fail(m, s, t, taker, "one is not known to a leader");
        return;
    }
    if (m->on[DROPPED] && group == m->scenario->may_fail && s->txns[t].used_dropped &&
        writes(m, t)) {
        fail(m, s, t, taker, "a writer has read a dropped table");
        return;
    }
    for (int u = 0; u < TXNS; u++) {
        verdict = most(verdict, meet(m, &next, t, u, group, keys & keys_in(m, &s->txns[u], group)));
        if (s->txns[u].travel.is_copied)
            verdict = most(verdict, meet(m, &next, t, u, m->scenario->source, moved));
    }
    next.txns[t].is_paired |= is_target && x->travel.has_arrived;
    next.txns[t].in = most(next.txns[t].in, floor);
    if (s->txns[t].follows_safe && write_locks(m, s, t) & keys && group != m->scenario->skipped)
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
    bool is_unpaired = m->on[PAIRED] && x->travel.has_departed && !x->is_paired;
    if (is_unpaired && !x->travel.has_arrived) {
        fail(m, s, t, taker, "the target has lost the locks of a move");
    } else if (is_unpaired) {
        draw_stamp(&next, t);
        take(m, taker, next, "only the source has reported a move");
    } else if ((m->on[PIVOT] && x->out <= least(x->in, place)) ||
               (m->on[AHEAD] && x->ahead <= place)) {
        fail(m, s, t, taker, "one fails for its dependencies");
    } else if (route(m, x, writes(m, t)) & ~x->known) {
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
    if (m->on[KNOWN_TARGET] && s->has_moved && m->scenario->target & ~asked) {
        fail(m, s, t, taker, "a key is in a group that was not asked");
        return;
    }

    for (int u = 0; u < TXNS && m->on[SAFE]; u++) {
        const struct txn *other = &s->txns[u];
        uint8_t known = other->known & asked;
        if (known & ~other->told & route(m, other, writes(m, u)) && other->snapshot < x->snapshot)
            return;
        bool unseen =
            other->told & known & route(m, other, write_locks(m, s, u)) && other->end > x->snapshot;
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
        if (s->txns[u].phase == PREPARED &&
            route(m, &s->txns[u], writes(m, u)) & ~s->txns[u].known & asked)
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
        bool is_untracked = m->on[UNTRACKED] && other->phase >= PREPARED &&
                            reads(m, t) & writes(m, u) & untracked_keys(m, s, other);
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
    next.txns[t].travel.is_late = s->has_moved;
    if (m->scenario->is_lazy) {
        next.txns[t].known = route(m, &next.txns[t], reads(m, t) | attempts(m, t));
        next.txns[t].follows_safe = m->on[GUARDED] && s->txns[t].snapshot < s->safe;
    }
    take(m, taker, next, "one reads and writes");
}

static void move_txn(const struct model *m, const struct state *s, int t, struct taker *taker)
{
    struct state next = *s;
    struct txn *x = &next.txns[t];
    uint8_t used = route(m, x, reads(m, t) | attempts(m, t));
    if (x->travel.has_departed)
        used |= m->scenario->target;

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
        if (x->phase == COMMITTED && used & recorded_in(m, x) & ~x->told & group) {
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

/* A transaction may first use other keys of the target after the move. */
static void enroll_in_target(const struct model *m, struct state next, int t, struct taker *taker)
{
    struct txn *x = &next.txns[t];
    bool is_new = !((x->known | reads(m, t) | attempts(m, t)) & m->scenario->target);
    if (!m->scenario->is_lazy || x->phase != MARKED || !x->travel.has_departed || !is_new)
        return;

    x->known |= m->scenario->target;
    take(m, taker, next, "one enrolls in the target");
}

static void move_key(const struct model *m, struct state next, struct taker *taker)
{
    uint8_t key = m->scenario->source;
    for (int t = 0; t < TXNS; t++) {
        struct txn *x = &next.txns[t];
        if (x->phase < MARKED || x->phase == GONE || m->scenario->plan[t].defers)
            continue;

        bool has_row_lock = writes(m, t) & key && x->phase != COMMITTED;
        bool has_locks = (reads(m, t) | attempts(m, t)) & x->known & key;
        if (has_row_lock || (m->on[STAMPED_STAY] && has_locks && x->stamped & ~x->told & key))
            return;

        x->travel.is_copied = m->on[CARRY_ENDED] && has_locks && x->told & key;
        x->travel.has_departed = m->on[CARRY_RUNNING] && has_locks && !(x->stamped & key);
        x->travel.has_arrived = x->travel.has_departed;
    }

    uint8_t floor = m->on[CARRY_FLOOR] && m->scenario->may_fail == key ? next.floor : 0;
    next.moved_floor = most(floor, m->on[CARRY_SAFE] ? next.safe : 0);
    next.has_moved = true;
    take(m, taker, next, "a key moves");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    struct state next = *(const struct state *)from;
    for (int t = 0; t < TXNS; t++) {
        move_txn(m, from, t, taker);
        release_undone(m, from, t, taker);
        enroll_in_target(m, next, t, taker);
    }
    for (int t = 0; t < TXNS && m->scenario->forgets; t++)
        forget(m, from, t, taker);
    if (m->scenario->source && !next.has_moved)
        move_key(m, next, taker);
    if (next.floor || !m->scenario->may_fail || m->scenario->forgets)
        return;
    next.floor = ++next.clock;
    if (m->scenario->drops) {
        drop_table(m, next, taker);
        return;
    }
    for (int t = 0; t < TXNS; t++)
        next.txns[t].known &= (uint8_t)~m->scenario->may_fail;
    for (int t = 0; t < TXNS && m->scenario->may_fail == m->scenario->target; t++)
        next.txns[t].travel.has_arrived = next.txns[t].travel.is_copied = false;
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
    {"move-skew", {"carry-ended"}, CIRCLE},
    {"move-skew", {"carry-running"}, CIRCLE},
    {"move-skew", {"carry-floor"}, CIRCLE},
    {"move-forget", {"carry-untracked"}, CIRCLE},
    {"move-skip", {"carry-safe"}, CIRCLE},
    {"move-skew", {"stamped-stay"}, CIRCLE},
    {"move-lazy", {"paired"}, CIRCLE},
    {"move-skip", {"known-target"}, CIRCLE},
};

const struct protocol protocol = PROTOCOL("serial_explorer", COUNT(scenarios), start, make_model);
