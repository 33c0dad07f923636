/* txn_replica_serve.h: serves the requests of route/nearest_replica.h at any replica. */
#ifndef CAIRN_STORAGE_TXN_LEADER_SERVE_TXN_REPLICA_SERVE_H
#define CAIRN_STORAGE_TXN_LEADER_SERVE_TXN_REPLICA_SERVE_H

#include "storage/txn/group/txn_group.h"

/* The status is TXN_BUSY on a core other than the group's, and TXN_ELSEWHERE for a scan whose
 * snapshot is not closed here. */
int txn_replica_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err) MUST_CHECK;

#endif
