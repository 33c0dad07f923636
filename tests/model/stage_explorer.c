/* stage_explorer.c: the model checker for a job that copies a table into staged tablets
 * (resharding.md, T12 to T16). copy_explorer.c checks the snapshots of the rounds.
 *
 * The source has one row, which is inserted at time 1 and may be deleted later. A second runner can
 * take over at any moment while the first goes on, which also covers pauses and restarts. Every log
 * entry that was ever sent can arrive again at any time. The job can be canceled, its hold can
 * expire, and DDL can change the source whenever no runner has locked it for the switch.
 */
#include "tests/model/explorer.h"

enum { RUNNERS = 2, ROUNDS = 2 };

enum rule { FENCE, STAGED, SEAL, CLOSED, OWNER, OUTCOME, HOLD, COLLECTED, COMPARE, RULES };
static const struct rule_words rules[RULES] = {
    {"fence", "T13", "a group refuses entries of earlier epochs and rounds"},
    {"staged", "T13", "a group refuses writes to a table that is not staged"},
    {"seal", "T13", "a sealed stage creates no tablets"},
    {"closed", "T13", "a closed stage refuses all entries"},
    {"owner", "T14", "the switch commits only for the current runner of a running job"},
    {"outcome", "T14", "closing waits for the outcome of a prepared switch"},
    {"hold", "T15", "the source keeps the versions that the recorded round needs"},
    {"collected", "T15", "a round fails if its versions were collected"},
    {"compare", "T16", "the switch needs the source's schema to be that of the plan"},
};

enum violation { NONE, WRONG, LOST, LEAKED, NEEDLESS, STUCK };
static const char *const violations[] = {"none",
                                         "the new table differs from the old one",
                                         "the new table has no tablets",
                                         "tablets remain after the cleanup",
                                         "the job failed although its hold had not expired",
                                         "stuck"};

enum step { IDLE, CREATING, BETWEEN, COPYING, SEALING, PREPARED, GONE };
enum outcome { RUNNING, SUCCEEDED, ENDED };
enum entry { CREATE = 1, PUT = 2, DELETE = 4 };

struct runner {
    uint8_t step, round, is_locked;
    uint8_t sent[ROUNDS + 1]; /* The set of entries of each round. */
};

struct state {
    uint8_t violation;
    /* The source. `deleted_in` is the round that covers the deletion, or 0. */
    uint8_t deleted_in, is_collected, has_expired, is_altered;
    uint8_t outcome, epoch, round; /* The job's record. */
    /* The target's group. Compaction drops a deletion at once, which is the worst case. */
    uint8_t fence, is_sealed, is_closed, is_staged, has_tablets, has_row;
    uint8_t is_unresolved; /* The switch has committed, but the group does not know it. */
    struct runner runners[RUNNERS];
};

static void take(struct taker *taker, struct state next, const char *words, int runner)
{
    if (next.outcome == SUCCEEDED && !next.has_tablets)
        next.violation = LOST;
    else if (next.outcome == SUCCEEDED && (next.has_row != !next.deleted_in || next.is_altered))
        next.violation = WRONG;
    else if (next.is_closed && next.is_staged)
        next.violation = LEAKED;
    taker_step(taker, &next, "%s (runner %d)", words, runner);
}

/* Applies an entry, or only the fence if `entry` is 0. Returns false if the group refuses. */
static bool apply(const bool *on, struct state *s, int runner, int round, int entry)
{
    uint8_t fence = (uint8_t)(runner * (ROUNDS + 1) + round);
    if ((on[CLOSED] && s->is_closed) || (on[FENCE] && fence < s->fence))
        return false;
    s->is_sealed &= fence <= s->fence;
    s->fence = fence > s->fence ? fence : s->fence;
    if (entry == CREATE && !(on[SEAL] && s->is_sealed))
        s->is_staged = s->has_tablets = true;
    if (on[STAGED] && !s->is_staged)
        return false;
    if (entry == PUT || entry == DELETE)
        s->has_row = entry == PUT && s->has_tablets;
    return true;
}

static bool is_owner(const struct state *s, int runner)
{
    return s->outcome == RUNNING && s->epoch == runner;
}

static void send_entry(const bool *on, struct state *s, int i, int entry, enum step then)
{
    struct runner *r = &s->runners[i];
    r->sent[r->round] |= (uint8_t)entry;
    r->step = (uint8_t)(apply(on, s, i, r->round, entry) ? then : GONE);
}

static void copy_round(const bool *on, struct state *s, int i)
{
    struct runner *r = &s->runners[i];
    if (s->is_collected && s->deleted_in >= r->round && on[COLLECTED]) {
        r->step = GONE;
        s->violation = is_owner(s, i) && !s->has_expired ? NEEDLESS : NONE;
        return;
    }
    int entry = s->is_collected ? 0 : s->deleted_in == r->round ? DELETE : r->round == 1 ? PUT : 0;
    send_entry(on, s, i, entry, r->is_locked ? SEALING : BETWEEN);
}

static void move_runner(const bool *on, struct state s, int i, struct taker *taker)
{
    struct runner *r = &s.runners[i];
    if (r->step == IDLE && s.outcome == RUNNING && s.epoch <= i) {
        s.epoch = (uint8_t)i;
        r->round = s.round;
        r->step = s.round ? COPYING : CREATING;
        take(taker, s, "the job is claimed", i);
    } else if (r->step == CREATING) {
        send_entry(on, &s, i, CREATE, BETWEEN);
        take(taker, s, "the tablets are created", i);
    } else if (r->step == BETWEEN && is_owner(&s, i) && !s.round && !s.is_altered && s.deleted_in) {
        r->is_locked = true;
        r->step = SEALING;
        take(taker, s, "an empty table needs no round, like a load", i);
    } else if (r->step == BETWEEN && is_owner(&s, i) && s.round < ROUNDS) {
        r->round = ++s.round;
        r->step = COPYING;
        take(taker, s, "a round is recorded", i);
        r->is_locked = !(on[COMPARE] && s.is_altered);
        take(taker, s, "the source is locked and the last round is recorded", i);
    } else if (r->step == COPYING) {
        copy_round(on, &s, i);
        take(taker, s, "the round is copied", i);
    } else if (r->step == SEALING) {
        send_entry(on, &s, i, 0, PREPARED);
        s.is_sealed |= r->step == PREPARED;
        take(taker, s, "the stage is sealed", i);
    } else if (r->step == PREPARED && (is_owner(&s, i) || !on[OWNER])) {
        s.outcome = SUCCEEDED;
        s.is_unresolved = true;
        r->step = GONE;
        take(taker, s, "the switch commits", i);
    }
}

static void move_network(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    next.runners[i].step = GONE;
    next.runners[i].is_locked = false;
    take(taker, next, "the runner dies or loses its lock", i);
    for (int round = 0; round <= ROUNDS; round++) {
        for (int entry = CREATE; entry <= DELETE; entry *= 2) {
            next = *s;
            if (s->runners[i].sent[round] & entry && apply(on, &next, i, round, entry))
                take(taker, next, "an entry arrives late", i);
        }
    }
}

static void move_source(const bool *on, const struct state *s, struct taker *taker)
{
    bool is_open = s->outcome == SUCCEEDED ? !s->is_unresolved
                                           : !s->runners[0].is_locked && !s->runners[1].is_locked;
    struct state next = *s;
    if (is_open && !s->deleted_in) {
        next.deleted_in = s->round + 1;
        next.has_row &= s->outcome != SUCCEEDED;
        take(taker, next, "the row is deleted", s->epoch);
    }
    next = *s;
    next.is_altered = true;
    if (is_open && s->outcome == RUNNING)
        take(taker, next, "DDL changes the source", s->epoch);
    next = *s;
    next.has_expired = true;
    take(taker, next, "the hold expires", s->epoch);
    next = *s;
    next.is_collected = true;
    if (s->deleted_in && (s->deleted_in < s->round || s->has_expired || !on[HOLD]))
        take(taker, next, "the deleted row is collected", s->epoch);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    struct state next = *s;
    for (int i = 0; i < RUNNERS; i++) {
        move_runner(on, *s, i, taker);
        move_network(on, s, i, taker);
    }
    move_source(on, s, taker);
    if (s->outcome == RUNNING) {
        next.outcome = ENDED;
        take(taker, next, "the job fails or is canceled", s->epoch);
    } else if (!s->is_unresolved || !on[OUTCOME]) {
        next.has_tablets &= !s->is_staged;
        next.is_staged = false;
        next.is_closed = true;
        take(taker, next, "the stage is closed", s->epoch);
    }
    next = *s;
    next.is_unresolved = next.is_staged = false;
    if (s->is_unresolved)
        take(taker, next, "the group learns of the commit", s->epoch);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->is_closed;
}

static struct world world_at(int i)
{
    return (struct world){"takeover", "two runners copy one row", true, true, 10162};
}

static const struct planted planted[] = {
    {"takeover", {"fence"}, WRONG},   {"takeover", {"staged"}, WRONG},
    {"takeover", {"seal"}, LOST},     {"takeover", {"closed"}, LEAKED},
    {"takeover", {"owner"}, LOST},    {"takeover", {"outcome"}, LOST},
    {"takeover", {"hold"}, NEEDLESS}, {"takeover", {"collected"}, WRONG},
    {"takeover", {"compare"}, WRONG}};

const struct protocol protocol = PROTOCOL("stage_explorer", 1, NULL, NULL);
