/* cluster_targets.c: checks the round trips between regions that tests/bench/region_targets allows.
 *
 * Each of the three nodes stands for a region, and node 1 leads every group. A client runs each
 * case through node 1 and through node 2, first without and then with a delay between the nodes.
 * The virtual time that the delay adds, divided by the round trip, is the result. It includes Raft
 * rounds and every other wait. A session on each node listens for notifications meanwhile.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "server/node/node.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"
#include "tests/sim/cluster/cluster_world.h"
#include "tests/sim/cluster/sql_script.h"

#define FOLDER "tests/bench/region_targets/"
#define NEAR_DELAY_NS (10 * SIM_US)
#define FAR_DELAY_NS (15 * SIM_MS)
/* The pause between two runs, in which the background work of the first one ends. */
#define PAUSE_NS (100 * SIM_MS)
/* The time in which the nodes find that they are far apart. */
#define SETTLE_NS (2 * SIM_SECOND)

enum { NAME_BYTES = 40, RUNS_MAX = 5, COLUMNS = 2 };

struct target {
    char name[NAME_BYTES];
    long limits[COLUMNS]; /* Indexed by the client's machine. */
    long warm_ups;
};

struct target_run {
    struct world *w;
    struct task *task;
    struct sql_client client, listeners[CLUSTER_NODES];
    uint32_t machine;
    long number;        /* The value of :i, which is different in each run. */
    bool needs_leaders; /* The client waits for place_leaders. */
    bool is_done;
};

static void set_delay(struct world *w, uint64_t ns)
{
    for (uint32_t from = 0; from < w->n; from++)
        for (uint32_t to = 0; to < w->n; to++)
            sim_net_link_delay(w->sim, from, to, ns, ns);
}

static void connect_client(struct target_run *r)
{
    sql_close(&r->client);
    work_ask(r->task, r->w->work, &r->client, r->machine, "SELECT 1");
}

static void run_file(struct target_run *r, const char *name)
{
    const struct sql_variable variables[] = {{"i", ++r->number}, {0}};
    struct buf statements = {0};
    char path[sizeof FOLDER + NAME_BYTES + sizeof ".sql"];
    (void)snprintf(path, sizeof path, FOLDER "%s.sql", name);
    if (!sql_script_read(path, variables, &statements))
        cluster_work_fail(r->w->work, "could not read %s", path);
    for (size_t at = 0; at < statements.len && !r->w->result->failed;) {
        const char *text = (const char *)statements.data + at;
        if (sql_run(r->task, &r->client, "%s", text) != SQL_DONE)
            cluster_work_fail(r->w->work, "%s %s: %s", r->client.sqlstate, r->client.message, text);
        world_say(r->w, "targets: %llu us through node %u: %.60s",
                  (unsigned long long)(r->client.took_ns / SIM_US), r->machine + 1, text);
        at += strlen(text) + 1;
    }
    buf_done(&statements);
}

static int64_t time_once(struct target_run *r, const struct target *target)
{
    struct err err;
    uint64_t start = sim_now(r->w->sim);
    if (strcmp(target->name, "connect") == 0)
        connect_client(r);
    else
        run_file(r, target->name);
    int64_t ns = (int64_t)(sim_now(r->w->sim) - start);
    (void)!task_sleep(r->task, PAUSE_NS, &err);
    return ns;
}

static int compare_times(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

/* Returns the median time. A case without warm-ups is long, and runs only once. */
static int64_t time_case(struct target_run *r, const struct target *target, uint64_t delay_ns)
{
    int64_t times[RUNS_MAX];
    size_t count = target->warm_ups ? RUNS_MAX : 1;
    set_delay(r->w, delay_ns);
    (void)!task_sleep(r->task, SETTLE_NS, &(struct err){0});
    for (long i = 0; i < target->warm_ups; i++)
        (void)time_once(r, target);
    for (size_t i = 0; i < count; i++)
        times[i] = time_once(r, target);
    qsort(times, count, sizeof *times, compare_times);
    return times[count / 2];
}

/* Prints the target's line of the table, and returns whether both results are within its limits. */
static bool check_target(struct target_run *r, const struct target *target)
{
    const int64_t trip_ns = 2 * (FAR_DELAY_NS - NEAR_DELAY_NS);
    long trips[COLUMNS];
    for (r->machine = 0; r->machine < COLUMNS; r->machine++) {
        connect_client(r);
        int64_t near_ns = time_case(r, target, NEAR_DELAY_NS);
        int64_t far_ns = time_case(r, target, FAR_DELAY_NS);
        trips[r->machine] = (far_ns - near_ns + (trip_ns / 2)) / trip_ns;
    }
    (void)printf("%-20s %9ld %6ld %10ld %6ld\n", target->name, trips[0], target->limits[0],
                 trips[1], target->limits[1]);
    return trips[0] <= target->limits[0] && trips[1] <= target->limits[1];
}

static bool read_target(FILE *file, struct target *target)
{
    char line[200];
    do {
        if (!fgets(line, sizeof line, file))
            return false;
    } while (line[0] == '#');
    char *at = line + strcspn(line, " ");
    (void)snprintf(target->name, sizeof target->name, "%.*s", (int)(at - line), line);
    target->limits[0] = strtol(at, &at, 10);
    target->limits[1] = strtol(at, &at, 10);
    target->warm_ups = strtol(at, &at, 10);
    return true;
}

/* Returns how many cases exceed a limit. */
static uint32_t check_targets(struct target_run *r)
{
    FILE *file = fopen(FOLDER "targets.txt", "r");
    uint32_t count = 0, missed_count = 0;
    (void)printf("%-20s %9s %6s %10s %6s\n", "work", "preferred", "limit", "elsewhere", "limit");
    for (struct target target; file && !r->w->result->failed && read_target(file, &target); count++)
        missed_count += !check_target(r, &target);
    if (!file || fclose(file) != 0 || !count)
        cluster_work_fail(r->w->work, "could not read " FOLDER "targets.txt");
    (void)fflush(stdout);
    return missed_count;
}

/* Returns how many notifications the listener has received when it has run the statement. */
static uint32_t count_notifications(struct target_run *r, uint32_t machine, const char *text)
{
    struct buf messages = {0};
    uint32_t count = 0;
    r->listeners[machine].transcript = &messages;
    work_ask(r->task, r->w->work, &r->listeners[machine], machine, text);
    r->listeners[machine].transcript = NULL;
    for (size_t at = 0; at < messages.len; at += 1 + load_be32(messages.data + at + 1))
        count += messages.data[at] == 'A';
    buf_done(&messages);
    return count;
}

/* A listener is quicker than the outcome of a distant commit, which it must wait for. */
static void check_notifications(struct target_run *r)
{
    struct cluster_work *work = r->w->work;
    r->machine = 0;
    connect_client(r);
    (void)count_notifications(r, 1, "SELECT 1");
    work_ask(r->task, work, &r->client, 0, "NOTIFY jobs");
    if (count_notifications(r, 1, "SELECT 1") != 1)
        cluster_work_fail(work, "a listener lacks the notification of an earlier commit");
    (void)count_notifications(r, 1, "BEGIN");
    work_ask(r->task, work, &r->client, 0, "NOTIFY jobs");
    if (count_notifications(r, 1, "ROLLBACK") != 1)
        cluster_work_fail(work, "a listener lacks that notification after a rollback");
    work_ask(r->task, work, &r->client, 0, "NOTIFY later");
    if (count_notifications(r, 1, "LISTEN later") != 0)
        cluster_work_fail(work, "a listener got a notification from before its LISTEN");
}

/* A sender waits for nearby nodes to learn its outcome, so not even UNLISTEN overtakes it. */
static void check_near_notifications(struct target_run *r)
{
    struct err err;
    (void)count_notifications(r, 1, "LISTEN near");
    set_delay(r->w, SIM_MS);
    (void)!task_sleep(r->task, SIM_SECOND, &err);
    work_ask(r->task, r->w->work, &r->client, 0, "NOTIFY near");
    if (count_notifications(r, 1, "UNLISTEN near") != 1)
        cluster_work_fail(r->w->work, "UNLISTEN has lost the notification of an earlier commit");
    set_delay(r->w, FAR_DELAY_NS);
}

/* Returns how many round trips the statement takes in all of `count` runs together. */
static uint64_t count_trips(struct target_run *r, const char *text, uint32_t count)
{
    struct err err;
    uint64_t ns = 0;
    for (uint32_t i = 0; i < count; i++) {
        work_ask(r->task, r->w->work, &r->client, r->machine, text);
        ns += r->client.took_ns;
        (void)!task_sleep(r->task, PAUSE_NS, &err);
    }
    return (ns + FAR_DELAY_NS) / (2 * FAR_DELAY_NS);
}

/* Node 1 leads the groups of a tablespace, and node 2 the system group. The sequence is used until
 * its delegate has borrowed values several times. */
static void check_tablespace(struct target_run *r)
{
    enum { RUNS = 40 };
    struct cluster_work *work = r->w->work;
    work_ask(r->task, work, &r->client, 0, "CREATE TABLESPACE near LOCATION ''");
    work_ask(r->task, work, &r->client, 0, "CREATE DATABASE near TABLESPACE near");
    r->client.database = "near";
    connect_client(r);
    work_ask(r->task, work, &r->client, 0, "CREATE TABLE t (id bigserial); CREATE SEQUENCE s");
    r->needs_leaders = true;
    while (r->needs_leaders && !r->w->result->failed)
        (void)count_trips(r, "SELECT 1", 1);
    (void)count_trips(r, "SELECT nextval('t_id_seq'), nextval('s')", 1);
    uint64_t trips = count_trips(r,
                                 "SELECT max(nextval('t_id_seq')), max(nextval('s')), "
                                 "pg_advisory_xact_lock(1) FROM generate_series(1, 100)",
                                 RUNS);
    (void)printf("%-20s %9llu %6d\n", "tablespace", (unsigned long long)trips, 0);
    (void)fflush(stdout);
    if (trips)
        cluster_work_fail(work, "sequences or advisory locks wait for the system group");
}

static void run_client(struct task *task, void *arg)
{
    struct target_run *r = arg;
    r->task = task;
    connect_client(r);
    run_file(r, "setup");
    for (uint32_t i = 0; i < CLUSTER_NODES; i++) {
        r->listeners[i].answer_ns = r->client.answer_ns;
        work_ask(task, r->w->work, &r->listeners[i], i, "LISTEN jobs");
    }
    uint32_t missed_count = check_targets(r);
    check_notifications(r);
    check_near_notifications(r);
    check_tablespace(r);
    if (missed_count)
        cluster_work_fail(r->w->work, "%u cases take too many round trips", missed_count);
    for (uint32_t i = 0; i < CLUSTER_NODES; i++)
        sql_done(&r->listeners[i]);
    sql_done(&r->client);
    r->is_done = true;
}

static bool needs_driver(struct sim *sim, void *arg)
{
    const struct target_run *r = arg;
    return r->is_done || r->needs_leaders;
}

static void place_leaders(struct world *w)
{
    for (int seconds = 0; seconds < 60; seconds++) {
        bool are_placed = true;
        for (uint32_t group = store_group_count(w->machines[0].node->store); group; group--) {
            const struct machine *home = &w->machines[group == PLACE_SYSTEM_GROUP];
            are_placed &= leaders_find(w, group) == home;
            leaders_move(w, group, home, false);
        }
        if (are_placed)
            return;
        sim_run_for(w->sim, SIM_SECOND);
    }
    cluster_work_fail(w->work, "the leaders did not move");
}

void targets_run(struct world *w)
{
    struct target_run *r = mem_zalloc(1, sizeof *r);
    r->w = w;
    r->client.answer_ns = 60 * SIM_SECOND;
    sim_net_delay(w->sim, NEAR_DELAY_NS, NEAR_DELAY_NS);
    leaders_gather(w);
    sim_node_start(w->sim, w->n, run_client, r);
    while (sim_run_until(w->sim, needs_driver, r, 900 * SIM_SECOND) && !r->is_done) {
        place_leaders(w);
        r->needs_leaders = false;
    }
    if (!r->is_done)
        cluster_work_fail(w->work, "the cases did not end");
    free(r);
}
