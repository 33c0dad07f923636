/* cluster_sim: runs the whole cluster in the simulator.
 *
 *   cluster_sim [--seeds A..B]     each seed in a process of its own; every 50th runs twice
 *       --twice                    every seed runs twice: both must leave the same trace
 *       --seconds N                no new seed after N seconds of real time
 *       --ms N                     the load lasts N simulated milliseconds
 *       --calm                     nothing breaks
 *       --changes KIND,...         tables are changed beside the rest: all, none, or kinds of
 *                                  cluster_change.h
 *       --members                  nodes join, leave, stay dead and lose their disks
 *       --lanes                    two cores a node; every scan that can be cut runs on both
 *       --slow-disk                one node has a disk 200 times as slow
 *       --starved                  with --calm: starved nodes keep their leaders and locks
 *       --duplicates               every request is served twice, and orders are taken back
 *       --damage                   one node's disk flips bits
 *       --versions                 nodes run the level before or this one, until it is finalised
 *       --sequence                 further clients call nextval, setval and ALTER SEQUENCE
 *       --backup                   a backup is taken all along, and restored
 *       --big                      a few rows make a big transaction, whose files are adopted
 *       --ranges                   tablets keep splitting, merging and moving
 *       --full-moves               all disks fill at each step of a move
 *       --move-costs               compares the work of moves among 200 and 2,000 tables
 *       --policies                 the same in four regions, under changing placement policies
 *       --everything               members, all changes, damage, versions and backup
 *       --lists                    clients append to lists, and their history is checked
 *       --buffers                  checks buffered reads and inserts against DDL, moves and crashes
 *       --round-trips              measures typical transactions, and fails above their limits
 *       --short-scans              checks the round trips and answers of short ranges
 *       --targets                  checks the round trips between regions
 *       --commit-costs             checks that concurrent commits share their WAL syncs
 *       --costs                    prints the messages and syncs of sharded transactions
 *       --load                     checks that many clients do not make each call more expensive
 *       --scale N,...              measures clusters of these sizes (cluster_scale.h)
 *       --regions                  nine nodes run in three regions (cluster_regions.h)
 *       --survival                 drawn failures test the promises of the status
 *       --high-numbers N           forms a cluster of N nodes, and uses the last one
 *       --forwarding               statements run at the leader; with --calm, like local ones
 *       --freeze                   a node is frozen until its commits are forgotten
 *       --failovers                open transactions must survive the loss of their leader
 *       --slow-links               the links are slow or long
 *       --distant                  like --forwarding, with nodes that are far apart
 *       --fence                    the holder of an advisory lock is cut off or paused; every
 *                                  third seed runs a single node whose disk stalls
 *       --gaps                     old snapshots stay open while their rows are rewritten
 *       --links                    links and connections fail partly
 *       --recovery                 a group loses its majority and is recovered
 *       --queries                  distributed queries run while nodes fail
 *       --optimizations TEXT       the value of debug_optimizations, such as eager or off
 *       --fault BITS               a planted bug of txn_fault.h: failures are wanted
 *       --store-bug BITS           one of store.h
 *       --verbose                  logs and faults to stderr
 * Ends with "N passed, N failed".
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/config/optimization.h"
#include "tests/sim/cluster/cluster_change.h"
#include "tests/sim/cluster/cluster_moves.h"
#include "tests/sim/cluster/cluster_regions.h"
#include "tests/sim/cluster/cluster_scale.h"

enum { SEED_CPU_SECONDS_MAX = 300 };

/* The linker passes the program's calls of malloc here. */
void *real_malloc(size_t bytes) __asm__("__real_malloc");
void *counting_malloc(size_t bytes) __asm__("__wrap_malloc");

void *counting_malloc(size_t bytes)
{
    moves_allocation_count++;
    return real_malloc(bytes);
}

static double seconds(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Crashed nodes leave their memory behind, and an abort is a finding. */
static void run_apart(const struct cluster_config *config, struct cluster_result *result)
{
    int fds[2], status = 0;
    if (pipe(fds))
        abort();
    fflush(stdout);
    pid_t pid = fork();
    if (pid == 0) {
        close(fds[0]);
        /* A loop that never yields stops simulated time, and would never end. */
        setrlimit(RLIMIT_CPU, &(struct rlimit){SEED_CPU_SECONDS_MAX, SEED_CPU_SECONDS_MAX + 1});
        if ((config->backup || config->recovery) && !config->verbose) /* what cairnctl says */
            stdout = stderr = fopen("/dev/null", "w");
        cluster_sim_run(config, result);
        _exit(write(fds[1], result, sizeof *result) == sizeof *result ? 0 : 3);
    }
    close(fds[1]);
    ssize_t got = read(fds[0], result, sizeof *result);
    close(fds[0]);
    if (pid < 0 || waitpid(pid, &status, 0) < 0 || got != sizeof *result || status) {
        memset(result, 0, sizeof *result);
        result->failed = true;
        snprintf(result->what, sizeof result->what, "the process died (%s %d)",
                 WIFSIGNALED(status) ? "signal" : "exit",
                 WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
    }
}

static void run_seed(struct cluster_config *config, bool twice, struct cluster_result *result)
{
    struct cluster_result twin;
    run_apart(config, result);
    if (result->failed || !twice)
        return;
    run_apart(config, &twin);
    if (twin.trace_hash != result->trace_hash) {
        result->failed = true;
        snprintf(result->what, sizeof result->what, "two runs differ (%llu and %llu events)",
                 (unsigned long long)result->events, (unsigned long long)twin.events);
    }
}

static int usage(void)
{
    fprintf(stderr, "usage: cluster_sim [--seeds A..B] [--twice] [--seconds N] [--ms N] [--calm] "
                    "[--members] [--changes KIND,...] [--fault BITS] [--store-bug BITS] "
                    "[--lanes] [--starved] [--duplicates] "
                    "[--sequence] [--buffers] "
                    "[--slow-disk] [--damage] [--versions] [--backup] [--everything] "
                    "[--lists] [--failovers] [--round-trips] [--forwarding] [--optimizations TEXT] "
                    "[--short-scans] [--survival] "
                    "[--scale N,...] [--high-numbers N] [--recovery] [--queries] [--freeze] "
                    "[--slow-links] [--distant] [--fence] [--gaps] [--targets] [--ranges] "
                    "[--full-moves] [--move-costs] "
                    "[--regions] [--links] [--commit-costs] [--costs] [--load] [--verbose]\n");
    return 2;
}

static void add_up(struct cluster_result *sum, const struct cluster_result *one)
{
    sum->committed += one->committed;
    sum->refused += one->refused;
    sum->unknown += one->unknown;
    sum->reads += one->reads;
    sum->ddl += one->ddl;
    sum->changes += one->changes;
    sum->boots += one->boots;
    sum->crashes += one->crashes;
    sum->wipes += one->wipes;
    sum->groups += one->groups;
    sum->rosters += one->rosters;
    sum->flips += one->flips;
    sum->finalised += one->finalised;
    sum->backups += one->backups;
    sum->restores += one->restores;
    sum->list_commits += one->list_commits;
    sum->list_reads += one->list_reads;
    sum->stale_txns += one->stale_txns;
    sum->follower_reads += one->follower_reads;
    sum->forwarded += one->forwarded;
    sum->attracted += one->attracted;
    sum->moves += one->moves;
    sum->virtual_ms += one->virtual_ms;
}

static void print_totals(const struct cluster_config *config, const struct cluster_result *sum,
                         double elapsed)
{
    printf("cluster_sim: %u committed, %u refused, %u unknown, %u reads, %u tables made and "
           "dropped, %u changes, %u starts, %u crashes, %.0f s simulated in %.1f s\n",
           sum->committed, sum->refused, sum->unknown, sum->reads, sum->ddl, sum->changes,
           sum->boots,
           sum->crashes, (double)sum->virtual_ms / 1e3, elapsed);
    if (config->members)
        printf("cluster_sim: %u rosters, %u groups, %u disks emptied\n", sum->rosters,
               sum->groups, sum->wipes);
    if (config->damage || config->versions || config->backup)
        printf("cluster_sim: %u bits flipped, %u upgrades finalised, %u files backed up, "
               "%u moments restored\n",
               sum->flips, sum->finalised, sum->backups, sum->restores);
    if (config->lists)
        printf("cluster_sim: %u list transactions committed (%u stale), %u lists read, at least "
               "%llu scans on followers and %llu forwarded statements\n",
               sum->list_commits, sum->stale_txns, sum->list_reads,
               (unsigned long long)sum->follower_reads, (unsigned long long)sum->forwarded);
    if (sum->moves)
        printf("cluster_sim: at least %llu moves of ranges\n", (unsigned long long)sum->moves);
    if (sum->attracted)
        printf("cluster_sim: %u leaders followed the clients\n", sum->attracted);
}

struct orders {
    unsigned long long from, to;
    double patience;
    bool twice, regions, survival, draws_optimizations;
    const char *scale, *high_numbers;
    struct cluster_config config;
};

/* False: there is no such option, or not with that value. */
static bool take_value(struct orders *o, const char *name, const char *value)
{
    if (!strcmp(name, "--seeds")) {
        int n = sscanf(value, "%llu..%llu", &o->from, &o->to);
        o->to = n == 1 ? o->from : o->to;
        return n > 0;
    }
    if (!strcmp(name, "--changes"))
        return change_parse(value, &o->config.changes);
    if (!strcmp(name, "--optimizations")) {
        struct err err;
        o->draws_optimizations = !strcmp(value, "drawn");
        return o->draws_optimizations || !optimization_configure(value, &err);
    }
    if (!strcmp(name, "--seconds"))
        o->patience = atof(value);
    else if (!strcmp(name, "--scale"))
        o->scale = value;
    else if (!strcmp(name, "--high-numbers"))
        o->high_numbers = value;
    else if (!strcmp(name, "--ms"))
        o->config.work_ms = (uint32_t)atoi(value);
    else if (!strcmp(name, "--fault"))
        o->config.faults = strtoull(value, NULL, 0);
    else if (!strcmp(name, "--store-bug"))
        o->config.store_bugs = (uint32_t)strtoul(value, NULL, 0);
    else
        return false;
    return true;
}

static bool take_flag(struct orders *o, const char *name)
{
    struct cluster_config *c = &o->config;
    const struct {
        const char *name;
        bool *is_set;
    } flags[] = {{"--twice", &o->twice},       {"--calm", &c->calm},
                 {"--lanes", &c->lanes},       {"--big", &c->big},
                 {"--members", &c->members},   {"--slow-disk", &c->slow_disk},
                 {"--sequence", &c->sequence}, {"--queries", &c->queries},
                 {"--links", &c->links},       {"--regions", &o->regions},
                 {"--damage", &c->damage},     {"--versions", &c->versions},
                 {"--backup", &c->backup},     {"--verbose", &c->verbose},
                 {"--starved", &c->starved},   {"--duplicates", &c->duplicates},
                 {"--lists", &c->lists},       {"--recovery", &c->recovery}};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
        if (!strcmp(name, flags[i].name))
            return *flags[i].is_set = true;
    if (!strcmp(name, "--ranges"))
        return c->ranges = true;
    if (!strcmp(name, "--forwarding"))
        return c->forwarding = true;
    if (!strcmp(name, "--distant"))
        return c->distant = c->forwarding = true;
    if (!strcmp(name, "--failovers"))
        return c->failovers = c->calm = true;
    if (!strcmp(name, "--slow-links"))
        return c->slow_links = c->forwarding = c->calm = true;
    if (!strcmp(name, "--survival"))
        return o->regions = o->survival = true;
    if (!strcmp(name, "--gaps"))
        return c->gaps = c->forwarding = c->calm = true;
    if (!strcmp(name, "--fence"))
        return c->fence = c->forwarding = c->calm = true;
    if (!strcmp(name, "--freeze"))
        return c->freeze = c->forwarding = c->calm = true;
    if (!strcmp(name, "--short-scans"))
        return c->calm = c->round_trips = c->short_scans = true;
    if (!strcmp(name, "--buffers"))
        return c->calm = c->round_trips = c->buffers = true;
    if (!strcmp(name, "--full-moves"))
        return c->calm = c->round_trips = c->full_moves = true;
    if (!strcmp(name, "--move-costs"))
        return c->calm = c->round_trips = c->move_costs = true;
    if (!strcmp(name, "--commit-costs"))
        return c->calm = c->round_trips = c->syncs = true;
    if (!strcmp(name, "--load"))
        return c->calm = c->round_trips = c->load = true;
    if (!strcmp(name, "--round-trips") || !strcmp(name, "--targets") || !strcmp(name, "--costs")) {
        c->costs = !strcmp(name, "--costs");
        c->targets = !strcmp(name, "--targets");
        o->to = o->from;
        return c->calm = c->round_trips = true;
    }
    if (!strcmp(name, "--policies"))
        return c->members = c->policies = true;
    if (strcmp(name, "--everything") != 0)
        return false;
    c->members = c->damage = c->versions = c->backup = true;
    return change_parse("all", &c->changes);
}

static void draw_optimizations(unsigned long long seed)
{
    char text[32];
    struct err err;
    snprintf(text, sizeof text, "seed=%llu", seed);
    if (optimization_configure(text, &err))
        abort();
}

int main(int argc, char **argv)
{
    struct orders o = {.from = 1, .to = 10, .patience = 1e9};
    struct cluster_config *config = &o.config;
    struct cluster_result sum = {0}, one;
    unsigned long long bad = 0, done = 0;
    for (int i = 1; i < argc; i++) {
        if (take_flag(&o, argv[i]))
            continue;
        if (i + 1 == argc || !take_value(&o, argv[i], argv[i + 1]))
            return usage();
        i++;
    }
    config->seed = o.from;
    if (o.regions)
        return regions_main(config, o.to, o.survival ? survival_scene_run : regions_scene_run);
    if (o.scale || o.high_numbers)
        return scale_main(config, o.scale ? o.scale : o.high_numbers, !o.scale);
    double start = seconds();
    for (config->seed = o.from; config->seed <= o.to && seconds() - start < o.patience;
         config->seed++) {
        done++;
        if (o.draws_optimizations)
            draw_optimizations(config->seed);
        run_seed(config, o.twice || config->seed % 50 == 0, &one);
        if (one.failed)
            printf("seed %llu: %s\n", (unsigned long long)config->seed, one.what);
        else if (o.from == o.to && !config->round_trips)
            printf("seed %llu: trace %016llx\n", o.from, (unsigned long long)one.trace_hash);
        fflush(stdout);
        bad += one.failed;
        add_up(&sum, &one);
    }
    if (!config->round_trips)
        print_totals(config, &sum, seconds() - start);
    printf("%llu passed, %llu failed\n", done - bad, bad);
    return bad != 0;
}
