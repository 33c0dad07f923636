/* sequence_explorer.c: nextval below a logged ceiling, and CACHE (transactions.md, S24 to S27).
 *
 * Sessions draw from one sequence. The leader serves them from its counter. When it cannot, a
 * session locks the row, reserves values and commits the new ceiling. The leader also extends a
 * reserve while it continues to count. At any moment the leader may crash or be deposed, a lock may
 * be lost, a commit's outcome may be lost, and a session may be canceled while its request is still
 * on its way.
 *
 * An administrator runs setval, ALTER SEQUENCE, a backup and a planned transfer of leadership. The
 * sequence descends until ALTER SEQUENCE restarts it as an ascending one, so a value from the old
 * definition is a step backward. A restored backup continues after the row, so the row must cover
 * every value that was returned.
 */
#include "tests/model/explorer.h"

enum { SESSIONS = 2, START = 24, CALLS_MAX = 4, FAULTS_MAX = 2, SETVAL_STEP = 2, RESERVE = 2 };

enum rule {
    AFTER_COMMIT,
    LOCK_CHECKED,
    CEILING_LOGGED,
    LOCK_PAUSES,
    VERSION_CHECKED,
    LEADER_LEASE,
    HOLDER_READS,
    WRITE_BACK,
    CACHE_VERSION,
    EXTENSION_COMMITS,
    EXTENSION_ADDS,
    EXTENSION_LOCKS,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"after-commit", "S25", "reserved values are used only after the ceiling has committed"},
    {"lock-checked", "S25", "a commit fails if the lock on the row was lost"},
    {"ceiling-logged", "S25", "the row covers all reserved values"},
    {"lock-pauses", "S24", "the counter stands still while its row is locked"},
    {"version-checked", "S24", "a counter is discarded when another transaction writes its row"},
    {"leader-lease", "S24", "a leader counts only while it holds its lease"},
    {"holder-reads", "S26", "the holder of the row's lock continues from the counter"},
    {"write-back", "S27", "a planned transfer waits until the exact value is in the row"},
    {"cache-version", "S24", "a session discards its cached values when the sequence is altered"},
    {"extension-commits", "S25", "an extension is used only after its ceiling has committed"},
    {"extension-adds", "S25", "an extension keeps what the counter has counted meanwhile"},
    {"extension-locks", "S25", "an extension holds the lock on the row"},
};

enum violation { NONE, REPEATED, OUT_OF_ORDER, BACKUP_BEHIND, GAP, STUCK };
static const char *const violations[] = {
    "none",
    "a value is returned twice",
    "a value is not beyond one that was returned or set before",
    "a backup does not cover a returned value",
    "values are skipped although nothing has failed",
    "stuck"};

enum command { SETVAL = 1, ALTER = 2, BACKUP = 4, TRANSFER = 8, PRESERVE = 16 };

static const struct scenario {
    struct world world;
    int cache;
    unsigned commands;
} scenarios[] = {
    {{"faults", "two sessions and faults", false, true, 68048}, 1, 0},
    {{"setval", "setval beside two sessions", false, true, 543561}, 1, SETVAL},
    {{"alter", "ALTER SEQUENCE and late requests", false, true, 299158}, 1, ALTER | PRESERVE},
    {{"transfer", "a planned transfer of leadership", false, true, 136096}, 1, TRANSFER},
    {{"backup", "a backup at any moment", false, true, 19489}, 2, BACKUP},
    {{"cache", "CACHE 2 and ALTER SEQUENCE", false, true, 46336}, 2, ALTER},
};

enum step { IDLE, ASKING, LOCKING, WRITING, ANSWERED };

struct counter {
    int8_t last, direction; /* The direction is 0 if there is no counter. */
    uint8_t reserved;
};

struct session {
    uint8_t step;
    uint8_t is_abandoned; /* The caller is gone, and only its request remains. */
    uint8_t has_lock;
    int8_t direction;  /* The definition as the caller knew it. */
    int8_t first, row; /* Its first value, and what it will write. */
    int8_t floor;      /* The furthest value that was returned or set before the call began. */
    int8_t cached, cached_direction;
};

struct state {
    uint64_t returned; /* The set of values returned since the last restart. */
    struct session sessions[SESSIONS];
    struct counter counter, deposed; /* Those of the leader and of its predecessor. */
    int8_t row, direction, furthest;
    int8_t exact;     /* The last value that was taken or set, as long as nothing has failed. */
    int8_t written;   /* The value that a write-back is committing, or 0. */
    uint8_t finished; /* The administrator's commands that are done. */
    uint8_t calls, faults, violation;
    /* The ceiling that an extension is committing, or 0, and the values that it adds. */
    int8_t extended;
    uint8_t added;
    uint8_t padding[5]; /* Explicit, because states are compared as bytes. */
};

struct model {
    const bool *on;
    const struct scenario *scenario;
};

static void take(struct taker *taker, const struct state *next, int session, const char *words)
{
    if (session < 0)
        taker_step(taker, next, "%s", words);
    else
        taker_step(taker, next, "session %d %s", session + 1, words);
}

static bool is_beyond(const struct state *s, int value, int other)
{
    return (value - other) * s->direction > 0;
}

static bool is_counter_paused(const struct state *s)
{
    for (int i = 0; i < SESSIONS; i++)
        if (s->sessions[i].has_lock)
            return true;
    return s->written;
}

static bool is_row_locked(const struct model *m, const struct state *s)
{
    return is_counter_paused(s) || (s->extended && m->on[EXTENSION_LOCKS]);
}

/* Returns the sequence's last value as the holder of the row's lock sees it. */
static int8_t read_locked(const struct model *m, const struct state *s)
{
    return (int8_t)(s->counter.direction && m->on[HOLDER_READS] ? s->counter.last : s->row);
}

static void write_row(const struct model *m, struct state *s, int value)
{
    s->row = (int8_t)value;
    if (m->on[VERSION_CHECKED])
        s->counter = (struct counter){0};
}

static void return_value(const struct model *m, struct state *s, int value, int floor)
{
    uint64_t bit = UINT64_C(1) << value;
    if (s->returned & bit)
        s->violation = REPEATED;
    else if (!is_beyond(s, value, m->scenario->cache == 1 ? floor : START))
        s->violation = OUT_OF_ORDER;
    s->returned |= bit;
    if (is_beyond(s, value, s->furthest))
        s->furthest = (int8_t)value;
}

/* Gives session i the values after `last`, and returns the last of them. */
static int8_t take_values(const struct model *m, struct state *s, int i, int last)
{
    struct session *session = &s->sessions[i];
    if (!s->faults && is_beyond(s, last, s->exact))
        s->violation = GAP;
    session->first = (int8_t)(last + session->direction);
    s->exact = (int8_t)(last + session->direction * m->scenario->cache);
    return s->exact;
}

static void finish_call(const struct model *m, struct state s, int i, struct taker *taker)
{
    struct session call = s.sessions[i];
    s.sessions[i] = (struct session){0};
    if (!call.is_abandoned)
        return_value(m, &s, call.first, call.floor);
    if (!call.is_abandoned && m->scenario->cache > 1) {
        s.sessions[i].cached = (int8_t)(call.first + call.direction);
        s.sessions[i].cached_direction = call.direction;
    }
    take(taker, &s, i, "receives the answer");
}

static void begin_call(const struct model *m, struct state s, int i, struct taker *taker)
{
    struct session before = s.sessions[i];
    s.calls++;
    s.sessions[i] = (struct session){0};
    if (before.cached && (before.cached_direction == s.direction || !m->on[CACHE_VERSION])) {
        return_value(m, &s, before.cached, s.furthest);
        take(taker, &s, i, "returns a cached value");
        return;
    }
    s.sessions[i] = (struct session){.step = ASKING, .direction = s.direction, .floor = s.furthest};
    take(taker, &s, i, "calls nextval");
}

/* Returns false if the counter cannot serve the session. */
static bool count(const struct model *m, struct state *s, int i, struct counter *counter)
{
    if (counter->direction != s->sessions[i].direction || counter->reserved < m->scenario->cache)
        return false;
    counter->last = take_values(m, s, i, counter->last);
    counter->reserved = (uint8_t)(counter->reserved - m->scenario->cache);
    s->sessions[i].step = ANSWERED;
    return true;
}

/* The leader may decline a request for any reason, such as a timeout. */
static void serve_request(const struct model *m, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    if ((!is_counter_paused(s) || !m->on[LOCK_PAUSES]) && count(m, &next, i, &next.counter))
        take(taker, &next, i, "is served from the counter");
    next = *s;
    if (!m->on[LEADER_LEASE] && count(m, &next, i, &next.deposed))
        take(taker, &next, i, "is served by the deposed leader");
    next = *s;
    next.sessions[i].step = LOCKING;
    if (s->sessions[i].is_abandoned)
        next.sessions[i] = (struct session){0};
    take(taker, &next, i, "gets no values from the leader");
}

static struct counter reserved_by(const struct model *m, const struct session *session)
{
    int last = session->first + session->direction * (m->scenario->cache - 1);
    return (struct counter){(int8_t)last, session->direction, RESERVE};
}

static void lock_row(const struct model *m, struct state s, int i, struct taker *taker)
{
    struct session *session = &s.sessions[i];
    if (count(m, &s, i, &s.counter)) {
        take(taker, &s, i, "locks the row, and finds that the counter has values again");
        return;
    }
    int last = (int)take_values(m, &s, i, read_locked(m, &s));
    session->row = (int8_t)(last + (m->on[CEILING_LOGGED] ? RESERVE * session->direction : 0));
    session->step = WRITING;
    session->has_lock = true;
    if (!m->on[AFTER_COMMIT])
        s.counter = reserved_by(m, session);
    take(taker, &s, i, "locks the row and reserves values");
}

static void end_commit(const struct model *m, struct state s, int i, bool commits, bool is_known,
                       struct taker *taker)
{
    struct session *session = &s.sessions[i];
    if (commits)
        write_row(m, &s, session->row);
    if (commits && session->has_lock)
        s.counter = reserved_by(m, session);
    s.faults += !is_known;
    session->has_lock = false;
    session->row = 0;
    session->step = commits && is_known ? ANSWERED : LOCKING;
    take(taker, &s, i, !commits ? "fails to commit" : is_known ? "commits" : "commits unknowingly");
}

static void move_session(const struct model *m, const struct state *s, int i, struct taker *taker)
{
    const struct session *session = &s->sessions[i];
    bool may_fail = s->faults < FAULTS_MAX;
    if (session->step == IDLE && s->calls < CALLS_MAX)
        begin_call(m, *s, i, taker);
    if (session->step == ASKING)
        serve_request(m, s, i, taker);
    if (session->step == LOCKING && !is_row_locked(m, s))
        lock_row(m, *s, i, taker);
    if (session->step == ANSWERED)
        finish_call(m, *s, i, taker);
    if (session->step == WRITING) {
        bool commits = session->has_lock || !m->on[LOCK_CHECKED];
        end_commit(m, *s, i, commits, true, taker);
        if (commits && may_fail) {
            end_commit(m, *s, i, true, false, taker);
            end_commit(m, *s, i, false, false, taker);
        }
    }
    struct state next = *s;
    next.faults++;
    if (may_fail && session->has_lock) {
        next.sessions[i].has_lock = false;
        take(taker, &next, i, "loses its lock, because the leader takes its node for dead");
        next.sessions[i].has_lock = true;
    }
    if (may_fail && session->step == ASKING && !session->is_abandoned) {
        next.sessions[i].is_abandoned = true;
        take(taker, &next, i, "crashes or is canceled, and leaves its request behind");
    }
}

static void change_leader(const struct model *m, struct state *s)
{
    if (!m->on[LEADER_LEASE])
        s->deposed = s->counter;
    s->counter = (struct counter){0};
    s->written = s->extended = 0;
    s->added = 0;
    for (int i = 0; i < SESSIONS; i++)
        s->sessions[i].has_lock = false;
}

static void move_leader(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->faults < FAULTS_MAX) {
        next.faults++;
        change_leader(m, &next);
        take(taker, &next, -1, "the leader crashes or is deposed");
    }
    next = *s;
    if (s->written) {
        next.row = s->written;
        next.written = 0;
        next.counter = (struct counter){0};
        take(taker, &next, -1, "the write-back commits");
    } else if (s->counter.reserved && !is_row_locked(m, s)) {
        next.written = s->counter.last;
        take(taker, &next, -1, "a write-back locks the row and reads the counter");
    }
    next = *s;
    if (m->scenario->commands & ~s->finished & TRANSFER && !is_row_locked(m, s) &&
        (!s->counter.reserved || !m->on[WRITE_BACK])) {
        next.finished |= TRANSFER;
        change_leader(m, &next);
        take(taker, &next, -1, "the leader transfers its leadership");
    }
}

static void move_extension(const struct model *m, struct state s, struct taker *taker)
{
    struct counter *counter = &s.counter;
    if (s.extended) {
        s.row = s.extended;
        if (m->on[EXTENSION_COMMITS])
            counter->reserved += s.added;
        if (!m->on[EXTENSION_ADDS])
            counter->last = (int8_t)(s.row - RESERVE * counter->direction);
        s.extended = 0;
        s.added = 0;
        take(taker, &s, -1, "the extension commits");
    } else if (counter->direction && counter->reserved < RESERVE && !is_row_locked(m, &s)) {
        s.extended = (int8_t)(counter->last + RESERVE * counter->direction);
        s.added = (uint8_t)(RESERVE - counter->reserved);
        if (!m->on[EXTENSION_COMMITS])
            counter->reserved = RESERVE;
        take(taker, &s, -1, "the leader locks the row to extend the reserve");
    }
}

static void move_administrator(const struct model *m, const struct state *s, struct taker *taker)
{
    unsigned commands = m->scenario->commands & ~(unsigned)s->finished;
    struct state next = *s;
    if (commands & BACKUP && is_beyond(s, s->furthest, s->row)) {
        next.violation = BACKUP_BEHIND;
        take(taker, &next, -1, "a backup reads the row");
    }
    if (is_row_locked(m, s))
        return;
    if (commands & SETVAL) {
        next = *s;
        next.finished |= SETVAL;
        next.exact = next.furthest = (int8_t)(s->row + SETVAL_STEP * s->direction);
        write_row(m, &next, next.exact);
        take(taker, &next, -1, "setval skips values");
    }
    for (int i = 0; i < SESSIONS; i++)
        if (s->sessions[i].step != IDLE && !s->sessions[i].is_abandoned)
            return;
    if (commands & PRESERVE) {
        next = *s;
        next.finished |= PRESERVE;
        write_row(m, &next, read_locked(m, s));
        take(taker, &next, -1, "ALTER SEQUENCE keeps the current value");
    }
    if (commands & ALTER) {
        next = *s;
        next.finished |= ALTER;
        next.direction = 1;
        next.exact = next.furthest = START;
        next.returned = 0;
        write_row(m, &next, START);
        take(taker, &next, -1, "ALTER SEQUENCE restarts it as an ascending sequence");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    for (int i = 0; i < SESSIONS; i++)
        move_session(m, from, i, taker);
    move_leader(m, from, taker);
    move_extension(m, *(const struct state *)from, taker);
    move_administrator(m, from, taker);
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    s->row = s->furthest = s->exact = START;
    s->direction = -1;
}

static bool is_at_rest(const void *model, const void *state)
{
    return true;
}

static struct world world_at(int i)
{
    return scenarios[i].world;
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, &scenarios[i]};
    return &model;
}

static const struct planted planted[] = {
    {"backup", {"after-commit"}, BACKUP_BEHIND},
    {"faults", {"lock-checked"}, REPEATED},
    {"faults", {"ceiling-logged"}, REPEATED},
    {"backup", {"ceiling-logged"}, BACKUP_BEHIND},
    {"faults", {"lock-pauses"}, REPEATED},
    {"setval", {"version-checked"}, OUT_OF_ORDER},
    {"faults", {"leader-lease"}, OUT_OF_ORDER},
    {"alter", {"holder-reads"}, GAP},
    {"transfer", {"write-back"}, GAP},
    {"cache", {"cache-version"}, OUT_OF_ORDER},
    {"faults", {"extension-commits"}, REPEATED},
    {"faults", {"extension-adds"}, REPEATED},
    {"setval", {"extension-locks"}, OUT_OF_ORDER},
};

const struct protocol protocol = PROTOCOL("sequence_explorer", COUNT(scenarios), start, make_model);
