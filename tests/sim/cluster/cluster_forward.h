/* cluster_forward.h: the scenario of `cluster_sim --forwarding`, in which statements run at the
 * leader of their data (transactions.md, X1 to X7). */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_FORWARD_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_FORWARD_H

#include "tests/sim/cluster/cluster_world.h"

/* The number of runs after which a statement is certainly forwarded, if it can be. */
enum { FORWARD_WARM_UP_RUNS = 5 };

struct forward_scene {
    struct world *w;
    struct task *task;
    struct machine *leader, *origin;
    struct sql_client near, far; /* Connected to the leader and to the origin. */
    bool may_lose_result;        /* The last fault took a node away. */
    bool is_done;
};

/* Runs the scenario instead of the workload. */
void forward_scene_run(struct world *w);

/* Runs a statement that must succeed. */
void forward_scene_must(struct forward_scene *f, struct sql_client *c, const char *text);
/* Sends a statement without waiting for its answer. */
void forward_scene_send(struct forward_scene *f, struct sql_client *c, const char *text);
/* Moves the leadership of every group to f->leader. */
void forward_scene_gather(struct forward_scene *f);
/* Connects both clients again, to the current leader and to another node. */
void forward_scene_take_places(struct forward_scene *f);
/* Breaks the connections between the two nodes, or makes the leader fail. `arg` is the scene. */
void forward_scene_injure(struct sim *sim, void *arg);
/* Returns how many statements the origin's node has forwarded. */
int64_t forward_scene_count(const struct forward_scene *f);
void forward_scene_pause(struct forward_scene *f, uint64_t ns);
/* Checks that both clients get the same answer, and returns whether the origin forwarded it. */
bool forward_scene_compare(struct forward_scene *f, const char *text);
/* Checks in a calm cluster that forwarded statements behave like local ones. */
void forward_check_behavior(struct forward_scene *f);
/* Checks that statements take effect once if their node is frozen until their outcomes expire. */
void forward_check_freeze(struct forward_scene *f);
/* Checks that the cluster makes progress over slow and distant links. */
void forward_check_slow_links(struct forward_scene *f);
/* Checks that a session that has lost an advisory lock is ended and commits nothing. */
void forward_check_fence(struct forward_scene *f);
/* Checks which row versions old snapshots keep, and what they read. */
void forward_check_gaps(struct forward_scene *f);

/* The delay of each message in the scenario of `--distant`, which makes all nodes distant. */
#define DISTANT_DELAY_NS (5 * SIM_MS)
void distant_scene_run(struct forward_scene *f);
/* Checks in a calm cluster that statements at a distant leader behave like local ones. */
void distant_check_behavior(struct forward_scene *f);

#endif
