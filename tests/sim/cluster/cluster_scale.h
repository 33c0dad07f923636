/* cluster_scale.h: `cluster_sim --scale`, which measures how a cluster's costs grow with its size.
 * docs/internals/benchmarks.md describes the method.
 *
 *     cluster_scale.c        forms each cluster in a process of its own, and judges the results
 *     cluster_scale_work.c   the client that takes the measurements
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_SCALE_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_SCALE_H

#include "base/rpc/rpc.h"
#include "tests/sim/cluster/cluster_sim.h"
#include "tests/sim/env_sim.h"

enum {
    SCALE_ZONES = 3,
    SCALE_LEVELS = 3, /* The isolation levels. */
    SCALE_DEAD_TIMEOUT_MS = 2000,
};

/* The transactions. Those on ranges run only if the number of groups is given. */
enum {
    SCALE_READ,
    SCALE_TRANSFER,
    SCALE_RANGE_READ,
    SCALE_RANGE_TRANSFER,
    SCALE_RANGE_PAGE,
    SCALE_SHAPES
};

struct scale_figures {
    uint32_t nodes, groups;
    /* For each transaction: requests with their responses, and Raft appends that carry entries. */
    double messages[SCALE_LEVELS][SCALE_SHAPES], appends[SCALE_LEVELS][SCALE_SHAPES];
    double create_ms, alter_ms;
    double idle_mean, idle_ordinary, idle_busiest; /* The messages that a node sends in a second. */
    double repair_ms, failover_ms;
};

/* Machine i is node i + 1, and belongs to zone i % SCALE_ZONES. */
struct scale_machine {
    struct scale_world *w;
    struct node *node;
    char host[16], sql[24], rpc[24];
    bool is_ready;
    uint64_t sent; /* RPC messages. */
};

struct scale_world {
    const struct cluster_config *config;
    struct sim *sim;
    uint32_t n; /* The number of server machines. The client runs on machine n. */
    struct scale_machine *machines;
    bool checks_numbers_only;
    uint64_t sent_by_method[RPC_METHOD_MAX];
    uint64_t appends;
    struct scale_figures figures;
    bool is_done;
    uint32_t given_groups; /* The number of data groups, or 0 for three fewer than nodes. */
};

/* Runs one cluster for each size of the comma-separated list, and returns the exit status. A size
 * is NODES or NODES:GROUPS. */
int scale_main(const struct cluster_config *config, const char *sizes, bool checks_numbers_only);
/* Prints the reason and ends the process of this cluster. */
[[noreturn]] void scale_fail(const struct scale_world *w, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns whether all replicas are where they belong, and none is on node `dead`. */
bool scale_is_settled(const struct scale_world *w, uint32_t dead);
/* Returns whether exactly those nodes vote that should. */
bool scale_has_voters(const struct scale_world *w);
bool scale_has_replica(const struct scale_world *w, uint32_t node, uint32_t group);
/* Returns the zone whose running nodes lead the most groups. */
uint32_t scale_busiest_zone(const struct scale_world *w);
/* The client's main fiber, whose argument is the world. */
void scale_work_run(struct task *task, void *arg);
/* Returns how often heartbeats and membership plans have visited all groups. */
uint64_t scale_count_passes(const struct scale_world *w);
/* Returns the most membership checks that any replica has had since the previous call. */
uint32_t scale_take_checks_max(const struct scale_world *w);

#endif
