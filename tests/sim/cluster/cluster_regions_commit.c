/* cluster_regions_commit.c: cuts off fra while commits that also write elsewhere are at all their
 * stages. The other tables must stay in use, and each commit must be atomic (transactions.md, C11
 * to C13). */
#include <string.h>

#include "server/node/node.h"
#include "storage/kv_fence.h"
#include "tests/sim/cluster/cluster_regions.h"

enum {
    MOMENT_COUNT = 12,
    MOMENT_MS = 40,
    WRITER_COUNT = 4 * MOMENT_COUNT, /* Each moment has two tables, and gateways on both sides. */
    FIRST_COMMIT_MS = 2000,
    CUT_AT_MS = FIRST_COMMIT_MS + (MOMENT_COUNT - 2) * MOMENT_MS,
    NOTICED_MS = 8000,
    IAD_MACHINE = 2 * REGION_NODES,
};

struct writer {
    struct region_world *w;
    struct task *fiber;
    uint32_t id;
    bool has_ended, has_committed;
};

static bool is_in_fra(const struct writer *writer)
{
    return writer->id & 2;
}

static void run_writer(struct task *task, void *arg)
{
    struct writer *writer = arg;
    struct region_client client = {.w = writer->w, .task = task};
    uint64_t start = sim_now(client.w->sim);
    regions_connect(&client, is_in_fra(writer) ? 0 : IAD_MACHINE);
    regions_must(&client, "BEGIN; INSERT INTO half_fra VALUES (%u); INSERT INTO %s VALUES (%u)",
                 writer->id, writer->id & 1 ? "half_iad" : "half_wide", writer->id);

    uint32_t commit_ms = FIRST_COMMIT_MS + writer->id / 4 * MOMENT_MS;
    regions_pause(&client, commit_ms - (sim_now(client.w->sim) - start) / SIM_MS);
    writer->has_committed = sql_run(task, &client.c, "COMMIT") == SQL_DONE;
    writer->has_ended = true;
    bool is_aborted = strcmp(client.c.sqlstate, "40001") == 0;
    if (!writer->has_committed && !is_aborted && !is_in_fra(writer))
        regions_fail(client.w, "a commit fails with %s: %s", client.c.sqlstate, client.c.message);
    sql_done(&client.c);
}

/* Returns a bit for each ID that the query returns. */
static uint64_t read_ids(struct region_client *client, const char *query)
{
    uint64_t ids = 0;
    regions_must(client, "%s", query);
    for (uint32_t i = 0; i < client->c.n_rows; i++)
        ids |= UINT64_C(1) << sql_number(&client->c, i);
    return ids;
}

void regions_check_commits(struct region_client *client)
{
    regions_connect(client, IAD_MACHINE);
    regions_must(client, "CREATE TABLE half_fra (id int PRIMARY KEY) TABLESPACE zone_fra; "
                         "CREATE TABLE half_iad (id int PRIMARY KEY) TABLESPACE zone_iad; "
                         "CREATE TABLE half_wide (id int PRIMARY KEY) TABLESPACE region_iad");
    struct writer writers[WRITER_COUNT];
    for (uint32_t i = 0; i < WRITER_COUNT; i++) {
        writers[i] = (struct writer){.w = client->w, .id = i};
        writers[i].fiber = task_spawn_joinable(task_core(client->task), TASK_TXN, "writer",
                                               run_writer, &writers[i]);
    }

    regions_pause(client, CUT_AT_MS);
    regions_cut(client->w, 0);
    regions_pause(client, NOTICED_MS);
    for (uint32_t i = 0; i < WRITER_COUNT; i++)
        if (!writers[i].has_ended && !is_in_fra(&writers[i]))
            regions_fail(client->w, "commit %u waits for the lost region", i);
    uint64_t ids = read_ids(client, "DELETE FROM half_iad RETURNING id");
    ids |= read_ids(client, "DELETE FROM half_wide RETURNING id");

    sim_net_heal(client->w->sim);
    uint32_t committed_count = 0;
    for (uint32_t i = 0; i < WRITER_COUNT; i++) {
        task_join(client->task, writers[i].fiber);
        committed_count += writers[i].has_committed;
        if (writers[i].has_committed != (ids >> i & 1))
            regions_fail(client->w, "commit %u has reported the wrong outcome", i);
    }
    if (read_ids(client, "TABLE half_fra") != ids)
        regions_fail(client->w, "the commits have other outcomes in fra");
    if (!committed_count || committed_count == WRITER_COUNT)
        regions_fail(client->w, "the cut has missed the commits");
    printf("%u of %d transactions commit while fra is lost\n", committed_count, WRITER_COUNT);
}

/* ---- a commit that would outlast a move ---- */

enum { AMS_MACHINE = REGION_NODES, SETTLED_MS = 15000, MOVED_MS = 15000 };

/* Without this lease, a commit waits after it has chosen the groups that decide it. */
static void set_write_lease(struct region_world *w, uint64_t until_ns)
{
    kv_fence_set_lease(w->machines[IAD_MACHINE].node->sql.kv, until_ns);
}

static void commit_without_lease(struct task *task, void *arg)
{
    struct writer *writer = arg;
    struct region_client client = {.w = writer->w, .task = task};
    regions_connect(&client, IAD_MACHINE);
    regions_must(&client, "BEGIN; INSERT INTO staying VALUES (1); INSERT INTO moving VALUES (1)");
    set_write_lease(client.w, KV_LEASE_EXPIRED);
    writer->has_committed = sql_run(task, &client.c, "COMMIT") == SQL_DONE;
    writer->has_ended = true;
    sql_done(&client.c);
}

void regions_check_stalled_commit(struct region_client *client)
{
    regions_connect(client, AMS_MACHINE);
    regions_must(client, "CREATE TABLESPACE entering LOCATION '' "
                         "WITH (regions = 'fra,ams,iad', survive = 'region')");
    regions_must(client, "CREATE TABLE moving (id int PRIMARY KEY) TABLESPACE entering; "
                         "CREATE TABLE staying (id int PRIMARY KEY) TABLESPACE region_ams");
    regions_pause(client, SETTLED_MS);

    struct writer writer = {.w = client->w};
    writer.fiber = task_spawn_joinable(task_core(client->task), TASK_TXN, "writer",
                                       commit_without_lease, &writer);
    regions_pause(client, FIRST_COMMIT_MS);
    regions_must(client, "ALTER TABLESPACE entering SET (regions = 'fra', survive = 'zone')");
    regions_pause(client, MOVED_MS);
    if (writer.has_ended)
        regions_fail(client->w, "the commit has not stalled");

    regions_cut(client->w, 0);
    set_write_lease(client->w, KV_LEASE_NOT_NEEDED);
    regions_pause(client, NOTICED_MS);
    bool has_row = read_ids(client, "DELETE FROM staying RETURNING id");
    sim_net_heal(client->w->sim);
    task_join(client->task, writer.fiber);
    if (has_row != writer.has_committed)
        regions_fail(client->w, "the stalled commit has reported the wrong outcome");

    regions_pause(client, SETTLED_MS + MOVED_MS);
    regions_must(client, "SELECT count(*) FROM cairn_table_placement "
                         "WHERE relation = 'moving'::regclass AND regions = '{fra}'");
    if (sql_number(&client->c, 0) != 1)
        regions_fail(client->w, "the move does not follow the commit");
}
