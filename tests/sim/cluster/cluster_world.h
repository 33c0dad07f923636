/* cluster_world.h: the machines of a simulated cluster, and the faults injected into them
 * (cluster_sim.h).
 *
 * The simulation driver calls all of these functions between events.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_WORLD_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_WORLD_H

#include "tests/sim/cluster/cluster_work.h"
#include "tests/sim/env_sim.h"

struct world;

/* A machine that runs a server. `node` is re-created at every start. */
struct machine {
    struct world *w;
    uint32_t i;
    struct node *node;
    char sql[24], rpc[24], http[24];
    bool ready, stopping;
    bool founds, has_left;
    uint64_t filled_groups; /* The state of members_find_empty_voter, since the node started. */
};

struct world {
    struct sim *sim;
    const struct cluster_config *config;
    struct cluster_result *result;
    struct cluster_work *work;
    struct machine machines[CLUSTER_NODES_MAX];
    uint32_t n; /* The number of server machines. The clients run on machine n. */
    char founders[80], everybody[80]; /* Address lists for --join. */
    uint32_t lost;                    /* The node whose disk was wiped most recently. */
    uint32_t lost_generation;
    struct sim_disk_faults disk;
    struct machine *slow; /* The machine whose disk is slow while the workload runs. */
    uint64_t memtable_bytes, segment_bytes;
    bool calm, evens_out;
    struct machine *frail;   /* The machine whose disk gets bit flips, or NULL. */
    struct machine *holdout; /* The machine that runs the old version until upgrade_at, or NULL. */
    uint64_t upgrade_at;
    /* Set once every group has had three replicas. A cluster may start as a single node. */
    bool has_copies;
};

/* Creates the machines, whose nodes start once the simulation runs. They are never freed. */
struct world *world_create(const struct cluster_config *config, struct cluster_result *result);
void world_say(struct world *w, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Runs the CPU starvation scenario of cluster_starve.c, which leaves one node down. */
void world_starve(struct world *w);
/* Crashes machine i if it is up, and restarts it after down_ns. */
void world_crash(struct world *w, uint32_t i, uint64_t down_ns);
/* Starts machine i if it is down. */
void world_start(struct world *w, uint32_t i);
/* Shuts machine i down cleanly if it is up, and restarts it after down_ns. */
void world_stop(struct world *w, uint32_t i, uint64_t down_ns);
/* Returns the number of nodes if all of them agree that every group has three replicas, and
 * otherwise 0. */
uint32_t world_count_settled(const struct world *w);

/* Measures the round trips of typical transactions, instead of running the workload. */
void round_trips_run(struct world *w);
/* Checks the round trips between regions, instead of running the workload. */
void targets_run(struct world *w);
/* Measures the syncs of commits in several groups, instead of running the workload. */
void commit_costs_run(struct world *w);
/* Returns the WAL syncs of all nodes so far. */
uint64_t commit_costs_count_syncs(const struct world *w);
/* Prints the messages and syncs of sharded transactions, instead of running the workload. */
void costs_run(struct world *w);
/* Measures what many clients cost one another, instead of running the workload. */
void load_scene_run(struct world *w);
/* Stops and crashes a leader under open transactions, instead of running the workload. */
void failover_scene_run(struct world *w);
/* Checks the service during partial network faults, instead of running the workload. */
void links_scene_run(struct world *w);
/* Checks short ranges over a hashed table, instead of running the workload. */
void short_scans_run(struct world *w);
/* Checks buffered reads and inserts, instead of running the workload. */
void buffers_scene_run(struct world *w);
/* Loses and recovers a Raft group, instead of running the workload. */
void recovery_scene_run(struct world *w);
/* Runs distributed queries while nodes fail, instead of running the workload. */
void queries_scene_run(struct world *w);

/* Returns the machine that leads the group, or NULL. */
struct machine *leaders_find(struct world *w, uint32_t group);
/* Asks the group's leader, if there is one, to transfer the leadership. Unless the transfer is
 * forced, it happens only at a moment when no transaction holds locks in the group. */
void leaders_move(struct world *w, uint32_t group, const struct machine *to, bool is_forced);
/* Asks for the transfers that give the groups to the machines in turn, as in a new cluster. Returns
 * whether all leaders are in their places already. */
bool leaders_spread(struct world *w);
/* Runs the simulation until the first machine leads all groups, for at most a minute. */
void leaders_gather(struct world *w);
/* Moves the leadership of a random group to a random machine. */
void leaders_move_any(struct world *w);
/* Returns whether the setting leader_follows_workload is on in this run. */
bool leaders_follow_workload(const struct cluster_config *config);
/* Makes the clients prefer a node that does not lead their data, and waits a limited time for the
 * leadership to follow them. */
void leaders_attract(struct world *w);

/* Flips a bit in a table file, the WAL or the manifest of the machine w->frail. */
void damage_disk(struct world *w);

/* Chooses whether machine `m` starts the old or the new release, and returns the highest cluster
 * version that this release supports. */
uint32_t versions_choose(struct world *w, const struct machine *m);
/* Checks that the upgrade was not finalized too early. Once the upgrade is due, also restarts a
 * random machine if it is outdated. The driver calls this periodically. */
void versions_watch(struct world *w);
/* Upgrades all machines that still run the old version. */
void versions_end(struct world *w);

#endif
