/* replica_survey.h: asks live nodes for the state of their replicas (STORE_METHOD_REPLICAS).
 *
 *     request   u32 for each wanted group, or empty for all data groups
 *     response  the set of nodes that it considers alive (node_set_put)
 *               for each such group of which it has a log or a quarantined replica:
 *               u32 group | u64 last term | u64 last index | u64 ms since the last contact |
 *               u8 quarantined | the three sets of struct replica_state
 */
#ifndef CAIRN_STORAGE_PLACEMENT_REPLICA_SURVEY_H
#define CAIRN_STORAGE_PLACEMENT_REPLICA_SURVEY_H

#include "storage/placement/recovery_plan.h"

struct arena;
struct rpc;

struct surveyed_replica {
    struct surveyed_replica *next;
    uint32_t node;
    struct replica_state state;
};

/* A question about the replicas of one group. */
struct group_inquiry {
    struct node_set asked;
    struct surveyed_replica *replicas; /* Those that were reported. */
    uint32_t leader;                   /* The last leader that this node has heard of, or 0. */
};

void replica_survey_serve(struct task *task, struct store *store, struct buf_reader request,
                          struct buf *out);
/* Fills in a zeroed survey. Fails with object_not_in_prerequisite_state (55000) unless every node
 * answers that any node considers alive, because a missing one may have the best replica. */
int replica_survey_run(struct task *task, struct store *store, struct rpc *rpc,
                       struct replica_survey *survey, struct err *err) MUST_CHECK;
/* Answers the inquiries, of which the first is about group 1. A node that does not respond within
 * half a second is left out. */
void replica_survey_inquire(struct task *task, struct store *store, struct rpc *rpc,
                            struct arena *arena, struct group_inquiry *groups, uint32_t count);

#endif
