/* sequence_explorer.c: nextval with group commit, forwarding and CACHE (transactions.md, S24).
 *
 * Sessions draw from one sequence. Whoever locks its row takes the values of the waiting sessions
 * too. At any moment the leader may change, which drops the lock, a commit's outcome may be lost,
 * and a session may crash or be canceled while its forwarded request is still on its way.
 *
 * An administrator runs setval, ALTER SEQUENCE and a backup. The sequence descends until ALTER
 * SEQUENCE restarts it as an ascending one, so a value from the old definition is a step backward.
 * A restored backup continues after the row, so the row must cover every value that was returned.
 */
#include <stdio.h>
#include <string.h>

#include "tests/model/explorer.h"

enum { SESSIONS = 3, START = 15, CALLS_MAX = 4, FAULTS_MAX = 2, SETVAL_STEP = 2 };

enum rule { AFTER_COMMIT, LOCK_CHECKED, WHOLE_GROUP, EXACT_ROW, STORED, CACHE_VERSION, RULES };
static const struct rule_words rules[RULES] = {
    {"after-commit", "S24",
     "a group gets its values only if its commit is known to have succeeded"},
    {"lock-checked", "S24", "a commit fails if the lock on the row was lost"},
    {"whole-group", "S24", "the row is written after the values of the whole group were taken"},
    {"exact-row", "S24", "without CACHE, a session takes no more values than it returns"},
    {"stored-definition", "S24", "a forwarded draw reads the definition after locking the row"},
    {"cache-version", "S24", "a session discards its cached values when the sequence is altered"},
};

enum violation { NONE, REPEATED, OUT_OF_ORDER, BACKUP_BEHIND, STUCK };
static const char *const violations[] = {
    "none", "a value is returned twice",
    "a value is not beyond one that was returned or set before",
    "a backup does not cover a returned value", "stuck"};

static const struct scenario {
    struct world world;
    int sessions, cache;
    bool has_setval, has_alter, has_backup;
} scenarios[] = {
    {{"group", "three sessions and faults", false, true, 28766}, 3, 1, false, false, false},
    {{"setval", "setval beside two sessions", false, true, 32137}, 2, 1, true, false, false},
    {{"alter", "ALTER SEQUENCE and late requests", false, true, 12626}, 2, 1, false, true, false},
    {{"backup", "a backup at any moment", false, true, 2931}, 2, 2, false, false, true},
    {{"cache", "CACHE 2 and ALTER SEQUENCE", false, true, 8667}, 2, 2, false, true, false},
};

enum step { IDLE, WAITING, GROUPED, RUNNING };

struct session {
    uint8_t step;
    uint8_t is_abandoned; /* The caller is gone, and only its request remains. */
    uint8_t has_lock, runner;
    int8_t direction;  /* The definition as the caller knew it. */
    int8_t first, row; /* Its first value, and what a running draw will write. */
    int8_t floor;      /* The furthest value that was returned or set before the call began. */
    int8_t cached, cached_direction;
};

struct state {
    uint32_t returned; /* The set of values returned since the last restart. */
    struct session sessions[SESSIONS];
    int8_t row, direction, furthest;
    uint8_t calls, faults, was_set, violation;
    uint8_t padding[3]; /* Explicit, because states are compared as bytes. */
};

struct model {
    const bool *on;
    const struct scenario *scenario;
};

static void take(struct taker *taker, const struct state *next, int session, const char *words)
{
    char what[TEXT_MAX] = "";
    if (taker->describe && session < 0)
        (void)snprintf(what, sizeof what, "%s", words);
    else if (taker->describe)
        (void)snprintf(what, sizeof what, "session %d %s", session + 1, words);
    taker->take(taker, next, what);
}

static bool is_beyond(const struct state *s, int value, int other)
{
    return (value - other) * s->direction > 0;
}

static int values_per_draw(const struct model *m)
{
    return m->on[EXACT_ROW] ? m->scenario->cache : 2;
}

static bool is_row_locked(const struct state *s)
{
    for (int i = 0; i < SESSIONS; i++)
        if (s->sessions[i].has_lock)
            return true;
    return false;
}

static void return_value(const struct model *m, struct state *s, int value, int floor)
{
    uint32_t bit = UINT32_C(1) << value;
    if (s->returned & bit)
        s->violation = REPEATED;
    else if (!is_beyond(s, value, m->scenario->cache == 1 ? floor : START))
        s->violation = OUT_OF_ORDER;
    s->returned |= bit;
    if (is_beyond(s, value, s->furthest))
        s->furthest = (int8_t)value;
}

static void finish_call(const struct model *m, struct state *s, int i)
{
    struct session call = s->sessions[i];
    s->sessions[i] = (struct session){0};
    if (call.is_abandoned)
        return;
    return_value(m, s, call.first, call.floor);
    if (values_per_draw(m) > 1) {
        s->sessions[i].cached = (int8_t)(call.first + call.direction);
        s->sessions[i].cached_direction = call.direction;
    }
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
    s.sessions[i] =
        (struct session){.step = WAITING, .direction = s.direction, .floor = s.furthest};
    take(taker, &s, i, "calls nextval");
}

/* Any subset of the waiting sessions may join, because they may be in different queues. */
static void lock_row(const struct model *m, struct state s, int i, unsigned members,
                     struct taker *taker)
{
    int row = (int)s.row;
    for (int k = 0; k < SESSIONS; k++) {
        int j = (i + k) % SESSIONS;
        struct session *member = &s.sessions[j];
        if (!(members >> j & 1))
            continue;
        if (member->step != WAITING)
            return;
        int direction = m->on[STORED] ? s.direction : member->direction;
        member->step = GROUPED;
        member->runner = (uint8_t)i;
        member->first = (int8_t)(row + direction);
        row += direction * values_per_draw(m);
        if (j == i || m->on[WHOLE_GROUP])
            s.sessions[i].row = (int8_t)row;
    }
    s.sessions[i].step = RUNNING;
    s.sessions[i].has_lock = true;
    take(taker, &s, i, "locks the row and takes the values of its group");
}

static void end_group(const struct model *m, struct state s, int i, bool commits, bool is_known,
                      struct taker *taker)
{
    if (commits)
        s.row = s.sessions[i].row;
    s.faults += !is_known;
    for (int j = 0; j < SESSIONS; j++) {
        struct session *member = &s.sessions[j];
        if (member->step < GROUPED || member->runner != i)
            continue;
        if ((commits && is_known) || (j != i && !m->on[AFTER_COMMIT]))
            finish_call(m, &s, j);
        else
            *member = (struct session){.step = WAITING,
                                       .is_abandoned = member->is_abandoned,
                                       .direction = member->direction,
                                       .floor = member->floor};
    }
    take(taker, &s, i, !commits ? "fails to commit" : is_known ? "commits" : "commits unknowingly");
}

static void move_session(const struct model *m, const struct state *s, int i, struct taker *taker)
{
    const struct session *session = &s->sessions[i];
    bool may_fail = s->faults < FAULTS_MAX;
    if (session->step == IDLE && s->calls < CALLS_MAX)
        begin_call(m, *s, i, taker);
    if (session->step == WAITING && !is_row_locked(s))
        for (unsigned members = 0; members < 1U << SESSIONS; members++)
            if (members >> i & 1)
                lock_row(m, *s, i, members, taker);
    if (session->step == RUNNING) {
        bool commits = session->has_lock || !m->on[LOCK_CHECKED];
        end_group(m, *s, i, commits, true, taker);
        if (commits && may_fail) {
            end_group(m, *s, i, true, false, taker);
            end_group(m, *s, i, false, false, taker);
        }
    }
    struct state next = *s;
    next.faults++;
    if (may_fail && session->has_lock) {
        next.sessions[i].has_lock = false;
        take(taker, &next, i, "loses its lock to a leader change");
        next.sessions[i].has_lock = true;
    }
    if (may_fail && session->step != IDLE && !session->is_abandoned) {
        next.sessions[i].is_abandoned = true;
        take(taker, &next, i, "crashes or is canceled, and leaves its request behind");
    }
}

static void move_administrator(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (m->scenario->has_backup && is_beyond(s, s->furthest, s->row)) {
        next.violation = BACKUP_BEHIND;
        take(taker, &next, -1, "a backup reads the row");
    }
    if (is_row_locked(s))
        return;
    if (m->scenario->has_setval && !s->was_set) {
        next = *s;
        next.was_set = true;
        next.row = next.furthest = (int8_t)(s->row + SETVAL_STEP * s->direction);
        take(taker, &next, -1, "setval skips values");
    }
    bool is_in_use = false;
    for (int i = 0; i < SESSIONS; i++)
        is_in_use |= s->sessions[i].step != IDLE && !s->sessions[i].is_abandoned;
    if (m->scenario->has_alter && s->direction < 0 && !is_in_use) {
        next = *s;
        next.direction = 1;
        next.row = next.furthest = START;
        next.returned = 0;
        take(taker, &next, -1, "ALTER SEQUENCE restarts it as an ascending sequence");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    for (int i = 0; i < m->scenario->sessions; i++)
        move_session(m, from, i, taker);
    move_administrator(m, from, taker);
}

static void start(const void *model, void *state)
{
    struct state *s = memset(state, 0, sizeof *s);
    s->row = s->furthest = START;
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
    {"group", {"after-commit"}, REPEATED},          {"backup", {"after-commit"}, BACKUP_BEHIND},
    {"group", {"lock-checked"}, REPEATED},          {"group", {"whole-group"}, REPEATED},
    {"backup", {"whole-group"}, BACKUP_BEHIND},     {"setval", {"exact-row"}, OUT_OF_ORDER},
    {"alter", {"stored-definition"}, OUT_OF_ORDER}, {"cache", {"cache-version"}, OUT_OF_ORDER},
};

const struct protocol protocol = {
    .program = "sequence_explorer",
    .rules = rules,
    .n_rules = RULES,
    .n_worlds = &(const int){COUNT(scenarios)},
    .n_planted = COUNT(planted),
    .violations = violations,
    .stuck = STUCK,
    .planted = planted,
    .world = world_at,
    .make_model = make_model,
    .machine = MACHINE(struct state, start, make_moves, is_at_rest),
};
