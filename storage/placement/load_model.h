/* load_model.h: attributes the measured CPU time of the cores to sampled requests, and predicts how
 * it changes when the requests go to other groups. The functions do no I/O.
 *
 * A request costs its own node some time for SQL, which stays there. The rest is storage work,
 * which follows the data. It is counted in these units:
 *
 *     the leader's core     1 for a request from its own node, and otherwise 2
 *     the session's core    1 for a request to another node
 *     each follower's core  1 for a write
 *
 * The CPU time of a request's SQL and that of a unit are fitted to the cores' measured times by
 * least squares. Whatever they do not explain is expected to stay where it is.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_LOAD_MODEL_H
#define CAIRN_STORAGE_PLACEMENT_LOAD_MODEL_H

#include "storage/placement/move_view.h"

/* An access of a sampled transaction. The uses of one sample are adjacent. */
struct load_use {
    uint32_t table; /* It is MOVE_NO_TABLE if the view does not have the table. */
    uint32_t sample;
    uint32_t core; /* The session's core. */
    uint16_t group, bucket;
    uint8_t flags;
    double requests;       /* The requests for which it stands. */
    struct load_use *next; /* The planner links the uses that move together. */
};

struct load_group {
    uint32_t leader;
    struct node_set holders;
    uint32_t core; /* Only a group that does not exist yet has this index within its leader. */
    bool is_target;
};

/* The cores of all nodes are numbered consecutively. */
struct load_model {
    const struct move_view *view;
    struct arena *arena;
    uint32_t first_core[NODE_SET_MAX + 2];
    uint32_t core_count;
    uint32_t usable_core_count; /* The number of cores that the fit nodes can keep busy. */
    uint32_t *node_of_core;
    double *core_cpu; /* The prediction. It starts as the measurement. */
    double unit_cpu;
    /* The requests that each core has taken over as a leader since the last save or restore. */
    double *taken;
    /* The groups from view->group_end to new_group_end - 1 do not exist. They stand for the cores
     * that could lead a group if there were more. */
    struct load_group *groups;
    uint32_t new_group_end;
    struct load_use *uses;
    uint32_t use_count;
    /* The CPU time of a node is base_cpu plus `overhead` times that of its cores. */
    double base_cpu[NODE_SET_MAX + 1], overhead[NODE_SET_MAX + 1], node_cpu[NODE_SET_MAX + 1];
};

/* Returns a model in `arena`. The view must outlive it. */
struct load_model *load_model_create(const struct move_view *view, struct arena *arena);
uint32_t load_model_leader_core(const struct load_model *m, uint32_t group);
/* Returns the predicted pressure on a core (workload.h). */
double load_model_pressure(const struct load_model *m, uint32_t core);
/* Returns whether that pressure comes from the limit of the whole node. */
bool load_model_is_node_bound(const struct load_model *m, uint32_t core);

/* Adds `factor` times the cost of a list of uses to `group`, or each to its own group if that is 0.
 * A negative factor takes the cost away. */
void load_model_charge(struct load_model *m, const struct load_use *uses, uint32_t group,
                       double factor);
void load_model_add_cpu(struct load_model *m, uint32_t core, double cpu);
/* Returns the group below `group_end` in which the uses would cause the least pressure. They cost
 * `factor` times as much in any group but `home`, which may be 0. Returns `home` if no group is a
 * target. */
uint32_t load_model_choose_group(const struct load_model *m, const struct load_use *uses,
                                 uint32_t home, double factor, uint32_t group_end);

/* These save the prediction in an array of m->core_count elements, and return to it. */
void load_model_save(struct load_model *m, double *saved);
void load_model_restore(struct load_model *m, const double *saved);

#endif
