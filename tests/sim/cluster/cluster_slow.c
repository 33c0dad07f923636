/* cluster_slow.c: the cluster keeps serving over slow and distant links (slow-links.md). */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/metric.h"
#include "server/node/node.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/place.h"
#include "tests/sim/cluster/cluster_forward.h"

enum { RATE = 500000, MB = 1000000, GROUPS = PLACE_DATA_GROUP_FIRST + PLACE_DATA_GROUPS_DEFAULT };

/* Only the origin is ever more than 100 ms away. */
static void set_links(struct forward_scene *f, uint64_t round_trip_ms, uint32_t rate)
{
    for (uint32_t from = 0; from < f->w->n; from++) {
        for (uint32_t to = 0; to < f->w->n; to++) {
            bool is_far = from == f->origin->i || to == f->origin->i;
            uint64_t delay_ns = (is_far || round_trip_ms < 100 ? round_trip_ms : 100) * SIM_MS / 2;
            sim_net_link_delay(f->w->sim, from, to, delay_ns, delay_ns);
            sim_net_rate(f->w->sim, from, to, rate);
        }
    }
    forward_scene_pause(f, 10 * SIM_SECOND);
}

static void expect_at_most(struct forward_scene *f, const char *what, uint64_t got, uint64_t limit)
{
    world_say(f->w, "%s: %llu", what, (unsigned long long)got);
    if (got > limit)
        cluster_work_fail(f->w->work, "%s: %llu exceeds %llu", what, (unsigned long long)got,
                          (unsigned long long)limit);
}

static struct group *find_replica(const struct machine *m, uint32_t group)
{
    return store_find(m->node->store, group)->group;
}

static uint64_t sum_terms(const struct forward_scene *f)
{
    uint64_t sum = 0;
    for (uint32_t group = 1; group < GROUPS; group++)
        sum += find_replica(f->leader, group)->term;
    return sum;
}

static uint64_t sum_bytes(const struct forward_scene *f)
{
    int64_t sum = 0;
    for (uint32_t i = 0; i < f->w->n; i++)
        sum += metric_total(f->w->machines[i].node->runtime->metrics, METRIC_rpc_bytes_received);
    return (uint64_t)sum;
}

/* The rows cross three links. Meanwhile, the system group commits over the same connections. */
static void check_load(struct forward_scene *f, const char *text, uint64_t bytes)
{
    uint64_t terms = sum_terms(f);
    uint64_t received = sum_bytes(f);
    uint64_t began = sim_now(f->w->sim);
    uint64_t longest_ns = 0;
    forward_scene_send(f, &f->far, text);
    while (sim_now(f->w->sim) - began < 2 * bytes * SIM_SECOND / RATE && !f->w->result->failed) {
        forward_scene_must(f, &f->near, "SELECT pg_advisory_lock(1), pg_advisory_unlock(1)");
        longest_ns = f->near.took_ns > longest_ns ? f->near.took_ns : longest_ns;
        forward_scene_pause(f, 300 * SIM_MS);
    }
    if (sql_await(f->task, &f->far, 'Z', NULL) != SQL_DONE)
        cluster_work_fail(f->w->work, "%s %s: %s", f->far.sqlstate, f->far.message, text);
    expect_at_most(f, "elections during the load", sum_terms(f) - terms, 0);
    expect_at_most(f, "percent of the load sent", (sum_bytes(f) - received) * 100 / bytes, 350);
    expect_at_most(f, "ms for a commit of another group", longest_ns / SIM_MS, 1500);
    expect_at_most(f, "seconds for the load", (sim_now(f->w->sim) - began) / SIM_SECOND,
                   3 * bytes / RATE);
}

/* Together, the rows need longer than a short request may wait behind them. */
static void check_many_writers(struct forward_scene *f)
{
    enum { WRITERS = 40 };
    struct sql_client *clients = mem_zalloc(WRITERS, sizeof *clients);
    for (struct sql_client *c = clients; c < clients + WRITERS; c++) {
        c->answer_ns = f->far.answer_ns;
        work_ask(f->task, f->w->work, c, f->origin->i, "INSERT INTO heap VALUES ('')");
    }
    for (struct sql_client *c = clients; c < clients + WRITERS; c++)
        forward_scene_send(f, c, "INSERT INTO heap VALUES (repeat('x', 200000))");
    forward_scene_pause(f, SIM_SECOND);
    forward_scene_must(f, &f->far, "SELECT pg_advisory_xact_lock(3)");
    expect_at_most(f, "ms for a lock beside many writers", f->far.took_ns / SIM_MS, 1500);
    for (struct sql_client *c = clients; c < clients + WRITERS; c++) {
        if (sql_await(f->task, c, 'Z', NULL) != SQL_DONE)
            cluster_work_fail(f->w->work, "a writer got %s %s", c->sqlstate, c->message);
        sql_done(c);
    }
    free(clients);
}

static void check_slow_links(struct forward_scene *f)
{
    set_links(f, 30, RATE);
    forward_scene_must(f, &f->far, "SELECT pg_advisory_lock(2)"); /* Its commits now expire. */
    check_many_writers(f);
    /* Each group gets over 4 MiB, because a smaller spill is sent twice (transactions.md, B10). */
    check_load(f, "INSERT INTO files VALUES (0, repeat('x', 5000000))", UINT64_C(5) * MB);
    check_load(f, "INSERT INTO files VALUES (1, repeat('x', 17000000))", UINT64_C(17) * MB);
    check_load(f, "CREATE TABLE loaded AS SELECT repeat('x', 10000) FROM generate_series(1, 800)",
               UINT64_C(8) * MB);
    check_load(f, "INSERT INTO spread SELECT generate_series(1, 1500), repeat('x', 10000)",
               UINT64_C(15) * MB);
}

/* A follower that applies nothing must stop its leader's entries, but not the group. */
static void check_backlog(struct forward_scene *f)
{
    struct group *follower = find_replica(f->origin, PLACE_DATA_GROUP_FIRST);
    uint64_t limit =
        (4 * (uint64_t)OPTIMIZATION(follower_backlog_bytes)) + (UINT64_C(2) * GROUP_INFLIGHT_BYTES);
    follower->large.is_running = true;
    follower->busy++;
    for (uint64_t bytes = 0; bytes < 2 * limit; bytes += MB / 2)
        forward_scene_must(f, &f->near, "INSERT INTO heap VALUES (repeat('x', 500000))");
    forward_scene_pause(f, 10 * SIM_SECOND);
    expect_at_most(f, "unapplied bytes", follower->queue.bytes, limit);
    follower->large.is_running = false;
    follower->busy--;
    store_mark(follower->sc, follower);
    raft_index applied = find_replica(f->leader, PLACE_DATA_GROUP_FIRST)->applied.index;
    forward_scene_pause(f, 5 * SIM_SECOND);
    expect_at_most(f, "entries to catch up with", applied, follower->applied.index);
}

static void check_distance(struct forward_scene *f, uint64_t round_trip_ms, const char *reshard)
{
    set_links(f, round_trip_ms, 0);
    uint64_t terms = sum_terms(f);
    uint64_t remote_count = 0;
    for (int i = 0; i < 100; i++) {
        forward_scene_must(f, &f->far, "SELECT * FROM countries WHERE id = 1");
        remote_count += f->far.took_ns >= round_trip_ms * SIM_MS;
        forward_scene_pause(f, 20 * SIM_MS);
    }
    expect_at_most(f, "remote reads", remote_count, 30);
    forward_scene_must(f, &f->far, reshard);
    expect_at_most(f, "round trips to reshard", f->far.took_ns / SIM_MS / round_trip_ms, 350);
    for (int i = 0; i < 2; i++) {
        const struct machine *target = i ? f->leader : f->origin;
        leaders_move(f->w, PLACE_DATA_GROUP_FIRST, target, false);
        forward_scene_pause(f, 3 * SIM_SECOND);
        if (leaders_find(f->w, PLACE_DATA_GROUP_FIRST) != target)
            cluster_work_fail(f->w->work, "a transfer to a distant node failed");
    }
    expect_at_most(f, "elections for two transfers", sum_terms(f) - terms, 2);
}

/* The leader's heartbeats and renewals arrive, but its entries do not. */
static void check_stuck_entries(struct forward_scene *f)
{
    set_links(f, 1, 0);
    raft_term term = find_replica(f->origin, PLACE_DATA_GROUP_FIRST)->term;
    for (uint32_t to = 0; to < f->w->n; to++)
        sim_net_lose_large(f->w->sim, f->leader->i, to, 12000);
    forward_scene_send(f, &f->near, "INSERT INTO heap VALUES (repeat('x', 100000))");
    forward_scene_pause(f, 5 * SIM_SECOND);
    if (find_replica(f->origin, PLACE_DATA_GROUP_FIRST)->term == term)
        cluster_work_fail(f->w->work, "a leader whose entries are stuck has not resigned");
}

void forward_check_slow_links(struct forward_scene *f)
{
    f->far.answer_ns = 200 * SIM_SECOND;
    forward_scene_gather(f);
    forward_scene_must(f, &f->near,
                       "CREATE TABLE files (id int PRIMARY KEY, body text);"
                       "CREATE TABLE spread (id int PRIMARY KEY, body text) WITH (tablets = 3);"
                       "CREATE TABLE heap (body text); CREATE TABLE t (id int PRIMARY KEY);"
                       "CREATE TABLE countries (id int PRIMARY KEY);"
                       "INSERT INTO t SELECT generate_series(1, 200)");
    check_backlog(f);
    check_slow_links(f);
    check_distance(f, 100, "ALTER TABLE t SET (tablets = 6)");
    check_distance(f, 300, "ALTER TABLE t SET (tablets = 2)");
    check_stuck_entries(f);
}
