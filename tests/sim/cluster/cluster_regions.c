#include "tests/sim/cluster/cluster_regions.h"

#include <stdarg.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "server/node/node.h"

const char *const region_names[REGION_COUNT] = {"fra", "ams", "iad"};

uint32_t regions_round_trip_ms(uint32_t a, uint32_t b)
{
    static const uint32_t by_sum[] = {0, 30, 70, 100};
    return a == b ? 0 : by_sum[a + b];
}

void regions_fail(const struct region_world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    printf("seed %llu, at %.3f s: ", (unsigned long long)w->config->seed,
           (double)sim_now(w->sim) / (double)SIM_SECOND);
    vprintf(fmt, args);
    va_end(args);
    printf("\n");
    fflush(stdout);
    _exit(1);
}

/* ---- clients ---- */

void regions_pause(struct region_client *client, uint64_t ms)
{
    struct err err;
    (void)!task_sleep(client->task, ms * SIM_MS, &err);
}

bool regions_connect(struct region_client *client, uint32_t machine)
{
    sql_close(&client->c);
    client->machine = client->c.number = machine;
    client->c.answer_ns = 60 * SIM_SECOND;
    client->c.log = client->w->config->verbose ? stderr : NULL;
    return sql_connect(client->task, &client->c, client->w->machines[machine].host,
                       CLUSTER_SQL_PORT);
}

double regions_must(struct region_client *client, const char *fmt, ...)
{
    char text[600];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (!client->c.sock || sql_run(client->task, &client->c, "%s", text) != SQL_DONE)
        regions_fail(client->w, "node %u: %s %s: %s", client->machine + 1, client->c.sqlstate,
                     client->c.message, text);
    return (double)client->c.took_ns / (double)SIM_MS;
}

bool regions_transfer(struct region_client *client, const char *kind, uint32_t region,
                      uint32_t number)
{
    struct task *task = client->task;
    struct sql_client *c = &client->c;
    const char *name = region_names[region];
    uint32_t from = number % (REGION_ACCOUNTS / 2), to = from + REGION_ACCOUNTS / 2;
    bool is_done =
        sql_run(task, c, "BEGIN") == SQL_DONE &&
        sql_run(task, c, "SELECT balance FROM %s_accounts WHERE region = '%s' AND id = %u", kind,
                name, from) == SQL_DONE &&
        sql_run(task, c,
                "UPDATE %s_accounts SET balance = balance - 1 WHERE region = '%s' AND id = %u",
                kind, name, from) == SQL_DONE &&
        sql_run(task, c,
                "UPDATE %s_accounts SET balance = balance + 1 WHERE region = '%s' AND id = %u",
                kind, name, to) == SQL_DONE &&
        sql_run(task, c, "INSERT INTO %s_transfers VALUES ('%s', %u, %u)", kind, name, number,
                to) == SQL_DONE;
    return is_done && sql_run(task, c, "COMMIT") == SQL_DONE;
}

/* ---- the schema ---- */

static void create_tablespaces(struct region_client *client)
{
    static const char *const nearest_first[REGION_COUNT] = {"fra,ams,iad", "ams,fra,iad",
                                                            "iad,fra,ams"};
    for (uint32_t i = 0; i < REGION_COUNT; i++) {
        const char *name = region_names[i];
        regions_must(
            client, "CREATE TABLESPACE zone_%s LOCATION '' WITH (regions = '%s', survive = 'zone')",
            name, name);
        regions_must(client,
                     "CREATE TABLESPACE region_%s LOCATION '' "
                     "WITH (regions = '%s', survive = 'region')",
                     name, nearest_first[i]);
    }
    regions_must(client, "CREATE TABLESPACE shared LOCATION '' "
                         "WITH (regions = 'fra', read_regions = 'ams,iad')");
}

/* The accounts of a partition are in several groups, so most transfers commit in several. */
static void create_accounts(struct region_client *client, const char *kind)
{
    regions_must(client,
                 "CREATE TABLE %s_accounts (region text, id int, balance int NOT NULL DEFAULT 0, "
                 "currency int DEFAULT 1, PRIMARY KEY (id, region)) PARTITION BY LIST (region); "
                 "CREATE TABLE %s_transfers (region text, id int, payee int, "
                 "PRIMARY KEY (id, region), FOREIGN KEY (payee, region) REFERENCES %s_accounts) "
                 "PARTITION BY LIST (region)",
                 kind, kind, kind);
    for (uint32_t i = 0; i < REGION_COUNT; i++) {
        const char *name = region_names[i];
        regions_must(client,
                     "CREATE TABLE %s_accounts_%s PARTITION OF %s_accounts FOR VALUES IN ('%s') "
                     "WITH (tablets = 3) TABLESPACE %s_%s",
                     kind, name, kind, name, kind, name);
        regions_must(client,
                     "CREATE TABLE %s_transfers_%s PARTITION OF %s_transfers FOR VALUES IN ('%s') "
                     "TABLESPACE %s_%s",
                     kind, name, kind, name, kind, name);
        regions_must(client, "INSERT INTO %s_accounts SELECT '%s', generate_series(0, %d)", kind,
                     name, REGION_ACCOUNTS - 1);
    }
}

static void run_client(struct task *task, void *arg)
{
    struct region_client client = {.w = arg, .task = task};
    regions_connect(&client, 0);
    create_tablespaces(&client);
    create_accounts(&client, "zone");
    create_accounts(&client, "region");
    regions_must(&client, "CREATE TABLE rates (id int PRIMARY KEY, n int) "
                          "WITH (reference = true) TABLESPACE shared; "
                          "CREATE TABLE notes (id int PRIMARY KEY, n int) TABLESPACE shared; "
                          "CREATE TABLE mirror (id int PRIMARY KEY, n int) TABLESPACE zone_iad");
    regions_must(&client, "INSERT INTO rates VALUES (1, 0); INSERT INTO notes VALUES (1, 0); "
                          "INSERT INTO mirror VALUES (1, 0)");
    regions_check_local(&client);
    regions_check_keys(&client);
    regions_check_late(&client);
    regions_check_cuts(&client);
    regions_check_commits(&client);
    regions_check_stalled_commit(&client);
    client.w->is_done = true;
}

/* ---- the cluster ---- */

static void note_ready(void *arg)
{
    ((struct region_machine *)arg)->is_ready = true;
}

static void note_failure(void *arg, const struct err *err)
{
    const struct region_machine *m = arg;
    regions_fail(m->w, "%s has failed: %s", m->host, err->message);
}

static void note_ended(void *arg)
{
    const struct region_machine *m = arg;
    regions_fail(m->w, "%s has ended", m->host);
}

static void start_machine(struct region_world *w, uint32_t i, const char *join)
{
    static const char *const zones[REGION_NODES] = {"a", "b", "c"};
    struct region_machine *m = &w->machines[i];
    m->node = mem_zalloc(1, sizeof *m->node);
    m->node->env = sim_node_env(w->sim, i);
    m->node->config = (struct node_config){.store = "store",
                                           .sql = m->sql,
                                           .rpc = m->rpc,
                                           .join = join,
                                           .region = region_names[m->region],
                                           .zone = zones[m->zone],
                                           .log_segment_bytes = 1 << 20,
                                           .build = RPC_LEVEL,
                                           .ready = note_ready,
                                           .fail = note_failure,
                                           .fatal = note_failure,
                                           .ended = note_ended,
                                           .arg = m};
    for (uint32_t to = 0; to < w->machine_count; to++) {
        uint64_t ns = regions_round_trip_ms(m->region, w->machines[to].region) * SIM_MS / 2;
        if (ns)
            sim_net_link_delay(w->sim, i, to, ns, ns + 100 * SIM_US);
    }
    sim_clock_skew(w->sim, i, prng_range(sim_prng(w->sim), -2000, 2000), 0);
    sim_node_start(w->sim, i, node_run, m->node);
}

static bool is_formed(struct sim *sim, void *arg)
{
    const struct region_world *w = arg;
    for (uint32_t i = 0; i < w->machine_count; i++)
        if (!w->machines[i].is_ready)
            return false;
    return true;
}

static bool is_done(struct sim *sim, void *arg)
{
    return ((const struct region_world *)arg)->is_done;
}

void regions_run_world(struct region_world *w, task_fn *client)
{
    const struct cluster_config *config = w->config;
    struct buf join = {0};
    w->sim = sim_create(&(struct sim_config){.seed = config->seed,
                                             .node_count = w->machine_count + 1,
                                             .sends_whole_writes = true,
                                             .log = config->verbose ? stderr : NULL});
    sim_net_delay(w->sim, 40 * SIM_US, 60 * SIM_US);
    for (uint32_t i = 0; i < w->machine_count; i++) {
        struct region_machine *m = &w->machines[i];
        m->w = w;
        snprintf(m->host, sizeof m->host, "node%u", i + 1);
        snprintf(m->sql, sizeof m->sql, "node%u:%d", i + 1, CLUSTER_SQL_PORT);
        snprintf(m->rpc, sizeof m->rpc, "node%u:7500", i + 1);
        buf_printf(&join, "%s%s", i ? "," : "", m->rpc);
    }
    for (uint32_t i = 0; i < w->machine_count; i++)
        start_machine(w, i, buf_text(&join));
    if (!sim_run_until(w->sim, is_formed, w, 60 * SIM_SECOND))
        regions_fail(w, "the cluster does not form");
    sim_node_start(w->sim, w->machine_count, client, w);
    if (!sim_run_until(w->sim, is_done, w, 900 * SIM_SECOND))
        regions_fail(w, "the clients do not end");
    fflush(stdout);
    _exit(0);
}

void regions_scene_run(const struct cluster_config *config)
{
    struct region_world w = {.config = config, .machine_count = REGION_MACHINES};
    for (uint32_t i = 0; i < REGION_MACHINES; i++)
        w.machines[i] =
            (struct region_machine){.region = i / REGION_NODES, .zone = i % REGION_NODES};
    regions_run_world(&w, run_client);
}

int regions_main(struct cluster_config *config, uint64_t last_seed, region_scene_fn *scene)
{
    uint32_t passed = 0, failed = 0;
    for (; config->seed <= last_seed; config->seed++) {
        int status = 1;
        fflush(stdout);
        pid_t pid = fork();
        if (pid == 0)
            scene(config);
        if (pid > 0 && waitpid(pid, &status, 0) == pid && WIFSIGNALED(status))
            printf("seed %llu: the process died of signal %d\n", (unsigned long long)config->seed,
                   WTERMSIG(status));
        passed += !status;
        failed += status != 0;
    }
    printf("%u passed, %u failed\n", passed, failed);
    return failed != 0;
}
