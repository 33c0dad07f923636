/* cluster_short_scans.c: checks the round trips and the answers of short ranges over a hashed table
 * (transactions.md, R34).
 *
 * Each node leads one data group. A single client first counts what prepared range queries cost.
 * Writers then move amounts between rows of one range, while a reader on each node checks that it
 * sees whole commits, and all that were acknowledged. That is repeated with skewed clocks, and then
 * with changing leaders as well. No query may fail.
 */
#include <stdio.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/metric.h"
#include "base/runtime/fan_out.h"
#include "server/node/node.h"
#include "storage/tablet/place.h"
#include "tests/sim/cluster/cluster_world.h"

#define RANGE " FROM t WHERE id BETWEEN $1 AND $2"

enum { WRITERS = 3, WRITER_ROWS = 30, WRITER_COMMITS = 25, SKEW_US = 80000 };

struct range_case {
    const char *query;
    uint32_t last_id, row_count;
    int64_t first_value, trips_max, requests;
};

static const struct range_case cases[] = {
    {"SELECT balance" RANGE, 100, 100, 0, 1, 2},
    {"SELECT sum(id)" RANGE, 100, 1, 5050, 1, 2},
    {"SELECT id" RANGE " ORDER BY id DESC", 100, 100, 100, 1, 2},
    {"SELECT DISTINCT id / 10" RANGE " ORDER BY 1", 100, 11, 0, 1, 2},
    {"SELECT sum(id) FROM t WHERE id IN ($1, 2, 3, 4, 5, 6, 7, 8, 9, $2)", 10, 1, 55, 1, 2},
    /* A long range is left to fragments, which do not count as requests. */
    {"SELECT count(*)" RANGE, 2000, 1, 2000, 3, 2},
};

struct cost {
    int64_t trips, requests, retries;
};

struct scene {
    struct world *w;
    int64_t acknowledged_count;
    uint32_t writer_count; /* The writers that are still running. */
    uint32_t read_count;
    bool moves_leaders, is_done;
};

static void expect_done(struct scene *s, const struct sql_client *client, enum sql_result result)
{
    if (result != SQL_DONE)
        cluster_work_fail(s->w->work, "a query failed: %s %s", client->sqlstate, client->message);
}

/* ---- counts ---- */

static struct cost read_cost(const struct scene *s)
{
    const struct node *node = s->w->machines[0].node;
    return (struct cost){metric_total(node->runtime->metrics, METRIC_sql_round_trips),
                         metric_total(node->runtime->metrics, METRIC_rpc_requests_sent),
                         metric_total(node->runtime->metrics, METRIC_sql_retries)};
}

/* The cheapest of a few runs counts, because background work also sends requests. */
static void check_case(struct task *task, struct scene *s, struct sql_client *client,
                       const struct range_case *c)
{
    enum { RUNS = 3 };
    struct cost least = {INT64_MAX, INT64_MAX};
    expect_done(s, client, sql_run(task, client, "PREPARE q (int, int) AS %s", c->query));
    for (int run = 0; run < RUNS; run++) {
        struct cost before = read_cost(s);
        expect_done(s, client, sql_run(task, client, "EXECUTE q (1, %u)", c->last_id));
        struct cost after = read_cost(s);
        if (client->n_rows != c->row_count || sql_number(client, 0) != c->first_value)
            cluster_work_fail(s->w->work, "the answer is wrong: %s", c->query);
        if (after.retries != before.retries)
            cluster_work_fail(s->w->work, "the statement was repeated: %s", c->query);
        if (after.requests - before.requests <= least.requests)
            least = (struct cost){after.trips - before.trips, after.requests - before.requests};
    }
    expect_done(s, client, sql_run(task, client, "DEALLOCATE q"));

    if (least.trips > c->trips_max || least.requests != c->requests)
        cluster_work_fail(s->w->work, "%lld round trips and %lld requests: %s",
                          (long long)least.trips, (long long)least.requests, c->query);
}

static void check_counts(struct task *task, struct scene *s, struct sql_client *client)
{
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        check_case(task, s, client, &cases[i]);

    /* A range that is longer than expected wastes one round trip. */
    int64_t rows_max = optimization_values[OPTIMIZATION_ID_validated_scan_rows];
    optimization_values[OPTIMIZATION_ID_validated_scan_rows] = 90;
    check_case(task, s, client, &(struct range_case){cases[1].query, 100, 1, 5050, 3, 6});
    optimization_values[OPTIMIZATION_ID_validated_scan_rows] = rows_max;

    /* The same requests find the transaction's own writes. */
    expect_done(s, client, sql_run(task, client, "BEGIN; DELETE FROM t WHERE id <= 10"));
    check_case(task, s, client, &(struct range_case){cases[1].query, 100, 1, 4995, 1, 2});
    expect_done(s, client, sql_run(task, client, "ROLLBACK"));
}

/* A range of keys that the statistics lack must not be planned as if it were empty. */
static void check_new_keys(struct task *task, struct scene *s, struct sql_client *client,
                           const char *query, const char *estimate)
{
    expect_done(s, client, sql_run(task, client, "PREPARE q (int, int) AS %s", query));
    expect_done(s, client, sql_run(task, client, "EXPLAIN EXECUTE q (7000, 1000000)"));
    if (!strstr(sql_cell(client, 0), estimate))
        cluster_work_fail(s->w->work, "the plan lacks %s: %s", estimate, sql_cell(client, 0));
    expect_done(s, client, sql_run(task, client, "DEALLOCATE q"));
}

/* ---- answers under writes ---- */

static void check_sums(struct task *task, struct scene *s, struct sql_client *client)
{
    int64_t changes_min = 2 * s->acknowledged_count;
    expect_done(s, client, sql_run(task, client, "EXECUTE sums (1, 100)"));
    s->read_count++;
    if (sql_number(client, 0) != 100 || sql_number(client, 1) != 0)
        cluster_work_fail(s->w->work, "a query has seen part of a commit");
    if (sql_number(client, 2) < changes_min)
        cluster_work_fail(s->w->work, "a query has missed an acknowledged commit");
}

/* A leader must also notice a newer version that is a deletion, or that fails the scan's filter. */
static void check_hidden_rows(struct task *task, struct scene *s, uint32_t first_id,
                              struct sql_client *writer, struct sql_client *reader)
{
    static const struct {
        const char *start;
        int64_t row_count;
    } changes[] = {
        {"UPDATE t SET balance = 1", 0},
        {"UPDATE t SET balance = 0", WRITER_ROWS},
        {"DELETE FROM t", 0},
        {"INSERT INTO t SELECT id, 0, 0 FROM generate_series(1, 1000) id", WRITER_ROWS},
    };
    char range[64];
    snprintf(range, sizeof range, "id BETWEEN %u AND %u", first_id, first_id + WRITER_ROWS - 1);

    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        expect_done(s, writer, sql_run(task, writer, "%s WHERE %s", changes[i].start, range));
        expect_done(
            s, reader,
            sql_run(task, reader, "SELECT count(*) FROM t WHERE balance = 0 AND %s", range));
        if (sql_number(reader, 0) != changes[i].row_count)
            cluster_work_fail(s->w->work, "a query has missed a commit: %s", changes[i].start);
    }
}

/* Reads through another node right after each commit, before that node has heard of it. */
static void run_writer(struct task *task, struct scene *s, uint32_t index,
                       struct sql_client *reader)
{
    struct sql_client client = {.answer_ns = 60 * SIM_SECOND};
    struct prng prng;
    prng_init(&prng, s->w->config->seed * WRITERS + index);
    work_ask(task, s->w->work, &client, (index + 1) % s->w->n, "SELECT 1");

    for (uint32_t i = 0; i < WRITER_COMMITS && !s->w->result->failed; i++) {
        uint32_t id = 1 + index * WRITER_ROWS + (uint32_t)prng_below(&prng, WRITER_ROWS - 1);
        expect_done(s, &client,
                    sql_run(task, &client,
                            "UPDATE t SET balance = balance + 2 * (id - %u) - 1, "
                            "changes = changes + 1 WHERE id IN (%u, %u)",
                            id, id, id + 1));
        s->acknowledged_count++;
        check_sums(task, s, reader);
    }
    check_hidden_rows(task, s, 101 + index * WRITER_ROWS, &client, reader);
    s->writer_count--;
    sql_done(&client);
}

static int run_client(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct scene *s = arg;
    struct sql_client client = {.answer_ns = 60 * SIM_SECOND};
    work_ask(task, s->w->work, &client, index % s->w->n,
             "PREPARE sums (int, int) AS SELECT count(*), sum(balance), sum(changes)" RANGE);
    if (index < WRITERS)
        run_writer(task, s, index, &client);

    int code = 0;
    while (!code && s->writer_count && !s->w->result->failed) {
        check_sums(task, s, &client);
        code = task_sleep(task, 5 * SIM_MS, err);
    }
    sql_done(&client);
    return code;
}

static void check_under_writes(struct task *task, struct scene *s)
{
    struct err err;
    s->writer_count = WRITERS;
    if (fan_out(task, "client", WRITERS + s->w->n, run_client, s, &err))
        cluster_work_fail(s->w->work, "%s", err.message);
}

/* ---- the run ---- */

static void run_checks(struct task *task, void *arg)
{
    struct scene *s = arg;
    struct world *w = s->w;
    struct sql_client client = {.answer_ns = 60 * SIM_SECOND};
    work_ask(task, w->work, &client, 0,
             "CREATE TABLE t (id int PRIMARY KEY, balance int, changes int) WITH (tablets = 6)");

    /* An early release writes each version twice. If a flush falls between the two writes, the
     * leader's estimate counts both until the next compaction. */
    int64_t early_release = optimization_values[OPTIMIZATION_ID_early_release];
    optimization_values[OPTIMIZATION_ID_early_release] = 0;
    work_ask(task, w->work, &client, 0, "INSERT INTO t SELECT generate_series(1, 6000), 0, 0");
    work_ask(task, w->work, &client, 0, "ANALYZE t");
    optimization_values[OPTIMIZATION_ID_early_release] = early_release;

    /* The replicas would serve this table, because it is not being written yet (F10). */
    int64_t follower_reads = optimization_values[OPTIMIZATION_ID_follower_reads];
    optimization_values[OPTIMIZATION_ID_follower_reads] = 0;
    check_counts(task, s, &client);
    optimization_values[OPTIMIZATION_ID_follower_reads] = follower_reads;
    check_new_keys(task, s, &client, "SELECT id" RANGE, "rows=30 ");
    check_new_keys(task, s, &client, "SELECT id FROM t WHERE id > $1", "rows=2000 ");
    sql_done(&client);

    sim_net_delay(w->sim, 20 * SIM_US, SIM_MS);
    check_under_writes(task, s);
    for (uint32_t i = 0; i < w->n; i++)
        sim_clock_skew(w->sim, i, (int64_t)((i + w->config->seed) % w->n) * SKEW_US, 0);
    check_under_writes(task, s);
    s->moves_leaders = true;
    check_under_writes(task, s);
    s->is_done = true;
}

/* Asks for the transfers that give each node one data group. Returns whether none was needed. */
static bool spread_leaders(struct world *w)
{
    bool are_spread = true;
    for (uint32_t i = 0; i < w->n; i++) {
        are_spread &= leaders_find(w, PLACE_DATA_GROUP_FIRST + i) == &w->machines[i];
        leaders_move(w, PLACE_DATA_GROUP_FIRST + i, &w->machines[i], false);
    }
    return are_spread;
}

void short_scans_run(struct world *w)
{
    enum { STEPS_MAX = 6000 };
    struct scene s = {.w = w};
    sim_net_delay(w->sim, 50 * SIM_US, 50 * SIM_US);
    for (int seconds = 0; seconds < 60 && !spread_leaders(w); seconds++)
        sim_run_for(w->sim, SIM_SECOND);

    sim_node_start(w->sim, w->n, run_checks, &s);
    for (int step = 0; step < STEPS_MAX && !s.is_done; step++) {
        sim_run_for(w->sim, 40 * SIM_MS);
        if (s.moves_leaders)
            leaders_move_any(w);
    }
    if (!s.is_done)
        cluster_work_fail(w->work, "the clients did not finish");

    printf("%u ranges were read during %lld commits\n", s.read_count,
           (long long)s.acknowledged_count);
    fflush(stdout);
}
