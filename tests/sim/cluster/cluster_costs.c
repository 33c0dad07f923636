/* cluster_costs.c: prints what the transactions of tests/bench/costs cost a sharded cluster.
 *
 * The tables have six tablets, and each of the three nodes leads one data group. The transactions
 * are divided evenly among the nodes. They run first one at a time, so that nothing is batched, and
 * then in several clients at once. The counts are sums over all nodes, for one transaction. They
 * include heartbeats, but neither logins nor planning. test_costs.sh compares them with its table.
 */
#include <stdio.h>
#include <string.h>

#include "base/metric.h"
#include "base/runtime/fan_out.h"
#include "server/node/node.h"
#include "tests/sim/cluster/cluster_world.h"
#include "tests/sim/cluster/pgbench_script.h"
#include "tests/sim/cluster/sql_script.h"

#define FOLDER "tests/bench/costs/"
#define DELAY_NS (50 * SIM_US)
#define ANSWER_NS (60 * SIM_SECOND)

enum { TABLETS = 6, CLIENTS_MAX = 9, WARM_UP_RUNS = 8 };

enum expense { EXPENSE_REQUESTS, EXPENSE_ONE_WAY, EXPENSE_SENDS, EXPENSE_SYNCS, EXPENSE_COUNT };
static const char *const expense_names[EXPENSE_COUNT] = {"requests", "one_way", "sends", "syncs"};

struct cost_case {
    const char *name, *path;
    uint32_t transaction_count;
    bool is_concurrent;
};

static const struct cost_case cases[] = {
    {"sharded_select", FOLDER "select.pgbench", 900, false},
    {"sharded_tpcb", FOLDER "tpcb.pgbench", 450, false},
    {"sharded_sysbench", FOLDER "sysbench.pgbench", 90, false},
    {"concurrent_tpcb", FOLDER "tpcb.pgbench", 900, true},
};

struct cost_run {
    struct world *w;
    struct pgbench_script scripts[CLIENTS_MAX];
    uint32_t runs_per_client;
    bool is_done;
};

struct costs {
    int64_t counts[EXPENSE_COUNT];
};

static struct costs count_costs(const struct world *w)
{
    struct costs sum = {.counts[EXPENSE_SYNCS] = (int64_t)commit_costs_count_syncs(w)};
    for (uint32_t i = 0; i < w->n; i++) {
        const struct metrics *metrics = w->machines[i].node->runtime->metrics;
        sum.counts[EXPENSE_REQUESTS] += metric_total(metrics, METRIC_rpc_requests_sent);
        sum.counts[EXPENSE_ONE_WAY] += metric_total(metrics, METRIC_rpc_oneway_sent);
        for (uint32_t to = 0; to < w->n; to++)
            sum.counts[EXPENSE_SENDS] += (int64_t)sim_net_write_count(w->sim, i, to);
    }
    return sum;
}

static void load_tables(struct task *task, struct world *w, const char *path)
{
    const struct sql_variable variables[] = {{"tablets", TABLETS}, {0}};
    struct buf statements = {0};
    if (!sql_script_read(path, variables, &statements))
        cluster_work_fail(w->work, "could not read %s", path);

    struct sql_client client = {.answer_ns = ANSWER_NS};
    for (size_t at = 0; at < statements.len;) {
        const char *text = (const char *)statements.data + at;
        work_ask(task, w->work, &client, 0, text);
        at += strlen(text) + 1;
    }
    sql_done(&client);
    buf_done(&statements);
}

static void repeat_script(struct task *task, struct cost_run *r, uint32_t index, uint32_t count)
{
    struct pgbench_script *script = &r->scripts[index];
    for (uint32_t i = 0; i < count && !r->w->result->failed; i++) {
        if (!pgbench_script_run(task, script))
            cluster_work_fail(r->w->work, "%s: %s %s", script->path, script->client.sqlstate,
                              script->client.message);
    }
}

static void open_client(struct task *task, struct cost_run *r, uint32_t index, const char *path)
{
    struct pgbench_script *script = &r->scripts[index];
    *script = (struct pgbench_script){.path = path,
                                      .client.answer_ns = ANSWER_NS,
                                      .variables = {{"first_client", 1}, {"client_id", index}}};
    prng_init(&script->prng, index); /* The keys do not depend on the seed. */

    work_ask(task, r->w->work, &script->client, index % CLUSTER_NODES, "SELECT 1");
    repeat_script(task, r, index, WARM_UP_RUNS);
}

static int run_client(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct cost_run *r = arg;
    repeat_script(task, r, index, r->runs_per_client);
    return 0;
}

static void measure(struct task *task, struct cost_run *r, const struct cost_case *c)
{
    uint32_t client_count = c->is_concurrent ? CLIENTS_MAX : CLUSTER_NODES;
    r->runs_per_client = c->transaction_count / client_count;
    for (uint32_t i = 0; i < client_count; i++)
        open_client(task, r, i, c->path);

    struct err err;
    struct costs before = count_costs(r->w);
    if (!c->is_concurrent) {
        for (uint32_t i = 0; i < client_count; i++)
            repeat_script(task, r, i, r->runs_per_client);
    } else if (fan_out(task, "client", client_count, run_client, r, &err)) {
        cluster_work_fail(r->w->work, "%s", err.message);
    }
    struct costs after = count_costs(r->w);

    for (enum expense kind = 0; kind < EXPENSE_COUNT && !r->w->result->failed; kind++)
        printf("%s %s %.2f\n", c->name, expense_names[kind],
               (double)(after.counts[kind] - before.counts[kind]) / c->transaction_count);
    for (uint32_t i = 0; i < client_count; i++)
        sql_done(&r->scripts[i].client);
}

static void run_cases(struct task *task, void *arg)
{
    struct cost_run *r = arg;
    load_tables(task, r->w, FOLDER "bank.sql");
    load_tables(task, r->w, FOLDER "sbtest.sql");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        measure(task, r, &cases[i]);
    fflush(stdout);
    r->is_done = true;
}

static bool is_done(struct sim *sim, void *arg)
{
    return ((const struct cost_run *)arg)->is_done;
}

void costs_run(struct world *w)
{
    w->memtable_bytes = 0; /* The nodes use the default instead of a drawn size. */
    sim_net_delay(w->sim, DELAY_NS, DELAY_NS);
    for (int seconds = 0; seconds < 60 && !leaders_spread(w); seconds++)
        sim_run_for(w->sim, SIM_SECOND);

    struct cost_run run = {.w = w};
    sim_node_start(w->sim, w->n, run_cases, &run);
    if (!sim_run_until(w->sim, is_done, &run, 600 * SIM_SECOND))
        cluster_work_fail(w->work, "the transactions did not end");
    if (!leaders_spread(w))
        cluster_work_fail(w->work, "the leaders did not stay in their places");
}
