/* cluster_regions_cut.c: cuts off each region in turn, while clients in all regions transfer money
 * in all partitions. Other clients change a reference table together with a table of another
 * region, and join the two. */
#include <assert.h>

#include "tests/sim/cluster/cluster_regions.h"

enum {
    SERVED_MS_MAX = 10000,
    CUT_MS = 12000,
    HEALED_MS = 12000,
    READERS = 4,
    TRANSFERS_MAX = 10000
};

struct cut_run {
    struct region_world *w;
    uint64_t cut_at;
    /* For each client of the transfers, when it last committed, and its longest wait in this
     * cut. */
    uint64_t served_at[REGION_MACHINES], gap_ns[REGION_MACHINES];
    bool is_acknowledged[TRANSFERS_MAX];
    int64_t acknowledged_count, rate, join_count;
    bool is_over;
};

struct worker {
    struct cut_run *run;
    uint32_t machine;
    struct task *fiber;
};

/* Returns false at the end of the run. A client whose last attempt has failed connects again. */
static bool prepare_attempt(struct region_client *client, const struct worker *worker,
                            bool has_failed, uint64_t pause_ms)
{
    do {
        regions_pause(client, pause_ms);
    } while (!worker->run->is_over && has_failed && !regions_connect(client, worker->machine));
    if (worker->run->is_over)
        sql_done(&client->c);
    return !worker->run->is_over;
}

static void note_served(struct cut_run *run, uint32_t machine)
{
    uint64_t now = sim_now(run->w->sim);
    uint64_t since = run->served_at[machine] > run->cut_at ? run->served_at[machine] : run->cut_at;
    if (now - since > run->gap_ns[machine])
        run->gap_ns[machine] = now - since;
    run->served_at[machine] = now;
}

/* The three nodes of a region use the three partitions. */
static void run_transfers(struct task *task, void *arg)
{
    const struct worker *worker = arg;
    struct cut_run *run = worker->run;
    struct region_client client = {.w = run->w, .task = task};
    for (bool is_done = false; prepare_attempt(&client, worker, !is_done, 200);) {
        uint32_t number = run->w->transfer_count++;
        is_done = regions_transfer(&client, "region", worker->machine % REGION_COUNT, number);
        if (!is_done)
            continue;
        assert(number < TRANSFERS_MAX);
        run->is_acknowledged[number] = true;
        run->acknowledged_count++;
        note_served(run, worker->machine);
    }
}

static void run_rate_changes(struct task *task, void *arg)
{
    const struct worker *worker = arg;
    struct region_client client = {.w = worker->run->w, .task = task};
    for (bool is_done = false; prepare_attempt(&client, worker, !is_done, 1300);) {
        is_done = sql_run(task, &client.c,
                          "UPDATE rates SET n = n + 1; "
                          "UPDATE mirror SET n = n + 1 RETURNING n") == SQL_DONE;
        if (is_done)
            worker->run->rate = sql_number(&client.c, 0);
    }
}

static void run_joins(struct task *task, void *arg)
{
    const struct worker *worker = arg;
    struct cut_run *run = worker->run;
    struct region_client client = {.w = run->w, .task = task};
    for (bool is_done = false; prepare_attempt(&client, worker, !is_done, 45);) {
        int64_t acknowledged = run->rate;
        /* A node of the other region has no reason to wait for `mirror`, and reads only `rates`. */
        is_done = sql_run(task, &client.c, "%s",
                          worker->machine / REGION_NODES == 2
                              ? "SELECT r.n, m.n FROM rates r JOIN mirror m USING (id)"
                              : "SELECT n, n FROM rates") == SQL_DONE;
        int64_t rate = sql_number(&client.c, 0), mirrored = sql_number(&client.c, 1);
        if (is_done && (rate != mirrored || rate < acknowledged))
            regions_fail(run->w, "node %u reads the rates %lld and %lld after %lld",
                         worker->machine + 1, (long long)rate, (long long)mirrored,
                         (long long)acknowledged);
        run->join_count += is_done;
    }
}

void regions_cut(struct region_world *w, uint32_t region)
{
    for (uint32_t a = 0; a < REGION_MACHINES; a++)
        for (uint32_t b = 0; b < REGION_MACHINES; b++)
            if ((a / REGION_NODES == region) != (b / REGION_NODES == region))
                sim_net_block(w->sim, a, b, true);
}

static void cut_region(struct region_client *client, struct cut_run *run, uint32_t region)
{
    for (uint32_t machine = 0; machine < REGION_MACHINES; machine++)
        run->gap_ns[machine] = 0;
    regions_cut(run->w, region);
    run->cut_at = sim_now(run->w->sim);
    regions_pause(client, CUT_MS);
    uint64_t longest_ns = 0;
    for (uint32_t machine = 0; machine < REGION_MACHINES; machine++) {
        if (machine / REGION_NODES == region)
            continue;
        note_served(run, machine);
        if (run->gap_ns[machine] > SERVED_MS_MAX * SIM_MS)
            regions_fail(run->w, "without %s, node %u does not commit in the partition of %s",
                         region_names[region], machine + 1, region_names[machine % REGION_COUNT]);
        longest_ns = run->gap_ns[machine] > longest_ns ? run->gap_ns[machine] : longest_ns;
    }
    printf("without %s: the longest time without a commit is %.1f s\n", region_names[region],
           (double)longest_ns / (double)SIM_SECOND);
    sim_net_heal(run->w->sim);
    regions_pause(client, HEALED_MS);
}

static void check_transfers(struct region_client *client, struct cut_run *run)
{
    regions_connect(client, 0);
    regions_must(client, "SELECT id FROM region_transfers");
    int64_t found = 0;
    for (uint32_t i = 0; i < client->c.n_rows; i++)
        found += run->is_acknowledged[sql_number(&client->c, i)];
    if (found != run->acknowledged_count)
        regions_fail(run->w, "only %lld of %lld acknowledged transfers remain", (long long)found,
                     (long long)run->acknowledged_count);
    regions_must(client,
                 "SELECT count(*) FROM region_accounts a WHERE abs(balance) <> (SELECT count(*) "
                 "FROM region_transfers t WHERE t.region = a.region AND payee %% %d = a.id %% %d)",
                 REGION_ACCOUNTS / 2, REGION_ACCOUNTS / 2);
    if (sql_number(&client->c, 0))
        regions_fail(run->w, "%s balances do not match the transfers", sql_cell(&client->c, 0));
    if (!run->rate || !run->join_count)
        regions_fail(run->w, "the reference table was not used");
    printf("%lld acknowledged transfers remain; %lld reads saw %lld changes of a reference table\n",
           (long long)run->acknowledged_count, (long long)run->join_count, (long long)run->rate);
}

void regions_check_cuts(struct region_client *client)
{
    struct cut_run run = {.w = client->w};
    struct worker workers[REGION_MACHINES + READERS + 1];
    const uint32_t count = sizeof workers / sizeof *workers;
    for (uint32_t i = 0; i < count; i++) {
        bool transfers = i < REGION_MACHINES, writes = i + 1 == count;
        workers[i] = (struct worker){&run, transfers ? i : writes ? 1 : i - READERS};
        task_fn *fn = transfers ? run_transfers : writes ? run_rate_changes : run_joins;
        workers[i].fiber =
            task_spawn_joinable(task_core(client->task), TASK_TXN, "client", fn, &workers[i]);
    }
    regions_pause(client, 3000);
    for (uint32_t region = 0; region < REGION_COUNT; region++)
        cut_region(client, &run, region);
    run.is_over = true;
    for (uint32_t i = 0; i < count; i++)
        task_join(client->task, workers[i].fiber);
    check_transfers(client, &run);
}
