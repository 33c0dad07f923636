/* replica_survey.h: asks every live node for the state of its replicas (STORE_METHOD_REPLICAS).
 *
 *     request   empty
 *     response  the set of nodes that it considers alive (node_set_put)
 *               for each data group of which it has a log or a quarantined replica:
 *               u32 group | u64 last term | u64 last index | u64 ms since the last contact |
 *               u8 quarantined | the three sets of struct replica_state
 */
#ifndef CAIRN_STORAGE_PLACEMENT_REPLICA_SURVEY_H
#define CAIRN_STORAGE_PLACEMENT_REPLICA_SURVEY_H

#include "storage/placement/recovery_plan.h"

struct rpc;

void replica_survey_serve(struct task *task, struct store *store, struct buf *out);
/* Fills in a zeroed survey. Fails with object_not_in_prerequisite_state (55000) unless every node
 * answers that any node considers alive, because a missing one may have the best replica. */
int replica_survey_run(struct task *task, struct store *store, struct rpc *rpc,
                       struct replica_survey *survey, struct err *err) MUST_CHECK;

#endif
