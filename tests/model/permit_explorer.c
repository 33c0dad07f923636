/* permit_explorer.c: the model checker for insert permits (transactions.md, W13 and W14).
 *
 * A core keeps asking for permits, and one of its transactions buffers an insert and commits. The
 * leader makes one change, which stands for a strong lock with a new schema version and for a move.
 * The change waits for the writers that the leader knows. The leader may be replaced once, grants
 * and the answer to a recall are delayed, and the core may miss the recall.
 */
#include "tests/model/explorer.h"

enum rule {
    RECALLED,
    SENT,
    OVERTAKEN,
    BARRED,
    REMEMBERED,
    OUTWAITED,
    KEPT,
    INHERITED,
    TERM,
    LOGGED,
    CHECKED,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"recalled", "W14", "a core drops its permit at a recall"},
    {"sent", "W14", "a core sends its buffered inserts before it answers a recall"},
    {"overtaken", "W14", "a core ignores a grant that it requested before a recall"},
    {"barred", "W13", "the leader grants no permit once a recall has begun"},
    {"remembered", "W14", "the leader also asks a node whose permit has ended"},
    {"outwaited", "W14", "the leader waits for the end of a silent node's permit"},
    {"kept", "W14", "a node remains a holder after a recall that timed out"},
    {"inherited", "W14", "the gateway of a restored transaction counts as a holder"},
    {"term", "W13", "a permit does not serve a transaction of a later term"},
    {"logged", "W14", "a new leader restores an insert that was sent for a recall"},
    {"checked", "W14", "the leader checks a buffered insert like any other"},
};

enum violation { NONE, PASSED, REFUSED, LOST, STUCK };
static const char *const violations[] = {"none", "an insert is buffered in spite of the change",
                                         "a commit fails although no recall was missed",
                                         "a committed row is missing after the change", "stuck"};

enum txn { IDLE, LOCKED, BUFFERED, APPLIED, ENDED };
enum change { UNWANTED, RECALLING, DROPPED, ANSWERED, QUEUED, MADE };

struct state {
    uint8_t violation, txn, change;
    /* Terms count from 1. A permit, and a grant in flight, are the term of their leader or 0. */
    uint8_t term, lock_term, permit, grant;
    bool is_holder, has_missed_recall;
};

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){.term = 1};
}

static void move_permit(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.grant = s->term;
    next.is_holder = true;
    if (s->change == UNWANTED || (s->change < QUEUED && !on[BARRED]))
        taker->take(taker, &next, "the leader grants a permit");

    next = *s;
    next.permit = s->grant;
    next.grant = 0;
    if (s->grant)
        taker->take(taker, &next, "the grant arrives");

    next.permit = 0;
    next.is_holder &= on[REMEMBERED];
    taker->take(taker, &next, "the permits end");
}

static void move_txn(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->txn == IDLE) {
        next.txn = LOCKED;
        next.lock_term = s->term;
        taker->take(taker, &next, "the transaction locks a row of another table");
        return;
    }

    next.txn = ENDED;
    if (s->txn >= BUFFERED && s->txn != ENDED && s->change == MADE)
        next.violation = !on[CHECKED] ? LOST : s->has_missed_recall ? NONE : REFUSED;
    taker->take(taker, &next, "the transaction sends COMMIT");

    next.txn = BUFFERED;
    next.violation = s->change >= QUEUED ? PASSED : NONE;
    if (s->txn == LOCKED && s->permit && (s->permit >= s->lock_term || !on[TERM]))
        taker->take(taker, &next, "the transaction buffers an insert");
}

static void move_change(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.change++;
    if (s->change == UNWANTED) {
        next.change = s->is_holder ? RECALLING : QUEUED;
        taker->take(taker, &next, "the change is requested");
    } else if (s->change == RECALLING) {
        next.permit = on[RECALLED] ? 0 : s->permit;
        next.grant = on[OVERTAKEN] ? 0 : s->grant;
        taker->take(taker, &next, "the recall arrives");
    } else if (s->change == DROPPED) {
        next.txn += s->txn == BUFFERED && on[SENT];
        taker->take(taker, &next, "the core sends its inserts and answers");
    } else if (s->change == ANSWERED) {
        next.is_holder = false;
        taker->take(taker, &next, "the answer arrives");
    } else if (s->change == QUEUED && s->txn != APPLIED) {
        taker->take(taker, &next, "the change is made");
    }

    next = *s;
    next.change = QUEUED;
    next.is_holder = false;
    next.has_missed_recall = true;
    bool is_waiting = s->change > UNWANTED && s->change < QUEUED;
    if (is_waiting && (!(s->permit || s->grant) || !on[OUTWAITED]))
        taker->take(taker, &next, "the leader gives up on the node");

    next = *s;
    next.change = UNWANTED;
    next.is_holder &= on[KEPT];
    if (is_waiting)
        taker->take(taker, &next, "the request times out");
}

static void replace_leader(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.term++;
    next.is_holder = on[INHERITED] && s->txn != IDLE && s->txn != ENDED;
    next.txn -= s->txn == APPLIED && !on[LOGGED];

    /* An index build has its lock in the log while it waits for writers, and recalls only once. */
    if (s->change >= QUEUED)
        taker->take(taker, &next, "a new leader continues the change");
    next.change = UNWANTED;
    if (s->change != MADE)
        taker->take(taker, &next, "a new leader knows of no change");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    move_permit(model, s, taker);
    move_txn(model, s, taker);
    move_change(model, s, taker);
    if (s->term == 1)
        replace_leader(model, s, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->txn == ENDED && s->change == MADE;
}

static struct world world_at(int i)
{
    return (struct world){"change", "a buffered insert meets a lock or a move", true, true, 366};
}

static const struct planted planted[] = {
    {"change", {"recalled"}, PASSED},    {"change", {"sent"}, REFUSED},
    {"change", {"overtaken"}, PASSED},   {"change", {"barred"}, PASSED},
    {"change", {"remembered"}, REFUSED}, {"change", {"outwaited"}, PASSED},
    {"change", {"inherited"}, PASSED},   {"change", {"term"}, PASSED},
    {"change", {"logged"}, REFUSED},     {"change", {"checked"}, LOST},
    {"change", {"kept"}, PASSED},
};

const struct protocol protocol = PROTOCOL("permit_explorer", 1, start, NULL);
