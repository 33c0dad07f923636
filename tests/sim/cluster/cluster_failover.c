/* cluster_failover.c: transactions survive the loss of another node (failover.md).
 *
 * Clients of the first two machines run transactions with pauses, and never retry. The third
 * machine takes over all groups and then stops or crashes, again and again. No statement may fail,
 * and each commit must count exactly once.
 */
#include <string.h>

#include "storage/tablet/place.h"
#include "tests/sim/cluster/cluster_waiters.h"

enum { VICTIM = 2, GATEWAYS = 2, STOPS = 2, CRASHES = 3, STEPS_MAX = 10, PAUSE_MS_MAX = 250 };

static const char *const tables[] = {
    "CREATE TABLE counter (id int PRIMARY KEY, n int, note text) WITH (tablets = 6)",
    "CREATE INDEX ON counter (n)",
    "INSERT INTO counter SELECT generate_series(0, 99), 0",
    ("CREATE TABLE entry (id serial PRIMARY KEY, client int REFERENCES counter, code text UNIQUE)"
     " WITH (tablets = 3)"),
    "INSERT INTO entry VALUES (0, NULL, 'taken')",
    "CREATE TABLE bulk (client int, i int, n int, pad text, PRIMARY KEY (client, i))",
    "CREATE TABLE history (client int) WITH (tablets = 3)",
    "CREATE TABLE isolated (id int PRIMARY KEY, n int) WITH (tablets = 3)",
    "INSERT INTO isolated SELECT generate_series(0, 99), 0",
};

/* In a statement, # stands for the client's number, @ for its number of commits so far, and ? for
 * the last value that it has read. A division by zero reveals a wrong read. */
static const struct workload {
    const char *steps[STEPS_MAX];
    const char *count; /* Returns the commits of the client, or without # those of the workload. */
    bool needs_handover; /* It does not survive a crash. */
} workloads[] = {
    {{"BEGIN", "UPDATE counter SET n = n + 1 WHERE id = #",
      "INSERT INTO entry (client, code) VALUES (#, '#/@')",
      ("SELECT 1 / (count(*) = @ + 1)::int FROM entry JOIN counter c ON c.id = client"
       " WHERE c.id = #"),
      "SELECT 1 / (n = @ + 1)::int FROM counter WHERE id = #", "COMMIT"},
     "SELECT count(*) FROM entry WHERE client = #"},
    {{"BEGIN ISOLATION LEVEL REPEATABLE READ", "UPDATE counter SET n = n + 1 WHERE id = #",
      "SAVEPOINT a", "UPDATE counter SET n = -1 WHERE id = #", "DELETE FROM counter WHERE id = #",
      "ROLLBACK TO a", "SELECT 1 / (n = @ + 1)::int FROM counter WHERE id = #", "COMMIT"},
     "SELECT n FROM counter WHERE id = #"},
    {{"BEGIN", "UPDATE counter SET n = n + 1 WHERE id = 90",
      "UPDATE counter SET n = n + 1 WHERE id = 91", "UPDATE counter SET n = n + 1 WHERE id = 92",
      "COMMIT"},
     "SELECT sum(n) / 3 FROM counter WHERE id IN (90, 91, 92)"},
    /* These inserts are buffered, and the table lock recalls those of both clients. */
    {{"BEGIN", "UPDATE counter SET note = '@' WHERE id = #",
      "SELECT 1 / (note = '@')::int FROM counter WHERE id = #", "INSERT INTO history VALUES (#)",
      "INSERT INTO history VALUES (#)", "COMMIT",
      "BEGIN; LOCK history IN SHARE UPDATE EXCLUSIVE MODE; COMMIT"},
     "SELECT count(*) / 2 FROM history WHERE client = #"},
    /* Only a lock without a write protects the next two from lost updates. */
    {{"BEGIN", "SELECT FROM counter WHERE id = 93 FOR UPDATE",
      "SELECT n FROM counter WHERE id = 94", "UPDATE counter SET n = ? + 1 WHERE id = 94",
      "COMMIT"},
     "SELECT n FROM counter WHERE id = 94"},
    {{"BEGIN", "SELECT pg_advisory_xact_lock(7)", "SELECT n FROM counter WHERE id = 95",
      "UPDATE counter SET n = ? + 1 WHERE id = 95", "COMMIT"},
     "SELECT n FROM counter WHERE id = 95"},
    {{"BEGIN", "SELECT FROM counter WHERE id = # FOR SHARE", "COMMIT",
      "INSERT INTO bulk VALUES (#, @, 0)", "UPDATE bulk SET n = n + 1 WHERE client = # AND i = @"},
     "SELECT sum(n) FROM bulk WHERE client = #"},
    {{"BEGIN",
      ("INSERT INTO bulk SELECT #, generate_series(1, 40), 1"
       " ON CONFLICT (client, i) DO UPDATE SET n = bulk.n + 1"),
      "DECLARE c CURSOR FOR SELECT n FROM bulk WHERE client = #", "FETCH 1 FROM c",
      "INSERT INTO counter VALUES (#) ON CONFLICT DO NOTHING", "FETCH ALL FROM c", "COMMIT"},
     "SELECT sum(n) / 40 FROM bulk WHERE client = #"},
    {{"BEGIN", "CREATE TABLE IF NOT EXISTS own# (id int PRIMARY KEY)",
      "ALTER TABLE own# ADD c@ int", "INSERT INTO own# (id, c@) VALUES (@, 1)",
      "SELECT 1 / sum(c@) FROM own#", "COMMIT"},
     "SELECT count(*) FROM own#"},
    {{"BEGIN", "CREATE TABLE IF NOT EXISTS loaded# (id int PRIMARY KEY, n int)", "TRUNCATE loaded#",
      "INSERT INTO loaded# SELECT generate_series(1, 100), @ + 1", "CREATE INDEX i# ON loaded# (n)",
      "DROP INDEX i#", "COMMIT"},
     "SELECT sum(n) / 100 FROM loaded#"},
    /* Both clients insert the same primary key, and take it back because the code exists. */
    {{"BEGIN", "INSERT INTO entry VALUES (-1, NULL, 'taken') ON CONFLICT DO NOTHING",
      "UPDATE counter SET n = n + 1 WHERE id = #", "COMMIT",
      "BEGIN; INSERT INTO entry VALUES (-1, NULL, 'free')", "ROLLBACK"},
     "SELECT n FROM counter WHERE id = #"},
    {{"BEGIN", "UPDATE counter SET n = n + 1 WHERE id = #", "PREPARE TRANSACTION '#'",
      "COMMIT PREPARED '#'"},
     "SELECT n FROM counter WHERE id = #",
     true},
    {{"BEGIN ISOLATION LEVEL SERIALIZABLE", "SELECT n FROM isolated WHERE id = #",
      "UPDATE isolated SET n = ? + 1 WHERE id = #", "COMMIT"},
     "SELECT n FROM isolated WHERE id = #",
     true},
    /* With the setting `eager`, this one is too large for its gateway's log. */
    {{"BEGIN",
      "INSERT INTO bulk SELECT #, generate_series(@ * 200 + 1, @ * 200 + 200), 0, repeat('x', 400)",
      "SAVEPOINT a", "DELETE FROM bulk WHERE client = # AND i > @ * 200", "ROLLBACK TO a",
      "UPDATE bulk SET n = 1 WHERE client = # AND i > @ * 200", "COMMIT"},
     "SELECT sum(n) / 200 FROM bulk WHERE client = #",
     true},
};
enum { CLIENTS = sizeof workloads / sizeof *workloads * GATEWAYS };

struct caller {
    struct scene *scene;
    uint32_t number;
    int64_t commit_count, value;
    struct sql_client sql;
};

struct scene {
    struct world *w;
    struct caller clients[CLIENTS];
    uint32_t handover_client_count;
    bool is_prepared, crashes_are_due, is_ending, is_done;
};

static bool run_statement(struct task *task, struct caller *c, const char *pattern)
{
    struct buf text = {0};
    for (const char *at = pattern; *at; at++) {
        int64_t value = *at == '#' ? c->number : *at == '@' ? c->commit_count : c->value;
        if (strchr("#@?", *at))
            buf_printf(&text, "%lld", (long long)value);
        else
            buf_put_u8(&text, (uint8_t)*at);
    }
    buf_put_u8(&text, 0);
    if (sql_run(task, &c->sql, "%s", (const char *)text.data) != SQL_DONE)
        cluster_work_fail(c->scene->w->work, "client %u: %s %s: %s", c->number, c->sql.sqlstate,
                          c->sql.message, (const char *)text.data);
    buf_done(&text);
    c->value = sql_number(&c->sql, 0);
    return !c->scene->w->result->failed;
}

static void run_client(struct task *task, void *arg)
{
    struct caller *c = arg;
    struct scene *s = c->scene;
    const struct workload *workload = &workloads[c->number / GATEWAYS];
    struct prng *prng = sim_prng(s->w->sim);
    s->handover_client_count += workload->needs_handover;
    while (!s->is_ending && !(workload->needs_handover && s->crashes_are_due)) {
        /* Most pauses are short, so that faults also meet requests in flight. */
        for (const char *const *step = workload->steps; *step; step++) {
            uint64_t pause_ns = prng_below(prng, PAUSE_MS_MAX * SIM_MS) >> prng_below(prng, 6);
            if (!run_statement(task, c, *step) || task_sleep(task, pause_ns, NULL))
                return;
        }
        c->commit_count++;
    }
    s->handover_client_count -= workload->needs_handover;
}

static void check_count(struct task *task, struct scene *s, struct caller *c)
{
    const char *query = workloads[c->number / GATEWAYS].count;
    const struct caller *partner = &s->clients[c->number ^ 1];
    int64_t expected = c->commit_count + (strchr(query, '#') ? 0 : partner->commit_count);
    if (run_statement(task, c, query) && (c->value != expected || !expected))
        cluster_work_fail(s->w->work, "client %u finds %lld of %lld commits", c->number,
                          (long long)c->value, (long long)expected);
    s->w->result->committed += (uint64_t)c->commit_count;
}

static void run_clients(struct task *task, void *arg)
{
    struct scene *s = arg;
    struct task_group group;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct caller *c = &s->clients[i];
        *c = (struct caller){.scene = s, .number = i};
        c->sql = (struct sql_client){.answer_ns = 20 * SIM_SECOND,
                                     .log = s->w->config->verbose ? stderr : NULL,
                                     .number = i};
        work_ask(task, s->w->work, &c->sql, i % GATEWAYS, "SELECT 1");
    }
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        run_statement(task, s->clients, tables[i]);
    s->is_prepared = true;
    task_group_init(&group, task_core(task));
    for (uint32_t i = 0; i < CLIENTS; i++)
        task_group_spawn(&group, TASK_TXN, "client", run_client, &s->clients[i]);
    (void)!task_group_wait(task, &group, NULL);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        check_count(task, s, &s->clients[i]);
        sql_done(&s->clients[i].sql);
    }
    cluster_waiters_run(task, s->w);
    s->is_done = true;
}

static bool is_set(struct sim *sim, void *flag)
{
    return *(const bool *)flag;
}

static bool may_crash(struct sim *sim, void *arg)
{
    return !((const struct scene *)arg)->handover_client_count;
}

static void fail_victim(struct world *w, bool crashes)
{
    for (uint32_t group = 1; group <= 1 + PLACE_DATA_GROUPS_DEFAULT; group++)
        leaders_move(w, group, &w->machines[VICTIM], false);
    sim_run_for(w->sim, prng_below(sim_prng(w->sim), SIM_SECOND));
    (crashes ? world_crash : world_stop)(w, VICTIM, 2 * SIM_SECOND);
    sim_run_for(w->sim, 4 * SIM_SECOND);
}

void failover_scene_run(struct world *w)
{
    static struct scene s;
    s = (struct scene){.w = w};
    sim_run_for(w->sim, 3 * SIM_SECOND);
    sim_node_start(w->sim, w->n, run_clients, &s);
    sim_run_until(w->sim, is_set, &s.is_prepared, 60 * SIM_SECOND);
    sim_run_for(w->sim, SIM_SECOND);
    for (int i = 0; i < STOPS && !w->result->failed; i++)
        fail_victim(w, false);
    s.crashes_are_due = true;
    sim_run_until(w->sim, may_crash, &s, 10 * SIM_SECOND);
    for (int i = 0; i < CRASHES && !w->result->failed; i++)
        fail_victim(w, true);
    s.is_ending = true;
    if (!sim_run_until(w->sim, is_set, &s.is_done, 180 * SIM_SECOND))
        cluster_work_fail(w->work, "the transactions did not end");
    w->result->trace_hash = sim_trace_hash(w->sim);
    w->result->virtual_ms = sim_now(w->sim) / SIM_MS;
}
