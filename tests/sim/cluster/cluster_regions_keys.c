/* cluster_regions_keys.c: checks foreign keys to a reference table without locks (transactions.md,
 * U8 and U9). */
#include <string.h>

#include "tests/sim/cluster/cluster_regions.h"

enum {
    LEASE_MS = 2500,
    RENEWED_MS = 1500,
    IAD_MACHINE = 2 * REGION_NODES,
};

/* An insert into a table of iad, which runs beside the main client. */
struct insert {
    struct region_client client;
    uint32_t plan;
    struct task *fiber;
    bool has_ended, has_committed;
};

static void run_insert(struct task *task, void *arg)
{
    struct insert *insert = arg;
    struct sql_client *c = &insert->client.c;
    uint32_t id = insert->plan * REGION_MACHINES + insert->client.machine;
    insert->client.task = task;
    regions_connect(&insert->client, insert->client.machine);
    insert->has_committed =
        sql_run(task, c, "INSERT INTO claims VALUES (%u, %u)", id, insert->plan) == SQL_DONE;
    insert->has_ended = true;
    if (!insert->has_committed && strcmp(c->sqlstate, "23503") != 0)
        regions_fail(insert->client.w, "an insert fails with %s: %s", c->sqlstate, c->message);
    sql_done(c);
}

static void start_insert(const struct region_client *client, struct insert *insert,
                         uint32_t machine, uint32_t plan)
{
    *insert = (struct insert){.client = {.w = client->w, .machine = machine}, .plan = plan};
    insert->fiber =
        task_spawn_joinable(task_core(client->task), TASK_TXN, "insert", run_insert, insert);
}

/* The nodes include the leader, followers, and nodes without a replica. */
static void check_waits(struct region_client *client)
{
    enum { RUNS = 6 };
    for (uint32_t i = 0; i < REGION_MACHINES * RUNS; i++) {
        if (i % RUNS == 0)
            regions_connect(client, i / RUNS);
        client->c.extended = i % 2;
        double ms = regions_must(client, "INSERT INTO contracts_%s VALUES (100), (101), (102)",
                                 region_names[client->machine / REGION_NODES]);
        if (ms >= regions_round_trip_ms(0, 1))
            regions_fail(client->w, "a key check takes %.1f ms through node %u", ms,
                         client->machine + 1);
    }
    client->c.extended = false;
}

static void delay_ams_to_iad(struct region_world *w, uint64_t ms)
{
    for (uint32_t to = IAD_MACHINE; to < REGION_MACHINES; to++)
        sim_net_link_delay(w->sim, REGION_NODES, to, ms * SIM_MS, ms * SIM_MS + 100 * SIM_US);
}

/* An insert from ams checks its key, and sends its COMMIT over a slow link. Meanwhile the client
 * removes the key, which must succeed exactly if the COMMIT misses its deadline. */
static void race(struct region_client *client, const char *removal, uint32_t plan, bool is_late)
{
    enum { SLOW_LINK_MS = 400, LATE_LINK_MS = 900, CHECKED_MS = 50 };
    struct insert insert;
    regions_must(client, "BEGIN; INSERT INTO claims VALUES (%u)",
                 plan * REGION_MACHINES + REGION_NODES);
    start_insert(client, &insert, REGION_NODES, plan);
    regions_pause(client, RENEWED_MS);

    /* The insert has been waiting for this transaction's row. */
    delay_ams_to_iad(client->w, is_late ? LATE_LINK_MS : SLOW_LINK_MS);
    regions_must(client, "ROLLBACK");
    regions_pause(client, CHECKED_MS);
    bool is_removed =
        sql_run(client->task, &client->c, "%s WHERE id = %u", removal, plan) == SQL_DONE;
    delay_ams_to_iad(client->w, regions_round_trip_ms(1, 2) / 2);
    task_join(client->task, insert.fiber);

    if (is_removed != is_late || insert.has_committed == is_late)
        regions_fail(client->w, "the removal of plan %u %s, and the insert %s", plan,
                     is_removed ? "commits" : "fails", insert.has_committed ? "commits" : "fails");
}

static void check_row_lock(struct region_client *client)
{
    struct insert inserts[REGION_COUNT];
    regions_pause(client, RENEWED_MS);
    regions_must(client, "BEGIN; SELECT FROM plans WHERE id = 100 FOR UPDATE");
    regions_pause(client, RENEWED_MS);
    for (uint32_t i = 0; i < REGION_COUNT; i++)
        start_insert(client, &inserts[i], i * REGION_NODES, 100);
    regions_pause(client, RENEWED_MS);
    for (uint32_t i = 0; i < REGION_COUNT; i++)
        if (inserts[i].has_ended)
            regions_fail(client->w, "a key check in %s ignores FOR UPDATE", region_names[i]);

    regions_must(client, "COMMIT");
    for (uint32_t i = 0; i < REGION_COUNT; i++)
        task_join(client->task, inserts[i].fiber);
}

void regions_check_keys(struct region_client *client)
{
    regions_connect(client, 0);
    regions_must(client, "CREATE TABLE plans (id int PRIMARY KEY) "
                         "WITH (reference = true, tablets = 2) TABLESPACE region_fra");
    regions_must(client, "INSERT INTO plans SELECT generate_series(0, 102)");
    for (uint32_t i = 0; i < REGION_COUNT; i++)
        regions_must(client,
                     "CREATE TABLE contracts_%s (plan int REFERENCES plans) TABLESPACE zone_%s",
                     region_names[i], region_names[i]);
    regions_must(client, "CREATE TABLE claims (id int PRIMARY KEY, plan int REFERENCES plans) "
                         "WITH (tablets = 1) TABLESPACE zone_iad");
    regions_pause(client, LEASE_MS);
    check_waits(client);

    regions_connect(client, 0);
    race(client, "DELETE FROM plans", 0, false);
    race(client, "UPDATE plans SET id = -id", 1, false);
    race(client, "DELETE FROM plans", 2, true);
    race(client, "UPDATE plans SET id = -id", 3, true);
    check_row_lock(client);
}
