/* cluster_links.c: checks that the cluster keeps serving while a partial network fault lasts.
 *
 * A client on each node updates rows in all groups, with values that need large packets. Each fault
 * lasts for FAULT_NS. A node that reaches a majority by some path must commit every LIMIT_NS, and
 * any other node must stop being ready within that time. Afterwards, all paths must be direct
 * again. Odd seeds have three nodes and even seeds five, and half of each have distant nodes.
 */
#include <stdio.h>

#include "base/metric.h"
#include "base/rpc/rpc_link.h"
#include "server/node/node.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"
#include "tests/sim/cluster/cluster_world.h"

#define LIMIT_NS (5 * SIM_SECOND)
#define FAULT_NS (7 * SIM_SECOND)
#define STEP_NS (20 * SIM_MS)

enum { RPC_PORT = 7500, CLOSED_PORT = 7599 };
enum { VALUE_BYTES = 2000, PACKET_BYTES = 1400, SLOW_BYTES_PER_SECOND = 300000 };

struct scene {
    struct world *w;
    uint32_t order[CLUSTER_NODES_MAX]; /* A leader, and then the other machines at random. */
    uint32_t n_clients;
    int64_t relayed_rows; /* In cairn_stat_links. A client replaces -1 with the count. */
    uint64_t committed_at[CLUSTER_NODES_MAX];
    bool is_script_done;
};

enum expectation {
    SERVES,    /* All nodes serve. */
    STAYS_UP,  /* Besides, no node takes another for dead. */
    UNTOUCHED, /* Besides, no connection is replaced and no relay is used. */
    ISOLATED,  /* The first machine of `order` is not ready, and the others serve. */
};

static void run_client(struct task *task, void *arg)
{
    struct scene *s = arg;
    uint32_t node = s->n_clients++;
    struct sql_client c = {.answer_ns = 60 * SIM_SECOND};
    struct err err;
    while (!task_sleep(task, 200 * SIM_MS, &err)) {
        if (!c.sock && !work_connect(task, &c, node))
            continue;
        if (s->relayed_rows < 0 &&
            sql_run(task, &c,
                    "SELECT count(*) FROM cairn_stat_links WHERE state = 'relayed' "
                    "AND relays[1] NOT IN (node_id, peer_id) AND round_trip_time > 0") == SQL_DONE)
            s->relayed_rows = sql_number(&c, 0);
        enum sql_result result =
            sql_run(task, &c, "UPDATE t SET v = rpad('', %d, random()::text) WHERE id %% 10 = %u",
                    VALUE_BYTES, node);
        if (result == SQL_DONE)
            s->committed_at[node] = sim_now(s->w->sim);
        else if (result == SQL_REFUSED)
            work_judge(s->w->work, &c, "update");
        s->w->result->committed += result == SQL_DONE;
        s->w->result->refused += result == SQL_REFUSED;
    }
}

static void run_script(struct task *task, struct scene *s);

static void start_clients(struct task *task, void *arg)
{
    struct scene *s = arg;
    struct sql_client c = {.answer_ns = 60 * SIM_SECOND};
    work_insist(task, s->w->work, &c,
                "CREATE TABLE t (id int PRIMARY KEY, v text) WITH (tablets = 6);"
                "INSERT INTO t SELECT generate_series(0, 39)",
                "42P07");
    sql_done(&c);
    run_script(task, s);
    for (uint32_t i = 0; i < s->w->n; i++)
        task_spawn(task_core(task), TASK_TXN, "client", run_client, s);
}

/* ---- faults; each function treats the direction between two positions in `order` ---- */

static void forget_one(struct scene *s, uint32_t from, uint32_t to)
{
    if (from == 0)
        sim_net_forget(s->w->sim, s->order[from], s->order[to],
                       (uint32_t)prng_below(sim_prng(s->w->sim), 3));
}

static void forget_all(struct scene *s, uint32_t from, uint32_t to)
{
    while (sim_net_forget(s->w->sim, s->order[from], s->order[to], 0))
        continue;
}

static void cut_link(struct scene *s, uint32_t from, uint32_t to)
{
    sim_net_block(s->w->sim, s->order[from], s->order[to], from + to == 1);
}

static void cut_one_way(struct scene *s, uint32_t from, uint32_t to)
{
    sim_net_block(s->w->sim, s->order[from], s->order[to], from == 0 && to == 1);
}

static void keep_line(struct scene *s, uint32_t from, uint32_t to)
{
    sim_net_block(s->w->sim, s->order[from], s->order[to], from + 1 != to && to + 1 != from);
}

static void deafen(struct scene *s, uint32_t from, uint32_t to)
{
    sim_net_block(s->w->sim, s->order[from], s->order[to], to == 0);
}

static void narrow_one_way(struct scene *s, uint32_t from, uint32_t to)
{
    if (from == 0 && to == 1)
        sim_net_lose_large(s->w->sim, s->order[from], s->order[to], PACKET_BYTES);
}

static void narrow_node(struct scene *s, uint32_t from, uint32_t to)
{
    if (from == 0 || to == 0)
        sim_net_lose_large(s->w->sim, s->order[from], s->order[to], PACKET_BYTES);
}

/* The neighbors' first offers lead over links that only seem to work. */
static void keep_wide_line(struct scene *s, uint32_t from, uint32_t to)
{
    bool is_reversed = prng_chance(sim_prng(s->w->sim), 0.5);
    if (to > from + 1)
        sim_net_lose_large(s->w->sim, s->order[is_reversed ? to : from],
                           s->order[is_reversed ? from : to], PACKET_BYTES);
}

/* The second node needs new connections to the first, as it would after a restart. */
static void close_port(struct scene *s, uint32_t from, uint32_t to, enum sim_port port)
{
    if (to == 0)
        sim_net_port(s->w->sim, s->order[from], s->order[to], port);
    if (to == 0 && from == 1)
        sim_net_reset(s->w->sim, s->order[from], s->order[to]);
}

static void refuse_new(struct scene *s, uint32_t from, uint32_t to)
{
    close_port(s, from, to, SIM_PORT_REFUSES);
}

static void drop_new(struct scene *s, uint32_t from, uint32_t to)
{
    close_port(s, from, to, SIM_PORT_DROPS);
}

static void slow_down(struct scene *s, uint32_t from, uint32_t to)
{
    sim_net_rate(s->w->sim, s->order[from], s->order[to], SLOW_BYTES_PER_SECOND);
}

static const struct partial_fault {
    const char *name;
    void (*apply)(struct scene *s, uint32_t from, uint32_t to);
    enum expectation expectation;
} faults[] = {
    {"a broken link", cut_link, STAYS_UP},
    {"dead connections of one node", forget_one, SERVES},
    {"a one-way link", cut_one_way, STAYS_UP},
    {"a node that loses large packets", narrow_node, ISOLATED},
    {"a link that loses large packets", narrow_one_way, STAYS_UP},
    {"nodes in a line", keep_line, SERVES},
    {"a node that hears nothing", deafen, ISOLATED},
    {"a line among links that lose large packets", keep_wide_line, SERVES},
    {"slow links", slow_down, UNTOUCHED},
    {"the death of all connections", forget_all, SERVES},
    {"a node that refuses new connections", refuse_new, ISOLATED},
    {"a node that ignores new connections", drop_new, ISOLATED},
};

/* ---- checks ---- */

struct tally {
    uint32_t lost, relayed;
    int64_t stuck, tunnels;
};

static struct tally count_links(const struct world *w)
{
    struct tally tally = {0};
    for (const struct machine *m = w->machines; m < w->machines + w->n; m++) {
        tally.stuck += metric_total(m->node->runtime->metrics, METRIC_rpc_connections_stuck);
        tally.tunnels += metric_total(m->node->runtime->metrics, METRIC_rpc_tunnels);
        for (uint32_t peer = 1; peer <= w->n; peer++) {
            tally.lost += !store_node_alive(m->node->store, peer);
            tally.relayed += rpc_link_status(m->node->rpc, peer).path.count != 0;
        }
    }
    return tally;
}

static void await_health(struct scene *s, const char *after)
{
    struct world *w = s->w;
    uint64_t start = sim_now(w->sim);
    for (bool is_well = false; !is_well && !w->result->failed;) {
        sim_run_for(w->sim, SIM_SECOND);
        is_well = true;
        for (uint32_t i = 0; i < w->n; i++)
            is_well &= s->committed_at[i] > start;
        struct tally tally = is_well ? count_links(w) : (struct tally){0};
        is_well &= !tally.lost && !tally.relayed && !tally.tunnels;
        if (sim_now(w->sim) > start + 60 * SIM_SECOND)
            cluster_work_fail(w->work, "after %s, %u links stay down and %u relayed in %d tunnels",
                              after, tally.lost, tally.relayed, (int)tally.tunnels);
    }
}

static void watch_fault(struct scene *s, const struct partial_fault *fault)
{
    struct world *w = s->w;
    uint64_t start = sim_now(w->sim), gap_max = 0;
    int64_t stuck = count_links(w).stuck;
    bool is_isolated = fault->expectation == ISOLATED;
    while (sim_now(w->sim) < start + FAULT_NS && !w->result->failed) {
        sim_run_for(w->sim, STEP_NS);
        uint64_t now = sim_now(w->sim);
        for (uint32_t i = is_isolated; i < w->n; i++) {
            uint64_t last = s->committed_at[s->order[i]], gap = now - (last > start ? last : start);
            gap_max = gap > gap_max ? gap : gap_max;
            if (gap > LIMIT_NS)
                cluster_work_fail(w->work, "%s stops node %u", fault->name, s->order[i] + 1);
        }
        struct tally tally = count_links(w);
        if (is_isolated && now > start + LIMIT_NS &&
            store_has_quorum(w->machines[s->order[0]].node->store))
            cluster_work_fail(w->work, "%s stays ready", fault->name);
        if (!is_isolated && fault->expectation >= STAYS_UP && tally.lost)
            cluster_work_fail(w->work, "%s looks like a dead node", fault->name);
        if (fault->expectation == UNTOUCHED && (tally.relayed || tally.stuck != stuck))
            cluster_work_fail(w->work, "%s are taken for broken ones", fault->name);
    }
    world_say(w, "%s: the longest time without a commit was %u ms", fault->name,
              (unsigned)(gap_max / SIM_MS));
}

static void run_fault(struct scene *s, const struct partial_fault *fault)
{
    struct world *w = s->w;
    const struct machine *leader = leaders_find(w, PLACE_DATA_GROUP_FIRST);
    s->order[0] = leader ? leader->i : 0;
    for (uint32_t i = 1; i < w->n; i++) {
        uint64_t other = 1 + prng_below(sim_prng(w->sim), i);
        s->order[i] = s->order[other];
        s->order[other] = (s->order[0] + i) % w->n;
    }
    sim_run_for(w->sim, prng_below(sim_prng(w->sim), SIM_SECOND));
    world_say(w, "%s, with nodes %u and %u first", fault->name, s->order[0] + 1, s->order[1] + 1);
    for (uint32_t pair = 0; pair < w->n * w->n; pair++)
        if (pair / w->n != pair % w->n)
            fault->apply(s, pair / w->n, pair % w->n);
    watch_fault(s, fault);
    if (fault->apply == cut_link) {
        s->relayed_rows = -1;
        sim_run_for(w->sim, SIM_SECOND);
        if (s->relayed_rows != 2)
            cluster_work_fail(w->work, "SQL shows %d relayed links", (int)s->relayed_rows);
    }
    sim_net_heal(w->sim);
    for (uint32_t pair = 0; pair < w->n * w->n; pair++)
        sim_net_rate(w->sim, pair / w->n, pair % w->n, 0);
    await_health(s, fault->name);
}

/* ---- single statements of clients that never retry; `c` has a client for each machine ---- */

static void must_run(struct task *task, struct world *w, struct sql_client *c, const char *sql)
{
    if (!w->result->failed && sql_run(task, c, "%s", sql) != SQL_DONE)
        cluster_work_fail(w->work, "%s failed: %s %s", sql, c->sqlstate, c->message);
}

static void pause_for(struct task *task, uint64_t ns)
{
    struct err err;
    (void)!task_sleep(task, ns, &err);
}

static void ask_on_dead_connection(struct task *task, struct world *w, struct sql_client *c)
{
    char sql[64];
    must_run(task, w, &c[0], "SELECT txid_current()");
    (void)snprintf(sql, sizeof sql, "SELECT txid_status(%lld)", (long long)sql_number(&c[0], 0));
    must_run(task, w, &c[1], sql);
    while (sim_net_forget(w->sim, 1, 0, 0))
        continue;
    must_run(task, w, &c[1], sql);
}

/* The procedure runs at the leader, through a stream that is kept for the next statement. */
static void forward_through_relay(struct task *task, struct world *w, struct sql_client *c)
{
    must_run(task, w, c,
             "CREATE TABLE one WITH (tablets = 1) AS SELECT 0 AS n;"
             "CREATE PROCEDURE bump() LANGUAGE plpgsql AS "
             "'BEGIN FOR i IN 1..4 LOOP UPDATE one SET n = n + 1; END LOOP; END'");
    const struct machine *leader = leaders_find(w, PLACE_DATA_GROUP_FIRST);
    uint32_t to = leader ? leader->i : 0, from = (to + 1) % w->n;
    sim_net_block(w->sim, from, to, true);
    for (int i = 0; i < 8; i++)
        must_run(task, w, &c[from], "CALL bump()");
    sim_net_heal(w->sim); /* await_health checks that the tunnels are closed. */
}

static void set_port(struct world *w, uint32_t machine, uint16_t port)
{
    char host[16];
    (void)snprintf(host, sizeof host, "node%u", machine + 1);
    node_id id = store_node_id(w->machines[machine].node->store);
    for (uint32_t i = 0; i < w->n; i++)
        if (i != machine)
            rpc_peer_set(w->machines[i].node->rpc, id, host, port);
}

static void alter_beside_closed_port(struct task *task, struct world *w, struct sql_client *c)
{
    set_port(w, 2, CLOSED_PORT);
    pause_for(task, 3 * SIM_SECOND);
    must_run(task, w, c, "ALTER TABLE t ADD extra int");
    set_port(w, 2, RPC_PORT);
    pause_for(task, 3 * SIM_SECOND);
}

static void run_script(struct task *task, struct scene *s)
{
    struct world *w = s->w;
    struct sql_client c[CLUSTER_NODES_MAX] = {0};
    for (uint32_t i = 0; i < w->n; i++) {
        c[i].answer_ns = 2 * LIMIT_NS;
        while (!work_connect(task, &c[i], i))
            pause_for(task, 100 * SIM_MS);
    }
    ask_on_dead_connection(task, w, c);
    alter_beside_closed_port(task, w, c);
    forward_through_relay(task, w, c);
    for (uint32_t i = 0; i < w->n; i++)
        sql_done(&c[i]);
    s->is_script_done = true;
}

void links_scene_run(struct world *w)
{
    struct scene s = {.w = w};
    if (w->config->seed / 2 % 2)
        sim_net_delay(w->sim, 8 * SIM_MS, 10 * SIM_MS);
    sim_run_for(w->sim, SIM_SECOND);
    sim_node_start(w->sim, w->n, start_clients, &s);
    while (!s.is_script_done && !w->result->failed && sim_now(w->sim) < 300 * SIM_SECOND)
        sim_run_for(w->sim, SIM_SECOND);
    await_health(&s, "the start");
    for (size_t i = 0; i < sizeof faults / sizeof *faults && !w->result->failed; i++)
        run_fault(&s, &faults[i]);
    w->result->trace_hash = sim_trace_hash(w->sim);
    w->result->virtual_ms = sim_now(w->sim) / SIM_MS;
}
