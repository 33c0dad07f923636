/* cluster_load.c: checks that sequences, lock queues and resolves cost no more for each call when
 * there are many clients (transactions.md, S24, L5, L7, C9, R22, R23 and O3).
 *
 * Node 1 leads all groups. The checks count messages, rows and log events, and use simulated time.
 */
#include <stdio.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/metric.h"
#include "base/runtime/fan_out.h"
#include "server/node/node.h"
#include "storage/tablet/group.h"
#include "storage/tablet/store.h"
#include "tests/sim/cluster/cluster_world.h"

#define NEAR_NS (50 * SIM_US)

enum { WAITERS = 200 };

struct load {
    struct world *w;
    struct sql_client admin;
    /* The clients repeat `statement` until `stops` is set. Client i uses node first_node + i %
     * node_count. */
    const char *statement;
    uint32_t client_count, first_node, node_count;
    bool stops, is_done;
    uint64_t done_count, recovery_count;
    struct log_observer observer;
};

static void pause_for(struct task *task, uint64_t ns)
{
    struct err ignored;
    (void)!task_sleep(task, ns, &ignored);
}

static int64_t ask(struct task *task, struct load *l, const char *text)
{
    work_ask(task, l->w->work, &l->admin, 0, text);
    return sql_number(&l->admin, 0);
}

static void expect(struct load *l, const char *what, double value, double least, double most)
{
    printf("%-60s %8.2f\n", what, value);
    if (!(value >= least && value <= most))
        cluster_work_fail(l->w->work, "%s: %.2f is not in %.2f..%.2f", what, value, least, most);
}

static double sum_metric(const struct load *l, enum metric which)
{
    int64_t sum = 0;
    for (uint32_t i = 0; i < l->w->n; i++)
        sum += metric_total(l->w->machines[i].node->runtime->metrics, which);
    return (double)sum;
}

/* Sets the time that a message takes between node 1 and each of the others. */
static void set_delays(struct load *l, uint64_t second_ns, uint64_t third_ns)
{
    for (uint32_t node = 1; node <= 2; node++) {
        uint64_t ns = node == 1 ? second_ns : third_ns;
        sim_net_link_delay(l->w->sim, 0, node, ns, ns);
        sim_net_link_delay(l->w->sim, node, 0, ns, ns);
    }
}

static int run_client(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct load *l = arg;
    struct sql_client client = {.answer_ns = 60 * SIM_SECOND};
    work_ask(task, l->w->work, &client, l->first_node + index % l->node_count, "SELECT 1");
    while (!l->stops && !l->w->result->failed) {
        if (sql_run(task, &client, "%s", l->statement) != SQL_DONE)
            cluster_work_fail(l->w->work, "%s %s", client.sqlstate, client.message);
        l->done_count++;
    }
    sql_done(&client);
    return 0;
}

static void run_clients(struct task *task, void *arg)
{
    struct load *l = arg;
    struct err err;
    if (fan_out(task, "client", l->client_count, run_client, l, &err))
        cluster_work_fail(l->w->work, "%s", err.message);
}

static struct task *start_clients(struct task *task, struct load *l, const char *statement,
                                  uint32_t client_count, uint32_t first_node, uint32_t node_count)
{
    l->statement = statement;
    l->client_count = client_count;
    l->first_node = first_node;
    l->node_count = node_count;
    l->stops = false;
    l->done_count = 0;
    return task_spawn_joinable(task_core(task), TASK_TXN, "clients", run_clients, l);
}

static void stop_clients(struct task *task, struct load *l, struct task *clients)
{
    l->stops = true;
    task_join(task, clients);
}

/* With the longer delay, a reservation keeps the other callers waiting for more than 100 ms. */
static void check_sequence(struct task *task, struct load *l, uint64_t delay_ns)
{
    ask(task, l, "DROP SEQUENCE IF EXISTS s; CREATE SEQUENCE s");
    set_delays(l, delay_ns, delay_ns);
    struct task *clients = start_clients(task, l, "SELECT nextval('s')", 60, 1, 2);
    pause_for(task, 50 * delay_ns);
    ask(task, l, "BEGIN; ALTER SEQUENCE s INCREMENT 1; SELECT pg_sleep(0.5); COMMIT");
    pause_for(task, 100 * delay_ns);
    double requests = sum_metric(l, METRIC_rpc_requests_sent), calls = (double)l->done_count;
    pause_for(task, 100 * delay_ns);
    calls = (double)l->done_count - calls;
    requests = sum_metric(l, METRIC_rpc_requests_sent) - requests;
    stop_clients(task, l, clients);
    expect(l, "requests for a nextval after a pause", requests / calls, 0.9, 1.1);
    expect(l, "calls of a client in a round trip", calls / 60 / 50, 0.8, 1.1);
    expect(l, "values skipped",
           (double)ask(task, l, "SELECT last_value FROM s") - (double)l->done_count, 0, 0);
    set_delays(l, NEAR_NS, NEAR_NS);
}

/* The last waiter holds the row that the holder then needs. */
static int run_waiter(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct load *l = arg;
    struct sql_client client = {.answer_ns = 60 * SIM_SECOND};
    bool is_last = index == WAITERS - 1;
    work_ask(task, l->w->work, &client, index % l->w->n,
             is_last ? "BEGIN; UPDATE stock SET n = 1 WHERE id = 2" : "BEGIN");
    pause_for(task, is_last ? SIM_SECOND / 2 : 0);
    l->done_count +=
        sql_run(task, &client, "UPDATE stock SET n = n + 1 WHERE id = 1") == SQL_DONE &&
        sql_run(task, &client, "COMMIT") == SQL_DONE;
    sql_done(&client);
    return 0;
}

static void run_waiters(struct task *task, void *arg)
{
    struct load *l = arg;
    struct err err;
    if (fan_out(task, "waiter", WAITERS, run_waiter, l, &err))
        cluster_work_fail(l->w->work, "%s", err.message);
}

static double count_messages(const struct load *l)
{
    return 2 * sum_metric(l, METRIC_rpc_requests_sent) + sum_metric(l, METRIC_rpc_oneway_sent);
}

static void check_lock_queue(struct task *task, struct load *l)
{
    ask(task, l, "CREATE TABLE stock (id int PRIMARY KEY, n int)");
    ask(task, l, "INSERT INTO stock VALUES (1, 0), (2, 0)");
    ask(task, l, "BEGIN; UPDATE stock SET n = 0 WHERE id = 1");
    l->done_count = 0;
    double idle = count_messages(l);
    pause_for(task, 10 * SIM_SECOND);
    double expected = 2 * count_messages(l) - idle;
    struct task *waiters =
        task_spawn_joinable(task_core(task), TASK_TXN, "waiters", run_waiters, l);
    pause_for(task, 10 * SIM_SECOND);
    expect(l, "messages for a waiter in ten seconds", (count_messages(l) - expected) / WAITERS, 0,
           30);
    sql_run(task, &l->admin, "UPDATE stock SET n = 1 WHERE id = 2");
    expect(l, "deadlocks with the last waiter", strcmp(l->admin.sqlstate, "40P01") == 0, 1, 1);
    expect(l, "seconds until it is found", (double)l->admin.took_ns / SIM_SECOND, 1, 1.2);
    ask(task, l, "ROLLBACK");
    task_join(task, waiters);
    expect(l, "waiters that commit", (double)l->done_count, WAITERS, WAITERS);
}

/* Client 0 holds row 1, and gives it up shortly after the waits of the others have been reported.
 * Client 1 then gets the row. Client 2 still waits, and holds the row that client 0 needs. */
static int run_rollback_client(struct task *task, void *arg, uint32_t index, struct err *err)
{
    static const char *const scripts[] = {
        "SAVEPOINT s; UPDATE stock SET n = 0 WHERE id = 1; SELECT pg_sleep(0.125); "
        "ROLLBACK TO s; UPDATE stock SET n = 0 WHERE id = 2",
        "SELECT pg_sleep(0.01); UPDATE stock SET n = 0 WHERE id = 1; SELECT pg_sleep(0.3)",
        "UPDATE stock SET n = 0 WHERE id = 2; SELECT pg_sleep(0.02); "
        "UPDATE stock SET n = 0 WHERE id = 1",
    };
    struct load *l = arg;
    struct sql_client client = {.answer_ns = 60 * SIM_SECOND};
    work_ask(task, l->w->work, &client, 0, "SET deadlock_timeout = 1");
    l->done_count += sql_run(task, &client, "BEGIN; %s; COMMIT", scripts[index]) == SQL_DONE;
    sql_done(&client);
    return 0;
}

/* Each round begins at another distance from the periodic checks of the waiters. */
static void check_released_blocker(struct task *task, struct load *l)
{
    enum { ROUNDS = 10, CLIENTS = 3 };
    struct env *env = task_core(task)->env;
    struct err err;
    l->done_count = 0;
    for (uint32_t i = 0; i < ROUNDS; i++) {
        pause_for(task, SIM_SECOND - env_mono_ns(env) % SIM_SECOND + i * (10 * SIM_MS));
        if (fan_out(task, "client", CLIENTS, run_rollback_client, l, &err))
            cluster_work_fail(l->w->work, "%s", err.message);
    }
    expect(l, "deadlocks with a holder that has rolled back",
           ROUNDS * CLIENTS - (double)l->done_count, 0, 0);
}

/* Returns the claims that `workers` workers on the leader's node make in two seconds. */
static double count_claims(struct task *task, struct load *l, uint32_t workers)
{
    ask(task, l, "UPDATE jobs SET claims = 0");
    struct task *clients =
        start_clients(task, l,
                      "BEGIN; UPDATE jobs SET claims = claims + 1 WHERE id = (SELECT id FROM jobs "
                      "WHERE claims = 0 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED); COMMIT",
                      workers, 0, 1);
    pause_for(task, 2 * SIM_SECOND);
    stop_clients(task, l, clients);
    double once = (double)ask(task, l, "SELECT count(*) FROM jobs WHERE claims = 1");
    expect(l, "claims that got no job of their own", (double)l->done_count - once, 0, 0);
    return once;
}

static void check_claims(struct task *task, struct load *l)
{
    ask(task, l, "CREATE TABLE jobs (id int PRIMARY KEY, claims int)");
    ask(task, l, "CREATE INDEX ON jobs (id) WHERE claims = 0");
    ask(task, l, "INSERT INTO jobs SELECT generate_series(1, 1000), 0");
    set_delays(l, 50 * SIM_MS, 50 * SIM_MS);
    double alone = count_claims(task, l, 1);
    expect(l, "claims of eight workers over those of one", count_claims(task, l, 8) / alone, 7, 9);
    set_delays(l, NEAR_NS, NEAR_NS);
}

/* The commit of the first job is replicated from 50 to 250 ms after the start. */
static void run_commit(struct task *task, void *arg)
{
    pause_for(task, 50 * SIM_MS);
    ask(task, arg, "COMMIT");
}

/* Each statement reaches the leader after 100 ms. It would get another answer if it waited. */
static void check_slow_commit(struct task *task, struct load *l)
{
    static const struct {
        uint32_t node;
        const char *clause, *answer;
    } cases[] = {
        {0, "id < 9 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED", "20"},
        {0, "id = 1 FOR KEY SHARE SKIP LOCKED", "10"},
        {0, "id = 1 FOR UPDATE NOWAIT", "55P03"},
        {1, "id = 1 FOR UPDATE SKIP LOCKED", ""},
    };
    set_delays(l, 100 * SIM_MS, 100 * SIM_MS);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct sql_client client = {.answer_ns = 60 * SIM_SECOND};
        ask(task, l, "UPDATE jobs SET claims = 0 WHERE id < 9");
        ask(task, l, "BEGIN; UPDATE jobs SET claims = 1 WHERE id = 1");
        work_ask(task, l->w->work, &client, cases[i].node, "BEGIN");
        struct task *end = task_spawn_joinable(task_core(task), TASK_TXN, "commit", run_commit, l);
        pause_for(task, cases[i].node ? 0 : 100 * SIM_MS);
        enum sql_result result =
            sql_run(task, &client, "SELECT 10 * id + claims FROM jobs WHERE %s", cases[i].clause);
        const char *answer = result == SQL_DONE ? sql_cell(&client, 0) : client.sqlstate;
        if (strcmp(answer, cases[i].answer) != 0)
            cluster_work_fail(l->w->work, "%s answers \"%s\"", cases[i].clause, answer);
        sql_done(&client);
        task_join(task, end);
    }
    set_delays(l, NEAR_NS, NEAR_NS);
}

static void count_recovery(struct log_observer *observer, enum log_level level, const char *event,
                           const struct log_field *fields)
{
    container_of(observer, struct load, observer)->recovery_count +=
        strcmp(event, "txn_recovered") == 0;
}

/* Without notices, a gateway that sends one resolve in each round trip falls behind. */
static void check_late_resolves(struct task *task, struct load *l)
{
    struct log *log = l->w->machines[0].node->runtime->env->log;
    ask(task, l, "CREATE TABLE spread (id uuid PRIMARY KEY, n int) WITH (tablets = 6)");
    int64_t *entries = &optimization_values[OPTIMIZATION_ID_concurrent_resolve_entries];
    int64_t *resolves = &optimization_values[OPTIMIZATION_ID_resolves_per_entry];
    int64_t usual_entries = *entries, usual_resolves = *resolves;
    *entries = *resolves = 1;
    optimization_values[OPTIMIZATION_ID_commit_notices] = 0;
    l->observer.see = count_recovery;
    struct log_observer *usual = atomic_exchange(&log->observer, &l->observer);
    set_delays(l, 20 * SIM_MS, NEAR_NS);
    struct task *writer = start_clients(
        task, l, "INSERT INTO spread SELECT gen_random_uuid(), 1 FROM generate_series(1, 20)", 8, 1,
        1);
    while (l->done_count < 100 && !l->w->result->failed) {
        if (ask(task, l, "SELECT sum(n) FROM spread") % 20)
            cluster_work_fail(l->w->work, "a query has seen part of a commit");
        pause_for(task, 20 * SIM_MS);
    }
    stop_clients(task, l, writer);
    set_delays(l, NEAR_NS, NEAR_NS);
    expect(l, "commits that are missing",
           (double)l->done_count - (double)ask(task, l, "SELECT count(*) / 20 FROM spread"), 0, 0);
    optimization_values[OPTIMIZATION_ID_commit_notices] = 1;
    *entries = usual_entries;
    *resolves = usual_resolves;
    atomic_store(&log->observer, usual);
    expect(l, "recoveries without a failure", (double)l->recovery_count, 0, 0);
}

static double count_entries(const struct load *l)
{
    struct store *store = l->w->machines[0].node->store;
    uint64_t count = 0;
    for (uint32_t id = 1; id <= store_group_count(store); id++)
        count += group_applied(store_group(store, id));
    return (double)count;
}

/* Each commit updates the same rows in three groups. */
static void check_hot_rows(struct task *task, struct load *l)
{
    enum { ROUND_TRIPS = 100, DELAY_NS = 5 * SIM_MS, ROWS = 20 };
    ask(task, l, "CREATE TABLE hot (id int PRIMARY KEY, n int) WITH (tablets = 3)");
    ask(task, l, "INSERT INTO hot SELECT generate_series(1, 20), 0; SELECT pg_sleep(10)");
    set_delays(l, DELAY_NS, DELAY_NS);
    double entries = count_entries(l);
    struct task *clients = start_clients(task, l, "UPDATE hot SET n = n + 1", 4, 0, 1);
    pause_for(task, UINT64_C(2) * DELAY_NS * ROUND_TRIPS);
    double commits = (double)l->done_count;
    entries = count_entries(l) - entries;
    stop_clients(task, l, clients);
    set_delays(l, NEAR_NS, NEAR_NS);
    expect(l, "round trips for which a commit holds its rows", ROUND_TRIPS / commits, 1, 1.5);
    expect(l, "log entries for each participant", entries / commits / 3, 1, 1.2);
    expect(l, "updates that are missing",
           (double)l->done_count * ROWS - (double)ask(task, l, "SELECT sum(n) FROM hot"), 0, 0);
}

/* The transaction has written the table, so the replicas of its own node cannot serve it. */
static void check_key_range(struct task *task, struct load *l)
{
    struct sql_client client = {.answer_ns = 60 * SIM_SECOND};
    ask(task, l, "CREATE TABLE wide (id int PRIMARY KEY, n int) WITH (tablets = 48)");
    ask(task, l, "INSERT INTO wide SELECT generate_series(1, 2000), 0; ANALYZE wide");
    work_ask(task, l->w->work, &client, 1, "BEGIN; UPDATE wide SET n = 1000 WHERE id = 105");
    double requests = sum_metric(l, METRIC_rpc_requests_sent);
    work_ask(task, l->w->work, &client, 1,
             "SELECT sum(id + n) FROM (SELECT * FROM wide WHERE id > 100 ORDER BY id LIMIT 10) s");
    expect(l, "requests for a key range of 48 tablets in three groups",
           sum_metric(l, METRIC_rpc_requests_sent) - requests, 1, 16);
    expect(l, "its sum", (double)sql_number(&client, 0), 2055, 2055);
    sql_done(&client);
}

static void run_checks(struct task *task, void *arg)
{
    struct load *l = arg;
    check_sequence(task, l, 2 * SIM_MS);
    check_sequence(task, l, 40 * SIM_MS);
    check_lock_queue(task, l);
    check_released_blocker(task, l);
    check_claims(task, l);
    check_slow_commit(task, l);
    check_late_resolves(task, l);
    check_hot_rows(task, l);
    check_key_range(task, l);
    fflush(stdout);
    sql_done(&l->admin);
    l->is_done = true;
}

static bool is_done(struct sim *sim, void *arg)
{
    return ((const struct load *)arg)->is_done;
}

void load_scene_run(struct world *w)
{
    struct load load = {.w = w, .admin.answer_ns = 60 * SIM_SECOND};
    sim_net_delay(w->sim, NEAR_NS, NEAR_NS);
    leaders_gather(w);
    sim_node_start(w->sim, w->n, run_checks, &load);
    if (!sim_run_until(w->sim, is_done, &load, 600 * SIM_SECOND))
        cluster_work_fail(w->work, "the clients did not end");
}
