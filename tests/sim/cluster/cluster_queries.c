/* cluster_queries.c: distributed queries give the answers of one node, whichever node fails.
 *
 * The expected answers come from temporary copies of the tables, which only their session's node
 * reads. Each query then runs on the real tables while a node crashes or stops, connections break
 * or a leadership moves. Only the loss of the gateway may keep it from giving the same answer.
 */
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "executor/remote.h"
#include "server/node/node.h"
#include "storage/tablet/place.h"
#include "tests/sim/cluster/cluster_world.h"

static const char *const tables[] = {
    "CREATE TABLE buyer (id int PRIMARY KEY, land int, name text) WITH (tablets = 4)",
    "CREATE TABLE sale (id int PRIMARY KEY, buyer int, code text) WITH (tablets = 3)",
    "CREATE TABLE line (sale int, n int, price int, PRIMARY KEY (sale, n)) WITH (tablets = 6)",
    "CREATE TABLE land (id int PRIMARY KEY, name text) WITH (tablets = 1)",
    "CREATE TABLE shop (id bigint PRIMARY KEY) WITH (distribute_by = id, tablets = 3)",
    ("CREATE TABLE item (n int, shop int, PRIMARY KEY (n, shop)) "
     "WITH (distribute_by = shop, tablets = 6)"),
    "INSERT INTO shop SELECT generate_series(-10, 40)",
    "INSERT INTO item SELECT i, i % 60 FROM generate_series(1, 150) i",
    "INSERT INTO buyer SELECT i, nullif(i % 9, 0), 'c' || i % 70 FROM generate_series(1, 200) i",
    ("INSERT INTO sale SELECT i, nullif(i * 7 % 230, 7), 'c' || nullif(i % 90, 3) "
     "FROM generate_series(1, 500) i"),
    "INSERT INTO line SELECT 20 + i / 3, i % 3, i * 31 % 101 FROM generate_series(1, 1500) i",
    "INSERT INTO land SELECT i, 'land ' || i FROM generate_series(1, 7) i",
    "ANALYZE",
};

static const char *const queries[] = {
    "SELECT * FROM line WHERE price % 2 = 0",
    "SELECT s.buyer, l.* FROM sale s FULL JOIN line l ON l.sale = s.id",
    "SELECT sale, sum(price) FROM line GROUP BY 1 ORDER BY 2, 1 LIMIT 20",
    "SELECT b.id, count(s.id) FROM buyer b LEFT JOIN sale s ON s.buyer = b.id GROUP BY 1",
    "SELECT b.id, s.id FROM buyer b FULL JOIN sale s ON s.code = b.name",
    ("SELECT d.name, avg(price) FROM line l JOIN sale s ON s.id = l.sale "
     "JOIN buyer b ON b.id = s.buyer LEFT JOIN land d ON d.id = b.land GROUP BY 1"),
    "SELECT * FROM shop s FULL JOIN item i ON i.shop = s.id",
    "SELECT * FROM item i FULL JOIN buyer b ON b.land = i.shop",
    "SELECT price, count(DISTINCT n), count(*) FROM line GROUP BY 1",
    "SELECT * FROM line WHERE price > (SELECT avg(id) FROM buyer) - 20",
    "SELECT id FROM sale WHERE buyer NOT IN (SELECT price FROM line ORDER BY 1 LIMIT 900)",
    "SELECT d.id, b.id FROM buyer b LEFT JOIN land d ON d.id + b.land > 9",
    "SELECT l.* FROM line l JOIN generate_series(1, 60, 2) g ON g = price AND random() < g + n",
};

/* The plans of the queries must have all of these between them. */
static const char *const features[] = {"Shuffle", "Broadcast", "all tablets", "Partial Mode"};

enum {
    QUERIES = sizeof queries / sizeof *queries,
    FEATURES = sizeof features / sizeof *features,
    NETWORK_BYTES_MAX = 100000,
};

struct scene {
    struct world *w;
    struct task *task;
    struct sql_client client;
    uint32_t gateway;
    uint64_t answers[QUERIES];
    bool is_gateway_lost;
    bool is_done;
};

static void must(struct scene *s, const char *prefix, const char *text)
{
    struct sql_client *c = &s->client;
    if (!s->w->result->failed && sql_run(s->task, c, "%s%s", prefix, text) != SQL_DONE)
        cluster_work_fail(s->w->work, "%s %s: %s", c->sqlstate, c->message, text);
}

static void pause_for(struct scene *s, uint64_t ns)
{
    struct err err;
    (void)!task_sleep(s->task, ns, &err);
}

/* Returns a hash of the last result that does not depend on the order of its rows. */
static uint64_t hash_rows(const struct sql_client *c)
{
    const char *cell = (const char *)c->cells.data;
    uint64_t sum = 0;
    for (uint32_t row = 0; row < c->n_rows; row++) {
        const char *start = cell;
        for (uint32_t i = 0; i < c->n_cells / c->n_rows; i++)
            cell += strlen(cell) + 1;
        sum += hash_bytes(start, (size_t)(cell - start), 0);
    }
    return sum;
}

static void reconnect(struct scene *s)
{
    while (!s->w->result->failed && world_count_settled(s->w) != s->w->n)
        pause_for(s, 100 * SIM_MS);
    s->gateway = (uint32_t)prng_below(sim_prng(s->w->sim), s->w->n);
    sql_close(&s->client);
    work_ask(s->task, s->w->work, &s->client, s->gateway, "SELECT 1");
}

static void prepare(struct scene *s)
{
    reconnect(s);
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        must(s, "", tables[i]);
    must(s, "",
         "CREATE TEMP TABLE buyer AS TABLE public.buyer;"
         "CREATE TEMP TABLE sale AS TABLE public.sale;"
         "CREATE TEMP TABLE line AS TABLE public.line;"
         "CREATE TEMP TABLE shop AS TABLE public.shop;"
         "CREATE TEMP TABLE item AS TABLE public.item;"
         "CREATE TEMP TABLE land AS TABLE public.land;");
    for (uint32_t i = 0; i < QUERIES; i++) {
        must(s, "", queries[i]);
        if (!s->client.n_rows)
            cluster_work_fail(s->w->work, "the expected answer is empty: %s", queries[i]);
        s->answers[i] = hash_rows(&s->client);
    }
}

static void check_plans(struct scene *s)
{
    bool is_seen[FEATURES] = {0};
    reconnect(s);
    for (uint32_t i = 0; i < QUERIES; i++) {
        long bytes = 0;
        must(s, "EXPLAIN (ANALYZE, TIMING OFF) ", queries[i]);
        for (uint32_t row = 0; row < s->client.n_rows; row++) {
            const char *line = sql_cell(&s->client, row);
            const char *network = strstr(line, "Network: ");
            bytes += network ? strtol(strchr(network, ' '), NULL, 10) : 0;
            for (uint32_t f = 0; f < FEATURES; f++)
                is_seen[f] |= strstr(line, features[f]) != NULL;
        }
        if (!bytes || bytes > NETWORK_BYTES_MAX)
            cluster_work_fail(s->w->work, "%ld bytes were sent for: %s", bytes, queries[i]);
    }
    for (uint32_t f = 0; f < FEATURES; f++)
        if (!is_seen[f])
            cluster_work_fail(s->w->work, "no plan shows \"%s\"", features[f]);
}

static void injure(struct sim *sim, void *arg)
{
    struct scene *s = arg;
    struct world *w = s->w;
    uint32_t other = (s->gateway + 1 + (uint32_t)prng_below(sim_prng(sim), w->n - 1)) % w->n;
    uint64_t kind = prng_below(sim_prng(sim), 10);
    s->is_gateway_lost = kind == 0;
    if (kind <= 3)
        world_crash(w, kind ? other : s->gateway, kind == 1 ? 3 * SIM_SECOND : SIM_MS);
    else if (kind == 4)
        world_stop(w, other, SIM_SECOND / 2);
    else if (kind == 5)
        leaders_move(w, PLACE_DATA_GROUP_FIRST, &w->machines[other], true);
    else
        sim_net_reset(sim, other, kind <= 7 ? s->gateway : (other + 1) % w->n);
}

static void check_answer(struct scene *s, uint32_t query)
{
    struct sql_client *c = &s->client;
    s->is_gateway_lost = false;
    enum sql_result result = sql_run(s->task, c, "%s", queries[query]);
    if (result != SQL_DONE && !s->is_gateway_lost)
        cluster_work_fail(s->w->work, "%s %s: %s", c->sqlstate, c->message, queries[query]);
    if (result == SQL_DONE && hash_rows(c) != s->answers[query])
        cluster_work_fail(s->w->work, "the %u rows are wrong: %s", c->n_rows, queries[query]);
    s->w->result->reads += result == SQL_DONE;
}

static void check_nothing_runs(struct scene *s)
{
    reconnect(s);
    pause_for(s, 5 * SIM_SECOND);
    for (uint32_t i = 0; i < s->w->n && !s->w->result->failed; i++)
        if (exec_remote_memory(s->w->machines[i].node->fragments))
            cluster_work_fail(s->w->work, "a fragment on machine %u has outlived its query", i);
}

static void run_client(struct task *task, void *arg)
{
    struct scene *s = arg;
    s->task = task;
    prepare(s);
    check_plans(s);
    for (uint32_t i = 0; i < QUERIES && !s->w->result->failed; i++) {
        reconnect(s);
        check_answer(s, i); /* This run may wait for leaders and statistics. */
        check_answer(s, i);
        uint64_t duration_ns = s->client.took_ns + 1;
        sim_after(s->w->sim, prng_below(sim_prng(s->w->sim), duration_ns), injure, s);
        check_answer(s, i);
        pause_for(s, duration_ns + SIM_SECOND);
    }
    check_nothing_runs(s);
    sql_done(&s->client);
    s->is_done = true;
}

static bool is_done(struct sim *sim, void *arg)
{
    return ((const struct scene *)arg)->is_done;
}

void queries_scene_run(struct world *w)
{
    struct scene s = {
        .w = w,
        .client = {.answer_ns = 20 * SIM_SECOND, .log = w->config->verbose ? stderr : NULL}};
    sim_run_for(w->sim, 3 * SIM_SECOND);
    sim_node_start(w->sim, w->n, run_client, &s);
    if (!sim_run_until(w->sim, is_done, &s, 600 * SIM_SECOND))
        cluster_work_fail(w->work, "the queries did not end");
    w->result->trace_hash = sim_trace_hash(w->sim);
    w->result->virtual_ms = sim_now(w->sim) / SIM_MS;
}
