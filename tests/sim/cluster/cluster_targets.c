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
#include "tests/sim/cluster/cluster_world.h"
#include "tests/sim/cluster/sql_script.h"

#define FOLDER "tests/bench/region_targets/"
#define NEAR_DELAY_NS (10 * SIM_US)
#define FAR_DELAY_NS (15 * SIM_MS)
/* The pause between two runs, in which the background work of the first one ends. */
#define PAUSE_NS (100 * SIM_MS)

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
    long number; /* The value of :i, which is different in each run. */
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

static void check_targets(struct target_run *r)
{
    FILE *file = fopen(FOLDER "targets.txt", "r");
    uint32_t count = 0, missed_count = 0;
    (void)printf("%-20s %9s %6s %10s %6s\n", "work", "preferred", "limit", "elsewhere", "limit");
    for (struct target target; file && !r->w->result->failed && read_target(file, &target); count++)
        missed_count += !check_target(r, &target);
    if (!file || fclose(file) != 0 || !count)
        cluster_work_fail(r->w->work, "could not read " FOLDER "targets.txt");
    (void)fflush(stdout);
    if (missed_count)
        cluster_work_fail(r->w->work, "%u cases take too many round trips", missed_count);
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
    check_targets(r);
    for (uint32_t i = 0; i < CLUSTER_NODES; i++)
        sql_done(&r->listeners[i]);
    sql_done(&r->client);
    r->is_done = true;
}

static bool is_done(struct sim *sim, void *arg)
{
    return ((const struct target_run *)arg)->is_done;
}

void targets_run(struct world *w)
{
    struct target_run *r = mem_zalloc(1, sizeof *r);
    r->w = w;
    r->client.answer_ns = 60 * SIM_SECOND;
    sim_net_delay(w->sim, NEAR_DELAY_NS, NEAR_DELAY_NS);
    leaders_gather(w);
    sim_node_start(w->sim, w->n, run_client, r);
    if (!sim_run_until(w->sim, is_done, r, 900 * SIM_SECOND))
        cluster_work_fail(w->work, "the cases did not end");
    free(r);
}
