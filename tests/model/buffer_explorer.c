/* buffer_explorer.c: the model checker for buffered writes and for a COMMIT that is sent with its
 * writes (transactions.md, W3 to W6 and W11).
 *
 * In the scenario "buffered", a transaction has locked a row. It writes the values 1 and 2 in one
 * statement, writes 3 after a savepoint, rolls that back, and commits. It may scan the row at any
 * point. Every request that was ever sent can arrive again at any time, the leader may change, and
 * an index build may run. In the scenario "postponed", one request holds an INSERT and its COMMIT,
 * it may arrive twice, its response may be lost, and the conflicting row may be deleted.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum rule {
    CARRIED,
    KEPT,
    NUMBERED,
    FENCED,
    ANNOUNCED,
    STOPS,
    DURABLE,
    ASKS,
    NEWEST,
    VISIBLE,
    DISCARDED,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"carried", "W3", "every request carries the buffered writes"},
    {"kept", "W3", "a write stays in the buffer until a request that carried it has succeeded"},
    {"numbered", "W5", "the leader applies each write once"},
    {"fenced", "W5", "the leader refuses a write from before a rollback that it has served"},
    {"announced", "W4", "the lock request makes the transaction a writer of the table"},
    {"stops", "W1", "a combined request stops at an existing key"},
    {"durable", "W6", "a failed write is reported only after the log has recorded the abort"},
    {"asks", "W6", "after a lost response, the anchor group's log decides the outcome"},
    {"newest", "W11", "the gateway reads the last buffered write of the key"},
    {"visible", "W11", "the gateway ignores the writes of statements after the reader's"},
    {"discarded", "W11", "a rollback removes its writes from the buffer at once"},
};

enum violation { NONE, WRONG_READ, WRONG_COMMIT, INDEX_INCOMPLETE, WRONG_OUTCOME, STUCK };
static const char *const violations[] = {"none",
                                         "a scan misses a write of its transaction",
                                         "the wrong value is committed",
                                         "an index is built without a committed row",
                                         "a committed transaction is reported as aborted",
                                         "stuck"};

static const struct world worlds[] = {
    {"buffered", "three buffered writes and a rollback", true, true, 1171},
    {"postponed", "an INSERT with its COMMIT", true, true, 20},
};

struct model {
    bool is_postponed;
    bool on[RULES];
};

enum { WRITES = 3, ROLLED_BACK_WRITE = 3 };
/* The steps of the transaction. In the first three, it makes the next write. */
enum step { ROLLS_BACK = WRITES, UNLOCKS, COMMITS, ENDED };
enum request { SCAN, UNLOCK, COMMIT };

struct state {
    uint8_t violation;
    /* The gateway. `buffered` has bit n - 1 for write n. */
    uint8_t step, buffered;
    /* Bit w is set if a request was sent that carried the set of writes w. */
    uint8_t sent;
    /* The leader. `value` and `older` are the row's two newest uncommitted values. */
    uint8_t applied, value, older;
    bool has_unlocked, has_lost_locks, is_writer, is_index_built;
    /* The scenario "postponed". */
    uint8_t attempts, in_flight;
    bool is_awaited, is_row_deleted, is_committed, is_fenced, is_abort_reported;
};

/* ---- buffered writes ---- */

/* Applies the carried writes at the leader. Returns false if the request is refused. */
static bool apply(const bool *on, struct state *s, uint8_t writes)
{
    if (s->has_lost_locks)
        return false;
    for (int n = 1; n <= WRITES; n++) {
        if (!(writes >> (n - 1) & 1) || (n <= s->applied && on[NUMBERED]))
            continue;
        if (s->has_unlocked && on[FENCED])
            return false;
        if (s->value != ROLLED_BACK_WRITE)
            s->older = s->value;
        s->value = s->applied = (uint8_t)n;
        s->is_writer = true;
    }
    return true;
}

/* Checks or changes the row for a request that the leader has accepted. */
static void serve(struct state *s, enum request request)
{
    uint8_t expected = s->step <= ROLLS_BACK ? s->step : ROLLED_BACK_WRITE - 1;
    /* Until the leader has confirmed the rollback, requests name the write that it must skip. */
    uint8_t seen = s->step == UNLOCKS && s->value == ROLLED_BACK_WRITE ? s->older : s->value;
    if (request == UNLOCK) {
        s->value = seen;
        s->has_unlocked = true;
    } else if (seen != expected) {
        s->violation = request == SCAN ? WRONG_READ : WRONG_COMMIT;
    } else if (request == COMMIT && s->is_index_built) {
        s->violation = INDEX_INCOMPLETE;
    }
    s->step += request != SCAN;
}

static void send(const bool *on, const struct state *s, enum request request, struct taker *taker)
{
    static const char *const names[] = {"a scan succeeds", "the rollback is served", "it commits"};
    struct state next = *s;
    uint8_t writes = request != SCAN || on[CARRIED] ? s->buffered : 0;
    next.sent |= (uint8_t)(1 << writes);
    if (!on[KEPT])
        next.buffered = 0;
    taker->take(taker, &next, "a request is sent and abandoned");
    if (!apply(on, &next, writes))
        return;
    next.buffered &= (uint8_t)~writes;
    serve(&next, request);
    taker->take(taker, &next, names[request]);
}

/* Reads the row at the gateway, even if the locks are lost. The reader is a statement or cursor
 * that began after the first `visible` writes. Without a buffered write, it asks the leader. */
static void read_buffer(const bool *on, const struct state *s, int visible, struct taker *taker)
{
    int seen = 0;
    for (int n = 1; n <= (on[VISIBLE] ? visible : WRITES); n++)
        if (s->buffered >> (n - 1) & 1 && (!seen || on[NEWEST]))
            seen = n;

    bool is_rolled_back = visible == ROLLED_BACK_WRITE && s->step > ROLLS_BACK;
    struct state next = *s;
    next.violation = seen == visible - is_rolled_back ? NONE : WRONG_READ;
    if (seen)
        taker->take(taker, &next, "the gateway reads its buffer");
}

static void move_gateway(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.step++;
    if (s->step < WRITES) {
        next.buffered |= (uint8_t)(1 << s->step);
        taker->take(taker, &next, "a write is buffered");
    } else if (s->step == ROLLS_BACK) {
        next.buffered &= (uint8_t)~(on[DISCARDED] << (ROLLED_BACK_WRITE - 1));
        taker->take(taker, &next, "ROLLBACK TO discards the last write");
    } else {
        send(on, s, s->step == UNLOCKS ? UNLOCK : COMMIT, taker);
    }
    send(on, s, SCAN, taker);
    next = *s;
    next.step = ENDED;
    if (s->has_lost_locks)
        taker->take(taker, &next, "the transaction fails with 40001");
}

static void move_buffered(const bool *on, const struct state *s, struct taker *taker)
{
    if (s->step == ENDED)
        return;
    move_gateway(on, s, taker);
    for (int visible = 0; visible <= s->step && visible <= WRITES; visible++)
        read_buffer(on, s, visible, taker);
    for (int writes = 1; writes < 1 << WRITES; writes++) {
        struct state next = *s;
        if (s->sent >> writes & 1 && apply(on, &next, (uint8_t)writes))
            taker->take(taker, &next, "an earlier request arrives");
    }
    struct state next = *s;
    next.has_lost_locks = true;
    taker->take(taker, &next, "the leader changes");
    next = *s;
    next.is_index_built = true;
    if (s->has_lost_locks || !(s->is_writer || on[ANNOUNCED]))
        taker->take(taker, &next, "an index is built without waiting for the transaction");
}

/* ---- COMMIT with the writes ---- */

static void take_checked(struct taker *taker, struct state next, const char *what)
{
    if (next.is_abort_reported && next.is_committed)
        next.violation = WRONG_OUTCOME;
    taker->take(taker, &next, what);
}

static void execute(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.in_flight--;
    next.is_awaited &= next.in_flight > 0;
    take_checked(taker, next, "a request is lost");
    next.is_committed |= !s->is_fenced && (s->is_row_deleted || !on[STOPS]);
    if (next.is_committed && !s->is_row_deleted)
        next.violation = WRONG_COMMIT;
    take_checked(taker, next, "a request is executed, and its response is lost");
    if (!s->is_awaited)
        return;
    next.is_awaited = false;
    if (!s->is_row_deleted || s->is_committed) { /* The key exists. */
        next.is_fenced = on[DURABLE];
        next.is_abort_reported = !on[DURABLE] || !next.is_committed;
    }
    next.step = ENDED;
    take_checked(taker, next, "a request is executed and answered");
}

static void move_postponed(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.is_row_deleted = true;
    take_checked(taker, next, "the conflicting row is deleted");
    if (s->in_flight)
        execute(on, s, taker);
    if (s->step == ENDED)
        return;
    next = *s;
    next.attempts++;
    next.in_flight += 2;
    next.is_awaited = true;
    if (!s->attempts)
        take_checked(taker, next, "the INSERT is sent with COMMIT, and is duplicated");
    next = *s;
    next.step = ENDED;
    next.is_awaited = false;
    next.is_fenced = on[ASKS];
    next.is_abort_reported = !on[ASKS] || !s->is_committed;
    if (s->attempts)
        take_checked(taker, next, "the gateway stops waiting for a response");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    (m->is_postponed ? move_postponed : move_buffered)(m->on, from, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->step == ENDED && !s->in_flight;
}

static struct world world_at(int i)
{
    return worlds[i];
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model.is_postponed = i == 1;
    memcpy(model.on, on, sizeof model.on);
    return &model;
}

static const struct planted planted[] = {
    {"buffered", {"carried"}, WRONG_READ},         {"buffered", {"kept"}, WRONG_READ},
    {"buffered", {"numbered"}, WRONG_READ},        {"buffered", {"fenced"}, WRONG_COMMIT},
    {"buffered", {"announced"}, INDEX_INCOMPLETE}, {"postponed", {"stops"}, WRONG_COMMIT},
    {"postponed", {"durable"}, WRONG_OUTCOME},     {"postponed", {"asks"}, WRONG_OUTCOME},
    {"buffered", {"newest"}, WRONG_READ},          {"buffered", {"visible"}, WRONG_READ},
    {"buffered", {"discarded"}, WRONG_READ},
};

const struct protocol protocol = PROTOCOL("buffer_explorer", COUNT(worlds), NULL, make_model);
