/* txid_explorer.c: the model checker for pg_current_snapshot (transactions.md, R19 to R21).
 *
 * One transaction runs at its gateway, and another node finishes it if it is prepared. A reader
 * with a fixed timestamp collects the running IDs. Clocks are either below or above
 * that timestamp. A request can be delayed for any time, and the leader never releases locks.
 * A COMMIT can also share its request with writes (W6), which may wait for a lock after it arrives.
 */
#include "tests/model/explorer.h"

enum rule {
    FENCE,
    ENDED,
    PREPARED_LIST,
    FINISHER,
    LEASE,
    EXPIRY,
    GRACE,
    IN_FLIGHT,
    COMBINED,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"fence", "R19", "a node that has answered assigns no lower ID"},
    {"ended", "R19", "a transaction that ended above the timestamp counts as running"},
    {"prepared_list", "R21", "prepared transactions count as running"},
    {"finisher", "R21", "the node that finishes a prepared transaction lists it"},
    {"lease", "R20", "a node that was revoked sends no request that commits or prepares"},
    {"expiry", "R20", "the leader refuses such a request once it has expired"},
    {"grace", "R20", "a node is skipped only if its requests expire below the timestamp"},
    {"in_flight", "R21", "the list waits for an expired PREPARE that is being replicated"},
    {"combined", "R20", "a COMMIT that is sent with writes can expire while they wait"},
};

enum violation { NONE, MISSED, STUCK };
static const char *const violations[] = {"none", "a finished transaction commits later", "stuck"};

enum phase {
    IDLE,
    OPEN,
    SENT,
    PROPOSED,
    PREPARING,
    PREPARED,
    FINISHING,
    FINISH_SENT,
    WRITING, /* The leader executes the writes that precede a COMMIT in its request. */
    COMMITTED,
    DONE
};
enum step { LIST, ASK_GATEWAY, ASK_FINISHER, ANSWERED };
enum { GATEWAY, OTHER };

struct state {
    uint8_t violation, phase, step;
    bool is_late; /* The leader's clock has passed the timestamp. */
    bool is_fenced, is_revoked[2];
    bool expires_early; /* The last request expires below the timestamp. */
    bool is_listed[2];  /* Each node would report the ID. */
    bool is_prepared, is_at_other, wrote_late, counts_as_running;
};

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){0};
}

static void offer(struct taker *taker, struct state *next, const char *what)
{
    if (next->step == ANSWERED && next->phase >= COMMITTED && next->wrote_late &&
        !next->counts_as_running)
        next->violation = MISSED;
    taker_step(taker, next, "%s", what);
}

static void move_writer(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.phase++;
    if (s->phase == IDLE) {
        next.is_listed[GATEWAY] = true;
        next.counts_as_running |= s->is_fenced;
        offer(taker, &next, "the gateway assigns the ID");
    } else if (s->phase == OPEN || s->phase == FINISHING) {
        next.expires_early = false;
        if (!(on[LEASE] && s->is_revoked[s->is_at_other]))
            offer(taker, &next, "the node checks its lease and sends the request");
    } else if (s->phase == SENT || s->phase == FINISH_SENT) {
        if (on[EXPIRY] && s->expires_early && s->is_late) {
            next.phase = s->phase - 1;
            offer(taker, &next, "the leader refuses the expired request");
            return;
        }
        if (s->phase == SENT)
            offer(taker, &next, "the leader proposes PREPARE TRANSACTION");
        next.wrote_late = s->is_late;
        next.is_prepared = false;
        next.phase = COMMITTED;
        offer(taker, &next, "the transaction commits");
        next = *s;
        next.phase = WRITING;
        if (s->phase == SENT)
            offer(taker, &next, "the leader begins the writes of the request");
    } else if (s->phase == WRITING) {
        bool has_expired = on[COMBINED] && s->expires_early && s->is_late;
        next.phase = has_expired ? OPEN : COMMITTED;
        next.wrote_late = !has_expired && s->is_late;
        offer(taker, &next, has_expired ? "only the writes succeed" : "the writes commit");
    } else if (s->phase == PROPOSED) {
        next.wrote_late = s->is_late;
        next.is_prepared = true;
        offer(taker, &next, "the transaction is prepared");
    } else if (s->phase == PREPARING || s->phase == COMMITTED) {
        next.is_listed[s->is_at_other] &= on[ENDED] && s->wrote_late;
        offer(taker, &next, "the node records the end");
    } else if (s->phase == PREPARED) {
        next.is_at_other = true;
        next.is_listed[OTHER] = on[FINISHER];
        offer(taker, &next, "COMMIT PREPARED begins");
    }
}

static void move_reader(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.step++;
    if (s->step == LIST) {
        next.is_late = true;
        next.counts_as_running |= on[PREPARED_LIST] && s->is_prepared;
        if (!(on[IN_FLIGHT] && s->phase == PROPOSED && s->expires_early))
            offer(taker, &next, "the reader lists the prepared transactions");
        return;
    }
    if (s->is_revoked[s->step == ASK_FINISHER])
        offer(taker, &next, "the reader skips a node");
    next.is_fenced |= on[FENCE] && s->step == ASK_GATEWAY && !s->is_revoked[GATEWAY];
    next.counts_as_running |= s->is_listed[s->step == ASK_FINISHER];
    offer(taker, &next, "the reader asks a node");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    struct state next = *s;
    move_writer(on, s, taker);
    if (s->step < ANSWERED)
        move_reader(on, s, taker);
    next.is_late = true;
    if (!s->is_late)
        offer(taker, &next, "the leader's clock passes the timestamp");
    for (int node = GATEWAY; node <= OTHER; node++) {
        next = *s;
        next.is_revoked[node] = true;
        next.expires_early |= node == s->is_at_other && !s->is_late;
        if (!s->is_revoked[node] && !(on[GRACE] && s->is_late))
            offer(taker, &next, "a node is cut off and loses its lease");
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->step == ANSWERED;
}

static struct world world_at(int i)
{
    return (struct world){"one", "one transaction and one reader", true, true, 424};
}

static const struct planted planted[] = {
    {"one", {"fence"}, MISSED},     {"one", {"ended"}, MISSED}, {"one", {"prepared_list"}, MISSED},
    {"one", {"finisher"}, MISSED},  {"one", {"lease"}, MISSED}, {"one", {"expiry"}, MISSED},
    {"one", {"in_flight"}, MISSED}, {"one", {"grace"}, MISSED}, {"one", {"combined"}, MISSED}};

const struct protocol protocol = PROTOCOL("txid_explorer", 1, start, NULL);
