/* cluster_scale_work.c: the client of `cluster_sim --scale`, which takes the measurements. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "storage/tablet/store.h"
#include "storage/txn/group/kv_core.h"
#include "tests/sim/cluster/cluster_scale.h"
#include "tests/sim/cluster/sql_client.h"

enum {
    ROWS_PER_GROUP = 50,
    PAIRS = 5, /* The transactions use so many pairs of rows in turn. */
    RUNS = 20,
    SIZES_REPEATED_MS = 35000, /* By then, leaders have repeated the last change of their sizes. */
    TABLETS_MAX = 1024,
    GROUPS_PER_RANGE = 12,
    ORDINARY_MACHINE = 6, /* It is in the first zone. From here on, none begins as a monitor. */
    IDLE_SECONDS = 3,
    /* Longer than garbage collection spares the reads of a node that does not report them. */
    OLD_SNAPSHOT_SECONDS = 25,
    OLD_SNAPSHOT_NODES_MAX = 12,
};

struct scale_client {
    struct scale_world *w;
    struct task *task;
    struct sql_client c;
};

static void pause_for(struct scale_client *s, uint64_t ms)
{
    struct err err;
    (void)!task_sleep(s->task, ms * SIM_MS, &err);
}

static double ms_since(const struct scale_client *s, uint64_t start)
{
    return (double)(sim_now(s->w->sim) - start) / (double)SIM_MS;
}

/* Runs a statement that must succeed, and returns how many milliseconds it took. */
__attribute__((format(printf, 2, 3))) static double must(struct scale_client *s, const char *fmt,
                                                         ...)
{
    char text[400];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (sql_run(s->task, &s->c, "%s", text) != SQL_DONE)
        scale_fail(s->w, "%s %s: %s", s->c.sqlstate, s->c.message, text);
    return (double)s->c.took_ns / (double)SIM_MS;
}

static void expect(struct scale_client *s, const char *query, int64_t wanted)
{
    must(s, "%s", query);
    if (!s->c.n_rows || sql_number(&s->c, 0) != wanted)
        scale_fail(s->w, "%s: got \"%s\" instead of %lld", query, sql_cell(&s->c, 0),
                   (long long)wanted);
}

static void connect_to(struct scale_client *s, uint32_t machine)
{
    sql_close(&s->c);
    s->c.answer_ns = 60 * SIM_SECOND;
    s->c.log = s->w->config->verbose ? stderr : NULL;
    if (!sql_connect(s->task, &s->c, s->w->machines[machine].host, CLUSTER_SQL_PORT))
        scale_fail(s->w, "could not connect to node %u: %s", machine + 1, s->c.message);
}

/* ---- identifiers that contain the node's number ---- */

/* Uses the last node, and those that have the same number modulo 64. */
static void check_numbers(struct scale_client *s)
{
    struct scale_client other = {.w = s->w, .task = s->task};
    char query[200];
    int64_t rows = 0;
    connect_to(s, s->w->n - 1);
    connect_to(&other, 1);
    must(s, "CREATE TABLE ids (txid bigint, pid int); "
            "CREATE TABLE parent (k int PRIMARY KEY) WITH (distribute_by = k, tablets = 3); "
            "CREATE TABLE child (k int, n int) WITH (distribute_by = k, tablets = 3); "
            "INSERT INTO parent SELECT generate_series(1, 10)");
    for (int machine = (int)s->w->n - 1; machine >= 0; machine -= NODE_MASK_MAX, rows++) {
        connect_to(s, (uint32_t)machine);
        must(s, "INSERT INTO child SELECT g %% 10 + 1, g FROM generate_series(1, 100) g");
        must(s, "INSERT INTO ids VALUES (txid_current(), pg_backend_pid()) RETURNING txid, pid");
        snprintf(query, sizeof query, "SELECT (txid_status(%s) = 'committed')::int",
                 sql_cell(&s->c, 0));
        expect(&other, query, 1);
        snprintf(query, sizeof query, "SELECT pg_cancel_backend(%s)::int", sql_cell(&s->c, 1));
        expect(&other, query, 1);
    }
    connect_to(s, s->w->n - 1);
    expect(s, "SELECT least(count(DISTINCT txid), count(DISTINCT pid)) FROM ids WHERE pid > 0",
           rows);
    expect(s, "SELECT count(*) FROM parent JOIN child USING (k)", 100 * rows);
    must(s, "DELETE FROM child WHERE n > 50");
    expect(&other, "SELECT count(*) FROM child", 50 * rows);
    sql_done(&other.c);
}

/* ---- measurements ---- */

static int compare_counts(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) -
           (*(const uint64_t *)a < *(const uint64_t *)b);
}

static void await_quiet_groups(struct scale_client *s)
{
    uint64_t start = sim_now(s->w->sim), *sent = &s->w->sent_by_method[STORE_METHOD_RAFT];
    do {
        if (ms_since(s, start) > 30000)
            scale_fail(s->w, "the Raft groups of an idle cluster keep sending messages");
        *sent = 0;
        pause_for(s, 500);
    } while (*sent);
}

static void measure_idle(struct scale_client *s)
{
    struct scale_world *w = s->w;
    uint64_t sent[SIM_NODES_MAX], sum = 0;
    for (uint32_t i = 0; i < w->n; i++)
        w->machines[i].sent = 0;
    /* The window covers whole rotations of the pings between ordinary nodes. */
    uint64_t rotation_ms = (uint64_t)w->n * 100, ms = rotation_ms;
    while (ms < (uint64_t)IDLE_SECONDS * 1000)
        ms += rotation_ms;

    uint64_t passes_before = scale_count_passes(w);
    (void)scale_take_checks_max(w);
    pause_for(s, ms);
    uint32_t check_count = scale_take_checks_max(w);
    if (check_count > 1 + ms / 3000)
        scale_fail(w, "an idle replica had %u membership checks", check_count);
    if (scale_count_passes(w) != passes_before)
        scale_fail(w, "idle nodes have visited all groups %u times",
                   (unsigned)(scale_count_passes(w) - passes_before));

    for (uint32_t i = 0; i < w->n; i++)
        sum += sent[i] = w->machines[i].sent;
    qsort(sent, w->n, sizeof *sent, compare_counts);
    uint32_t median = (w->n - 1) / 2;
    w->figures.idle_mean = (double)sum * 1000 / (double)ms / w->n;
    w->figures.idle_ordinary = (double)sent[median] * 1000 / (double)ms;
    w->figures.idle_busiest = (double)sent[w->n - 1] * 1000 / (double)ms;
}

static void run_transactions(struct scale_client *s, int level, int shape, int count)
{
    static const char *const levels[SCALE_LEVELS] = {"READ COMMITTED", "REPEATABLE READ",
                                                     "SERIALIZABLE"};
    const char *table = shape < SCALE_RANGE_READ ? "accounts" : "ranges";
    int distance = shape < SCALE_RANGE_READ ? PAIRS : ROWS_PER_GROUP;
    for (int i = 0; i < count; i++) {
        int from = 1 + i % PAIRS;
        must(s, "BEGIN ISOLATION LEVEL %s", levels[level]);
        if (shape == SCALE_TRANSFER || shape == SCALE_RANGE_TRANSFER) {
            must(s, "UPDATE %s SET balance = balance - 1 WHERE id = %d", table, from);
            must(s, "UPDATE %s SET balance = balance + 1 WHERE id = %d", table, from + distance);
        } else if (shape == SCALE_RANGE_PAGE) {
            must(s, "SELECT balance FROM ranges WHERE id > %d ORDER BY id LIMIT 10", from);
        } else {
            must(s, "SELECT balance FROM %s WHERE id = %d", table, from);
        }
        must(s, "COMMIT");
        pause_for(s, 10); /* What follows the acknowledgment belongs to the transaction too. */
    }
}

static bool is_background(int method)
{
    return method == STORE_METHOD_LIVENESS || method == STORE_METHOD_SURVEY ||
           method == TXN_METHOD_ACTIVE || method == TXN_METHOD_SIZES;
}

static void measure_transactions(struct scale_client *s, int level, int shape)
{
    struct scale_world *w = s->w;
    uint64_t sum = 0;
    /* The first request to a quiescent group is repeated, because its leader has no lease. */
    must(s, "SELECT count(*) FROM accounts");
    run_transactions(s, level, shape, PAIRS);
    memset(w->sent_by_method, 0, sizeof w->sent_by_method);
    w->appends = 0;
    run_transactions(s, level, shape, RUNS);
    for (int method = 0; method < RPC_METHOD_MAX; method++) {
        if (method != STORE_METHOD_RAFT && !is_background(method))
            sum += w->sent_by_method[method];
        if (w->config->verbose && w->sent_by_method[method])
            fprintf(stderr, "level %d, shape %d: %llu messages of method %d\n", level, shape,
                    (unsigned long long)w->sent_by_method[method], method);
    }
    w->figures.messages[level][shape] = (double)sum / RUNS;
    w->figures.appends[level][shape] = (double)w->appends / RUNS;
}

/* A node of a large cluster reports only old reads. Those must still hold back the collection. */
static void check_old_snapshot(struct scale_client *s)
{
    struct scale_client reader = {.w = s->w, .task = s->task};
    connect_to(&reader, s->w->n / 2);
    must(&reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT sum(balance) FROM accounts");
    for (int i = 0; i < OLD_SNAPSHOT_SECONDS; i++) {
        must(s, "UPDATE accounts SET balance = balance + 1 WHERE id <= %d", 2 * PAIRS);
        pause_for(s, 1000);
    }
    expect(&reader, "SELECT sum(balance) FROM accounts", 0);
    sql_done(&reader.c);
}

/* The machine vanishes without closing its connections, as after a power failure. */
static void measure_repair(struct scale_client *s, uint32_t machine)
{
    struct scale_world *w = s->w;
    uint64_t start = sim_now(w->sim);
    sim_node_vanish(w->sim, machine);
    pause_for(s, SCALE_DEAD_TIMEOUT_MS);
    while (!scale_is_settled(w, machine + 1)) {
        if (ms_since(s, start) > 60000)
            scale_fail(w, "the replicas of node %u are not rebuilt", machine + 1);
        pause_for(s, 20);
    }
    w->figures.repair_ms = ms_since(s, start) - SCALE_DEAD_TIMEOUT_MS;
}

/* The zone with the most leaders is lost while all groups are active. The statement writes to
 * nearly all of them. */
static void measure_failover(struct scale_client *s)
{
    struct scale_world *w = s->w;
    while (!scale_has_voters(w))
        pause_for(s, 500);
    uint32_t zone = scale_busiest_zone(w);
    connect_to(s, ORDINARY_MACHINE + (zone + 1) % SCALE_ZONES);
    expect(s, "SELECT count(*) FROM accounts", (int64_t)ROWS_PER_GROUP * w->figures.groups);
    uint64_t start = sim_now(w->sim);
    for (uint32_t i = zone; i < w->n; i += SCALE_ZONES)
        sim_node_vanish(w->sim, i);
    while (sql_run(s->task, &s->c, "UPDATE accounts SET balance = balance + 1 WHERE id <= %u",
                   10 * w->figures.groups) != SQL_DONE) {
        if (strcmp(s->c.sqlstate, "40001") != 0)
            scale_fail(w, "after the loss of a zone: %s %s", s->c.sqlstate, s->c.message);
    }
    w->figures.failover_ms = ms_since(s, start);
}

/* Moves ranges to the highest groups that have no replica on the client's node, which is the last,
 * so that all requests are messages at every size. */
static void spread_ranges(struct scale_client *s)
{
    struct scale_world *w = s->w;
    uint32_t count = w->given_groups / GROUPS_PER_RANGE,
             group = PLACE_SYSTEM_GROUP + w->given_groups;
    must(s, "CREATE TABLE ranges (id int PRIMARY KEY, balance int)");
    must(s, "INSERT INTO ranges SELECT generate_series(1, %u), 0", count * ROWS_PER_GROUP);
    must(s,
         "SELECT count(cairn_tablet_split('ranges', ARRAY[(g * %d)::text])) "
         "FROM generate_series(1, %u) g",
         ROWS_PER_GROUP, count - 1);
    for (uint32_t i = 0; i < count; i++) {
        while (scale_has_replica(w, w->n, group))
            group--;
        must(s, "SELECT cairn_tablet_move('ranges', '{%u}', %u)", i * ROWS_PER_GROUP, group--);
    }

    /* This commit has more participants than any table has shards. */
    must(s, "UPDATE ranges SET balance = 1; UPDATE accounts SET filler = 'y'");
    expect(s, "SELECT sum(balance) FROM ranges", (int64_t)count * ROWS_PER_GROUP);
}

static void measure(struct scale_client *s)
{
    struct scale_world *w = s->w;
    uint32_t rows = ROWS_PER_GROUP * w->figures.groups;
    must(s,
         "CREATE TABLE accounts (id int PRIMARY KEY, balance int, filler text) WITH (tablets = %u)",
         w->figures.groups < TABLETS_MAX ? w->figures.groups : TABLETS_MAX);
    must(s, "INSERT INTO accounts SELECT g, 0, repeat('x', 100) FROM generate_series(1, %u) g",
         rows);
    w->figures.create_ms = must(s, "CREATE TABLE small (id int PRIMARY KEY)");
    w->figures.alter_ms = must(s, "ALTER TABLE accounts ADD COLUMN note text");
    if (w->given_groups) {
        spread_ranges(s);
        pause_for(s, SIZES_REPEATED_MS);
    }
    await_quiet_groups(s);
    measure_idle(s);
    for (int level = 0; level < SCALE_LEVELS; level++) {
        for (int shape = 0; shape < (w->given_groups ? SCALE_SHAPES : SCALE_RANGE_READ); shape++)
            measure_transactions(s, level, shape);
    }
    if (w->n <= OLD_SNAPSHOT_NODES_MAX)
        check_old_snapshot(s);
    measure_repair(s, 3);
    expect(s, "SELECT count(*) FROM accounts", rows);
    measure_failover(s);
    expect(s, "SELECT count(*) FROM accounts", rows);
}

void scale_work_run(struct task *task, void *arg)
{
    struct scale_client s = {.w = arg, .task = task};
    check_numbers(&s);
    if (!s.w->checks_numbers_only)
        measure(&s);
    sql_done(&s.c);
    s.w->is_done = true;
}
