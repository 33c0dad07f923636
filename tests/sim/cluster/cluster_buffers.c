/* cluster_buffers.c: checks the answers and the round trips of reads from the write buffer, and of
 * rows without a key (transactions.md, W11 to W14).
 *
 * The first machine leads all groups. A writer uses the third, and another session the second.
 */
#include <string.h>

#include "base/metric.h"
#include "server/catalog/node_catalog.h"
#include "server/node/node.h"
#include "storage/kv_range.h"
#include "storage/tablet/place.h"
#include "tests/sim/cluster/cluster_world.h"
#include "tests/sim/cluster/txn_probe.h"

enum { LEADER, OTHER, GATEWAY };
enum { LAST_GROUP = PLACE_DATA_GROUP_FIRST + PLACE_DATA_GROUPS_DEFAULT - 1 };

struct scene {
    struct world *w;
    struct task *task;
    struct sql_client writer, other;
    void (*action)(struct scene *s); /* What the driver must do before the sessions continue. */
    struct core_msg move;
    bool is_moving, has_moved, is_done;
};

/* ---- statements ---- */

/* `expected` is the first cell or the SQLSTATE. */
static void check_answer(struct scene *s, struct sql_client *c, enum sql_result result,
                         const char *text, const char *expected)
{
    const char *answer = result == SQL_DONE ? sql_cell(c, 0) : c->sqlstate;
    if (result == SQL_LOST || strcmp(answer, expected) != 0)
        cluster_work_fail(s->w->work, "%s gave \"%s\" instead of \"%s\" %s", text, answer, expected,
                          c->message);
}

static void expect(struct scene *s, struct sql_client *c, const char *text, const char *expected)
{
    if (!s->w->result->failed)
        check_answer(s, c, sql_run(s->task, c, "%s", text), text, expected);
}

static void run(struct scene *s, const char *text)
{
    expect(s, &s->writer, text, "");
}

static void expect_trips(struct scene *s, const char *text, const char *expected, int trip_count)
{
    const struct metrics *metrics = s->w->machines[GATEWAY].node->runtime->metrics;
    int64_t before = metric_total(metrics, METRIC_sql_round_trips);
    expect(s, &s->writer, text, expected);
    int counted = (int)(metric_total(metrics, METRIC_sql_round_trips) - before);
    if (counted != trip_count)
        cluster_work_fail(s->w->work, "%s took %d round trips instead of %d", text, counted,
                          trip_count);
}

static void pause_for(struct scene *s, uint64_t ns)
{
    (void)!task_sleep(s->task, ns, NULL);
}

/* ---- what the driver does ---- */

static void act(struct scene *s, void (*action)(struct scene *s))
{
    for (s->action = action; s->action;)
        pause_for(s, SIM_MS);
}

static void gather_leaders(struct scene *s)
{
    leaders_gather(s->w);
}

static void crash_leader(struct scene *s)
{
    world_crash(s->w, LEADER, SIM_SECOND);
    sim_run_for(s->w->sim, 4 * SIM_SECOND);
}

/* This has the effect of a recall that the gateway never gets. */
static void forget_holders(struct scene *s)
{
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= LAST_GROUP; group++)
        txn_probe_forget_permits(s->w->machines[LEADER].node->sql.kv, group);
}

static void run_move(struct task *task, void *arg)
{
    struct scene *s = arg;
    struct sql_node *node = &s->w->machines[OTHER].node->sql;
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    const struct cat_object *table;
    for (uint64_t at = 0; (table = catalog_next_of(catalog, CLASS_RELATION, &at));) {
        if (strcmp(table->name, "history") != 0)
            continue;

        const struct kv_schema *schema = table->relation->schema;
        struct kv_range all = {schema->id, 0, schema->groups[0], {.start = (const uint8_t *)""}};
        uint32_t target = all.group == LAST_GROUP ? all.group - 1 : LAST_GROUP, count = 0;
        struct err err;
        if (kv_range_move(task, node->kv, (struct kv_ranges){&all, 1}, target, &count, &err))
            cluster_work_fail(s->w->work, "could not move the table: %s", err.message);
        s->has_moved = count > 0;
    }
    catalog_unref(catalog);
    s->is_moving = false;
}

static void start_move(struct core *core, struct core_msg *msg)
{
    task_spawn(core, TASK_TXN, "move", run_move, container_of(msg, struct scene, move));
}

static bool has_move_ended(struct sim *sim, void *arg)
{
    return !((const struct scene *)arg)->is_moving;
}

static void move_history(struct scene *s)
{
    s->is_moving = true;
    core_post(s->w->machines[OTHER].node->runtime->cores[0], &s->move, start_move);
    sim_run_for(s->w->sim, SIM_SECOND);
    sim_run_until(s->w->sim, has_move_ended, s, 10 * SIM_SECOND);
}

static void expect_move(struct scene *s, bool is_possible)
{
    s->has_moved = !is_possible;
    act(s, move_history);
    if (s->has_moved != is_possible)
        cluster_work_fail(s->w->work, is_possible ? "a free table stayed" : "a table in use moved");
}

/* ---- reads (W11) ---- */

#define ADD "UPDATE account SET n = n + 1 WHERE id = 1"
#define READ "SELECT n FROM account WHERE id = 1"

static void check_reads(struct scene *s, const char *begin)
{
    run(s, begin);
    run(s, "DECLARE older CURSOR FOR " READ);
    run(s, ADD);
    expect_trips(s, READ, "1", 0);
    expect_trips(s, READ " AND n > 1", "", 0);
    expect_trips(s, "SELECT (id, price, note, added)::text FROM account WHERE id = 1",
                 "(1,1.50,,7)", 0);
    expect(s, &s->other, READ, "0");
    expect(s, &s->writer, "FETCH older", "0");

    run(s, "SAVEPOINT a; " ADD);
    expect_trips(s, READ, "2", 0);
    run(s, "DELETE FROM account WHERE id = 1");
    expect_trips(s, READ, "", 0);
    run(s, "INSERT INTO account VALUES (1, 9)");
    expect_trips(s, READ, "9", 1);
    run(s, ADD "; ROLLBACK TO a");
    expect_trips(s, READ, "1", 1);

    /* A statement does not see its own write, and the buffer may lack a long value. */
    expect(s, &s->writer, ADD " RETURNING (" READ ")", "1");
    run(s, "UPDATE account SET n = 5 WHERE id = 2");
    expect(s, &s->writer, "SELECT n + length(note) FROM account WHERE id = 2", "320005");
    run(s, ADD "; ALTER TABLE account ADD late int DEFAULT 4");
    expect(s, &s->writer, "SELECT n + late FROM account WHERE id = 1", "7");
    run(s, "ROLLBACK");
}

/* ---- placement (W12) ---- */

/* All transactions use one group, which gets the first rows, but later only its share. */
static void check_placement(struct scene *s)
{
    enum { RUNS = 90, PLACED_RUNS = 16 };
    run(s, "CREATE TABLE spread (n int) WITH (tablets = 3)");
    int placed_count = 0;
    for (int i = 0; i < RUNS; i++) {
        run(s, "BEGIN; " ADD "; INSERT INTO spread VALUES (1)");
        placed_count += txn_probe_count_participants(s->w->machines[GATEWAY].node->sql.kv) == 1;
        run(s, "COMMIT");
        if (i < PLACED_RUNS ? placed_count <= i : placed_count > PLACED_RUNS + RUNS / 2)
            cluster_work_fail(s->w->work, "one group got %d of %d rows", placed_count, i + 1);
    }
    expect(s, &s->other, "SELECT count(*) FROM spread", "90");
}

/* ---- inserts (W13, W14) ---- */

#define BEGIN_IN_ALL_GROUPS "BEGIN; UPDATE account SET n = 0 WHERE id > 2"
#define INSERT "INSERT INTO history VALUES (1)"
#define COUNT "SELECT count(*) FROM history"

static void get_permit(struct scene *s)
{
    act(s, gather_leaders);
    run(s, "DROP TABLE IF EXISTS history; CREATE TABLE history (n int)");
    pause_for(s, 100 * SIM_MS);
    run(s, BEGIN_IN_ALL_GROUPS);
    expect_trips(s, INSERT, "", 1);
    run(s, "ROLLBACK; " BEGIN_IN_ALL_GROUPS);
}

/* Leaves a transaction open whose only use of a new table is unknown to the leader. */
static void buffer_insert(struct scene *s)
{
    get_permit(s);
    expect_trips(s, INSERT, "", 0);
}

static void check_own_statements(struct scene *s)
{
    buffer_insert(s);
    run(s, "SAVEPOINT a; " INSERT "; ROLLBACK TO a; " INSERT);
    expect(s, &s->writer, COUNT, "2");
    run(s, INSERT "; CREATE INDEX ON history (n); COMMIT");
    expect(s, &s->other, COUNT " WHERE n = 1", "3");

    buffer_insert(s);
    run(s, "PREPARE TRANSACTION 'insert'");
    run(s, "COMMIT PREPARED 'insert'");
    expect(s, &s->other, COUNT, "1");

    buffer_insert(s);
    run(s, "TRUNCATE history; " INSERT "; COMMIT");
    expect(s, &s->other, COUNT, "1");
}

/* The other session's statement must wait for the writer, which must be able to commit. */
static void check_waiter(struct scene *s, const char *text, const char *row_count)
{
    expect(s, &s->other, "SELECT", ""); /* sql_send keeps the cells of the last answer. */
    bool is_sent = sql_send(s->task, &s->other, 'Q', text, strlen(text) + 1);
    pause_for(s, SIM_SECOND);
    run(s, "COMMIT");
    check_answer(s, &s->other, is_sent ? sql_await(s->task, &s->other, 0, NULL) : SQL_LOST, text,
                 "");
    expect(s, &s->other, COUNT " WHERE n = 1", row_count);
}

static void check_table_locks(struct scene *s)
{
    buffer_insert(s);
    expect(s, &s->other, "BEGIN; LOCK history IN SHARE MODE NOWAIT", "55P03");
    expect(s, &s->other, "ROLLBACK", "");
    check_waiter(s, "TRUNCATE history", "0");

    /* An unused permit neither blocks a lock nor passes it. */
    get_permit(s);
    expect(s, &s->other, "BEGIN; LOCK history NOWAIT", "");
    expect(s, &s->writer, "SET LOCAL lock_timeout = 200; " INSERT, "55P03");
    run(s, "ROLLBACK");
    expect(s, &s->other, "ROLLBACK", "");
}

/* A live node that does not answer a recall keeps its insert, and the others keep their limits. */
static void check_silent_holder(struct scene *s)
{
    struct kv *gateway = s->w->machines[GATEWAY].node->sql.kv;
    buffer_insert(s);
    txn_probe_refuse_recalls(gateway, true);

    expect(s, &s->other, "BEGIN; SET LOCAL statement_timeout = 1500", "");
    expect(s, &s->other, "SAVEPOINT a; LOCK history IN SHARE MODE NOWAIT", "55P03");
    expect(s, &s->other, "ROLLBACK TO a; SET LOCAL lock_timeout = 100", "");
    expect(s, &s->other, "LOCK history IN SHARE MODE", "55P03");
    expect(s, &s->other, "ROLLBACK TO a; SET LOCAL statement_timeout = 45000", "");
    expect(s, &s->other, "LOCK history IN SHARE MODE", "57014");
    expect(s, &s->other, "ROLLBACK", "");
    expect_move(s, false);

    /* Other tables are not affected, whatever their IDs are. */
    for (int i = 0; i < 64; i++) {
        expect(s, &s->other, "CREATE TABLE unrelated (n int)", "");
        expect(s, &s->other, "BEGIN; LOCK unrelated NOWAIT; DROP TABLE unrelated; COMMIT", "");
    }

    txn_probe_refuse_recalls(gateway, false);
    check_waiter(s, "CREATE INDEX ON history (n)", "1");
}

/* The session that has waited longer is the victim. */
static void check_deadlock(struct scene *s)
{
    const char *lock = "LOCK history IN SHARE MODE";
    buffer_insert(s);
    expect(s, &s->other, "SELECT mode FROM pg_locks WHERE relation = 'history'::regclass",
           "RowExclusiveLock");

    expect(s, &s->other, "BEGIN; " ADD, "");
    bool is_sent = sql_send(s->task, &s->other, 'Q', lock, strlen(lock) + 1);
    pause_for(s, 100 * SIM_MS);
    run(s, ADD "; COMMIT");
    check_answer(s, &s->other, is_sent ? sql_await(s->task, &s->other, 0, NULL) : SQL_LOST, lock,
                 "40P01");
    expect(s, &s->other, "ROLLBACK; " COUNT, "1");
}

static void check_index_builds(struct scene *s)
{
    const char *build = "CREATE INDEX CONCURRENTLY ON history (n)";
    buffer_insert(s);
    pause_for(s, 3 * SIM_SECOND); /* The permit ends. */
    check_waiter(s, build, "1");

    buffer_insert(s);
    act(s, crash_leader);
    check_waiter(s, build, "1");

    buffer_insert(s);
    act(s, forget_holders);
    expect(s, &s->other, build, "");
    expect(s, &s->writer, "COMMIT", "40001");
    expect(s, &s->other, COUNT, "0");
}

static void check_moves(struct scene *s)
{
    buffer_insert(s);
    pause_for(s, 40 * SIM_SECOND); /* The leader must remember the permit long after its end. */
    expect_move(s, false);
    act(s, crash_leader);
    run(s, "COMMIT");
    expect(s, &s->other, COUNT, "1");

    get_permit(s);
    expect_move(s, true);
    run(s, INSERT);
    run(s, INSERT);
    expect_trips(s, INSERT, "", 0);
    run(s, "COMMIT");
    expect(s, &s->other, COUNT, "3");

    buffer_insert(s);
    act(s, forget_holders);
    expect_move(s, true);
    expect(s, &s->writer, "COMMIT", "40001");
    expect(s, &s->other, COUNT, "0");
}

static void run_sessions(struct task *task, void *arg)
{
    struct scene *s = arg;
    s->task = task;
    work_ask(task, s->w->work, &s->other, OTHER, "SET enable_seqscan = off");
    work_ask(task, s->w->work, &s->writer, GATEWAY, "SET enable_seqscan = off");
    run(s, "CREATE TABLE account (id int PRIMARY KEY, n int, price numeric(8, 2), note text)"
           " WITH (tablets = 3);"
           "INSERT INTO account SELECT i, 0, 1.5, CASE i WHEN 2 THEN repeat(md5(''), 10000) END"
           " FROM generate_series(1, 30) i");
    run(s, "ALTER TABLE account ADD added int DEFAULT 7");

    check_reads(s, "BEGIN");
    check_reads(s, "BEGIN ISOLATION LEVEL REPEATABLE READ");
    check_placement(s);
    check_own_statements(s);
    check_table_locks(s);
    check_silent_holder(s);
    check_deadlock(s);
    check_index_builds(s);
    check_moves(s);

    sql_done(&s->writer);
    sql_done(&s->other);
    s->is_done = true;
}

static bool needs_driver(struct sim *sim, void *arg)
{
    const struct scene *s = arg;
    return s->action || s->is_done;
}

void buffers_scene_run(struct world *w)
{
    struct scene s = {.w = w};
    s.writer.answer_ns = s.other.answer_ns = 60 * SIM_SECOND;
    s.writer.log = s.other.log = w->config->verbose ? stderr : NULL;
    leaders_gather(w);

    sim_node_start(w->sim, w->n, run_sessions, &s);
    while (sim_run_until(w->sim, needs_driver, &s, 120 * SIM_SECOND) && s.action &&
           !w->result->failed) {
        s.action(&s);
        s.action = NULL;
    }
    if (!s.is_done)
        cluster_work_fail(w->work, "the sessions did not end");
}
