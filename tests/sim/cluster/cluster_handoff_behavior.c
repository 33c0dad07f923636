/* cluster_handoff_behavior.c: a session that is handed off behaves as one on the leader's own node.
 *
 * Each script runs in a new session on both nodes, and the answers must be the same, byte for byte.
 * A script has a line for each message, which starts with the message's type. The messages are sent
 * together when an answer is awaited, which is after Query and Sync, and at a line "?TYPE".
 */
#include <stdio.h>
#include <string.h>

#include "tests/sim/cluster/cluster_forward.h"

#define WRITE "UPDATE tally SET n = 0 WHERE id = 1"
#define BLOCK "QBEGIN\nQ" WRITE "\n"

static const char setup[] =
    "CREATE TABLE tally (id int PRIMARY KEY, n int CHECK (n >= 0)); INSERT INTO tally VALUES (1, "
    "0);"
    "CREATE TABLE lines (t text); CREATE SEQUENCE numbers; CREATE SEQUENCE cached CACHE 10;"
    "CREATE ROLE clerk; GRANT ALL ON tally TO clerk;"
    "CREATE FUNCTION open_cursor() RETURNS refcursor LANGUAGE plpgsql AS $$"
    "  DECLARE c refcursor; BEGIN OPEN c FOR SELECT 1; RETURN c; END $$;"
    "CREATE FUNCTION slow(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$"
    "  BEGIN PERFORM pg_sleep(2); RETURN n; END $$";

static const struct script {
    int64_t handoffs;
    const char *lines;
} scripts[] = {
    {2, "QSELECT 1 FROM tally\nQ" WRITE " RETURNING n\nQ" WRITE "; NOTIFY news"},
    {0, "QBEGIN READ ONLY\nQTABLE tally\nQCOMMIT\nQSELECT "
        "pg_try_advisory_lock(pg_backend_pid())\nQ" WRITE},
    {1, "QBEGIN ISOLATION LEVEL REPEATABLE READ\nQSET LOCAL TimeZone = 5\nQSET app.a = 1\nQ" WRITE
        "\nQSET DateStyle = German\nQSHOW transaction_isolation\nQSHOW TimeZone\nQCOMMIT\n"
        "QSELECT name, setting, source FROM pg_settings WHERE name IN ('TimeZone', 'DateStyle')\n"
        "QRESET ALL\nQSHOW app.a"},
    {1,
     BLOCK "QSET ROLE clerk\nQSAVEPOINT a\nQUPDATE tally SET n = -1\nQSELECT 1\nQROLLBACK TO a\n"
           "QCOMMIT AND CHAIN\nQSET SESSION AUTHORIZATION clerk\nQROLLBACK\nQSELECT current_user"},
    {2, "QPREPARE a (int) AS SELECT $1\n" BLOCK "QEXECUTE a (1)\nQPREPARE b AS SELECT 'b'\n"
        "QDEALLOCATE a\nQROLLBACK\nQEXECUTE b\nQEXECUTE a (1)\nQDEALLOCATE b\n" BLOCK
        "QEXECUTE b\nQEND"},
    {2, "Pa|" WRITE
        " RETURNING n\nS\nP|BEGIN\nB|\nE\nBx|a\nEx\nPb|SELECT 2\nS\nEx\nS\nP|COMMIT\nB|\nE\n"
        "S\nB|b\nE\nS\nB|a\nE\nH\n?C\nP|SELECT 1 / 0\nB|\nE\nB|a\nE\nS\nB|b\nE\nS"},
    {2, "QSELECT setseed(0.5), setval('numbers', 7)\nQ" WRITE
        " RETURNING currval('numbers'), nextval('numbers'), random()\nQSELECT lastval(), random()\n"
        "QDO $$ BEGIN DISCARD SEQUENCES; END $$\nQSELECT lastval()"},
    {1, "QSELECT nextval('cached') % 10\nQ" WRITE " RETURNING nextval('cached') % 10\n"
        "QVALUES (nextval('cached') % 10)"},
    {1,
     BLOCK "QCREATE TEMP TABLE mine AS SELECT 1 AS a\nQCOMMIT\nQSELECT a + 1 FROM mine\nQ" WRITE},
    {1, BLOCK "QSELECT pg_advisory_lock(pg_backend_pid())\nQCOMMIT\n"
              "QSELECT pg_advisory_unlock(pg_backend_pid())"},
    {1, BLOCK "QDECLARE held CURSOR WITH HOLD FOR SELECT 'row'\nQSELECT open_cursor()\nQCOMMIT\n"
              "QFETCH held\nQCLOSE held\nQSELECT open_cursor()"},
    {1, BLOCK "QSELECT repeat('x', 1000) FROM generate_series(1, 1500)\n"
              "QSELECT repeat('y', 700000)\nQCOPY tally TO STDOUT\nQEND"},
    {1, BLOCK
     "CCOPY lines FROM STDIN\nda\ndb\nc\n?Z\nQTABLE lines\nCCOPY tally FROM STDIN\ndbad\nc\n?Z\n"
     "QROLLBACK"},
    {1, BLOCK "QCREATE TABLE made (id serial)\nQINSERT INTO made DEFAULT VALUES RETURNING id + 1\n"
              "QDROP TABLE made\nQCOMMIT"},
    {1, "QDO $$ BEGIN RAISE NOTICE 'a'; " WRITE "; COMMIT; PERFORM pg_sleep(1); RAISE 'b'; END $$"},
    {1,
     BLOCK "QSET statement_timeout = 50\nQSELECT pg_sleep(1)\nQROLLBACK\nQSHOW statement_timeout"},
    {1, BLOCK "QPREPARE TRANSACTION 'p'\nQCOMMIT PREPARED 'p'"},
    {1, BLOCK "QSET LOCAL idle_in_transaction_session_timeout = 100\n?Z"},
    {1, BLOCK "QSELECT pg_cancel_backend(pg_backend_pid())\nQEND"},
    {1, "QSET transaction_timeout = 300\n" BLOCK "QSELECT pg_sleep(1)"},
};

static void expect(struct forward_scene *f, bool holds, const char *what, const char *text)
{
    if (!holds)
        cluster_work_fail(f->w->work, "%s: %s (%s %s)", what, text, f->far.sqlstate,
                          f->far.message);
}

/* Parse and Bind have two names or texts with a bar between them. The type C is a Query that starts
 * COPY FROM, and a line of data gets its newline. */
static void put_message(struct buf *out, char type, const char *text, size_t len)
{
    size_t at = out->len + 1;
    buf_put_u8(out, (uint8_t)(type == 'C' ? 'Q' : type));
    buf_put_be32(out, 0);
    for (size_t i = 0; i < len; i++)
        buf_put_u8(out, (uint8_t)(text[i] == '|' ? 0 : text[i]));
    buf_put(out, "\n", type == 'd');
    buf_put(out, "\0\0\0\0\0\0",
            type == 'B'   ? 7
            : type == 'E' ? 5
            : type == 'P' ? 3
                          : type == 'Q' || type == 'C');
    store_be32(out->data + at, (uint32_t)(out->len - at));
}

static void run_script(struct forward_scene *f, struct sql_client *c, const char *lines)
{
    struct buf out = {0};
    struct err err;
    for (const char *at = lines; *at && c->sock;) {
        size_t len = strcspn(at, "\n");
        char awaited = *at == '?' ? at[1] : *at == 'C' ? 'G' : strchr("QS", *at) ? 'Z' : 0;
        if (*at != '?')
            put_message(&out, *at, at + 1, len - 1);
        if (awaited && (!out.len || !sock_write(f->task, c->sock, out.data, out.len, &err))) {
            buf_reset(&out);
            (void)sql_await(f->task, c, awaited, NULL);
        }
        at += len + (at[len] == '\n');
    }
    buf_done(&out);
}

/* DDL makes the origin forget what it has learned about statements. */
static void start_afresh(struct forward_scene *f)
{
    forward_scene_take_places(f);
    forward_scene_must(f, &f->near, "COMMENT ON TABLE tally IS 'new'");
}

static void check_script(struct forward_scene *f, const struct script *script)
{
    struct buf local = {0};
    struct buf remote = {0};
    start_afresh(f);
    int64_t before = handoff_scene_count(f);
    f->near.transcript = &local;
    f->far.transcript = &remote;
    run_script(f, &f->near, script->lines);
    run_script(f, &f->far, script->lines);
    f->near.transcript = f->far.transcript = NULL;
    expect(f, local.len && local.len == remote.len && !memcmp(local.data, remote.data, local.len),
           "the answers differ", script->lines);
    expect(f, handoff_scene_count(f) - before == script->handoffs, "it ran on the wrong node",
           script->lines);
    buf_done(&local);
    buf_done(&remote);
}

/* Starts a block through the origin, and returns the session's process ID. */
static long long open_block(struct forward_scene *f)
{
    start_afresh(f);
    forward_scene_must(f, &f->far, "SELECT pg_backend_pid()");
    long long pid = sql_number(&f->far, 0);
    int64_t before = handoff_scene_count(f);
    forward_scene_must(f, &f->far, "BEGIN; " WRITE " RETURNING pg_backend_pid()");
    expect(f, handoff_scene_count(f) == before + 1 && sql_number(&f->far, 0) == pid,
           "it was not handed off with its process ID", WRITE);
    return pid;
}

static void check_administration(struct forward_scene *f)
{
    char text[300];
    long long pid = open_block(f);
    (void)snprintf(
        text, sizeof text,
        "SELECT count(*) FROM pg_stat_activity JOIN pg_locks USING (pid) WHERE pid = %lld "
        "AND state = 'idle in transaction' AND query LIKE '%%tally%%' AND "
        "relation = 'tally'::regclass AND (SELECT count(*) FROM pg_stat_activity) = 2",
        pid);
    forward_scene_must(f, &f->near, text);
    expect(f, sql_number(&f->near, 0) == 1, "the block is not shown", text);
    forward_scene_send(f, &f->far, "SELECT pg_sleep(50)");
    forward_scene_pause(f, 100 * SIM_MS);
    (void)snprintf(text, sizeof text, "SELECT pg_cancel_backend(%lld)", pid);
    forward_scene_must(f, &f->near, text);
    (void)sql_await(f->task, &f->far, 'Z', NULL);
    expect(f, strstr(f->far.message, "user request") && f->far.status == 'E', "no cancel", text);
    (void)snprintf(text, sizeof text, "SELECT pg_terminate_backend(%lld)", open_block(f));
    forward_scene_must(f, &f->near, text);
    (void)sql_await(f->task, &f->far, 'Z', NULL);
    expect(f, strcmp(f->far.sqlstate, "57P01") == 0, "the session did not end", text);
    forward_scene_must(f, &f->near, WRITE);
}

/* On a slow link, the proxy has the session long before it has the request. */
static void check_late_request(struct forward_scene *f)
{
    struct buf text = {0};
    start_afresh(f);
    forward_scene_must(f, &f->far, "SET idle_in_transaction_session_timeout = 5000; BEGIN");
    int64_t before = handoff_scene_count(f);
    sim_net_rate(f->w->sim, f->origin->i, f->leader->i, 1000000);
    buf_printf(&text, WRITE "%30000s", "");
    forward_scene_send(f, &f->far, buf_text(&text));
    expect(f, sql_await(f->task, &f->far, 'Z', NULL) == SQL_DONE, "it failed", WRITE);
    sim_net_rate(f->w->sim, f->origin->i, f->leader->i, 0);
    expect(f, handoff_scene_count(f) == before + 1, "it was not handed off", WRITE);
    buf_done(&text);
}

/* The proxy outlasts the block, but only the origin is shown and counted. */
static void check_statistics(struct forward_scene *f)
{
    static const char text[] =
        "SELECT count(*) FROM pg_stat_activity JOIN pg_stat_database USING (datname) "
        "WHERE query = 'END WORK' AND state = 'idle' AND numbackends = 2";
    (void)open_block(f);
    forward_scene_must(f, &f->far, "END WORK");
    forward_scene_must(f, &f->near, text);
    expect(f, sql_number(&f->near, 0) == 1, "the statistics are wrong", text);
}

/* A job ends with its session, but outlives the connection to its client's node. */
static void check_job(struct forward_scene *f, bool terminates)
{
    static const char state[] = "SELECT state FROM cairn_jobs ORDER BY id DESC LIMIT 1";
    char text[80];
    forward_scene_gather(f); /* DDL follows the leader of the system group. */
    (void)snprintf(text, sizeof text, "SELECT pg_terminate_backend(%lld)", open_block(f));
    forward_scene_must(f, &f->far, "COMMIT");
    int64_t before = handoff_scene_count(f);
    forward_scene_send(f, &f->far, "CREATE INDEX CONCURRENTLY ON tally (slow(n))");
    forward_scene_pause(f, 1500 * SIM_MS);
    if (terminates)
        forward_scene_must(f, &f->near, text);
    else
        sim_net_reset(f->w->sim, f->leader->i, f->origin->i);
    (void)sql_await(f->task, &f->far, 'Z', NULL);
    expect(f, handoff_scene_count(f) == before + 1, "it was not handed off", "CREATE INDEX");
    forward_scene_pause(f, 15 * SIM_SECOND);
    forward_scene_must(f, &f->near, state);
    expect(f, strcmp(sql_cell(&f->near, 0), terminates ? "canceled" : "succeeded") == 0,
           "the job has the wrong state", sql_cell(&f->near, 0));
}

/* A session that listens stays at its proxy, and ends with it. Other sessions lose only a block. */
static void check_loss(struct forward_scene *f)
{
    (void)open_block(f);
    forward_scene_must(f, &f->far, "LISTEN news; COMMIT");
    forward_scene_must(f, &f->near, "NOTIFY news");
    expect(f, sql_await(f->task, &f->far, 'A', NULL) == SQL_DONE, "nothing arrived", "NOTIFY");
    sim_net_reset(f->w->sim, f->leader->i, f->origin->i);
    (void)sql_await(f->task, &f->far, 'Z', NULL);
    expect(f, strcmp(f->far.sqlstate, "08006") == 0, "the session went on", "LISTEN");
    forward_scene_pause(f, 3 * SIM_SECOND);
    (void)open_block(f);
    forward_scene_must(f, &f->far, "PREPARE kept AS SELECT 1");
    sim_net_reset(f->w->sim, f->leader->i, f->origin->i);
    forward_scene_pause(f, 100 * SIM_MS);
    (void)sql_run(f->task, &f->far, "COMMIT");
    expect(f, strcmp(f->far.sqlstate, "40001") == 0 && f->far.status == 'I', "it did not fail",
           "COMMIT");
    forward_scene_must(f, &f->far, "EXECUTE kept");
}

void handoff_check_behavior(struct forward_scene *f)
{
    forward_scene_must(f, &f->near, setup);
    for (size_t i = 0; i < sizeof scripts / sizeof *scripts && !f->w->result->failed; i++)
        check_script(f, &scripts[i]);
    check_administration(f);
    check_late_request(f);
    check_statistics(f);
    check_loss(f);
    forward_scene_pause(f, 3 * SIM_SECOND);
    check_job(f, true);
    check_job(f, false);
}
