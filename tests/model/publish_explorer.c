/* publish_explorer.c: the model checker for the order in which a session sees the rows and the
 * schema changes of a commit (schema-changes.md, S37).
 *
 * Each gateway marks one table and its database, commits, publishes and sends FORGET. The model has
 * one other node, whose sessions read the table in an endless series of statements. A statement
 * must be planned with the schema changes of every commit whose rows its session has seen.
 *
 * A load of the catalog returns only what was committed when it began, which is the worst case.
 * The model has no clock. The rules from TIMELY_EXPIRY on are assumptions that the code does not
 * enforce, so their injected bugs are traces of the actual code (README.md).
 */
#include "tests/model/explorer.h"

enum { COMMITS_MAX = 2, SESSIONS_MAX = 2, WATCHER = SESSIONS_MAX, LOADERS };

enum rule {
    MARK_FIRST,
    DATABASE_FIRST,
    APPLY_FIRST,
    FORGET_LAST,
    NOTE_HELD,
    NOTE_RELEASED,
    NOTE_FORWARDED,
    FALLBACK,
    LOAD_START,
    EXPIRY,
    SKIP_UNLEASED,
    RELOAD,
    RECHECK,
    TIMELY_EXPIRY,
    KNOWN_OUTCOME,
    LATE_RETURN,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"mark-first", "S37", "the commit waits for the answers to MARK"},
    {"database-first", "S37", "the database's mark has a lower number than the table's"},
    {"apply-first", "S37", "PUBLISH installs the change before it removes the marks"},
    {"forget-last", "S37", "FORGET follows the answers to PUBLISH"},
    {"note-held", "S37", "a statement waits for the marks on its transaction's tables"},
    {"note-released", "S37", "a session records the marks on a table that it unlocks"},
    {"note-forwarded", "S37", "a forwarded statement records the marks on its database"},
    {"fallback", "S37", "a session that has waited too long loads the catalog"},
    {"load-start", "S37", "a load serves only the sessions that were waiting when it began"},
    {"expiry", "S3", "a mark expires unless it is renewed"},
    {"skip-unleased", "S19", "MARK and PUBLISH skip only a node without a lease"},
    {"reload", "S12", "a node loads the catalog after a lapse of its lease"},
    {"recheck", "S37", "a session checks the lease again after its wait"},
    {"timely-expiry", "-", "assumed: a leased node gets the change before its marks expire"},
    {"known-outcome", "-", "assumed: a running gateway learns the outcome of its commit"},
    {"late-return", "-", "assumed: a node without the marks regains no lease before the commit"},
};

enum violation { NONE, OLD_CATALOG, STUCK };
static const char *const violations[] = {
    "none", "a session has seen the rows of a commit but misses its schema change",
    "a session waits or a mark stays forever"};

enum fault { STALLS = 1, DIES = 2, LAPSES = 4 };

static const struct scenario {
    struct world world;
    int commits, sessions, faults;
} scenarios[] = {
    {{"calm", "two sessions share their loads", true, true, 129424}, 1, 2, 0},
    {{"two-commits", "two gateways mark the same table", true, true, 823791}, 2, 1, 0},
    {{"stalled", "the gateway only renews its marks", true, true, 182860}, 1, 2, STALLS},
    {{"dead-gateway", "the gateway dies at any step", true, true, 394993}, 1, 2, DIES},
    {{"lost-lease", "the node loses its lease", true, true, 194378}, 1, 1, LAPSES},
    {{"all-faults", "a death and lapses together", true, true, 262114}, 1, 1, DIES | LAPSES},
};

struct model {
    const struct scenario *scenario;
    const bool *on;
};

enum gateway { MARKING, COMMITTING, PUBLISHING, PUBLISHED, ENDED, STALLED, DEAD };
enum outcome { UNDECIDED, SENT, COMMITTED, ABORTED };
enum renewal { UNSENT, IN_FLIGHT, DELIVERED };
enum phase { IDLE, LEASE_CHECKED, WAITING, RUNNING };
enum purpose { NO_LOAD, FOR_LEASE, FOR_WAIT, FOR_WATCH };

struct commit {
    uint8_t gateway, outcome, renewal;
    uint8_t database_mark, table_mark; /* The numbers on the reader's node, or 0 for no mark. */
    bool is_half_published, is_forget_sent;
};

struct session {
    uint8_t phase, awaited_commit;
    uint8_t seen; /* The set of commits whose rows the session has seen. */
    bool holds_lock;
    bool is_served; /* The node's catalog was read after the session began to wait. */
};

struct load {
    uint8_t purpose;
    uint8_t commits, waiters; /* The sets of commits and waiting sessions when the load began. */
    bool is_leased;           /* The lease has been held since the load began. */
};

struct state {
    uint8_t violation;
    uint8_t catalog; /* The set of commits whose changes the node has. */
    uint8_t last_number;
    bool has_no_lease, needs_reload, is_watch_due;
    struct commit commits[COMMITS_MAX];
    struct session sessions[SESSIONS_MAX];
    struct load loads[LOADERS];
};

static uint8_t find_committed(const struct state *s)
{
    uint8_t set = 0;
    for (int c = 0; c < COMMITS_MAX; c++)
        set |= (s->commits[c].outcome == COMMITTED) << c;
    return set;
}

static uint8_t find_sessions(const struct state *s, enum phase phase)
{
    uint8_t set = 0;
    for (int i = 0; i < SESSIONS_MAX; i++)
        set |= (s->sessions[i].phase == phase) << i;
    return set;
}

/* ---- marks (object_lock.c) ---- */

static void put_marks(const struct model *m, struct state *s, int c)
{
    struct commit *commit = &s->commits[c];
    if (commit->database_mark)
        return;
    commit->database_mark = s->last_number + (m->on[DATABASE_FIRST] ? 1 : 2);
    commit->table_mark = s->last_number + (m->on[DATABASE_FIRST] ? 2 : 1);
    s->last_number += 2;
}

static void drop_marks(struct commit *commit)
{
    commit->database_mark = commit->table_mark = 0;
}

/* Returns whether the change has been committed or may yet be, and the node does not have it. */
static bool is_outstanding(const struct state *s, int c)
{
    return s->commits[c].outcome != ABORTED && !(s->catalog >> c & 1);
}

static void expire_marks(const struct model *m, struct state next, int c, struct taker *taker)
{
    if (!m->on[EXPIRY] || !next.commits[c].database_mark || next.commits[c].gateway == STALLED)
        return;
    if (m->on[TIMELY_EXPIRY] && !next.has_no_lease && is_outstanding(&next, c))
        return;
    drop_marks(&next.commits[c]);
    taker_step(taker, &next, "the marks of commit %d expire", c);
}

/* Sends or delivers one RENEW, which sets missing marks again, even after FORGET. */
static void move_renewal(const struct model *m, struct state next, int c, struct taker *taker)
{
    struct commit *commit = &next.commits[c];
    if (commit->renewal == UNSENT && commit->gateway < ENDED) {
        commit->renewal = IN_FLIGHT;
        taker_step(taker, &next, "gateway %d sends RENEW", c);
    } else if (commit->renewal == IN_FLIGHT) {
        commit->renewal = DELIVERED;
        put_marks(m, &next, c);
        taker_step(taker, &next, "the node gets RENEW of commit %d", c);
    }
}

static void deliver_forget(struct state next, int c, struct taker *taker)
{
    if (!next.commits[c].is_forget_sent)
        return;
    next.commits[c].is_forget_sent = false;
    taker_step(taker, &next, "FORGET of commit %d is lost", c);
    drop_marks(&next.commits[c]);
    taker_step(taker, &next, "the node gets FORGET of commit %d", c);
}

/* ---- gateways (txn_commit) ---- */

static bool may_skip_node(const struct model *m, const struct state *s)
{
    return s->has_no_lease || !m->on[SKIP_UNLEASED];
}

static void send_marks(const struct model *m, struct state next, int c, struct taker *taker)
{
    next.commits[c].gateway = COMMITTING;
    next.commits[c].outcome = SENT;
    if (may_skip_node(m, &next) || !m->on[MARK_FIRST])
        taker_step(taker, &next, "gateway %d sends its commit without an answer to MARK", c);
    put_marks(m, &next, c);
    taker_step(taker, &next, "the node answers MARK, and gateway %d sends its commit", c);
}

static void end_transaction(struct state next, int c, const char *why, struct taker *taker)
{
    next.commits[c].gateway = ENDED;
    next.commits[c].is_forget_sent = true;
    taker_step(taker, &next, "gateway %d sends FORGET %s", c, why);
}

static void learn_outcome(const struct model *m, struct state next, int c, struct taker *taker)
{
    struct commit *commit = &next.commits[c];
    if (!m->on[KNOWN_OUTCOME])
        end_transaction(next, c, "because the outcome is unknown", taker);
    if (commit->outcome == ABORTED)
        end_transaction(next, c, "after the abort", taker);
    if (commit->outcome != COMMITTED)
        return;
    commit->gateway = PUBLISHING;
    commit->is_forget_sent = !m->on[FORGET_LAST];
    taker_step(taker, &next, "gateway %d learns of its commit", c);
}

/* Takes one of the two steps of handle_publish, which install the change and remove the marks. */
static void handle_publish(const struct model *m, struct state next, int c, struct taker *taker)
{
    struct commit *commit = &next.commits[c];
    bool applies = commit->is_half_published != m->on[APPLY_FIRST];
    if (applies)
        next.catalog |= 1 << c;
    else
        drop_marks(commit);
    if (commit->is_half_published && commit->gateway == PUBLISHING)
        commit->gateway = PUBLISHED;
    commit->is_half_published = !commit->is_half_published;
    taker_step(taker, &next, "PUBLISH of commit %d %s", c,
               applies ? "installs the change" : "removes the marks");
}

static void move_gateway(const struct model *m, const struct state *s, int c, struct taker *taker)
{
    enum gateway gateway = s->commits[c].gateway;
    if (gateway == MARKING)
        send_marks(m, *s, c, taker);
    if (gateway == COMMITTING)
        learn_outcome(m, *s, c, taker);
    if (gateway == PUBLISHING || s->commits[c].is_half_published)
        handle_publish(m, *s, c, taker);
    if (gateway == PUBLISHING && may_skip_node(m, s))
        end_transaction(*s, c, "after PUBLISH has skipped the node", taker);
    if (gateway == PUBLISHED)
        end_transaction(*s, c, "after PUBLISH", taker);
}

static void fail_gateway(const struct model *m, struct state next, int c, struct taker *taker)
{
    struct commit *commit = &next.commits[c];
    if (commit->gateway >= ENDED)
        return;
    commit->gateway = STALLED;
    if (m->scenario->faults & STALLS)
        taker_step(taker, &next, "gateway %d stalls", c);
    commit->gateway = DEAD;
    if (commit->outcome == UNDECIDED)
        commit->outcome = ABORTED;
    next.is_watch_due = true;
    if (m->scenario->faults & DIES)
        taker_step(taker, &next, "gateway %d dies", c);
}

/* Decides a commit that was sent, whether or not its gateway still runs. */
static void decide_commit(struct state next, int c, struct taker *taker)
{
    if (next.commits[c].outcome != SENT)
        return;
    next.commits[c].outcome = COMMITTED;
    taker_step(taker, &next, "commit %d takes effect", c);
    next.commits[c].outcome = ABORTED;
    taker_step(taker, &next, "commit %d fails", c);
}

/* ---- the node's catalog and lease (node_catalog.c, catalog_lease.c) ---- */

static void begin_load(struct state next, int loader, enum purpose purpose, struct taker *taker)
{
    static const char *const names[] = {"", "after the lapse", "for the waiting sessions",
                                        "because a node has gone or come"};
    next.loads[loader] = (struct load){.purpose = purpose,
                                       .commits = find_committed(&next),
                                       .waiters = find_sessions(&next, WAITING),
                                       .is_leased = !next.has_no_lease};
    next.is_watch_due &= purpose != FOR_WATCH;
    taker_step(taker, &next, "load %d begins %s", loader, names[purpose]);
}

static void end_load(const struct model *m, struct state next, int loader, struct taker *taker)
{
    struct load load = next.loads[loader];
    uint8_t served = m->on[LOAD_START] ? load.waiters : find_sessions(&next, WAITING);
    next.catalog |= load.commits;
    next.needs_reload &= !load.is_leased;
    for (int i = 0; i < SESSIONS_MAX; i++)
        next.sessions[i].is_served |= served >> i & 1;
    next.loads[loader] = (struct load){0};
    taker_step(taker, &next, "load %d ends", loader);
}

static void move_lease(const struct model *m, struct state next, struct taker *taker)
{
    if (!next.has_no_lease) {
        next.has_no_lease = next.needs_reload = true;
        for (int loader = 0; loader < LOADERS; loader++)
            next.loads[loader].is_leased = false;
        taker_step(taker, &next, "the node loses its lease");
        return;
    }

    for (int c = 0; c < COMMITS_MAX; c++)
        if (m->on[LATE_RETURN] && next.commits[c].outcome == SENT && !next.commits[c].table_mark)
            return;
    next.has_no_lease = false;
    next.is_watch_due = true;
    taker_step(taker, &next, "the node regains its lease");
}

/* ---- sessions (session_view_take, schema_commit.c) ---- */

static void note_marks(struct state *s, int i, bool is_database)
{
    for (int c = 0; c < COMMITS_MAX; c++) {
        uint8_t number = is_database ? s->commits[c].database_mark : s->commits[c].table_mark;
        if (number > s->sessions[i].awaited_commit)
            s->sessions[i].awaited_commit = number;
    }
}

static void check_lease(const struct model *m, struct state next, int i, struct taker *taker)
{
    if (next.has_no_lease)
        return;
    if (next.needs_reload && m->on[RELOAD]) {
        begin_load(next, i, FOR_LEASE, taker);
        return;
    }
    next.sessions[i].phase = LEASE_CHECKED;
    taker_step(taker, &next, "session %d starts a statement and finds the lease valid", i);
}

static void begin_wait(const struct model *m, struct state next, int i, struct taker *taker)
{
    if (next.sessions[i].holds_lock && m->on[NOTE_HELD])
        note_marks(&next, i, false);
    next.sessions[i].phase = WAITING;
    taker_step(taker, &next, "session %d waits for the marks up to number %d", i,
               next.sessions[i].awaited_commit);
}

static bool must_wait(const struct state *s, int i)
{
    for (int c = 0; c < COMMITS_MAX; c++) {
        uint8_t number = s->commits[c].database_mark;
        if (number && number <= s->sessions[i].awaited_commit)
            return !s->sessions[i].is_served;
    }
    return false;
}

static void poll_marks(const struct model *m, struct state next, int i, struct taker *taker)
{
    struct session *session = &next.sessions[i];
    if (must_wait(&next, i)) {
        bool is_reading_catalog = false;
        for (int loader = 0; loader < LOADERS; loader++)
            is_reading_catalog |= next.loads[loader].purpose == FOR_WAIT;
        if (m->on[FALLBACK] && !is_reading_catalog)
            begin_load(next, i, FOR_WAIT, taker);
        return;
    }

    if (next.needs_reload && m->on[RECHECK] && m->on[RELOAD]) {
        if (!next.has_no_lease)
            begin_load(next, i, FOR_LEASE, taker);
        return;
    }

    if (session->seen & ~next.catalog)
        next.violation = OLD_CATALOG;
    session->phase = RUNNING;
    session->awaited_commit = 0;
    session->is_served = false;
    for (int loader = 0; loader < LOADERS; loader++)
        next.loads[loader].waiters &= ~(1 << i);
    taker_step(taker, &next, "session %d plans its statement", i);
}

/* Reads the rows and ends the statement. A mark that goes between these two events could as well
 * have gone before both, so they are one step. */
static void run_statement(const struct model *m, struct state next, int i, struct taker *taker)
{
    struct session *session = &next.sessions[i];
    session->seen = find_committed(&next);
    session->phase = IDLE;
    if (!session->holds_lock) {
        struct state forwarded = next;
        if (m->on[NOTE_FORWARDED])
            note_marks(&forwarded, i, true);
        taker_step(taker, &forwarded, "session %d reads the rows in a forwarded statement", i);
    }
    session->holds_lock = true;
    taker_step(taker, &next, "session %d reads the rows", i);
}

static void unlock_table(const struct model *m, struct state next, int i, struct taker *taker)
{
    if (m->on[NOTE_RELEASED])
        note_marks(&next, i, false);
    next.sessions[i].holds_lock = false;
    taker_step(taker, &next, "session %d ends its transaction", i);
}

static void move_session(const struct model *m, const struct state *s, int i, struct taker *taker)
{
    enum phase phase = s->sessions[i].phase;
    if (s->loads[i].purpose) {
        end_load(m, *s, i, taker);
    } else if (phase == IDLE) {
        check_lease(m, *s, i, taker);
        if (s->sessions[i].holds_lock)
            unlock_table(m, *s, i, taker);
    } else if (phase == LEASE_CHECKED) {
        begin_wait(m, *s, i, taker);
    } else if (phase == WAITING) {
        poll_marks(m, *s, i, taker);
    } else {
        run_statement(m, *s, i, taker);
    }
}

/* ---- the machine ---- */

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    for (int c = 0; c < m->scenario->commits; c++) {
        move_gateway(m, s, c, taker);
        fail_gateway(m, *s, c, taker);
        decide_commit(*s, c, taker);
        move_renewal(m, *s, c, taker);
        deliver_forget(*s, c, taker);
        expire_marks(m, *s, c, taker);
    }
    for (int i = 0; i < m->scenario->sessions; i++)
        move_session(m, s, i, taker);

    if (s->loads[WATCHER].purpose)
        end_load(m, *s, WATCHER, taker);
    else if (s->is_watch_due && !s->has_no_lease)
        begin_load(*s, WATCHER, FOR_WATCH, taker);
    if (m->scenario->faults & LAPSES)
        move_lease(m, *s, taker);
}

/* Returns whether no session waits, and only a stalled gateway has marks. */
static bool is_at_rest(const void *model, const void *state)
{
    const struct model *m = model;
    const struct state *s = state;
    for (int c = 0; c < m->scenario->commits; c++) {
        const struct commit *commit = &s->commits[c];
        if (commit->gateway < ENDED || (commit->gateway != STALLED && commit->database_mark))
            return false;
    }
    return !find_sessions(s, WAITING);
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
    {"calm", {"mark-first"}, OLD_CATALOG},
    {"calm", {"database-first"}, OLD_CATALOG},
    {"calm", {"apply-first"}, OLD_CATALOG},
    {"calm", {"forget-last"}, OLD_CATALOG},
    {"calm", {"note-held"}, OLD_CATALOG},
    {"calm", {"note-released"}, OLD_CATALOG},
    {"calm", {"note-forwarded"}, OLD_CATALOG},
    {"stalled", {"fallback"}, STUCK},
    {"calm", {"load-start"}, OLD_CATALOG},
    {"dead-gateway", {"expiry"}, STUCK},
    {"calm", {"skip-unleased"}, OLD_CATALOG},
    {"lost-lease", {"reload"}, OLD_CATALOG},
    {"lost-lease", {"recheck"}, OLD_CATALOG},
    /* The code has these violations. */
    {"dead-gateway", {"timely-expiry"}, OLD_CATALOG},
    {"calm", {"known-outcome"}, OLD_CATALOG},
    {"lost-lease", {"late-return"}, OLD_CATALOG},
};

const struct protocol protocol = PROTOCOL("publish_explorer", COUNT(scenarios), NULL, make_model);
