/* job_explorer.c: the model checker for adopting, fencing, pausing and canceling jobs (jobs.md).
 *
 * One job has two units of work and a last step that publishes them. Two runners can crash at any
 * time. The model has no clock, so one can also adopt the job while the other is still working. An
 * operator pauses, resumes and cancels. A step reads its checkpoint, checks the record, and commits
 * in three separate moves, and the runner may not learn that its commit has succeeded.
 *
 * In the second scenario, the job belongs to a client's transaction, which only the first runner
 * has. Its last step stays uncommitted for any time, and can be rolled back.
 */
#include "tests/model/explorer.h"

enum { RUNNERS = 2, UNITS = 2, TROUBLES_MAX = 3, COMMANDS_MAX = 3 };

enum rule { EPOCH, STATE, LOCK, ATOMIC, FINAL, CLEAN_FIRST, ADOPT, TIED, RULES };
static const struct rule_words rules[RULES] = {
    {"epoch", "J1", "a step commits only in the job's current epoch"},
    {"state", "J1", "a step commits only while the job is running"},
    {"lock", "J1", "the record stays locked from that check to the commit"},
    {"atomic", "J2", "the last step records the success in its own transaction"},
    {"final", "J3", "an outcome never changes"},
    {"clean-first", "J4", "a job is finished only after its cleanup"},
    {"adopt", "J5", "a job whose runner is gone is adopted in any state"},
    {"tied", "J6", "a later runner cancels the job of a client's transaction"},
};

enum violation { NONE, TWICE, DISOBEYED, WRONG_OUTCOME, LEAKED, ORPHANED, STUCK };
static const char *const violations[] = {"none",
                                         "work was committed twice",
                                         "work was committed after a pause or an outcome",
                                         "a job that has taken effect did not succeed",
                                         "a finished job still holds its resources",
                                         "work was published without its transaction",
                                         "stuck"};

/* The model consists of a flag for each rule, followed by this one. */
enum { IS_TRANSACTIONAL = RULES };

enum job_state { RUNNING, PAUSED, SUCCEEDED, ABORTED };
enum step { IDLE, LOADING, WORKING, COMMITTING, SETTLING, CLEANING, FINISHING };

struct runner {
    uint8_t step, epoch, position, ending;
};

struct state {
    uint8_t violation, troubles, commands;
    uint8_t job, epoch, owner; /* The owner is one more than a runner's number, or 0. */
    uint8_t done;              /* UNITS + 1 means that the work is published. */
    bool is_clean, is_finished;
    struct runner runners[RUNNERS];
};

static void take(struct taker *taker, struct state next, int runner, const char *words)
{
    if (!next.violation && next.done > UNITS && next.job == ABORTED)
        next.violation = WRONG_OUTCOME;
    if (next.is_finished && !next.is_clean)
        next.violation = LEAKED;
    if (runner < 0)
        taker_step(taker, &next, "the operator %s", words);
    else
        taker_step(taker, &next, "runner %d %s", runner, words);
}

static bool is_locked(const bool *on, const struct state *s)
{
    return on[LOCK] && (s->runners[0].step == COMMITTING || s->runners[1].step == COMMITTING);
}

static void claim(const bool *on, struct state s, int i, struct taker *taker)
{
    bool is_mistaken = s.owner && s.runners[s.owner - 1].step != IDLE;
    if (s.is_finished || (s.job == PAUSED && !s.owner) ||
        (s.owner && s.job >= SUCCEEDED && !on[ADOPT]) ||
        (is_mistaken && ++s.troubles > TROUBLES_MAX))
        return;
    if (on[IS_TRANSACTIONAL] && on[TIED] && s.epoch && s.job < SUCCEEDED)
        s.job = ABORTED;
    s.owner = (uint8_t)(i + 1);
    s.runners[i] = (struct runner){s.job == RUNNING ? LOADING : SETTLING, ++s.epoch};
    take(taker, s, i, "claims the job");
}

static void commit(const bool *on, struct state s, int i, struct taker *taker)
{
    struct runner *r = &s.runners[i];
    s.violation = s.job != RUNNING ? DISOBEYED : r->position != s.done ? TWICE : NONE;
    s.done = ++r->position;
    r->step = WORKING;
    if (s.done > UNITS) {
        if (on[IS_TRANSACTIONAL] && r->epoch > 1)
            s.violation = ORPHANED;
        s.job = on[ATOMIC] ? SUCCEEDED : s.job;
        *r = (struct runner){SETTLING, r->epoch, 0, SUCCEEDED};
    }
    take(taker, s, i, "commits");
    *r = (struct runner){SETTLING, r->epoch};
    take(taker, s, i, "commits without learning it");
}

static void settle(const bool *on, struct state s, int i, struct taker *taker)
{
    struct runner *r = &s.runners[i];
    bool is_owner = r->epoch == s.epoch;
    if (is_owner && r->ending && (s.job < SUCCEEDED || !on[FINAL]))
        s.job = r->ending;
    if (is_owner && s.job == PAUSED)
        s.owner = 0;
    s.is_finished |= is_owner && s.job >= SUCCEEDED && !on[CLEAN_FIRST];
    *r = !is_owner || s.job == PAUSED
             ? (struct runner){IDLE}
             : (struct runner){s.job == RUNNING ? LOADING : CLEANING, r->epoch};
    take(taker, s, i, "locks the record and acts on it");
}

static void advance(const bool *on, struct state s, int i, struct taker *taker)
{
    struct runner *r = &s.runners[i];
    if (r->step == LOADING) {
        *r = (struct runner){WORKING, r->epoch, s.done};
        take(taker, s, i, "reads the checkpoint");
    } else if (r->step == WORKING) {
        bool passes = (r->epoch == s.epoch || !on[EPOCH]) && (s.job == RUNNING || !on[STATE]);
        r->step = passes ? COMMITTING : SETTLING;
        take(taker, s, i, passes ? "passes the fence" : "is fenced");
    } else if (r->step == COMMITTING) {
        commit(on, s, i, taker);
    } else if (r->step == CLEANING) {
        s.is_clean = true;
        r->step = FINISHING;
        take(taker, s, i, "cleans up");
    } else if (is_locked(on, &s)) {
        return;
    } else if (r->step == FINISHING) {
        s.is_finished |= r->epoch == s.epoch;
        *r = (struct runner){IDLE};
        take(taker, s, i, "finishes");
    } else {
        (r->step == IDLE ? claim : settle)(on, s, i, taker);
    }
}

static void disturb(struct state s, int i, struct taker *taker)
{
    struct runner *r = &s.runners[i];
    if (r->step == IDLE || ++s.troubles > TROUBLES_MAX)
        return;
    if (r->step <= SETTLING) {
        *r = (struct runner){SETTLING, r->epoch, 0, ABORTED};
        take(taker, s, i, "gets an error or its client's cancel");
    }
    *r = (struct runner){IDLE};
    take(taker, s, i, "crashes");
}

static void operate(struct state s, struct taker *taker)
{
    if (s.job >= SUCCEEDED || ++s.commands > COMMANDS_MAX)
        return;
    s.job = s.job == PAUSED ? RUNNING : PAUSED;
    take(taker, s, -1, s.job == PAUSED ? "pauses" : "resumes");
    s.job = ABORTED;
    take(taker, s, -1, "cancels");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int i = 0; i < RUNNERS; i++) {
        advance(model, *s, i, taker);
        disturb(*s, i, taker);
    }
    if (!is_locked(model, s))
        operate(*s, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->is_finished || (s->job == PAUSED && !s->owner);
}

static struct world world_at(int i)
{
    static const struct world worlds[] = {
        {"job", "two runners and an operator compete for one job", true, true, 34982},
        {"transaction", "the job belongs to a client's transaction", true, true, 12306}};
    return worlds[i];
}

static const void *make_model(int i, const bool *on)
{
    static bool flags[RULES + 1];
    for (int rule = 0; rule < RULES; rule++)
        flags[rule] = on[rule];
    flags[IS_TRANSACTIONAL] = i == 1;
    return flags;
}

static const struct planted planted[] = {
    {"job", {"epoch"}, TWICE},           {"job", {"state"}, DISOBEYED},
    {"job", {"lock"}, DISOBEYED},        {"job", {"atomic"}, WRONG_OUTCOME},
    {"job", {"final"}, WRONG_OUTCOME},   {"job", {"clean-first"}, LEAKED},
    {"job", {"adopt"}, STUCK},           {"transaction", {"tied"}, ORPHANED},
    {"transaction", {"lock"}, DISOBEYED}};

const struct protocol protocol = PROTOCOL("job_explorer", 2, NULL, make_model);
