/* cluster_world.h: the machines of a simulated cluster, for what befalls them (cluster_sim.h).
 *
 * All of it is called by the driver, between events.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_WORLD_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_WORLD_H

#include "tests/sim/cluster/cluster_work.h"
#include "tests/sim/env_sim.h"

struct world;

/* One machine that serves; `node` is made anew at every start. */
struct machine {
    struct world *w;
    uint32_t i;
    struct node *node;
    char sql[24], rpc[24], http[24];
    bool ready, stopping;
    bool founds, has_left;
};

struct world {
    struct sim *sim;
    const struct cluster_config *config;
    struct cluster_result *result;
    struct cluster_work *work;
    struct machine machines[CLUSTER_NODES_MAX];
    uint32_t n;                       /* of them; the clients are on the one after the last */
    char founders[80], everybody[80]; /* lists to join */
    uint32_t lost;                    /* the node whose disk was emptied last */
    struct sim_disk_faults disk;
    struct machine *slow; /* its disk, as long as the load lasts */
    uint64_t memtable_bytes, segment_bytes;
    bool calm, evens_out;
    struct machine *frail;   /* whose disk flips bits; NULL: none does */
    struct machine *holdout; /* runs the older program until upgrade_at; NULL: none does */
    uint64_t upgrade_at;
    bool has_copies; /* three of everything were seen once: a cluster may begin as one node */
};

void world_say(struct world *w, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Machine i, if it is up; it starts again after down_ns. */
/* The scenario of cluster_starve.c. It leaves one node down. */
void world_starve(struct world *w);
void world_crash(struct world *w, uint32_t i, uint64_t down_ns);
void world_stop(struct world *w, uint32_t i, uint64_t down_ns);
/* How many nodes there are, if all agree that everything is on three of them; else 0. */
uint32_t world_count_settled(const struct world *w);

/* cluster_damage.c: flips a bit in a table file, the log or the manifest of the frail machine. */
void damage_disk(struct world *w);

/* cluster_versions.c. The level of the program that the machine is about to start. */
uint32_t versions_choose(struct world *w, const struct machine *m);
/* Now and then: nobody has finalised too early; who is too old now is restarted. */
void versions_watch(struct world *w);
/* All are upgraded. */
void versions_end(struct world *w);

#endif
