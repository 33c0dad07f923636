/* snapshot_explorer.c: the model checker for scans that acquire their snapshot and lock their rows
 * in one request (transactions.md, R9 to R11 and L10).
 *
 * In the scenario "read", a writer commits one row in each of two groups while a statement scans
 * twice. The three clocks may differ. The statement must see both rows or neither, and must see
 * them if the commit was acknowledged before it began. A restart ends the statement. The clock
 * offset is taken to cover all timestamps.
 *
 * In the scenario "update", a statement increments a counter with a locking scan whose request
 * arrives twice, while another transaction increments it too. No increment may be lost.
 *
 * Table locks and leader changes are left to schema_explorer and txn_explorer, because the combined
 * request executes the same steps as the separate ones.
 */
#include "tests/model/explorer.h"

enum { GROUPS = 2, SCANS = 2, COPIES = 2, SKEW_MAX = 3 };

enum rule { LEADER_CLOCK, SAME_SNAPSHOT, PENDING, ONLY_ASKED, JUDGED, WHOLE_RESPONSE, RULES };
static const struct rule_words rules[RULES] = {
    {"leader-clock", "R9", "the first scan reads at the leader's clock"},
    {"same-snapshot", "R9", "later scans use the timestamp that the first one returned"},
    {"pending", "R9", "the first scan returns the transactions that have no outcome yet"},
    {"only-asked", "R10", "a newer row in a group that was not asked restarts the statement"},
    {"judged", "L10", "a locked row is checked for versions above the scan's snapshot"},
    {"whole-response", "L10", "a duplicate gets the saved rows with the saved lock results"},
};

enum violation { NONE, STALE, FRACTURED, LOST_UPDATE, STUCK };
static const char *const violations[] = {"none", "an acknowledged commit is not seen",
                                         "part of a commit is seen", "an update is lost", "stuck"};

enum scenario { READ, UPDATE, SCENARIOS };
static const struct world worlds[SCENARIOS] = {
    {"read", "two scans during a commit in two groups", true, true, 18428},
    {"update", "a duplicated locking scan and another writer", true, true, 97},
};

struct model {
    enum scenario scenario;
    const bool *on;
};

enum progress { IDLE, RUNNING, ENDED };
enum holder { NOBODY, OTHER, STATEMENT };

/* One execution of the locking scan's request at the leader. */
struct execution {
    uint8_t progress, ts, value;
    bool changed; /* Whether the lock found a newer version. */
};

struct state {
    uint8_t violation, gateway_clock, clock[GROUPS];
    /* The writer of the "read" scenario. `commit_ts` is 0 until the commit is acknowledged. */
    uint8_t prepare_ts[GROUPS], commit_ts;
    bool resolved[GROUPS];
    /* The statement. `asked` is 1 plus the group of its first scan, or 0. */
    uint8_t progress, scans, ts, first_ts, asked;
    bool must_see, pending, seen, missed;
    /* The counter of the "update" scenario. `saved` is 1 plus the execution that locked it. */
    uint8_t value, version_ts, holder, other, saved;
    struct execution copies[COPIES];
};

static uint8_t later(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

/* ---- reading ---- */

static void move_writer(const struct state *s, int group, struct taker *taker)
{
    struct state next = *s;
    if (!s->prepare_ts[group]) {
        next.prepare_ts[group] = ++next.clock[group];
        taker->take(taker, &next, "the writer prepares in a group");
    } else if (s->commit_ts && !s->resolved[group]) {
        next.resolved[group] = true;
        next.clock[group] = later(s->clock[group], s->commit_ts);
        taker->take(taker, &next, "a group resolves the writer");
    } else if (!s->commit_ts && group == 0 && s->prepare_ts[1]) {
        next.commit_ts = later(s->prepare_ts[0], s->prepare_ts[1]);
        taker->take(taker, &next, "the commit is acknowledged");
    }
}

static void acquire(const bool *on, const struct state *s, int group, struct taker *taker)
{
    struct state next = *s;
    next.asked = (uint8_t)(1 + group);
    next.clock[group] = (uint8_t)(later(s->clock[group], s->ts) + 1);
    next.first_ts = on[LEADER_CLOCK] ? next.clock[group] : s->ts;
    next.ts = on[SAME_SNAPSHOT] ? next.first_ts : s->ts;
    next.pending = on[PENDING] && s->prepare_ts[group] && !s->resolved[group];
    taker->take(taker, &next, "the first scan acquires the snapshot");
    next.scans = 1;
    taker->take(taker, &next, "the first scan acquires the snapshot and reads an unrelated row");
}

static void scan(const bool *on, const struct state *s, int group, struct taker *taker)
{
    struct state next = *s;
    uint8_t ts = s->scans ? s->ts : s->first_ts;
    bool is_certain = s->asked == 1 + group || !on[ONLY_ASKED];
    if (s->prepare_ts[group] && !s->resolved[group] && (!is_certain || s->prepare_ts[group] <= ts))
        return; /* The scan waits for the outcome (R3). */
    next.clock[group] = later(s->clock[group], ts);
    bool sees = s->resolved[group] && s->commit_ts <= ts;
    if (s->resolved[group] && !sees && (!is_certain || (s->pending && s->asked == 1 + group))) {
        next.progress = ENDED;
        taker->take(taker, &next, "the statement restarts");
        return;
    }
    next.seen |= sees;
    next.missed |= !sees;
    next.violation = next.missed && s->must_see ? STALE
                     : next.missed && next.seen ? FRACTURED
                                                : NONE;
    next.progress = ++next.scans == SCANS ? ENDED : RUNNING;
    taker->take(taker, &next, "a scan reads the writer's row in a group");
}

static void move_reading(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->progress == IDLE) {
        next.progress = RUNNING;
        next.ts = ++next.gateway_clock;
        next.must_see = s->commit_ts != 0;
        taker->take(taker, &next, "the statement begins with a provisional snapshot");
    }
    if (s->progress == IDLE && s->gateway_clock < SKEW_MAX) {
        next = *s;
        next.gateway_clock++;
        taker->take(taker, &next, "the gateway's clock advances");
    }
    for (int group = 0; group < GROUPS; group++) {
        next = *s;
        if (next.clock[group]++ < SKEW_MAX)
            taker->take(taker, &next, "a leader's clock advances");
        move_writer(s, group, taker);
        if (s->progress == RUNNING && !s->asked)
            acquire(on, s, group, taker);
        else if (s->progress == RUNNING && (s->scans || s->asked == 1 + group))
            scan(on, s, group, taker);
    }
}

/* ---- updating ---- */

static void move_other(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->other == IDLE && s->holder == NOBODY) {
        next.other = RUNNING;
        next.holder = OTHER;
        taker->take(taker, &next, "another transaction locks the counter");
    } else if (s->other == RUNNING) {
        next.other = ENDED;
        next.holder = NOBODY;
        next.value++;
        next.version_ts = ++next.clock[0];
        taker->take(taker, &next, "the other transaction commits its increment");
    }
}

static void move_copy(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct execution *copy = &next.copies[i];
    if (copy->progress == IDLE) {
        *copy = (struct execution){RUNNING, ++next.clock[0], s->value, false};
        taker->take(taker, &next, "a copy of the request acquires a snapshot and scans");
    } else if (copy->progress == RUNNING && s->saved) {
        const struct execution *original = &s->copies[s->saved - 1];
        copy->progress = ENDED;
        copy->changed = original->changed;
        copy->value = on[WHOLE_RESPONSE] ? original->value : copy->value;
        taker->take(taker, &next, "a copy is answered as a duplicate");
    } else if (copy->progress == RUNNING && s->holder == NOBODY) {
        copy->progress = ENDED;
        copy->changed = on[JUDGED] && s->version_ts > copy->ts;
        next.holder = STATEMENT;
        next.saved = (uint8_t)(1 + i);
        taker->take(taker, &next, "a copy locks the counter");
    } else if (copy->progress == ENDED) {
        next.value = (uint8_t)((copy->changed ? s->value : copy->value) + 1);
        next.violation = next.value == s->value + 1 ? NONE : LOST_UPDATE;
        next.progress = ENDED;
        taker->take(taker, &next, "the gateway gets a copy's response and commits its increment");
    }
}

/* ---- the protocol ---- */

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    if (s->progress == ENDED)
        return;
    if (m->scenario == READ) {
        move_reading(m->on, s, taker);
        return;
    }
    move_other(s, taker);
    for (int i = 0; i < COPIES; i++)
        move_copy(m->on, s, i, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->progress == ENDED;
}

static struct world world_at(int i)
{
    return worlds[i];
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){(enum scenario)i, on};
    return &model;
}

static const struct planted planted[] = {
    {"read", {"leader-clock"}, STALE},   {"read", {"same-snapshot"}, STALE},
    {"read", {"pending"}, STALE},        {"read", {"only-asked"}, STALE},
    {"update", {"judged"}, LOST_UPDATE}, {"update", {"whole-response"}, LOST_UPDATE},
};

const struct protocol protocol = PROTOCOL("snapshot_explorer", SCENARIOS, NULL, make_model);
