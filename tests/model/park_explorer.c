/* park_explorer.c: the model checker for PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED
 * (transactions.md, K1 to K6).
 *
 * One transaction has its name in the anchor group (the Raft group that records whether it is
 * prepared) and its rows in another group. Two sessions, the finishers, race to commit it and to
 * roll it back. The nodes that run the sessions fail, sessions give up, background maintenance
 * queries the anchor group, and each group changes its leader once. A finisher's own commit is
 * simplified to prepare, decide and resolve, because txn_explorer checks that protocol. The group
 * with the rows may be recovered from a replica that lacks them.
 */
#include "tests/model/explorer.h"

enum { ANCHOR, ROWS, GROUPS };
enum { COMMITTER, ABORTER, FINISHERS };

enum rule {
    ANCHOR_LAST,
    NAME_COUNTS,
    RELOADED,
    GIVEN_BACK,
    ONE_FINISHER,
    FINISHER_RELOADED,
    ONLY_ROLLBACK,
    LOSS_CONFIRMED,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"anchor-last", "K2", "the anchor parks when all others have"},
    {"name-counts", "K3", "parked rows stay while the anchor has the name's lock, parked or not"},
    {"reloaded", "K2", "a new leader begins with the parked locks"},
    {"given-back", "K5", "an heir that ends without a commit leaves the locks parked"},
    {"one-heir", "K4", "what one has adopted nobody else does"},
    {"heir-reloaded", "K5", "a new leader gives the locks to the heir that it finds prepared"},
    {"only-rollback", "K6", "only a rollback goes on without a group that lacks the transaction"},
    {"loss-confirmed", "K6", "a commit reports lost rows only while it holds the anchor's lock"},
};

enum violation { NONE, LOST, UNLOCKED, TWICE, PARTIAL, FALSE_LOSS, STUCK };
static const char *const violations[] = {"none",
                                         "a prepared transaction has lost its rows",
                                         "its rows are not locked",
                                         "it ended twice",
                                         "it is committed in part",
                                         "rows are wrongly reported as lost",
                                         "stuck"};

static const struct world world = {"park", "one is prepared, two end it", true, true, 3898};

enum held {
    FREE,
    LOCKED,
    PARKED,
    ADOPTED /* plus the index of the session that took over the locks */
};
enum phase { RUNS, COMMITTED, ABORTED };

struct state {
    uint8_t violation;
    /* `gateway_gone` means that the transaction's node has failed or given up. `is_disowned` means
     * that the Raft group that records the transaction's name has reported that it does not know
     * the transaction. */
    bool gateway_gone, is_disowned;
    bool is_recovered; /* The group with the rows has lost them. */
    struct {
        uint8_t held; /* The state of the locks in the leader's memory (enum held). */
        bool logged, has_failed;
        /* A bitmap of the sessions running COMMIT PREPARED or ROLLBACK PREPARED whose own commit
         * has prepared in this group. */
        uint8_t prepared;
    } groups[GROUPS];
    struct {
        /* Bitmaps of the Raft groups in which this session has taken over the locks, and in which
         * its own commit has prepared. */
        uint8_t phase, adopted, prepared;
    } finishers[FINISHERS];
};

static bool has_ended(const struct state *s)
{
    return s->finishers[0].phase == COMMITTED || s->finishers[1].phase == COMMITTED;
}

static void take(struct taker *taker, struct state next, const char *what)
{
    bool stands = next.groups[ANCHOR].logged && !has_ended(&next) && !next.is_recovered;
    if (stands && !next.groups[ROWS].logged)
        next.violation = LOST;
    else if (stands && next.groups[ROWS].held == FREE)
        next.violation = UNLOCKED;
    else if (next.finishers[0].phase == COMMITTED && next.finishers[1].phase == COMMITTED)
        next.violation = TWICE;
    else if (next.finishers[COMMITTER].phase == COMMITTED && next.is_recovered)
        next.violation = PARTIAL;
    taker->take(taker, &next, what);
}

static void move_gateway(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.gateway_gone = true;
    if (!s->gateway_gone)
        take(taker, next, "the gateway dies, or gives up");
    /* The request to prepare the transaction may still arrive after the node that sent it has
     * failed. */
    for (int g = 0; g < GROUPS; g++) {
        next = *s;
        next.groups[g].held = PARKED;
        next.groups[g].logged = true;
        if (s->groups[g].held == LOCKED &&
            (g == ROWS || s->groups[ROWS].logged || !on[ANCHOR_LAST]))
            take(taker, next, "a group parks");
    }
}

static void move_group(const bool *on, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    next.groups[g].held = FREE;
    if (s->groups[g].held == LOCKED && s->gateway_gone)
        take(taker, next, "upkeep drops the locks of a gateway that is gone");
    next.groups[g].logged = false;
    if (g == ROWS && s->groups[g].held == PARKED && s->is_disowned)
        take(taker, next, "upkeep drops parked rows");
    next = *s;
    next.is_disowned = true;
    if (g == ANCHOR && !s->is_disowned && !s->groups[g].logged &&
        (s->groups[g].held == FREE || !on[NAME_COUNTS]))
        take(taker, next, "the anchor is asked, and knows nothing");
    if (s->groups[g].has_failed)
        return;
    next = *s;
    next.groups[g].has_failed = true;
    next.groups[g].held = s->groups[g].logged && on[RELOADED] ? PARKED : FREE;
    for (int f = 0; f < FINISHERS; f++)
        if (s->groups[g].prepared >> f & 1 && on[FINISHER_RELOADED])
            next.groups[g].held = (uint8_t)(ADOPTED + f);
    take(taker, next, "a leader changes");
}

/* A finisher that has taken over the name finds that the other group lacks the transaction. */
static void miss_rows(const bool *on, const struct state *s, int f, struct taker *taker)
{
    struct state next = *s;
    if (f == ABORTER || !on[ONLY_ROLLBACK]) {
        next.finishers[f].adopted |= 1 << ROWS;
        next.finishers[f].prepared |= 1 << ROWS;
        take(taker, next, "a finisher leaves a group out");
    } else if (s->groups[ANCHOR].held == ADOPTED + f || !on[LOSS_CONFIRMED]) {
        next.finishers[f].phase = ABORTED;
        /* Without these two rules, the search goes on to the worse violation TWICE. */
        if (!s->is_recovered && on[ONE_FINISHER] && on[FINISHER_RELOADED])
            next.violation = FALSE_LOSS;
        take(taker, next, "a finisher reports lost rows");
    }
}

static void recover_rows(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.is_recovered = true;
    next.groups[ROWS].held = FREE;
    next.groups[ROWS].logged = false;
    if (s->groups[ANCHOR].logged && s->groups[ROWS].logged && !s->groups[ROWS].prepared)
        take(taker, next, "a group is recovered without the rows");
}

static void finish_in(const bool *on, const struct state *s, int f, int g, struct taker *taker)
{
    struct state next = *s;
    uint8_t held = s->groups[g].held, bit = (uint8_t)(1 << g), mine = (uint8_t)(ADOPTED + f);
    if (s->finishers[f].phase != RUNS) {
        bool commits = s->finishers[f].phase == COMMITTED;
        next.groups[g].prepared &= (uint8_t)~(1 << f);
        next.groups[g].logged &= !commits;
        if (held == mine)
            next.groups[g].held = next.groups[g].logged && on[GIVEN_BACK] ? PARKED : FREE;
        if (held == mine || s->groups[g].prepared >> f & 1)
            take(taker, next, "a finisher's end reaches a group");
    } else if (g == ROWS && s->finishers[f].adopted == 1 << ANCHOR && !s->groups[g].logged) {
        miss_rows(on, s, f, taker);
    } else if (!(s->finishers[f].adopted & bit)) {
        next.finishers[f].adopted |= bit;
        next.groups[g].held = mine;
        if ((g == ANCHOR || s->finishers[f].adopted) &&
            (held == PARKED || (held >= ADOPTED && !on[ONE_FINISHER])))
            take(taker, next, "a finisher adopts");
    } else if (s->finishers[f].adopted == 3 && !(s->finishers[f].prepared & bit) && held == mine) {
        next.finishers[f].prepared |= bit;
        next.groups[g].prepared |= (uint8_t)(1 << f);
        take(taker, next, "a finisher prepares");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    move_gateway(model, s, taker);
    recover_rows(s, taker);
    for (int g = 0; g < GROUPS; g++)
        move_group(model, s, g, taker);
    for (int f = 0; f < FINISHERS; f++) {
        struct state next = *s;
        next.finishers[f].phase = s->finishers[f].prepared == 3 ? COMMITTED : ABORTED;
        if (s->finishers[f].phase == RUNS && s->finishers[f].adopted)
            take(taker, next, "a finisher is decided");
        for (int g = 0; g < GROUPS; g++)
            finish_in(model, s, f, g, taker);
    }
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    s->groups[ANCHOR].held = s->groups[ROWS].held = LOCKED;
}

/* Returns true if the transaction is prepared in both groups or in neither. After a recovery, it
 * may stay prepared only if the session that rolls it back has given up. */
static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    uint8_t held = s->groups[ANCHOR].held;
    if (s->is_recovered)
        return held == FREE || (held == PARKED && s->finishers[ABORTER].phase == ABORTED);
    return held == s->groups[ROWS].held && (held == FREE || held == PARKED);
}

static struct world world_at(int i)
{
    return world;
}

static const struct planted planted[] = {
    {"park", {"anchor-last"}, LOST},      {"park", {"name-counts"}, LOST},
    {"park", {"reloaded"}, UNLOCKED},     {"park", {"given-back"}, UNLOCKED},
    {"park", {"one-heir"}, TWICE},        {"park", {"heir-reloaded"}, TWICE},
    {"park", {"only-rollback"}, PARTIAL}, {"park", {"loss-confirmed"}, FALSE_LOSS},
};

const struct protocol protocol = PROTOCOL("park_explorer", 1, start, NULL);
