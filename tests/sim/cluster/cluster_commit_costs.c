/* cluster_commit_costs.c: checks that the batching of transactions.md, C9 and C10, saves WAL syncs
 * and does not make transactions wait.
 *
 * Node 1 leads all groups. Its clients update rows in several groups, first without and then with
 * the batching. The syncs of all nodes and the simulated time of the two runs are compared.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/runtime/fan_out.h"
#include "server/node/node.h"
#include "storage/lsm/lsm.h"
#include "storage/tablet/store.h"
#include "storage/wal/wal.h"
#include "tests/sim/cluster/cluster_world.h"

#define NEAR_NS (50 * SIM_US)
#define FAR_NS (2 * SIM_MS)

enum {
    TRANSACTIONS = 160,
    ROWS = 4, /* The rows that one transaction updates. */
};

struct cost_case {
    const char *name;
    uint32_t client_count;
    uint32_t row_set_count; /* The transactions take turns on this many sets of rows. */
    uint32_t pause_us_max;  /* A client pauses for a random time before each COMMIT. */
    bool swaps_links;       /* One follower is far away, and halfway through it is the other. */
    uint64_t sync_percent_max, time_percent_max;
};

static const struct cost_case cases[] = {
    {"separate rows", 8, TRANSACTIONS, 16000, false, 55, 120},
    {"the same rows", 4, 1, 0, false, 90, 140},
    {"one client", 1, 1, 0, false, 90, 140},
    {"a far follower", 1, TRANSACTIONS, 0, true, 90, 125},
};

struct cost {
    uint64_t syncs, ns;
};

struct cost_run {
    struct world *w;
    const struct cost_case *c;
    uint32_t started_count;
    bool is_done;
};

uint64_t commit_costs_count_syncs(const struct world *w)
{
    uint64_t syncs = 0;
    for (uint32_t i = 0; i < w->n; i++) {
        struct wal_stats log;
        struct lsm_node_stats tablets;
        store_stats_get(w->machines[i].node->store, &log, &tablets);
        syncs += log.syncs;
    }
    return syncs;
}

static void set_far_follower(struct world *w, uint32_t far)
{
    for (uint32_t i = 1; i < w->n; i++) {
        uint64_t ns = i == far ? FAR_NS : NEAR_NS;
        sim_net_link_delay(w->sim, 0, i, ns, ns);
    }
}

static int run_client(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct cost_run *r = arg;
    struct sql_client client = {.answer_ns = 60 * SIM_SECOND};
    struct prng prng;
    int code = 0;
    prng_init(&prng, index);
    while (!code && r->started_count < TRANSACTIONS && !r->w->result->failed) {
        uint32_t number = r->started_count++;
        if (r->c->swaps_links)
            set_far_follower(r->w, number < TRANSACTIONS / 2 ? 1 : 2);
        work_ask(task, r->w->work, &client, 0, "BEGIN");
        for (uint32_t i = 0; i < ROWS; i++) {
            uint32_t id = number % r->c->row_set_count * ROWS + i;
            if (sql_run(task, &client, "UPDATE t SET n = n + 1 WHERE id = %u", id) != SQL_DONE)
                cluster_work_fail(r->w->work, "%s %s", client.sqlstate, client.message);
        }
        code = task_sleep(task, prng_below(&prng, r->c->pause_us_max + 1) * SIM_US, err);
        if (sql_run(task, &client, "COMMIT") != SQL_DONE)
            cluster_work_fail(r->w->work, "%s %s", client.sqlstate, client.message);
    }
    sql_done(&client);
    return code;
}

static struct cost measure(struct task *task, struct cost_run *r, bool is_batched)
{
    struct err err;
    struct cost before = {commit_costs_count_syncs(r->w), sim_now(r->w->sim)};
    optimization_values[OPTIMIZATION_ID_lazy_resolution] = is_batched;
    optimization_values[OPTIMIZATION_ID_batched_spare_appends] = is_batched;
    r->started_count = 0;
    if (fan_out(task, "client", r->c->client_count, run_client, r, &err))
        cluster_work_fail(r->w->work, "%s", err.message);
    return (struct cost){commit_costs_count_syncs(r->w) - before.syncs,
                         sim_now(r->w->sim) - before.ns};
}

static void run_cases(struct task *task, void *arg)
{
    struct cost_run *r = arg;
    struct sql_client client = {.answer_ns = 60 * SIM_SECOND};
    work_ask(task, r->w->work, &client, 0,
             "CREATE TABLE t (id int PRIMARY KEY, n int) WITH (tablets = 6)");
    work_ask(task, r->w->work, &client, 0, "INSERT INTO t SELECT generate_series(0, 999), 0");
    for (r->c = cases; r->c < cases + sizeof cases / sizeof *cases; r->c++) {
        struct cost plain = measure(task, r, false);
        struct cost batched = measure(task, r, true);
        if (r->w->result->failed)
            break;
        unsigned long long syncs = 100 * batched.syncs / plain.syncs;
        unsigned long long time = 100 * batched.ns / plain.ns;
        printf("%-16s %3llu%% of the syncs, %3llu%% of the time\n", r->c->name, syncs, time);
        if (syncs > r->c->sync_percent_max || time > r->c->time_percent_max)
            cluster_work_fail(r->w->work, "the case \"%s\" exceeds its limits", r->c->name);
    }
    fflush(stdout);
    sql_done(&client);
    r->is_done = true;
}

static bool is_done(struct sim *sim, void *arg)
{
    return ((const struct cost_run *)arg)->is_done;
}

void commit_costs_run(struct world *w)
{
    struct cost_run run = {.w = w};
    sim_net_delay(w->sim, NEAR_NS, NEAR_NS);
    leaders_gather(w);
    sim_node_start(w->sim, w->n, run_cases, &run);
    if (!sim_run_until(w->sim, is_done, &run, 600 * SIM_SECOND))
        cluster_work_fail(w->work, "the transactions did not end");
}
