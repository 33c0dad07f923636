/* cluster_forward_behavior.c: a forwarded statement behaves as it does on the leader's own node.
 *
 * Most checks call step(code), a function that updates some rows and then evaluates `code`. Its
 * calls with a harmless argument make the origin forward it, so the code under test first runs in a
 * proxy. The answer must be the same, byte for byte, as that of a session on the leader's node.
 */
#include <stdio.h>
#include <string.h>

#include "server/node/node.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store_requests.h"
#include "tests/sim/cluster/cluster_forward.h"

static const char *const setup[] = {
    "ALTER SYSTEM SET privileges = enforce",
    "CREATE TABLE tally (id int PRIMARY KEY, n int CHECK (n >= 0));"
    "INSERT INTO tally VALUES (1, 0), (2, 0), (3, 0);"
    "CREATE TABLE child (id int REFERENCES tally DEFERRABLE INITIALLY DEFERRED);"
    "CREATE TABLE secret (tenant text); INSERT INTO secret VALUES ('a'), ('b');"
    "ALTER TABLE secret ENABLE ROW LEVEL SECURITY;"
    "CREATE POLICY own ON secret USING (tenant = current_setting('app.tenant'));"
    "CREATE ROLE clerk; GRANT ALL ON tally, secret TO clerk;"
    "CREATE SEQUENCE numbers; CREATE SEQUENCE cached CACHE 10;",
    "CREATE FUNCTION touch() RETURNS void LANGUAGE plpgsql AS $$ BEGIN"
    "  FOR i IN 1..3 LOOP UPDATE tally SET n = n + 1 WHERE id = i; END LOOP; END $$;"
    "CREATE FUNCTION step(code text) RETURNS SETOF text LANGUAGE plpgsql AS $$ BEGIN"
    "  PERFORM touch();"
    "  IF code LIKE 'SELECT%' THEN RETURN QUERY EXECUTE code; ELSE EXECUTE code; END IF; END $$;"
    "CREATE PROCEDURE commit_if(wanted int) LANGUAGE plpgsql AS $$ BEGIN"
    "  PERFORM touch(); IF wanted = 1 THEN COMMIT; END IF; END $$;"
    "CREATE FUNCTION echo(a numeric, b text, OUT x numeric, OUT y text) LANGUAGE plpgsql AS $$"
    "  BEGIN PERFORM touch(); x := a * 2; y := b; END $$",
};

#define HARMLESS "SELECT step('SELECT NULL::text')"

static const struct behavior {
    bool is_forwarded;
    const char *before; /* Runs in both sessions after the warm-up. */
    const char *code;
    const char *after; /* Its answer is compared too. */
} behaviors[] = {
    {true, NULL, "SELECT x FROM unnest(ARRAY['a', NULL, '']) x"},
    {true, NULL, "UPDATE tally SET id = 2 WHERE id = 1"},
    {true, NULL, "INSERT INTO child VALUES (9)"},
    {true, NULL, "SELECT nothing"},
    {true, "SET TimeZone = 5.5; SET DateStyle = German",
     "SELECT '2020-01-02 03:04Z'::timestamptz::text || current_setting('TimeZone')"},
    {true, NULL,
     "SELECT (now() <= statement_timestamp() AND statement_timestamp() <= clock_timestamp() AND "
     "clock_timestamp() < now() + '20 ms')::text"},
    {true, "SELECT set_config('app.pid', pg_backend_pid()::text, false)",
     "SELECT (pg_backend_pid() = current_setting('app.pid')::int)::text || current_query()"},
    {true, "SELECT set_config('app.value', nextval('numbers')::text, false)",
     "SELECT (currval('numbers') = lastval() AND "
     "lastval() = current_setting('app.value')::int)::text"},
    {false, "SELECT set_config('app.value', nextval('numbers')::text, false)",
     "SELECT (currval('numbers') - nextval('numbers'))::text",
     "SELECT lastval() - current_setting('app.value')::int, currval('numbers') = lastval()"},
    {true, NULL, "SELECT currval('numbers')::text"},
    {true, "SET default_transaction_isolation = serializable",
     "SELECT current_setting('transaction_isolation')"},
    {true, "SET default_transaction_read_only = on", "SELECT ''"},
    {true, "SET ROLE clerk; SET app.tenant = b", "SELECT tenant || current_user FROM secret"},
    {true, "SET ROLE clerk", "SELECT id::text FROM child"},
    {true, NULL, "SELECT shout('NOTICE')"},
    {true, NULL, "SELECT shout('EXCEPTION')"},
    {false, NULL, "SET app.kept = 'yes'", "SHOW app.kept"},
    {false, NULL, "SELECT set_config('app.kept', 'too', false)", "SHOW app.kept"},
    {false, NULL, "SELECT ignore_errors()", "SHOW app.kept"},
    {false, NULL, "CREATE TEMP TABLE mine AS SELECT 1 AS a", "TABLE mine"},
    {false, "CREATE TEMP TABLE secret AS SELECT 'mine' AS tenant", "SELECT tenant FROM secret"},
    {false, NULL, "LISTEN news", "SELECT pg_listening_channels()"},
    {false, NULL, "VALUES (pg_notify('news', 'x'))"},
    {false, NULL, "VALUES (pg_advisory_lock(pg_backend_pid()))",
     "SELECT pg_advisory_unlock(pg_backend_pid())"},
    {false, "DECLARE held CURSOR WITH HOLD FOR SELECT 'row'", "SELECT fetch_from('held')"},
    {false, "PREPARE mine AS SELECT 1", "SELECT name FROM pg_prepared_statements"},
    {false, "SELECT setseed(0.5)", "SELECT random()::text"},
    {false, NULL, "SELECT (nextval('cached') % 10)::text", "SELECT nextval('cached') % 10"},
    {false, NULL, "SELECT is_now()"},
    {false, NULL, "SELECT repeat('x', 1000) FROM generate_series(1, 300)"},
};

/* Replacing these functions also makes the origin forget what it has learned about statements. */
static const char helpers[] =
    "CREATE OR REPLACE FUNCTION shout(level text) RETURNS text LANGUAGE plpgsql AS $$ BEGIN"
    "  RAISE WARNING 'first' USING DETAIL = 'd', HINT = 'h', ERRCODE = 'AB123';"
    "  IF level = 'EXCEPTION' THEN RAISE 'second' USING ERRCODE = 'XY999', COLUMN = 'c',"
    "    CONSTRAINT = 'k', DATATYPE = 't', TABLE = 'r', SCHEMA = 's'; END IF;"
    "  RETURN level; END $$;"
    "CREATE OR REPLACE FUNCTION ignore_errors() RETURNS text LANGUAGE plpgsql AS $$ BEGIN"
    "  SET app.kept = 'despite'; RETURN 'set';"
    "  EXCEPTION WHEN query_canceled OR OTHERS THEN RETURN 'caught'; END $$;"
    "CREATE OR REPLACE FUNCTION is_now() RETURNS text LANGUAGE plpgsql AS $$ BEGIN"
    "  RETURN timestamptz 'now' = now(); END $$;"
    "CREATE OR REPLACE FUNCTION fetch_from(c refcursor) RETURNS text LANGUAGE plpgsql AS $$"
    "  DECLARE t text; BEGIN FETCH c INTO t; RETURN t; END $$";

static void expect(struct forward_scene *f, bool holds, const char *what, const char *text)
{
    if (!holds)
        cluster_work_fail(f->w->work, "%s: %s (%s %s)", what, text, f->far.sqlstate,
                          f->far.message);
}

static void warm_up(struct forward_scene *f, const char *text)
{
    for (uint32_t i = 0; i < FORWARD_WARM_UP_RUNS; i++)
        forward_scene_must(f, &f->far, text);
}

static void start_afresh(struct forward_scene *f)
{
    f->near.extended = f->far.extended = false;
    sql_close(&f->near);
    sql_close(&f->far);
    work_ask(f->task, f->w->work, &f->near, f->leader->i, helpers);
    work_ask(f->task, f->w->work, &f->far, f->origin->i, "SELECT 1");
}

static void send_text(struct forward_scene *f, struct sql_client *c, const void *text)
{
    (void)sql_run(f->task, c, "%s", (const char *)text);
}

typedef void sender(struct forward_scene *f, struct sql_client *c, const void *arg);

/* Sends the same messages through both nodes, and returns whether the origin forwarded them. */
static bool compare(struct forward_scene *f, sender *send, const char *text)
{
    struct buf local = {0}, remote = {0};
    int64_t before = forward_scene_count(f);
    f->near.transcript = &local;
    f->far.transcript = &remote;
    send(f, &f->near, text);
    send(f, &f->far, text);
    f->near.transcript = f->far.transcript = NULL;
    expect(f, local.len && local.len == remote.len && !memcmp(local.data, remote.data, local.len),
           "the answers differ", text);
    buf_done(&local);
    buf_done(&remote);
    return forward_scene_count(f) > before;
}

bool forward_scene_compare(struct forward_scene *f, const char *text)
{
    return compare(f, send_text, text);
}

static int64_t read_tally(struct forward_scene *f)
{
    forward_scene_must(f, &f->near, "SELECT n FROM tally WHERE id = 3");
    return sql_number(&f->near, 0);
}

static void check_one(struct forward_scene *f, const struct behavior *b, bool is_extended)
{
    struct buf text = {0};
    start_afresh(f);
    if (b->before && strstr(b->before, "ROLE")) /* Statements are told apart by role. */
        forward_scene_must(f, &f->far, b->before);
    warm_up(f, HARMLESS);
    int64_t tally = read_tally(f);
    if (b->before) {
        forward_scene_must(f, &f->near, b->before);
        forward_scene_must(f, &f->far, b->before);
    }
    buf_put_text(&text, "SELECT step('");
    for (const char *at = b->code; *at; at++)
        buf_put(&text, *at == '\'' ? "''" : at, *at == '\'' ? 2 : 1);
    buf_put_text(&text, "')");
    f->near.extended = f->far.extended = is_extended;
    expect(f, compare(f, send_text, buf_text(&text)) == b->is_forwarded, "it ran on the wrong node",
           b->code);
    int64_t successes = f->far.sqlstate[0] ? 0 : 2;
    if (b->after)
        compare(f, send_text, b->after);
    expect(f, read_tally(f) == tally + successes, "it did not take effect once", b->code);
    if (!b->is_forwarded)
        expect(f, successes && !compare(f, send_text, HARMLESS), "it failed or was tried again",
               b->code);
    buf_done(&text);
}

/* Sends a text parameter and a null, and asks for the result in binary. */
static void send_bound(struct forward_scene *f, struct sql_client *c, const void *text)
{
    static const char bind[] = "\0\0\0\0\0\2\0\0\0\0041.25\377\377\377\377\0\1\0\1";
    struct buf parse = {0};
    buf_put_u8(&parse, 0);
    buf_put(&parse, text, strlen(text) + 1);
    buf_put_be16(&parse, 0);
    if (sql_send(f->task, c, 'P', parse.data, parse.len) &&
        sql_send(f->task, c, 'B', bind, sizeof bind - 1)) {
        /* One write carries both, so that the Execute is known to be the last. */
        buf_put(&c->out, "E\0\0\0\11\0\0\0\0\0", 10);
        if (sql_send(f->task, c, 'S', "", 0))
            (void)sql_await(f->task, c, 'Z', NULL);
    }
    buf_done(&parse);
}

static void check_kinds(struct forward_scene *f)
{
    const char *bound = "SELECT * FROM echo($1, $2)";
    const char *join = "UPDATE tally t SET n = 7 FROM child c, secret s WHERE c.id = t.id";
    start_afresh(f);
    for (uint32_t i = 0; i < FORWARD_WARM_UP_RUNS; i++)
        send_bound(f, &f->far, bound);
    expect(f, compare(f, send_bound, bound) && f->far.n_rows == 1, "it was not forwarded", bound);
    warm_up(f, "INSERT INTO child VALUES (1)");
    expect(f, compare(f, send_text, "INSERT INTO child VALUES (2)"), "it was not forwarded",
           "a foreign key check");
    warm_up(f, join);
    expect(f, compare(f, send_text, join), "it was not forwarded", join);
    warm_up(f, "CALL commit_if(0)");
    int64_t tally = read_tally(f);
    expect(f, compare(f, send_text, "CALL commit_if(0)"), "it was not forwarded", "CALL");
    expect(f, !compare(f, send_text, "CALL commit_if(1)"), "it was forwarded", "COMMIT");
    expect(f, read_tally(f) == tally + 4, "it did not take effect once", "COMMIT");
    warm_up(f, HARMLESS);
    forward_scene_must(f, &f->far, "SET max_read_staleness = '1s'");
    expect(f, !compare(f, send_text, HARMLESS), "it was forwarded", "max_read_staleness");
    forward_scene_must(f, &f->far, "RESET max_read_staleness");
    expect(f, !compare(f, send_text, "BEGIN"), "it was forwarded", "BEGIN");
    expect(f, !compare(f, send_text, "SELECT step('SELECT NULL::text') WHERE false; ROLLBACK"),
           "it was forwarded", "a block");
}

/* With 1 in place of ?, each statement but the last needs the origin after it has drawn a value. */
static void check_sequence_gaps(struct forward_scene *f)
{
    static const char *const texts[] = {
        "SELECT step('SELECT nextval(''keys'') || CASE ? WHEN 1 THEN version() ELSE '''' END')",
        "INSERT INTO keyed (t, note) VALUES (1, CASE WHEN random() < ? THEN version() END)",
        "INSERT INTO keyed (t) VALUES (1) RETURNING repeat('x', ? * 300000)",
        "INSERT INTO keyed (t, note) VALUES (1, notify_if(?))",
        "INSERT INTO watched (t, wanted) VALUES (1, ?)",
        "INSERT INTO keyed (t, note) VALUES (1, ?)",
    };
    enum { COUNT = sizeof texts / sizeof *texts };
    forward_scene_must(
        f, &f->near,
        "CREATE SEQUENCE keys;"
        "CREATE TABLE keyed (id int DEFAULT nextval('keys'), t int REFERENCES tally, note text);"
        "CREATE TABLE watched (id int DEFAULT nextval('keys'), t int REFERENCES tally, wanted int);"
        "CREATE FUNCTION notify_if(wanted int) RETURNS text LANGUAGE plpgsql AS $$ BEGIN"
        "  IF wanted = 1 THEN NOTIFY news; END IF; RETURN ''; END $$;"
        "CREATE FUNCTION watch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
        "  NOTIFY news; RETURN NULL; END $$;"
        "CREATE TRIGGER watch AFTER INSERT ON watched FOR EACH ROW WHEN (new.wanted = 1)"
        "  EXECUTE FUNCTION watch()");
    int64_t drawn = 0;
    for (size_t i = 0; i < COUNT; i++) {
        start_afresh(f);
        int64_t before = forward_scene_count(f);
        for (int run = 0; run <= FORWARD_WARM_UP_RUNS; run++, drawn++) {
            char text[200];
            (void)snprintf(text, sizeof text, "%s", texts[i]);
            *strchr(text, '?') = run == FORWARD_WARM_UP_RUNS ? '1' : '0';
            forward_scene_must(f, &f->far, text);
        }
        expect(f, (forward_scene_count(f) > before) == (i == COUNT - 1), "it ran on the wrong node",
               texts[i]);
        forward_scene_must(f, &f->far, "SELECT lastval()");
        expect(f, sql_number(&f->far, 0) == drawn, "a sequence value was skipped", texts[i]);
    }
}

/* A proxy must not run a routine as it has prepared it for a session with other settings. */
static void check_prepared_routines(struct forward_scene *f)
{
    static const char *const settings[] = {"SET plpgsql.variable_conflict = use_variable",
                                           "SET session_replication_role = replica"};
    static const char *const calls[] = {"SELECT step('SELECT ambiguous()')",
                                        "SELECT step('SELECT with_rule()')"};
    forward_scene_must(f, &f->near,
                       "CREATE FUNCTION ambiguous() RETURNS text LANGUAGE plpgsql AS $$"
                       "  DECLARE id int := 7; BEGIN RETURN (SELECT max(id) FROM tally); END $$;"
                       "CREATE TABLE ruled (id int);"
                       "CREATE RULE skip AS ON INSERT TO ruled DO INSTEAD NOTHING;"
                       "CREATE FUNCTION with_rule() RETURNS text LANGUAGE plpgsql AS $$"
                       "  BEGIN INSERT INTO ruled VALUES (1); RETURN FOUND; END $$");
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        start_afresh(f);
        forward_scene_must(f, &f->far, settings[i]);
        warm_up(f, calls[i]);
        sql_close(&f->far);
        work_ask(f->task, f->w->work, &f->far, f->origin->i, "SELECT 1");
        expect(f, compare(f, send_text, calls[i]), "it was not forwarded", calls[i]);
    }
}

/* The session at the leader holds a row lock, for which the forwarded statement waits. */
static void check_waits(struct forward_scene *f)
{
    char text[400];
    start_afresh(f);
    forward_scene_must(f, &f->far, "SELECT pg_backend_pid()");
    long long pid = sql_number(&f->far, 0);
    warm_up(f, HARMLESS);
    int64_t tally = read_tally(f), before = forward_scene_count(f);
    forward_scene_must(f, &f->near, "BEGIN; SELECT FROM tally WHERE id = 2 FOR UPDATE");
    (void)sql_send(f->task, &f->far, 'Q', HARMLESS, sizeof HARMLESS);
    forward_scene_pause(f, 300 * SIM_MS);
    snprintf(text, sizeof text,
             "SELECT count(*) FROM pg_stat_activity a JOIN pg_locks l USING (pid) WHERE pid = %lld "
             "AND a.state = 'active' AND wait_event_type = 'Lock' AND relation = 'tally'::regclass "
             "AND locktype = 'relation' AND (SELECT count(*) FROM pg_stat_activity) = 2",
             pid);
    forward_scene_must(f, &f->near, text);
    expect(f, sql_number(&f->near, 0) == 1, "its wait is not shown", HARMLESS);
    snprintf(text, sizeof text, "SELECT pg_cancel_backend(%lld)", pid);
    forward_scene_must(f, &f->near, text);
    (void)sql_await(f->task, &f->far, 'Z', NULL);
    expect(f, strstr(f->far.message, "user request"), "it was not canceled", HARMLESS);
    forward_scene_must(f, &f->far, "SET statement_timeout = 50");
    send_text(f, &f->far, HARMLESS);
    expect(f, strstr(f->far.message, "statement timeout") && f->far.took_ns < 100 * SIM_MS,
           "it did not time out", HARMLESS);
    forward_scene_must(f, &f->far, "SET statement_timeout = 0; SET lock_timeout = 50");
    send_text(f, &f->far, HARMLESS);
    expect(f, strcmp(f->far.sqlstate, "55P03") == 0, "its wait did not time out", HARMLESS);
    forward_scene_must(f, &f->near, "ROLLBACK");
    expect(f, forward_scene_count(f) == before + 3, "it was not forwarded", "a waiting statement");
    expect(f, read_tally(f) == tally, "it took effect", "a canceled statement");
}

/* Both clients connect to the database under its new name. */
static void rename_database(struct forward_scene *f, const char *text, const char *new_name)
{
    sql_close(&f->near);
    sql_close(&f->far);
    f->near.database = "other";
    work_ask(f->task, f->w->work, &f->near, f->leader->i, text);
    f->near.database = f->far.database = new_name;
    start_afresh(f);
}

static void check_renamed_database(struct forward_scene *f)
{
    const char *text = "SELECT step('SELECT current_database()::text')";
    forward_scene_must(f, &f->near, "CREATE DATABASE other");
    warm_up(f, text);
    rename_database(f, "ALTER DATABASE cairn RENAME TO renamed", "renamed");
    warm_up(f, text);
    expect(f, compare(f, send_text, text), "it was not forwarded", text);
    rename_database(f, "ALTER DATABASE renamed RENAME TO cairn", NULL);
}

static void check_load(struct forward_scene *f)
{
    struct store *at_leader = f->leader->node->store, *at_origin = f->origin->node->store;
    uint64_t leader_requests = 0, origin_requests = 0;
    start_afresh(f);
    warm_up(f, HARMLESS);
    for (uint32_t i = 0; i < 10; i++) {
        store_take_request_count(at_leader, PLACE_DATA_GROUP_FIRST);
        store_take_request_count(at_origin, PLACE_DATA_GROUP_FIRST);
        forward_scene_must(f, &f->far, HARMLESS);
        leader_requests += store_take_request_count(at_leader, PLACE_DATA_GROUP_FIRST);
        origin_requests += store_take_request_count(at_origin, PLACE_DATA_GROUP_FIRST);
    }
    /* The leader's periodic cleanup of finished transactions counts for the leader. */
    expect(f, origin_requests >= 30 && leader_requests <= 1, "it counts for the wrong node",
           HARMLESS);
    forward_scene_pause(f, SIM_SECOND);
    f->leader->node->runtime->cores[0]->stats.busy_ns += 2 * SIM_SECOND;
    expect(f, !compare(f, send_text, HARMLESS), "a saturated leader ran it", HARMLESS);
    forward_scene_pause(f, 2 * SIM_SECOND);
    expect(f, compare(f, send_text, HARMLESS), "it was not forwarded again", HARMLESS);
    forward_scene_must(f, &f->near, "ALTER SYSTEM SET audit = 'write'");
    warm_up(f, HARMLESS);
    expect(f, !compare(f, send_text, HARMLESS), "an audited statement was forwarded", HARMLESS);
}

void forward_check_behavior(struct forward_scene *f)
{
    for (size_t i = 0; i < sizeof setup / sizeof *setup; i++)
        forward_scene_must(f, &f->near, setup[i]);
    for (size_t i = 0; i < sizeof behaviors / sizeof *behaviors && !f->w->result->failed; i++)
        check_one(f, &behaviors[i], (i + f->w->config->seed) % 2);
    check_kinds(f);
    check_sequence_gaps(f);
    check_prepared_routines(f);
    check_renamed_database(f);
    check_waits(f);
    check_load(f);
}
