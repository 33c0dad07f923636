/* cluster_regions.h: `cluster_sim --regions`, which runs nine nodes in three regions that are 30,
 * 70 and 100 ms apart, and checks in virtual time what their clients wait for.
 *
 *     cluster_regions.c         forms the cluster, and creates its tablespaces and tables
 *     cluster_regions_local.c   the waits of transfers and of local reads
 *     cluster_regions_keys.c    foreign keys to a reference table, and races with deletions
 *     cluster_regions_late.c    statements whose plans have partitions in other regions
 *     cluster_regions_cut.c     transfers and reference tables while each region is cut off in turn
 *     cluster_regions_commit.c  commits across tablespaces while one of their regions is lost
 *
 * tests/bench/regions.py takes the same measurements on real nodes.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_REGIONS_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_REGIONS_H

#include "tests/sim/cluster/cluster_sim.h"
#include "tests/sim/cluster/sql_client.h"
#include "tests/sim/env_sim.h"

enum {
    REGION_COUNT = 3,
    REGION_NODES = 3,
    REGION_MACHINES = REGION_COUNT * REGION_NODES,
    REGION_ACCOUNTS = 20, /* Each partition has this many accounts, whose balances start at 0. */
};

extern const char *const region_names[REGION_COUNT];

/* Machine i is node i + 1. With --regions, it is in region i / REGION_NODES. */
struct region_machine {
    struct region_world *w;
    struct node *node;
    char host[16], sql[24], rpc[24];
    uint32_t region, zone;
    bool is_ready;
};

struct region_world {
    const struct cluster_config *config;
    struct sim *sim; /* The clients run on one more machine, which is close to every node. */
    struct region_machine machines[REGION_MACHINES];
    uint32_t machine_count;
    uint32_t transfer_count; /* It numbers the transfers. */
    bool is_done;
};

struct region_client {
    struct region_world *w;
    struct task *task;
    uint32_t machine;
    struct sql_client c;
};

typedef void region_scene_fn(const struct cluster_config *config);

/* Runs the scene in one process for each seed, and returns the exit status. */
int regions_main(struct cluster_config *config, uint64_t last_seed, region_scene_fn *scene);
[[noreturn]] void regions_scene_run(const struct cluster_config *config);
[[noreturn]] void survival_scene_run(const struct cluster_config *config);
/* Forms a cluster of the machines, whose regions and zones are set. Passes `w` to `client`, and
 * ends the process once that has set `is_done`. */
[[noreturn]] void regions_run_world(struct region_world *w, task_fn *client);
/* Prints the reason and ends the process of this cluster. */
[[noreturn]] void regions_fail(const struct region_world *w, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
uint32_t regions_round_trip_ms(uint32_t a, uint32_t b);
void regions_pause(struct region_client *client, uint64_t ms);
/* Connects to the machine, and returns false if that fails. */
bool regions_connect(struct region_client *client, uint32_t machine);
/* Runs a statement that must succeed, and returns how many milliseconds it took. */
double regions_must(struct region_client *client, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Runs transfer `number` in the region's partition of the tables whose names start with `kind`,
 * which is "zone" or "region". Returns whether its commit was acknowledged. */
bool regions_transfer(struct region_client *client, const char *kind, uint32_t region,
                      uint32_t number);

/* Blocks the links between the region and the others. */
void regions_cut(struct region_world *w, uint32_t region);

void regions_check_local(struct region_client *client);
void regions_check_keys(struct region_client *client);
void regions_check_late(struct region_client *client);
void regions_check_cuts(struct region_client *client);
void regions_check_commits(struct region_client *client);
void regions_check_stalled_commit(struct region_client *client);

#endif
