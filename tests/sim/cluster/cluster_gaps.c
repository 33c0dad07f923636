/* cluster_gaps.c: old snapshots keep their row versions and no others, and a snapshot that has lost
 * its versions is refused (transactions.md, R27 to R33). The near client writes. */
#include <stdio.h>
#include <string.h>

#include "tests/sim/cluster/cluster_forward.h"

enum { ROWS = 40, READERS = 3, ROUNDS = 8 };

/* This takes a snapshot, but no table lock. */
static const char begin[] = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1";
static const char digest[] =
    "SELECT md5(string_agg(t::text, '' ORDER BY id)) || (SELECT sum(n) FROM t WHERE n >= 0) FROM t";

struct reader {
    struct sql_client client;
    char digest[64];
};

static void run(struct forward_scene *f, const char *text)
{
    forward_scene_must(f, &f->near, text);
}

static void expect(struct forward_scene *f, struct sql_client *c, const char *text,
                   const char *answer_or_sqlstate)
{
    const char *got = sql_run(f->task, c, "%s", text) == SQL_DONE ? sql_cell(c, 0) : c->sqlstate;
    if (strcmp(got, answer_or_sqlstate) != 0)
        cluster_work_fail(f->w->work, "%s gave \"%s\", not \"%s\"", text, got, answer_or_sqlstate);
}

static void begin_reader(struct forward_scene *f, struct reader *r, const struct machine *at)
{
    sql_close(&r->client);
    r->client.answer_ns = f->near.answer_ns;
    work_ask(f->task, f->w->work, &r->client, at->i, "SELECT 1");
    forward_scene_must(f, &r->client, begin);

    /* The snapshot comes from the fastest clock, which the others must pass before a write. */
    forward_scene_pause(f, SIM_SECOND);
    run(f, digest);
    (void)snprintf(r->digest, sizeof r->digest, "%s", sql_cell(&f->near, 0));
}

static void check_reader(struct forward_scene *f, struct reader *r)
{
    forward_scene_must(f, &r->client, "SAVEPOINT s");
    expect(f, &r->client, digest, r->digest);
    forward_scene_must(f, &r->client, "ROLLBACK TO s");
}

static void update_rows(struct forward_scene *f)
{
    for (int i = 0; i < 5; i++)
        run(f, "UPDATE t SET n = n + 1");
}

static void collect(struct forward_scene *f)
{
    forward_scene_pause(f, 12 * SIM_SECOND);
    run(f, "VACUUM FULL");
}

static void expect_dead_rows(struct forward_scene *f, int count)
{
    char text[16];
    (void)snprintf(text, sizeof text, "%d", count);
    expect(f, &f->near, "SELECT n_dead_tup FROM pg_stat_user_tables WHERE relname = 't'", text);
}

/* No reader is connected to the third machine. */
static void disturb(struct forward_scene *f)
{
    struct prng *prng = sim_prng(f->w->sim);
    char reshard[64];
    (void)snprintf(reshard, sizeof reshard, "ALTER TABLE t SET (tablets = %d)",
                   1 + (int)prng_below(prng, 6));
    if (prng_chance(prng, 0.4))
        run(f, reshard);
    leaders_move_any(f->w);
    if (prng_chance(prng, 0.3))
        world_crash(f->w, (f->origin->i + 1) % f->w->n, SIM_SECOND);
    forward_scene_pause(f, 8 * SIM_SECOND);
}

static void check_overlapping_readers(struct forward_scene *f)
{
    struct reader readers[READERS] = {0};
    for (uint64_t round = 0; round < ROUNDS && !f->w->result->failed; round++) {
        uint64_t which = round < READERS ? round : prng_below(sim_prng(f->w->sim), READERS);
        int count = round < READERS ? (int)round + 1 : READERS;
        begin_reader(f, &readers[which], round % 2 ? f->leader : f->origin);
        update_rows(f);
        disturb(f);
        collect(f);
        expect_dead_rows(f, count * ROWS);
        for (int i = 0; i < count; i++)
            check_reader(f, &readers[i]);
    }
    for (int i = 0; i < READERS; i++)
        sql_done(&readers[i].client);
}

/* Pauses the reader's node until the reader has lost its versions. */
static void silence_origin(struct forward_scene *f)
{
    sim_node_pause(f->w->sim, f->origin->i, true);
    forward_scene_pause(f, 22 * SIM_SECOND);
    sim_node_pause(f->w->sim, f->origin->i, false);
    collect(f);
}

static void expect_too_old(struct forward_scene *f, struct sql_client *c)
{
    forward_scene_must(f, c, "SAVEPOINT s");
    for (int id = 1; id <= ROWS; id++) {
        char text[64];
        (void)snprintf(text, sizeof text, "SELECT n FROM t WHERE id = %d", id);
        expect(f, c, text, "72000");
        forward_scene_must(f, c, "ROLLBACK TO s");
    }
}

/* The target of the copy has been idle, so it has no gaps of its own. */
static void check_silent_reader(struct forward_scene *f, bool is_copied)
{
    struct reader kept = {0}, lost = {0};
    run(f, "ALTER TABLE t SET (tablets = 1)");
    forward_scene_gather(f);
    begin_reader(f, &kept, f->leader);
    update_rows(f);
    begin_reader(f, &lost, f->origin);
    update_rows(f);

    silence_origin(f);
    if (is_copied)
        run(f, "ALTER TABLE t SET (tablets = 6)");

    expect_too_old(f, &lost.client);
    check_reader(f, &kept);
    sql_done(&kept.client);
    sql_done(&lost.client);
}

static void check_read_committed_query(struct forward_scene *f)
{
    /* A snapshot also keeps the versions that were current within the clocks' offset of it. */
    run(f, "UPDATE t SET n = 1");
    forward_scene_pause(f, SIM_SECOND);
    forward_scene_must(f, &f->far, "BEGIN; DECLARE c CURSOR FOR SELECT sum(n) FROM t");
    forward_scene_pause(f, 2 * SIM_SECOND);
    update_rows(f);
    collect(f);
    expect_dead_rows(f, ROWS);
    expect(f, &f->far, "FETCH c", "40");
    forward_scene_must(f, &f->far, "COMMIT");
}

/* The snapshot is imported on another node when a gap already follows it, and outlives its
 * exporter. An older snapshot keeps the threshold away. */
static void check_exported_snapshot(struct forward_scene *f)
{
    struct reader older = {0}, exporter = {0};
    char import[160];
    begin_reader(f, &older, f->leader);
    update_rows(f);
    begin_reader(f, &exporter, f->leader);
    forward_scene_must(f, &exporter.client, "SELECT pg_export_snapshot()");
    (void)snprintf(import, sizeof import,
                   "BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '%s'",
                   sql_cell(&exporter.client, 0));
    update_rows(f);
    collect(f);

    forward_scene_must(f, &f->far, import);
    sql_done(&exporter.client);
    update_rows(f);
    collect(f);
    collect(f);
    expect_dead_rows(f, 2 * ROWS);
    expect(f, &f->far, digest, exporter.digest);
    forward_scene_must(f, &f->far, "COMMIT");
    sql_done(&older.client);
}

/* ---- other databases ---- */

static void connect_other(struct forward_scene *f, struct sql_client *c)
{
    *c = (struct sql_client){.database = "other", .answer_ns = f->near.answer_ns};
    work_ask(f->task, f->w->work, c, f->leader->i, "SELECT 1");
}

static void run_in_other(struct forward_scene *f, const char *text)
{
    struct sql_client c;
    connect_other(f, &c);
    forward_scene_must(f, &c, text);
    sql_done(&c);
}

/* Opens a snapshot in the other database, whose table has rows in all groups. */
static void begin_other(struct forward_scene *f, struct sql_client *c, const char *start)
{
    run_in_other(f, "UPDATE o SET n = 1");
    connect_other(f, c);
    forward_scene_must(f, c, start);
    forward_scene_pause(f, SIM_SECOND);
    run_in_other(f, "UPDATE o SET n = 2");
}

static void end_other(struct forward_scene *f, struct sql_client *c)
{
    run_in_other(f, "VACUUM FULL");
    expect(f, c, "SELECT sum(n) FROM o", "40");
    sql_done(c);
}

/* Snapshots of another database keep nothing, whether they are older or newer than its own. */
static void check_other_database(struct forward_scene *f)
{
    struct sql_client older, newer;
    struct reader own = {0};
    begin_other(f, &older, begin);
    run(f, "INSERT INTO t VALUES (0, 0)");
    update_rows(f);
    run(f, "DELETE FROM t WHERE id = 0");
    collect(f);
    expect_dead_rows(f, 0);

    begin_reader(f, &own, f->origin);
    update_rows(f);
    begin_other(f, &newer, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT 1");
    update_rows(f);
    collect(f);
    expect_dead_rows(f, ROWS);

    check_reader(f, &own);
    sql_done(&own.client);
    end_other(f, &older);
    end_other(f, &newer);
}

/* The snapshot of the other database prevents all gaps but those of single tables. */
static void check_gaps_of_table(struct forward_scene *f, const char *relocation)
{
    struct sql_client other;
    struct reader lost = {0};
    run(f, "ALTER TABLE t SET (tablets = 1); ALTER TABLE t RESET (tablets)");
    forward_scene_gather(f);
    begin_other(f, &other,
                "BEGIN ISOLATION LEVEL REPEATABLE READ; CREATE TABLE log AS SELECT 1 n;"
                "ALTER TABLE log ADD CHECK (n > 0)");
    begin_reader(f, &lost, f->origin);
    update_rows(f);
    silence_origin(f);
    expect_dead_rows(f, 0);
    expect_too_old(f, &lost.client);

    run(f, relocation);
    expect_too_old(f, &lost.client);

    /* The third machine restarts, and then takes over all groups. */
    struct machine *leader = f->leader;
    f->leader = &f->w->machines[(f->origin->i + 1) % f->w->n];
    world_crash(f->w, f->leader->i, SIM_SECOND);
    forward_scene_pause(f, 8 * SIM_SECOND);
    forward_scene_gather(f);
    f->leader = leader;
    expect_too_old(f, &lost.client);

    sql_done(&lost.client);
    end_other(f, &other);
}

/* The copy of a template takes its snapshot in a session of another database. Many tables and a
 * slow link make it reach the last table long after that has changed. */
static void check_template_copy(struct forward_scene *f)
{
    run_in_other(f, "DO $$ BEGIN FOR i IN 1..100 LOOP "
                    "EXECUTE format('CREATE TABLE t%s AS SELECT 1 n', i); END LOOP; END $$");
    run(f, "ALTER SYSTEM SET leader_follows_workload = off");
    forward_scene_take_places(f);
    forward_scene_gather(f);
    sim_net_link_delay(f->w->sim, f->leader->i, f->origin->i, 100 * SIM_MS, 100 * SIM_MS);

    f->far.answer_ns = 120 * SIM_SECOND;
    forward_scene_send(f, &f->far, "CREATE DATABASE copied TEMPLATE other");
    for (int i = 0; i < 15; i++) {
        forward_scene_pause(f, SIM_SECOND);
        run_in_other(f, "UPDATE t100 SET n = n + 1");
    }
    if (sql_await(f->task, &f->far, 'Z', NULL) != SQL_DONE)
        cluster_work_fail(f->w->work, "the copy of a template failed: %s", f->far.message);
}

static void check_databases(struct forward_scene *f)
{
    run(f, "CREATE DATABASE other");
    run_in_other(f, "CREATE TABLE o (id int PRIMARY KEY, n int) WITH (tablets = 6);"
                    "INSERT INTO o SELECT generate_series(1, 40)");
    check_other_database(f);
    check_gaps_of_table(f, "ALTER TABLE t SET (tablets = 6)");
    check_gaps_of_table(f,
                        "SELECT cairn_tablet_move('t', '{1}', 2 + (group_id - 1) % 3) "
                        "FROM cairn_tablets WHERE relation = 't'::regclass AND index_name IS NULL");
    check_template_copy(f);
}

/* ---- actions of old transactions ---- */

/* The far client acts after the near one's changes, which are separate transactions. */
static const struct late_action {
    const char *start, *changes[4], *action, *answer;
} late_actions[] = {
    {begin, {"UPDATE u SET n = 1", "DELETE FROM u"}, "UPDATE u SET n = 2", "40001"},
    {begin, {"UPDATE u SET n = 1", "UPDATE u SET n = 2"}, "SELECT n FROM u FOR KEY SHARE", "0"},
    {begin,
     {"UPDATE u SET n = 1", "DELETE FROM u", "INSERT INTO u VALUES (1, 0)"},
     "SELECT n FROM u FOR KEY SHARE",
     "40001"},
    {begin,
     {"UPDATE u SET id = 2", "UPDATE u SET id = 1"},
     "SELECT n FROM u FOR KEY SHARE",
     "40001"},
    {begin, {"UPDATE t SET n = 1"}, "ALTER TABLE u ALTER n TYPE text; SELECT n FROM u", "0"},
    {begin,
     {"UPDATE u SET n = 1", "UPDATE u SET n = 2"},
     "ALTER TABLE u SET (tablets = 3); SELECT n FROM u",
     "40001"},
    {begin,
     {"UPDATE u SET n = 1", "UPDATE u SET n = 2", "ALTER TABLE u SET (tablets = 3)"},
     "SELECT n FROM u",
     "0"},
    {"BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT 1",
     {"UPDATE u SET n = 1", "UPDATE u SET n = 2"},
     "INSERT INTO u SELECT 2, n FROM u RETURNING n",
     "0"},
    {"BEGIN; DECLARE c CURSOR FOR SELECT * FROM u; FETCH c",
     {"UPDATE u SET id = 2", "UPDATE u SET id = 3", "INSERT INTO u VALUES (2, 0)"},
     "DELETE FROM u WHERE CURRENT OF c RETURNING id",
     "3"},
    {begin,
     {"UPDATE u SET n = 1", "REFRESH MATERIALIZED VIEW m", "UPDATE u SET n = 2",
      "REFRESH MATERIALIZED VIEW CONCURRENTLY m"},
     "SELECT n FROM m",
     "1"},
    {begin,
     {"UPDATE u SET n = 1", "REFRESH MATERIALIZED VIEW m",
      "UPDATE u SET n = 2; REFRESH MATERIALIZED VIEW CONCURRENTLY m",
      "ALTER MATERIALIZED VIEW m SET (tablets = 3)"},
     "SELECT n FROM m",
     "1"},
    {"BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY DEFERRABLE; SELECT 1",
     {"UPDATE u SET n = 1", "UPDATE u SET n = 2"},
     "SELECT n FROM u",
     "0"},
    {"BEGIN ISOLATION LEVEL REPEATABLE READ; DECLARE c CURSOR FOR SELECT * FROM u; FETCH c",
     {"INSERT INTO u VALUES (2, 0)"},
     "DELETE FROM u WHERE CURRENT OF c RETURNING id",
     "1"},
    {"BEGIN; DECLARE c CURSOR FOR SELECT n FROM u FOR UPDATE",
     {"UPDATE u SET id = 2", "UPDATE u SET id = 3, n = 7", "INSERT INTO u VALUES (1, 0)"},
     "FETCH c",
     "7"},
    {begin,
     {"UPDATE u SET n = 1", "UPDATE u SET n = 2"},
     "INSERT INTO child VALUES (1) RETURNING id",
     "1"},
    {begin, {"UPDATE u SET n = 1", "DELETE FROM u"}, "INSERT INTO child VALUES (1)", "40001"},
    {begin,
     {"INSERT INTO child VALUES (1)", "DELETE FROM child", "INSERT INTO child VALUES (1)"},
     "SELECT FROM child; DELETE FROM u",
     "23503"},
    {begin,
     {"UPDATE u SET n = 1", "CREATE INDEX ON u (n)", "UPDATE u SET n = 2"},
     "SET LOCAL enable_seqscan = off; SELECT id FROM u WHERE n = 0",
     "1"},
    {begin,
     {"UPDATE u SET n = 1", "UPDATE u SET n = 2"},
     "CREATE INDEX ON u (n); SET LOCAL enable_seqscan = off; SELECT id FROM u WHERE n = 0",
     "1"},
};

static void check_late_action(struct forward_scene *f, const struct late_action *a)
{
    run(f, "CREATE TABLE u (id int PRIMARY KEY, n int); INSERT INTO u VALUES (1, 0)");
    if (strstr(a->action, "FROM m"))
        run(f, "CREATE MATERIALIZED VIEW m AS TABLE u; CREATE UNIQUE INDEX ON m (id)");
    if (strstr(a->action, "child"))
        run(f, "CREATE TABLE child (id int REFERENCES u)");
    forward_scene_must(f, &f->far, a->start);
    forward_scene_pause(f, SIM_SECOND);
    for (size_t i = 0; i < sizeof a->changes / sizeof *a->changes && a->changes[i]; i++)
        run(f, a->changes[i]);
    collect(f);

    expect(f, &f->far, a->action, a->answer);
    forward_scene_must(f, &f->far, "COMMIT");
    run(f, "DROP TABLE IF EXISTS u, child CASCADE");
}

void forward_check_gaps(struct forward_scene *f)
{
    run(f, "CREATE TABLE t (id int PRIMARY KEY, n int, body text); CREATE INDEX ON t (n);"
           "INSERT INTO t SELECT i, 0, repeat(md5(i::text), i * 3) FROM generate_series(1, 40) i");
    if (f->w->config->seed % 3 == 0) {
        check_databases(f);
        return;
    }

    check_silent_reader(f, f->w->config->seed % 2);
    forward_scene_take_places(f);
    check_read_committed_query(f);
    check_exported_snapshot(f);
    for (size_t i = 0; i < sizeof late_actions / sizeof *late_actions; i++)
        check_late_action(f, &late_actions[i]);
    check_overlapping_readers(f);
}
