/* cluster_round_trips.c: counts the round trips of the transactions in tests/bench/round_trips, and
 * compares them with their limits.
 *
 * Node 1 leads the system group and node 2 the first data group, as in a new cluster. One client
 * repeats each transaction, first through node 2 and then through node 3. Each result is
 * measured in two independent ways, and the higher one counts:
 *
 * - The metric sql_round_trips of the client's node.
 * - The time that a delay between the nodes adds to the transaction, less its Raft rounds. This
 *   also finds the waits that the metric does not see, such as those of another fiber or node.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/metric.h"
#include "server/node/node.h"
#include "tests/sim/cluster/cluster_world.h"
#include "tests/sim/cluster/sql_script.h"

#define FOLDER "tests/bench/round_trips/"
#define COLOCATED "colocated_"
#define SHORT_DELAY_NS (10 * SIM_US)
#define LONG_DELAY_NS (5 * SIM_MS)
/* The pause between two transactions, in which the first is resolved in all of its groups. */
#define PAUSE_NS (30 * SIM_MS)
#define SLOW_PAUSE_NS (150 * SIM_MS)

enum {
    CASES_MAX = 16,
    NAME_BYTES = 40,
    RUNS = 5,
    FIRST_RUN = 101, /* The first value of :i, which is above all loaded order numbers. */
    FIRST_COLOCATED_RUN = 501,
    LEADER_MACHINE = 1,
    OTHER_MACHINE = 2,
};

enum gateway { GATEWAY_LEADER, GATEWAY_OTHER, GATEWAY_COUNT };

struct measurement {
    int64_t trips, ns;
};

struct trips {
    long counted, timed;
};

/* One line of limits.txt, and its results. */
struct trip_case {
    char name[NAME_BYTES];
    long raft_rounds, limit[GATEWAY_COUNT], goal, slow_runs;
    bool is_colocated;
    long next_run; /* The next value of :i. */
    struct trips trips[GATEWAY_COUNT];
};

struct trip_run {
    struct world *w;
    struct task *task;
    struct sql_client client;
    const struct machine *gateway;
    struct trip_case cases[CASES_MAX];
    uint32_t n_cases;
    bool is_done;
};

static void read_limits(struct trip_run *r)
{
    FILE *file = fopen(FOLDER "limits.txt", "r");
    char line[200];
    while (file && r->n_cases < CASES_MAX && fgets(line, sizeof line, file)) {
        if (line[0] == '#')
            continue;
        struct trip_case *c = &r->cases[r->n_cases++];
        char *at = line + strcspn(line, " ");
        snprintf(c->name, sizeof c->name, "%.*s", (int)(at - line), line);
        c->is_colocated = strncmp(c->name, COLOCATED, strlen(COLOCATED)) == 0;
        c->next_run = c->is_colocated ? FIRST_COLOCATED_RUN : FIRST_RUN;
        c->raft_rounds = strtol(at, &at, 10);
        c->limit[GATEWAY_LEADER] = strtol(at, &at, 10);
        c->limit[GATEWAY_OTHER] = strtol(at, &at, 10);
        c->goal = strtol(at, &at, 10);
        c->slow_runs = strtol(at, &at, 10);
    }
    if (!file || fclose(file) != 0 || !r->n_cases)
        cluster_work_fail(r->w->work, "could not read " FOLDER "limits.txt");
}

static void pause_for(struct trip_run *r, uint64_t ns)
{
    struct err err;
    (void)!task_sleep(r->task, ns, &err);
}

static void connect_to(struct trip_run *r, uint32_t machine)
{
    sql_close(&r->client);
    r->gateway = &r->w->machines[machine];
    work_ask(r->task, r->w->work, &r->client, machine, "SELECT 1");
}

static void run_file(struct trip_run *r, const char *name, long run)
{
    const struct sql_variable variables[] = {{"i", run},        {"warehouses", 1}, {"items", 100},
                                             {"customers", 10}, {"tablets", 3},    {0}};
    struct buf statements = {0};
    char path[sizeof FOLDER + NAME_BYTES + sizeof ".sql"];
    snprintf(path, sizeof path, FOLDER "%s.sql", name);
    if (!sql_script_read(path, variables, &statements))
        cluster_work_fail(r->w->work, "could not read %s", path);
    for (size_t at = 0; at < statements.len && !r->w->result->failed;) {
        const char *text = (const char *)statements.data + at;
        if (sql_run(r->task, &r->client, "%s", text) != SQL_DONE)
            cluster_work_fail(r->w->work, "%s %s: %s", r->client.sqlstate, r->client.message, text);
        at += strlen(text) + 1;
    }
    buf_done(&statements);
}

static void run_case(struct trip_run *r, struct trip_case *c)
{
    run_file(r, c->name + (c->is_colocated ? strlen(COLOCATED) : 0), c->next_run++);
}

static int64_t count_trips(const struct trip_run *r)
{
    return metric_total(r->gateway->node->runtime->metrics, METRIC_sql_round_trips);
}

static void set_delay(struct world *w, uint64_t ns)
{
    for (uint32_t from = 0; from < w->n; from++) {
        for (uint32_t to = 0; to < w->n; to++)
            sim_net_link_delay(w->sim, from, to, ns, ns);
    }
}

static int compare_numbers(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

static int64_t find_median(int64_t *values)
{
    qsort(values, RUNS, sizeof *values, compare_numbers);
    return values[RUNS / 2];
}

/* Runs the transaction several times with the given delay, and returns the medians. */
static struct measurement measure(struct trip_run *r, struct trip_case *c, uint64_t delay_ns)
{
    int64_t trips[RUNS];
    int64_t ns[RUNS];
    set_delay(r->w, delay_ns);
    for (uint32_t i = 0; i < RUNS; i++) {
        int64_t trips_before = count_trips(r);
        uint64_t start = sim_now(r->w->sim);
        run_case(r, c);
        ns[i] = (int64_t)(sim_now(r->w->sim) - start);
        pause_for(r, PAUSE_NS);
        trips[i] = count_trips(r) - trips_before;
    }
    return (struct measurement){find_median(trips), find_median(ns)};
}

static struct trips count_case(struct trip_run *r, struct trip_case *c, uint32_t machine)
{
    const int64_t trip_ns = 2 * (LONG_DELAY_NS - SHORT_DELAY_NS);
    connect_to(r, machine);
    set_delay(r->w, SHORT_DELAY_NS);
    for (long i = 0; i < c->slow_runs; i++) {
        run_case(r, c);
        pause_for(r, SLOW_PAUSE_NS);
    }
    measure(r, c, SHORT_DELAY_NS); /* The first runs fill the caches. */
    struct measurement near = measure(r, c, SHORT_DELAY_NS);
    struct measurement far = measure(r, c, LONG_DELAY_NS);
    return (struct trips){near.trips, (far.ns - near.ns + trip_ns / 2) / trip_ns - c->raft_rounds};
}

static void count_cases(struct trip_run *r, enum gateway gateway, uint32_t machine)
{
    for (struct trip_case *c = r->cases; c < r->cases + r->n_cases; c++) {
        if (!c->is_colocated)
            c->trips[gateway] = count_case(r, c, machine);
    }
}

/* Any node may lead the warehouse, so the best node counts as its leader, and the worst as the
 * other node. */
static void count_colocated_case(struct trip_run *r, struct trip_case *c)
{
    for (uint32_t machine = 0; machine < r->w->n; machine++) {
        struct trips trips = count_case(r, c, machine);
        if (!machine || trips.counted < c->trips[GATEWAY_LEADER].counted)
            c->trips[GATEWAY_LEADER] = trips;
        if (!machine || trips.counted > c->trips[GATEWAY_OTHER].counted)
            c->trips[GATEWAY_OTHER] = trips;
    }
}

static void run_client(struct task *task, void *arg)
{
    struct trip_run *r = arg;
    r->task = task;
    connect_to(r, LEADER_MACHINE);
    run_file(r, "setup", 0);
    run_file(r, "../tpcc/load", 0);
    count_cases(r, GATEWAY_LEADER, LEADER_MACHINE);
    count_cases(r, GATEWAY_OTHER, OTHER_MACHINE);
    set_delay(r->w, SHORT_DELAY_NS);
    run_file(r, "../tpcc/colocate", 0);
    run_file(r, "gather_items", 0);
    for (struct trip_case *c = r->cases; c < r->cases + r->n_cases; c++) {
        if (c->is_colocated)
            count_colocated_case(r, c);
    }
    sql_done(&r->client);
    r->is_done = true;
}

static void report(const struct trip_run *r)
{
    printf("%-20s %-24s %s\n", "", "  the leader's node", "  another node");
    printf("%-20s %9s %6s %6s %10s %6s %6s %6s\n", "transaction", "counted", "timed", "limit",
           "counted", "timed", "limit", "goal");
    for (const struct trip_case *c = r->cases; c < r->cases + r->n_cases; c++) {
        const struct trips *leader = &c->trips[GATEWAY_LEADER];
        const struct trips *other = &c->trips[GATEWAY_OTHER];
        printf("%-20s %9ld %6ld %6ld %10ld %6ld %6ld %6ld\n", c->name, leader->counted,
               leader->timed, c->limit[GATEWAY_LEADER], other->counted, other->timed,
               c->limit[GATEWAY_OTHER], c->goal);
        for (enum gateway g = 0; g < GATEWAY_COUNT; g++) {
            if (c->trips[g].counted > c->limit[g] || c->trips[g].timed > c->limit[g])
                cluster_work_fail(r->w->work, "%s takes more than %ld round trips", c->name,
                                  c->limit[g]);
        }
    }
    fflush(stdout);
}

static bool is_done(struct sim *sim, void *arg)
{
    return ((const struct trip_run *)arg)->is_done;
}

void round_trips_run(struct world *w)
{
    struct trip_run *r = calloc(1, sizeof *r);
    if (!r)
        abort();
    r->w = w;
    r->client.answer_ns = 60 * SIM_SECOND;
    r->client.log = w->config->verbose ? stderr : NULL;
    read_limits(r);
    sim_net_delay(w->sim, SHORT_DELAY_NS, SHORT_DELAY_NS);
    for (int seconds = 0; seconds < 60 && !leaders_spread(w); seconds++)
        sim_run_for(w->sim, SIM_SECOND);
    sim_node_start(w->sim, w->n, run_client, r);
    if (!sim_run_until(w->sim, is_done, r, 600 * SIM_SECOND))
        cluster_work_fail(w->work, "the transactions did not end");
    if (!leaders_spread(w))
        cluster_work_fail(w->work, "the leaders did not stay in their places");
    if (!w->result->failed)
        report(r);
    free(r);
}
