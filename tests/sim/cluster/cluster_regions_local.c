/* cluster_regions_local.c: checks which transactions and reads stay in their region. */
#include <string.h>

#include "tests/sim/cluster/cluster_regions.h"

enum {
    LOCAL_MS_MAX = 25, /* This is less than any round trip, or a message from the clock service. */
    IDLE_MS = 7000,    /* Groups are quiescent after this time, and promises have expired. */
    LEASE_MS = 2500,   /* The replicas hold the leases of a reference table after this time. */
};

static void expect_time(const struct region_client *client, const char *what, double ms,
                        uint32_t wanted_ms)
{
    if (ms < wanted_ms || ms > wanted_ms + LOCAL_MS_MAX)
        regions_fail(client->w, "%s takes %.1f ms through node %u instead of about %u", what, ms,
                     client->machine + 1, wanted_ms);
}

static void expect_number(const struct region_client *client, int64_t wanted)
{
    if (client->c.n_rows != 1 || sql_number(&client->c, 0) != wanted)
        regions_fail(client->w, "node %u answers \"%s\" instead of %lld", client->machine + 1,
                     sql_cell(&client->c, 0), (long long)wanted);
}

/* Runs transfers through each node of the region. The very first follows a pause. */
static void check_transfers(struct region_client *client, const char *kind, uint32_t region,
                            uint32_t wanted_ms)
{
    enum { RUNS = 6 }; /* Plans are shared and statements forwarded after a few runs. */
    double slowest_ms = 0;
    for (uint32_t i = 0; i < REGION_NODES * RUNS; i++) {
        if (i % RUNS == 0)
            regions_connect(client, region * REGION_NODES + i / RUNS);
        client->c.extended = i % 2;
        uint64_t start = sim_now(client->w->sim);
        if (!regions_transfer(client, kind, region, client->w->transfer_count++))
            regions_fail(client->w, "a transfer has failed: %s", client->c.message);
        double ms = (double)(sim_now(client->w->sim) - start) / (double)SIM_MS;
        expect_time(client, "a transfer", ms, wanted_ms);
        slowest_ms = ms > slowest_ms ? ms : slowest_ms;
    }
    client->c.extended = false;
    printf("survive = '%s', %s: the slowest transfer takes %.1f ms\n", kind, region_names[region],
           slowest_ms);
}

/* Each of these statements could use any partition, unless it is planned for its values. */
static void check_statements(struct region_client *client)
{
    static const char *const statements[] = {
        "INSERT INTO zone_accounts VALUES ('ams', 100), ('ams', 101), ('ams', 102)",
        "INSERT INTO zone_accounts VALUES ('ams', 100) ON CONFLICT (id, region) DO UPDATE "
        "SET currency = 2 RETURNING id",
        "EXECUTE balance('ams', 100)",
        "SELECT * FROM zone_accounts WHERE region = 'ams' AND id = 100 FOR UPDATE",
        "INSERT INTO zone_transfers SELECT 'ams', -id, id FROM zone_accounts "
        "WHERE region = 'ams' AND id >= 100",
        "SELECT count(*) FROM zone_accounts a JOIN zone_transfers t "
        "ON t.region = a.region AND payee = a.id WHERE a.region = 'ams'",
        "SELECT pay('ams', 100)",
        "DELETE FROM zone_transfers WHERE region = 'ams' AND id < 0",
        "DELETE FROM zone_accounts WHERE region = 'ams' AND id >= 100",
    };
    regions_connect(client, REGION_NODES);
    regions_must(client, "CREATE FUNCTION pay(r text, n int) RETURNS void LANGUAGE plpgsql AS $$ "
                         "BEGIN UPDATE zone_accounts SET currency = 3 WHERE region = r AND id = n; "
                         "INSERT INTO zone_transfers VALUES (r, -1, n); END $$");
    regions_must(client, "PREPARE balance AS SELECT balance FROM zone_accounts "
                         "WHERE region = $1 AND id = $2");
    for (uint32_t run = 0; run < 6; run++)
        for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
            expect_time(client, statements[i], regions_must(client, "%s", statements[i]), 0);
}

/* The referring row is in the twin partition, or in one of another region if there is no twin. */
static void check_referrers(struct region_client *client)
{
    regions_must(client, "CREATE TABLE cards (region text, payee int, "
                         "FOREIGN KEY (payee, region) REFERENCES zone_accounts) "
                         "PARTITION BY LIST (region); "
                         "CREATE TABLE cards_ams PARTITION OF cards FOR VALUES IN ('ams'); "
                         "CREATE TABLE cards_rest PARTITION OF cards FOR VALUES IN ('fra', 'iad'); "
                         "INSERT INTO zone_accounts VALUES ('ams', 200), ('fra', 200); "
                         "INSERT INTO cards VALUES ('ams', 200), ('fra', 200)");
    for (uint32_t region = 0; region < 2; region++) {
        sql_run(client->task, &client->c,
                "DELETE FROM zone_accounts WHERE region = '%s' AND id = 200", region_names[region]);
        if (strcmp(client->c.sqlstate, "23503") != 0)
            regions_fail(client->w, "a referenced row is deleted: %s", client->c.message);
    }
    regions_must(client, "DROP TABLE cards; DELETE FROM zone_accounts WHERE id = 200");
    regions_pause(client, 1000);
}

static void check_reference_reads(struct region_client *client, int64_t rate)
{
    for (uint32_t machine = 0; machine < REGION_MACHINES; machine++) {
        const char *region = region_names[machine / REGION_NODES];
        regions_connect(client, machine);
        expect_time(client, "a read of a reference table",
                    regions_must(client, "SELECT n FROM rates WHERE id = 1"), 0);
        expect_number(client, rate);
        double ms = regions_must(client,
                                 "SELECT sum(n) FROM zone_accounts a JOIN rates r "
                                 "ON r.id = a.currency WHERE region = '%s'",
                                 region);
        expect_time(client, "a join with a reference table", ms, 0);
        expect_number(client, rate * REGION_ACCOUNTS);
        ms = regions_must(client,
                          "BEGIN; UPDATE zone_accounts a SET currency = r.id FROM rates r "
                          "WHERE r.id = a.currency AND region = '%s' AND a.id = %u; "
                          "SELECT n FROM rates; COMMIT",
                          region, machine);
        expect_time(client, "an update that reads a reference table", ms, 0);
    }
}

/* Returns how long the last of many reads of an ordinary table takes. */
static double read_repeatedly(struct region_client *client, const char *table, uint32_t count)
{
    double ms = 0;
    for (uint32_t i = 0; i < count; i++) {
        regions_pause(client, 40);
        ms = regions_must(client, "SELECT n FROM %s WHERE id = 1", table);
    }
    return ms;
}

static void check_ordinary_reads(struct region_client *client)
{
    for (uint32_t machine = 2 * REGION_NODES; machine < REGION_MACHINES; machine++) {
        regions_connect(client, machine);
        expect_time(client, "a read under a lease", read_repeatedly(client, "notes", 20), 0);
    }
    /* The write ends the leases, and none is granted for a second. */
    for (uint32_t machine = 2 * REGION_NODES; machine < REGION_MACHINES; machine++) {
        regions_connect(client, machine);
        regions_must(client, "UPDATE notes SET n = %u", machine);
        regions_must(client, "SELECT n FROM notes WHERE id = 1");
        expect_number(client, machine);
        regions_must(client, "SET max_read_staleness = '5s'");
        expect_time(client, "a stale read", read_repeatedly(client, "notes", 4), 0);
    }
}

/* A cursor needs a final snapshot while transfers in several groups are undecided. */
static void run_transfers(struct task *task, void *arg)
{
    struct region_client client = {.w = arg, .task = task};
    regions_connect(&client, REGION_NODES);
    for (uint32_t i = 0; i < 40; i++)
        if (!regions_transfer(&client, "zone", 1, client.w->transfer_count++))
            regions_fail(client.w, "a transfer has failed: %s", client.c.message);
    sql_done(&client.c);
}

static void check_final_snapshots(struct region_client *client)
{
    regions_connect(client, REGION_NODES + 1);
    struct task *writer =
        task_spawn_joinable(task_core(client->task), TASK_TXN, "writer", run_transfers, client->w);
    for (uint32_t i = 0; i < 40; i++) {
        double ms = regions_must(client, "SELECT sum(balance + (random() * 0)::int) "
                                         "FROM zone_accounts WHERE region = 'ams'");
        expect_number(client, 0);
        if (ms >= regions_round_trip_ms(1, 2) / 2.0)
            regions_fail(client->w, "a final snapshot takes %.1f ms", ms);
    }
    task_join(client->task, writer);
}

void regions_check_local(struct region_client *client)
{
    /* The clock service is then as far from ams as it can be. */
    regions_must(client, "ALTER SYSTEM SET preferred_leader_region = 'iad'");
    regions_must(client, "ALTER SYSTEM SET rebalance_delay = 1000");
    regions_pause(client, 20000);
    regions_must(client, "ALTER SYSTEM RESET rebalance_delay");
    regions_pause(client, IDLE_MS);
    for (uint32_t region = 0; region < REGION_COUNT; region++) {
        check_transfers(client, "zone", region, 0);
        check_transfers(client, "region", region, regions_round_trip_ms(region, !region));
    }
    check_statements(client);
    check_referrers(client);
    check_final_snapshots(client);
    check_reference_reads(client, 0);
    regions_connect(client, 0);
    expect_time(client, "a write to a reference table",
                regions_must(client, "UPDATE rates SET n = 5"), regions_round_trip_ms(0, 2));
    regions_pause(client, LEASE_MS);
    check_reference_reads(client, 5);
    check_ordinary_reads(client);

    regions_connect(client, 0);
    regions_must(client, "ALTER TABLE rates RESET (reference)");
    regions_pause(client, 2 * LEASE_MS);
    expect_time(client, "a write to a former reference table",
                regions_must(client, "UPDATE rates SET n = 0"), 0);
    regions_must(client, "ALTER TABLE rates SET (reference)");
    regions_pause(client, LEASE_MS);
    check_reference_reads(client, 0);
}
